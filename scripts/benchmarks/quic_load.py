"""A load generator for DNS over QUIC (RFC 9250), which dnsperf does not speak.

It is written in Python, so it limits the rate of a fast server.
"""

import asyncio
import contextlib
import itertools
import ssl
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import dns.exception
import dns.message
import dns.rcode
from aioquic.asyncio import QuicConnectionProtocol, connect
from aioquic.quic.configuration import QuicConfiguration
from aioquic.quic.connection import QuicConnection
from aioquic.quic.events import QuicEvent, StreamDataReceived

Sample = list[tuple[str, str, list[str]]]
"""Names and types, each with the records of the right answer as text."""

TIMEOUT_S = 2.0
IN_FLIGHT = 4
"""Open queries on each connection. With 10, Knot DNS 3.4 stops replying to this client."""
QUERIES_MAX = 1000
"""Queries before a connection is replaced. Knot DNS 3.4 answers only 1,024 on one."""


@dataclass(frozen=True)
class Tally:
    """The result of one run. *lost* counts the queries with no reply or a wrong one."""

    done: int
    lost: int
    elapsed_s: float


@dataclass
class _Run:
    """The state that all connections share. Questions are identified by their index."""

    questions: Iterator[tuple[int, bytes]]
    until_s: float
    replies: Counter[tuple[int, bytes]] = field(default_factory=Counter)
    last_reply_s: float = 0.0
    unanswered: int = 0


def ask(port: int, sample: Sample, seconds: float, connections: int) -> Tally:
    """Send the questions of *sample*, in a cycle, to *port* of 127.0.0.1.

    Replies are checked after the clock has stopped. A connection that fails counts as `IN_FLIGHT`
    lost queries.
    """
    queries = [dns.message.make_query(name, rrtype, id=0) for name, rrtype, _ in sample]
    wires = [query.to_wire(prepend_length=True) for query in queries]
    began_s = time.perf_counter()
    run = _Run(itertools.cycle(enumerate(wires)), began_s + seconds)

    async def ask_on_all() -> None:
        await asyncio.gather(*(_keep_asking(port, run) for _ in range(connections)))

    asyncio.run(ask_on_all())
    done = sum(
        count
        for (index, octets), count in run.replies.items()
        if _is_right(octets, queries[index], sample[index][2])
    )
    lost = run.unanswered + run.replies.total() - done
    return Tally(done, lost, max(seconds, run.last_reply_s - began_s))


def _is_right(octets: bytes, query: dns.message.Message, expected: list[str]) -> bool:
    try:
        reply = dns.message.from_wire(octets[2:])
    except dns.exception.DNSException:
        return False
    records = [line for rrset in reply.answer for line in rrset.to_text().splitlines()]
    return (
        int.from_bytes(octets[:2]) == len(octets) - 2
        and query.is_response(reply)
        and reply.rcode() == dns.rcode.NOERROR
        and records == expected
    )


class _Client(QuicConnectionProtocol):
    """One connection, on which each reply is followed by the next query."""

    def __init__(self, run: _Run, quic: QuicConnection, **options: Any):
        super().__init__(quic, **options)
        self._run, self._connection = run, quic
        self._streams: dict[int, tuple[int, bytearray]] = {}
        """By open stream: the index of its question, and the reply so far."""
        self._sent = 0
        self._finished = asyncio.Event()

    async def ask(self) -> None:
        """Ask until the time is up or `QUERIES_MAX` is reached, then close the connection."""
        for _ in range(IN_FLIGHT):
            self._send()
        self.transmit()
        with contextlib.suppress(TimeoutError):
            left_s = self._run.until_s - time.perf_counter()
            await asyncio.wait_for(self._finished.wait(), max(0, left_s) + TIMEOUT_S)
        self._run.unanswered += len(self._streams)
        self._streams.clear()
        self.close()

    def quic_event_received(self, event: QuicEvent) -> None:
        if not isinstance(event, StreamDataReceived) or event.stream_id not in self._streams:
            return
        index, reply = self._streams[event.stream_id]
        reply += event.data
        if event.end_stream:
            del self._streams[event.stream_id]
            self._run.replies[index, bytes(reply)] += 1
            self._run.last_reply_s = time.perf_counter()
            if self._run.last_reply_s < self._run.until_s and self._sent < QUERIES_MAX:
                self._send()
            elif not self._streams:
                self._finished.set()

    def _send(self) -> None:
        index, query = next(self._run.questions)
        stream = self._connection.get_next_available_stream_id()
        self._streams[stream] = (index, bytearray())
        self._connection.send_stream_data(stream, query, end_stream=True)
        self._sent += 1


async def _keep_asking(port: int, run: _Run) -> None:
    # Like dnsperf, the client accepts the server's self-signed certificate.
    settings = QuicConfiguration(
        alpn_protocols=["doq"], verify_mode=ssl.CERT_NONE, idle_timeout=TIMEOUT_S
    )
    # The stack lets the next connection start while the last one is still closing.
    async with contextlib.AsyncExitStack() as stack:
        while time.perf_counter() < run.until_s:
            opening = connect(
                "127.0.0.1", port, configuration=settings, create_protocol=partial(_Client, run)
            )
            try:
                client = await stack.enter_async_context(opening)
            except ConnectionError:
                run.unanswered += IN_FLIGHT
                return
            assert isinstance(client, _Client)
            await client.ask()
