"""Rewrites the irreplaceable files of a node if they are damaged while it runs.

The node's memory may then hold the last good copy.
"""

import logging
import threading
from pathlib import Path
from typing import Any, Final

from dns_node.cluster.members.identity import repair_identity
from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.members.node_key import repair_key
from dns_node.diagnostics.errors import InputError
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.scheduler import task
from dns_node.store.file_repair import read_from_disk, replace_damaged
from dns_node.store.generation import store_directory
from dns_node.system.threads import run_in_thread
from dns_node.system.world import World
from dns_node.transports.certificate import FILE_NAME as CERTIFICATE
from dns_node.transports.server_certificate import is_intact

CHECK_S: Final = 60.0
STOP_WAIT_S: Final = 1.0
"""Maximum time by which the last check delays a stop."""

_log = logging.getLogger("dns_node.storage")


class FileChecks:
    """Checks the cluster keys, the node's key, its identity and its self-signed certificate."""

    def __init__(self, world: World, reactor: Any, member: LocalMember, data_dir: str):
        self._reactor, self._member, self._directory = reactor, member, Path(data_dir)
        self._world = world
        self._certificate = b""
        self._lock = threading.Lock()

    @task("checking the key files", interval_s=CHECK_S)
    async def check(self) -> None:
        """Repair the files that are damaged."""
        await run_in_thread(self._world, self._reactor, self._repair)

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """Check once more, before the copies in memory are lost."""

        def repair() -> None:
            try:
                self._repair()
            except InputError as error:
                _log.error("%s", error)

        self._world.start_thread("file-checks", repair).join(STOP_WAIT_S)

    def _repair(self) -> None:
        if not store_directory(self._directory).exists():
            return  # The data directory was emptied on purpose.
        with self._lock:
            self._member.keys.file.repair()
            repair_key(self._directory, self._member.key)
            repair_identity(self._directory, self._member.identity)
            self._repair_certificate()

    def _repair_certificate(self) -> None:
        path = self._directory / CERTIFICATE
        pem = read_from_disk(path)
        if pem is None or pem == self._certificate:
            return
        if is_intact(pem):
            self._certificate = pem
        elif self._certificate:
            replace_damaged(path, self._certificate)
