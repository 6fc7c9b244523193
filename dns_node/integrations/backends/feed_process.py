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
from dns_node.system.typed_messages import send_message
from dns_node.system.world import Clock, World
from dns_node.transfers.backend_state import BackendState
from dns_node.transports.source_addresses import Sources

NICENESS: Final = 5
"""Lowers this process's priority below that of the DNS workers."""
POLL_S: Final = 0.3
STORE_S: Final = 2.0

_log = logging.getLogger("dns_node.backends")


def _receive_backend(channel: socket.socket, world: World) -> Feed:
    while (message := pipe.receive(channel)) is None:
        world.await_input([channel.fileno()], None)
    return msgspec.convert(message, Feed)


def _open_source(data_directory: Path, feed: Feed, clock: Clock) -> StoreSource:
    while True:
        try:
            return StoreSource(data_directory, feed.backend.zones, feed.internal_zones)
        except StoreError as error:
            _log.debug("backend %s waits: %s", feed.backend.name, error)
            clock.sleep(STORE_S)


def make_target(
    backend: BackendSection, password: str, cluster: str, start: dict[str, Any], world: World
) -> Target:
    """Create the `Target` for *backend*: a zone file server or a database."""
    if backend.type in NAME_SERVERS:
        directory = Path(start["directory"]) / backend.name
        sources = Sources(*start.get("sources", ()))
        return ZoneFileServer(backend, directory, start["command"], cluster, sources, world=world)
    return CorednsTables(backend, password, cluster, world=world)


def _run(start: dict[str, Any], channel: socket.socket, world: World) -> None:
    feed = _receive_backend(channel, world)
    backend, password = feed.backend, feed.password
    source = _open_source(Path(start["data_dir"]), feed, world.clock)

    unsent: list[BackendState] = []

    def send(state: BackendState) -> None:
        is_sent = send_message(channel, FeedReport(state))
        unsent[:] = [] if is_sent else [state]

    feeder = Feeder(
        BackendState(backend.name, backend.type, start["node"]),
        source,
        make_target(backend, password, source.cluster, start, world),
        start["check_s"],
        world.clock,
        LastKnown(Path(start["data_dir"]) / f"backend-{backend.name}.json", str(backend)),
        removes_others=backend.remove_others,
        on_state=send,
    )
    while True:
        try:
            feeder.turn()
        except StoreError as error:  # For example while a Raft snapshot is installed.
            _log.debug("backend %s waits: %s", backend.name, error)
            world.clock.sleep(STORE_S)
        for state in tuple(unsent):  # The node was too busy to read.
            send(state)
        world.clock.sleep(POLL_S)


def main(world: World) -> int:
    """Keep one backend in sync with the cluster's zones, until the node stops this process."""
    start = init_helper("dns-backend")
    os.nice(NICENESS)
    logs.begin_helper_logging(start, "backend")
    try:
        _run(start, socket.socket(fileno=start["channel"]), world)
    except Exception:
        _log.exception("internal error")
    return 1


if __name__ == "__main__":
    sys.exit(main(World()))
