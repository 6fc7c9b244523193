"""Queries a nameserver over UDP for the SOA serials of many zones at once."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import batched
from typing import Final

import dns.exception
import dns.flags
import dns.message
import dns.rdatatype

from dns_node.system.world import World
from dns_node.transports.dns_client import Endpoint, ask_udp, resolve_address
from dns_node.transports.source_addresses import Sources, bind_address

ASKED_AT_ONCE: Final = 50
ANSWER_S: Final = 1.0


def ask_serials(
    host: str,
    port: int,
    zones: Iterable[str],
    sources: Sources | None = None,
    *,
    world: World,
) -> dict[str, int | None]:
    """Return the serials of *zones* by name, with None for a zone for which the server is not
    authoritative. Zones without an answer within a second are left out. The source addresses in
    *sources* are tried in order until the server returns a serial. Raises OSError."""
    sources, names = sources or Sources(), list(zones)
    server = resolve_address(host, port)
    peer = server[0].partition("%")[0]
    found: dict[str, int | None] = {}
    for source in sources.candidates(peer):
        local = bind_address(source, peer)
        for batch in batched(names, ASKED_AT_ONCE):
            found |= _ask(server, local, batch, world)
        if any(serial is not None for serial in found.values()):
            sources.note_success(peer, source)
            break
    return found


def _ask(
    server: Endpoint, source: Endpoint, zones: Sequence[str], world: World
) -> Mapping[str, int | None]:
    queries = [
        dns.message.make_query(zone, dns.rdatatype.SOA, id=world.rng.getrandbits(16), flags=0)
        for zone in zones
    ]
    replies = ask_udp(
        server, [query.to_wire() for query in queries], ANSWER_S, source=source, world=world
    )
    found = {}
    for index, octets in replies.items():
        try:
            reply = dns.message.from_wire(octets, ignore_trailing=True)
        except dns.exception.DNSException, ValueError:
            continue
        if queries[index].is_response(reply):
            found[zones[index]] = _serial_in(reply)
    return found


def _serial_in(reply: dns.message.Message) -> int | None:
    if reply.flags & dns.flags.AA:
        for rrset in reply.answer:
            if rrset.rdtype == dns.rdatatype.SOA and rrset.name == reply.question[0].name:
                return int(rrset[0].serial)
    return None
