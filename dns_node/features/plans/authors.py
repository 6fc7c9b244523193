"""Finds in the history who last changed some record sets."""

from collections.abc import Collection, Container, Iterator, Mapping
from typing import Final, NamedTuple

from dns_node.cluster.operations.note_keys import SCHEDULE
from dns_node.store.history import HistoryRow, RRsetDiff, ZoneDiff, parse_history, parse_outline
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import NS, SOA
from dns_node.wire.soa import with_serial

CLIENT_INTERFACES: Final = frozenset({"dns", "dyndns2", "acme"})
"""The interfaces of programs that maintain records of their own, such as DHCP servers."""


class Place(NamedTuple):
    """The records of *rrtype* at *owner* in the zone at *apex*, for a *view* ('': the base)."""

    apex: WireName
    view: str
    owner: WireName
    rrtype: int


class LastChange(NamedTuple):
    """The history *row* that last changed a record set, its effect on the *zone*, and the records
    *before* it. *writer* is the interface that last changed more than the TTL."""

    row: HistoryRow
    zone: ZoneDiff
    before: RRset | None = None
    writer: str = ""


def comparable(rrset: RRset | None) -> RRset | None:
    """Return *rrset* without signatures, letter case and serial."""
    if rrset is None:
        return None
    plain = RRset(rrset.rrtype, rrset.ttl_s, rrset.rdatas)
    return with_serial(plain, 0) if rrset.rrtype == SOA else plain


def find_last_changes(
    snapshot: LmdbSnapshot, current: Mapping[Place, RRset | None]
) -> dict[Place, LastChange]:
    """Return the changes that gave the places their *current* records, as far as the history still
    has them. If it lists none for a place, the last replacement of the whole zone counts."""
    waiting = {place: comparable(rrset) for place, rrset in current.items()}
    headers = {apex: snapshot.zone(apex) for apex in {place.apex for place in current}}
    found: dict[Place, LastChange] = {}
    wholes: dict[WireName, LastChange] = {}
    for row, zone in _search(snapshot, headers) if waiting else ():
        if zone.zone_id_before != zone.zone_id_after:
            wholes.setdefault(zone.apex, LastChange(row, zone))
        header = headers[zone.apex]
        is_current = header is not None and header.zone_id == zone.zone_id_after
        for place, entry in _entries(zone):
            if place not in waiting or entry.is_signer_generated:
                continue
            if comparable(entry.after) != waiting[place] or not (entry.after or is_current):
                continue
            last = LastChange(row, zone, entry.before)
            if entry.before and entry.after and entry.before.rdatas == entry.after.rdatas:
                waiting[place] = comparable(entry.before)
                # Nobody is the author of the TTLs that a pending change lowers and restores.
                if not any(key.key.startswith(SCHEDULE) for key in row.keys):
                    found.setdefault(place, last)
            else:
                found[place] = found.get(place, last)._replace(writer=row.interface)
                del waiting[place]
        if not waiting:
            break
    return {place: wholes[place.apex] for place in waiting if place.apex in wholes} | found


def find_client_records(snapshot: LmdbSnapshot, apexes: Collection[WireName]) -> set[Place]:
    """Return the record sets in the zones at *apexes* that `CLIENT_INTERFACES` last wrote."""
    changed = _search(snapshot, apexes, CLIENT_INTERFACES)
    places = {place for _, zone in changed for place, _ in _entries(zone)}
    current = {place: rrset for place in places if (rrset := _stored_rrset(snapshot, place))}
    last = find_last_changes(snapshot, current)
    return {place for place, change in last.items() if is_of_client(place, change)}


def is_of_client(place: Place, last: LastChange) -> bool:
    """Return whether a program maintains the records at *place*, going by their *last* change.
    A zone's own SOA and NS records always belong in its file."""
    is_of_zone = place.owner == place.apex and place.rrtype in (SOA, NS) and not place.view
    return last.writer in CLIENT_INTERFACES and not is_of_zone


def _stored_rrset(snapshot: LmdbSnapshot, place: Place) -> RRset | None:
    header = snapshot.zone(place.apex)
    rows = header.overlay(place.view) if header and place.view else header
    return ((rows and snapshot.node(rows.zone_id, place.owner)) or {}).get(place.rrtype)


def _search(
    snapshot: LmdbSnapshot, apexes: Container[WireName], interfaces: Container[str] | None = None
) -> Iterator[tuple[HistoryRow, ZoneDiff]]:
    """Yield the changes of the zones at *apexes* through *interfaces* (None: any), newest first."""
    for value in snapshot.stored_histories():
        outline = parse_outline(value)
        is_wanted = interfaces is None or outline.interface in interfaces
        if is_wanted and any(zone.apex in apexes for zone in outline.zones):
            row = parse_history(value)
            yield from ((row, zone) for zone in row.zones if zone.apex in apexes)


def _entries(zone: ZoneDiff) -> Iterator[tuple[Place, RRsetDiff]]:
    for view, entries in (("", zone.diff), *((each.name, each.edited) for each in zone.overlays)):
        yield from ((Place(zone.apex, view, each.owner, each.rrtype), each) for each in entries)
