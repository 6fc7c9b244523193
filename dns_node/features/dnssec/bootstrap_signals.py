"""DNSSEC bootstrapping signals (RFC 9615), which let a parent authenticate the CDS and CDNSKEY
records of a zone that has no DS record yet.

A signal is a copy of those records at ``_dsboot.<zone>._signal.<name server>``, placed in the name
server's zone if this cluster signs it. Like NSEC records, signals are managed by the signer and
can't be edited. Re-signing a whole zone drops them until they are written again.

A signal reveals its zone's name, so private zones neither get nor host signals.
"""

from collections.abc import Iterator, Mapping
from itertools import takewhile
from random import Random
from typing import Final

from msgspec.structs import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import SecretIs, ZoneIs
from dns_node.cluster.operations.needs import secret_name
from dns_node.config.schema import Settings
from dns_node.dns.answer.visibility import PUBLIC, ZoneVisibility
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.nsec_chain import signals_of
from dns_node.features.dnssec.signing_plans import find_zone, keep_primary_serial
from dns_node.service.keys.zone_keys import OFFERED, ZoneKeys, parent_rrsets
from dns_node.service.known_views import find_visibility
from dns_node.service.requests.request import Edits
from dns_node.service.signing.zone_signing import (
    find_keys,
    find_signed_zones,
    next_soa,
    put_keys,
    sign_nodes,
)
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import NAME_OCTETS_MAX, ROOT, ancestors, is_subdomain
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA, CNAME, DNAME, NS, SOA, A

SERVERS_MAX: Final = 13
"""Maximum number of a zone's name servers that get a signal."""
SIGNALS_MAX: Final = 50
"""Maximum number of signals written in one change. It is small because, with NSEC3, every label of
a signal's name needs a signed record of its own."""

_SIGNAL, _DSBOOT = b"\7_signal", b"\7_dsboot"

Signals = dict[WireName, Node]
"""CDS and CDNSKEY records by owner name. An empty node removes the signal."""


def find_places(
    snapshot: LmdbReader, visibility: ZoneVisibility, apex: WireName, keys: Mapping[str, bytes]
) -> Iterator[tuple[WireName, WireName]]:
    """Yield (signal owner name, apex of the hosting zone) for each place where a signal for the
    zone at *apex* can be published."""
    public = visibility.zones_for(snapshot, PUBLIC)
    header = public.zone(apex)
    node = (header and public.node(header.zone_id, apex)) or {}
    for server in node[NS].rdatas[:SERVERS_MAX] if NS in node else ():
        owner = _DSBOOT + apex.removesuffix(ROOT) + _SIGNAL + server
        if len(owner) > NAME_OCTETS_MAX or is_subdomain(owner, apex):
            continue  # RFC 9615 section 4.4.
        found = public.enclosing_zone(owner)
        if found is None or find_keys(snapshot, found[0], keys) is None:
            continue
        if _can_host_signal(snapshot, found[0], found[1].zone_id, server, owner):
            yield owner, found[0]


def _can_host_signal(
    snapshot: LmdbReader, apex: WireName, zone_id: int, server: WireName, owner: WireName
) -> bool:
    """Return whether the zone at *apex* can host a signal at *owner* for the name server *server*.
    It can't if *owner* is the apex, has a CNAME, or is at or below a delegation or DNAME. If
    *server* is in the zone, it must also have an address there."""
    # The owner of one zone must not be able to fill another with signals for invented servers.
    if is_subdomain(server, apex) and {A, AAAA}.isdisjoint(snapshot.node(zone_id, server) or {}):
        return False
    if owner == apex or CNAME in (snapshot.node(zone_id, owner) or {}):
        return False
    for name in takewhile(lambda name: is_subdomain(name, apex), ancestors(owner)):
        node = snapshot.node(zone_id, name) or {}
        if DNAME in node or (NS in node and name != apex):
            return False
    return True


def find_outdated_signals(
    snapshot: LmdbReader, settings: Settings, keys: Mapping[str, bytes]
) -> dict[WireName, Signals]:
    """Return the signals that have to be added, changed or removed, by the apex of their zone."""
    visibility = find_visibility(snapshot, settings)
    wanted: dict[WireName, Signals] = {}
    present: dict[WireName, Signals] = {}
    for apex, _ in find_signed_zones(snapshot):
        zone_keys = find_keys(snapshot, apex, keys)
        if zone_keys is None:
            continue
        if zone_keys.signal_domains:
            present[apex] = dict(_search_signals(snapshot, apex, zone_keys))
        if zone_keys.delegation == OFFERED:
            for owner, host in find_places(snapshot, visibility, apex, keys):
                copies = {each.rrtype: each for each in parent_rrsets(apex, zone_keys)}
                wanted.setdefault(host, {})[owner] = copies
    outdated = {}
    for host in sorted({*wanted, *present}):
        there = present.get(host, {})
        due: Signals = {owner: {} for owner in there} | wanted.get(host, {})
        outdated[host] = {owner: node for owner, node in due.items() if node != there.get(owner)}
    return {host: signals for host, signals in outdated.items() if signals}


def _search_signals(
    snapshot: LmdbReader, apex: WireName, zone_keys: ZoneKeys
) -> Iterator[tuple[WireName, Node]]:
    zone_id = find_zone(snapshot, apex).zone_id
    for domain in zone_keys.signal_domains:
        for owner, node in snapshot.walk(zone_id, domain):
            if not is_subdomain(owner, domain):
                break
            if signals := signals_of(node):
                yield owner, signals


def plan_signals(
    snapshot: LmdbReader,
    apex: WireName,
    signals: Signals,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
) -> Edits | None:
    """Return the edits that write *signals* to the zone at *apex*, or None if this cluster no
    longer signs it."""
    zone_keys = find_keys(snapshot, apex, keys)
    if zone_keys is None:
        return None
    header, name = find_zone(snapshot, apex), secret_name(apex)
    operations: list[Operation] = []
    domains = tuple(sorted({*zone_keys.signal_domains, *(_domain_of(o, apex) for o in signals)}))
    if domains != zone_keys.signal_domains:
        zone_keys = replace(zone_keys, signal_domains=domains)
        operations.append(put_keys(snapshot, apex, zone_keys, keys, rng))
    nodes = {owner: dict(snapshot.node(header.zone_id, owner) or {}) for owner in (apex, *signals)}
    nodes[apex][SOA] = next_soa(nodes[apex][SOA])
    operations.append(
        sign_nodes(snapshot, apex, header.zone_id, zone_keys, nodes, now, signals=signals)
    )
    conditions = ZoneIs(apex, header.zone_id, header.serial), SecretIs(name, snapshot.secret(name))
    reason = "signals for the first DS record of other zones"
    return Edits((*operations, *keep_primary_serial(apex, header)), conditions, reason)


def _domain_of(owner: WireName, apex: WireName) -> WireName:
    """Return the highest ancestor of the signal *owner* that starts with the label ``_signal``, or
    *apex* if that ancestor is outside the zone."""
    domain = [name for name in ancestors(owner) if name.startswith(_SIGNAL)][-1]
    return domain if is_subdomain(domain, apex) else apex
