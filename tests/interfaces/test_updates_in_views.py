"""An update from a view is about what the clients of that view get."""

import asyncio
from contextlib import closing

import dns.update
import pytest

from dns_node.config.shared_settings import read_shared
from dns_node.dns.answer.views import Views
from dns_node.features.transfers.forwarded_updates import update
from dns_node.service.changes.update_message import read_update
from dns_node.service.reports.answer import Done, Refused
from dns_node.transfers.client_views import choose_updated_view
from dns_node.wire.codes import NOERROR, NXDOMAIN, NXRRSET, YXDOMAIN
from dns_node.wire.messages import BULK_LIMITS, parse
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import SOA
from tests.cluster.operations.commands import add
from tests.features.views.test_overlays import WWW, hide, office, records
from tests.interfaces.fake_node import ME
from tests.interfaces.test_dynamic_update import claim
from tests.service.overlay_node import APEX, ZONE, OverlayNode
from tests.transfers.test_views import LAB, OFFICE, set_views


@pytest.fixture(params=["off", "on"])
def node(tmp_path, monkeypatch, request):
    with closing(OverlayNode(tmp_path, monkeypatch)) as made:
        made.make(add(f"{WWW} A 192.0.2.1"), add(f"m.{ZONE} A 192.0.2.2"))
        made.say(f"DNSSEC {ZONE} {request.param}")
        yield made


def send(node, view_name, *lines):
    message = dns.update.UpdateMessage(ZONE)
    for method, *arguments in lines:
        getattr(message, method)(*arguments)
    octets = message.to_wire()
    asked = parse(octets, BULK_LIMITS)
    return asyncio.run(update(node.store, ME, octets, asked, "node", view_name)).rcode


def test_changes_begin_with_the_records_of_the_view_and_stay_in_it(node):
    assert send(node, "office", ("add", "www", 60, "A", "10.0.0.7"), ("delete", "m")) == NOERROR
    assert records(node, "office", WWW) == ["10.0.0.7", "192.0.2.1"]
    assert records(node, "office", f"m.{ZONE}") == []
    assert records(node, "", WWW) + records(node, "lab", f"m.{ZONE}") == ["192.0.2.1", "192.0.2.2"]


def test_prerequisites_are_about_the_records_of_the_view(node):
    node.make(office(add(f"{WWW} A 10.0.0.7")), office(add(f"pc.{ZONE} A 10.0.0.8")))
    node.make(hide(f"m.{ZONE}"))
    change = "add", "new", 60, "TXT", "x"
    assert send(node, "office", ("present", "m"), change) == NXDOMAIN
    assert send(node, "office", ("absent", "pc"), change) == YXDOMAIN
    assert send(node, "office", ("present", "www", "A", "192.0.2.1"), change) == NXRRSET
    holding = ("present", "www", "A", "10.0.0.7"), ("absent", "m"), ("present", "@", "SOA")
    assert send(node, "office", *holding, change) == NOERROR
    assert records(node, "office", f"new.{ZONE}", "TXT") == ['"x"']


def test_a_lease_that_ends_leaves_nothing_in_the_view(node):
    assert send(node, "office", ("absent", "pc"), ("add", "pc", 60, "A", "10.0.0.8")) == NOERROR
    assert send(node, "office", ("delete", "pc")) == NOERROR
    assert node.edited("office") == {}


def test_a_name_is_claimed_once_in_each_view_and_not_after_the_base_zone_has_it(node):
    asked = ("office", "a"), ("office", "a"), ("lab", "a"), ("", "b"), ("office", "b")
    with node.store.snapshot() as snapshot:
        edits = [read_update(snapshot, claim(name), view_name) for view_name, name in asked]
    assert [type(node.ask(each)) for each in edits] == [Done, Refused, Done, Done, Refused]


def test_the_soa_is_that_of_all_views(node):
    assert send(node, "office", ("add", "@", 60, "SOA", "a. b. 2100000000 1 2 3 4")) == NOERROR
    assert node.seen("")[APEX][SOA].rdatas[0][6:10] == (2_100_000_000).to_bytes(4)


@pytest.mark.parametrize(
    ("private_to", "address", "key", "changed"),
    [
        ("", "127.0.1.1", None, "office"),
        ("", "127.0.1.1", "lab", "lab"),
        ("", "127.0.1.1", "certbot", ""),
        ("", "127.0.0.1", None, ""),
        ("office", "127.0.1.1", None, ""),
        ("office lab", "127.0.1.1", None, ""),
        ("office lab", "127.0.1.1", "dhcp", ""),
    ],
)
def test_which_records_an_update_changes(tmp_path, monkeypatch, private_to, address, key, changed):
    listed = [each | {"zones": [ZONE] * (each["name"] in private_to)} for each in (OFFICE, LAB)]
    views = Views(read_shared("views", set_views(*listed).value))
    with closing(OverlayNode(tmp_path, monkeypatch)) as node:
        node.make(add(f"{WWW} A 192.0.2.1"))
        with node.store.snapshot() as snapshot:
            header = snapshot.zone(APEX)
    assert choose_updated_view(views, APEX, header, address, key and parse_name(key)) == changed
