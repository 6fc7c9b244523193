"""Queries a zone's DS records at the parent's name servers. Blocking: call it in a thread."""

import errno
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

import dns.exception
import dns.flags
import dns.message
import dns.name
import dns.rcode
import dns.rdatatype

from dns_node.system.world import World
from dns_node.transports.dns_client import Endpoint, Stream, ask_udp, is_truncated
from dns_node.transports.source_addresses import Sources, bind_address
from dns_node.wire.rrtypes import DS

TIMEOUT_S: Final = 3.0
SERVERS_MAX: Final = 13
ADDRESSES_MAX: Final = 2
"""Maximum number of addresses queried per server and IP version."""
FORMER_TTL_S: Final = 2 * 86_400
"""The TTL assumed for a DS record that may have been removed unseen. Most registries use a day or
less, and a few use two."""
_NO_ROUTE: Final = (errno.ENETUNREACH, errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL)
"""The errno values that mean that this machine has no IPv4 or no IPv6 connectivity."""


@dataclass(frozen=True, slots=True)
class ParentDs:
    """The DS records found at the parent's name servers.

    *records* is the RDATA (wire format) returned by any server, *common* the RDATA returned by all
    of them, and *ttl_s* the longest TTL. *problem* says why the lookup failed, or is '' on success.
    *is_past_known* means that *ttl_s* also covers all former records that caches may still need.
    """

    records: frozenset[bytes] = frozenset()
    common: frozenset[bytes] = frozenset()
    ttl_s: int = 0
    problem: str = ""
    is_past_known: bool = False

    @property
    def cached_s(self) -> int:
        """How long caches may keep a DS record that the parent no longer has, or removes now."""
        return self.ttl_s if self.records or self.is_past_known else max(self.ttl_s, FORMER_TTL_S)

    @property
    def agreed(self) -> tuple[frozenset[bytes], int] | None:
        """The parent's DS records and TTL; None if its servers disagree or the lookup failed."""
        is_clear = not self.problem and self.records == self.common
        return (self.records, self.ttl_s) if is_clear else None


def ask_parent(
    world: World, zone: str, servers: Mapping[str, Sequence[str]], sources: Sources | None = None
) -> ParentDs:
    """Return the DS records for *zone* at its parent's name *servers*, which are given with their
    addresses. The queries are sent from one of the source addresses in *sources*."""
    ask = partial(_ask_server, world, dns.name.from_text(zone), sources or Sources())
    with world.new_pool("parent-ds", SERVERS_MAX) as threads:
        return join_replies(dict(zip(servers, threads.map(ask, servers.values()), strict=True)))


def join_replies(replies: Mapping[str, Sequence[ParentDs]]) -> ParentDs:
    """Combine *replies*, which lists for each parent server the replies from its addresses, into
    one result.

    One responding address per server is enough. A server with an empty list has no address that
    this machine can reach. Such a server is ignored, because it would otherwise block forever every
    step that waits for the parent, such as a key rollover.
    """
    for server, found in replies.items():
        if found and all(each.problem for each in found):
            why = found[0].problem
            return ParentDs(problem=f"{server}, a server of the parent zone, fails ({why})")
    good = [each for found in replies.values() for each in found if not each.problem]
    if not good:
        return ParentDs(problem="no server of the parent zone can be reached from this node")
    sets = [each.records for each in good]
    ttl_s = max(each.ttl_s for each in good)
    records, common = frozenset().union(*sets), frozenset.intersection(*sets)
    return ParentDs(records, common, ttl_s, is_past_known=all(each.is_past_known for each in good))


def _ask_server(
    world: World, name: dns.name.Name, sources: Sources, addresses: Sequence[str]
) -> list[ParentDs]:
    """Return the replies from those *addresses* of a server to which this machine has a route."""
    ipv4 = [each for each in addresses if ":" not in each]
    ipv6 = [each for each in addresses if ":" in each]
    replies = []
    for address in ipv4[:ADDRESSES_MAX] + ipv6[:ADDRESSES_MAX]:
        try:
            ask = partial(_ask_address, world, name, address)
            replies.append(sources.attempt(address, ask, (dns.exception.DNSException, OSError)))
        except (dns.exception.DNSException, OSError) as error:
            if getattr(error, "errno", None) not in _NO_ROUTE:
                # The zone's owner reads this, so it omits the address, which may come from a route.
                replies.append(ParentDs(problem=str(error)))
    return replies


def _ask_address(world: World, name: dns.name.Name, address: str, source: str) -> ParentDs:
    query = dns.message.make_query(name, dns.rdatatype.DS, id=world.rng.getrandbits(16), flags=0)
    reply = _exchange(world, query, (address, 53), bind_address(source, address))
    if reply.rcode() not in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN):
        raise dns.exception.DNSException(dns.rcode.to_text(reply.rcode()))
    if not reply.flags & dns.flags.AA:
        # A referral has no DS record either, but proves nothing.
        return ParentDs(problem="it is not authoritative")
    if reply.rcode() == dns.rcode.NXDOMAIN:
        return ParentDs(is_past_known=True)  # Without a delegation, no resolver is sent here.
    found = [each for each in reply.answer if each.rdtype == DS and each.name == name]
    records = frozenset(bytes(record.to_wire()) for each in found for record in each)
    return ParentDs(records, records, max((each.ttl for each in found), default=0))


def _exchange(
    world: World, query: dns.message.Message, server: Endpoint, local: Endpoint
) -> dns.message.Message:
    """Return the reply to *query*, over UDP or, if that reply is truncated, over TCP."""
    asked = query.to_wire()
    octets = ask_udp(server, [asked], TIMEOUT_S, source=local, world=world).get(0)
    if octets is None:
        raise dns.exception.Timeout
    if is_truncated(octets):
        deadline_s = world.clock.monotonic() + TIMEOUT_S
        with Stream(server, TIMEOUT_S, source=local, world=world) as stream:
            octets = stream.ask(asked, deadline_s)
    reply = dns.message.from_wire(octets)
    if not query.is_response(reply):
        raise dns.exception.DNSException("the reply does not answer the question")
    return reply
