"""A rollover is safe for every resolver, whatever its caches may legally hold."""

import hashlib

import msgspec
import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from dns_node.diagnostics.errors import InputError
from dns_node.dns.dnssec.signing import CSK, FLAGS, KSK, ZSK, SigningKey
from dns_node.service.keys.zone_keys import (
    KEY_TTL_S,
    WANTED,
    active_keys,
    begin_rollover,
    compose_keys,
    describe_step,
    ds_rdata,
    needs_operator,
    next_step,
    own_rrsets,
    parse_keys,
    take_over,
)
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import CDS, DNSKEY, A

APEX = parse_name("z.")
TICK_S = 600
TTLS = st.integers(0, 20).map(lambda ticks: ticks * TICK_S)
ALGORITHMS = st.sampled_from([13, 15, 8])


def key(algorithm, octet, role=CSK):
    head = FLAGS[role].to_bytes(2, "big") + b"\3" + bytes((algorithm,))
    return SigningKey(head + octet * 64, b"private" + octet, role)


def key_set(algorithm, octets, is_separate):
    """Return a key for everything, or a KSK and a ZSK."""
    roles = (KSK, ZSK) if is_separate else (CSK,)
    return [key(algorithm, octets[at : at + 1], role) for at, role in enumerate(roles)]


class Resolvers:
    """Everything that caches may hold at the same time: *state* of the zone and its parent at each
    tick is (the keys with DS records, the DNSKEY records, who signed these, who signed the rest)"""

    def __init__(self, ttl_s, ds_ttl_s, before):
        self.ttls_s = (ds_ttl_s, KEY_TTL_S, ttl_s)
        self.states = [before] * (max(self.ttls_s) // TICK_S + 1)

    def see(self, keys, anchors):
        shown = next(rrset for rrset in own_rrsets(APEX, keys) if rrset.rrtype == DNSKEY)
        signed = [
            frozenset(pair.dnskey for pair in keys.signing if pair.signs(rrtype))
            for rrtype in (DNSKEY, A)
        ]
        self.states.append((frozenset(anchors), frozenset(shown.rdatas), *signed))
        self.check()

    def check(self):
        """Every chain of what was true within its TTL is whole, also for validators that want all
        the algorithms that DS or DNSKEY records show (RFC 6840 section 5.11)."""
        of_parent, of_keys, of_records = (
            set(self.states[-ttl_s // TICK_S - 1 :]) for ttl_s in self.ttls_s
        )
        for published, key_signers, _ in {state[1:] for state in of_keys}:
            for anchors in {state[0] for state in of_parent}:
                trusted = anchors & published & key_signers
                assert algorithms(trusted) == algorithms(anchors), "no trusted key"
            assert algorithms(published & key_signers) == algorithms(published)
            for signers in {state[3] for state in of_records}:
                assert algorithms(published & signers) == algorithms(published), "no signature"


def algorithms(keys):
    return {each[3] for each in keys}


def run(keys, resolvers, anchors, ds_ttl_s, delay, pauses):
    """Take all steps of a rollover; the parent follows after *delay* ticks.  Return the keys."""
    wanted_for, tick = 0, 0
    while keys.is_rolling:
        assert tick < 1000, describe_step(keys, tick * TICK_S * 1000)
        if keys.find(WANTED):
            wanted_for += 1
            if wanted_for > delay:
                anchors = [pair.dnskey for pair in keys.for_parent]
        if not tick % pauses[tick % len(pauses)]:
            pairs = (pair for pair in keys.signing if pair.dnskey in anchors)
            parent = frozenset(ds_rdata(APEX, pair) for pair in pairs), ds_ttl_s
            keys = next_step(APEX, keys, tick * TICK_S * 1000, parent) or keys
        resolvers.see(keys, anchors)
        tick += 1
    for _ in range(max(resolvers.ttls_s) // TICK_S + 1):
        resolvers.see(keys, anchors)
    return keys


PAUSES = st.lists(st.integers(1, 9), min_size=1, max_size=5)  # of the duty


@given(
    st.tuples(ALGORITHMS, st.booleans()),  # the old keys, and whether they are two
    st.tuples(ALGORITHMS, st.booleans()),
    st.sampled_from(["", KSK, ZSK]),  # which one is replaced; '': all
    TTLS,  # the longest one in the zone
    TTLS,  # that of the DS record
    st.integers(0, 30),  # how late the parent follows
    PAUSES,
)
def test_no_cache_breaks_a_chain_of_trust(old, new, part, ttl_s, ds_ttl_s, delay, pauses):
    old_keys, fresh = key_set(old[0], b"op", old[1]), key_set(new[0], b"nm", new[1])
    if part and old[1]:
        fresh = [each for each in key_set(old[0], b"nm", True) if each.role == part]
        expected = {*fresh, *(each for each in old_keys if each.role != part)}
    else:
        part, expected = "", set(fresh)
    event(f"{part or 'all'}, {'another' if fresh[0].algorithm != old[0] else 'same'} algorithm")
    before = active_keys(old_keys)
    anchors = [pair.dnskey for pair in before.for_parent]
    resolvers = Resolvers(ttl_s, ds_ttl_s, state_of(old_keys, anchors))
    keys = run(begin_rollover(before, fresh, ttl_s, 0), resolvers, anchors, ds_ttl_s, delay, pauses)
    assert set(keys.signing) == expected


def state_of(pairs, anchors):
    """What everybody sees of a zone that has been signed with *pairs* for long."""
    signed = [frozenset(each.dnskey for each in pairs if each.signs(t)) for t in (DNSKEY, A)]
    return frozenset(anchors), frozenset(each.dnskey for each in pairs), *signed


@given(
    ALGORITHMS,
    st.booleans(),  # whether the ZSK comes along
    st.booleans(),  # whether there is another KSK, without a DS record
    TTLS,
    TTLS,
    PAUSES,
)
def test_a_zone_that_is_taken_over_is_never_insecure(
    algorithm, has_zsk, has_spare, ttl_s, ds_ttl_s, pauses
):
    ours, zsk = key_set(algorithm, b"kz", True)
    others = [key(algorithm, b"s", KSK)] if has_spare else []
    published = [each.dnskey for each in (ours, zsk, *others)]
    anchors = [ours.dnskey]
    resolvers = Resolvers(ttl_s, ds_ttl_s, state_of([ours, zsk, *others], anchors))
    given_keys = [msgspec.structs.replace(each, role=CSK) for each in (ours, zsk)[: has_zsk + 1]]
    keys = take_over(APEX, given_keys, published, ttl_s, 0, is_forced=has_spare)
    assert keys.is_adopted  # Nobody knows how the other server has signed.
    keys = run(keys, resolvers, anchors, ds_ttl_s, 0, pauses)
    assert {each.dnskey for each in keys.signing} == set(published[: has_zsk + 1])
    assert keys.is_separate == has_zsk


@pytest.mark.parametrize(
    ("given_keys", "published"),
    [
        ([key(13, b"x")], [key(13, b"k")]),
        ([key(13, b"z", ZSK)], [key(13, b"k"), key(13, b"z", ZSK)]),
        ([key(13, b"k")], [key(13, b"k"), key(8, b"o", ZSK)]),
        ([key(13, b"k")], [key(13, b"k"), key(13, b"o")]),
    ],
    ids=["a key of another zone", "only the ZSK", "two algorithms", "perhaps without the DS"],
)
def test_keys_that_would_break_the_zone_are_not_taken_over(given_keys, published):
    with pytest.raises(InputError):
        take_over(APEX, given_keys, [each.dnskey for each in published], 60, 0)


def test_the_parent_is_told_the_new_key_only_when_all_can_know_it():
    old, new = key(13, b"o"), key(13, b"n")
    keys = begin_rollover(active_keys([old]), [new], 60, 0)
    for now_ms in range(0, 10**8, 10**5):
        cds = next(rrset for rrset in own_rrsets(APEX, keys) if rrset.rrtype == CDS)
        wanted = new if keys.find(WANTED) else old
        assert cds.rdatas == (ds_rdata(APEX, wanted),)
        keys = next_step(APEX, keys, now_ms, None) or keys
    assert keys.find(WANTED) == new  # Without the parent it goes no further.
    assert needs_operator(keys, now_ms) and "YOUR TURN" in describe_step(keys, now_ms)


def ds(pair, digest_type):
    hasher = {1: hashlib.sha1, 4: hashlib.sha384}.get(digest_type, hashlib.sha256)
    return ds_rdata(APEX, pair)[:3] + bytes((digest_type,)) + hasher(APEX + pair.dnskey).digest()


OLD, NEW = key(13, b"o"), key(13, b"n")


@pytest.mark.parametrize(
    ("records", "goes_on"),
    [
        ([ds(NEW, 4)], True),
        ([ds(NEW, 1)], True),
        ([ds(NEW, 1), ds(NEW, 2), ds(NEW, 4)], True),
        ([ds(NEW, 2), ds(NEW, 99)], True),
        ([], False),
        ([ds(NEW, 99)], False),
        ([ds(NEW, 2), ds(OLD, 4)], False),
        ([ds(NEW, 2), ds(OLD, 99)], False),
        ([ds(NEW, 2), ds(NEW, 4)[:-4] + bytes(4)], False),
    ],
)
def test_a_ds_record_of_any_digest_counts_if_all_are_for_the_new_key(records, goes_on):
    keys = begin_rollover(active_keys([OLD]), [NEW], 60, 0)
    while not keys.find(WANTED):
        keys = next_step(APEX, keys, keys.until_ms, None)
    assert (next_step(APEX, keys, 10**9, (frozenset(records), 60)) is not None) == goes_on


def test_a_record_with_an_endless_ttl_does_not_hold_up_a_new_key():
    week_s = 7 * 86_400
    longest, week = (
        begin_rollover(active_keys([key(13, b"a")]), [key(13, b"b")], ttl_s, 0)
        for ttl_s in (2**31 - 1, week_s)
    )
    assert longest.until_ms == week.until_ms


def test_a_new_zsk_needs_no_parent():
    old, new = key_set(13, b"op", True), key(13, b"n", ZSK)
    keys, now_ms = begin_rollover(active_keys(old), [new], 60, 0), 0
    while keys.is_rolling:
        assert not needs_operator(keys, now_ms)
        now_ms = keys.until_ms
        keys = next_step(APEX, keys, now_ms, None)
    assert keys.signing == [old[0], new]


def test_keys_survive_being_written():
    keys = begin_rollover(active_keys(key_set(13, b"op", True)), [key(8, b"n")], 60, 5)
    keys = msgspec.structs.replace(keys, is_manual=True, guests=(b"guest",), is_adopted=True)
    assert parse_keys(compose_keys(keys)) == keys


def test_keys_of_an_earlier_version_are_read():
    earlier = b'[[["active", "AQED", "cA=="]], 1, 2, true, []]'
    keys = parse_keys(earlier)
    assert (keys.signing[0].role, keys.is_hashed, keys.is_manual) == (CSK, True, False)
