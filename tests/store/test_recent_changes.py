"""`last_change` moves with every change that concerns its caller, and ignores plain ones."""

import pytest

from dns_node.store.history import HistoryRow, RRsetDiff, ZoneDiff
from dns_node.store.recent_changes import ZONES_MAX, RecentChanges
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.service.signed_node import SignedNode

PLAIN = (
    "ADD: db.shop.example A 192.0.2.2",
    "REPLACE: db.shop.example TXT text",
    "REMOVE: db.shop.example A",
    "UNDO",
)
STRUCTURAL = (
    "ADD: www.other.example A 192.0.2.1",
    "ADD: lab.shop.example NS ns.example.net.",
    f"ADD: lab.shop.example DS 1 13 2 {'ab' * 32}",
    "ADD: old.shop.example DNAME example.net.",
    "ADD: shop.example ALIAS example.net.",
    "POOL add pool.shop.example 192.0.2.1 192.0.2.2",
    "VIEW add office 10.0.0.0/8",
    "ACCOUNT ann administrator",
    "DNSSEC shop.example on",
)


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = SignedNode(tmp_path, monkeypatch)
    made.do("ADD: www.shop.example A 192.0.2.1")
    yield made
    made.close()


def is_noticed(node, line, zone=None):
    is_watched = zone and parse_name(zone).__eq__
    with node.store.snapshot() as earlier:
        before = earlier.last_change(is_watched)
        node.do(line)
        # Work on the earlier snapshot must not pass for work on the later one.
        assert earlier.last_change(is_watched) <= earlier.revision()
    with node.store.snapshot() as later:
        return later.last_change(is_watched) != before


def test_structural_changes_concern_everybody(node):
    assert [line for line in STRUCTURAL if not is_noticed(node, line)] == []


@pytest.mark.parametrize("is_signed", [False, True])
@pytest.mark.parametrize("zone", [None, "other.example.", "shop.example."])
def test_plain_changes_concern_only_the_watchers_of_their_zone(node, zone, is_signed):
    if is_signed:
        assert is_noticed(node, "DNSSEC shop.example on")
    assert {is_noticed(node, line, zone) for line in PLAIN} == {zone == "shop.example."}


def noted(*revisions):
    """Return the record of plain changes, each in a zone that is named after its revision."""
    changes = RecentChanges()
    for revision in revisions:
        zone = ZoneDiff(b"%d" % revision, 1, 2, 1, 1, (RRsetDiff(b"", A, None, None),))
        changes.note(HistoryRow(revision, 0, "", "", "", (zone,)))
    return changes


def test_revisions_that_this_process_has_not_written_count_as_structural():
    assert noted().last(7) == 7
    assert noted(1, 2).last(3) == 3
    assert noted(1, 2, 4, 5).last(5) >= 3


def test_a_change_of_a_watched_zone_is_noticed_after_changes_of_many_others():
    changes = noted(*range(1, 3 * ZONES_MAX))
    assert changes.last(3 * ZONES_MAX - 1, b"5".__eq__) >= 5
    assert changes.last(3 * ZONES_MAX - 1) == 1
