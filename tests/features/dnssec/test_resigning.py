"""The faults that the running check finds in zones with stored keys, and the way to repair them."""

import asyncio
from contextlib import closing

import pytest

from dns_node.cluster.operations.overlays import PutPublished
from dns_node.cluster.operations.zones import PutSigned
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.features.dnssec import signing_plans
from dns_node.features.dnssec.rollovers import FIRST_PAUSE_S
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.features.members.health_rules import MAJORITY
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.signing.zone_signing import next_soa, open_keys, sign_nodes
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrtypes import DNSKEY, DS, SOA, A
from dns_node.wire.soa import with_serial
from tests.cluster.operations.commands import add
from tests.driver.signatures import find_faults
from tests.features.views.test_overlays import WWW, check_published, office
from tests.service.background import run_tasks
from tests.service.overlay_node import APEX, ZONE, OverlayNode, put_pool
from tests.service.signed_node import DAY_S

WRONG_DS = f"12345 13 2 {'ab' * 32}"


@pytest.fixture
def node(tmp_path, monkeypatch):
    """A node with a zone that has a KSK and a ZSK, and has long been signed."""
    with closing(OverlayNode(tmp_path, monkeypatch)) as made:
        made.make(add(f"{WWW} A 192.0.2.1"), add(f"mail.{ZONE} A 192.0.2.9"))
        made.do(f"DNSSEC {ZONE} on separate")
        made.wait(DAY_S)
        yield made


def alarms(node):
    """Return the subjects of the node's alarms after a check of all zones."""
    run_tasks(node, ValidityCheck)
    return list(node.alarms.by_subject())


def shown_faults(node, zone=ZONE):
    """Return the lines that ``DNSSEC`` *zone* has in addition after a check of all zones."""
    before = node.do(f"DNSSEC {zone}")
    run_tasks(node, ValidityCheck)
    return [line for line in node.do(f"DNSSEC {zone}") if line not in before]


def sign_soa(node, soa):
    """Return the successor of *soa*, signed with the zone's keys."""
    with node.store.snapshot() as snapshot:
        zone_id, keys = snapshot.zone(APEX).zone_id, open_keys(snapshot, APEX, node.store.keys())
        apex = {**snapshot.node(zone_id, APEX)}
        apex[SOA] = next_soa(soa)
        signed = sign_nodes(snapshot, APEX, zone_id, keys, {APEX: apex}, node.store.signing_time())
    return next(rrset for rrset in dict(signed.nodes)[APEX] if rrset.rrtype == SOA)


def write(node, nodes, *operations):
    """Put signed *nodes* into the zone as they are, with a new SOA record and *operations*."""
    soa = sign_soa(node, node.nodes(ZONE)[APEX][SOA])
    put = PutSigned.of(APEX, {**nodes, APEX: {**nodes[APEX], SOA: soa}})
    assert asyncio.run(node.apply(put, *operations)).changed


def signatures(node):
    """Return all signatures of the zone, its views and its pools."""
    with node.store.snapshot() as snapshot:
        header = snapshot.zone(APEX)
        ids = header.zone_id, *(each.published_id for each in header.overlays)
        nodes = [each for zone_id in ids for _, each in snapshot.walk(zone_id)]
    return {one for each in nodes for rrset in each.values() for one in rrset.signatures}


