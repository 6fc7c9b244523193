"""The parent is asked for the first DS record when that is safe, and to remove the last one."""

import base64
from dataclasses import replace

import pytest

from dns_node.service.keys.parent_ds import FORMER_TTL_S, ParentDs
from dns_node.service.keys.zone_keys import MARGIN_S
from dns_node.service.signing.zone_signing import open_keys
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrtypes import CDNSKEY, CDS
from tests.service.signed_node import DAY_S, HOUR_S, VERIFIERS, SignedNode

ZONE = "z.example"
LONGEST_S = 5 * HOUR_S


@pytest.fixture
def node(tmp_path, monkeypatch):
    """A node that has just signed a zone."""
    made = SignedNode(tmp_path, monkeypatch)
    made.do(f"ADD: www.{ZONE} {LONGEST_S} A 192.0.2.1", f"DNSSEC {ZONE} on")
    yield made
    made.close()


@pytest.fixture
def secure(node):
    """The same when the parent has a DS record, with a TTL of a day."""
    node.wait(DAY_S)
    node.publish_ds(ZONE, DAY_S)
    return node


def asked_for(node):
    """Return the CDS and CDNSKEY records as text."""
    return [
        rdata_text(rrtype, rdata)
        for rrtype, name in ((CDS, "CDS"), (CDNSKEY, "CDNSKEY"))
        for rdata in node.rdatas(ZONE, name)
    ]


DELETE = ["0 0 0 00", "0 3 0 AA=="]


def test_rfc7583_the_ds_is_offered_when_no_cache_has_unsigned_records(node):
    early = node.state(ZONE)
    assert early.is_early and early.ds_from_ms == (node.now_s + LONGEST_S + MARGIN_S) * 1000
    node.wait(LONGEST_S)
    node.do(f"ADD: new.{ZONE} 60 A 192.0.2.2")
    assert asked_for(node) == []
    node.wait(MARGIN_S)
    assert not node.state(ZONE).is_early
    assert early.ds == node.state(ZONE).ds == f"{ZONE}. IN DS {asked_for(node)[0]}"


def test_the_ds_is_not_offered_while_a_member_may_answer_without_signatures(node):
    status = node.replica.status()
    members = (status.members[0], replace(status.members[1], silence_s=3600.0))
    node.replica.status = lambda: replace(status, members=members)
    node.wait(DAY_S)
    assert asked_for(node) == []
    node.replica.status = lambda: status
    node.wait(60)
    assert asked_for(node)


def test_a_zone_that_is_signed_again_waits_again(secure):
    secure.do(f"DNSSEC {ZONE} off force", f"DNSSEC {ZONE} on")
    secure.wait(HOUR_S)
    assert secure.state(ZONE).is_early and asked_for(secure) == []


def test_an_awaited_zone_waits_from_its_arrival(node):
    node.do("DNSSEC later.example on")
    node.wait(DAY_S)
    assert node.state("later.example").is_early
    node.do("ADD: www.later.example 60 A 192.0.2.1")
    node.wait()
    assert node.state("later.example").ds_from_ms == (node.now_s + HOUR_S + MARGIN_S) * 1000


def test_an_awaited_zone_that_has_arrived_is_about_to_be_signed(node):
    ds = node.do("DNSSEC later.example on")[1]
    node.do("ADD: www.later.example 60 A 192.0.2.1")
    state = node.state("later.example")
    assert (state.ds, state.is_awaited, state.is_early) == (ds, True, True)
    assert ds in node.do("DNSSEC later.example")
    node.wait()
    state = node.state("later.example")
    assert (state.ds, state.is_awaited) == (ds, False)


def test_a_zone_that_moves_in_with_its_signatures_does_not_wait(node, tmp_path, monkeypatch):
    with node.store.snapshot() as snapshot:
        [key] = open_keys(snapshot, parse_name(ZONE), node.store.keys()).signing
    (tmp_path / "other").mkdir()
    other = SignedNode(tmp_path / "other", monkeypatch)
    other.load(ZONE, node.nodes(ZONE), "new")
    other.do(f"DNSSEC {ZONE} on ECDSAP256SHA256:{base64.b64encode(key.private).decode()}")
    assert not other.state(ZONE).is_early and asked_for(other)
    other.close()


