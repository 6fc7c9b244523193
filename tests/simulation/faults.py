"""One seed: a cluster, its clients, and everything that goes wrong meanwhile; then it heals."""

import random
from dataclasses import dataclass
from pathlib import Path

from dns_node.cluster.operations.command import Applied
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import RaiseSchema
from dns_node.cluster.replication.housekeeping import ReplicaSettings
from dns_node.diagnostics.errors import StoreError
from dns_node.store import outcomes
from dns_node.store.layout import STORE_SCHEMA
from tests.simulation.bad_disks import BAD_DISKS_EVERY, BadDisks
from tests.simulation.checker import check
from tests.simulation.clients import Client
from tests.simulation.cluster import Cluster
from tests.simulation.disk import everything
from tests.simulation.disk_thread import DiskThread
from tests.simulation.distance import FAR_EVERY, Distance
from tests.simulation.members import Operator
from tests.simulation.network import Weather
from tests.simulation.oracle import Violation
from tests.simulation.rollbacks import Rollbacks
from tests.simulation.transfers import Transfers

STEPS = 420
HEALING_S_MAX = 90.0
CLOCK_JUMP_MS_MAX = 3_600_000
CLOCK_SCALES = (0.001, 1.0, 100.0, 100_000.0)
"""Clocks jump by seconds, hours, days and years, both ways."""
CLOCKS_AGREE_MS = 2000
OUTCOMES_MIN = 1000
"""With fewer remembered outcomes, a command may be too old by the time that it is committed."""


@dataclass
class Report:
    """What one seed came to."""

    seed: int
    violation: str = ""
    trace: list[tuple[float, str]] | None = None
    size: int = 0
    seconds: float = 0.0
    frames: int = 0
    entries: int = 0
    calls: int = 0
    done: int = 0
    refused: int = 0
    unknown: int = 0
    rollbacks: int = 0
    forks: int = 0
    reads: int = 0
    crashes: int = 0
    power_losses: int = 0
    snapshots: int = 0
    changes: int = 0
    terms: int = 0
    decisions: int = 0
    hangs: int = 0
    slowdowns: int = 0
    corruptions: int = 0


