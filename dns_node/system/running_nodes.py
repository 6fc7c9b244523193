"""What command-line tools can learn about the nodes on this machine without asking them.

``ctl`` and ``health`` use this module, so it imports nothing heavy.
"""

import grp
import json
import os
import pwd
import stat
from contextlib import suppress
from typing import Final, NamedTuple

from dns_node.config.image import IMAGE_UID, image_name
from dns_node.system.unix_socket import NAME

LOCK_NAME: Final = "lock"
NOTE_NAME: Final = "control.json"
REMOVED_FILE: Final = "removed"
"""Marks the data directory of a node that was removed from its cluster, and refuses all queries."""
SERVICE_USER: Final = "dns-node"
SOCKET_TABLE: Final = "/proc/net/unix"


class RunningNode(NamedTuple):
    """A node, and the options that it was started with."""

    data_dir: str
    id: str
    config: str = ""
    """The absolute path of the configuration file, if there is one."""
    data_dir_variable: str = ""
    """The value of DNS_NODE_DATA_DIR."""
    has_data_dir_option: bool = False


def announce(node: RunningNode) -> None:
    """Record *node* in its data directory. If that fails, clients read the configuration."""
    withdraw(node.data_dir)
    path, flags = os.path.join(node.data_dir, NOTE_NAME), os.O_WRONLY | os.O_CREAT | os.O_EXCL
    with suppress(OSError), open(os.open(path, flags, 0o600), "w", encoding="ascii") as file:
        json.dump(node._asdict(), file)


def withdraw(data_dir: str) -> None:
    """Remove what `announce` has recorded."""
    with suppress(OSError):
        os.unlink(os.path.join(data_dir, NOTE_NAME))


def running_nodes(socket_table: str = SOCKET_TABLE) -> list[RunningNode]:
    """Return the nodes whose control sockets are in the kernel's *socket_table*, and whose data
    directories this user can read and trust. Connects to nothing."""
    try:
        with open(socket_table, "rb") as table:
            paths = {os.fsdecode(row.rstrip(b"\n")).partition(" /")[2] for row in table}
    except OSError:
        return []
    directories = set()
    for directory, name in map(os.path.split, paths):
        if name == NAME:
            with suppress(OSError):
                directories.add(os.path.realpath(f"/{directory}", strict=True))
    nodes = (_read_node(each) for each in sorted(directories) if is_trusted(f"{each}/{NAME}"))
    return [node for node in nodes if node]


def is_trusted(path: str) -> bool:
    """Return whether only root, the service's user and this user can have created or can replace
    the absolute *path*. A path through a symbolic link is not trusted."""
    owners = {0, os.geteuid()}
    if image_name():
        owners.add(IMAGE_UID)
    with suppress(KeyError):
        owners.add(pwd.getpwnam(SERVICE_USER).pw_uid)
    # From the root down, so that nobody can exchange a part after it has been checked.
    checked = "/"
    for part in path.split("/")[1:]:
        checked = os.path.join(checked, part)
        try:
            status = os.lstat(checked)
        except OSError:
            return False
        if status.st_uid not in owners or _may_others_replace_entries(status):
            return False
    return True


def _may_others_replace_entries(status: os.stat_result) -> bool:
    mode = status.st_mode
    if mode & stat.S_ISVTX:
        return False
    return bool(mode & stat.S_IWOTH or (mode & stat.S_IWGRP and not _has_private_group(status)))


def _has_private_group(status: os.stat_result) -> bool:
    try:
        group, owner = grp.getgrgid(status.st_gid), pwd.getpwuid(status.st_uid)
    except KeyError:
        return False
    return {group.gr_name, *group.gr_mem} == {owner.pw_name}


def _read_node(data_dir: str) -> RunningNode | None:
    if is_trusted(path := os.path.join(data_dir, NOTE_NAME)):
        with suppress(OSError, ValueError), open(path, "rb") as file:
            if isinstance(note := json.load(file), dict) and note.get("id"):
                fields = {name: note[name] for name in RunningNode._fields[1:] if name in note}
                return RunningNode(data_dir, **fields)
    return None


def listening(data_dir: str) -> tuple[tuple[str, int], ...]:
    """Return the DNS addresses that the node last recorded in *data_dir*; empty if it is a witness
    or has never run. Raises OSError if the lock file can't be read."""
    try:
        with open(os.path.join(data_dir, LOCK_NAME), encoding="ascii") as file:
            found = [line.split() for line in file][1:]
        return tuple((host, int(port)) for host, port in found)
    except FileNotFoundError, ValueError:  # The next start rewrites a damaged file.
        return ()