def test_rfc8078_off_asks_for_removal_and_ends_when_no_cache_has_the_ds(secure):
    secure.do(f"DNSSEC {ZONE} off")
    secure.wait(10 * DAY_S)
    assert asked_for(secure) == DELETE
    assert secure.state(ZONE).is_waiting and len(secure.alarms.texts()) == 1
    del secure.parents[ZONE]
    secure.wait(60)
    assert not secure.state(ZONE).is_waiting and not secure.alarms.texts()
    secure.wait(DAY_S)
    secure.do(f"DNSSEC {ZONE} off")  # Saying it again is no short cut.
    assert secure.state(ZONE).is_ending
    secure.wait(MARGIN_S)
    assert not secure.state(ZONE).ds and not secure.rdatas(ZONE, "DNSKEY")


@pytest.mark.parametrize("is_back", [True, False], ids=["one server has it", "no answer"])
def test_the_signatures_stay_unless_the_ds_is_still_known_to_be_gone(secure, is_back):
    secure.do(f"DNSSEC {ZONE} off")
    before = secure.parents.pop(ZONE)
    secure.wait(60)
    secure.parents[ZONE] = ParentDs(before.records) if is_back else ParentDs(problem="timeout")
    secure.wait(2 * DAY_S)
    secure.wait(2 * DAY_S)
    assert secure.state(ZONE).is_ending and secure.alarms.texts()
    del secure.parents[ZONE]
    secure.wait(60)
    assert secure.state(ZONE).is_ending == is_back


def test_on_cancels_the_end_and_a_rollover_does_not(secure):
    before = asked_for(secure)
    secure.do(f"DNSSEC {ZONE} off")
    assert secure.say(f"DNSSEC {ZONE} roll").exit_status != 0
    secure.do(f"DNSSEC {ZONE} on")
    del secure.parents[ZONE]
    secure.wait(60)
    secure.wait(2 * DAY_S)
    assert asked_for(secure) == before


def test_off_is_at_once_without_a_delegation_and_refused_if_that_is_not_known(node):
    node.parents[ZONE] = ParentDs(problem="timeout")
    assert node.say(f"DNSSEC {ZONE} off").exit_status != 0
    node.parents[ZONE] = ParentDs(is_past_known=True)
    node.do(f"DNSSEC {ZONE} off")
    assert not node.state(ZONE).ds


@pytest.mark.parametrize("age_s", [0, DAY_S], ids=["just signed", "signed long ago"])
@pytest.mark.parametrize("orders", [("off",), ("off", "off"), ("off", "on", "off")], ids=" ".join)
def test_off_waits_for_a_ds_that_may_have_been_removed_unseen(node, age_s, orders):
    node.wait(age_s)
    node.do(*(f"DNSSEC {ZONE} {order}" for order in orders))
    assert not node.state(ZONE).is_waiting
    node.wait(DAY_S)
    node.restart_tasks()
    node.wait(FORMER_TTL_S - DAY_S)
    assert asked_for(node) == DELETE and not node.alarms.texts()
    node.wait(MARGIN_S)
    assert not node.rdatas(ZONE, "DNSKEY")


def test_a_cancelled_off_is_no_short_cut_to_the_first_ds(node):
    node.do(f"DNSSEC {ZONE} off", f"DNSSEC {ZONE} on")
    node.wait(LONGEST_S)
    assert asked_for(node) == []
    node.wait(FORMER_TTL_S)
    assert asked_for(node) not in ([], DELETE)


def roll_until_the_parent_is_asked(node):
    node.do(f"DNSSEC {ZONE} roll")
    while not node.state(ZONE).is_waiting:
        node.wait(HOUR_S)


def test_the_old_key_stays_for_the_ttl_of_the_old_ds(secure):
    roll_until_the_parent_is_asked(secure)
    secure.publish_ds(ZONE, 300)
    secure.wait(60)
    secure.wait(DAY_S)
    assert len(secure.rdatas(ZONE, "DNSKEY")) == 2
    secure.wait(MARGIN_S)
    assert len(secure.rdatas(ZONE, "DNSKEY")) == 1


def test_a_rollover_raises_no_alarm_after_the_signatures_have_ended(secure):
    roll_until_the_parent_is_asked(secure)
    secure.do(f"DNSSEC {ZONE} off force")
    secure.wait(2 * DAY_S)
    assert not secure.alarms.texts()


@pytest.mark.needs(*VERIFIERS)
def test_other_programs_accept_the_zone_in_each_state(node):
    node.do(f"REPLACE: {ZONE} 60 NS ns.other.example.")
    node.verify(ZONE)
    node.wait(DAY_S)
    node.verify(ZONE)
    node.publish_ds(ZONE)
    node.do(f"DNSSEC {ZONE} off")
    node.verify(ZONE)


def test_a_question_for_the_ds_record_of_a_zone_names_the_command_that_prints_it(node):
    assert f"DNSSEC {ZONE}." in node.say(f"show ds {ZONE}").lines[0]
