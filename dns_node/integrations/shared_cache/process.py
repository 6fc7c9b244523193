"""The helper process between a node's workers and Redis, so that a slow Redis never blocks a
worker.

Its start description is in the environment (see `system.process`)::

    {"parent": PID, "channel": 7, "data_dir": "/…", "node": "0", "section": {…},
     "log_level": "info", "log_format": "text"}

The node talks to it over the control channel (`control`). Workers connect to a socket in the data
directory.
"""

import asyncio
import contextlib
import logging
import socket
import sys
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import islice
from typing import Any, Final

import msgspec
from redis.asyncio.sentinel import MasterNotFoundError

from dns_node.config.shared_cache_section import SharedCacheSection
from dns_node.diagnostics import logs
from dns_node.integrations.shared_cache.control import CacheReport, ClusterState
from dns_node.integrations.shared_cache.redis_store import FAILURES, RedisStore
from dns_node.integrations.shared_cache.seal import PREFIX, Seal
from dns_node.resolver.cache.rrset_entry import RRsetEntry
from dns_node.resolver.cache.shared_cache_messages import (
    PACKET_OCTETS_MAX,
    SOCKET,
    Availability,
    Hits,
    Learnt,
    Lookup,
    ToWorker,
    compose_message,
    is_misdated,
    parse_from_worker,
    row_of,
)
from dns_node.system import pipe
from dns_node.system.process import init_helper
from dns_node.system.typed_messages import parse_message, send_message
from dns_node.system.unix_socket import bind_privately
from dns_node.system.world import Clock, World

PROBE_S: Final = 0.3
BATCH_ENTRIES: Final = 200
READS_MAX: Final = 8
"""Maximum number of lookup batches in flight to Redis, including batches that the workers no longer
wait for."""
UNWRITTEN_MAX: Final = 20_000
"""Maximum length of the write queue. The oldest entries are dropped if Redis can't keep up with the
workers."""
LEARNT_MAX: Final = 20_000
"""Maximum number of recent entries that are kept for rewriting when the cluster's key changes."""

Entry = tuple[bytes, RRsetEntry]
"""(group id, cache entry). Workers with the same resolver settings form a group."""

_log = logging.getLogger("dns_node.shared_cache")
FAILURES_MAX: Final = 5
"""Number of consecutive failures after which Redis is no longer used."""

PROBES: Final = 3
"""Number of consecutive successful probes after which Redis is used again."""


@dataclass(slots=True)
class Breaker:
    """A circuit breaker; *is_on* means that Redis is used. It starts off, until the probes
    succeed."""

    is_on: bool = False
    _in_row: int = 0
    """Consecutive failures while on, or consecutive successful probes while off."""

    def note(self, is_good: bool) -> bool:
        """Record the outcome of a lookup or probe; return whether `is_on` has changed."""
        self._in_row = self._in_row + 1 if is_good != self.is_on else 0
        if self._in_row < (FAILURES_MAX if self.is_on else PROBES):
            return False
        self.is_on, self._in_row = not self.is_on, 0
        return True


