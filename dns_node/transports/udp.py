"""DNS over UDP: reads and answers the queries on a socket that the supervisor has already bound."""

import socket
import struct
from collections.abc import Sequence
from functools import partial
from typing import Any, Final

import msgspec
from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.dns.answer.respond import Client, Recurse
from dns_node.transports.answering import Answering
from dns_node.transports.clients import NO_PROXIES, Place, Problem
from dns_node.transports.proxy import SIGNATURES, ProxyHeaderError, read_header
from dns_node.transports.proxy_log import log_problem
from dns_node.transports.stage_times import Stage
from dns_node.wire.health_probe import is_probe

BATCH_SIZE_MAX: Final = 64
"""Maximum number of datagrams that Python reads per wake-up, so that other sockets are not
starved."""

BUSY_DATAGRAMS: Final = 64
"""Batch size at which the reader switches from epoll to polling on every reactor iteration; see
`UdpReader.doRead`."""

LAST_BATCHES_MAX: Final = 64
"""Maximum number of batches answered at shutdown; under a flood the socket would never drain."""

DATAGRAM_SIZE_OCTETS_MAX: Final = 4096
"""Size of the receive buffer; a longer query is truncated, and then malformed."""

_IP_PKTINFO: Final = 8
_IPV6_PKTINFO: Final = 50
ANCILLARY_SIZE_OCTETS: Final = socket.CMSG_SPACE(20) + socket.CMSG_SPACE(16)

_SO_MEMINFO: Final = 55
_DATAGRAM_COST_OCTETS: Final = 832
"""The kernel memory that a small datagram occupies in the socket's receive buffer."""

_QUERIES_UDP: Final = INDEX["queries_udp"]
_REPLIES_UDP: Final = INDEX["replies_udp"]
_BATCHES: Final = INDEX["batches"]
_SEND_FAILURES: Final = INDEX["send_failures"]
_PROXY_REFUSED: Final = INDEX["proxy_refused"]

