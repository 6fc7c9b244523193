"""Asking a nameserver: one question by dnspython, hundreds at once, or the real dig."""

import socket
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype

from tests.simulator.running import world

HOST = "127.0.0.1"
TRANSFERS = dns.rdatatype.AXFR, dns.rdatatype.IXFR
NOT_YET = (OSError, EOFError, dns.exception.Timeout)
"""What a question raises while nobody answers; for `eventually(..., ignore=NOT_YET)`."""


def ask(
    port: int, name: str, rrtype: str = "A", *, tcp: bool = False, timeout_s: float = 2.0
) -> dns.message.Message:
    """Return the reply to one question; dns.exception.Timeout or OSError when there is none."""
    query = dns.message.make_query(name, rrtype)
    query.flags &= ~dns.flags.RD
    return exchange(port, query, tcp=tcp, timeout_s=timeout_s)


def exchange(
    port: int,
    query: dns.message.Message,
    *,
    tcp: bool = False,
    timeout_s: float = 2.0,
    source: str = "",
) -> dns.message.Message:
    """Return the reply to *query*; dns.exception.Timeout or OSError when there is none."""
    reply = next(replies(port, query, tcp=tcp, timeout_s=timeout_s, source=source))
    assert query.is_response(reply), reply
    return reply


def replies(
    port: int,
    query: dns.message.Message,
    *,
    tcp: bool = True,
    timeout_s: float = 2.0,
    source: str = "",
) -> Iterator[dns.message.Message]:
    """Send *query*, and yield each reply, as in a zone transfer. Unlike dnspython's own functions,
    this also waits in simulated time."""
    octets, previous = query.to_wire(prepend_length=tcp), None
    with world().new_socket(
        socket.AF_INET, socket.SOCK_STREAM if tcp else socket.SOCK_DGRAM
    ) as link:
        link.settimeout(timeout_s)
        link.bind((source, 0))
        try:
            if tcp:
                link.connect((HOST, port))
                link.sendall(octets)
            else:
                link.sendto(octets, (HOST, port))
            with link.makefile("rb") as stream:
                while (
                    octets := stream.read(int.from_bytes(stream.read(2)))
                    if tcp
                    else link.recv(65_535)
                ):
                    is_transfer = bool(query.question) and query.question[0].rdtype in TRANSFERS
                    previous = dns.message.from_wire(
                        octets, query.keyring, query.mac, xfr=is_transfer, multi=is_transfer,
                        tsig_ctx=previous and previous.tsig_ctx, one_rr_per_rrset=is_transfer,
                    )  # fmt: skip
                    yield previous
        except TimeoutError:
            raise dns.exception.Timeout from None
    raise EOFError


def values(reply: dns.message.Message, rrtype: str = "A") -> list[str]:
    """Return the rdata texts of *rrtype* in the answer section, sorted."""
    wanted = dns.rdatatype.from_text(rrtype)
    return sorted(
        rdata.to_text() for rrset in reply.answer if rrset.rdtype == wanted for rdata in rrset
    )


def rcode_text(reply: dns.message.Message) -> str:
    """Return "NOERROR", "NXDOMAIN", … of *reply*."""
    return dns.rcode.to_text(reply.rcode())


def is_authoritative(reply: dns.message.Message) -> bool:
    """Say whether the AA bit is set (RFC 1035 section 4.1.1)."""
    return bool(reply.flags & dns.flags.AA)


def dig(port: int, *words: str, timeout_s: float = 10.0) -> str:
    """Return what the real dig prints for *words* asked at 127.0.0.1:*port*."""
    command = ["dig", "-p", str(port), f"@{HOST}", "+tries=1", "+time=3", *words]
    done = subprocess.run(command, capture_output=True, text=True, timeout=timeout_s)
    return done.stdout


@dataclass
class Tally:
    """What many sources were told: *values* per source, how many got no reply at all."""

    replies: list[tuple[str, tuple[str, ...]]] = field(default_factory=list)
    unanswered: int = 0

    def others_than(self, rcode: str, texts: tuple[str, ...]) -> list[tuple[str, tuple[str, ...]]]:
        """Return the replies that are not (*rcode*, *texts*): the stale ones."""
        return [reply for reply in self.replies if reply != (rcode, texts)]


class Sources:
    """*count* UDP sockets, each with its own source port, so that every worker of a SO_REUSEPORT
    group gets its share of the questions; reused from round to round."""

    def __init__(self, ports: list[int], count: int = 100):
        self._sockets: list[socket.socket] = []
        for port in ports:
            for _ in range(count):
                source = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
                source.setblocking(False)
                source.connect((HOST, port))
                self._sockets.append(source)

    def ask(self, name: str, rrtype: str = "A", timeout_s: float = 3.0) -> Tally:
        """Ask from every source at once and return all replies; ICMP errors count as no reply."""
        query = dns.message.make_query(name, rrtype)
        octets = query.to_wire()
        tally = Tally()
        waiting = {}
        for source in self._sockets:
            try:
                source.send(octets)
                waiting[source.fileno()] = source
            except OSError:
                tally.unanswered += 1
        while waiting and (ready := world().await_input(waiting, timeout_s)):
            for descriptor in ready:
                try:
                    reply = dns.message.from_wire(waiting[descriptor].recv(65_535))
                except OSError:
                    tally.unanswered += 1
                else:
                    if reply.id != query.id:
                        continue  # A late reply of an earlier round.
                    tally.replies.append((rcode_text(reply), tuple(values(reply, rrtype))))
                del waiting[descriptor]
        tally.unanswered += len(waiting)
        return tally

    def close(self) -> None:
        """Close all sockets."""
        for source in self._sockets:
            source.close()

    def __enter__(self) -> Sources:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
