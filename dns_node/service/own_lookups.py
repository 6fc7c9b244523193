"""Looks names up for the node itself: ALIAS targets, parent zones, name servers and web servers.

A worker answers as for a client in no view, without block lists, and even if no client may use the
resolver (`resolver.pipeline.own_queries`). It sends no name of a private zone to other servers.
"""

from concurrent.futures import Future
from dataclasses import dataclass
from ipaddress import ip_address
from typing import Any, Final

import dns.exception
import dns.message
import dns.rcode
import dns.rdatatype
from twisted.internet.defer import ensureDeferred, gatherResults

from dns_node.control.worker_requests import AnswerQuery
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.service.known_views import find_visibility
from dns_node.service.node import NodeApi
from dns_node.transports.host_lookup import FallbackResolver
from dns_node.wire.names import ancestors, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, CNAME, NS, A

TIMEOUT_S: Final = 5.0
SERVERS_MAX: Final = 13


@dataclass(frozen=True, slots=True)
class Lookup:
    """The result of a lookup: the sorted *rdatas* at the end of any CNAME chain, and the lowest TTL
    on the way. *problem* says why the lookup failed; it is '' for NXDOMAIN and NODATA."""

    rdatas: tuple[bytes, ...] = ()
    ttl_s: int = 0
    aliases: tuple[WireName, ...] = ()
    """The targets of the CNAME records, in the order of the chain."""
    problem: str = ""
    is_private: bool = False
    """Whether the lookup failed because it led into a private zone."""


async def look_up(
    api: NodeApi, name: WireName, rrtype: int, *, is_published: bool = False
) -> Lookup:
    """Look up the records of *rrtype* at *name*. *is_published* means that other servers know the
    name already, so that it may be sent to them even if a private zone covers it."""
    kind = dns.rdatatype.RdataType.make(rrtype)
    query = dns.message.make_query(name_text(name), kind, id=api.rng.getrandbits(16))
    request = AnswerQuery(query.to_wire().hex(), is_published)
    result = (await api.ask_workers(request, TIMEOUT_S, 0)).get(0, {})
    if result.get("is_private"):
        return Lookup(problem="the name has no public records", is_private=True)
    if not result.get("reply"):
        return Lookup(problem="no answer")
    try:
        reply = dns.message.from_wire(bytes.fromhex(result["reply"]))
    except dns.exception.DNSException:
        return Lookup(problem="the answer is malformed")
    if reply.rcode() not in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN):
        return Lookup(problem=dns.rcode.to_text(reply.rcode()))
    records = (each for rrset in reply.answer if rrset.rdtype == rrtype for each in rrset)
    return Lookup(
        tuple(sorted({each.to_digestable() for each in records})),
        min((rrset.ttl for rrset in reply.answer), default=0),
        tuple(rrset[0].to_digestable() for rrset in reply.answer if rrset.rdtype == CNAME),
    )


async def find_addresses(api: NodeApi, name: WireName, *, is_published: bool = False) -> list[str]:
    """Return the addresses of the server *name* that can be found, in the IP versions that the
    resolver may use. *is_published* is as in `look_up`."""
    recursion, addresses = api.settings.recursion, []
    for rrtype, is_on in ((A, recursion.ipv4), (AAAA, recursion.ipv6)):
        if is_on:
            found = await look_up(api, name, rrtype, is_published=is_published)
            addresses += [str(ip_address(rdata)) for rdata in found.rdatas]
    return addresses


def fallback_resolver(reactor: Any, api: NodeApi) -> FallbackResolver:
    """Return the node's own resolver in the form that the HTTP client uses."""

    async def resolve(host: str, result: Future[list[str]]) -> None:
        try:
            result.set_result(await find_addresses(api, parse_name(host)))
        except DnsNodeError, ValueError:  # A URL can have a host that is not a domain name.
            result.set_result([])

    def start(host: str) -> Future[list[str]]:
        result: Future[list[str]] = api.world.new_future()
        reactor.callFromThread(ensureDeferred, resolve(host, result))
        return result

    return start


async def find_parent_servers(api: NodeApi, apex: WireName) -> dict[str, list[str]]:
    """Return the name servers of the closest zone above the public zone at *apex*, each with its
    addresses. Raises LookupError if the lookup of their names fails."""
    for name in list(ancestors(apex))[1:]:
        found = await look_up(api, name, NS, is_published=True)
        if found.problem:
            raise LookupError(found.problem)
        if found.rdatas and not found.aliases:
            servers = found.rdatas[:SERVERS_MAX]
            addresses = await gatherResults(
                [ensureDeferred(find_addresses(api, each, is_published=True)) for each in servers]
            )
            return dict(zip(map(name_text, servers), addresses, strict=True))
    return {}


def is_private(api: NodeApi, name: WireName) -> bool:
    """Return whether *name* is in a private zone, so that it must not be sent to other servers."""
    with api.store.snapshot() as snapshot:
        return find_visibility(snapshot, api.settings).is_private_name(snapshot, name)