class SharedCache:
    """Answers the workers' lookups from *store*, and writes their newly resolved RRsets to it."""

    def __init__(self, clock: Clock, store: RedisStore, wait_s: float, channel: socket.socket):
        self._clock = clock
        self._store, self._wait_s, self._channel = store, wait_s, channel
        self._slow = f"a reply takes longer than {wait_s * 1000:.0f} ms"
        self._seal: Seal | None = None
        self._last_seal: Seal | None = None
        """The authenticator for the last cluster key received, used to detect key changes. Unlike
        `_seal`, it is kept while this node waits for a new key."""
        self._ahead_ms = self._flushed_ms = 0
        self._breaker = Breaker()
        self._workers: set[socket.socket] = set()
        self._lookups: list[tuple[socket.socket, Lookup]] = []
        self._reads: set[asyncio.Task[Any]] = set()
        self._unwritten: deque[Entry] = deque(maxlen=UNWRITTEN_MAX)
        self._learnt: dict[tuple[bytes, bytes], Entry] = {}
        """The entries most recently resolved by this node's workers, by group and key, oldest
        first."""
        self._has_more = asyncio.Event()
        self._problems = {"read": "", "write": ""}
        self._reported: str | None = None

    async def run(self, listening: socket.socket) -> None:
        """Serve the workers that connect to *listening*, for ever."""
        loop = asyncio.get_running_loop()
        loop.add_reader(self._channel, self._follow_node)
        loop.add_reader(listening, self._accept, listening)
        await asyncio.gather(self._probe(), self._write())

    # ---- the node and the workers

    def _follow_node(self) -> None:
        while (message := pipe.receive(self._channel)) is not None:
            if not isinstance(state := parse_message(message, ClusterState), ClusterState):
                continue
            self._ahead_ms, self._flushed_ms = state.ahead_ms, state.flushed_ms
            key = bytes.fromhex(state.key)
            self._seal = Seal(key) if key else None
            if self._seal not in (None, self._last_seal):
                # The key changed because a member left. Entries under the old key are no longer
                # trusted, so write this node's own entries again under the new key.
                self._last_seal = self._seal
                self._unwritten.extend(self._learnt.values())
                self._has_more.set()

    def _accept(self, listening: socket.socket) -> None:
        worker, _ = listening.accept()
        worker.setblocking(False)
        self._workers.add(worker)
        asyncio.get_running_loop().add_reader(worker, self._receive, worker)
        self._send(worker, Availability(self._breaker.is_on))

    def _receive(self, worker: socket.socket) -> None:
        with contextlib.suppress(BlockingIOError):
            try:
                while octets := worker.recv(PACKET_OCTETS_MAX):
                    message = parse_from_worker(octets)
                    if isinstance(message, Lookup):
                        self._lookups.append((worker, message))
                    else:
                        self._learn(message)
                self._leave(worker)
            except ConnectionError:
                self._leave(worker)
        if self._lookups:
            self._begin_read()

    def _leave(self, worker: socket.socket) -> None:
        self._workers.discard(worker)
        asyncio.get_running_loop().remove_reader(worker)
        worker.close()

    def _send(self, worker: socket.socket, message: ToWorker) -> None:
        # A busy or dead worker just misses the reply; its lookup times out.
        with contextlib.suppress(OSError):
            worker.send(compose_message(message))

    # ---- reading

    def _begin_read(self) -> None:
        lookups, self._lookups = self._lookups, []
        if self._seal is None or not self._breaker.is_on or len(self._reads) >= READS_MAX:
            for worker, lookup in lookups:
                self._send(worker, Hits(lookup.number, ()))
            return
        task = asyncio.ensure_future(self._read(self._seal, lookups))
        self._reads.add(task)
        task.add_done_callback(self._reads.discard)

    async def _read(self, seal: Seal, lookups: list[tuple[socket.socket, Lookup]]) -> None:
        places = [seal.place(lookup.group, key) for _, lookup in lookups for key in lookup.keys]
        values = iter(await self._ask(places) or [None] * len(places))
        for worker, lookup in lookups:
            found = (self._open(seal, lookup, key, next(values)) for key in lookup.keys)
            rows = tuple(row_of(entry) for entry in found if entry is not None)
            self._send(worker, Hits(lookup.number, rows))

    def _open(
        self, seal: Seal, lookup: Lookup, key: bytes, value: bytes | None
    ) -> RRsetEntry | None:
        if value is None:
            return None
        now_s = self._clock.time()
        now_ms = int(now_s * 1000) + self._ahead_ms
        # A worker may learn of a flush before this process does.
        if lookup.flushed_ms > self._flushed_ms and not is_misdated(lookup.flushed_ms, now_ms):
            return None
        return seal.read(lookup.group, key, value, now_s, self._ahead_ms, self._flushed_ms)

    async def _ask(self, places: list[bytes]) -> Any:
        """Return the values of the Redis keys *places*, or None if Redis fails. A failure, or a
        reply that is too slow for the workers, counts against the circuit breaker."""
        began_s, values = self._clock.monotonic(), None
        late = asyncio.get_running_loop().call_later(self._wait_s, self._note_read, self._slow)
        try:
            values, problem = await self._store.read(places), ""
        except FAILURES as error:
            problem = _text(error)
        late.cancel()
        if self._clock.monotonic() < began_s + self._wait_s:  # Otherwise the timer has noted it.
            self._note_read(problem)
        return values

    async def _probe(self) -> None:
        while True:
            if not self._breaker.is_on and self._seal is not None:
                await self._ask([PREFIX])
            await asyncio.sleep(PROBE_S)

    def _note_read(self, problem: str) -> None:
        if self._breaker.note(not problem):
            self._problems["write"] = ""  # Nothing is written while the breaker is off.
            for worker in self._workers:
                self._send(worker, Availability(self._breaker.is_on))
        if problem and not self._breaker.is_on:
            self._report("read", problem)
        elif self._breaker.is_on:
            self._report("read", "")

    # ---- writing

    def _learn(self, learnt: Learnt) -> None:
        for row in learnt.rows:
            entry = learnt.group, RRsetEntry(*row)
            self._unwritten.append(entry)
            place = learnt.group, entry[1].key
            self._learnt.pop(place, None)
            self._learnt[place] = entry
        for place in list(islice(self._learnt, max(0, len(self._learnt) - LEARNT_MAX))):
            del self._learnt[place]
        self._has_more.set()

    async def _write(self) -> None:
        while True:
            await self._has_more.wait()
            self._has_more.clear()
            while self._unwritten:
                if not self._breaker.is_on or self._seal is None:
                    await asyncio.sleep(PROBE_S)
                    continue
                size = min(BATCH_ENTRIES, len(self._unwritten))
                batch = [self._unwritten.popleft() for _ in range(size)]
                try:
                    await self._store.write(self._compose(self._seal, batch))
                    self._report("write", "")
                except FAILURES as error:
                    self._report("write", _text(error))
                    if isinstance(error, MasterNotFoundError):  # A failover has not ended yet.
                        self._unwritten.extendleft(reversed(batch))
                        await asyncio.sleep(PROBE_S)

    def _compose(self, seal: Seal, entries: Iterable[Entry]) -> list[tuple[bytes, bytes, int]]:
        """Convert the unexpired *entries* to the (key, value, lifetime in ms) tuples for
        `RedisStore.write`."""
        now_s, ahead_ms = self._clock.time(), self._ahead_ms
        return [
            (seal.place(group, entry.key), seal.compose(group, entry, ahead_ms), left_ms)
            for group, entry in entries
            if (left_ms := int((entry.expires_s - now_s) * 1000)) > 0
        ]

    # ---- status reports to the node

    def _report(self, what: str, problem: str) -> None:
        self._problems[what] = problem
        text = self._problems["read"] or self._problems["write"]
        if text != self._reported and send_message(self._channel, CacheReport(text)):
            self._reported = text


def _text(error: Exception) -> str:
    return f"{type(error).__name__}: {error}"[:300].strip().rstrip(".")


def _listen(data_directory: str) -> socket.socket:
    """Return the socket for the workers, which only this user can open."""
    listening = bind_privately(data_directory, SOCKET, socket.SOCK_SEQPACKET)
    listening.listen()
    listening.setblocking(False)
    return listening


def main(world: World) -> int:
    """Run the shared cache's helper process until the node stops it."""
    start = init_helper("dns-cache")
    logs.begin_helper_logging(start, "cache")
    section = msgspec.convert(start["section"], SharedCacheSection)

    async def serve() -> None:
        channel = socket.socket(fileno=start["channel"])
        cache = SharedCache(world.clock, RedisStore(section), section.wait_ms / 1000, channel)
        await cache.run(_listen(start["data_dir"]))

    try:
        world.run_async(serve())
    except Exception:
        _log.exception("internal error")
    return 1


if __name__ == "__main__":
    sys.exit(main(World()))
