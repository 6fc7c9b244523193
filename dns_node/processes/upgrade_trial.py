"""Tries this release with the command line of the running supervisor, which is the parent process.

Nothing of the running node is changed.
"""

import os
import sys
from contextlib import closing
from pathlib import Path

from dns_node.cluster.members.join_options import JOIN, TOKEN
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.features.configuration.acceptance import accept_configuration
from dns_node.processes.command_line import read_launch
from dns_node.processes.trial_worker import try_worker
from dns_node.store.layout import PREVIOUS_RELEASE, PREVIOUS_SCHEMA
from dns_node.store.reader import LmdbReader
from dns_node.system import data_directory, privileges
from dns_node.system.launch import read_start
from dns_node.system.running_nodes import LOCK_NAME
from dns_node.system.world import World

_REASON_CHARACTERS_MAX = 800
_TOO_OLD = (
    f"it can't take over from a release before {PREVIOUS_RELEASE}. Stop all nodes of the cluster, "
    f"finish the installation, and start them again. Or upgrade to {PREVIOUS_RELEASE} first."
)


def main(world: World) -> int:
    """Exit with the reason, in one line, if this release could not take over.

    The start description has the supervisor's *words* and the *environment* variables with which it
    has joined.
    """
    start = read_start(os.environ)  # type: ignore[arg-type]
    try:
        if start["words"] is not None:
            _try(world, start["words"], start["environment"])
    except (DnsNodeError, OSError) as error:
        sys.exit(" ".join(str(error).split())[:_REASON_CHARACTERS_MAX])
    return 0


def _try(world: World, words: list[str], environment: dict[str, str]) -> None:
    # The supervisor keeps these secrets from its children, but passes them to its successor.
    for name in environment.keys() & {JOIN.variable, TOKEN.variable}:
        os.environ[name] = environment[name]
    launch = read_launch(words, world.rng)
    accept_configuration(launch.settings, successor=launch.node)
    data_dir = launch.node.data_dir
    if not _is_locked_by_parent(data_dir):
        raise DnsNodeError(f"the new data directory {data_dir} takes a restart.")
    if user := privileges.service_user(data_dir, launch.settings.user):
        raise DnsNodeError(f"the new user {user.name} takes a restart.")
    data_directory.check_writable(data_dir)
    if not data_directory.has_store(data_dir):
        return
    with closing(LmdbReader(data_dir)) as snapshot:
        if snapshot.meta().schema < PREVIOUS_SCHEMA:
            raise DnsNodeError(_TOO_OLD)
    if not launch.node.is_witness:
        try_worker(world, launch)


def _is_locked_by_parent(data_dir: str) -> bool:
    try:
        holder = Path(data_dir, LOCK_NAME).read_text(errors="replace").partition("\n")[0]
    except FileNotFoundError:
        return False
    return holder in ("", str(os.getppid()))  # On a full disk, the file stays empty.


if __name__ == "__main__":
    sys.exit(main(World()))
