"""A cluster of three whose nodes come one after the other, as the service manager sees it."""

import os
import socket

import pytest

from tests.end_to_end.conftest import ClusterOf
from tests.simulator.running import world

pytestmark = [pytest.mark.simulated, pytest.mark.long]


def test_a_founder_that_waits_says_for_whom_and_lets_the_service_manager_go_on(
    cluster_of: ClusterOf, monkeypatch: pytest.MonkeyPatch
) -> None:
    name = f"dns-node-test-{os.getpid()}"
    cluster = cluster_of()
    with world().new_socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(f"\0{name}")
        manager.settimeout(30)
        monkeypatch.setenv("NOTIFY_SOCKET", f"@{name}")
        cluster.start(0, "-s")
        ready, status = manager.recv(4096).decode().split("\n")
        missing = ", ".join(f"{n} (127.0.0.1:{cluster.raft_ports[n]})" for n in (1, 2))
        text = f"Waiting for a majority of the voters. Not connected: {missing}."
        assert (ready, status) == ("READY=1", f"STATUS={text}")
        cluster.processes[0].out.wait_for("^Waiting for a majority")
        cluster.start(1, "-s")
        while not (update := manager.recv(4096)).endswith(b"STATUS=answering DNS"):
            assert b"STATUS=Waiting" in update  # The election may outlast a status update.
