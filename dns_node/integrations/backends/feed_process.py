"""The helper process that writes zones to one backend, so that a slow or dead backend delays
neither the node nor other backends.

The backend's settings and password arrive over the control channel, because other users may see the
environment. Status updates are sent back over the same channel. The start description is in the
environment (see `system.process`)::

    {"parent": PID, "channel": 7, "data_dir": "/…", "node": "0", "directory": "/…",
     "command": ["rndc"], "check_s": 600, "log_level": "info", "log_format": "text"}
"""

import logging
import os
import socket
import sys
import time
from pathlib import Path
from typing import Any, Final

import msgspec

from dns_node.config.backends_section import NAME_SERVERS, BackendSection
from dns_node.diagnostics import logs
from dns_node.diagnostics.errors import StoreError
from dns_node.integrations.backends.control import Feed, FeedReport
from dns_node.integrations.backends.coredns_tables import CorednsTables
from dns_node.integrations.backends.feeder import Feeder
from dns_node.integrations.backends.last_known import LastKnown
from dns_node.integrations.backends.store_source import StoreSource
from dns_node.integrations.backends.target import Target
from dns_node.integrations.backends.zone_file_server import ZoneFileServer
from dns_node.system import pipe
from dns_node.system.process import init_helper
from dns_node.system.readable import is_readable
from dns_node.system.typed_messages import send_message
from dns_node.transfers.backend_state import BackendState
from dns_node.transports.source_addresses import Sources

NICENESS: Final = 5
"""Lowers this process's priority below that of the DNS workers."""
POLL_S: Final = 0.3
STORE_S: Final = 2.0

_log = logging.getLogger("dns_node.backends")


def _receive_backend(channel: socket.socket) -> tuple[BackendSection, str]:
    while (message := pipe.receive(channel)) is None:
        is_readable(channel, timeout_s=None)
    feed = msgspec.convert(message, Feed)
    return feed.backend, feed.password


def _open_source(data_directory: Path, backend: BackendSection) -> StoreSource:
    while True:
        try:
            return StoreSource(data_directory, backend.zones)
        except StoreError as error:
            _log.debug("backend %s waits: %s", backend.name, error)
            time.sleep(STORE_S)


def make_target(
    backend: BackendSection, password: str, cluster: str, start: dict[str, Any]
) -> Target:
    """Create the `Target` for *backend*: a zone file server or a database."""
    if backend.type in NAME_SERVERS:
        directory = Path(start["directory"]) / backend.name
        sources = Sources(*start.get("sources", ()))
        return ZoneFileServer(backend, directory, start["command"], cluster, sources)
    return CorednsTables(backend, password, cluster)


def _run(start: dict[str, Any], channel: socket.socket) -> None:
    backend, password = _receive_backend(channel)
    source = _open_source(Path(start["data_dir"]), backend)

    unsent: list[BackendState] = []

    def send(state: BackendState) -> None:
        is_sent = send_message(channel, FeedReport(state))
        unsent[:] = [] if is_sent else [state]

    feeder = Feeder(
        BackendState(backend.name, backend.type, start["node"]),
        source,
        make_target(backend, password, source.cluster, start),
        start["check_s"],
        time.monotonic,
        lambda: time.time_ns() // 1_000_000,
        LastKnown(Path(start["data_dir"]) / f"backend-{backend.name}.json", str(backend)),
        removes_others=backend.remove_others,
        on_state=send,
    )
    while True:
        try:
            feeder.turn()
        except StoreError as error:  # For example while a Raft snapshot is installed.
            _log.debug("backend %s waits: %s", backend.name, error)
            time.sleep(STORE_S)
        for state in tuple(unsent):  # The node was too busy to read.
            send(state)
        time.sleep(POLL_S)


def main() -> int:
    """Keep one backend in sync with the cluster's zones, until the node stops this process."""
    start = init_helper("dns-backend")
    os.nice(NICENESS)
    logs.begin_helper_logging(start, "backend")
    try:
        _run(start, socket.socket(fileno=start["channel"]))
    except Exception:
        _log.exception("internal error")
    return 1


if __name__ == "__main__":
    sys.exit(main())