def roll_zsk(node):
    node.do(f"DNSSEC {ZONE} roll zsk")
    for _ in range(3):
        node.wait(DAY_S // 4)


@pytest.mark.parametrize("is_large", [False, True])
@pytest.mark.parametrize("order", ["resign", "on force"])
def test_all_signatures_are_replaced_and_a_rollover_goes_on(node, monkeypatch, order, is_large):
    node.make(put_pool(WWW, {"address": "192.0.2.1"}), office(add(f"x.{ZONE} A 10.0.0.7")))
    node.do(f"DNSSEC {ZONE} roll")
    if is_large:
        monkeypatch.setattr(signing_plans, "SIGNED_AT_ONCE", 0)
    before, state = signatures(node), node.state(ZONE)
    node.do(f"DNSSEC {ZONE} {order}")
    after = signatures(node)
    assert before.isdisjoint(after) and len(after) == len(before) and node.state(ZONE) == state
    check_published(node)
    assert alarms(node) == []


@pytest.mark.parametrize("damage", ["keys", "signer", "apex"])
def test_a_damaged_zone_has_an_alarm_until_it_is_signed_afresh(node, damage):
    old, owner = node.nodes(ZONE), parse_name(WWW)
    roll_zsk(node)
    now = node.nodes(ZONE)
    keys = now[APEX][DNSKEY]
    match damage:
        case "keys":
            write(node, {APEX: old[APEX]})
        case "signer":
            write(node, {APEX: now[APEX], owner: {**now[owner], A: old[owner][A]}})
        case "apex":
            stale = keys.with_signatures(old[APEX][DNSKEY].signatures)
            write(node, {APEX: {**now[APEX], DNSKEY: stale}})
    assert alarms(node) == [f"signatures {ZONE}."]
    node.do(f"DNSSEC {ZONE} resign")
    assert alarms(node) == [] and node.rdatas(ZONE, "DNSKEY") == keys.rdatas
    assert not any(find_faults(APEX, node.nodes(ZONE), node.now_s))


@pytest.mark.parametrize(
    "edit",
    [
        office(add(f"{WWW} A 10.0.0.7")),
        put_pool(WWW, {"address": "192.0.2.1", "weight": 2}, {"address": "192.0.2.2", "weight": 1}),
    ],
    ids=["view", "pool"],
)
def test_a_signature_by_a_withdrawn_key_in_an_overlay_raises_the_alarm(node, edit):
    node.make(add(f"{WWW} A 192.0.2.2"), edit)
    owner = parse_name(WWW)
    with node.store.snapshot() as snapshot:
        (overlay,) = snapshot.zone(APEX).overlays
        old = tuple(snapshot.node(overlay.published_id, owner).values())
    roll_zsk(node)
    assert alarms(node) == []
    write(node, {APEX: node.nodes(ZONE)[APEX]}, PutPublished(APEX, ((overlay.name, owner, old),)))
    assert alarms(node) == [f"signatures {ZONE}."]
    node.do(f"DNSSEC {ZONE} resign")
    assert alarms(node) == []


def test_an_unsigned_zone_gets_its_former_keys(node):
    keys = node.rdatas(ZONE, "DNSKEY")
    node.do(f"DNSSEC {ZONE} off force", f"DNSSEC {ZONE} resign")
    assert node.rdatas(ZONE, "DNSKEY") == keys


def test_the_keys_of_another_signer_are_replaced_only_by_force(node):
    foreign = node.nodes(ZONE)
    foreign[APEX][SOA] = sign_soa(node, with_serial(foreign[APEX][SOA], 2_200_000_000))
    node.do(f"DNSSEC {ZONE} off force", f"DNSSEC {ZONE} on ED25519")
    keys = node.rdatas(ZONE, "DNSKEY")
    node.load(ZONE, foreign)
    assert alarms(node) == [] and node.say(f"DNSSEC {ZONE} resign").exit_status == 1
    node.do(f"DNSSEC {ZONE} resign force")
    assert node.rdatas(ZONE, "DNSKEY") == keys


@pytest.fixture
def child(node):
    """The name of a signed zone that the node's zone delegates by hand, with a DS record."""
    name = f"sub.{ZONE}"
    node.do(f"ADD: {name} NS ns.example.net.")
    node.load(name, {parse_name(name): without_signing(node.nodes(ZONE)[APEX])}, "new")
    node.do(f"DNSSEC {name} on")
    node.wait(DAY_S)
    node.do(f"ADD: zone={ZONE} {name} DS {rdata_text(DS, node.rdatas(name, 'CDS')[0])}")
    return name


@pytest.mark.parametrize(
    "line", ["DNSSEC {} off force", f"REPLACE: zone={ZONE} {{}} DS {WRONG_DS}"]
)
def test_a_ds_record_in_a_parent_zone_here_must_fit(node, child, line):
    assert alarms(node) == []
    node.do(line.format(child))
    assert alarms(node) == [f"signatures {child}."]
    node.do(f"REMOVE: zone={ZONE} {child} DS")
    assert alarms(node) == []


def test_a_ds_record_that_was_seen_at_the_parent_must_fit(node):
    node.do(f"DNSSEC {ZONE} roll")
    wrong = frozenset([bytes.fromhex("30390d02" + "ab" * 32)])
    node.parents[ZONE] = ParentDs(wrong, wrong, 3600)
    for _ in range(3):
        node.wait(DAY_S // 4)
    assert alarms(node) == [f"rollover {ZONE}."]
    node.publish_ds(ZONE)
    node.wait(60)
    assert alarms(node) == []


def test_the_old_ds_record_is_named_while_the_parent_has_both(node):
    (old,) = node.rdatas(ZONE, "CDS")
    node.do(f"DNSSEC {ZONE} roll")
    node.publish_ds(ZONE)
    for _ in range(3):
        node.wait(DAY_S // 4)
    assert rdata_text(DS, old) not in node.do(f"DNSSEC {ZONE}")[2]
    both = frozenset([old, *node.rdatas(ZONE, "CDS")])
    node.parents[ZONE] = ParentDs(both, both, 3600)
    node.wait(60)
    assert rdata_text(DS, old) in node.do(f"DNSSEC {ZONE}")[2]


def test_the_parent_is_asked_when_a_restored_cluster_goes_into_service(node):
    wrong = frozenset([bytes.fromhex("30390d02" + "ab" * 32)])
    node.parents[ZONE] = ParentDs(wrong, wrong, 3600)
    node.do("SETTINGS quiet true")
    node.wait(60)
    assert alarms(node) == []
    node.do("SETTINGS quiet false")
    node.wait(5)
    assert alarms(node) == [f"rollover {ZONE}."]


@pytest.mark.parametrize("shift_s", [200 * DAY_S, -200 * DAY_S])
def test_the_status_shows_signatures_with_wrong_dates_until_they_are_replaced(node, shift_s):
    assert shown_faults(node) == []
    node.now_s += shift_s
    (alarm,) = alarms(node)
    text = node.alarms.by_subject()[alarm]
    assert text in node.do(f"DNSSEC {ZONE}")
    node.do(f"DNSSEC {ZONE} resign")
    assert len(node.do(f"DNSSEC {ZONE}")) == 2


def test_the_status_shows_no_fault_while_signatures_are_about_to_expire(node):
    while not alarms(node):
        node.now_s += DAY_S
    assert len(node.do(f"DNSSEC {ZONE}")) == 2


@pytest.mark.parametrize(
    "line", ["DNSSEC {} off force", f"REPLACE: zone={ZONE} {{}} DS {WRONG_DS}"]
)
def test_the_status_shows_a_wrong_ds_record_in_a_parent_zone_here(node, child, line):
    node.do(line.format(child))
    assert shown_faults(node, child) == node.alarms.texts() != []


def test_the_status_shows_a_wrong_ds_record_that_the_leader_has_seen(node):
    wrong = frozenset([bytes.fromhex("30390d02" + "ab" * 32)])
    node.parents[ZONE] = ParentDs(wrong, wrong, 3600)
    node.restart_tasks()
    for seconds in (5, int(FIRST_PAUSE_S), 5):
        node.wait(seconds)
    (text,) = node.alarms.texts()
    assert text in node.do(f"DNSSEC {ZONE}")


@pytest.mark.parametrize("has_majority", [True, False])
def test_resign_is_advised_only_while_the_cluster_accepts_changes(node, has_majority):
    node.alarms.note(MAJORITY, "" if has_majority else "no majority")
    node.now_s += 200 * DAY_S
    run_tasks(node, ValidityCheck)
    text = node.alarms.by_subject()[f"signatures {ZONE}."]
    assert (f"DNSSEC {ZONE}. resign" in text) == has_majority