Peer = tuple[str, int] | tuple[str, int, int, int]
Ancillary = list[tuple[int, int, bytes]]
Datagram = tuple[bytes, Peer, Ancillary]
"""A received message, its sender, and the ancillary data needed to send the reply."""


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
        self._answer_all([query], self._monotonic(), waited_s, handover)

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
            received, batch = answering.serve(self.fileno(), self._is_wildcard, self.local)
        else:
            batch = self._receive_with_address() if self._is_wildcard else self._receive()
            received = len(batch)
            probes = sum(is_probe(octets, peer[0]) for octets, peer, _ in batch)
            answering.counters.add(_QUERIES_UDP, received - probes)
            answering.counters.add(_BATCHES, 1 if received else 0)
            if received:
                self._listener.done(self._monotonic() - began_s, received)
        if batch:
            self._answer_all(batch, began_s)
        return received

    def _answer_all(
        self,
        batch: Sequence[Datagram],
        began_s: float,
        waited_s: float = 0.0,
        handover: object = None,
    ) -> None:
        """Answer *batch*, which was received at *began_s*, in Python."""
        answering = self._answering
        replies, deciding_s = 0, self._monotonic()
        # Open the snapshot after receiving, so that answers include all earlier commits.
        answering.begin()
        try:
            for datagram in batch:
                replies += self._answer(datagram, began_s, waited_s, handover)
        finally:
            answering.end()
        self._zone_manager.done(self._monotonic() - deciding_s, len(batch))
        if replies:
            answering.counters.add(_REPLIES_UDP, replies)
            answering.counters.add_latency(self._monotonic() - began_s, replies)

    def _receive(self) -> list[Datagram]:
        batch: list[Datagram] = []
        receive = self._socket.recvfrom
        try:
            while len(batch) < BATCH_SIZE_MAX:
                octets, peer = receive(DATAGRAM_SIZE_OCTETS_MAX)
                batch.append((octets, peer, []))
        except OSError:  # nothing more waits, or an error of an earlier send (ICMP)
            return batch
        return batch

    def _receive_with_address(self) -> list[Datagram]:
        batch: list[Datagram] = []
        receive = self._socket.recvmsg
        try:
            while len(batch) < BATCH_SIZE_MAX:
                octets, ancillary, _, peer = receive(
                    DATAGRAM_SIZE_OCTETS_MAX, ANCILLARY_SIZE_OCTETS
                )
                batch.append((octets, peer, reply_ancillary(ancillary)))
        except OSError:
            return batch
        return batch

    def _answer(self, datagram: Datagram, began_s: float, waited_s: float, handover: object) -> int:
        """Answer *datagram*. Return 1 if a reply was sent that is to be counted with its batch."""
        octets, peer, ancillary = datagram
        source = (peer[0], peer[1])
        if is_probe(octets, peer[0]):
            if probe_reply := self._answering.answer_probe(octets, Client(*source)):
                self._send(probe_reply, peer, ancillary)
            return 0
        # A refused header stays, and makes the datagram a message with an unknown opcode.
        if octets.startswith(SIGNATURES) and (found := self._read_header(octets, source)):
            size_octets, source = found
            octets = octets[size_octets:]
        client = Client(source[0], source[1])
        reply = self._answering.answer(octets, client, self.local)
        if reply is None or not peer[1]:
            return 0
        counters = self._answering.counters_for(client, octets)
        if isinstance(reply, bytes):
            if counters is self._answering.counters:
                return self._send(reply, peer, ancillary)
            self._send_and_count(counters, peer, ancillary, began_s, reply)
            return 0
        if waited_s and isinstance(reply, Recurse):
            reply = msgspec.structs.replace(reply, waited_s=waited_s, handover=handover)
        send = partial(
            self._send_and_count, counters, peer, ancillary, self._monotonic() - waited_s
        )
        self._answering.reply_later(reply, octets, self.local, send)
        return 0

    def _read_header(self, octets: bytes, peer: Place) -> tuple[int, Place] | None:
        """Return the size of a datagram's PROXY header, and the client; None if it is refused."""
        problem = Problem.MALFORMED_PROXY_HEADER  # if the datagram ends within it
        try:
            local, proxies = self.local[0], self.proxies.protocol
            if found := read_header(octets, peer, local, proxies, is_datagram=True):
                return found
        except ProxyHeaderError as error:
            problem = error.problem
        self._answering.counters.add(_PROXY_REFUSED)
        log_problem(problem, peer[0], self._monotonic())
        return None

    def _send_and_count(
        self,
        counters: Counters,
        peer: Peer,
        ancillary: Ancillary,
        began_s: float,
        reply: bytes | None,
    ) -> None:
        """Send *reply*, if there is one, and count it apart from any batch."""
        if reply is not None and self._send(reply, peer, ancillary):
            counters.add(_REPLIES_UDP)
            counters.add_latency(self._monotonic() - began_s, 1)

    def _send(self, reply: bytes, peer: Peer, ancillary: Ancillary) -> int:
        try:
            if ancillary:
                self._socket.sendmsg((reply,), ancillary, 0, peer)
            else:
                self._socket.sendto(reply, peer)
        except OSError:
            self._answering.counters.add(_SEND_FAILURES)
            return 0
        return 1


def reply_ancillary(ancillary: list[tuple[int, int, bytes]]) -> Ancillary:
    """Return the ancillary data that sends a reply from the query's destination address, as given
    in *ancillary*."""
    for level, kind, data in ancillary:
        if level == socket.IPPROTO_IP and kind == _IP_PKTINFO:
            # Interface 0: set only the source address, and leave the route to the kernel.
            local = data[4:8]
            return [(level, kind, struct.pack("=I4s4s", 0, local, local))]
        if level == socket.IPPROTO_IPV6 and kind == _IPV6_PKTINFO:
            # A link-local address means something on its own interface alone.
            is_link_local = data[0] == 0xFE and data[1] & 0xC0 == 0x80
            return [(level, kind, data if is_link_local else data[:16] + bytes(4))]
    return []
