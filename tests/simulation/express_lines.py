"""Express connections between simulated nodes, as `members.express_links` keeps them."""

import random
from collections import Counter, deque
from collections.abc import Callable
from dataclasses import dataclass, field

from dns_node.cluster.replication.express import parse_receipt
from tests.simulation.network import Network, Weather

Frames = deque[tuple[float, bytes]]


@dataclass(eq=False)
class Line:
    """One connection from *leader* to *follower*: a queue per direction, with times of arrival."""

    leader: str
    follower: str
    ready_s: float
    delay_s_max: float
    entries: Frames = field(default_factory=deque)
    receipts: Frames = field(default_factory=deque)


class ExpressLines:
    """The lines beside the links of *network*; they overtake the links and are overtaken.

    *answer(leader, follower, octets)* returns the receipt, or None when the follower dies over it;
    *deliver(follower, leader, octets)* hands that over.  *can_write(node)* and *is_listening(node)*
    say whether its disk and its reactor work: a follower answers without its reactor.
    """

    def __init__(
        self,
        chance: random.Random,
        network: Network,
        answer: Callable[[str, str, bytes], bytes | None],
        deliver: Callable[[str, str, bytes], None],
        can_write: Callable[[str], bool],
        is_listening: Callable[[str], bool],
    ):
        self._chance, self._network = chance, network
        self._answer, self._deliver = answer, deliver
        self._can_write, self._is_listening = can_write, is_listening
        self.weather = Weather()
        self.lines: dict[tuple[str, str], Line] = {}
        """By (leader, follower)."""
        self._ended: list[Line] = []
        """Lines that the leader has left, with entries that arrive all the same."""
        self.sent: Counter[str] = Counter()
        """How many frames each follower was sent."""
        self.confirmed = self.declined = 0

    def send(self, leader: str, follower: str, octets: bytes) -> bool:
        """Send a frame.  Return False when there is no line; one is made while the link is up."""
        now_s, line = self._network.now_s, self.lines.get((leader, follower))
        if line is None:
            if self._network.is_up(leader, follower):
                delay_s = self._chance.random() * self.weather.delay_s_max
                self.lines[leader, follower] = Line(leader, follower, now_s + delay_s, delay_s)
            return False
        if now_s < line.ready_s or self._chance.random() < self.weather.refusal:
            return False
        self._put(line, line.entries, octets)
        self.sent[follower] += 1
        return True

    def end(self, leader: str, follower: str):
        """*leader* leaves the line: it gets no more receipts."""
        line = self.lines.pop((leader, follower), None)
        if line is not None and line.entries and self._chance.random() < self.weather.late:
            late_s = self._chance.choice((0.05, 0.5, 3.0)) * self._chance.random()
            line.entries = deque((due_s + late_s, octets) for due_s, octets in line.entries)
            self._ended.append(line)

    def forget(self, node: str):
        """*node* has died; what it has sent may still arrive."""
        for pair in [pair for pair in self.lines if node in pair]:
            self.end(*pair)
        for line in self._ended:
            if line.follower == node:
                line.entries.clear()

    def step(self):
        """Deliver what is due."""
        for line in list(self.lines.values()):
            while self._is_due(line, line.receipts) and self._is_listening(line.leader):
                self._deliver(line.follower, line.leader, line.receipts.popleft()[1])
        self._ended = [line for line in self._ended if line.entries]
        for line in [*self.lines.values(), *self._ended]:
            while self._is_due(line, line.entries) and self._can_write(line.follower):
                self._take(line, line.entries.popleft()[1])

    def _is_due(self, line: Line, frames: Frames) -> bool:
        if not frames or frames[0][0] > self._network.now_s:
            return False
        pair = line.leader, line.follower
        if frames is line.entries:
            return pair not in self._network.blocked and self._is_known(line)
        return pair[::-1] not in self._network.blocked and self.lines.get(pair) is line

    def _is_known(self, line: Line) -> bool:
        return self.lines.get((line.leader, line.follower)) is line or line in self._ended

    def _take(self, line: Line, octets: bytes):
        receipt = self._answer(line.leader, line.follower, octets)
        if receipt is not None:
            is_confirmed = bool(parse_receipt(receipt).index)
            self.confirmed += is_confirmed
            self.declined += not is_confirmed
            self._put(line, line.receipts, receipt)

    def _put(self, line: Line, frames: Frames, octets: bytes):
        if self._chance.random() >= self.weather.loss:
            frames.append((self._network.now_s + line.delay_s_max * self._chance.random(), octets))
