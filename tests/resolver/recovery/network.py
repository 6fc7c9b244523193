"""A scenario with distances, a line, several workers, and their background probes."""

import itertools
from dataclasses import dataclass, field

from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.iterator.root_probe import probe_lost_servers, probe_root_servers
from tests.resolver.rrset_cache.caches import new_shared
from tests.resolver.scenario.behaviour import Query, Sent, Servers
from tests.resolver.scenario.exchange import Exchange
from tests.resolver.scenario.player import Player, rcode_of
from tests.resolver.scenario.script import parse
from tests.resolver.scenario.statements import perform

TICK_S = 0.25
ROOT = "198.41.0.4"


@dataclass
class DistantServers(Servers):
    """Servers behind a line that adds *line_s* to each round trip, or is down if that is None."""

    line_s: float | None = 0.0
    stream_round_trips: int = 2
    distances_s: dict[str, float] = field(default_factory=dict)
    queries: list[Query] = field(default_factory=list)

    def serve(self, query):
        if self.line_s is None:
            return []
        self.queries.append(query)
        delay_s = self.line_s + self.distances_s.get(query.address, 0.0)
        delay_s *= 1 if query.is_udp else self.stream_round_trips
        return [Sent(each.after_s + delay_s, each.octets) for each in super().serve(query)]


class Network(Player):
    """The scenario *text*. One client's questions go to the *workers* in turn."""

    def __init__(self, text, workers=1, **settings):
        super().__init__(parse("recovery", "# Recovery.\n"))
        self.servers = DistantServers()
        self.do(text)
        self.settings |= {"synthesizes": False, **settings}
        self.build_zones()
        shared = new_shared() if workers > 1 else None
        settings, rng = self.resolver_settings(), self.random.getrandbits
        self.workers = [
            Resolver(settings, rng, native=self.native, shared=shared) for _ in range(workers)
        ]
        self.resolver = self.workers[0]
        self._turns, self._labels = itertools.cycle(self.workers), itertools.count()

    def do(self, text):
        for statement in parse("recovery", f"# Recovery.\n{text}").statements:
            perform(self, statement)

    def wait(self, seconds):
        for _ in range(round(seconds / TICK_S)):
            for worker in self.workers:
                root_probe = probe_root_servers(worker, self.now_s)
                for probe in filter(None, [root_probe, *probe_lost_servers(worker, self.now_s)]):
                    self.add_exchange(exchange := Exchange(probe, self.now_s))
                    self._drive(exchange, lambda probe=probe: probe.begin(self.now_s))
                if worker.outage.take_change(self.now_s) is False:
                    worker.forget_failures()
            self.settle(TICK_S)

    def begin(self, count, name="host{}.example.", every_s=1.0):
        """Ask *count* questions without waiting for them. ``{}`` in *name* is a new number."""
        exchanges = []
        for _ in range(count):
            self.resolver = next(self._turns)
            exchanges.append(self.ask(name.format(next(self._labels)), "A"))
            self.wait(every_s)
        return exchanges

    def stream(self, *arguments, **options):
        """Like `begin`, but return a ``+`` for each answer and a ``-`` for each failure."""
        exchanges = self.begin(*arguments, **options)
        while not all(each.outcome for each in exchanges):
            self.wait(TICK_S)
        return "".join("+" if rcode_of(each.outcome) == "NOERROR" else "-" for each in exchanges)

    def take_queries(self, *addresses):
        """Return the queries to *addresses* since the last call."""
        queries, self.servers.queries = self.servers.queries, []
        return [each for each in queries if each.address in addresses]


def addresses(count, network="192.0.2"):
    return [f"{network}.{number}" for number in range(1, count + 1)]


def recursive(servers, roots=(ROOT,), **options):
    """Return a network in which *servers* serve the signed zone ``example.``."""
    zones = f"zone . at {','.join(roots)} signed\nzone example. at {','.join(servers)} signed"
    return Network(f"{zones}\n  * A 192.0.2.80", **options)


def forwarding(upstreams, /, others=(), mode="forwarding", **options):
    """Return a network that forwards to *upstreams*. The servers *others* know as much as they."""
    at = ",".join((*upstreams, *others))
    zones = f"zone . at {at} signed\nzone example. at {at} signed\n  * A 192.0.2.80"
    text = f"set mode {mode}\nset falls_back no\nupstream {' '.join(upstreams)}\n{zones}"
    return Network(text, **options)
