"""Signals that arrive while a node starts, or switches releases."""

import os
import signal

import pytest

from tests.end_to_end.cluster import ROOT, Cluster
from tests.processes.supervisor.conftest import eventually, is_alive

pytestmark = pytest.mark.new_interpreters
DEADLINE_S = 120


@pytest.fixture
def one(tmp_path):
    cluster = Cluster(tmp_path, nodes=1)
    # A private variable makes the supervisor execute itself once more.
    cluster.variables[0] = {"PYTHONPATH": f"{ROOT}:{tmp_path}", "DNS_NODE_LOGGING_LEVEL": "info"}
    yield cluster
    cluster.stop()


def signal_after_exec(one, variable, number):
    """Signal each new supervisor that has the environment *variable*, before its first line."""
    (one.folder / "sitecustomize.py").write_text(
        "import os, sys\n"
        f"if 'dns_node' in sys.orig_argv and {variable!r} in os.environ:\n"
        f"    os.kill(os.getpid(), {number})\n"
    )


def test_only_a_stop_signal_ends_a_node_that_starts_or_switches(one):
    signal_after_exec(one, "DNS_NODE_START", signal.SIGHUP)
    process = one.start_all(DEADLINE_S).processes[0]

    signal_after_exec(one, "DNS_NODE_INHERITED", signal.SIGHUP)
    old_worker = process.pid_of("worker")
    os.killpg(process.pid, signal.SIGUSR2)
    eventually(lambda: not is_alive(old_worker), "the switch", DEADLINE_S)
    eventually(lambda: one.is_healthy(0), "the new node process", DEADLINE_S)
    assert one.values(0, "example.com", "SOA", timeout_s=10)

    signal_after_exec(one, "DNS_NODE_INHERITED", signal.SIGINT)
    process.signal(signal.SIGUSR2)
    assert process.wait(DEADLINE_S) == 0
    assert not process.left_over()
