"""What every fifth seed adds: disks that hang for long, are slow, or corrupt their contents."""

import math
import random

from tests.simulation.cluster import THREADS, Cluster
from tests.simulation.damage import Damage

BAD_DISKS_EVERY = 5
STORE_TABLES = b"kv", b"kv", b"names", b"zones", b"history", b"operations"
"""Damage to the members or to the state is repaired without a replica, which is not simulated."""


class BadDisks:
    """The bad disks of *cluster*, which also has the faults *other_kinds*. One store always stays
    sound, and so do enough logs for an election."""

    def __init__(self, cluster: Cluster, seed: int, other_kinds: set[str]):
        self._cluster = cluster
        rng = self._rng = random.Random(f"bad disks {seed}")
        self.kinds = {kind for kind in ("hang", "flush") if rng.random() < 0.4}
        size = len(cluster.nodes)
        if size > 1:
            self.kinds |= rng.choice(({"store"}, {"log"}, {"store", "log"}, {"store", "log"}))
        self.calm = rng.choice((0.1, 0.3, 1.0))
        """The factor for the rate of the other faults."""
        count = 2 if size == 5 and "members" not in other_kinds else 1
        if not (self.kinds | other_kinds) & {"log", "members", "snapshot", "cap"}:
            count = size - 1  # The last sound store can always catch up from a log.
        self._corrupting = rng.sample(cluster.nodes, count)
        self._until_s: dict[str, float] = {}
        self.hangs = self.slowdowns = 0

    def step(self):
        """Now and then, let a disk go bad or recover, or audit a store."""
        cluster, rng = self._cluster, self._rng
        for node in [node for node, until_s in self._until_s.items() if until_s <= cluster.now_s]:
            del self._until_s[node]
            cluster.set_flush_time(node, 0.0)
        roll, node = rng.random(), rng.choice(cluster.nodes)
        if roll < 0.005:
            if "hang" in self.kinds and not self._until_s:
                self._hang(rng.choice((node, cluster.leader() or node)))
        elif roll < 0.01:
            if "flush" in self.kinds and not self._until_s:
                self._slow_down(rng.choice(([node], cluster.nodes)))
        elif roll < 0.025:
            if "store" in self.kinds:
                Damage(cluster, rng.choice(self._corrupting)).store_row(rng.choice(STORE_TABLES))
        elif roll < 0.04:
            if "log" in self.kinds:
                self._damage_log(rng.choice(self._corrupting))
        elif roll < 0.07:
            cluster.audit(node)

    def _hang(self, node: str):
        self.hangs += 1
        threads = self._rng.choice((THREADS, ("journal",), ("store",)))
        self._cluster.set_flush_time(node, math.inf, threads)
        self._until_s[node] = self._cluster.now_s + self._rng.uniform(8.0, 14.0)

    def _slow_down(self, nodes: list[str]):
        self.slowdowns += 1
        flush_s = self._rng.choice((0.1, 0.6, 2.0))
        for node in nodes:
            self._cluster.set_flush_time(node, flush_s)
            self._until_s[node] = self._cluster.now_s + self._rng.uniform(3.0, 10.0)

    def _damage_log(self, node: str):
        cluster, rng, damage = self._cluster, self._rng, Damage(self._cluster, node)
        if node in cluster.replicas and rng.random() < 0.6:
            cluster.crash(node)
        roll = rng.random()
        if roll < 0.5:
            damage.journal_row(rng.choice((b"log", b"meta")))
        elif roll < 0.85:
            # A running node would overwrite the trailer, perhaps with a record that is then torn.
            damage.record(is_last=node not in cluster.replicas and rng.random() < 0.7)
        else:
            damage.whole_journal()

    def heal(self):
        """End all delays, and stop the nodes whose journals may have damage that only a start
        finds. New connections repeat the storage reports that the network has lost."""
        cluster = self._cluster
        for node in self._until_s:
            cluster.set_flush_time(node, 0.0)
        for node in cluster.replicas:
            cluster.isolate(node)
            if cluster.hosts[node].had_log_damage:
                cluster.crash(node)
