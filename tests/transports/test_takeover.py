"""A worker that began without a native core takes it over once it was built."""

import shutil
import socket
import time
from pathlib import Path

import dns.message
import pytest

import dns_node
from dns_node.transports.native_core import BUILT, CHOICE_VARIABLE, NATIVE, PYTHON
from tests.transports.worker_process import DEADLINE_S, WorkerProcess, framed, receive_messages

IN_FLIGHT = 20


@pytest.fixture(scope="module", autouse=True)
def data_path():
    """Leave the choice to the workers: here they have what lies beside their sources."""


@pytest.fixture
def package(tmp_path, monkeypatch):
    """Return a copy of the package without a native core; workers run from it."""
    if not BUILT.exists():
        pytest.skip("the native core is not built")
    without = shutil.ignore_patterns("_native*.so", "__pycache__")
    shutil.copytree(Path(dns_node.__file__).parent, tmp_path / "dns_node", ignore=without)
    (tmp_path / "native").symlink_to(Path(dns_node.__file__).parents[1] / "native")
    monkeypatch.setattr("dns_node.system.process.PACKAGE_ROOT", str(tmp_path))
    monkeypatch.delenv(CHOICE_VARIABLE, raising=False)
    return tmp_path / "dns_node"


def build(package):
    """Put the core where a build puts it: at once and whole."""
    shutil.copy(BUILT, package / "new")
    (package / "new").rename(package / BUILT.name)


def news(worker):
    """Return the data path that the worker has told since, None when it has told nothing."""
    try:
        return worker.receive()["data_path"]
    except BlockingIOError:
        return None


def test_the_core_is_taken_over_under_steady_queries_and_none_is_lost(package, data_directory):
    query = dns.message.make_query("mail.example.", "A").to_wire()
    with (
        WorkerProcess(data_directory, is_forked=False, rate_limit={"mode": "off"}) as worker,
        worker.connect() as connection,
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client,
    ):
        client.connect(("127.0.0.1", worker.port))
        client.settimeout(20)
        connection.sendall(framed(query))
        [expected] = receive_messages(connection, 1)
        worker.pair.far.setblocking(False)
        build(package)
        told, end_s = None, time.monotonic() + DEADLINE_S
        while told is None and time.monotonic() < end_s:
            for _ in range(IN_FLIGHT):
                client.send(query)
            # A lost query ends this by a time-out.
            assert {client.recv(4096) for _ in range(IN_FLIGHT)} == {expected}
            told = news(worker)
        assert told == NATIVE
        connection.sendall(framed(query))
        assert receive_messages(connection, 1) == [expected], "connections stay"
        assert worker.counters.snapshot()["native_punts"] == 0


def test_a_core_that_was_switched_off_is_not_taken_over(package, data_directory, monkeypatch):
    monkeypatch.setenv(CHOICE_VARIABLE, PYTHON)
    with WorkerProcess(data_directory, is_forked=False) as worker:
        build(package)
        worker.pair.far.settimeout(2.5)
        with pytest.raises(TimeoutError):
            worker.receive()
