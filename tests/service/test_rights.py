"""What an account with rules may change, by the one write path."""

import asyncio
from pathlib import Path

import pytest

from dns_node.cluster.operations.records import Add, Remove
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.service.access.rules import parse_rule
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import parse_rdata, parse_type
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import NS, SOA, TXT, A
from tests.interfaces.fake_node import ME, FakeNode
from tests.resolver.signed_zone import SignedZone


def add(text):
    name, rrtype, data = text.split(None, 2)
    number = parse_type(rrtype)
    return Add(parse_name(name), number, 60, (parse_rdata(number, data),))


def load(name, *, is_signed=True):
    """Return the import of a small zone."""
    rows = [
        (owner, rrset if is_signed else RRset(rrset.rrtype, rrset.ttl_s, rrset.rdatas))
        for owner, node in SignedZone(name, "www A 192.0.2.3").nodes.items()
        for rrset in node.values()
        if is_signed or rrset.rrtype in (SOA, NS, A)
    ]
    return Import(SourceKey("0", f"/{name}", parse_name(name)), "new", tuple(rows), (), b"")


def drop(name):
    return DropZone(parse_name(name))


@pytest.fixture
def node(tmp_path: Path):
    made = FakeNode(tmp_path)
    for name in ("www.example.com", "www.example.net"):
        assert isinstance(change(made, add(f"{name} A 192.0.2.1")), Done)
    yield made
    made.close()


def change(node, *operations, rules=None, forced=False):
    actor = ME if rules is None else Actor("http", "x", tuple(map(parse_rule, rules)))
    options = Options(is_forced=forced)
    return asyncio.run(node.store.change(actor, Edits(operations), options))


def is_forbidden(node, *operations, rules, **options):
    answer = change(node, *operations, rules=rules, **options)
    return isinstance(answer, Refused) and answer.code is Code.FORBIDDEN


def test_one_forbidden_operation_stops_the_whole_change(node):
    rules = ["allow update on example.com"]
    first, second = add("a.example.com A 192.0.2.1"), add("a.example.net A 192.0.2.1")
    assert is_forbidden(node, first, second, rules=rules)
    assert isinstance(change(node, first, rules=rules), Done)


def test_the_apex_and_new_zones_take_rights_of_their_own(node):
    rules = ["allow update"]
    assert is_forbidden(node, add("example.com NS ns.example.com."), rules=rules)
    assert is_forbidden(node, Remove(parse_name("example.com"), 255), rules=rules)
    assert is_forbidden(node, add("www.bank.example A 192.0.2.1"), rules=rules)
    more = ["allow update, create on bank.example"]
    assert isinstance(change(node, add("www.bank.example A 192.0.2.1"), rules=more), Done)


def test_a_ds_record_takes_the_right_for_the_parent_zone(node):
    assert isinstance(change(node, load("sub.example.com.", is_signed=False)), Done)
    record = add(f"sub.example.com DS 1 13 2 {'00' * 32}")
    assert is_forbidden(node, record, rules=["allow update, apex on sub.example.com"])
    assert isinstance(change(node, record, rules=["allow update on example.com"]), Done)


def test_the_names_of_a_zone_that_the_change_drops_belong_to_the_one_above(node):
    assert isinstance(change(node, load("sub.example.com.", is_signed=False)), Done)
    rules = ["allow update, drop on sub.example.com"]
    record = add("www.sub.example.com A 192.0.2.1")
    assert is_forbidden(node, drop("sub.example.com"), record, rules=rules)


def test_force_ends_signatures_only_with_the_right_to_the_apex(node):
    assert isinstance(change(node, load("signed.example.")), Done)
    record = add("_acme-challenge.signed.example TXT proof")
    rules = ["allow update on signed.example"]
    assert is_forbidden(node, record, rules=rules, forced=True)
    assert isinstance(
        change(node, record, rules=["allow update, apex on signed.example"], forced=True), Done
    )


def test_a_zone_that_comes_or_comes_back_by_force_ends_no_signatures_above_it(node):
    rules = ["allow create, drop, apex, update on sub.signed.example, *.sub.signed.example"]
    below = parse_name("sub.signed.example.")
    assert isinstance(change(node, load("sub.signed.example.", is_signed=False)), Done)
    with node.store.snapshot() as snapshot:
        restored = RestoreZone(below, snapshot.zone(below).zone_id)
    assert isinstance(change(node, load("signed.example.")), Done)
    deeper = load("a.sub.signed.example.", is_signed=False)
    assert is_forbidden(node, DropZone(below), deeper, rules=rules, forced=True)
    assert isinstance(change(node, DropZone(below), rules=rules), Done)
    assert is_forbidden(node, restored, rules=rules, forced=True)
    assert isinstance(change(node, restored, forced=True), Done)


def test_a_whole_zone_takes_the_right_to_all_of_it(node):
    key = SourceKey("0", "/x", parse_name("example.com"))
    whole = Import(key, "replace", (), (), bytes(32))
    assert is_forbidden(node, whole, rules=["allow update on example.com types A"])


def test_a_right_to_some_types_is_enough_for_a_name_that_has_no_others(node):
    rules, name = ["allow update on example.com types A, AAAA, DHCID"], "pc.example.com"
    whole = Remove(parse_name(name), 255)
    assert isinstance(change(node, whole, rules=rules), Done)  # Nothing is there.
    assert is_forbidden(node, whole, rules=["allow update on example.net types A"])
    here = add(f"{name} A 192.0.2.7"), add(f"{name} DHCID AAIB")
    assert isinstance(change(node, *here, rules=rules), Done)
    assert isinstance(change(node, add(f"{name} TXT kept")), Done)
    assert is_forbidden(node, whole, rules=rules)
    assert is_forbidden(node, add(f"{name} AAAA ::1"), whole, rules=rules)
    assert isinstance(change(node, Remove(parse_name(name), TXT)), Done)
    assert isinstance(change(node, add(f"{name} AAAA ::1"), whole, rules=rules), Done)
    with node.store.snapshot() as snapshot:
        assert not snapshot.node(
            snapshot.enclosing_zone(parse_name(name))[1].zone_id, parse_name(name)
        )
