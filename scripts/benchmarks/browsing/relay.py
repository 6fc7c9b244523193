"""A process that puts servers at a distance: it delays, drops and counts their queries."""

import asyncio
import contextlib
import multiprocessing
import os
import random
import socket
from collections.abc import Iterator
from functools import partial
from typing import NamedTuple

from scripts.benchmarks import machine
from scripts.benchmarks.server import START_MAX_S, StartError

FLOOD_PREFIX = "flood-"
PROCESSES = multiprocessing.get_context("fork")

_JITTER = (0.9, 1.2)
_TIMEOUT_S = 5


class Route(NamedTuple):
    """The way to the server at *port* of 127.0.0.1, or to a dead server if that is None. Queries
    are counted and lost only if the route *is_measured*."""

    port: int | None
    round_trip_s: float
    is_measured: bool


def raise_priority() -> None:
    """Give this child process the priority that the servers have."""
    os.setsid()
    machine.prefer(os.getpid())
    with contextlib.suppress(OSError):
        os.nice(-20)


async def exchange(
    query: bytes, source: str, port: int, tries: int, timeout_s: float
) -> bytes | None:
    """Send *query* from a new port of *source* to *port* of 127.0.0.1; return the reply or None."""
    with socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as udp:
        udp.bind((source, 0))
        for _ in range(tries):
            udp.sendto(query, ("127.0.0.1", port))
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(timeout_s):
                    while True:
                        reply = await asyncio.get_running_loop().sock_recv(udp, 4096)
                        # A late reply may be meant for an earlier user of the port.
                        if reply[:2] == query[:2]:
                            return reply
    return None


class Relay:
    """Listens at port 53 of each address in *routes*, and drops the share *loss* of UDP queries."""

    def __init__(self, routes: dict[str, Route], loss: float, seed: int):
        self._routes = routes
        self._loss = loss
        self._rng = random.Random(f"loss {seed}")
        self._ready = PROCESSES.Event()
        self._tasks = asyncio.TaskGroup()
        self.queries = PROCESSES.RawValue("q")
        """The number of queries so far, except those for the names of a flood."""
        self.flood_queries = PROCESSES.RawValue("q")

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Run the process during the block. Raises StartError if it fails."""
        process = PROCESSES.Process(target=lambda: asyncio.run(self._serve()))
        process.start()
        try:
            if not self._ready.wait(START_MAX_S):
                raise StartError("the relay does not start")
            yield
            if not process.is_alive():
                raise StartError("the relay ended during the run")
        finally:
            process.kill()
            process.join()

    async def _serve(self) -> None:
        raise_priority()
        parent = os.getppid()
        async with self._tasks:
            for address, route in self._routes.items():
                udp = socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
                udp.bind((address, 53))
                asyncio.get_running_loop().add_reader(udp, self._receive, route, udp)
                if route.port:
                    await asyncio.start_server(partial(self._relay_stream, route), address, 53)
            self._ready.set()
            while os.getppid() == parent:
                await asyncio.sleep(1)

    def _count(self, route: Route, query: bytes) -> None:
        counter = self.flood_queries if FLOOD_PREFIX.encode() in query.lower() else self.queries
        counter.value += route.is_measured

    async def _delay(self, route: Route) -> None:
        await asyncio.sleep(route.round_trip_s * self._rng.uniform(*_JITTER))

    def _receive(self, route: Route, udp: socket.socket) -> None:
        async def answer(port: int) -> None:
            if reply := await exchange(query, "127.0.0.1", port, 1, _TIMEOUT_S):
                await self._delay(route)
                udp.sendto(reply, peer)

        query, peer = udp.recvfrom(4096)
        self._count(route, query)
        is_lost = route.is_measured and self._rng.random() < self._loss
        if route.port and not is_lost:
            self._tasks.create_task(answer(route.port))

    async def _relay_stream(
        self, route: Route, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        async def answer(query: bytes) -> None:
            with contextlib.suppress(EOFError, OSError):
                from_server, to_server = await asyncio.open_connection("127.0.0.1", route.port)
                with contextlib.closing(to_server):
                    to_server.write(query)
                    reply = await _read_message(from_server)
                await self._delay(route)
                if not writer.is_closing():
                    writer.write(reply)

        with contextlib.suppress(EOFError, OSError), contextlib.closing(writer):
            await self._delay(route)  # The handshake.
            while True:
                query = await _read_message(reader)
                self._count(route, query)
                self._tasks.create_task(answer(query))


async def _read_message(reader: asyncio.StreamReader) -> bytes:
    """Return the next message of a TCP connection, with its length prefix."""
    prefix = await reader.readexactly(2)
    return prefix + await reader.readexactly(int.from_bytes(prefix))
