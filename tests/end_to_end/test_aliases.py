"""ALIAS records have the addresses of their targets, also in signed zones."""

from collections.abc import Iterator

import pytest

from tests.end_to_end.cluster import Cluster

pytestmark = pytest.mark.simulated

TIMEOUT_S = 60.0


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Two nodes with a target and an ALIAS at the apex of another zone."""
    cluster = Cluster(tmp_path_factory.mktemp("aliases"), nodes=2)
    try:
        cluster.start_all()
        cluster.done(0, "ADD:", "lb.target.example", "1", "A", "192.0.2.1")
        cluster.done(1, "ADD:", "shop.example", "120", "ALIAS", "lb.target.example")
        yield cluster
    finally:
        cluster.stop()


def test_the_apex_has_the_addresses_of_the_target(cluster: Cluster) -> None:
    for n in cluster.ports:
        cluster.wait_answer(n, "shop.example", "A", ["192.0.2.1"], 20.0)
    reply = cluster.ask(1, "shop.example", "A")
    assert reply.answer[0].ttl == 120
    assert "the addresses of lb.target.example." in cluster.done(0, "HISTORY", "shop.example").out


def test_new_addresses_of_the_target_follow_and_the_last_ones_stay(cluster: Cluster) -> None:
    cluster.done(0, "ADD:", "lb.target.example", "AAAA", "2001:db8::1")
    cluster.done(0, "REPLACE:", "lb.target.example", "1", "A", "192.0.2.2")
    cluster.wait_answer(1, "shop.example", "A", ["192.0.2.2"], TIMEOUT_S)
    cluster.wait_answer(1, "shop.example", "AAAA", ["2001:db8::1"], TIMEOUT_S)
    cluster.done(0, "REMOVE:", "lb.target.example", "ANY")
    assert cluster.values(0, "shop.example") == ["192.0.2.2"]
    cluster.done(0, "REMOVE:", "shop.example", "ALIAS")
    assert not cluster.values(0, "shop.example")
