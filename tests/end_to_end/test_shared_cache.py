"""Flushes and negative trust anchors reach the workers of all nodes, and Redis those that share."""

from collections.abc import Iterator

import dns.message
import dns.query
import pytest
from redis import Redis

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import always, eventually
from tests.integrations.shared_cache.servers import RedisServer
from tests.needs import need
from tests.resolver.pipeline.upstream import Upstream

pytestmark = pytest.mark.long

VOTER, EDGE = 0, 1


@pytest.fixture(scope="module")
def redis(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RedisServer]:
    """A Redis with a password."""
    need("redis-server")
    server = RedisServer(tmp_path_factory.mktemp("redis"), "requirepass secret")
    yield server
    server.stop()


@pytest.fixture(scope="module")
def upstream() -> Iterator[Upstream]:
    """The only server that knows other names."""
    with Upstream(ttl_s=3600) as server:
        yield server


@pytest.fixture(scope="module")
def cluster(
    tmp_path_factory: pytest.TempPathFactory, upstream: Upstream, redis: RedisServer
) -> Iterator[Cluster]:
    """A voter and an edge."""
    folder = tmp_path_factory.mktemp("nodes")
    (folder / "password").write_text("secret\n")
    shared = {"servers": [redis.place], "password_file": "password", "wait_ms": 100}
    settings = {
        "access": {"recursion": ["127.0.0.0/8"]},
        "recursion": {
            "mode": "forwarding", "upstreams": [f"127.0.0.1:{upstream.port}"], "fallback": False,
            "validation": False, "shared_cache": shared,
        },
    }  # fmt: skip
    made = Cluster(folder, nodes=2, settings=settings, node_settings={EDGE: {"role": "edge"}})
    try:
        yield made.start_all()
    finally:
        made.stop()


def address(cluster: Cluster, node: int, name: str) -> str:
    """Return the address that *node* has for *name*."""
    query = dns.message.make_query(name, "A")
    reply = dns.query.udp(query, "127.0.0.1", 5, cluster.ports[node])
    return reply.answer[0][0].to_text()


def test_a_flush_reaches_all_nodes_and_the_shared_cache(
    cluster: Cluster, upstream: Upstream, redis: RedisServer
) -> None:
    name = "flushed.elsewhere.test-zone"
    assert [address(cluster, node, name) for node in (VOTER, EDGE)] == ["192.0.2.1"] * 2
    upstream.address = "192.0.2.2"
    said = cluster.done(VOTER, "FLUSH", "subtree", "elsewhere.test-zone").lines
    assert len(said) == 1 and said[0].startswith("OK flushed"), said
    for node in (VOTER, EDGE):
        eventually(lambda n=node: address(cluster, n, name) == "192.0.2.2", 5, f"flush of {node}")
    upstream.address = "192.0.2.1"
    said = cluster.done(EDGE, "FLUSH", "all").lines
    assert said[1].startswith("Only on this node: node 1 is an edge"), said
    assert address(cluster, EDGE, name) == "192.0.2.1"
    assert address(cluster, VOTER, name) == "192.0.2.2"


def test_the_edge_answers_with_what_the_voter_has_resolved(
    cluster: Cluster, upstream: Upstream
) -> None:
    names = (f"shared{number}.elsewhere.test-zone" for number in range(10_000))
    told = [next(names)]

    def is_shared() -> bool:
        # The voter tells others a moment later: what it was asked for just now comes next.
        told.append(next(names))
        address(cluster, VOTER, told[-1])
        said = cluster.say(EDGE, "WHY", told[-2]).lines
        return "is in the shared cache" in "\n".join(said)

    eventually(is_shared, 30, "the edge to use what the voter knows", poll_s=0.5)


def test_a_negative_trust_anchor_holds_on_all_nodes_and_for_new_workers(cluster: Cluster) -> None:
    cluster.config["recursion"]["validation"] = True
    cluster.write_config()
    for node in (VOTER, EDGE):
        cluster.done(node, "RELOAD")

    def has_anchor() -> bool:
        return cluster.say(EDGE, "NTA").lines[0].startswith("unsigned.example. ")

    cluster.done(VOTER, "NTA", "add", "unsigned.example", "1h")
    eventually(has_anchor, 5, "the edge to have the anchor")
    cluster.kill(EDGE, which="worker")
    eventually(has_anchor, 20, "its next worker to have it")
    cluster.done(VOTER, "NTA", "remove", "unsigned.example")
    eventually(lambda: not has_anchor(), 5, "the edge to validate again")
    cluster.config["recursion"]["validation"] = False
    cluster.write_config()
    cluster.done(VOTER, "RELOAD")


def test_a_removed_member_can_write_nothing_that_others_take(
    cluster: Cluster, redis: RedisServer
) -> None:
    client = Redis(port=redis.port, password="secret")

    def count_after_resolving() -> int:
        cluster.done(VOTER, "FLUSH", "name", "again.elsewhere.test-zone")
        address(cluster, VOTER, "again.elsewhere.test-zone")
        return int(client.dbsize())

    first = int(client.dbsize())
    eventually(lambda: count_after_resolving() > first, 20, "the name to be shared")
    eventually(lambda: count_after_resolving() == count_after_resolving(), 20, "no other writes")
    before = count_after_resolving()
    always(lambda: count_after_resolving() == before, 2, "it is written to the same place")
    cluster.done(VOTER, "REMOVE-MEMBER", str(EDGE))
    eventually(lambda: count_after_resolving() > before, 20, "another place, by another key")
