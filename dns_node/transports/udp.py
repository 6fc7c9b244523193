"""DNS over UDP: reads and answers the queries on a socket that the supervisor has already bound."""

import socket
from functools import partial
from typing import Any, Final

from msgspec.structs import replace
from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Recurse
from dns_node.transports.answering import Answering
from dns_node.transports.clients import NO_PROXIES, Problem
from dns_node.transports.datagram_batch import (
    Batch,
    Datagram,
    DatagramBatch,
    ListedDatagrams,
    ReturnAddress,
    send_one,
)
from dns_node.transports.proxy import SIGNATURES, ProxyHeaderError, read_header
from dns_node.transports.proxy_log import log_problem
from dns_node.transports.stage_times import Stage
from dns_node.wire.health_probe import is_probe

BUSY_DATAGRAMS: Final = 64
"""Batch size at which the reader switches from epoll to polling on every reactor iteration; see
`UdpReader.doRead`."""

LAST_BATCHES_MAX: Final = 64
"""Maximum number of batches answered at shutdown; under a flood the socket would never drain."""

_SO_MEMINFO: Final = 55
_DATAGRAM_COST_OCTETS: Final = 832
"""The kernel memory that a small datagram occupies in the socket's receive buffer."""

_QUERIES_UDP: Final = INDEX["queries_udp"]
_REPLIES_UDP: Final = INDEX["replies_udp"]
_BATCHES: Final = INDEX["batches"]
_SEND_FAILURES: Final = INDEX["send_failures"]
_PROXY_REFUSED: Final = INDEX["proxy_refused"]


