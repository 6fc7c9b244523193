"""The zones of name servers vouch for the CDS records of zones without a DS record (RFC 9615)."""

import asyncio

import pytest

from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.features.dnssec import signing_plans
from dns_node.features.dnssec.awaited_zones import plan_awaiting
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.keys.zone_keys import active_keys
from dns_node.service.signing.zone_signing import find_keys
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrtypes import CDS, DNSKEY, A
from tests.interfaces.fake_node import ME
from tests.service.signed_node import DAY_S, HOUR_S, SignedNode

HOST, ZONE = "host.example", "z.example"
FIRST, SECOND = (f"_dsboot.{ZONE}._signal.ns{n}.{HOST}" for n in (1, 2))
VERIFIERS = ("dnssec-verify", "ldns-verify-zone")
"""Knot DNS 3.2 is older than RFC 9615: its kzonecheck compares signals with the zone's own keys."""


@pytest.fixture
def node(tmp_path, monkeypatch):
    """A node that has signed a zone, and that of its name servers, a day ago."""
    made = SignedNode(tmp_path, monkeypatch)
    made.do(
        *(f"ADD: ns{n}.{HOST} 60 A 192.0.2.{n}" for n in (1, 2)),
        f"REPLACE: {HOST} 60 NS ns1.{HOST}.",
        f"DNSSEC {HOST} on separate",
        f"ADD: ns.{ZONE} 60 A 192.0.2.3",
        f"REPLACE: {ZONE} 60 NS ns1.{HOST}.",
        *(f"ADD: {ZONE} 60 NS {ns}." for ns in (f"ns2.{HOST}", f"ns.{ZONE}", "ns.other.example")),
        f"DNSSEC {ZONE} on",
    )
    made.wait()
    assert not signals(made)
    made.wait(DAY_S)
    yield made
    assert not made.alarms.texts()
    made.close()


def signals(node, host=HOST):
    """Return the names in *host* that have signals, which must be copies."""
    nodes = node.nodes(host).items()
    found = {name_text(o)[:-1] for o, each in nodes if CDS in each and DNSKEY not in each}
    for name in found:
        for rrtype in ("CDS", "CDNSKEY"):
            assert node.rdatas(name, rrtype) == node.rdatas(ZONE, rrtype)
    return found


def test_signals_are_there_until_the_parent_has_a_ds(node):
    assert signals(node) == {FIRST, SECOND} and not signals(node, ZONE)
    node.publish_ds(ZONE)
    node.wait(6 * HOUR_S)
    assert not signals(node)
    del node.parents[ZONE]  # Somebody has removed it on purpose.
    node.wait(DAY_S)
    assert not signals(node)


def test_signals_follow_a_new_key(node):
    before = node.rdatas(FIRST, "CDS")
    node.do(f"DNSSEC {ZONE} roll")
    for _ in range(3):
        node.wait(2 * HOUR_S)
    assert signals(node) == {FIRST, SECOND} and node.rdatas(FIRST, "CDS") != before


@pytest.mark.parametrize(
    ("line", "left"),
    [
        (f"REPLACE: {ZONE} 60 NS ns1.{HOST}.", {FIRST}),
        (f"ADD: {ZONE} 60 NS invented.{HOST}.", {FIRST, SECOND}),
        (f"ADD: _signal.ns2.{HOST} 60 NS ns.other.example.", {FIRST}),
        (f"REMOVE: ns2.{HOST} A", {FIRST}),
        (f"DNSSEC {ZONE} off", set()),
        (f"DNSSEC {HOST} off force", set()),
        (f"DROP {ZONE} force", set()),
    ],
)
def test_signals_go_with_their_reason(node, line, left):
    node.do(line)
    node.wait()
    assert signals(node) == left


def test_a_zone_for_the_signals_of_a_server_takes_them_over(node):
    own = f"_signal.ns2.{HOST}"
    node.do(f"ADD: {own} 60 NS ns2.{HOST}.")
    node.load(own, {parse_name(own): without_signing(node.nodes(ZONE)[parse_name(ZONE)])}, "new")
    node.do(f"DNSSEC {own} on")
    node.wait()
    assert (signals(node), signals(node, own)) == ({FIRST}, {SECOND})


def test_a_zone_that_moved_in_gets_signals_only_if_its_parent_has_no_ds(node):
    nodes = node.nodes(ZONE)
    node.parents[ZONE] = ParentDs(problem="timeout")
    apex, keys = parse_name(ZONE), node.store.keys()
    given = active_keys(find_keys(node.store.shared_snapshot(), apex, keys).signing)
    node.do(f"DROP {ZONE} force")
    awaiting = plan_awaiting(node.store.shared_snapshot(), apex, given, keys, node.rng)
    assert asyncio.run(node.store.change(ME, awaiting)).has_changed
    node.load(ZONE, nodes, "new")
    node.wait(DAY_S)
    assert not signals(node)
    del node.parents[ZONE]
    node.wait(DAY_S)
    assert signals(node) == {FIRST, SECOND}


def test_a_name_that_would_be_too_long_gets_no_signal(node):
    server = ".".join(["a" * 56] * 4) + f".{HOST}"
    node.do(f"ADD: {server} 60 A 192.0.2.9", f"ADD: {ZONE} 60 NS {server}.")
    node.wait()
    assert signals(node) == {FIRST, SECOND}


@pytest.mark.needs(*VERIFIERS)
def test_signals_come_back_after_a_large_zone_was_signed_as_a_whole(node, monkeypatch):
    monkeypatch.setattr(signing_plans, "SIGNED_AT_ONCE", 0)
    node.do(f"DNSSEC {HOST} roll")
    node.verify(HOST, VERIFIERS)
    node.wait()
    assert signals(node) == {FIRST, SECOND}
    node.verify(HOST, VERIFIERS)


def test_the_zsk_signs_signals(node):
    nodes = node.nodes(HOST)
    [signal] = nodes[parse_name(FIRST)][CDS].signatures
    [address] = nodes[parse_name(f"ns1.{HOST}")][A].signatures
    assert signal[16:18] == address[16:18]


@pytest.mark.needs(*VERIFIERS)
@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
def test_signals_outlive_changes_of_their_zone(node, denial):
    edited = {owner: without_signing(each) for owner, each in node.nodes(HOST).items()}
    node.do(
        f"DNSSEC {HOST} {denial}", f"DNSSEC {HOST} zonemd", f"DNSSEC {HOST} roll",
        f"ADD: a.ns1.{HOST} 60 A 192.0.2.4", f"ADD: {FIRST} 60 TXT note",
    )  # fmt: skip
    node.load(HOST, edited)
    assert signals(node) == {FIRST, SECOND}
    node.verify(HOST, VERIFIERS)
    node.do(f"REPLACE: {ZONE} 60 NS ns1.{HOST}.")
    node.wait()
    assert signals(node) == {FIRST}
    node.verify(HOST, VERIFIERS)
