"""What one worker has resolved helps those of other nodes, and Redis can do no harm."""

import time

import dns.rcode
import pytest

from dns_node.integrations.shared_cache.seal import HASH_OCTETS
from dns_node.system import pipe
from dns_node.wire.rrtypes import MX
from tests.integrations.shared_cache.servers import RedisServer, SlowWay
from tests.integrations.shared_cache.workers import (
    await_more_use,
    await_shared,
    await_use,
    lookups,
    resolve_new_names,
    share,
    worker_at,
)
from tests.resolver.pipeline.clients import addresses, ask
from tests.resolver.pipeline.upstream import Upstream
from tests.system_clock import YEAR_S


def test_what_one_worker_resolved_the_other_need_not(redis, places):
    with Upstream() as server, worker_at(places[0], server, redis.port) as one:
        await_use(one)
        for name, rcode in (("shared.example.", 0), ("nothing.example.", 3)):
            assert share(one, redis, name).rcode() == rcode
        share(one, redis, "shared.example.", MX)
        with worker_at(places[1], server, redis.port) as other:
            await_use(other)
            server.asked.clear()
            reply = ask(other, "shared.example.")
            assert addresses(reply) == ["192.0.2.1"] and reply.answer[0].ttl <= 60
            assert ask(other, "nothing.example.").rcode() == dns.rcode.NXDOMAIN
            reply = ask(other, "shared.example.", "MX")
            assert not reply.answer and reply.authority
            assert not server.asked
            # An alias in our own zones leads there too.
            share(one, redis, "web.example.")
            server.asked.clear()
            assert addresses(ask(other, "away.ours.")) == ["192.0.2.1"]
            assert not server.asked


def test_forged_and_exchanged_entries_are_ignored(redis, places):
    with Upstream() as server, worker_at(places[0], server, redis.port) as one:
        await_use(one)
        names = [f"target{number}.example." for number in range(20)]
        for name in names:
            share(one, redis, name)
        client = redis.client
        keys = client.keys("dns-node:*")
        values = client.mget(keys)
        address = bytes((192, 0, 2, 1))
        assert any(address in value for value in values), "the address is there to be forged"
        for number, key in enumerate(keys):
            # Another address, the value of another name, and nothing that makes sense.
            forged = values[number].replace(address, bytes((203, 0, 113, 66)))
            client.set(key, (forged, values[number - 1], b"", bytes(HASH_OCTETS + 18))[number % 4])
        with worker_at(places[1], server, redis.port) as other:
            await_use(other)
            server.asked.clear()
            assert all(addresses(ask(other, name)) == ["192.0.2.1"] for name in names)
            assert {name for name, _ in server.asked} >= set(names)


def test_after_a_member_has_left_the_others_share_again_what_they_know(redis, places):
    with Upstream() as server, worker_at(places[0], server, redis.port) as one:
        await_use(one)
        share(one, redis, "kept.example.")
        new_key = bytes(32)
        one.cache.tell(key=new_key.hex())
        await_shared(one, redis, "kept.example.", key=new_key)
        with worker_at(places[1], server, redis.port, key=new_key) as other:
            await_use(other)
            server.asked.clear()
            assert addresses(ask(other, "kept.example.")) == ["192.0.2.1"]
            assert not server.asked


def test_after_a_flush_nothing_older_comes_from_redis(redis, places):
    with Upstream() as server, worker_at(places[0], server, redis.port) as one:
        await_use(one)
        share(one, redis, "moved.example.")
        server.address = "192.0.2.2"
        flushed_ms = int(time.time() * 1000)
        # The worker hears of it before the process does.
        order = {"do": "recursion", "token": 0, "verb": "flush", "what": "all", "at_ms": flushed_ms}
        pipe.send(one.pair.far, order)
        assert "reply" in one.receive()
        assert addresses(ask(one, "moved.example.")) == ["192.0.2.2"]


def test_a_flush_under_a_clock_that_was_ahead_does_not_end_the_sharing(redis, places):
    with Upstream() as server, worker_at(places[0], server, redis.port) as one:
        await_use(one)
        share(one, redis, "later.example.")
        at_ms = int((time.time() + YEAR_S) * 1000)
        order = {"do": "recursion", "token": 0, "verb": "flush", "what": "all", "at_ms": at_ms}
        pipe.send(one.pair.far, order)
        assert "reply" in one.receive()
        server.asked.clear()
        assert addresses(ask(one, "later.example.")) == ["192.0.2.1"] and not server.asked


@pytest.mark.long
@pytest.mark.needs("redis-server")
def test_a_redis_that_is_killed_delays_nothing_and_is_used_again(tmp_path, places):
    redis = RedisServer(tmp_path / "redis")
    try:
        with Upstream() as server, worker_at(places[0], server, redis.port) as one:
            await_use(one)
            redis.stop()
            resolve_new_names(one, "killed")
            one.cache.await_problem("ConnectionError")
            assert not str(one.cache.problem).endswith("."), "STATUS goes on after it"
            looked_up = lookups(one)
            ask(one, "later.example.")
            assert lookups(one) == looked_up, "nobody waits for it any more"
            redis.start()
            one.cache.await_problem("")
            await_more_use(one)
    finally:
        redis.stop()


@pytest.mark.long
def test_a_slow_redis_is_left_alone_until_it_is_quick_again(redis, places):
    way = SlowWay(redis.port)
    try:
        with Upstream() as server, worker_at(places[0], server, way.port) as one:
            with worker_at(places[1], server, redis.port) as other:
                await_use(other)
                for number in range(20):
                    share(other, redis, f"slow{number}.example.")
            await_use(one)
            before = one.count()
            way.delay_s = 0.5
            resolve_new_names(one, "slow")
            # Misses would prove nothing: the process reports one at once when it gives up on Redis.
            assert one.count()["shared_cache_hits"] == before["shared_cache_hits"], "it waited"
            one.cache.await_problem("longer than 100 ms")
            late = one.count()["shared_cache_late"]
            resolve_new_names(one, "still")
            assert one.count()["shared_cache_late"] == late
            assert 0 < late - before["shared_cache_late"] <= 6
            way.delay_s = 0.0
            one.cache.await_problem("")
            await_more_use(one)
    finally:
        way.stop()


@pytest.mark.long
@pytest.mark.needs("redis-server")
def test_a_full_redis_still_gives_what_it_has(tmp_path, places):
    redis = RedisServer(tmp_path / "redis", "maxmemory-policy noeviction")
    try:
        with Upstream() as server, worker_at(places[0], server, redis.port) as one:
            await_use(one)
            share(one, redis, "early.example.")
            redis.client.config_set("maxmemory", 1)
            ask(one, "late.example.")
            one.cache.await_problem("OutOfMemory")
            with worker_at(places[1], server, redis.port) as other:
                await_use(other)
                server.asked.clear()
                assert addresses(ask(other, "early.example.")) == ["192.0.2.1"]
                assert not server.asked
                assert addresses(ask(other, "late.example.")) == ["192.0.2.1"]
    finally:
        redis.stop()
