"""A signed zone stays whole while its records change."""

from bisect import bisect_left, bisect_right

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.dnssec.nsec3 import LIST_BIT, encode_hash, hash_name, listed_names
from dns_node.dns.dnssec.records import parse_nsec
from dns_node.dns.zone.nsec3_chain import Nsec3Zone, OptOutZone
from dns_node.dns.zone.nsec_chain import SignedZone
from dns_node.wire.names import canonical_key, is_subdomain, parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import DNSKEY, DS, NS, NSEC, NSEC3, SOA, TXT, A

APEX = parse_name("z.")
SOA_RRSET = RRset(SOA, 300, (parse_name("ns.z.") + parse_name("h.z.") + bytes(20),))
OWN = (RRset(DNSKEY, 3600, (b"key",)),)

HASH = encode_hash(hash_name(parse_name("a.z."), b"", 0)).decode()
"""Somebody may add a record where the NSEC3 record of another name is."""

labels = st.sampled_from(["a", "b", "c", "*", HASH])
owners = st.lists(labels, min_size=1, max_size=3).map(
    lambda parts: parse_name(".".join([*parts, "z."]))
)
rrsets = st.sampled_from([
    RRset(A, 300, (b"\x01\x02\x03\x04",)), RRset(A, 60, (b"\x01\x02\x03\x05",)),
    RRset(TXT, 300, (b"\x01x",)), RRset(NS, 300, (parse_name("ns.q."),)),
    RRset(DS, 300, (b"\0\1\r\2" + bytes(32),)),
])  # fmt: skip
nodes = st.lists(rrsets, max_size=3).map(lambda found: {rrset.rrtype: rrset for rrset in found})
zones = st.dictionaries(owners, nodes, max_size=8)


class Rows:
    """The rows of one zone, and the list of its hashes, as the store keeps them."""

    def __init__(self, rows):
        self.rows = {owner: node for owner, node in rows.items() if node}
        hashes = [name for owner, node in self.rows.items() for name in listed_names(owner, node)]
        self.names = {1: _sorted(self.rows), 1 | LIST_BIT: _sorted(hashes)}

    def node(self, _zone_id, owner):
        return self.rows.get(owner)

    def successor(self, zone_id, owner):
        names = self.names[zone_id]
        at = bisect_right(names, canonical_key(owner), key=canonical_key)
        return names[at] if at < len(names) else None

    def predecessor(self, zone_id, owner):
        names = self.names[zone_id]
        at = bisect_left(names, canonical_key(owner), key=canonical_key) - 1
        return names[at] if at >= 0 else None


def _sorted(names):
    return sorted(names, key=canonical_key)


class Signer:
    """Signs by writing down what was signed."""

    apex = APEX

    def sign(self, owner, rrset, known):
        return known or (repr((owner, rrset.rrtype, rrset.ttl_s, rrset.rdatas)).encode(),)


def signed(rows, changed, kind=SignedZone):
    """The rows after *changed* were signed."""
    written = kind(Rows(rows), 1, Signer(), changed, OWN).sign()
    return {owner: node for owner, node in (rows | written).items() if node}


@pytest.mark.parametrize("kind", [SignedZone, Nsec3Zone, OptOutZone])
@given(zones, st.lists(zones, max_size=4))
def test_signing_changes_comes_to_the_same_as_signing_the_whole_zone(kind, first, changes):
    apex = {SOA: SOA_RRSET, NS: RRset(NS, 300, (parse_name("ns.z."),))}
    plain = {**first, APEX: apex}
    rows = signed({}, plain, kind)
    for change in changes:
        plain |= change
        rows = signed(rows, {**change, APEX: apex}, kind)
    assert rows == signed({}, plain, kind)


class CountedRows(Rows):
    """Counts how often a neighbour is looked up."""

    steps = 0

    def successor(self, zone_id, owner):
        self.steps += 1
        return super().successor(zone_id, owner)

    def predecessor(self, zone_id, owner):
        self.steps += 1
        return super().predecessor(zone_id, owner)


@pytest.mark.parametrize("kind", [SignedZone, Nsec3Zone])
@pytest.mark.parametrize("is_removed", [True, False], ids=["removed", "hidden"])
def test_many_names_that_go_at_once_take_a_few_steps_each(kind, is_removed):
    apex, names = {SOA: SOA_RRSET}, [parse_name(f"n{number}.a.z.") for number in range(300)]
    address = {A: RRset(A, 300, (b"\x01\x02\x03\x04",))}
    rows = signed({}, {APEX: apex, **dict.fromkeys(names, address)}, kind)
    cut = {parse_name("a.z."): {NS: RRset(NS, 300, (parse_name("ns.q."),))}}
    view = CountedRows(rows)
    change = dict.fromkeys(names, {}) if is_removed else cut
    kind(view, 1, Signer(), {APEX: apex, **change}, OWN).sign()
    assert view.steps < 10 * len(names)


