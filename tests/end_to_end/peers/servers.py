"""Authoritative servers that prepare the correct reply, and let a behaviour change it."""

import ssl
from collections.abc import Callable
from dataclasses import dataclass, field

import dns.flags
import dns.message
import dns.name
import dns.rcode
import dns.rrset
from dns.rdatatype import NS

from tests.resolver.scenario import authority
from tests.resolver.scenario.zones import Zone

PAYLOAD_OCTETS = 1232
MESSAGE_OCTETS_MAX = 65_535


def rrset(owner: dns.name.Name | str, rrtype: int, *values: str) -> dns.rrset.RRset:
    """Return an RRset with a TTL of five minutes."""
    return dns.rrset.from_text(owner, 300, "IN", rrtype, *values)


def correct_reply(
    zones: list[Zone], name: dns.name.Name, rrtype: int, is_do: bool = True
) -> dns.message.Message:
    """Return the reply of a correct server that has *zones*."""
    query = dns.message.make_query(name.canonicalize(), rrtype, want_dnssec=is_do)
    return dns.message.from_wire(authority.answer(query.to_wire(), zones, is_udp=False))


@dataclass
class Exchange:
    """A query, and the reply that is about to be sent.

    A behaviour may change the sections of the reply. It must replace an RRset instead of changing
    it, because replies share their RRsets.
    """

    server: Server
    resolver: str
    query: dns.message.Message
    reply: dns.message.Message
    is_tcp: bool
    delay_s: float
    packets: list[bytes] | None = None
    """If set, these messages are sent instead of the reply."""
    closes_connection: bool = False
    stalls_connection: bool = False
    """If set, the connection stays open but never carries another reply."""

    @property
    def name(self) -> dns.name.Name:
        """The query name, as the resolver spelled it."""
        return self.query.question[0].name

    @property
    def rrtype(self) -> int:
        """The query type."""
        return self.query.question[0].rdtype

    @property
    def zone(self) -> Zone:
        """The server's first zone."""
        return self.server.zones[0]

    @property
    def is_denial(self) -> bool:
        """Whether the reply is an authoritative NXDOMAIN or NODATA without aliases."""
        return not self.reply.answer and bool(self.reply.flags & dns.flags.AA)

    @property
    def is_referral(self) -> bool:
        """Whether the reply is a referral."""
        return not self.reply.answer and any(each.rdtype == NS for each in self.reply.authority)

    def is_about(self, label: str) -> bool:
        """Return whether the query name begins with *label*."""
        return self.name[0].lower() == label.encode()

    def answer_from(self, correct: dns.message.Message) -> None:
        """Copy the flags, the response code and the records of *correct* into the reply."""
        self.reply.flags = correct.flags & ~dns.flags.RD | self.query.flags & dns.flags.RD
        self.reply.sections[1:] = [list(section) for section in correct.sections[1:]]

    def drop(self) -> None:
        """Send nothing."""
        self.packets = []

    def clear(self, rcode: int = dns.rcode.NOERROR) -> None:
        """Reply with *rcode* and no records."""
        self.reply.sections[1:] = [[], [], []]
        self.reply.set_rcode(rcode)
        if rcode not in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN):
            self.reply.flags &= ~dns.flags.AA

    def remove(self, *rrtypes: int) -> None:
        """Remove the records of *rrtypes* from the reply, with their signatures."""
        for section in self.reply.sections[1:]:
            section[:] = [each for each in section if not {each.rdtype, each.covers} & {*rrtypes}]

    def compose(self, udp_octets_max: int | None = None) -> bytes:
        """Return the reply in wire form, truncated if it is too large for the transport."""
        size_octets = udp_octets_max or min(max(512, self.query.payload), PAYLOAD_OCTETS)
        if self.is_tcp:
            size_octets = MESSAGE_OCTETS_MAX
        return self.reply.to_wire(max_size=size_octets, prefer_truncation=True, want_shuffle=False)


Behaviour = Callable[[Exchange], None]


@dataclass
class Server:
    """A name server with one address in each family."""

    ipv4: str
    ipv6: str
    delay_s: float
    zones: list[Zone] = field(default_factory=list)
    behaviour: Behaviour | None = None
    has_udp: bool = True
    has_tcp: bool = True
    tls: ssl.SSLContext | None = None
    """If set, the server accepts TLS on port 853 instead of TCP on port 53."""
    replies: dict[tuple, dns.message.Message] = field(default_factory=dict)
    """A cache of correct replies, which servers with the same zones may share."""

    def address_lines(self, host: object, ttl_s: int = 3600) -> list[str]:
        """Return the records that give the server the name *host*."""
        return [f"{host} {ttl_s} A {self.ipv4}", f"{host} {ttl_s} AAAA {self.ipv6}"]

    def respond(self, octets: bytes, resolver: str, is_tcp: bool) -> Exchange:
        """Return the exchange for a query from *resolver*, with the packets to send."""
        query = dns.message.from_wire(octets)
        reply = dns.message.make_response(query, our_payload=PAYLOAD_OCTETS)
        exchange = Exchange(self, resolver, query, reply, is_tcp, self.delay_s)
        is_do = bool(query.ednsflags & dns.flags.DO)
        key = (exchange.name, exchange.rrtype, is_do)
        if key not in self.replies:
            self.replies[key] = correct_reply(self.zones, *key)
        exchange.answer_from(self.replies[key])
        reply.want_dnssec(is_do)
        if self.behaviour:
            self.behaviour(exchange)
        if exchange.packets is None:
            exchange.packets = [exchange.compose()]
        return exchange
