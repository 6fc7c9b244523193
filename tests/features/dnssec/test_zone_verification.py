"""The verification of zones that take many steps, and that change meanwhile."""

import asyncio
from contextlib import closing
from functools import cache
from itertools import cycle, islice

import pytest

from dns_node.cluster.operations.zones import PutSigned
from dns_node.dns.dnssec.signing import Signer, pair_of
from dns_node.dns.dnssec.validity import Lifetime, SigningTime
from dns_node.features.dnssec.validity_watch import (
    RESERVE_S_MAX,
    UPDATE_S,
    ValidityWatch,
    WorkBudget,
)
from dns_node.service.signing.zone_signing import next_soa
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import SOA, A
from tests.resolver.signed_zone import SignedZone
from tests.resolver.signing import DAY_S, NOW_S, key
from tests.service.signed_node import SignedNode

ZONE = "example."
KEY = key(15, "verification", 257)
NAMES = 60
NAME_S = 0.005
APEX, LAST = parse_name(ZONE), parse_name(f"zzz.{ZONE}")


@cache
def version(denial, extra=""):
    """Return the nodes of a zone. With an *extra* name, only the affected signatures differ."""
    names = [*(f"h{number}" for number in range(NAMES)), "zzz", *extra.split()]
    lines = "\n".join(f"{name} A 192.0.2.1" for name in names)
    return SignedZone(ZONE, lines, denial, ksks=(KEY,), zsks=(KEY,)).nodes


def unsigned_last(nodes):
    return nodes | {LAST: nodes[LAST] | {A: nodes[LAST][A].with_signatures(())}}


class SlowNode(SignedNode):
    """A node whose processor time advances by `NAME_S` whenever the watch reads it."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.now_s, self.spent_s = int(NOW_S), 0.0
        self.watch = ValidityWatch(self.alarms, self._processor_s)

    def _processor_s(self):
        self.spent_s += NAME_S
        return self.spent_s

    def edit(self, nodes):
        """Change the zone to *nodes*, as an incremental transfer does."""
        old = self.nodes(ZONE)
        changed = {o: nodes.get(o, {}) for o in old | nodes if old.get(o) != nodes.get(o)}
        now, soa = SigningTime.at(self.now_s * 1000), next_soa(old[APEX][SOA])
        signer = Signer(APEX, [pair_of(KEY.private)], now, Lifetime(9 * DAY_S, DAY_S))
        changed[APEX] = nodes[APEX] | {SOA: soa.with_signatures(signer.sign(APEX, soa, ()))}
        assert asyncio.run(self.apply(PutSigned.of(APEX, changed))).changed

    def replace(self, nodes):
        self.do(f"ZONE delete {ZONE} force")
        self.load(ZONE, nodes)

    def run(self, seconds=1, steps_max=10_000):
        """Run the watch as the scheduler does, and return the number of its steps."""
        steps = 0
        for _ in range(seconds):
            self.now_s += 1
            for _ in range(steps_max):
                steps += 1
                with self.store.snapshot() as snapshot:
                    self.watch.look(snapshot, self.now_s, {})
                if not self.watch.is_behind:
                    break
        return steps


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(SlowNode(tmp_path, monkeypatch)) as made:
        yield made


def test_a_new_zone_is_verified_in_short_steps_without_pauses(node):
    node.load(ZONE, unsigned_last(version("nsec")))
    assert node.run() > NAMES and node.alarms.texts()


@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
def test_a_zone_that_keeps_changing_gets_little_time_and_no_alarm(node, denial):
    node.load(ZONE, version(denial))
    node.run()
    for extra in islice(cycle(("a.b", "h3x y", "")), 120):
        node.edit(version(denial, extra))
        assert node.run() < NAMES / 5 and not node.alarms.texts()


@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
@pytest.mark.parametrize("damage", [unsigned_last, lambda nodes: nodes | {LAST: {}}])
def test_a_wrong_edit_and_its_repair_do_not_wait_for_the_slow_pass(node, denial, damage):
    node.load(ZONE, version(denial))
    node.run()
    node.edit(damage(version(denial)))
    node.run(2)
    assert node.alarms.texts()
    node.edit(version(denial))
    node.run()
    assert not node.alarms.texts()


@pytest.mark.parametrize("change", [SlowNode.edit, SlowNode.replace])
@pytest.mark.parametrize("is_removed", [False, True])
def test_constant_changes_neither_hide_a_fault_nor_end_its_alarm(node, change, is_removed):
    versions = [unsigned_last(version("nsec3", extra)) for extra in ("a.b", "")]
    for nodes in versions if is_removed else ():
        del nodes[LAST]
    node.load(ZONE, versions[-1])
    seen = []
    for nodes in islice(cycle(versions), 2 * UPDATE_S + 4):
        change(node, nodes)
        node.run(steps_max=NAMES * 2 // 3)
        seen.append(bool(node.alarms.texts()))
    assert seen[-1] and seen == sorted(seen)


@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
def test_names_that_come_and_go_during_a_pass_raise_no_alarm(node, denial):
    node.load(ZONE, version(denial))
    for extra in ("a b c x y z", ""):
        node.run(steps_max=NAMES // 2)
        node.edit(version(denial, extra))
        while node.watch.is_reading:
            node.now_s += UPDATE_S
            node.run(steps_max=10)
            assert not node.alarms.texts()
        node.edit(version(denial, extra))


def test_urgent_work_goes_on_with_a_small_share_when_the_reserve_is_used_up():
    budget, spent_s = WorkBudget(), 0.0
    for now_s in range(1000):
        budget.refill(now_s)
        while budget.allows(is_urgent=True):
            budget.spend(0.1, is_urgent=True)
            spent_s += 0.1
    assert spent_s - RESERVE_S_MAX == pytest.approx(50, abs=1)
