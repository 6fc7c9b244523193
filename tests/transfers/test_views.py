"""Other servers get the zones of their views, by transfers, notices and the catalog."""

import asyncio
import json
import tempfile
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import dns.message
import dns.opcode
import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.zones import DropZone
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.features.transfers.catalog_zone import CatalogUpdater
from dns_node.features.transfers.processes.current_views import CurrentViews, FixedViews
from dns_node.features.transfers.processes.exchange_control import NotifyOrders
from dns_node.features.transfers.processes.notifier import Notifier
from dns_node.features.transfers.view_serials import ViewSerials
from dns_node.integrations.backends.ledger import Ledger
from dns_node.integrations.backends.store_source import StoreSource
from dns_node.transfers.catalog import read_members
from dns_node.transfers.differences import find_difference
from dns_node.transfers.outgoing import compose_messages
from dns_node.transfers.parts import read_parts
from dns_node.transfers.response import TransferRequest, TransferResponse, compose_whole_zone
from dns_node.transfers.zone_copy import build_zone
from dns_node.wire.messages import BULK_LIMITS, parse
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import soa_serial
from tests.cluster.operations.commands import add
from tests.features.views.test_overlays import STEPS, WWW, hide, office, state_of, take
from tests.interfaces.fake_node import FakeNode
from tests.service.background import run_tasks
from tests.service.overlay_node import APEX, ZONE, OverlayNode
from tests.transfers.processes.test_responder import Asking, update
from tests.worlds import WORLD

INSIDE = parse_name("inside.example")
OFFICE = {"name": "office", "networks": ["127.0.1.0/24"], "zones": ["inside.example"]}
LAB = {"name": "lab", "networks": ["127.0.2.0/24"], "keys": ["lab"]}


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(OverlayNode(tmp_path, monkeypatch)) as made:
        made.make(add(f"{WWW} A 192.0.2.1"), add(f"m.{ZONE} A 192.0.2.2"))
        made.make(add("pc.inside.example A 10.0.0.9"))
        yield made


def set_views(*views):
    return PutSetting("views", json.dumps(views))


def configure(node, folder, **settings):
    """Give *node* a configuration file with *settings*."""
    with closing(FakeNode(Path(tempfile.mkdtemp(dir=folder)), **settings)) as made:
        node.settings = made.settings


def serial_of(nodes):
    return soa_serial(nodes[APEX][SOA].rdatas[0])


def follow(node, view_name, old):
    """Return what a secondary with the contents *old* has after an IXFR; None: it gets an AXFR."""
    with node.store.snapshot() as snapshot:
        records = find_difference(snapshot, APEX, serial_of(old), view_name=view_name)
    if records is None:
        return None
    sent = compose_messages(0, APEX + b"\0\xfb\0\1", records)
    messages = [parse(octets, BULK_LIMITS).answer for octets in sent]
    return dict(build_zone(old, read_parts(APEX, serial_of(old), messages)))


def check_whole_zone(node, view_name):
    octets = dns.message.make_query(ZONE, "AXFR", id=7).to_wire()
    request = TransferRequest(octets, parse(octets), None, view_name)
    with node.store.snapshot() as snapshot:
        seen = OverlayReader(snapshot, view_name)
        wanted = compose_whole_zone(seen, seen.zone(APEX).zone_id, APEX, 7, request.question)
        assert b"".join(TransferResponse(snapshot, request).compose()) == b"".join(wanted)


@pytest.mark.parametrize("order", ["off", "on"])
def test_a_secondary_follows_its_view_by_differences(node, order):
    node.say(f"DNSSEC {ZONE} {order}")
    steps = office(add(f"{WWW} A 10.0.0.7")), hide(f"m.{ZONE}"), add(f"{WWW} TXT both")
    for step in (*steps, add(f"m.{ZONE} TXT public")):
        before = {name: node.seen(name) for name in ("", "office")}
        node.make(step)
        for name, old in before.items():
            assert follow(node, name, old) == node.seen(name)
            check_whole_zone(node, name)


@pytest.mark.long
@given(st.sampled_from([[], ["on"], ["on", "nsec3"]]), st.lists(STEPS, max_size=8))
def test_the_difference_leads_from_each_version_of_a_view_to_the_present_one(first, steps):
    with (
        tempfile.TemporaryDirectory() as folder,
        pytest.MonkeyPatch.context() as monkeypatch,
        closing(OverlayNode(Path(folder), monkeypatch)) as node,
    ):
        node.make(add(f"{WWW} A 192.0.2.1"), add(f"m.{ZONE} A 192.0.2.2"))
        revisions, versions = {}, []
        for step in (*first, *steps):
            with node.store.snapshot() as snapshot:
                revisions[snapshot.revision()] = state_of(node)
            versions += [(name, node.seen(name)) for name in ("", "office")]
            take(node, step, revisions)
        for name, old in versions if node.seen("") else ():
            found = old and follow(node, name, old)
            event("IXFR" if found else "AXFR")
            assert not found or found == node.seen(name)
        if node.seen(""):
            check_whole_zone(node, "office")


@pytest.mark.parametrize("is_moved_first", [True, False])
def test_a_secondary_that_may_have_had_another_view_gets_the_whole_zone(node, is_moved_first):
    node.make(set_views(OFFICE, LAB))
    empty = node.seen("")
    node.make(office(add(f"{WWW} A 10.0.0.7")))
    old = node.seen("office")
    steps = [set_views(OFFICE | {"networks": ["127.0.3.0/24"]}, LAB), add(f"{WWW} TXT new")]
    for step in steps if is_moved_first else reversed(steps):
        node.make(step)
    assert follow(node, "", old) is None
    assert follow(node, "", empty) == node.seen("")  # All views were alike then.


