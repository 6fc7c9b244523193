"""The DS records of a managed delegation follow the child's keys, each step at a safe time."""

import dns.dnssec
import dns.rdata
import pytest

from dns_node.features.zone_files import import_plan
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.keys.zone_keys import MARGIN_S
from dns_node.wire.rdata import parse_rdata
from dns_node.wire.rrtypes import DS
from tests.features.delegations.conftest import CHILD, PARENT, SERVER, VIEWS
from tests.interfaces.http.conftest import Client
from tests.service.signed_node import DAY_S, HOUR_S, VERIFIERS, SignedNode

FOREIGN = f"1 13 2 {'ab' * 32}"
STEP_S = MARGIN_S


@pytest.fixture
def early(node):
    """A signed parent, and a child that has just been signed. No name server can be asked."""
    node.do(f"DELEGATE {CHILD}", f"DNSSEC {PARENT} on", f"DNSSEC {CHILD} on")
    node.parents[CHILD] = ParentDs(problem="timeout")
    return node


@pytest.fixture
def secure(early):
    """The same when the parent has the DS record."""
    early.wait(DAY_S)
    return early


def ds(node):
    return node.records(PARENT, CHILD, "DS")


def dnskeys(node):
    return node.records(CHILD, CHILD, "DNSKEY")


def ds_of(dnskey, digest="SHA256"):
    key = dns.rdata.from_text("IN", "DNSKEY", dnskey)
    return dns.dnssec.make_ds(f"{CHILD}.", key, digest).to_text(chunksize=0)


