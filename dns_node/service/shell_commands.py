"""Builds ready-to-paste shell commands for exporting keys, restoring backups and starting nodes."""

import os
import socket
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from itertools import count, islice
from pathlib import Path
from shlex import join, quote
from typing import Final

from dns_node.cluster.members.join_options import TOKEN
from dns_node.config.address import Address, parse_address
from dns_node.config.image import is_in_docker
from dns_node.config.launch import Launch
from dns_node.config.setting_origin import config_path
from dns_node.service import docker_commands as docker
from dns_node.store.rows import Member
from dns_node.system.local_addresses import socket_address
from dns_node.system.running_nodes import LOCK_NAME

KEY_FILE: Final = "cluster-key.json"
ADDRESS: Final = "ADDRESS"
"""Placeholder for the address of a new node's machine, which the cluster cannot know."""


@dataclass(frozen=True, slots=True)
class Restoring:
    """The shell commands for restoring a backup, in order. The node must be stopped for *set_aside*
    and *restore*, and running again for *finish*."""

    verify: str
    set_aside: str
    restore: str
    finish: str


def export_command(launch: Launch, file: str = KEY_FILE) -> str:
    """Return the command that exports the cluster key of this node to *file*."""
    command = f"{_program()} key export {quote(file)} {_node_options(launch)}"
    return f"{command} && {docker.copy_from_volume(file)}" if is_in_docker() else command


def restore_commands(launch: Launch, backup: Path, *, has_key: bool) -> Restoring:
    """Return the commands that replace the data of this node by *backup*.  They keep the old data
    directory under another name, and do nothing while the node runs.  A backup that *has_key* needs
    no exported key."""
    program, options = _program(), _node_options(launch)
    key = "" if has_key else f" --key {KEY_FILE}"
    data = Path(launch.node.data_dir)
    old = data.with_name(f"{data.name}.before-restoring-{backup.stem}")
    moved = old / backup.relative_to(data) if backup.is_relative_to(data) else backup
    steps = (
        join(["flock", "--verbose", "-n", str(data / LOCK_NAME), "mv", "-T", str(data), str(old)]),
        join(["mkdir", "-m", "700", str(data)]),
        join(["chown", f"--reference={old}", str(data)]),
    )
    set_aside = " &&\n".join(steps)
    if is_in_docker():
        set_aside = f"{docker.on_stopped_node('--entrypoint sh')} -c {quote(set_aside)}"
    return Restoring(
        f"{program} backup verify {quote(str(backup))}{key}",
        set_aside,
        f"{_offline_program()} restore {quote(str(moved))}{key} {options}",
        f"{program} ctl {options} SETTINGS quiet false &&\n"
        + export_command(launch, f"cluster-key-after-{backup.stem}.json"),
    )


def recover_command(launch: Launch) -> str:
    """Return the command that says how to make a new cluster from this node's store."""
    return f"{_offline_program()} recover --force-new-cluster {_node_options(launch)}"


def ctl_command(launch: Launch, line: str) -> str:
    """Return the command that runs the console *line* on this node."""
    if is_in_docker():
        return f"{_program()} ctl {line}"
    return f"{_program()} ctl --data-dir {quote(launch.node.data_dir)} {line}"


def start_command(launch: Launch, node: str) -> str:
    """Return the command that starts *node* of the same configuration file, on this machine and in
    the working directory."""
    program = _executable()
    config = config_path(launch)
    with suppress(OSError):  # The working directory may have been deleted.
        if program == quote(os.path.abspath("dns-node")):
            program = "./dns-node"
        config = config.removeprefix(os.getcwd() + "/")
    words = ["-n", node, "-c", config]
    if launch.arguments.data_dir or "DNS_NODE_DATA_DIR" in launch.arguments.environment:
        words += ["--data-dir", _data_dir_like_own(launch, node)]
    return f"{program} {join(words)}"


