"""`dns-node health` against servers that answer, answer nothing useful, or don't answer."""

import os
import socket
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from dns_node.cli import health_check
from dns_node.system import data_directory
from dns_node.wire.codes import NOERROR, REFUSED, SERVFAIL
from tests.end_to_end.ports import free_ports
from tests.worlds import WORLD


class Nameserver:
    """Answers each query over UDP with *rcode* (None: not at all)."""

    def __init__(self, rcode: int | None):
        self._rcode = rcode
        self._socket = socket.socket(type=socket.SOCK_DGRAM)
        self._socket.bind(("127.0.0.1", 0))
        self.port = self._socket.getsockname()[1]
        self._thread = threading.Thread(target=self._answer)
        self._thread.start()

    def _answer(self) -> None:
        while True:
            query, client = self._socket.recvfrom(512)
            if not query:
                return
            if self._rcode is not None:
                flags = bytes([0x84, self._rcode])
                self._socket.sendto(query[:2] + flags + query[4:], client)

    def close(self) -> None:
        """End it."""
        with socket.socket(type=socket.SOCK_DGRAM) as last:
            last.sendto(b"", ("127.0.0.1", self.port))
        self._thread.join()
        self._socket.close()


@pytest.fixture
def directory(tmp_path: Path) -> Iterator[Path]:
    """A data directory that a node has locked."""
    lock = data_directory.lock(str(tmp_path), clock=WORLD.clock)
    yield tmp_path
    os.close(lock)


def health(directory: Path, *places: tuple[str, int]) -> int:
    """Return the exit status of the health check of a node that listens at *places*."""
    lock = os.open(directory / data_directory.LOCK_NAME, os.O_RDWR)
    data_directory.note(lock, places)
    os.close(lock)
    return health_check.run(str(directory), WORLD)


@pytest.mark.parametrize(
    ("rcode", "status"), [(NOERROR, 0), (REFUSED, 0), (SERVFAIL, 1), (None, 1)]
)
def test_a_node_is_healthy_if_it_answers_and_can_read_its_store(
    directory: Path, monkeypatch: pytest.MonkeyPatch, rcode: int | None, status: int
) -> None:
    monkeypatch.setattr(health_check, "REPLY_S", 0.2 if rcode is None else 30)
    server = Nameserver(rcode)
    try:
        assert health(directory, ("0.0.0.0", server.port)) == status
    finally:
        server.close()


def test_one_address_that_answers_is_enough(directory: Path) -> None:
    server = Nameserver(NOERROR)
    try:
        assert health(directory, ("::1", *free_ports(1)), ("127.0.0.1", server.port)) == 0
    finally:
        server.close()


def test_without_a_node_it_is_not_healthy(tmp_path: Path) -> None:
    assert health_check.run(str(tmp_path), WORLD) == 1
    assert health_check.run(str(tmp_path / "never"), WORLD) == 1
