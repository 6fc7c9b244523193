"""Redis by Sentinels and as a cluster: DNS goes on while it changes, and uses it again."""

import contextlib

import pytest

from tests.end_to_end.waiting import eventually
from tests.integrations.shared_cache.servers import RedisClusterServers, RedisServer, Sentinel
from tests.integrations.shared_cache.workers import (
    await_more_use,
    await_use,
    await_writes,
    resolve_new_names,
    share,
    worker_at,
)
from tests.needs import need
from tests.resolver.pipeline.clients import addresses, ask
from tests.resolver.pipeline.upstream import Upstream

pytestmark = pytest.mark.slow


def test_a_failover_by_sentinels_delays_no_answer(tmp_path, places):
    need("redis-server", "redis-sentinel")
    with contextlib.ExitStack() as stack:
        first = RedisServer(tmp_path / "first")
        stack.callback(first.stop)
        second = RedisServer(tmp_path / "second", f"replicaof 127.0.0.1 {first.port}")
        stack.callback(second.stop)
        sentinel = Sentinel(tmp_path / "sentinel", first.port)
        stack.callback(sentinel.stop)
        eventually(lambda: sentinel.replicas() == 1, 30, "the Sentinel to know the replica")
        server = stack.enter_context(Upstream())
        one = stack.enter_context(
            worker_at(places[0], server, sentinel.port, kind="sentinel", service="mymaster")
        )
        await_use(one)
        share(one, first, "before.example.")
        eventually(lambda: second.client.dbsize() == first.client.dbsize(), 10, "the copy")
        first.stop()
        resolve_new_names(one, "during")
        eventually(lambda: sentinel.master() == second.port, 30, "the failover")
        await_writes(one, second)
        one.cache.await_problem("", 30)
        await_more_use(one)
        share(one, second, "after.example.")
        other = stack.enter_context(worker_at(places[1], server, sentinel.port, kind="sentinel"))
        await_use(other)
        server.asked.clear()
        for name in ("before.example.", "after.example."):
            assert addresses(ask(other, name)) == ["192.0.2.1"]
        assert not server.asked


def test_slots_of_a_cluster_move_while_it_is_used(tmp_path, places):
    need("redis-server", "redis-cli")
    with contextlib.ExitStack() as stack:
        redis = RedisClusterServers(tmp_path / "cluster")
        stack.callback(redis.stop)
        server = stack.enter_context(Upstream())
        port = redis.servers[0].port
        one = stack.enter_context(worker_at(places[0], server, port, kind="cluster"))
        await_use(one)
        names = [f"kept{number}.example." for number in range(50)]
        for name in names:
            ask(one, name)
        eventually(lambda: count(redis) >= len(names), 10, "all to be shared")
        moving = stack.enter_context(redis.moving_slots(2000))
        rounds = 0
        while moving.poll() is None:
            rounds += 1
            resolve_new_names(one, f"round{rounds}-")
        assert moving.returncode == 0 and rounds
        other = stack.enter_context(worker_at(places[1], server, port, kind="cluster"))
        await_use(other)
        server.asked.clear()
        assert all(addresses(ask(other, name)) == ["192.0.2.1"] for name in names)
        # On a busy machine, a reply may come too late.
        assert len(server.asked) <= len(names) // 10


def count(redis):
    return sum(one.client.dbsize() for one in redis.servers)
