"""Nobody but a member makes an entry, and no entry outlives its time."""

from hypothesis import assume, given
from hypothesis.strategies import binary, builds, integers, sampled_from

from dns_node.integrations.shared_cache.process import FAILURES_MAX, PROBES, Breaker
from dns_node.integrations.shared_cache.seal import Seal
from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.rrset_entry import (
    SECURITY_SHIFT,
    RRsetEntry,
    key_of,
    pack_rrset,
    ttl_s_of,
)
from dns_node.resolver.question import Security
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import TXT, A

NOW_S = 1_800_000_000
STATE = Credibility.ANSWER | Security.SECURE << SECURITY_SHIFT
SEAL, OTHER_SEAL = Seal(bytes(32)), Seal(b"\1" * 32)


def make(owner, rrtype, ttl_s, age_s, data):
    """Return an entry that was stored *age_s* before NOW_S."""
    packed = pack_rrset(RRset(rrtype, ttl_s, (data,)), ttl_s)
    return RRsetEntry(key_of(owner, rrtype), packed, NOW_S - age_s + ttl_s, STATE)


names = sampled_from((b"\3www\7example\0", b"\7example\0", b"\0"))
entries = builds(
    make, names, sampled_from((A, TXT)), integers(1, 604_800), integers(0, 9), binary(max_size=99)
)
groups = sampled_from((b"one", b"two"))
clocks_ms = integers(-9999, 9999)


def read(entry, group, value, *, seal=SEAL, key=None, now_s=NOW_S, ahead_ms=0, flushed_ms=0):
    return seal.read(group, key or entry.key, value, now_s, ahead_ms, flushed_ms)


@given(entries, groups, clocks_ms, clocks_ms)
def test_another_node_reads_what_was_composed_with_the_time_that_is_left(entry, group, one, other):
    assume(entry.expires_s > NOW_S)
    value = SEAL.compose(group, entry, one)
    # At the same moment, a clock that is more behind the cluster's shows less.
    now_s = NOW_S + (one - other) / 1000
    found = read(entry, group, value, now_s=now_s, ahead_ms=other)
    assert (found.key, found.packed, found.state) == (entry.key, entry.packed, entry.state)
    assert abs((found.expires_s - now_s) - (entry.expires_s - NOW_S)) < 0.002


@given(entries, groups, binary(max_size=200), integers(min_value=0))
def test_no_other_octets_are_an_entry(entry, group, octets, place):
    assert read(entry, group, octets) is None
    value = bytearray(SEAL.compose(group, entry, 0))
    value[place // 8 % len(value)] ^= 1 << place % 8
    assert read(entry, group, bytes(value)) is None
    assert read(entry, group, OTHER_SEAL.compose(group, entry, 0)) is None


@given(entries, entries, groups, groups)
def test_an_entry_is_good_only_under_its_name_type_and_group(entry, other, group, another):
    assume((entry.key, group) != (other.key, another))
    assert read(entry, another, SEAL.compose(group, entry, 0), key=other.key) is None
    assert SEAL.place(group, entry.key) != SEAL.place(another, other.key)


@given(entries, groups, integers(0, 700_000))
def test_no_entry_comes_back_after_its_time(entry, group, later_s):
    value = SEAL.compose(group, entry, 0)
    found = read(entry, group, value, now_s=NOW_S + later_s)
    assert (found is None) == (NOW_S + later_s >= entry.expires_s)


@given(entries, groups, integers(-10_000, 10_000))
def test_no_entry_comes_back_after_a_flush(entry, group, after_ms):
    assume(entry.expires_s > NOW_S)
    stored_ms = int(entry.expires_s - ttl_s_of(entry)) * 1000
    found = read(entry, group, SEAL.compose(group, entry, 0), flushed_ms=stored_ms + after_ms)
    assert (found is None) == (after_ms >= 0)


def test_the_breaker_opens_after_failures_in_a_row_and_closes_after_good_probes():
    breaker = Breaker()
    assert [breaker.note(True) for _ in range(PROBES)] == [False] * (PROBES - 1) + [True]
    for _ in range(3):
        assert not any(breaker.note(False) for _ in range(FAILURES_MAX - 1))
        assert not breaker.note(True) and breaker.is_on
    assert [breaker.note(False) for _ in range(FAILURES_MAX)][-1] and not breaker.is_on
    assert not breaker.note(True) and not breaker.note(False)
    assert [breaker.note(True) for _ in range(PROBES)][-1] and breaker.is_on
