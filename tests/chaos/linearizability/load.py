"""Sends the workload to all nodes at a limited rate, and records the history."""

import random
import threading
import time
from collections.abc import Callable, Collection, Mapping
from concurrent.futures import Future, ThreadPoolExecutor

from tests.chaos.linearizability.client import Client, Target
from tests.chaos.linearizability.console_client import ConsoleClient, PipeClient
from tests.chaos.linearizability.history import (
    Interface,
    Kind,
    Operation,
    Read,
    Reply,
    Request,
    Result,
)
from tests.chaos.linearizability.http_clients import HttpClient, PowerDnsClient
from tests.chaos.linearizability.update_client import UpdateClient
from tests.chaos.linearizability.workload import SHARES, Groups, choose_requests, interfaces_for

CLIENTS: dict[Interface, type[Client]] = {
    Interface.HTTP: HttpClient,
    Interface.CONSOLE: ConsoleClient,
    Interface.PIPE: PipeClient,
    Interface.UPDATE: UpdateClient,
    Interface.POWERDNS: PowerDnsClient,
}

CLIENTS_PER_INTERFACE = 2
"""For each node.  A node that hangs holds up only its own clients."""
RECONNECT_S = 0.5
"""Without this pause, a node that is down would use up much of the rate."""
SEQUENCES_AT_ONCE = (1, 1, 2, 3)
SEQUENCE_LENGTHS = (2, 3, 4, 5)


class Load:
    """Requests come in bursts, so that even a low average rate provokes races.

    A burst has a few concurrent sequences about one key.  Within a sequence, each request goes to
    a random node as soon as the previous one is answered: other nodes are most likely to be behind
    at that moment.  Times in `history` are those of *clock*.
    """

    def __init__(
        self,
        targets: Mapping[int, Target],
        edges: Collection[int],
        is_old: Callable[[int], bool],
        clock: Callable[[], float],
        rate_per_s: float,
        seed: int,
    ):
        self.history: list[Operation] = []
        self.groups = Groups()
        self.failures: list[str] = []
        self._edges, self._is_old, self._clock = edges, is_old, clock
        self._rate_per_s, self._rng = rate_per_s, random.Random(f"load {seed}")
        self._idle = {
            (n, interface): [client(target) for _ in range(CLIENTS_PER_INTERFACE)]
            for n, target in targets.items()
            for interface, client in CLIENTS.items()
        }
        self._lock, self._stopping = threading.Lock(), threading.Event()
        self._threads = ThreadPoolExecutor(len(self._idle) * CLIENTS_PER_INTERFACE + 2)
        self._tasks: list[Future[None]] = []

    def start(self) -> None:
        """Begin to send requests."""
        self._tasks.append(self._threads.submit(self._send_bursts))

    def cancel(self) -> None:
        """Send no more requests."""
        self._stopping.set()

    def finish(self) -> None:
        """Send no more requests and wait for the last replies."""
        self.cancel()
        for task in self._tasks:  # The first one appends the others, and ends before they are read.
            task.result()
        self._threads.shutdown()
        for clients in self._idle.values():
            for client in clients:
                client.close()

    def _send_bursts(self) -> None:
        rng, due_s = self._rng, time.monotonic()
        while not self._stopping.wait(max(0.0, due_s - time.monotonic())):
            (kind,) = rng.choices(list(SHARES), list(SHARES.values()))
            place = rng.random()
            lengths = rng.choices(SEQUENCE_LENGTHS, k=rng.choice(SEQUENCES_AT_ONCE))
            for length in lengths:
                own_rng = random.Random(rng.random())
                self._tasks.append(
                    self._threads.submit(self._send_sequence, own_rng, kind, place, length)
                )
            due_s = time.monotonic() + sum(lengths) / self._rate_per_s

    def _send_sequence(self, rng: random.Random, kind: Kind, place: float, length: int) -> None:
        """Send *length* requests about the key at *place* (0 to 1) in the current group."""
        for _ in range(length):
            with self._lock:
                group, routes = self.groups.current(kind), self._idle_routes(kind)
                if group is None or not routes or self._stopping.is_set():
                    return
                n, interface = rng.choice(routes)
                client = self._idle[n, interface].pop()
                key = group.keys[int(place * len(group.keys))]
                requests = choose_requests(rng, group, key, interface)
                for _ in requests:
                    group.begin()
            is_old, call_s = self._is_old(n), self._clock()
            replies = self._send(client, requests)
            return_s = self._clock()
            if replies[0].result is Result.NOT_SENT:
                self._stopping.wait(RECONNECT_S)
            with self._lock:
                self._idle[n, interface].append(client)
                for pair in zip(requests, replies, strict=True):
                    group.end(*pair)
                    self.history.append(
                        Operation(group.name, n, interface, *pair, call_s, return_s, is_old)
                    )

    def _send(self, client: Client, requests: list[Request]) -> list[Reply]:
        try:
            return client.send_all(requests)
        except Exception as error:  # It fails the run, but the history is still worth checking.
            self.failures.append(f"the reply to '{requests[0]}' can't be understood: {error!r}")
            client.close()
            result = Result.NOT_MADE if isinstance(requests[0], Read) else Result.UNKNOWN
            return [Reply(result)] * len(requests)

    def _idle_routes(self, kind: Kind) -> list[tuple[int, Interface]]:
        return [
            (n, interface)
            for (n, interface), clients in self._idle.items()
            if clients and interface in interfaces_for(kind, n in self._edges)
        ]
