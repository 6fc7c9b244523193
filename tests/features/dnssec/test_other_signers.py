"""Keys of other signers in a zone that is signed here."""

import asyncio

import pytest

from dns_node.cluster.operations.records import Add
from dns_node.dns.dnssec.signing import make_key
from dns_node.dns.zone.master_file import read_master_file
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.zone_files.import_plan import plan_import
from dns_node.service.access.rules import known_rules
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.wire.dnssec_codes import ED25519, P256
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrtypes import DNSKEY
from tests.service.overlay_node import APEX, OverlayNode
from tests.service.signed_node import HOUR_S
from tests.worlds import WORLD

ZONE = "example.com"
KEY = make_key(WORLD.rng, P256).dnskey
TEXT = rdata_text(DNSKEY, KEY)


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = OverlayNode(tmp_path, monkeypatch)
    made.do(f"ADD: www.{ZONE} A 192.0.2.1", f"DNSSEC {ZONE} on", f"DNSSEC {ZONE} add-key {TEXT}")
    yield made
    made.close()


@pytest.mark.needs("dnssec-verify")
def test_the_key_outlasts_a_rollover_until_it_is_removed(node):
    node.wait(30 * HOUR_S)
    first = node.state(ZONE).dnskey
    node.do(f"DNSSEC {ZONE} manual", f"DNSSEC {ZONE} roll", f"DNSSEC {ZONE} automatic")
    for _ in range(10):
        node.wait(7 * HOUR_S)
        node.publish_ds(ZONE)
        assert KEY in node.rdatas(ZONE, "DNSKEY")
        assert KEY in node.rdatas(ZONE, "CDNSKEY")
    state = node.state(ZONE)
    assert (state.step, state.other_keys) == ("", (TEXT,))
    assert state.dnskey not in (first, TEXT)
    node.verify(ZONE, ["dnssec-verify"])
    node.do(f"DNSSEC {ZONE} remove-key {TEXT}")
    assert len(node.rdatas(ZONE, "DNSKEY")) == len(node.rdatas(ZONE, "CDS")) == 1


def test_orders_that_would_break_validation_change_nothing(node):
    before, other = node.nodes(ZONE), rdata_text(DNSKEY, make_key(WORLD.rng, ED25519).dnskey)
    for order in ("off", "roll", f"add-key {other}", "add-key 256 3 13 AAAA", "add-key x"):
        assert node.say(f"DNSSEC {ZONE} {order}").exit_status != 0
    assert node.nodes(ZONE) == before


def test_a_forced_end_names_the_removed_key(node):
    assert any(f"add-key {TEXT}" in line for line in node.do(f"DNSSEC {ZONE} off force"))


@pytest.mark.needs("dnssec-verify")
def test_forced_edits_change_the_keys_in_every_view(node):
    node.wait(30 * HOUR_S)
    node.do(f"ADD: view=office {ZONE} A 10.0.0.1", f"ADD: view=lab www.{ZONE} A 10.0.0.2")
    assert node.say(f"REMOVE: {ZONE} DNSKEY {TEXT}").exit_status != 0
    assert node.say(f"REMOVE: {ZONE} DNSKEY {node.state(ZONE).dnskey} force").exit_status != 0
    for verb, is_published in (("REMOVE:", False), ("ADD:", True), ("ADD:", True)):
        node.do(f"{verb} {ZONE} DNSKEY {TEXT} force")
        assert bool(node.state(ZONE).other_keys) == is_published
        for view in ("", "office", "lab"):
            assert (KEY in node.seen(view)[APEX][DNSKEY].rdatas) == is_published
    node.shown = "office"
    node.verify(ZONE, ["dnssec-verify"])


def test_the_right_to_update_records_adds_no_key(node):
    actor = Actor("http", rules=known_rules(("allow update",)))
    edits = Edits((Add(APEX, DNSKEY, None, (make_key(WORLD.rng, P256).dnskey,)),))
    answer = asyncio.run(node.store.change(actor, edits, Options(is_forced=True)))
    assert isinstance(answer, Refused) and node.state(ZONE).other_keys == (TEXT,)


def test_signing_names_the_key_records_that_it_removes(node):
    records = [f"a.test. CDNSKEY {TEXT}", f"sub.a.test. DNSKEY {TEXT}"]
    lines = node.do(*(f"ADD: {each}" for each in records), "DNSSEC a.test on")
    assert all(any(each in line for line in lines if "warning" in line) for each in records)


@pytest.mark.parametrize("lost", ["", f"{ZONE}. DNSKEY", f"sub.{ZONE}. CDNSKEY"])
def test_a_file_that_is_signed_again_names_the_keys_left_out(node, lost):
    extra = lost and f"{lost} {rdata_text(DNSKEY, make_key(WORLD.rng, P256).dnskey)}\n"
    nodes = read_master_file("file", node.text(ZONE) + extra, origin=APEX).nodes
    with node.store.snapshot() as snapshot:
        plan = plan_import(snapshot, SourceKey("0", "/file", APEX), nodes, b"", "replace")
    assert lost in str(plan.warning) if lost else plan.warning is None
