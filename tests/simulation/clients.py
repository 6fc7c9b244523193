"""Clients: what they asked, where and when, and what they were told."""

import random
from dataclasses import dataclass, field

from dns_node.cluster.operations.command import (
    Applied,
    Command,
    Rejected,
    Unknown,
    new_operation_id,
)
from dns_node.cluster.operations.conditions import KeyIs, ZoneSerialIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.records import Add, Remove
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.cluster.replication.proposer import DEADLINE_S
from dns_node.diagnostics.errors import DamageError
from dns_node.dns.zone.apex import template
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import parse_rdata
from tests.simulation.cluster import Cluster
from tests.simulation.noise import noise
from tests.simulation.through_leader import submit

KEYS = ("a", "b", "c", "d")
ZONE = parse_name("example.com")
OWNERS = tuple(parse_name(f"{name}.example.com") for name in ("www", "mail", "x.y"))
ADDRESSES = tuple(parse_rdata(1, f"192.0.2.{number}") for number in range(1, 6))
CANDIDATES = (template(ZONE),)
RETRY_AGE_S_MAX = 30.0


@dataclass(eq=False)
class Try:
    """One proposal at one node, and its answer."""

    node: str
    life: int
    asked_s: float
    answered_s: float | None = None
    answer: Applied | Rejected | Unknown | None = None


@dataclass(eq=False)
class Call:
    """One command, proposed once or, when its fate was unknown, again."""

    command: Command
    tries: list[Try] = field(default_factory=list)


@dataclass(frozen=True)
class Read:
    """What a node showed: the *values* of some keys, and a zone's serial, at *revision*."""

    node: str
    revision: int
    values: tuple[tuple[str, str | None], ...]
    serial: int | None
    read_s: float
    at_least: int
    """The revision of the last change that this client was told of by this node; after catching up,
    that any client was told of before."""


class Client:
    """Asks one thing at a time."""

    def __init__(self, name: str, cluster: Cluster, rng: random.Random):
        self.name, self._cluster, self._rng = name, cluster, rng
        self.calls: list[Call] = []
        self.reads: list[Read] = []
        self._told: dict[tuple[str, int], int] = {}

    def step(self):
        """Do the next thing, unless an answer is still awaited."""
        cluster = self._cluster
        running = [node for node in cluster.replicas if not cluster.is_paused(node)]
        if not running:
            return
        last = self.calls[-1] if self.calls else None
        node = self._rng.choice(running)
        if last is not None and last.tries[-1].answer is None:
            host = cluster.hosts[last.tries[-1].node]
            if host.replica is not None and host.lives == last.tries[-1].life:
                return
            self._try_again(last, node)  # The connection broke: it knows nothing.
        elif last is not None and isinstance(last.tries[-1].answer, Unknown):
            self._try_again(last, node)
        elif self._rng.random() < 0.25:
            self._read(node, self._told.get((node, cluster.hosts[node].lives), 0))
        elif self._rng.random() < 0.2:
            self._catch_up_and_read(node)
        else:
            call = Call(self._make_command(node))
            self.calls.append(call)
            self._ask(call, node)

    def _try_again(self, call: Call, node: str):
        age_s = self._cluster.now_s - call.tries[0].asked_s
        if self._rng.random() < 0.7 and age_s < RETRY_AGE_S_MAX and len(call.tries) < 5:
            self._ask(call, node)
        else:
            self.calls.append(Call(self._make_command(node)))
            self._ask(self.calls[-1], node)

    def _ask(self, call: Call, node: str):
        cluster = self._cluster
        host = cluster.hosts[node]
        attempt = Try(node, host.lives, cluster.now_s)
        call.tries.append(attempt)
        number = int.from_bytes(call.command.operation_id[6:], "big")
        what = type(call.command.operations[0]).__name__
        cluster.note(f"{self.name} asks {node} for {what} #{number}")

        def answered(answer):
            attempt.answer, attempt.answered_s = answer, cluster.now_s
            if isinstance(answer, Applied):
                self._told[node, host.lives] = answer.revision
                cluster.acknowledged = max(cluster.acknowledged, answer.revision)
            text = str(answer)[:100]
            cluster.note(f"{node} answers {self.name} #{number}: {text}")

        if self._rng.random() < 0.5:
            host.replica.propose(call.command).addCallback(answered)
        else:
            submit(host.replica, call.command).addCallback(answered)

    def _make_command(self, node: str) -> Command:
        cluster, rng = self._cluster, self._rng
        roll = rng.random()
        key = rng.choice(KEYS)
        fields: dict = {}
        cluster._number += 1
        number = cluster._number
        if roll < 0.45:
            size = rng.choice((0, 0, 0, 100, 40_000))
            operation = PutKey(key, f"{number} {noise(size, number)}")
        elif roll < 0.6:
            known = self.reads[-1].values if self.reads else ()
            operation = PutKey(key, f"{number}")
            fields["preconditions"] = (KeyIs(key, dict(known).get(key)),)
        elif roll < 0.65:
            operation = DeleteKey(key)
        elif roll < 0.85:
            operation = Add(rng.choice(OWNERS), 1, None, (rng.choice(ADDRESSES),))
            fields["candidates"] = CANDIDATES
        elif roll < 0.97:
            operation = Remove(rng.choice(OWNERS), 1, (rng.choice(ADDRESSES),))
            if self.reads and self.reads[-1].serial is not None and rng.random() < 0.5:
                fields["preconditions"] = (ZoneSerialIs(ZONE, self.reads[-1].serial),)
        elif roll < 0.98:
            # Larger than an entry: it is staged.
            operation = PutKey(key, f"{number} {noise(300_000)}")
        else:
            operation = PutKey(f"own-{self.name}", f"{number}")
        progress = cluster.replicas[node].progress
        operation_id = new_operation_id(progress.own_applied, number.to_bytes(10, "big"))
        return Command(
            operation_id, progress.now_ms(), "test", self.name, (operation,),
            reason=f"#{number}", **fields,
        )  # fmt: skip

    def _catch_up_and_read(self, node: str):
        at_least = self._cluster.acknowledged
        caught_up = self._cluster.replicas[node].access.reads.catch_up(DEADLINE_S)
        caught_up.addCallbacks(
            lambda _: self._read(node, at_least), lambda failure: failure.trap(NotServedError)
        )

    def _read(self, node: str, at_least: int):
        cluster = self._cluster
        replica, machine = cluster.hosts[node].replica, cluster.hosts[node].machine
        if not replica.is_open or not replica.is_formed:
            return
        snapshot = machine.snapshot()
        try:
            values = tuple((key, snapshot.value(key)) for key in KEYS)
            header = snapshot.zone(ZONE)
        except DamageError:
            return
        serial = None if header is None else header.serial
        self.reads.append(Read(node, snapshot.revision(), values, serial, cluster.now_s, at_least))
        snapshot.reset()
