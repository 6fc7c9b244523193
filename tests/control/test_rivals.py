"""Nodes take turns at a signed zone, however far from the leader they are."""

from collections import Counter
from itertools import count

import dns.update
import pytest
from dns_node.control.rivals import CLAIM_S, REMEMBERED_S, WAIT_S, Rivals
from msgspec import structs
from twisted.internet.defer import Deferred, ensureDeferred
from twisted.internet.task import Clock

from dns_node.cluster.operations.command import Applied, Collided, compose_entry, new_operation_id
from dns_node.cluster.operations.conditions import ZoneIs, find_collisions
from dns_node.cluster.operations.members import PutMember
from dns_node.cluster.operations.records import Add
from dns_node.control import replicated_store
from dns_node.control.answer import Done
from dns_node.control.request import Edits, Options
from dns_node.dns.wire.codes import NOERROR
from dns_node.dns.wire.messages import BULK_LIMITS, parse
from dns_node.dns.wire.names import name_text, parse_name
from dns_node.dns.wire.rrtypes import A
from dns_node.doors.dynamic_update import update
from dns_node.store.rows import Member
from tests.control.signed_node import SignedNode, other_node
from tests.doors.fake_node import ME

ZONE, OTHER_ZONE = "z.example", "other.example"
APEX = parse_name(ZONE)
STEP_S = 0.005


class Link:
    """The replica of the *node* that is *distance_s* away from the leader of *cluster*."""

    failure = ""

    def __init__(self, cluster, node, distance_s):
        self._cluster, self.node, self.distance_s = cluster, node, distance_s
        self.progress, self._waiting = cluster.node.replica.progress, {}
        self.is_dead = False

    def propose(self, command, deadline_s, *, is_new=False):
        if not self.is_dead:
            command = structs.replace(command, node=self.node)
            self._cluster.clock.callLater(self.distance_s, self._cluster.waiting.append, command)
        return self._waiting.setdefault(command.operation_id, Deferred())

    def tell(self, outcomes):
        for operation_id, outcome in outcomes:
            if operation_id in self._waiting:
                self._waiting.pop(operation_id).callback(outcome)
        self.on_outcomes(outcomes)


class Cluster:
    """Three write paths to the store of *node*; the leader applies what waits in each step."""

    def __init__(self, node, clock):
        self.node, self.clock, self.waiting, self.collisions = node, clock, [], 0
        self.links = [Link(self, str(n), away_s) for n, away_s in enumerate((0, 0.005, 0.04))]
        self.stores = [other_node(node, link) for link in self.links]
        self.answers, self._numbers, self._is_busy = Counter(), count(), True

    def step(self):
        self.clock.advance(STEP_S)
        entry, self.waiting[:] = list(self.waiting), []
        if entry:
            index = self.node.machine.applied()[0] + 1
            outcomes = self.node.machine.apply([(index, 1, compose_entry(entry))])
            self.collisions += sum(isinstance(outcome, Collided) for _, outcome in outcomes)
            for link in self.links:
                self.clock.callLater(link.distance_s, link.tell, outcomes)

    def time(self, work):
        """Return how long *work* takes; it must succeed."""
        began_s, answer = self.clock.seconds(), ensureDeferred(work)
        while not answer.called and self.clock.seconds() < began_s + 2:
            self.step()
        assert answer.called and answer.result is True
        return self.clock.seconds() - began_s

    async def change(self, at, door="plain", zone=ZONE):
        """Add a record through the *door* of a node; return whether that is done."""
        label, store = f"n{next(self._numbers)}", self.stores[at]
        if door == "update":
            message = dns.update.UpdateMessage(zone)
            message.add(label, 60, "A", "192.0.2.1")
            octets = message.to_wire()
            reply = await update(store, ME, octets, parse(octets, BULK_LIMITS), "node")
            return reply.rcode == NOERROR
        operation = new_operation_id(0, label.encode().ljust(10)) if door == "own id" else None
        edits = Edits((Add(parse_name(f"{label}.{zone}"), A, 60, (bytes(4),)),))
        options = Options(operation=operation, has_later_tries=True)
        return isinstance(await store.change(ME, edits, options), Done)

    async def keep_changing(self, at, door="plain"):
        while self._is_busy:
            is_done = await self.change(at, door)
            self.answers[at, is_done] += 1
        return True

    def finish(self, clients):
        self._is_busy = False
        for client in clients:
            self.time(client)


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    node, clock = SignedNode(tmp_path, monkeypatch), Clock()
    ensureDeferred(node.apply(PutMember(Member("2", "key2", "voter", "127.0.0.1:4323"))))
    node.do(f"ADD: www.{ZONE} A 192.0.2.1", f"ADD: www.{OTHER_ZONE} A 192.0.2.1")
    node.do(f"DNSSEC {OTHER_ZONE} on")
    clock.running = False
    monkeypatch.setattr(replicated_store, "reactor", clock)
    yield Cluster(node, clock)
    node.close()


