"""Measures how long clients wait when servers are far away and packets get lost."""

import asyncio
import contextlib
import ipaddress
import itertools
import os
import random
import signal
import socket
import struct
import time
from collections import Counter
from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass
from typing import Literal, NamedTuple

import dns.exception
import dns.message
import dns.name
import dns.rcode
from dns.rdatatype import AAAA, HTTPS, A

from scripts.benchmarks import machine
from scripts.benchmarks.browsing import network, resolvers
from scripts.benchmarks.browsing.clients import FIRST_ADDRESS
from scripts.benchmarks.browsing.relay import (
    FLOOD_PREFIX,
    PROCESSES,
    Relay,
    Route,
    exchange,
    raise_priority,
)
from scripts.benchmarks.browsing.resolvers import OWN, Environment, Setup
from scripts.benchmarks.server import Server

PARTS: dict[str, Literal["udp"] | None] = {"waiting": None, "waiting+forward": "udp"}
"""The parts of the benchmark, each with its transport to the forwarders."""
RRTYPES = (A, AAAA, HTTPS)

_ROUND_TRIPS_S = (0.008, 0.012, 0.020, 0.030, 0.045, 0.090, 0.150, 0.220)
_FORWARDERS = {"198.18.201.1": 0.012, "198.18.201.2": 0.025}
_CLIENTS = [str(ipaddress.ip_address(FIRST_ADDRESS) + number) for number in range(8)]
_FLOODER = "127.2.0.1"
_TRIES = 5
_RETRY_S = 1
_SETTLE_S = 3
"""Time for the other workers to start, after the first one has answered."""

Verdict = Literal["right", "failed", "wrong"]


class Lookup(NamedTuple):
    """The *replies* for each of `RRTYPES`. *lag_s* is the time by which the lookup began late."""

    replies: Sequence[bytes | None]
    wait_s: float
    lag_s: float


@dataclass(frozen=True)
class WaitingRun:
    """The figures of one resolver. Only *verdicts* of wrong answers and *grown_mib* include the
    warm-up."""

    lookups: list[Lookup]
    verdicts: Counter[Verdict]
    queries: int
    flood_queries: int
    kills: int
    memory_mib: float
    grown_mib: float


def evaluate(name: str, replies: Sequence[bytes | None], addresses: Set[str]) -> Verdict:
    """Return the verdict on a lookup of *name*, which does not exist if it has no *addresses*."""
    verdict: Verdict = "right"
    ipv6 = {each for each in addresses if ":" in each}
    rcode = dns.rcode.NOERROR if addresses else dns.rcode.NXDOMAIN
    for octets, expected in zip(replies, (addresses - ipv6, ipv6, set[str]()), strict=True):
        if octets is None:
            verdict = "failed"
            continue
        try:
            reply = dns.message.from_wire(octets, raise_on_truncation=True)
            if reply.rcode() not in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN):
                verdict = "failed"
                continue
            assert isinstance(reply, dns.message.QueryMessage)
            found = set(map(str, reply.resolve_chaining().answer or ()))
            if (str(reply.question[0].name), reply.rcode(), found) != (name, rcode, expected):
                return "wrong"
        except dns.message.Truncated:
            verdict = "failed"
        except dns.exception.DNSException:
            return "wrong"
    return verdict


