"""The store that workers share gives back the room of obsolete records, and keeps all others."""

import itertools
import mmap
import os
import random

import pytest
from twisted.internet.task import Clock

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.invalidations import Invalidation, InvalidationList, Invalidations
from dns_node.resolver.cache.rrset_entry import key_of
from dns_node.resolver.cache.shared_memory import SharedMemory
from dns_node.resolver.cache.shared_store import Kind
from dns_node.resolver.cache.shared_sweep import Sweep
from dns_node.resolver.pipeline.other_workers import SharedSweeper
from dns_node.resolver.question import Question, Security
from dns_node.resolver.settings import CacheSettings
from dns_node.resolver.upstreams.address_table import Addresses, AddressTable
from dns_node.resolver.upstreams.delegation import Delegation, Delegations
from dns_node.resolver.validator.zone_status import ZoneStatus, ZoneStatusCache
from dns_node.system.memory_file import create_memory_file
from tests.model.native import native
from tests.resolver.rrset_cache.caches import COM, EXAMPLE, WWW, new_shared, python_cache
from tests.resolver.wire import owned

SIZE_OCTETS = 1 << 20
SETTINGS = CacheSettings(stale_max_s=100, ttl_max_s=200)


@pytest.fixture
def descriptor():
    made = create_memory_file("resolver")
    yield made
    os.close(made)


@pytest.fixture
def memory(descriptor):
    return SharedMemory(descriptor, bytes(16), SIZE_OCTETS)


@pytest.fixture(params=[None, native], ids=["Python", "native"])
def table(request, memory):
    return memory.table(Kind.RRSET, native=request.param)


def steps(memory):
    return Sweep(memory, lambda record: record.value.startswith(b"dead")).steps()


def live(table):
    return {key: value for _, key, value in table.items(0, 10**6) if value.startswith(b"live")}


def fill(table, prefix, count, live_one_in):
    """Add records, of which the live ones are small."""
    for number in range(count):
        value = b"dead" * 250 if number % live_one_in else b"live"
        table.put(b"%s %d" % (prefix, number), value)


def test_memory_follows_a_few_live_records_through_several_laps(descriptor, memory, table):
    for number in range(1, 9):
        fill(table, b"%d" % number, 400, 4)
        list(steps(memory))
        count, octets = table.size()
        assert count == len(live(table)) == 100 * number
        index_and_edges = SIZE_OCTETS // 16 + 6 * mmap.PAGESIZE
        assert os.fstat(descriptor).st_blocks * 512 <= octets + index_and_edges
    assert memory.ring.turnovers == 0


def test_a_sweep_of_a_full_store_loses_nothing(memory, table):
    for number in range(1500):
        table.put(b"%d" % number, b"live" * 250)
    before = live(table), memory.ring.turnovers
    list(steps(memory))
    assert (live(table), memory.ring.turnovers) == before


@pytest.mark.parametrize("seed", range(3))
def test_sweeps_amid_writes_keep_all_that_an_unswept_store_has_even_if_abandoned(
    memory, table, seed
):
    rng, unswept = random.Random(seed), new_shared(SIZE_OCTETS).table(Kind.RRSET)
    for _ in range(12):
        for _ in itertools.islice(steps(memory), rng.choice((10, 30, None))):
            for _ in range(rng.choice((1, 2, 30))):
                key = b"%d" % rng.randrange(600)
                value = rng.choice((b"live", b"dead")) + rng.randbytes(rng.choice((9, 900)))
                table.put(key, value)
                unswept.put(key, value)
        assert live(unswept).items() <= live(table).items()


def test_a_sweep_leaves_a_store_alone_that_was_emptied_meanwhile(memory, table):
    fill(table, b"old", 400, 4)
    sweep = steps(memory)
    next(sweep)
    memory.clear()
    fill(table, b"new", 200, 1)
    list(sweep)
    assert len(live(table)) == 200


def test_a_half_written_record_keeps_its_room(descriptor, memory, table):
    fill(table, b"before", 50, 50)
    table.put(b"key", b"unfinished")
    fill(table, b"after", 50, 50)
    octets = mmap.mmap(descriptor, 0)
    at = octets.find(b"unfinished")
    octets[at] ^= 1
    list(steps(memory))
    octets[at] ^= 1
    assert table.get(b"key") == b"unfinished"


def count_at(shared, kind, *times_s, invalidations=None):
    """Return the number of records of *kind* after a sweeper has looked at each time."""
    clock, counts = Clock(), []
    sweeper = SharedSweeper(clock, lambda _, error: pytest.fail(repr(error)))
    for now_s in times_s:
        clock.advance(now_s - clock.seconds())
        sweeper.start_if_due(shared.memory, SETTINGS, invalidations or Invalidations())
        while clock.getDelayedCalls():
            clock.advance(0.01)
        counts.append(shared.table(kind).size()[0])
    return counts


def put_address(cache, owner, ttl_s):
    cache.put(owned(owner, "A", "192.0.2.1", ttl_s=ttl_s), Credibility.ANSWER, 0)


def test_rrsets_stay_for_stale_answers_and_tombstones_outlast_them(cache_of):
    cache = cache_of(shared=(shared := new_shared()))
    cache.put_failure(Question(COM, 1), 10, 0)
    put_address(cache, "example.com", 50)
    cache.put_tombstone(key_of(WWW, 1), Credibility.ANSWER, Security.INSECURE, 0)
    assert count_at(shared, Kind.RRSET, 9, 15, 149, 155, 299, 305) == [3, 2, 2, 1, 1, 0]


@pytest.mark.parametrize("kind", [Kind.DELEGATION, Kind.ADDRESS, Kind.ZONE_STATUS, Kind.SERVER])
def test_other_records_go_when_they_expire_but_servers_stay(kind):
    shared = new_shared()
    Delegations(9999, shared.table(Kind.DELEGATION)).put(Delegation(COM, (WWW,), (), expires_s=50))
    AddressTable(9999, shared.table(Kind.ADDRESS)).put(WWW, 1, Addresses((), 50))
    statuses = ZoneStatusCache(9999, shared.table(Kind.ZONE_STATUS))
    statuses.put(ZoneStatus(COM, Security.INSECURE, 50, 0))
    statuses.forget(EXAMPLE)
    shared.table(Kind.SERVER).put(b"server", b"state")
    assert count_at(shared, kind, 49, 55) == [1, int(kind is Kind.SERVER)]


def test_one_expired_record_among_many_goes_within_an_hour():
    cache = python_cache(shared=(shared := new_shared()))
    for number in range(20):
        put_address(cache, f"n{number}.com", 9000 if number else 1)
    assert count_at(shared, Kind.RRSET, 200, 3600) == [20, 19]


def test_flushed_records_go():
    cache = python_cache(shared=(shared := new_shared()))
    put_address(cache, "example.com", 50)
    put_address(cache, "example.org", 50)
    flushed = Invalidations()
    flushed.apply(InvalidationList().adding(Invalidation("subtree", COM)))
    assert count_at(shared, Kind.RRSET, 1, invalidations=flushed) == [1]


def test_provisional_records_stay_if_the_sweeper_has_not_heard_of_the_reserve_yet():
    shared, ahead = new_shared(), Invalidations()
    ahead.apply(InvalidationList().starting_reserve(1))
    put_address(python_cache(shared=shared, invalidations=ahead), "example.com", 50)
    count_at(shared, Kind.RRSET, 1)
    assert shared.table(Kind.RRSET, invalidations=ahead).size()[0] == 1