class Faults:
    """The faults of *seed*, on a cluster in *directory*."""

    def __init__(self, directory: Path, seed: int):
        rng = self.rng = random.Random(seed)
        size = rng.choice((3, 3, 3, 5, 5, 4, 2, 1))
        kinds = ("kill", "power", "steps", "cut", "oneway", "weather", "stall", "full", "pause",
                 "clock", "members", "wipe", "snapshot", "cap")  # fmt: skip
        self.kinds = {kind for kind in kinds if rng.random() < 0.55}
        self.cluster = Cluster(directory, size, rng.random(), DiskThread, self._settings())
        cluster = self.cluster
        cluster.may_fail = True
        cluster.on_failure = self._failed
        self.transfers = Transfers(cluster, rng, rng.choice((0.5, 4.0, 12.0)))
        self.operator = Operator(cluster, rng)
        self.clients = [
            Client(f"client {number}", cluster, rng) for number in range(rng.choice((2, 5, 9)))
        ]
        self.rollbacks = Rollbacks(cluster, seed) if size > 2 else None
        if self.rollbacks is not None and self.rollbacks.is_on:
            self.kinds -= {"wipe", "clock"}
            self.kinds.add("back")
        self.distance = Distance(cluster, seed) if seed % FAR_EVERY == 0 else None
        if self.distance is not None:
            self.kinds |= self.distance.kinds
        self.disks = BadDisks(cluster, seed, self.kinds) if seed % BAD_DISKS_EVERY == 0 else None
        if self.disks is not None:
            self.kinds |= self.disks.kinds
        if self.kinds & {"store", "log"}:
            self.kinds -= {"wipe", "back"}  # They could take the last sound copy.
        if "log" in self.kinds and size < 5:
            # A voter that loses its log while the voters shrink to two would block all elections.
            self.kinds.discard("members")
        self.scales = random.Random(f"clocks {seed}")
        self.stalled: set[str] = set()
        self.report = Report(seed, size=size, trace=cluster.trace)
        cluster.note(f"{size} nodes; faults: {', '.join(sorted(self.kinds))}")

    def _settings(self) -> ReplicaSettings:
        absent_s = self.rng.choice((0.5, 2.0)) if "snapshot" in self.kinds else 3600.0
        octets = 30_000 if "cap" in self.kinds else 1 << 28
        return ReplicaSettings(log_octets_max=octets, absent_s_max=absent_s)

    def _failed(self, node: str, why: str):
        if "journal is damaged" in why and self.cluster.hosts[node].had_log_damage:
            return
        if "No space" not in why and "the disk is full" not in why:
            raise Violation(f"node {node} stops: {why}")

    def run(self) -> Report:
        """Let it all happen; raises Violation."""
        cluster, rng = self.cluster, self.rng
        self._pass(lambda: cluster.leader() is not None, 30.0, "no leader at first")
        self.operator.form()
        if self.disks is not None:
            self._raise_schema()
        if "weather" in self.kinds:
            cluster.network.weather = Weather(
                rng.choice((0, 0, 0.02, 0.2)),
                rng.choice((0, 0, 0.05)),
                rng.choice((0, 0.03, 0.3)),
                rng.choice((0, 0.3, 1.0)),
                rng.choice((0.0, 0.02, 0.1, 0.4)),
            )
        pace = rng.choice((0.3, 0.6, 1.0))
        for _ in range(STEPS):
            if rng.random() < pace:
                self._go_wrong()
            if self.distance is not None:
                self.distance.step(has_appends=outcomes.OUTCOMES_MAX >= OUTCOMES_MIN)
            if self.disks is not None:
                self.disks.step()
            if "back" in self.kinds:
                self.rollbacks.step()
            for client in self.clients:
                if rng.random() < 0.12:
                    client.step()
            self._run_disks(rng.choice((0.0, 0.3, 1.0)))
            cluster.turn(rng.choice((0.002, 0.01, 0.03, 0.15)))
        self._heal()
        calls = [call for client in self.clients for call in client.calls]
        reads = [read for client in self.clients for read in client.reads]
        check(cluster, calls, reads, cluster.directory / "reference")
        if self.distance is not None and not cluster.oracle.is_forked:
            self.distance.appends.check()
            requests = self.distance.appends.requests
            self.report.decisions = sum(each.seen is not None for each in requests)
        return self._count(calls, reads)

    def _raise_schema(self):
        """Give the stores and the entries checksums."""
        cluster = self.cluster
        self._pass(self._is_whole, HEALING_S_MAX, "not formed")
        answers = cluster.submit(cluster.leader(), cluster.command(RaiseSchema(STORE_SCHEMA)))
        self._pass(lambda: answers and self._is_whole(), HEALING_S_MAX, "no checksums")
        assert isinstance(answers[0], Applied), answers

    # What goes wrong

    def _go_wrong(self):
        cluster, rng = self.cluster, self.rng
        self._go_right()
        if self.distance is not None and rng.random() > self.distance.calm:
            return
        if self.disks is not None and rng.random() > self.disks.calm:
            return
        running = list(cluster.replicas)
        roll = rng.random()
        node = rng.choice(cluster.nodes)
        disk = cluster.hosts[node].disk
        if roll < 0.015 and "kill" in self.kinds and running:
            self._crash(rng.choice(running), False)
        elif roll < 0.03 and "power" in self.kinds and running:
            self._crash(rng.choice(running), True)
        elif roll < 0.033 and self.kinds & {"kill", "power"}:
            is_power_lost = "power" in self.kinds and rng.random() < 0.5
            for each in running:
                self._crash(each, is_power_lost)
        elif roll < 0.05 and "steps" in self.kinds:
            disk.crash_in = rng.randrange(12)
        elif roll < 0.09 and len(cluster.nodes) > 1:
            self._tear(*rng.sample(cluster.nodes, 2))
        elif roll < 0.10 and "stall" in self.kinds:
            self.stalled.add(node)
            cluster.note(f"the disk of {node} stalls")
        elif roll < 0.11 and "full" in self.kinds:
            disk.full_in = rng.choice((0, 0, 1, 2, 3, 5, 8))
            cluster.note(f"the disk of {node} is full after {disk.full_in} more writes")
        elif roll < 0.12 and "pause" in self.kinds:
            cluster.pause(node, rng.choice((0.3, 1.5, 4.0)) * (0.5 + rng.random()))
        elif roll < 0.13 and "clock" in self.kinds:
            jump = rng.randint(-CLOCK_JUMP_MS_MAX, CLOCK_JUMP_MS_MAX)
            jump = int(jump * self.scales.choice(CLOCK_SCALES))
            cluster.hosts[node].clock_ms = jump
            cluster.note(f"the clock of {node} is wrong by {jump} ms")
        elif roll < 0.17 and "members" in self.kinds:
            self.operator.change(node)
        elif roll < 0.18 and "members" in self.kinds and len(cluster.nodes) > 2:
            self.operator.rush(*rng.sample(cluster.nodes, 2))
        elif roll < 0.19 and "wipe" in self.kinds:
            self.operator.wipe(node)
        if roll < 0.5:
            self.operator.mend()

    def _go_right(self):
        """End some of what is wrong; else nothing would ever be done."""
        cluster, rng = self.cluster, self.rng
        roll, node = rng.random(), rng.choice(cluster.nodes)
        if roll < 0.12:
            hosts = cluster.hosts.items()
            stopped = [n for n, h in hosts if not h.replica and cluster.now_s >= h.down_until_s]
            if stopped:
                self._boot(rng.choice(stopped))
        elif roll < 0.20 and len(cluster.nodes) > 1:
            one, other = rng.sample(cluster.nodes, 2)
            cluster.connect(one, other)
            for pair in ((one, other), (other, one)):
                if cluster.network.blocked.pop(pair, None) is not None:
                    cluster.note(f"frames from {pair[0]} reach {pair[1]} again")
        elif roll < 0.24 and node in self.stalled:
            self.stalled.discard(node)
            cluster.note(f"the disk of {node} works")
        elif roll < 0.28 and cluster.hosts[node].disk.is_full:
            cluster.hosts[node].disk.free()
            cluster.note(f"the disk of {node} is no longer full")

    def _tear(self, one: str, other: str):
        cluster, rng = self.cluster, self.rng
        roll = rng.random()
        if roll < 0.5 and "cut" in self.kinds:
            known_to = rng.choice((None, None, one))
            cluster.cut(one, other, known_to)
            cluster.note(f"the connection of {one} and {other} ends ({known_to or 'both'} know)")
        elif roll < 0.6 and "cut" in self.kinds:
            cluster.isolate(one)
            cluster.note(f"{one} is isolated")
        elif roll < 0.95 and "oneway" in self.kinds:
            cluster.network.blocked.setdefault((one, other), cluster.now_s)
            cluster.note(f"nothing from {one} reaches {other}")

    def _crash(self, node: str, is_power_lost: bool):
        self.report.crashes += not is_power_lost
        self.report.power_losses += is_power_lost
        is_at_worst = self.rng.random() < 0.3
        self.cluster.hosts[node].disk.loses = everything if is_at_worst else None
        self.cluster.crash(node, is_power_lost)

    def _boot(self, node: str):
        """Start *node*; with a full disk it can't."""
        disk = self.cluster.hosts[node].disk
        if disk.is_full:
            return
        try:
            self.cluster.boot(node)
        except StoreError:
            if not disk.is_full:
                raise
            self.cluster.crash(node)

    def _run_disks(self, rng: float):
        cluster = self.cluster
        for node, host in cluster.hosts.items():
            if node in self.stalled or cluster.is_paused(node):
                continue
            for executor in list(host.executors):
                if self.rng.random() < rng:
                    with cluster.dying(node):
                        flush_s = host.flush_s.get(executor.name, 0.0)
                        executor.advance(cluster.now_s, flush_s, self.rng.choice((1, 1, 3, 100)))

    # Healing

    def _pass(self, condition, seconds_max: float, what: str):
        cluster = self.cluster
        end = cluster.now_s + seconds_max
        while not condition():
            if cluster.now_s > end:
                raise Violation(f"{what} within {seconds_max:.0f} s\n{cluster.describe()}")
            self._run_disks(1.0)
            cluster.turn(0.05)

    def _heal(self):
        cluster = self.cluster
        cluster.note("everything heals")
        self.stalled.clear()
        if self.disks is not None:
            self.disks.heal()
        self.operator.rest_no_more()
        cluster.network.weather = Weather()
        cluster.network.late.clear()
        for node, host in cluster.hosts.items():
            host.disk.free()
            host.disk.crash_in = None
            host.paused_until_s = 0.0
            host.clock_ms = 0
            if host.replica is None:
                cluster.boot(node)
            cluster.audit(node)
        cluster.heal()
        self._pass(self._is_whole, HEALING_S_MAX, "not equal")
        for node in cluster.nodes:
            answers = cluster.submit(node, cluster.command(PutKey("last", node)))
            self._pass(lambda a=answers: bool(a), 10.0, f"no answer of node {node}")
            if not isinstance(answers[0], Applied):
                raise Violation(f"all is well, but node {node} answers {answers[0]}")
        self._pass(self._is_whole, HEALING_S_MAX, "not equal")

    def _is_whole(self) -> bool:
        cluster = self.cluster
        leader = cluster.leader()
        if leader is None or any(replica.failure for replica in cluster.replicas.values()):
            return False
        if self.operator.mend():
            return False
        if len({replica.journal.voters() for replica in cluster.replicas.values()}) > 1:
            return False
        times_ms = [replica.progress.now_ms() for replica in cluster.replicas.values()]
        if any(abs(now_ms - cluster.now_ms()) > CLOCKS_AGREE_MS for now_ms in times_ms):
            return False
        is_settled = cluster.is_equal() and cluster.is_log_empty() and not self._is_waiting()
        return is_settled and cluster.is_fit()

    def _is_waiting(self) -> bool:
        if self.distance is not None and self.distance.appends.waiting:
            return True
        for client in self.clients:
            last = client.calls[-1].tries[-1] if client.calls else None
            if last is not None and last.answer is None:
                host = self.cluster.hosts[last.node]
                if host.lives == last.life:
                    return True
        return False

    def _count(self, calls, reads) -> Report:
        report, cluster = self.report, self.cluster
        kinds = [type(t.answer).__name__ for call in calls for t in call.tries]
        report.calls, report.reads = len(calls), len(reads)
        report.done, report.refused = kinds.count("Applied"), kinds.count("Rejected")
        report.unknown = len(kinds) - report.done - report.refused
        report.seconds, report.frames = cluster.now_s, cluster.network.frames
        report.entries = len(cluster.oracle.entries)
        report.forks = int(cluster.oracle.is_forked)
        report.rollbacks = 0 if self.rollbacks is None else self.rollbacks.count
        report.snapshots, report.changes = self.transfers.installed, self.operator.changes
        report.corruptions = cluster.corruptions
        if self.disks is not None:
            report.hangs, report.slowdowns = self.disks.hangs, self.disks.slowdowns
        report.terms = len(cluster.oracle.leaders)
        return report
