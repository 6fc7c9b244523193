"""The measurements of one round."""

import contextlib
import itertools
import random
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace

from scripts.benchmarks import machine
from scripts.benchmarks.browsing import network, resolvers
from scripts.benchmarks.browsing.clients import (
    Clients,
    Question,
    Replies,
    count_slow,
    expected_rcodes,
)
from scripts.benchmarks.browsing.internet import SHORT_TTL_S
from scripts.benchmarks.browsing.resolvers import SETUPS, Environment
from scripts.benchmarks.server import Server

HIT_RATE_QPS = 2000

_EXPIRY_S = SHORT_TTL_S + 1
"""Unbound counts whole seconds, so it keeps a record for up to a second more than its TTL."""
_SETTLE_S = 1.5
"""Time for a node to finish its start, which goes on after its first answer."""
_LATENCY_S = 2


@dataclass
class TrafficRun:
    """The figures of one resolver for the measured half of the traffic."""

    processor_us: float
    """Per query."""
    qps: float
    upstream_queries: float
    """Per query."""
    counters: Counter[str]
    failed: int = 0
    logged_share: float = 0.0
    """The share of the queries of both halves that are in the query log."""


@dataclass(frozen=True)
class CacheRun:
    """The latency of cached answers during misses, their cost without misses, and memory."""

    p50_us: float
    p99_us: float
    hit_processor_us: float
    octets_per_name: float


@dataclass
class Bench:
    """Runs resolvers on *processors*, and collects wrong response codes in *errors*."""

    environment: Environment
    processors: list[int]
    clients: Clients
    name_servers: list[Server]
    upstream: Server
    warm_up: list[Question]
    measured: list[Question]
    errors: list[str] = field(default_factory=list)

    def run_traffic(self, setup: str, names: list[str]) -> dict[str, TrafficRun]:
        """Start and warm up the resolvers *names*, then measure one after the other."""
        with contextlib.ExitStack() as stack:
            servers = [stack.enter_context(self._running(name, setup)) for name in names]
            if SETUPS[setup].workers > 1:
                time.sleep(_SETTLE_S)
            expired_at_s, runs = {}, {}
            for server in servers:
                self._clients_of(setup).ask(server, self.warm_up)
                expired_at_s[server] = time.monotonic() + _EXPIRY_S
            for server in servers:
                # Otherwise a fast resolver would finish before any record has expired.
                time.sleep(max(0, expired_at_s[server] - time.monotonic()))
                runs[server.name] = self._measure_traffic(server, setup)
        asked = len(self.warm_up) + len(self.measured)
        for server in servers:
            runs[server.name].logged_share = resolvers.count_logged(server) / asked
        return runs

    def _clients_of(self, setup: str) -> Clients:
        return replace(
            self.clients, count=SETUPS[setup].clients, encryption=SETUPS[setup].encryption
        )

    def _measure_traffic(self, server: Server, setup: str) -> TrafficRun:
        upstreams = [self.upstream] if SETUPS[setup].transport else self.name_servers
        counters, queries = resolvers.read_counters(server), network.count_queries(upstreams)
        spent_s = machine.start_stopwatch(server.pid)
        replies = self._ask(server, setup, self.measured)
        if SETUPS[setup].has_log:
            time.sleep(0.3)  # Writing the last lines of the log is part of the cost.
        return TrafficRun(
            spent_s() / len(self.measured) * 1e6,
            replies.qps,
            (network.count_queries(upstreams) - queries) / len(self.measured),
            resolvers.read_counters(server) - counters,
            replies.rcodes.failed,
        )

    def run_cache(self, name: str, miss_rate_qps: int) -> CacheRun:
        """Have a new resolver look up every long-lived name once, and measure its cache."""
        setup = "recursive"
        cached, new = self._split_long_lived_names()
        paced = new[: miss_rate_qps * _LATENCY_S]
        hits = _repeat(cached, 1 + len(paced) * HIT_RATE_QPS // miss_rate_qps)
        with self._running(name, setup) as server, ThreadPoolExecutor() as pool:
            time.sleep(_SETTLE_S)
            self.clients.ask(server, cached)
            hit_processor_us = self._measure_hits(server, setup, cached)
            before_octets = machine.resident_octets(server.processes())
            misses = pool.submit(self._ask, server, setup, paced, miss_rate_qps)
            latency = self._ask(server, setup, hits, HIT_RATE_QPS)
            misses.result()
            self._ask(server, setup, new)
            grown_octets = machine.resident_octets(server.processes()) - before_octets
        return CacheRun(latency.p50_us, latency.p99_us, hit_processor_us, grown_octets / len(new))

    def _split_long_lived_names(self) -> tuple[list[Question], list[Question]]:
        """Return questions for a twentieth of the names with long TTLs, and for the rest."""
        internet = self.environment.internet
        names = itertools.chain.from_iterable(internet.sites)
        questions = [Question(name) for name in names if name not in internet.expiring_names]
        random.Random(0).shuffle(questions)
        count = 1 + len(questions) // 20
        return questions[:count], questions[count:]

    def _measure_hits(self, server: Server, setup: str, cached: list[Question]) -> float:
        hits = _repeat(cached, 2 * len(self.measured))
        spent_s = machine.start_stopwatch(server.pid)
        self._ask(server, setup, hits)
        return spent_s() / len(hits) * 1e6

    def _running(self, name: str, setup: str) -> contextlib.AbstractContextManager[Server]:
        processors = self.processors[: SETUPS[setup].workers]
        return resolvers.running(name, SETUPS[setup], self.environment, processors)

    def _ask(
        self, server: Server, setup: str, questions: list[Question], rate_qps: int = 0
    ) -> Replies:
        blocked = set(self.environment.blocked if SETUPS[setup].has_list else ())
        expected = expected_rcodes(questions, blocked)
        replies = self._clients_of(setup).ask(server, questions, rate_qps)
        slow_names = set() if SETUPS[setup].transport else self.environment.internet.slow_names
        if not replies.rcodes.matches(expected, count_slow(questions, slow_names)):
            self.errors.append(f"{setup}: {server.name} gave {replies.rcodes}, not {expected}")
        return replies


def _repeat(questions: list[Question], count: int) -> list[Question]:
    return list(itertools.islice(itertools.cycle(questions), count))
