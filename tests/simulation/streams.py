"""Steady streams of changes in a seed, with the faults that matter most to express entries."""

import random
from collections.abc import Callable

from dns_node.cluster.operations.command import Command
from dns_node.cluster.operations.key_values import PutKey
from tests.simulation.clients import KEYS, Client
from tests.simulation.cluster import Cluster
from tests.simulation.network import Weather

BEGIN_CHANCE = 0.15
STEPS_MAX = 12
TURNS_PER_STEP = 5
TURNS_S = (0.002, 0.002, 0.01)
OLDER_SHARE = 0.1
"""So many of the nodes run a release without express entries."""


class Streamer(Client):
    """Asks the leader for one small change after the other."""

    def _choose(self, running: list[str]) -> str:
        leader = self._cluster.leader()
        return leader if leader in running else super()._choose(running)

    def _make_command(self, node: str) -> Command:
        number = self._cluster._number + 1
        return self._compose(node, PutKey(self._chance.choice(KEYS), f"{number}"))


class Streams:
    """Now and then, fills some steps of *seed* with a stream.  It adds to the faults of the *kinds*
    that the seed has; *crash(node, is_power_lost)* and *run_disks(chance)* are the seed's."""

    def __init__(
        self,
        cluster: Cluster,
        seed: int,
        kinds: set[str],
        crash: Callable[[str, bool], None],
        run_disks: Callable[[float], None],
    ):
        self._cluster, self._kinds, self._crash, self._run_disks = cluster, kinds, crash, run_disks
        chance = self._chance = random.Random(f"streams {seed}")
        self.clients = [
            Streamer(f"streamer {number}", cluster, chance)
            for number in range(chance.choice((1, 1, 6)))
        ]
        self._steps_left = 0
        for host in cluster.hosts.values():
            host.has_express = chance.random() >= OLDER_SHARE
        cluster.express.weather = Weather(
            loss=chance.choice((0, 0, 0.1)),
            refusal=chance.choice((0, 0, 0.1)),
            late=chance.choice((0.3, 1.0)),
            delay_s_max=chance.choice((0.0, 0.0, 0.005, 0.05)),
        )
        cluster.is_write_slow = lambda: chance.random() < 0.3

    def step(self) -> bool:
        """Perhaps pass the time of one step with a stream; return whether it did."""
        cluster, chance = self._cluster, self._chance
        if not self._steps_left:
            if chance.random() >= BEGIN_CHANCE or not self._is_able():
                return False
            self._steps_left = chance.randint(1, STEPS_MAX)
        self._steps_left -= 1
        for _ in range(TURNS_PER_STEP):
            for client in self.clients:
                client.step()
            self._run_disks(chance.choice((0.5, 1.0, 1.0)))
            cluster.turn(chance.choice(TURNS_S))
            if busy := [pair for pair, line in cluster.express.lines.items() if line.entries]:
                self._go_wrong(*chance.choice(busy))
        return True

    def _is_able(self) -> bool:
        """Return whether there is a leader that gets its changes done."""
        replica = self._cluster.replicas.get(self._cluster.leader())
        if replica is None or not replica.is_leading or not replica.consensus.may_propose(0.3):
            return False
        return replica.journal.last_index - replica.applier.applied_index <= 4

    def _go_wrong(self, leader: str, follower: str):
        """Entries are on their way from *leader* to *follower*."""
        cluster, chance, kinds = self._cluster, self._chance, self._kinds
        roll, node = chance.random(), chance.choice((leader, follower))
        if roll < 0.02 and kinds & {"kill", "power"}:
            self._crash(node, "power" in kinds)
        elif 0.02 <= roll < 0.03 and "steps" in kinds:
            cluster.hosts[follower].disk.crash_in = chance.randrange(3)
        elif 0.03 <= roll < 0.04 and "full" in kinds:
            cluster.hosts[follower].disk.full_in = 0
            cluster.note(f"the disk of {follower} is full")
        elif 0.04 <= roll < 0.06 and "pause" in kinds:
            cluster.pause(follower, chance.choice((0.05, 0.3, 3.0)))
        elif 0.06 <= roll < 0.08 and "cut" in kinds:
            cluster.cut(leader, follower, chance.choice((None, node)))
            cluster.note(f"the connection of {leader} and {follower} ends")
        elif 0.08 <= roll < 0.10:
            cluster.express.end(leader, follower)
            cluster.note(f"the express connection from {leader} to {follower} ends")
        elif 0.10 <= roll < 0.13 and not cluster.is_paused(leader):
            heir = chance.choice(cluster.nodes)
            if cluster.replicas[leader].transfer_leadership(heir):
                cluster.note(f"{leader} hands over to {heir}")