@implementer(IReadDescriptor)
class UdpReader:
    """Reads batches of datagrams, answers them and sends the replies.

    *is_wildcard* means that the socket is bound to all addresses. Each reply is then sent from the
    query's destination address, which the kernel reports (IP_PKTINFO must already be enabled).
    *proxies* may be replaced at any time.
    """

    def __init__(self, udp: socket.socket, answering: Answering, *, is_wildcard: bool):
        self._monotonic = answering.clock.monotonic
        self.proxies = NO_PROXIES
        self._socket = udp
        self._answering = answering
        self._is_wildcard = is_wildcard
        self._listener = Stage(answering.counters, "listener")
        self._zone_manager = Stage(answering.counters, "zone_manager")
        name = udp.getsockname()
        self.local = (str(name[0]), int(name[1]))
        self._batch: DatagramBatch | None = None
        self._reactor: Any = None
        self._next_batch: Any = None
        answering.readers[udp.fileno()] = self

    def start(self, reactor: Any) -> None:
        """Register the socket with *reactor*, and start answering queries."""
        self._reactor = reactor
        reactor.addReader(self)

    def stop(self, reactor: Any) -> None:
        """Answer the queued datagrams, then stop reading."""
        reactor.removeReader(self)
        if self._next_batch is not None:
            self._next_batch.cancel()
            self._next_batch = None
        for _ in range(LAST_BATCHES_MAX):
            if not self._answer_batch():
                return

    def waiting(self) -> int:
        """Estimate the number of datagrams in the socket's receive queue; 0 if unknown."""
        try:
            octets = self._socket.getsockopt(socket.SOL_SOCKET, _SO_MEMINFO, 4)
        except OSError:  # Before Linux 4.12
            return 0
        return -(-int.from_bytes(octets, "little") // _DATAGRAM_COST_OCTETS)

    def fileno(self) -> int:
        """Return the socket's file descriptor for the reactor, or -1 if it is closed."""
        return self._socket.fileno()

    def take_pending(self, query: Datagram, waited_s: float, handover: object) -> None:
        """Answer a query that the native core began to resolve and then passed to Python. The other
        arguments are those of `Recurse`."""
        self._answer_all(
            ListedDatagrams(self._socket, [query]), self._monotonic(), waited_s, handover
        )

    def logPrefix(self) -> str:  # noqa: N802 (Twisted's name)
        """Return the prefix for Twisted's log messages."""
        return "udp"

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Do nothing when the reactor stops: the socket is closed when the process exits."""

    def doRead(self) -> None:  # noqa: N802
        """Answer a batch of datagrams; called by the reactor.

        While batches are large, the socket is removed from epoll and read on every reactor
        iteration instead. For each datagram sent from a socket in epoll, the kernel checks for
        waiting writers, which is 5% of the cost of an answer.
        """
        if self._is_busy():
            self._reactor.removeReader(self)
            self._next_batch = self._reactor.callLater(0, self._run_batch)
        # Nothing is returned: that would be an error to the reactor.

    def _run_batch(self) -> None:
        self._next_batch = None
        if self._is_busy():
            self._next_batch = self._reactor.callLater(0, self._run_batch)
        else:
            self._reactor.addReader(self)

    def _is_busy(self) -> bool:
        """Answer one batch; return whether it was large. Exceptions are reported rather than
        raised, so that the socket is never left unwatched."""
        try:
            return self._answer_batch() >= BUSY_DATAGRAMS
        except Exception as error:
            self._answering.report("a batch of datagrams could not be answered", error)
            return False

    def _answer_batch(self) -> int:
        """Answer one batch; return how many datagrams it had."""
        answering = self._answering
        began_s = self._monotonic()
        if answering.native is not None:
            received, fallbacks = answering.serve(self.fileno(), self._is_wildcard, self.local)
            if fallbacks:
                self._answer_all(ListedDatagrams(self._socket, fallbacks), began_s)
            return received
        batch = self._batch = self._batch or DatagramBatch(self._socket, self._is_wildcard)
        if received := batch.receive():
            self._listener.done(self._monotonic() - began_s, received)
            answering.counters.add(_BATCHES)
            answering.counters.add(_QUERIES_UDP, received - self._answer_all(batch, began_s))
        return received

    def _answer_all(
        self, batch: Batch, began_s: float, waited_s: float = 0.0, handover: object = None
    ) -> int:
        """Answer *batch*, which was received at *began_s*, in Python. Return the number of health
        probes in it."""
        answering, local, deciding_s = self._answering, self.local, self._monotonic()
        answer, has_uncounted = answering.answer, answering.has_uncounted
        replies: list[bytes | None] = []
        probes = 0
        # Open the snapshot after receiving, so that answers include all earlier commits.
        answering.begin()
        try:
            for octets, client in zip(batch.queries, batch.clients, strict=True):
                if is_probe(octets, client.address):
                    if probe_reply := answering.answer_probe(octets, client):
                        self._send(probe_reply, batch.return_address(len(replies)))
                    replies.append(None)
                    probes += 1
                    continue
                if octets.startswith(SIGNATURES):
                    octets, client = self._skip_header(octets, client)
                reply = answer(octets, client, local)
                if reply is None or (reply.__class__ is bytes and not has_uncounted):
                    replies.append(reply)
                    continue
                if waited_s and isinstance(reply, Recurse):
                    reply = replace(reply, waited_s=waited_s, handover=handover)
                counters = answering.counters_for(client, octets)
                address = batch.return_address(len(replies))
                send = partial(self._send_and_count, counters, address, began_s - waited_s)
                if not isinstance(reply, bytes):
                    answering.reply_later(reply, octets, local, send)
                elif counters is answering.counters:
                    replies.append(reply)
                    continue
                else:
                    send(reply)
                replies.append(None)
            sent = batch.send(replies)
        finally:
            answering.end()
        ended_s = self._monotonic()
        self._zone_manager.done(ended_s - deciding_s, len(replies))
        if failures := len(replies) - replies.count(None) - sent:
            answering.counters.add(_SEND_FAILURES, failures)
        if sent:
            answering.counters.add(_REPLIES_UDP, sent)
            answering.counters.add_latency(ended_s - began_s, sent)
        return probes

    def _skip_header(self, octets: bytes, peer: Client) -> tuple[bytes, Client]:
        """Return the datagram *octets* without its PROXY header, and the client that this names. A
        refused header stays, and makes the datagram a message with an unknown opcode."""
        problem = Problem.MALFORMED_PROXY_HEADER  # if the datagram ends within it
        try:
            place, proxies = (peer.address, peer.port), self.proxies.protocol
            if found := read_header(octets, place, self.local[0], proxies, is_datagram=True):
                return octets[found[0] :], Client(*found[1])
        except ProxyHeaderError as error:
            problem = error.problem
        self._answering.counters.add(_PROXY_REFUSED)
        log_problem(problem, peer.address, self._monotonic())
        return octets, peer

    def _send_and_count(
        self, counters: Counters, address: ReturnAddress, began_s: float, reply: bytes | None
    ) -> None:
        """Send *reply*, if there is one, and count it apart from any batch."""
        if reply is not None and self._send(reply, address):
            counters.add(_REPLIES_UDP)
            counters.add_latency(self._monotonic() - began_s, 1)

    def _send(self, reply: bytes, address: ReturnAddress) -> bool:
        if not (is_sent := send_one(self._socket, reply, address)):
            self._answering.counters.add(_SEND_FAILURES)
        return is_sent