def _data_dir_like_own(launch: Launch, node: str) -> str:
    """Return a data directory beside this node's, because founders share a secret in its parent."""
    own = launch.node
    if own.data_dir.endswith(own.id):
        return own.data_dir.removesuffix(own.id) + node
    return _data_dir_beside(launch, node)


def find_free_id(launch: Launch, members: Iterable[Member], promised: int) -> str:
    """Return a numeric node id that is unused and has no leftover data directory on this machine.
    The first *promised* free ids are skipped, because they may have been issued with unused
    tokens."""
    taken = {*launch.settings.nodes, *(member.node for member in members)}
    free = (
        node
        for node in map(str, count(1))
        if node not in taken and not os.path.lexists(_data_dir_beside(launch, node))
    )
    return next(islice(free, promised, None))


def join_command(launch: Launch, members: Iterable[Member], node: str, token: str) -> str:
    """Return the command that starts the new *node*.

    If the cluster listens on loopback, the command is for this machine, with ports that are free
    now.  Otherwise it is for another machine, and has `ADDRESS` in place of that one's address.
    """
    own = launch.node.raft_loc
    if is_in_docker() and not own.is_loopback:
        return docker.join_as_voter(str(own), token, node, Address(ADDRESS, own.port))
    start, joining = f"{TOKEN.variable}={token}", join(["-n", node, "--join", str(own)])
    if not own.is_loopback:
        places = f"--raft-loc {ADDRESS}:{own.port} --query-loc {ADDRESS}:53"
        return f"{start} dns-node {joining} {places}"
    # Also reserve the ports of nodes that are currently stopped.
    taken = {parse_address(each.raft_loc, may_be_name=True).port for each in members}
    for entry in launch.settings.nodes.values():
        taken |= {each.port for each in (entry.raft_loc, *entry.query_loc)}
    host = "127.0.0.1" if own.is_name else own.host
    number = int(node) if node.isdecimal() else len(taken)
    raft = next(_free_addresses(host, own.port + number, taken))
    first = max((each.port for each in launch.node.query_loc if each.port > 1024), default=10053)
    query = next(_free_addresses(host, first + 10 * number, taken | {raft.port}))
    words = ["--raft-loc", str(raft), "--query-loc", str(query), *_config_option(launch)]
    words += ["--data-dir", _data_dir_beside(launch, node)]
    return f"{start} {_executable()} {joining} {join(words)}"


def _free_addresses(host: str, first: int, taken: set[int]) -> Iterator[Address]:
    # Avoid the adjacent port, which may have been suggested for the next node id.
    for port in (*range(first, 65536, 7), *range(1025, min(first, 65536), 7)):
        if port not in taken and _is_free(address := Address(host, port)):
            yield address


def _is_free(address: Address) -> bool:
    family = socket.AF_INET6 if address.is_ipv6 else socket.AF_INET
    for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
        with socket.socket(family, kind) as probe:
            try:
                probe.bind(socket_address(address.host, address.port))
            except OSError:
                return False
    return True


def _data_dir_beside(launch: Launch, node: str) -> str:
    return str(Path(launch.node.data_dir).with_name(f"node-{node}"))


def _node_options(launch: Launch) -> str:
    node = launch.node
    return join(["-n", node.id, *_config_option(launch), "--data-dir", node.data_dir])


def _config_option(launch: Launch) -> list[str]:
    return ["-c", path] if (path := config_path(launch)) else []


def _program() -> str:
    """Return the command that runs a subcommand beside the running node."""
    return docker.EXEC if is_in_docker() else _executable()


def _offline_program() -> str:
    """Return the command that runs a subcommand on the data of the stopped node."""
    return docker.on_stopped_node() if is_in_docker() else _executable()


def _executable() -> str:
    """Return the command that starts this installation, which may not be on the shell's PATH."""
    homes = (os.environ.get("DNS_NODE_HOME"), os.path.dirname(sys.executable))
    for home in filter(None, homes):
        if os.path.isfile(path := os.path.join(home, "dns-node")):
            return quote(path)
    return f"{quote(sys.executable)} -m dns_node"
