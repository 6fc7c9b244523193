"""The background work on signed zones follows changes and due times, not the number of zones."""

import asyncio
import sys
from contextlib import closing

import pytest
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.operations.zones import PutSigned
from dns_node.features.dnssec.rollovers import FIRST_PAUSE_S, LOOKUPS_MAX
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.service.changed_zones import ZONES_AT_ONCE
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.signing.zone_signing import open_keys, put_keys
from dns_node.wire.names import parse_name
from tests.features.dnssec.test_parent_checks import WRONG, pass_seconds
from tests.service.background import run_tasks, runners_of
from tests.service.signed_node import DAY_S, SignedNode
from tests.work import count_calls
from tests.worlds import InlineReactor

HOST = "host.example"


class Parents(dict):
    """The replies of the parents, and the zones for which they were *asked*."""

    def __init__(self):
        super().__init__()
        self.asked = []

    def get(self, zone, default):
        self.asked.append(zone)
        return super().get(zone, default)


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(SignedNode(tmp_path, monkeypatch)) as made:
        made.parents = Parents()
        yield made


def sign(node, zones, server="ns.other.example"):
    for zone in zones:
        node.do(f"ADD: {zone} 60 TXT x", f"REPLACE: {zone} 60 NS {server}.", f"DNSSEC {zone} on")


def settle(node, seconds=0):
    node.wait(seconds)
    for _ in range(3):
        run_tasks(node, ValidityCheck)


def numbered(numbers, parent="example"):
    return [f"z{number}.{parent}" for number in numbers]


@pytest.mark.parametrize(
    "lines",
    [
        [],
        ["ADD: new{}.example TXT x"],
        ["ADD: new{}.z0.example A 192.0.2.1"],
        ["ADD: new{}.example TXT x", "DNSSEC new{}.example on"],
    ],
    ids=["nothing", "a new zone", "a change in a signed zone", "a new signed zone"],
)
def test_the_work_that_follows_is_the_same_with_ten_times_the_zones(node, lines):
    def calls(numbers):
        sign(node, numbered(numbers), f"ns.{HOST}")
        settle(node)
        settle(node, DAY_S)
        pass_seconds(node, 120)
        settle(node)
        assert node.rdatas(f"_dsboot.z{numbers[-1]}.example._signal.ns.{HOST}", "CDS")
        for line in lines:
            node.do(line.format(len(numbers)))
        return count_calls(lambda: settle(node, 5))

    node.do(f"ADD: ns.{HOST} 60 A 192.0.2.1", f"DNSSEC {HOST} on")
    assert calls(range(4)) * 1.2 > calls(range(4, 40))


def test_signals_follow_a_host_that_is_signed_later(node):
    zones = numbered(range(120))
    node.do(f"ADD: ns.{HOST} 60 A 192.0.2.1")
    sign(node, zones, f"ns.{HOST}")
    node.wait(DAY_S)
    node.do(f"DNSSEC {HOST} on")
    node.wait()
    assert all(node.rdatas(f"_dsboot.{zone}._signal.ns.{HOST}", "CDS") for zone in zones)


def test_a_new_leader_removes_the_signal_of_a_zone_that_is_gone(node):
    signal = f"_dsboot.a.example._signal.ns.{HOST}"
    node.do(f"ADD: ns.{HOST} 60 A 192.0.2.1", f"DNSSEC {HOST} on")
    sign(node, ["a.example"], f"ns.{HOST}")
    node.wait(DAY_S)
    assert node.rdatas(signal, "CDS")
    node.do("DROP a.example force")
    node.restart_tasks()
    node.wait()
    assert not node.rdatas(signal, "CDS")


def test_a_new_leader_begins_with_the_most_urgent_zone_even_if_it_is_the_last(node):
    sign(node, ["zz.example"])
    node.now_s += 3 * DAY_S
    sign(node, numbered(range(ZONES_AT_ONCE + 10)))
    before = len(node.replica.commands)
    node.restart_tasks()
    node.wait(8 * DAY_S)
    first = next(o for o in node.replica.commands[before].operations if isinstance(o, PutSigned))
    assert first.apex == parse_name("zz.example")


def test_keys_that_are_only_encrypted_again_cause_no_lookup(node):
    apex, keys = parse_name("a.example"), node.store.keys()
    sign(node, ["a.example"])
    node.wait(DAY_S)
    node.do("DNSSEC a.example roll")
    for _ in range(3):
        node.wait(DAY_S)
    assert "a.example" in node.parents.asked
    node.parents.asked.clear()
    snapshot = node.store.shared_snapshot()
    asyncio.run(
        node.apply(put_keys(snapshot, apex, open_keys(snapshot, apex, keys), keys, node.rng))
    )
    node.wait(5)
    assert not node.parents.asked


def test_a_dead_parent_is_not_asked_for_each_of_its_zones(node):
    dead = numbered(range(5 * LOOKUPS_MAX), "dead")
    sign(node, [*dead, "a.example"])
    node.wait(DAY_S)
    node.parents.update(dict.fromkeys(dead, ParentDs(problem="timeout")) | {"a.example": WRONG})
    node.parents.asked.clear()
    node.restart_tasks()
    pass_seconds(node, FIRST_PAUSE_S + 40)
    assert node.alarms.is_on("rollover a.example.")
    assert len(set(node.parents.asked).intersection(dead)) == LOOKUPS_MAX
    node.parents.update(dict.fromkeys(dead, WRONG))
    pass_seconds(node, 300)
    assert all(f"{zone}." in " ".join(node.alarms.texts()) for zone in dead)


class TurnCounter(InlineReactor):
    """Counts the calls that the reactor's thread makes before it can serve others again."""

    def __init__(self):
        super().__init__()
        self.calls = self.longest = 0

    def count(self, frame, event, argument):
        self.calls += 1

    def end_turn(self):
        self.calls, self.longest = 0, max(self.longest, self.calls)

    def callInThreadWithCallback(self, on_result, work, *arguments, **named):  # noqa: N802
        self.end_turn()
        result = work(*arguments, **named)
        self.calls = 0
        on_result(True, result)


def test_a_new_leader_with_many_unsigned_zones_goes_on_serving_others(tmp_path, monkeypatch):
    def longest_turn(numbers):
        for zone in numbered(numbers):
            node.do(f"ADD: {zone} 60 TXT x")
        node.restart_tasks()
        reactor.calls = reactor.longest = 0
        for runner in runners_of(node, *node.tasks):
            sys.setprofile(reactor.count)
            ensureDeferred(runner.run_once())
            sys.setprofile(None)
            reactor.end_turn()
        return reactor.longest

    reactor = TurnCounter()
    with closing(SignedNode(tmp_path, monkeypatch, reactor=reactor)) as node:
        few = longest_turn(range(ZONES_AT_ONCE))
        assert longest_turn(range(ZONES_AT_ONCE, 3 * ZONES_AT_ONCE)) < 1.5 * few
