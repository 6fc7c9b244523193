"""Discovery of Designated Resolvers: answers to `_dns.resolver.arpa` queries (RFC 9462)."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from ipaddress import ip_address
from typing import Final

import msgspec

from dns_node.dns.answer.sections import ADDITIONAL, ANSWER, Sections
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, SVCB, A
from dns_node.wire.transport import TRANSPORTS

OWNER: Final = parse_name("_dns.resolver.arpa.")
TTL_S: Final = 300

_ALPN, _PORT, _IPV4HINT, _IPV6HINT, _PATH = 1, 3, 4, 6, 7
"""SVCB parameter keys (RFC 9460 section 14.3.2, RFC 9461 section 5)."""

_WILDCARDS: Final = ("0.0.0.0", "::")


Places = Sequence[tuple[str, int]]
"""Hosts and ports."""


class Listeners(msgspec.Struct, frozen=True):
    """The encrypted DNS listeners advertised to local or to remote clients: their SVCB *rdatas* and
    their known IP *addresses*."""

    rdatas: tuple[bytes, ...]
    addresses: tuple[bytes, ...]


class Designation(msgspec.Struct, frozen=True):
    """An advertised encrypted resolver (RFC 9462): its *name*, and the listeners that clients on
    this machine (*local*) and on other machines (*remote*) can reach."""

    name: WireName
    local: Listeners
    remote: Listeners


def build_designation(name: str | None, ports: Mapping[str, Places]) -> Designation | None:
    """Build the SVCB data that advertises the encrypted resolver *name*; None without a name or a
    listener. *ports* maps transport names to their listen addresses, in order of preference."""
    if not name or not any(ports.values()):
        return None
    remote = {
        transport: [(host, port) for host, port in places if not ip_address(host).is_loopback]
        for transport, places in ports.items()
    }
    target = parse_name(name)
    return Designation(target, _describe(target, ports), _describe(target, remote))


def _describe(name: WireName, ports: Mapping[str, Places]) -> Listeners:
    rdatas: list[bytes] = []
    addresses: set[bytes] = set()
    for transport, places in ports.items():
        for port in dict.fromkeys(port for _, port in places):
            hosts = [host for host, other in places if other == port]
            if any(host in _WILDCARDS for host in hosts):
                hosts = []  # no hints: clients use the addresses of the resolver's name
            addresses.update(ip_address(host).packed for host in hosts)
            head = (len(rdatas) + 1).to_bytes(2, "big") + name
            rdatas.append(head + _compose_parameters(transport, port, hosts))
    return Listeners(tuple(rdatas), tuple(sorted(addresses)))


def _compose_parameters(transport: str, port: int, hosts: Iterable[str]) -> bytes:
    """Return the SVCB parameters for one listener, sorted by key (RFC 9460 section 2.2)."""
    alpn, path = TRANSPORTS[transport].alpn[0].encode(), TRANSPORTS[transport].path.encode()
    found = {_ALPN: bytes([len(alpn)]) + alpn, _PORT: port.to_bytes(2, "big")}
    if path:
        found[_PATH] = path
    addresses = [ip_address(host).packed for host in hosts]
    for key, size_octets in ((_IPV4HINT, 4), (_IPV6HINT, 16)):
        if hints := b"".join(packed for packed in addresses if len(packed) == size_octets):
            found[key] = hints
    return b"".join(
        key.to_bytes(2, "big") + len(value).to_bytes(2, "big") + value
        for key, value in sorted(found.items())
    )


def designate(
    designation: Designation, client_address: str, look_up: Callable[[WireName, int], Sections]
) -> Sections:
    """Return the SVCB answer that tells the client at *client_address* about our encrypted
    listeners. It is empty if the client can reach none of them.

    The additional section has the addresses of the resolver's name (RFC 9462 section 4). If that
    name is in our zones, *look_up* supplies them; otherwise the listeners' addresses are used.
    """
    is_local = ip_address(client_address).is_loopback
    name, listeners = designation.name, designation.local if is_local else designation.remote
    sections = Sections()
    sections.is_authoritative = False
    sections.subject = OWNER
    if not listeners.rdatas:
        return sections
    sections.put(ANSWER, OWNER, RRset(SVCB, TTL_S, listeners.rdatas))
    for rrtype, size_octets in ((A, 4), (AAAA, 16)):
        own = look_up(name, rrtype)
        if own.is_authoritative:
            answer = own.entries[ANSWER][:1]
            rrsets = [entry.rrset for entry in answer if entry.rrset.rrtype == rrtype]
        else:
            rdatas = tuple(each for each in listeners.addresses if len(each) == size_octets)
            rrsets = [RRset(rrtype, TTL_S, rdatas)] if rdatas else []
        for rrset in rrsets:
            sections.put(ADDITIONAL, name, rrset, is_required=False)
    return sections
