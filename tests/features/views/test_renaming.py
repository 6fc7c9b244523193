"""A view that is renamed keeps everything that it has."""

import json
from contextlib import closing
from dataclasses import replace

import pytest

from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.features.pools.stored import find_pool
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Undo
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import ANY, SOA
from tests.cluster.operations.commands import add
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.http.conftest import Client
from tests.service.overlay_node import ZONE, OverlayNode, put_pool

OFFICE = {"name": "office", "networks": ["10.0.0.0/8"], "keys": ["dhcp"], "zones": ["corp.example"]}
LAB = {"name": "lab", "networks": ["192.168.0.0/16"]}
RENAME = "SETTINGS views.office.name staff"
POOL = f"pool.{ZONE}"


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(OverlayNode(tmp_path, monkeypatch)) as made:
        # The views are those of the cluster, not those of the file.
        made.settings = replace(made.settings, given=())
        assert say(made, "ACCOUNT dhcp tsig allow update").exit_status == 0
        assert say(made, f"SETTINGS views {json.dumps([OFFICE, LAB])}").exit_status == 0
        made.make(add(f"www.{ZONE} A 192.0.2.1"), add(f"{POOL} A 192.0.2.2"))
        made.make(
            *(InView("office", add(f"pc{n}.{ZONE} A 10.0.0.{n}")) for n in range(120)),
            Hide("office", parse_name(f"www.{ZONE}"), ANY),
            InView("lab", add(f"www.{ZONE} A 192.168.0.1")),
            put_pool(POOL, {"address": "192.0.2.2"}, {"address": "10.0.1.1", "view": "office"}),
        )
        yield made


def say(node, line):
    return ask(session_at(node), line)


def contents(node, name):
    """Return the records of the view called *name*, and the addresses of its pool members."""
    records = {
        owner: {rrtype: each for rrtype, each in without_signing(found).items() if rrtype != SOA}
        for owner, found in node.seen(name).items()
    }
    with node.store.snapshot() as snapshot:
        members = find_pool(snapshot, parse_name(POOL)).pool.members
    return records, [each.address for each in members if each.view == name]


def revision(node):
    with node.store.snapshot() as snapshot:
        return snapshot.revision()


@pytest.mark.parametrize("is_signed", [False, True])
def test_records_and_pool_members_move_in_one_revision_that_can_be_undone(node, is_signed):
    if is_signed:
        node.do(f"DNSSEC {ZONE} on")
    office, lab, before = contents(node, "office"), contents(node, "lab"), revision(node)
    assert say(node, f"SETTINGS dry-run {RENAME[9:]}").exit_status == 0
    reply = say(node, RENAME)
    assert reply.exit_status == 0, reply.lines
    assert not [line for line in reply.lines if line.startswith("warning")]
    assert revision(node) == before + 1
    assert (contents(node, "staff"), contents(node, "lab")) == (office, lab)
    assert node.edited("office") == {}
    for owner, found in node.seen("staff").items() if is_signed else ():
        for rrset in found.values():
            node.check_signatures(owner, rrset)
    assert isinstance(node.ask(Undo(before + 1), is_forced=True), Done)
    assert (contents(node, "office"), node.edited("staff")) == (office, {})


@pytest.mark.parametrize(
    ("loss", "way_back"),
    [
        (f"ZONE remove {ZONE} view=office force", f"UNDO {ZONE} {{first}}"),
        (f"ZONE remove {ZONE} force", "UNDO {last}"),
        (f"ZONE remove {ZONE} force", f"UNDO {ZONE} {{first}}"),
    ],
)
def test_records_that_come_back_follow_a_later_renaming(node, loss, way_back):
    office, first = contents(node, "office"), revision(node)
    node.do(loss)
    last = revision(node)
    node.do(RENAME)
    node.do(way_back.format(first=first, last=last) + " force")
    assert (contents(node, "staff"), node.edited("office")) == (office, {})


def test_a_view_is_renamed_over_http_by_setting_views_with_its_new_name(node):
    office = contents(node, "office")
    body = {"value": [LAB, OFFICE | {"name": "staff", "recursion": True}]}
    assert Client(node, "allow settings").ask("PUT", "/v1/settings/views", body)[0] == 403
    assert Client(node, "allow all").ask("PUT", "/v1/settings/views", body)[0] == 200
    assert contents(node, "staff") == office


def test_a_new_view_with_other_clients_gets_no_records_of_a_removed_one(node):
    guests = {"name": "guests", "networks": ["172.16.0.0/12"]}
    assert say(node, f"SETTINGS views {json.dumps([OFFICE, guests])}").exit_status == 0
    assert node.edited("guests") == {}


def test_records_that_an_earlier_view_has_left_are_not_mixed_in(node):
    assert say(node, "SETTINGS views remove lab").exit_status == 0
    assert say(node, "SETTINGS views.office.name lab").exit_status != 0
    assert node.edited("office")


def test_a_view_that_the_configuration_file_has_keeps_its_records(node):
    node.settings = replace(node.settings, given=("views",))
    assert say(node, RENAME).exit_status != 0
    assert node.edited("office")