@pytest.mark.parametrize("kind", [SignedZone, Nsec3Zone])
def test_all_names_that_a_delegation_hides_are_known_before_anything_is_signed(kind):
    apex, names = {SOA: SOA_RRSET}, [parse_name(f"n{number}.b.a.z.") for number in range(3)]
    rows = signed({}, {APEX: apex, **dict.fromkeys(names, {A: RRset(A, 300, (bytes(4),))})}, kind)
    cut = {APEX: apex, parse_name("a.z."): {NS: RRset(NS, 300, (parse_name("ns.q."),))}}
    concerned = set(kind(Rows(rows), 1, Signer(), cut, OWN).affected_names())
    assert concerned >= {APEX, parse_name("a.z."), *names}


def test_new_names_have_too_many_labels_only_if_many_do():
    def has_too_many(number, labels, rows=0):
        names = [parse_name(f"{'x.' * (labels - 2)}n{each}.z.") for each in range(number)]
        known = dict.fromkeys(names[:rows], {A: RRset(A, 300, (bytes(4),))}) if rows else {}
        return Nsec3Zone(Rows(known), 1, Signer(), {}, OWN).has_too_many_labels(names)

    assert not has_too_many(1, 120) and not has_too_many(1000, 32)
    assert has_too_many(1000, 115)
    assert not has_too_many(1000, 115, rows=980), "most of them are there already"


@pytest.mark.parametrize("kind", [SignedZone, Nsec3Zone])
@given(zones, st.data())
def test_signing_some_names_again_changes_nothing(kind, first, data):
    rows = signed({}, {**first, APEX: {SOA: SOA_RRSET}}, kind)
    due = data.draw(st.sets(st.sampled_from(sorted(rows))))
    assert signed(rows, {owner: rows[owner] for owner in (*due, APEX)}, kind) == rows


@given(zones)
def test_a_zone_can_change_between_the_two_chains(first):
    plain = {**first, APEX: {SOA: SOA_RRSET}}
    rows = signed({}, plain)
    hashed = signed(rows, rows, Nsec3Zone)
    assert hashed == signed({}, plain, Nsec3Zone)
    assert signed(hashed, hashed) == rows


@given(zones)
def test_with_opt_out_only_delegations_without_ds_are_left_out(first):
    plain = {**first, APEX: {SOA: SOA_RRSET}}
    whole, opted = (signed({}, plain, kind) for kind in (Nsec3Zone, OptOutZone))
    secure = {o: n for o, n in plain.items() if o == APEX or NS not in n or DS in n}
    hidden = {o for o in plain for cut in plain if cut != APEX and NS in plain[cut]
              if o != cut and is_subdomain(o, cut)}  # fmt: skip
    listed = signed({}, {o: n for o, n in secure.items() if o not in hidden}, Nsec3Zone)
    denied = [{o for o, node in rows.items() if NSEC3 in node} for rows in (whole, opted, listed)]
    assert denied[1] == denied[2] <= denied[0]
    assert signed(whole, whole, OptOutZone) == opted and signed(opted, opted, Nsec3Zone) == whole


@given(zones)
def test_the_chain_is_closed_and_holds_all_names_above_the_cuts(first):
    rows = signed({}, {**first, APEX: {SOA: SOA_RRSET}})
    cuts = [owner for owner, node in rows.items() if NS in node and owner != APEX]
    shown = {
        owner for owner in rows
        if not any(owner != cut and is_subdomain(owner, cut) for cut in cuts)
    }  # fmt: skip
    linked, owner = [], APEX
    while owner not in linked:
        linked.append(owner)
        owner = parse_nsec(owner, rows[owner][NSEC].rdatas[0]).next_name
    assert linked == sorted(shown, key=canonical_key)
    for owner in shown:
        for rrtype, rrset in rows[owner].items():
            is_ours = owner not in cuts or rrtype in (DS, NSEC)
            assert bool(rrset.signatures) == is_ours
            assert parse_nsec(owner, rows[owner][NSEC].rdatas[0]).has(rrtype) == (
                is_ours or rrtype == NS
            )
