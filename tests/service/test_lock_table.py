"""The leader's locks: exclusive, fair between accounts, and never held for ever."""

import pytest
from twisted.internet.defer import ensureDeferred
from twisted.internet.task import Clock

from dns_node.service.changes.lock_table import CHECK_S, HOLD_S_MAX, LEASE_S, WAIT_S_MAX, LockTable
from dns_node.service.requests.resources import Resource


class Locks:
    def __init__(self):
        self.clock = Clock()
        self.table = LockTable(self.clock)
        self.granted, self.refused = [], []

    def ask(self, key, zones, actor="anna", is_shared=False):
        resources = frozenset(Resource.zone(zone.encode()) for zone in zones)
        asked = ensureDeferred(self.table.acquire(key, actor, resources, is_shared=is_shared))
        asked.addCallback(lambda is_held: (self.granted if is_held else self.refused).append(key))
        return asked

    def wait(self, seconds, renewed=()):
        for _ in range(round(seconds / CHECK_S)):
            self.table.renew(renewed)
            self.clock.advance(CHECK_S)


@pytest.fixture
def locks():
    return Locks()


def test_only_requests_for_the_same_zone_wait(locks):
    for key, zones in enumerate(["ab", "bc", "d"]):
        locks.ask(key, zones)
    assert locks.granted == [0, 2]
    locks.table.release(0)
    assert locks.granted == [0, 2, 1]


def test_an_account_with_many_requests_does_not_go_twice_in_a_row(locks):
    for key in range(5):
        locks.ask(key, "a", "busy")
    locks.ask("other", "a", "other")
    locks.table.release(0)
    assert locks.granted == [0, "other"]


def test_small_changes_go_together_and_before_the_next_large_one(locks):
    locks.ask("large", "a")
    locks.ask("next", "a", "other")
    locks.ask(1, "a", is_shared=True)
    locks.ask(2, "a", is_shared=True)
    locks.table.release("large")
    assert (locks.granted, locks.table.locked) == (["large", 1, 2], frozenset())
    locks.table.release(1)
    locks.table.release(2)
    assert locks.granted[-1] == "next"


def test_the_lock_of_a_node_that_has_gone_ends_with_its_lease(locks):
    locks.ask("gone", "a")
    locks.ask("alive", "a")
    locks.wait(LEASE_S - CHECK_S, ["alive"])
    assert locks.granted == ["gone"]
    locks.wait(CHECK_S, ["alive"])
    assert locks.granted == ["gone", "alive"]


def test_renewing_neither_holds_nor_waits_for_ever(locks):
    for key in range(3):
        locks.ask(key, "a")
    locks.wait(HOLD_S_MAX - CHECK_S, range(3))
    assert locks.granted == [0]
    locks.wait(WAIT_S_MAX - HOLD_S_MAX + CHECK_S, range(3))
    assert (locks.granted, locks.refused) == ([0, 1], [2])


def test_a_long_queue_of_requests_that_release_at_once_leaves_nothing_behind(locks):
    locks.ask("first", "a")
    for key in range(400):
        locks.ask(key, "a", str(key)).addCallback(lambda _, key=key: locks.table.release(key))
    locks.table.release("first")
    assert locks.granted == ["first", *range(400)]
    assert (locks.table.locked, locks.clock.getDelayedCalls()) == (frozenset(), [])
