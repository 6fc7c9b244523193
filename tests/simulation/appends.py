"""Requests that depend on each other, and a check that their history is linearizable.

Clients append unique numbers to one list, some only if the list still has the length that they saw
last. The leader's sequencer decides each request, and its command has no precondition. So a
decision on a wrong state loses a number, or returns a list that never existed.
"""

import json
import math
import random
from dataclasses import dataclass

from twisted.internet.defer import ensureDeferred

from dns_node.cluster.operations.command import Applied, Rejected
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.cluster.replication.proposer import DEADLINE_S
from dns_node.cluster.replication.replica import Replica
from tests.simulation.oracle import Violation

KEY = METHOD = "appends"


@dataclass(eq=False)
class Request:
    """Append *number* if the list has *length* items (None: any). The number 0 changes nothing."""

    node: str
    life: int
    number: int
    length: int | None
    asked_s: float
    answered_s: float = math.inf
    seen: list[int] | None = None
    """The list after the decision; None if the request has failed."""
    may_have_effect: bool = True


def serve_appends(cluster, replica: Replica):
    """Let *replica* decide the requests of `Appends` while it leads."""

    async def serve(node, arguments):
        number, length = json.loads(arguments)
        items: list[int] = []

        def decide(snapshot):
            items.extend(json.loads(snapshot.value(KEY) or "[]"))
            if not number or number in items or length not in (None, len(items)):
                return None
            items.append(number)
            return cluster.command(PutKey(KEY, json.dumps(items)))

        outcome = await replica.access.sequencer.decide(node, "test", 0, decide, DEADLINE_S)
        if isinstance(outcome, Rejected):
            cluster.oracle.problem = f"the append of {number} was rejected: {outcome}"
        assert outcome is None or isinstance(outcome, Applied | Rejected)
        return json.dumps(items).encode()

    replica.access.calls.register(METHOD, serve)


class Appends:
    """The clients of the list in *cluster*, and their history."""

    def __init__(self, cluster, rng: random.Random):
        self._cluster, self._rng = cluster, rng
        self.requests: list[Request] = []
        self._open: list[Request] = []
        self._length = 0

    @property
    def waiting(self) -> int:
        """The number of requests that a running node has still to answer."""
        hosts = self._cluster.hosts
        self._open = [
            each
            for each in self._open
            if each.answered_s == math.inf
            and hosts[each.node].replica is not None
            and hosts[each.node].lives == each.life
        ]
        return len(self._open)

    def ask_any(self):
        """Make a random request at a random node."""
        cluster, rng = self._cluster, self._rng
        running = [node for node in cluster.replicas if not cluster.is_paused(node)]
        if running:
            length = rng.choice((None, None, self._length))
            self.ask(rng.choice(running), length, is_change=rng.random() < 0.75)

    def ask(self, node: str, length: int | None = None, *, is_change: bool = True) -> Request:
        """Send a request to *node*, and return it. It gets the answer later."""
        host = self._cluster.hosts[node]
        number = len(self.requests) + 1 if is_change else 0
        request = Request(node, host.lives, number, length, self._cluster.now_s)
        self.requests.append(request)
        self._open.append(request)
        ensureDeferred(self._call(host.replica, request))
        return request

    async def _call(self, replica: Replica, request: Request):
        arguments = json.dumps([request.number, request.length]).encode()
        try:
            reply = await replica.access.calls.call(METHOD, arguments, DEADLINE_S, has_effect=True)
        except NotServedError as error:
            request.may_have_effect = error.may_have_effect
        else:
            request.seen = json.loads(reply)
            self._length = max(self._length, len(request.seen))
        request.answered_s = self._cluster.now_s

    def check(self):
        """Raise Violation unless the history is linearizable. All stores must be equal."""
        snapshot = next(iter(self._cluster.machines.values())).snapshot()
        final = json.loads(snapshot.value(KEY) or "[]")
        served = [each for each in self.requests if each.seen is not None]
        for request in self.requests:
            earlier = (len(each.seen) for each in served if each.answered_s < request.asked_s)
            if wrong := _find_fault(request, final, max(earlier, default=0)):
                raise Violation(f"linearizability: {wrong}: {request}; the list is {final}")


def _find_fault(request: Request, final: list[int], length_min: int) -> str:
    """Return how *request* contradicts the *final* list, or ''. Before the request was made, a
    client had seen *length_min* items."""
    if request.number in final:
        position = final.index(request.number)
        if position < length_min:
            return "an append took effect before it was requested"
        if request.length not in (None, position):
            return "an append took effect although its condition was false"
        if not request.may_have_effect or request.number not in (request.seen or final):
            return "a refused append took effect"
    if request.seen is None:
        return ""
    if request.seen != final[: len(request.seen)]:
        return "a reply rests on a change that was lost"
    if len(request.seen) < length_min:
        return "a reply lacks a change that was acknowledged"
    return ""
