"""Tries this release with the command line of the running supervisor, which is the parent process.

Nothing of the running node is changed.
"""

import itertools
import json
import os
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from dns_node.cluster.members.join_options import JOIN, TOKEN
from dns_node.config.address import places
from dns_node.config.environment import drop_unknown
from dns_node.config.launch import Launch
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.features.configuration.acceptance import accept_configuration
from dns_node.processes.command_line import read_launch
from dns_node.processes.trial_worker import try_worker
from dns_node.system import data_directory, privileges
from dns_node.system.launch import read_start
from dns_node.system.running_nodes import LOCK_NAME
from dns_node.system.world import World

_REASON_CHARACTERS_MAX = 800
_VARIABLE_OCTETS_MAX = 32 * os.sysconf("SC_PAGESIZE")
"""The limit of Linux for one environment variable."""


def main(world: World) -> int:
    """Exit with the reason, in one line, if this release could not take over.

    The start description has the supervisor's *words* and the *environment* variables with which it
    has joined, and says whether it *passes_files* to its successor if a variable is too small.
    """
    start = read_start(os.environ)  # type: ignore[arg-type]
    try:
        start = start or _inspect_parent()
        if start["words"] is not None:
            _try(world, start["words"], start["environment"], start.get("passes_files", False))
    except (DnsNodeError, OSError) as error:
        sys.exit(" ".join(str(error).split())[:_REASON_CHARACTERS_MAX])
    return 0


def _try(world: World, words: list[str], environment: dict[str, str], passes_files: bool) -> None:
    # The supervisor keeps these secrets from its children, but passes them to its successor.
    for name in environment.keys() & {JOIN.variable, TOKEN.variable}:
        os.environ[name] = environment[name]
    drop_unknown(os.environ)
    launch = read_launch(words, world.rng)
    accept_configuration(launch.settings, successor=launch.node)
    data_dir = launch.node.data_dir
    if not _is_locked_by_parent(data_dir):
        raise DnsNodeError(f"the new data directory {data_dir} takes a restart.")
    if user := privileges.service_user(data_dir, launch.settings.user):
        raise DnsNodeError(f"the new user {user.name} takes a restart.")
    if not passes_files and _old_handover_octets(launch) > _VARIABLE_OCTETS_MAX:
        raise DnsNodeError(
            "the running release has too many sockets to pass on. Stop the node for this upgrade."
        )
    data_directory.check_writable(data_dir)
    if data_directory.has_store(data_dir) and not launch.node.is_witness:
        try_worker(world, launch)


def _old_handover_octets(launch: Launch) -> int:
    """Estimate the size of the variable in which a supervisor up to 1.2.0 describes its sockets.
    If that is too large, its exec fails and the node ends."""
    node, numbers = launch.node, itertools.count(10)
    workers = launch.settings.workers or launch.budget.cores
    kinds = {"udp": node.query_loc, "tcp": node.query_loc, **node.encrypted}
    octets = 1000 + workers * len("[4194304, 10000], ")
    for _ in range(0 if node.is_witness else max(workers, launch.budget.cores)):
        slot: dict[str, list[object]] = {kind: [] for kind in (*kinds, "guards")}
        for kind, addresses in kinds.items():
            for host, port in places(addresses):
                slot[kind].append(
                    {"fd": next(numbers), "address": host, "port": port, "wildcard": False}
                )
                if kind in ("tcp", "tls", "https"):
                    slot["guards"].append(next(numbers))
        octets += len(json.dumps([slot]))
    return octets


def _is_locked_by_parent(data_dir: str) -> bool:
    try:
        holder = Path(data_dir, LOCK_NAME).read_text(errors="replace").partition("\n")[0]
    except FileNotFoundError:
        return False
    return holder in ("", str(os.getppid()))  # On a full disk, the file stays empty.


def _inspect_parent() -> dict[str, Any]:
    """Return the start parameters for a supervisor of release 1.1.0, which passes none."""
    environment = {}
    with suppress(PermissionError):  # The supervisor has changed its user.
        environment = dict(each.partition("=")[::2] for each in _read_of_parent("environ"))
    return {"words": program_arguments(_read_of_parent("cmdline")), "environment": environment}


def _read_of_parent(name: str) -> list[str]:
    return os.fsdecode(Path(f"/proc/{os.getppid()}/{name}").read_bytes()).split("\0")[:-1]


def program_arguments(command: Sequence[str]) -> list[str]:
    """Return the words that follow the script or the module in a *command* that runs Python."""
    words = iter(command[1:])
    for word in words:
        if word in ("-W", "-X"):
            next(words)
        elif not word.startswith("-") or (word.startswith("-m") and word != "-m"):
            break
    return list(words)


if __name__ == "__main__":
    sys.exit(main(World()))
