"""What every fourth seed adds: slow links and dependent requests."""

import math
import random
from itertools import permutations

from tests.simulation.appends import Appends
from tests.simulation.cluster import Cluster
from tests.simulation.links import Link

FAR_EVERY = 4
REQUESTS_WAITING_MAX = 12


class Distance:
    """The links of *cluster*. They have a generator of their own, so the other seeds
    don't depend on them."""

    def __init__(self, cluster: Cluster, seed: int):
        self._cluster = cluster
        rng = self._rng = random.Random(f"distance {seed}")
        self.appends = Appends(cluster, rng)
        self.calm = rng.choice((0.2, 0.5, 1.0))
        """The factor for the rate of the other faults, which leave little time for slow links."""
        self.kinds = {"unseat"}
        if rng.random() < 0.85:
            self.kinds.add("slow")
            self._draw_links()

    def _draw_links(self):
        rng = self._rng
        delay_s_max = rng.choice((0.02, 0.125, 0.125, 0.3))
        rates = rng.choice(((math.inf,), (20e6,), (20e6, 2e6), (20e6, 2e6, 500e3)))
        stall_chance = rng.choice((0.0, 0.01, 0.03))
        buffer_octets = rng.choice((8 << 20, 300_000, 50_000))
        for source, target in permutations(self._cluster.nodes, 2):
            delay_s = delay_s_max * rng.uniform(0.2, 1.0)
            link = Link(delay_s, rng.choice(rates), buffer_octets, stall_chance, 0.2 + 4 * delay_s)
            self._cluster.network.set_link(source, target, link)

    def step(self, has_appends: bool):
        """Now and then, make a request or unseat the leader."""
        cluster, rng = self._cluster, self._rng
        if has_appends and rng.random() < 0.6 and self.appends.waiting < REQUESTS_WAITING_MAX:
            self.appends.ask_any()
        if rng.random() < 0.005 and (leader := cluster.leader()) is not None:
            self._unseat(leader)

    def _unseat(self, leader: str):
        cluster = self._cluster
        how = self._rng.choice(("hands over", "can't send", "can't receive"))
        cluster.note(f"the leader {leader} {how}")
        if how == "hands over":
            cluster.replicas[leader].transfer_leadership()
            return
        for other in cluster.nodes:
            pair = (leader, other) if how == "can't send" else (other, leader)
            if other != leader:
                cluster.network.blocked.setdefault(pair, cluster.now_s)
