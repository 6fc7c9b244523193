"""Notices of new versions: from whom they are taken, and what a flood of them comes to."""

import json
import shutil

import pytest

from dns_node.features.transfers.processes.incoming_notify import NotifyReceiver
from dns_node.features.transfers.processes.zone_tables import NOTIFIED, STATES, ZoneTable
from dns_node.service.access.rules import parse_rule
from dns_node.service.requests.request import Actor
from dns_node.transfers.secondary_zone_state import CopyState, compose_state
from dns_node.wire.codes import NOERROR, NOTAUTH, REFUSED
from dns_node.wire.names import parse_name
from tests.integrations.test_refused_changes import run
from tests.interfaces.fake_node import FakeNode
from tests.worlds import WORLD

ZONE = parse_name("example.")
PRIMARY = "192.0.2.1"
RULE = parse_rule("allow notify on example from 192.0.2.9")
FROM_PRIMARY = Actor("dns", PRIMARY, (), PRIMARY)


def list_zones(node, *names, **more):
    entries = [{"zone": name, "primaries": [PRIMARY], "key": "ns1", **more} for name in names]
    run(node, f"SETTINGS transfers.secondaries {json.dumps(entries)}")


@pytest.fixture
def node(tmp_path):
    made = FakeNode(tmp_path)
    yield made
    made.close()


@pytest.fixture
def intake(node, tmp_path):
    list_zones(node, "example")
    return NotifyReceiver(tmp_path, node.store, WORLD.clock)


def notified(folder):
    """Return what a new copying process finds."""
    return [(apex, sender.decode()) for _, apex, sender in ZoneTable(folder, NOTIFIED).rows()]


@pytest.mark.parametrize(
    ("zone", "actor", "rcode"),
    [
        (ZONE, Actor("dns", PRIMARY, (), PRIMARY), NOERROR),
        (ZONE, Actor("dns", "ns1", (), "192.0.2.7", "id"), NOERROR),
        (ZONE, Actor("dns", "192.0.2.9", (RULE,), "192.0.2.9"), NOERROR),
        (ZONE, Actor("dns", "ns1", (), "192.0.2.7"), REFUSED),
        (ZONE, Actor("dns", "192.0.2.7", (RULE,), "192.0.2.7"), REFUSED),
        (parse_name("other."), Actor("dns", PRIMARY, (), PRIMARY), NOTAUTH),
    ],
    ids=["a primary", "its key", "a rule", "only the name of the key", "a stranger", "no copy"],
)
def test_notices_are_taken_from_primaries_and_from_who_may(intake, zone, actor, rcode):
    assert intake.take(zone, actor).rcode == rcode


def test_a_flood_of_notices_is_remembered_once_and_that_of_a_stranger_never(intake, tmp_path):
    for _ in range(1000):
        intake.take(ZONE, FROM_PRIMARY)
        intake.take(ZONE, Actor("dns", "192.0.2.7", (), "192.0.2.7"))
    assert notified(tmp_path) == [(ZONE, PRIMARY)]


def test_a_burst_is_remembered_although_no_other_process_runs(intake, node, tmp_path):
    zones = [parse_name(f"z{n}.example.") for n in range(3000)]
    list_zones(node, *(f"z{n}.example" for n in range(3000)))
    assert {intake.take(zone, FROM_PRIMARY).rcode for zone in zones} == {NOERROR}
    assert notified(tmp_path) == [(zone, PRIMARY) for zone in zones]


def test_a_notice_during_a_check_outlasts_that_check(intake, tmp_path):
    table = ZoneTable(tmp_path, NOTIFIED)
    intake.take(ZONE, FROM_PRIMARY)
    ((number, *_),) = table.rows()
    intake.take(ZONE, FROM_PRIMARY)
    table.remove([ZONE], number)
    assert notified(tmp_path) == [(ZONE, PRIMARY)]


def test_a_damaged_table_is_replaced_and_no_notice_is_acknowledged_in_vain(intake, tmp_path):
    (tmp_path / "copies").mkdir(exist_ok=True)
    (tmp_path / "copies" / f"{NOTIFIED}.db").write_bytes(b"damaged" * 1000)
    with pytest.raises(OSError, match=NOTIFIED):
        intake.take(ZONE, FROM_PRIMARY)
    assert intake.take(ZONE, FROM_PRIMARY).rcode == NOERROR
    assert notified(tmp_path) == [(ZONE, PRIMARY)]


def test_no_notice_is_lost_after_the_tables_were_deleted(intake, tmp_path):
    intake.take(ZONE, FROM_PRIMARY)
    shutil.rmtree(tmp_path / "copies")
    assert intake.take(ZONE, FROM_PRIMARY).rcode == NOERROR
    assert notified(tmp_path) == [(ZONE, PRIMARY)]


def test_a_member_of_a_catalog_can_be_notified_before_its_first_transfer(intake, node, tmp_path):
    list_zones(node, "catalog.invalid", catalog=True)
    assert intake.take(ZONE, FROM_PRIMARY).rcode == NOTAUTH
    state = CopyState("example.", catalog="catalog.invalid.")
    ZoneTable(tmp_path, STATES).put({ZONE: compose_state(state)})
    assert intake.take(ZONE, FROM_PRIMARY).rcode == NOERROR
