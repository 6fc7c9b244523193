"""Each backend has a process of its own as long as this node feeds it."""

import os
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import msgspec
import pytest
from twisted.internet.task import Clock

from dns_node.control.channel_processes import ProcessStart
from dns_node.integrations.backends.feeding import FeedProcesses
from dns_node.store.writer import StoreWriter
from tests.end_to_end.waiting import eventually
from tests.integrations.backends.servers import section_of
from tests.worlds import WORLD


class Reactor(Clock):
    """A clock, and the channels that a reactor would read."""

    def __init__(self) -> None:
        super().__init__()
        self.readers: set[Any] = set()

    def addReader(self, reader: Any) -> None:  # noqa: N802
        self.readers.add(reader)

    def removeReader(self, reader: Any) -> None:  # noqa: N802
        self.readers.discard(reader)


@pytest.fixture
def reactor() -> Reactor:
    return Reactor()


@pytest.fixture
def processes(reactor: Reactor) -> Iterator[FeedProcesses]:
    """No process yet."""
    made = FeedProcesses(WORLD, reactor)
    yield made
    made.stop()
    assert not reactor.readers and not made.pids


def start_of(folder: Path, command: str = "true") -> ProcessStart:
    """Return the start of a process for a BIND that has nothing to do."""
    backend = section_of({"name": "ns1", "type": "bind", "node": "0", "port": 9})
    description = {
        "data_dir": str(folder), "node": "0", "directory": str(folder / "fed"),
        "command": [command], "check_s": 60, "log_level": "error", "log_format": "text",
    }  # fmt: skip
    return ProcessStart(description, {"backend": msgspec.to_builtins(backend), "password": ""})


def test_a_process_tells_its_state_and_is_started_again_when_it_dies(
    processes: FeedProcesses, reactor: Reactor, tmp_path: Path
) -> None:
    StoreWriter(tmp_path).close()
    wanted = {"ns1": start_of(tmp_path)}

    def has_told() -> bool:
        for reader in reactor.readers:
            reader.doRead()
        return "ns1" in processes.states()

    processes.look(wanted)
    eventually(has_told, 30, "the first state")
    first = processes.pids["ns1"]
    processes.look(wanted)
    assert processes.pids == {"ns1": first}, "nothing changed"
    os.kill(first, signal.SIGKILL)

    def is_new() -> bool:
        processes.look(wanted)
        return processes.pids.get("ns1", first) != first

    eventually(is_new, 10, "another process")
    assert not processes.failing()


def test_another_description_takes_another_process_and_none_ends_it(
    processes: FeedProcesses, tmp_path: Path
) -> None:
    processes.look({"ns1": start_of(tmp_path)})
    first = processes.pids
    processes.look({"ns1": start_of(tmp_path, "false")})
    assert processes.pids != first
    processes.look({})
    assert not processes.pids and not processes.states()