@dataclass(frozen=True)
class Traffic:
    """Lookups of *names* at *rate* per second, and *flood_qps* random names in *flooded_zone*."""

    names: list[str]
    rate: int
    flood_qps: int = 0
    flooded_zone: str = ""

    def play(self, port: int) -> list[Lookup]:
        """Send the traffic to *port* of 127.0.0.1, and return a result for each name."""
        return asyncio.run(self._play(port))

    async def _play(self, port: int) -> list[Lookup]:
        start_s = time.monotonic()
        lookups = []
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._flood(port, start_s))
            for number, (name, source) in enumerate(zip(self.names, itertools.cycle(_CLIENTS))):
                due_s = start_s + number / self.rate
                await asyncio.sleep(due_s - time.monotonic())
                lookups.append(tasks.create_task(_look_up(name, source, port, due_s)))
        return [each.result() for each in lookups]

    async def _flood(self, port: int, start_s: float) -> None:
        for number in range(len(self.names) * self.flood_qps // self.rate):
            await asyncio.sleep(start_s + number / self.flood_qps - time.monotonic())
            name = f"{FLOOD_PREFIX}{random.getrandbits(48):x}.{self.flooded_zone}"
            # A new port for each query spreads the flood over all workers.
            with socket.socket(type=socket.SOCK_DGRAM) as udp:
                udp.bind((_FLOODER, 0))
                udp.sendto(_compose_query(name, A), ("127.0.0.1", port))


def _compose_query(name: str, rrtype: int) -> bytes:
    header = struct.pack(">6H", random.getrandbits(16), 0x100, 1, 0, 0, 0)
    return header + dns.name.from_text(name).to_digestable() + struct.pack(">2H", rrtype, 1)


async def _look_up(name: str, source: str, port: int, due_s: float) -> Lookup:
    queries = [_compose_query(name, rrtype) for rrtype in RRTYPES]
    start_s = time.monotonic()
    replies = await asyncio.gather(
        *(exchange(query, source, port, _TRIES, _RETRY_S) for query in queries)
    )
    return Lookup(replies, time.monotonic() - start_s, start_s - due_s)


@dataclass(frozen=True)
class WaitingBench:
    """Runs resolvers with *workers* on all *processors*. A *kill_every_s* of 0 kills no worker."""

    environment: Environment
    processors: list[int]
    name_servers: list[Server]
    warm_up: Traffic
    measured: Traffic
    workers: int
    loss: float
    seed: int
    kill_every_s: int

    def run(self, part: str, name: str) -> WaitingRun:
        """Start the resolver *name*, warm it up, and return its figures."""
        setup = Setup(PARTS[part], workers=self.workers, upstreams=(*_FORWARDERS,), is_distant=True)
        with (
            self._distant_servers(setup) as relay,
            resolvers.running(name, setup, self.environment, self.processors) as server,
            PROCESSES.Pool(1, raise_priority) as clients,
        ):
            time.sleep(_SETTLE_S)
            before_mib = _memory_mib(server)
            early = clients.apply(self.warm_up.play, [server.port])
            queries_before = relay.queries.value
            playing = clients.apply_async(self.measured.play, [server.port])
            kills = self._kill_workers(server) if self.kill_every_s and name == OWN else 0
            lookups = playing.get()
            queries = relay.queries.value - queries_before
            memory_mib = _memory_mib(server)
        verdicts = self._evaluate(self.measured, lookups)
        verdicts["wrong"] += self._evaluate(self.warm_up, early)["wrong"]
        flood_queries = relay.flood_queries.value
        grown_mib = memory_mib - before_mib
        return WaitingRun(lookups, verdicts, queries, flood_queries, kills, memory_mib, grown_mib)

    def _evaluate(self, traffic: Traffic, lookups: list[Lookup]) -> Counter[Verdict]:
        addresses = self.environment.internet.addresses
        return Counter(
            evaluate(name, lookup.replies, addresses.get(name, set()))
            for name, lookup in zip(traffic.names, lookups, strict=True)
        )

    @contextlib.contextmanager
    def _distant_servers(self, setup: Setup) -> Iterator[Relay]:
        """Yield a new relay to the name servers and, if *setup* needs one, to a new forwarder."""
        internet = self.environment.internet
        rng = random.Random(f"distances {self.seed}")
        is_recursive = setup.transport is None
        routes = dict.fromkeys(internet.dead_addresses, Route(None, 0, is_recursive))
        for host, server in zip(internet.hosts.values(), self.name_servers, strict=True):
            for address in host.addresses:
                routes[address] = Route(server.port, rng.choice(_ROUND_TRIPS_S), is_recursive)
        port = machine.free_port()
        for address, round_trip_s in _FORWARDERS.items():
            routes[address] = Route(port, round_trip_s, not is_recursive)
        relay = Relay(routes, self.loss, self.seed)
        with relay.running(), contextlib.ExitStack() as stack:
            if not is_recursive:
                forwarder = network.start_forwarder(self.environment, self.processors[-1], port)
                stack.callback(forwarder.stop)
            yield relay

    def _kill_workers(self, server: Server) -> int:
        """Kill the workers of *server* in turn while the traffic lasts; return how many."""
        seconds = len(self.measured.names) // self.measured.rate
        kills = 0
        for number in range((seconds - 1) // self.kill_every_s):
            time.sleep(self.kill_every_s)
            for pid in server.processes():
                if machine.title(pid) == f"dns-worker-{number % self.workers}":
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGKILL)
                        kills += 1
        return kills


def _memory_mib(server: Server) -> float:
    memory = server.memory()
    return memory.own_mib + memory.store_mib