def test_other_settings_of_views_cost_no_whole_zone(node):
    node.make(set_views(OFFICE, LAB))
    node.make(office(add(f"{WWW} A 10.0.0.7")))
    old = node.seen("office")
    node.make(set_views(OFFICE | {"recursion": True}, LAB), add(f"{WWW} TXT new"))
    assert follow(node, "office", old) == node.seen("office")


@pytest.mark.parametrize("order", ["off", "on"])
def test_the_leader_raises_the_serial_once_when_clients_move(node, tmp_path, order):
    node.say(f"DNSSEC {ZONE} {order}")
    node.make(office(add(f"{WWW} A 10.0.0.7")))
    server = SimpleNamespace(may_transfer=lambda: True)
    old, task = node.seen("office"), ViewSerials(node, server)
    run_tasks(node, task)
    assert node.seen("office") == old
    configure(node, tmp_path, views=[OFFICE])
    run_tasks(node, task)
    raised = node.seen("")
    assert serial_of(raised) > serial_of(old)
    assert follow(node, "", old) is None
    run_tasks(node, task)
    node.make(add(f"{WWW} TXT new"))
    assert follow(node, "", raised) == node.seen("")


def test_a_new_leader_raises_the_serial_that_the_last_one_left(node):
    def serial_under_new_leader():
        run_tasks(node, ViewSerials(node, SimpleNamespace(may_transfer=lambda: True)))
        return serial_of(node.seen(""))

    node.make(office(add(f"{WWW} A 10.0.0.7")))
    before = serial_of(node.seen(""))
    assert serial_under_new_leader() == before
    asyncio.run(node.apply(set_views(OFFICE | {"networks": ["10.9.0.0/16"]})))
    raised = serial_under_new_leader()
    assert raised > before and serial_under_new_leader() == raised


def test_a_private_zone_is_like_none_for_the_transfers_updates_and_notices_of_others(tmp_path):
    asking = Asking(tmp_path)
    with closing(asking.node):
        asyncio.run(asking.node.apply(set_views(OFFICE | {"zones": [ZONE]}, LAB)))
        notice = dns.message.make_query(ZONE, "SOA", use_edns=0)
        notice.set_opcode(dns.opcode.NOTIFY)
        messages = dns.message.make_query(ZONE, "AXFR", use_edns=0), update(), notice

        def ask():
            for message in messages:
                asking.rcode(message, "allow all", address="127.0.2.1")
                yield asking.reply

        hidden = list(ask())
        assert asking.rcode(update(), "allow all", address="127.0.1.1") == "NOERROR"
        asyncio.run(asking.node.apply(DropZone(APEX)))
        assert hidden == list(ask())


def test_each_view_of_a_server_is_notified_but_not_of_the_zones_of_others(node, tmp_path):
    node.make(set_views(OFFICE, LAB))
    servers = "127.0.1.1:1 key office", "127.0.1.1:1 key lab", "127.0.0.1:1 key outside"

    async def watch():
        states = asyncio.Queue()
        # It has none of these keys, so it sends nothing.
        notifier = Notifier(
            node.store, "0", CurrentViews(tmp_path), dict, states.put_nowait, world=WORLD
        )
        notifier.obey(NotifyOrders(True, servers))
        running = asyncio.ensure_future(notifier.run())
        found = await states.get()
        running.cancel()
        return {state.server: sorted(one.zone for one in state.serials) for state in found}

    assert asyncio.run(watch()) == {
        "127.0.1.1:1 view office": [f"{ZONE}.", "inside.example."],
        "127.0.1.1:1 view lab": [f"{ZONE}."],
        "127.0.0.1:1": [f"{ZONE}."],
    }


def test_the_catalog_lists_a_private_zone_for_its_views_alone(node, tmp_path):
    catalog, task = parse_name("catalog.example"), CatalogUpdater(node)

    def listed(*views):
        configure(node, tmp_path, views=list(views), transfers={"catalog": "catalog.example"})
        run_tasks(node, task)
        with node.store.snapshot() as snapshot:
            seen = {name: OverlayReader(snapshot, name) for name in ("", "office", "lab")}
            found = {
                name: read_members(catalog, each.walk(each.zone(catalog).zone_id))
                for name, each in seen.items()
            }
        assert all(APEX in members for members in found.values())
        return [name for name, members in found.items() if INSIDE in members]

    assert listed(LAB) == ["", "office", "lab"]
    assert listed(OFFICE, LAB) == ["office"]
    assert listed(LAB | {"zones": OFFICE["zones"]}) == ["lab"]
    assert listed(LAB) == ["", "office", "lab"]
    with node.store.snapshot() as snapshot:
        assert snapshot.zone(catalog).overlays == ()


def test_a_backend_gets_no_zone_that_is_private_in_the_cluster_or_in_the_file(node, tmp_path):
    node.make(set_views(OFFICE))
    node.close()
    source, ledger = StoreSource(tmp_path, ["*"]), Ledger()
    source.follow(ledger)
    assert list(ledger.wanted) == [f"{ZONE}."]
    configure(node, tmp_path, views=[OFFICE | {"zones": [ZONE]}])
    FixedViews(tmp_path, WORLD).keep(node.settings)
    assert source.read([f"{ZONE}."]) == []
    source.follow(ledger)
    assert list(ledger.wanted) == []
