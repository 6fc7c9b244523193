"""A task gets every zone that has changed, and no others unless it has lost track."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.service.changed_zones import ChangedZones
from dns_node.system.due_times import DueTimes
from dns_node.wire.names import name_text, parse_name
from tests.service.signed_node import SignedNode

ZONES = [f"z{number}.example." for number in range(7)]


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = SignedNode(tmp_path, monkeypatch)
    made.do(*(f"ADD: www.{zone} A 192.0.2.1" for zone in ZONES))
    yield made
    made.close()


def step(node, changes, count=3):
    with node.store.snapshot() as snapshot:
        found = changes.next_zones(snapshot, count)
    return {name_text(apex): is_changed for apex, is_changed in found.items()}


def drain(node, changes):
    found = {}
    while True:
        found |= step(node, changes)
        changes.finish()
        if not changes.has_more:
            return found


def test_a_new_task_compares_all_zones_and_those_that_it_knew(node):
    changes = ChangedZones(lambda: [parse_name("gone.example."), parse_name(ZONES[0])])
    assert drain(node, changes) == dict.fromkeys([*ZONES, "gone.example."], False)
    assert drain(node, changes) == {}


@pytest.mark.parametrize(
    "line",
    [
        "ADD: db.z3.example A 192.0.2.2",
        "ZONE remove z3.example",
        "ZONE suspend z3.example",
        "DNSSEC z3.example on",
    ],
)
def test_a_change_and_its_undo_concern_only_their_zone(node, line):
    drain(node, changes := ChangedZones())
    node.do(line)
    assert drain(node, changes) == {"z3.example.": True}
    if not line.startswith("DNSSEC"):
        node.do("UNDO")
        assert drain(node, changes) == {"z3.example.": True}


def test_zones_are_offered_until_the_task_has_finished_them(node):
    drain(node, changes := ChangedZones())
    node.do("ADD: db.z1.example A 192.0.2.2")
    assert step(node, changes) == {"z1.example.": True}
    node.do("ADD: db.z1.example A 192.0.2.3")
    assert step(node, changes) == {"z1.example.": True}
    changes.finish()
    assert drain(node, changes) == {"z1.example.": True}


def test_a_change_does_not_wait_for_a_comparison(node):
    step(node, changes := ChangedZones(), 1)
    changes.finish()
    node.do("ADD: db.z6.example A 192.0.2.2")
    assert step(node, changes, 1) == {"z6.example.": True, "z1.example.": False}


def test_a_store_that_went_back_is_compared(node):
    assert drain(node, ChangedZones(revision=10**6)) == dict.fromkeys(ZONES, False)


@given(st.lists(st.tuples(st.integers(0, 5), st.none() | st.integers(0, 9)), max_size=300))
def test_each_item_is_due_once_at_its_last_time(steps):
    times, expected = DueTimes(), {}
    for item, due_s in steps:
        if due_s is None:
            times.discard(item)
            expected.pop(item, None)
        else:
            times.schedule(item, due_s)
            expected[item] = due_s
    for now_s in range(10):
        assert sorted(times.take(now_s, 9)) == sorted(i for i in expected if expected[i] == now_s)
    assert not times


def test_a_task_gets_changed_records_only_of_the_zones_that_it_asks_for(node):
    drain(node, changes := ChangedZones(needs_records={parse_name("z1.example.")}.__contains__))
    node.do("ADD: db.z1.example A 192.0.2.2", "ADD: db.z2.example A 192.0.2.2")
    node.do("ZONE suspend z3.example")
    assert drain(node, changes) == {"z1.example.": True, "z3.example.": True}
