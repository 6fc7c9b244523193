"""Checks whether the other name servers of a zone serve the challenge records yet."""

import ipaddress
import socket
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from enum import Enum, auto
from functools import partial
from typing import Final, NamedTuple

import dns.exception
import dns.flags
import dns.message

from dns_node.cluster.operations.needs import plain
from dns_node.config.address import Address
from dns_node.config.schema import Settings
from dns_node.config.secondary_servers import PORT, parse_secondary
from dns_node.features.certificates.state import Challenge
from dns_node.service.known_views import find_visibility
from dns_node.service.node import NodeApi
from dns_node.service.own_lookups import find_addresses
from dns_node.store.rows import StoreSnapshot
from dns_node.system.world import World
from dns_node.transports.dns_client import Stream, ask_udp, is_truncated
from dns_node.transports.source_addresses import Sources, bind_address
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, NS, TXT, A

TIMEOUT_S: Final = 2.0
THREADS_MAX: Final = 16
_ERRORS: Final = (dns.exception.DNSException, OSError)


class Check(NamedTuple):
    """A *challenge* that *server* should serve. The server's host is an address or a name."""

    server: Address
    challenge: Challenge


class Finding(Enum):
    """What a server answers for a challenge. `SILENT` means no authoritative answer at all."""

    SERVED = auto()
    BEHIND = auto()
    SILENT = auto()


def list_checks(
    snapshot: StoreSnapshot, settings: Settings, challenges: Iterable[Challenge]
) -> set[Check]:
    """Return the checks for *challenges*: at the servers in their zones' NS records, and at those
    in `transfers.notify`. The latter are not asked about a private zone."""
    visibility = find_visibility(snapshot, settings)
    listed = list(filter(None, map(parse_secondary, settings.transfers.notify)))
    checks = set()
    for each in challenges:
        servers = [Address(host, PORT) for host in _name_servers(snapshot, each.apex)]
        if visibility.is_visible(each.apex):
            servers += [Address(s.address, s.port) for s in listed if s.has(plain(each.apex))]
        checks |= {Check(server, each) for server in servers}
    return checks


async def resolve_servers(api: NodeApi, checks: Iterable[Check]) -> dict[str, list[str]]:
    """Return the addresses of the servers that *checks* give by name."""
    names = {each.server.host for each in checks if each.server.host.endswith(".")}
    return {name: await find_addresses(api, parse_name(name)) for name in sorted(names)}


def run_checks(
    world: World, checks: Iterable[Check], resolved: Mapping[str, Sequence[str]], sources: Sources
) -> dict[Check, Finding]:
    """Ask the servers of *checks*, and return what they answer. The system's resolver is asked for
    a server that has no addresses in *resolved*. Blocks."""
    run = partial(_run_check, world, resolved, sources)
    checks = list(checks)
    with world.new_pool("challenge-check", THREADS_MAX) as threads:
        return dict(zip(checks, threads.map(run, checks), strict=True))


def _name_servers(snapshot: StoreSnapshot, apex: WireName) -> Iterator[str]:
    """Yield the addresses of the zone's name servers, or their names if no zone here has them."""
    header = snapshot.zone(apex)
    top = (header and snapshot.node(header.zone_id, apex)) or {}
    for name in map(bytes.lower, top[NS].rdatas if NS in top else ()):
        zone = snapshot.enclosing_zone(name)
        node = (zone and snapshot.node(zone[1].zone_id, name)) or {}
        rdatas = [rdata for rrtype in (A, AAAA) if rrtype in node for rdata in node[rrtype].rdatas]
        addresses = map(ipaddress.ip_address, rdatas)
        yield from (str(each) for each in addresses if not each.is_loopback)
        if zone is None and plain(name) != "localhost":
            yield name_text(name)


def _run_check(
    world: World, resolved: Mapping[str, Sequence[str]], sources: Sources, check: Check
) -> Finding:
    if not (addresses := set(resolved.get(check.server.host, ()))):
        with suppress(OSError, UnicodeError):
            rows = socket.getaddrinfo(check.server.host, None, type=socket.SOCK_DGRAM)
            addresses = {str(row[4][0]) for row in rows}
    findings = set()
    for address in addresses:
        with suppress(*_ERRORS):
            findings.add(sources.attempt(address, partial(_ask, world, check, address), _ERRORS))
    if Finding.BEHIND in findings:
        return Finding.BEHIND
    return Finding.SERVED if Finding.SERVED in findings else Finding.SILENT


def _ask(world: World, check: Check, address: str, source: str) -> Finding:
    owner, number = name_text(check.challenge.owner), world.rng.getrandbits(16)
    query = dns.message.make_query(owner, "TXT", id=number, flags=0).to_wire()
    server, local = (address, check.server.port), bind_address(source, address)
    octets = ask_udp(server, [query], TIMEOUT_S, source=local, world=world).get(0)
    if octets is None:
        raise TimeoutError
    if is_truncated(octets):
        with Stream(server, TIMEOUT_S, source=local, world=world) as stream:
            octets = stream.ask(query, world.clock.monotonic() + TIMEOUT_S)
    reply = dns.message.from_wire(octets)
    if not reply.flags & dns.flags.AA:
        return Finding.SILENT
    rdatas = (each.to_wire() for rrset in reply.answer if rrset.rdtype == TXT for each in rrset)
    return Finding.SERVED if check.challenge.rdata in rdatas else Finding.BEHIND
