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
from dns_node.dns.answer.visibility import PUBLIC, ZoneVisibility
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.nsec_chain import signals_of
from dns_node.features.dnssec.signing_plans import find_zone, keep_primary_serial
from dns_node.service.keys.zone_keys import ZoneKeys
from dns_node.service.requests.request import Edits
from dns_node.service.signing.zone_signing import find_keys, next_soa, put_keys, sign_nodes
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
Place = tuple[WireName, WireName]
"""The name server that a signal is for, and the apex of the zone that hosts the signal."""


def signal_name(apex: WireName, server: WireName) -> WireName:
    """Return the owner of the signal for the zone at *apex* and its name server *server*."""
    return _DSBOOT + apex.removesuffix(ROOT) + _SIGNAL + server


def find_servers(
    snapshot: LmdbReader, visibility: ZoneVisibility, apex: WireName
) -> Iterator[WireName]:
    """Yield the name servers of the zone at *apex* that may have a signal (RFC 9615, 4.4)."""
    header = snapshot.zone(apex) if visibility.is_visible(apex) else None
    node = (header and snapshot.node(header.zone_id, apex)) or {}
    for server in node[NS].rdatas[:SERVERS_MAX] if NS in node else ():
        owner = signal_name(apex, server)
        if (
            len(owner) <= NAME_OCTETS_MAX
            and not is_subdomain(owner, apex)
            and _SIGNAL not in server
        ):
            yield server


def find_host(
    snapshot: LmdbReader,
    visibility: ZoneVisibility,
    apex: WireName,
    server: WireName,
    keys: Mapping[str, bytes],
) -> WireName | None:
    """Return the apex of the zone that can publish the signal for *apex* and *server*, if any."""
    owner = signal_name(apex, server)
    found = visibility.zones_for(snapshot, PUBLIC).enclosing_zone(owner)
    if found is None or find_keys(snapshot, found[0], keys) is None:
        return None
    return (
        found[0] if _can_host_signal(snapshot, found[0], found[1].zone_id, server, owner) else None
    )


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


def search_signals(
    snapshot: LmdbReader, host: WireName, zone_keys: ZoneKeys
) -> Iterator[tuple[WireName, WireName]]:
    """Yield the zone and the name server of each signal in the zone *host*."""
    zone_id = find_zone(snapshot, host).zone_id
    for domain in zone_keys.signal_domains:
        for owner, node in snapshot.walk(zone_id, domain):
            if not is_subdomain(owner, domain):
                break
            if owner.startswith(_DSBOOT) and signals_of(node):
                apex, _, server = owner.removeprefix(_DSBOOT).rpartition(_SIGNAL)
                yield apex + ROOT, server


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
