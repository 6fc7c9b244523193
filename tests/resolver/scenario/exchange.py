"""What is on its way in a scenario: the client's questions, the resolver's asks, and their cost."""

from collections import Counter, deque
from dataclasses import dataclass, field

from dns_node.resolver.iterator.resolution import Resolution
from dns_node.resolver.pipeline.admission import Admitted
from dns_node.resolver.question import Ask, Outcome
from dns_node.resolver.upstreams.outgoing_queries import flight_key
from tests.resolver.scenario.meter import Meter


@dataclass
class Cost:
    """What one client question cost, counted outside of the resolver wherever that is possible."""

    queries: int = 0
    octets: int = 0
    seconds: float = 0.0
    checks: int = 0
    hashes: int = 0
    restarts: int = 0
    near_misses: int = 0
    in_flight: int = 0
    to: dict[str, int] = field(default_factory=dict)

    def measure(self, name: str) -> float:
        """Return what the word of a `limit` line stands for."""
        if name.startswith("queries-to-"):
            return self.to.get(name.removeprefix("queries-to-"), 0)
        return round(float(getattr(self, name.replace("-", "_"))), 3)


@dataclass
class Asked:
    """One ask that is outstanding."""

    ask: Ask
    sent_s: float
    near_misses: int = 0


class Exchange:
    """One question from the client to the outcome (and beyond it, while it is refreshed).

    *address* is the client's where it has one, and *admitted* how it is counted then."""

    def __init__(self, resolution: Resolution, now_s: float, address: str = ""):
        self.resolution, self.began_s = resolution, now_s
        self.address = address
        self.admitted: Admitted | None = None
        self.outstanding: dict[int, Asked] = {}
        self.outcome: Outcome | None = None
        self.cost = Cost()
        self.meter = Meter()
        self.log: list[tuple[str, str, str, str]] = []


class Traffic:
    """What all questions together send to each server: how many asks are outstanding at once, and
    how many are sent within one second.

    A worker sends no query while an identical one is outstanding, so the rate leaves those out.
    """

    def __init__(self) -> None:
        self.open: dict[str, int] = {}
        self.open_most: dict[str, int] = {}
        self.sent_s: dict[str, deque[float]] = {}
        self.rate_most: dict[str, int] = {}
        self._flights: Counter[object] = Counter()

    def begin(self, ask: Ask, now_s: float) -> None:
        """An ask is sent."""
        address = ask.server.address
        self.open[address] = self.open.get(address, 0) + 1
        self.open_most[address] = max(self.open_most.get(address, 0), self.open[address])
        self._flights[flight_key(ask)] += 1
        if self._flights[flight_key(ask)] > 1:
            return
        sent_s = self.sent_s.setdefault(address, deque())
        sent_s.append(now_s)
        while sent_s[0] <= now_s - 1.0:
            sent_s.popleft()
        self.rate_most[address] = max(self.rate_most.get(address, 0), len(sent_s))

    def end(self, ask: Ask) -> None:
        """An ask is over."""
        self.open[ask.server.address] -= 1
        self._flights[flight_key(ask)] -= 1

    def measure(self, name: str) -> float | None:
        """Return what the word of a `limit` line stands for, None when it is none of ours."""
        if name.startswith("outstanding-at-"):
            return self.open_most.get(name.removeprefix("outstanding-at-"), 0)
        if name.startswith("per-second-at-"):
            return self.rate_most.get(name.removeprefix("per-second-at-"), 0)
        return None