@pytest.mark.parametrize("algorithm", ["ECDSAP256SHA256", "ED25519"])
@pytest.mark.parametrize("door", ["plain", "own id", "update"])
def test_a_far_node_has_its_turn_while_two_near_ones_keep_changing(cluster, algorithm, door):
    cluster.node.do(f"DNSSEC {ZONE} on {algorithm}")
    clients = [ensureDeferred(cluster.keep_changing(at)) for at in (0, 0, 0, 1, 1, 2)]
    for _ in range(3):
        cluster.time(cluster.change(2, door))
    cluster.finish(clients)
    assert set(cluster.answers) == {(0, True), (1, True), (2, True)}


def test_a_node_that_dies_after_a_collision_delays_that_zone_once(cluster):
    cluster.node.do(f"DNSSEC {ZONE} on")
    usual_s = cluster.time(cluster.change(0))
    ensureDeferred(cluster.change(2))
    cluster.links[2].is_dead = True
    cluster.time(cluster.change(0))
    while not cluster.collisions:
        cluster.step()
    cluster.step()
    held = ensureDeferred(cluster.change(0))
    assert cluster.time(cluster.change(0, zone=OTHER_ZONE)) == pytest.approx(usual_s)
    assert CLAIM_S[0] / 2 < cluster.time(held) < CLAIM_S[0] + usual_s
    assert cluster.time(cluster.change(0)) == pytest.approx(usual_s)


def collide(rivals, node):
    rivals.note([(b"", Collided((), node, (APEX,)))])


def serve(rivals, node):
    rivals.note([(b"", Applied(int(node), True, ((APEX, 1),)))])


def test_nodes_have_their_turns_in_the_order_of_their_collisions():
    rivals = Rivals("0", str, Clock())
    for node in "1021":
        collide(rivals, node)
    waiting = ensureDeferred(rivals.let_pass([APEX]))
    assert not waiting.called
    serve(rivals, "1")
    assert waiting.called
    serve(rivals, "0")
    assert not ensureDeferred(rivals.let_pass([APEX])).called


def test_the_claim_of_a_node_does_not_run_out_while_it_waits_for_another():
    rivals = Rivals("0", str, clock := Clock())
    for node in "12":
        collide(rivals, node)
    waiting = ensureDeferred(rivals.let_pass([APEX]))
    clock.advance(CLAIM_S[0] * 0.75)
    collide(rivals, "1")
    clock.advance(CLAIM_S[0] * 0.75)
    serve(rivals, "1")
    assert not waiting.called
    clock.advance(CLAIM_S[0])
    assert waiting.called


def test_a_node_that_is_refused_all_the_time_blocks_a_zone_only_for_a_while():
    rivals, blocked_s = Rivals("0", str, clock := Clock()), 0
    while clock.seconds() < REMEMBERED_S:
        collide(rivals, "1")
        blocked_s += 0.125 * (not ensureDeferred(rivals.let_pass([APEX])).called)
        clock.advance(0.125)
    assert CLAIM_S[-1] < blocked_s <= sum(CLAIM_S)
    clock.advance(REMEMBERED_S)
    rivals.note([])
    assert not rivals.zones


def test_a_change_does_not_wait_for_one_claim_after_the_other():
    rivals = Rivals("0", str, clock := Clock())
    collide(rivals, "1")
    waiting = ensureDeferred(rivals.let_pass([APEX]))
    while not waiting.called:
        rivals.note([(b"", Applied(1, True, ((APEX, 1),))), (b"", Collided((), "1", (APEX,)))])
        clock.advance(0.125)
        assert clock.seconds() <= WAIT_S


@pytest.mark.parametrize("zone", [ZONE, r"a\032b\.c.example"])
def test_only_the_objection_to_a_serial_is_a_collision(cluster, zone):
    cluster.node.do(f"ADD: www.{zone} A 192.0.2.1")
    apex = parse_name(zone)
    with cluster.node.store.view() as view:
        header = view.zone(apex)
        why = ZoneIs(apex, header.zone_id, header.serial + 1).find_objection(view)
    assert find_collisions([why]) == (apex,)
    assert not find_collisions([f'key k is "{why}" by now', why.replace(name_text(apex), "..")])
