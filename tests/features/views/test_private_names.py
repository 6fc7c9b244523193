"""The names of a private zone never end up in the zone above; the reply says what is public."""

import asyncio
import json
from contextlib import closing

import dns.update
import pytest

from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.service.access.rules import known_rules
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Actor, Edits, Update
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import A
from tests.cluster.operations.commands import add
from tests.interfaces.fake_node import ME
from tests.service.signed_node import DAY_S, SignedNode

PARENT, PRIVATE, DB = "example.com", "int.example.com", "db.int.example.com"


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(SignedNode(tmp_path, monkeypatch)) as made:
        made.do(f"ADD: www.{PARENT} A 192.0.2.1")
        yield made


def list_private(node, *zones, option=""):
    """Return the lines of the reply."""
    views = json.dumps([{"name": "office", "networks": ["10.0.0.0/8"], "zones": zones}])
    node.settings = in_force(node.settings, {"views": views})
    return node.do(f"SETTINGS views {views} {option}")


def change(node, request, actor=ME):
    return asyncio.run(node.store.change(actor, request))


def holders(node, name):
    """Return the zones that have records at *name*."""
    with node.store.snapshot() as snapshot:
        zones = (
            apex
            for apex, header in snapshot.zones()
            if snapshot.node(header.zone_id, parse_name(name))
        )
        return [name_text(apex)[:-1] for apex in zones]


@pytest.mark.parametrize("option", ["", "force", "name-only"])
@pytest.mark.parametrize("listed", [PRIVATE, DB, "int.example.org", "example.org"])
def test_the_first_record_creates_the_private_zone(node, listed, option):
    list_private(node, listed)
    node.do(f"ADD: a.b.{listed} A 10.0.0.5 {option}")
    assert holders(node, f"a.b.{listed}") == [listed]


def test_one_change_creates_each_private_zone_once_with_the_name_servers_that_it_gives(node):
    list_private(node, PRIVATE, f"hr.{PRIVATE}")
    lines = f"{DB} A 10.0.0.5", f"pc.hr.{PRIVATE} A 10.0.0.6", f"{PRIVATE} NS {DB}."
    assert isinstance(change(node, Edits(tuple(map(add, lines)))), Done)
    assert holders(node, DB) + holders(node, f"pc.hr.{PRIVATE}") == [PRIVATE, f"hr.{PRIVATE}"]
    assert node.rdatas(PRIVATE, "NS") == (parse_name(DB),)


def test_a_private_zone_that_was_dropped_is_created_again(node):
    list_private(node, PRIVATE)
    node.do(f"ADD: {DB} A 10.0.0.5", f"DROP {PRIVATE}", f"REPLACE: {DB} A 10.0.0.6")
    assert holders(node, DB) == [PRIVATE]


def test_requests_that_name_the_public_zone_are_refused(node):
    list_private(node, PRIVATE)
    update, apex = dns.update.UpdateMessage(PARENT), parse_name(PARENT)
    update.add("db.int", 60, "A", "10.0.0.5")
    named = Add(parse_name(DB), A, 60, (bytes(4),), zone=apex)
    for request in (Update(apex, update.to_wire(), "", 0), Edits((named,))):
        assert isinstance(change(node, request), Refused)
    assert node.say(f"POOL {DB} 10.0.0.5 force").exit_status == 1
    assert not holders(node, DB)


def test_the_record_is_refused_if_its_zone_may_not_be_created(node):
    list_private(node, PRIVATE)
    actor = Actor("http", "web", known_rules((f"allow update on {PARENT}",)))
    assert change(node, Edits((add(f"{DB} A 10.0.0.5"),)), actor).code is Code.FORBIDDEN
    node.settings = in_force(node.settings, {"auto_zones.enabled": "false"})
    assert node.say(f"ADD: {DB} A 10.0.0.5 force").exit_status == 1
    assert not holders(node, DB)


def test_below_a_signed_zone_the_operator_has_to_publish_a_delegation_first(node):
    node.do(f"DNSSEC {PARENT} on")
    list_private(node, PRIVATE)
    assert node.say(f"ADD: {DB} A 10.0.0.5 force").exit_status == 1
    node.do(f"ADD: {PRIVATE} NS www.{PARENT}.", f"ADD: {DB} A 10.0.0.5")
    assert holders(node, DB) == [PRIVATE]


def test_listing_a_zone_afterwards_names_what_stays_public(node):
    node.do(f"ADD: {DB} A 10.0.0.5")
    node.load(
        "a.corp.example",
        {parse_name("a.corp.example"): node.nodes(PARENT)[parse_name(PARENT)]},
        "new",
    )
    reply = " ".join(list_private(node, PRIVATE, "corp.example", option="force"))
    assert DB in reply and "a.corp.example" in reply
    assert len(list_private(node, PRIVATE, "corp.example", f"new.{PARENT}")) == 1


@pytest.mark.parametrize(
    ("zone", "listed", "warnings"),
    [("a.corp.example", "corp.example", 0), ("corp.example", "db.corp.example", 1),
     ("corp.example", "corp.example", 0), ("corp.example", "int.corp.example", 0)],
)  # fmt: skip
def test_loading_a_public_zone_with_private_names_gives_a_warning(node, zone, listed, warnings):
    list_private(node, listed)
    apex = parse_name(zone)
    rows = [(apex, rrset) for rrset in node.nodes(PARENT)[parse_name(PARENT)].values()]
    rows.append((parse_name(f"db.{zone}"), RRset(A, 60, (bytes(4),))))
    done = change(
        node, Edits((Import(SourceKey("0", "/file", apex), "new", tuple(rows), (), b""),))
    )
    assert (
        sum(
            getattr(each, "code", "") in ("public_child", "public_records")
            for each in done.consequences
        )
        == warnings
    )


def test_a_new_public_zone_does_not_get_the_name_servers_of_a_private_one(tmp_path, monkeypatch):
    nodes = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "192.0.2.53:53"}}
    with closing(SignedNode(tmp_path, monkeypatch, nodes=nodes)) as node:
        list_private(node, "corp.example")
        node.do("ADD: corp.example NS dc.corp.example.")
        assert node.say(f"ADD: www.{PARENT} A 192.0.2.1").exit_status == 1


def test_the_signal_of_a_zone_goes_when_the_zone_becomes_private(node):
    signal = f"_dsboot.corp.example._signal.www.{PARENT}"
    node.do(f"ADD: corp.example NS www.{PARENT}.", f"DNSSEC {PARENT} on", "DNSSEC corp.example on")
    node.wait()
    node.wait(DAY_S)
    assert holders(node, signal) == [PARENT]
    list_private(node, "corp.example")
    node.wait(60)
    assert not holders(node, signal)