def run(node, seconds):
    """Let *seconds* pass in steps; return the time, DS records and DNSKEY records after each."""
    seen = [(node.now_s, ds(node), dnskeys(node))]
    for _ in range(seconds // STEP_S):
        node.wait(STEP_S)
        seen.append((node.now_s, ds(node), dnskeys(node)))
    return seen


def assert_never_bogus(seen, ds_ttl_s=HOUR_S):
    """Assert that all DS and DNSKEY records that a cache can hold together fit each other."""
    for ds_s, records, _ in seen:
        for key_s, _, keys in seen:
            if records and ds_s - HOUR_S <= key_s <= ds_s + ds_ttl_s:
                assert set(records) & set(map(ds_of, keys)), (ds_s, key_s)


@pytest.mark.needs(*VERIFIERS)
@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
@pytest.mark.parametrize(
    "earlier",
    [(), (f"DNSSEC {CHILD} on ED25519",), (f"DELEGATE {CHILD}", f"DROP {CHILD}")],
    ids=["new", "awaited", "deleted"],
)
def test_a_zone_that_is_split_off_a_signed_zone_is_secure_at_once(node, denial, earlier):
    node.do(f"DNSSEC {PARENT} on", f"DNSSEC {PARENT} {denial}", *earlier)
    node.do(f"ADD: www.{CHILD} A 192.0.2.1", f"DELEGATE {CHILD}")
    first = ds(node)
    assert first == [ds_of(*dnskeys(node))]
    assert node.state(CHILD).is_hashed == (denial == "nsec3")
    node.verify(PARENT)
    node.verify(CHILD)
    node.do(f"DNSSEC {CHILD} on", f"ADD: new.{CHILD} A 192.0.2.1")
    node.wait(DAY_S)
    assert ds(node) == first and not node.alarms.texts()


def test_a_large_upload_below_a_signed_zone_is_signed_afterwards(node, monkeypatch):
    monkeypatch.setattr(import_plan, "STAGED_NAMES_MIN", 1)
    node.do(f"DNSSEC {PARENT} on")
    file = f"@ 60 SOA {SERVER} h 1 60 60 60 60\n@ 60 NS {SERVER}\n"
    zone = {"name": CHILD, "delegate": True, "file": file}
    assert Client(node, "allow all").ask("POST", "/v1/zones", zone)[0] == 200
    assert not ds(node)
    node.wait()
    node.wait(DAY_S)
    assert ds(node) == [ds_of(*dnskeys(node))]


def test_a_child_that_never_had_a_ds_record_here_is_unsigned_at_once(early):
    early.do(f"DNSSEC {CHILD} off")
    assert not dnskeys(early)


def test_the_first_ds_record_waits_until_no_cache_has_unsigned_answers(early):
    early.wait(HOUR_S)
    early.do(f"DELEGATE {CHILD}")
    assert not ds(early)
    early.wait(MARGIN_S)
    assert ds(early) == [ds_of(*dnskeys(early))]


@pytest.mark.parametrize("how", ["", "ED25519 separate"])
@pytest.mark.long
def test_a_rollover_needs_nobody_and_no_cache_sees_a_broken_chain(secure, how):
    client, before = Client(secure, "allow all"), ds(secure)
    secure.do(f"REPLACE: {CHILD} {2 * HOUR_S} DS {before[0]}", f"DNSSEC {CHILD} roll {how}")
    seen = []
    for _ in range(6 * HOUR_S // STEP_S):
        seen += run(secure, STEP_S)[1:]
        state = client.ask("GET", f"/v1/zones/{CHILD}/dnssec")[1]
        assert not state["waiting"] and state["parent"] == f"{PARENT}."
    assert_never_bogus(seen, 2 * HOUR_S)
    assert state["step"] is None and [state["ds"].split(" DS ")[1]] == ds(secure) != before
    assert not secure.alarms.by_subject()


def test_off_removes_the_ds_record_first_even_after_a_cancelled_off(secure):
    seen = run(secure, STEP_S)
    secure.do(f"DNSSEC {CHILD} off")
    secure.wait()
    assert not ds(secure)
    secure.do(f"DNSSEC {CHILD} on", f"DNSSEC {CHILD} off")
    assert_never_bogus(seen + run(secure, 2 * HOUR_S))
    assert not dnskeys(secure) and not ds(secure)


def test_no_shortcut_is_offered_while_the_parent_here_has_the_ds_record(secure):
    lines = secure.do(f"DNSSEC {CHILD} off")
    assert lines and not any("off force" in line for line in lines)


@pytest.mark.parametrize("then", [(), (f"DNSSEC {CHILD} on ED25519",)])
def test_the_ds_record_does_not_outlive_a_key_that_is_removed_by_force(secure, then):
    secure.do(f"DNSSEC {CHILD} off force", *then)
    secure.wait()
    assert not ds(secure)


def test_the_old_key_stays_while_a_secondary_server_has_the_old_ds_record(secure):
    old = frozenset([parse_rdata(DS, *ds(secure))])
    secure.parents[CHILD] = ParentDs(old, old, HOUR_S)
    secure.do(f"DNSSEC {CHILD} roll")
    for _ in range(6):
        secure.wait(2 * HOUR_S)
    assert len(dnskeys(secure)) == 2
    del secure.parents[CHILD]
    for _ in range(3):
        secure.wait(2 * HOUR_S)
    assert ds(secure) == [ds_of(*dnskeys(secure))]


def test_a_ds_record_for_an_unknown_key_stays_and_is_named(secure):
    secure.do(f"ADD: {CHILD} DS {FOREIGN}", f"DNSSEC {CHILD} roll")
    for _ in range(4):
        secure.wait(2 * HOUR_S)
    assert FOREIGN in ds(secure) and FOREIGN in "".join(secure.do(f"DNSSEC {CHILD}"))
    secure.do(f"REMOVE: {CHILD} DS {FOREIGN}")
    for _ in range(3):
        secure.wait(2 * HOUR_S)
    assert ds(secure) == [ds_of(*dnskeys(secure))]


def test_an_unsigned_child_with_a_ds_record_raises_an_alarm(node):
    node.do(f"DELEGATE {CHILD}", f"ADD: {CHILD} DS {FOREIGN}")
    node.wait()
    assert ds(node) == [FOREIGN] and list(node.alarms.by_subject()) == [f"delegation {CHILD}."]


def test_a_ds_record_that_was_added_by_hand_for_our_key_is_taken_over(secure):
    by_hand = ds_of(*dnskeys(secure), "SHA384")
    secure.do(f"DELEGATE {CHILD} manual", f"REPLACE: {CHILD} DS {by_hand}", f"DELEGATE {CHILD}")
    secure.wait()
    assert ds(secure) == [by_hand]
    secure.do(f"DNSSEC {CHILD} roll")
    for _ in range(5):
        secure.wait(2 * HOUR_S)
    assert ds(secure) == [ds_of(*dnskeys(secure))]


def test_another_signer_gets_the_first_ds_record_and_its_removal_is_left_to_people(early):
    [other] = early.records(PARENT, PARENT, "DNSKEY")
    early.do(f"DNSSEC {CHILD} add-key {other}")
    early.wait(DAY_S)
    assert set(ds(early)) == set(map(ds_of, dnskeys(early))) and len(ds(early)) == 2
    early.do(f"REMOVE: {CHILD} DS {ds_of(other)}")
    early.wait()
    assert len(ds(early)) == 1


def test_removing_a_managed_ds_record_is_refused_until_the_delegation_is_manual(secure):
    assert secure.refuses(f"REMOVE: {CHILD} DS")
    assert secure.refuses(f"REPLACE: {CHILD} DS {FOREIGN}")
    secure.do(f"DELEGATE {CHILD} manual", f"REMOVE: {CHILD} DS")
    secure.wait(DAY_S)
    assert not ds(secure)


def test_a_child_that_became_private_gets_no_ds_record_in_its_public_parent(early):
    early.do(VIEWS % f'"{CHILD}"')
    early.wait(DAY_S)
    assert not ds(early) and list(early.alarms.by_subject()) == [f"delegation {CHILD}."]


def test_a_child_that_became_private_is_deleted_with_its_delegation(secure):
    secure.do(VIEWS % f'"{CHILD}"' + " force", f"ZONE remove {CHILD} force")
    assert not ds(secure) and not secure.records(PARENT, CHILD, "NS")


@pytest.mark.needs("dnssec-verify", "ldns-verify-zone", "kzonecheck")
def test_both_zones_pass_the_checks_of_other_programs(secure):
    secure.wait(DAY_S)  # The bootstrapping signal goes, which kzonecheck does not know.
    secure.verify(PARENT)
    secure.verify(CHILD)


def test_the_ds_records_of_several_children_are_added_in_one_change(node):
    children = [f"c{n}.{PARENT}" for n in range(3)]
    for child in children:
        node.do(f"DELEGATE {child}", f"DNSSEC {child} on")
    SignedNode.wait(node, DAY_S)
    before = node.revision()
    node.update_ds()
    assert all(node.records(PARENT, child, "DS") for child in children)
    assert node.revision() == before + 1


def test_a_rollback_of_the_parent_keeps_the_ds_record_of_the_current_key(early):
    without = early.revision()
    early.wait(DAY_S)
    with_old, old = early.revision(), ds(early)
    early.do(f"DNSSEC {CHILD} roll")
    for _ in range(4):
        early.wait(DAY_S // 2)
    current = ds(early)
    assert current and current != old
    for revision in (with_old, without):
        early.do(f"ADD: new.{PARENT} A 192.0.2.1", f"UNDO {PARENT} {revision}")
        assert ds(early) == current and not early.records(PARENT, f"new.{PARENT}", "A")


@pytest.mark.parametrize("zone", [CHILD, PARENT])
def test_a_restored_zone_has_its_managed_delegation_again(secure, zone):
    boss, before = Client(secure, "allow all"), secure.contents()
    secure.do(f"DROP {zone}")
    assert boss.ask("POST", f"/v1/zones/{zone}/restore")[0] == 200
    assert secure.contents() == before


def test_a_restore_leaves_a_newer_delegation_alone_and_warns(node):
    node.do(f"DELEGATE {CHILD}", f"DROP {CHILD}", f"ADD: {CHILD} NS ns.example.net.")
    assert "DELEGATE" in str(node.do(f"UNDO {CHILD} {node.revision() - 2}"))
    assert node.records(PARENT, CHILD, "NS") == ["ns.example.net."]
