"""Requests in the first seconds of a cluster are carried out, not refused."""

import pytest

from tests.end_to_end.cluster import Cluster, CtlAnswer
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.http_client import fetch
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.simulator.running import world

pytestmark = pytest.mark.simulated

NO_NODE = 3
REQUESTS = (
    ("DNSSEC", "example.com", "on"),
    ("ACCOUNT", "alice", "viewer"),
    ("ACCOUNT", "ns2", "tsig", "allow transfer on example.com"),
    ("JOIN-TOKEN",),
    ("LOGIN",),
    ("ADD:", "first.example.org", "A", "192.0.2.1"),
)


def first_answer(cluster: Cluster, n: int, *words: str) -> CtlAnswer:
    """Return what node *n* answers to a request as soon as it answers at all."""

    def ask() -> CtlAnswer | None:
        answer = cluster.say(n, *words)
        return None if answer.status == NO_NODE else answer

    return eventually(ask, 60, "an answer")


def may_write(port: int) -> bool:
    """Return what /health/write says at *port*."""
    try:
        return fetch(port, "/health/write")[0] == 200
    except OSError:
        return False


def test_a_new_cluster_carries_out_what_is_asked_of_it_first(cluster_of: ClusterOf) -> None:
    (port,) = free_ports(1)
    cluster = cluster_of(node_settings={1: {"http_loc": f"127.0.0.1:{port}"}})
    with world().new_pool("clients", len(REQUESTS)) as threads:
        for n in cluster.ports:
            cluster.start(n)
        asked = [threads.submit(first_answer, cluster, 1, *words) for words in REQUESTS]
        for words, answer in zip(REQUESTS, asked, strict=True):
            assert answer.result().status == 0, (words, answer.result())


def test_once_health_write_agrees_the_next_change_is_taken(cluster_of: ClusterOf) -> None:
    (port,) = free_ports(1)
    cluster = cluster_of(node_settings={0: {"http_loc": f"127.0.0.1:{port}"}})
    cluster.start(0)
    eventually(lambda: cluster.say(0, "STATUS").status != NO_NODE, 60)
    assert not may_write(port)
    cluster.start(1)
    eventually(lambda: may_write(port), 60, "a cluster that takes changes", 0.01)
    assert cluster.say(0, "ACCOUNT", "alice", "viewer").status == 0
    cluster.down(1)
    eventually(lambda: not may_write(port), 10, "the loss to be seen", 0.01)
