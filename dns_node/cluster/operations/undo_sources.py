"""Undo loads in the stored copies of zone files."""

from collections.abc import Iterator, Sequence
from functools import reduce
from typing import NamedTuple

from msgspec.structs import replace

from dns_node.cluster.operations.zone_files import ForgetSource, Import
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import SourceHeader, SourceKey
from dns_node.store.history import (
    HistoryRow,
    RRsetDiff,
    ZoneDiff,
)
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.spelling import spell_like

_Record = tuple[WireName, WireName, int, bytes]
"""The apex, owner, type and data of a record."""


def edited_rrsets(snapshot: StoreSnapshot, zone: ZoneDiff) -> Iterator[RRsetDiff]:
    """Return the zone's RRset diffs, excluding those made by the signer."""
    # Signing may have been turned off since then.
    is_ours = is_signed(snapshot.node(zone.zone_id_after, zone.apex)) or any(
        soa and soa.signatures
        for entry in zone.diff
        if entry.rrtype == SOA
        for soa in (entry.before, entry.after)
    )
    return (entry for entry in zone.diff if not (is_ours and entry.is_signer_generated))


class Imports(NamedTuple):
    """The *modes* in which a revision imported the files of one zone, and all *sources* that the
    zone has now."""

    modes: dict[SourceKey, str]
    sources: list[tuple[SourceKey, SourceHeader]]


def find_imports(snapshot: StoreSnapshot, row: HistoryRow) -> dict[WireName, Imports]:
    """Return the imports that *row* records for zones that it neither created nor deleted."""
    kept = {zone.apex for zone in row.zones if zone.zone_id_before and zone.zone_id_after}
    found: dict[WireName, Imports] = {}
    for event in row.file_events():
        if (apex := event.source.origin) in kept:
            found.setdefault(apex, Imports({}, [])).modes[event.source] = event.mode
    for key, header in snapshot.sources() if found else ():
        if key.origin in found:
            found[key.origin].sources.append((key, header))
    return found


def changes_of_files(snapshot: LmdbSnapshot, row: HistoryRow) -> Sequence[ZoneDiff]:
    """Return the changes of each zone in *row*, as far as they can concern its files.

    A rollback across a load also reverts the records of other changes. A record counts as a
    file's if its last change before *row*, rollbacks aside, was a load.
    """
    undone = {event.source.origin for event in row.file_events() if event.mode == "undo"}
    unknown = {
        each for zone in row.zones if zone.apex in undone for each in _changed(snapshot, zone)
    }
    others: set[_Record] = set()
    for revision in range(row.revision - 1, snapshot.meta().history_horizon - 1, -1):
        if not unknown:
            break
        if earlier := snapshot.history(revision):
            modes = {event.source.origin: event.mode for event in earlier.file_events()}
            for zone in earlier.zones:
                if zone.apex in undone and modes.get(zone.apex) != "undo":
                    found = unknown.intersection(_changed(snapshot, zone))
                    unknown -= found
                    if zone.apex not in modes:
                        others |= found
    others |= unknown
    return [_without(zone, others) if zone.apex in undone else zone for zone in row.zones]


def _changed(snapshot: StoreSnapshot, zone: ZoneDiff) -> Iterator[_Record]:
    """Yield the records that *zone* adds or removes."""
    for entry in edited_rrsets(snapshot, zone):
        if entry.rrtype != SOA:
            rdatas = _rdatas(entry.before) ^ _rdatas(entry.after)
            yield from ((zone.apex, entry.owner, entry.rrtype, rdata) for rdata in rdatas)


def _without(zone: ZoneDiff, records: set[_Record]) -> ZoneDiff:
    def rest(entry: RRsetDiff, rrset: RRset | None) -> RRset | None:
        place = zone.apex, entry.owner, entry.rrtype
        kept = tuple(sorted(each for each in _rdatas(rrset) if (*place, each) not in records))
        if rrset is None or len(kept) == len(rrset.rdatas):
            return rrset
        return spell_like(RRset(entry.rrtype, rrset.ttl_s, kept), rrset) if kept else None

    diff = (
        replace(one, before=rest(one, one.before), after=rest(one, one.after)) for one in zone.diff
    )
    return replace(zone, diff=tuple(diff))


def _rdatas(rrset: RRset | None) -> set[bytes]:
    return set(rrset.rdatas) if rrset else set()


def undo_in_sources(
    snapshot: StoreSnapshot, loads: Sequence[ZoneDiff], imports: Imports | None
) -> Iterator[ForgetSource | Import]:
    """Yield the operations that also undo *loads*, given oldest first, in the stored copies of
    imported zone files. The next import of a file is compared with its stored copy, so that must
    not get the records of other changes.

    This covers the files of the *imports*, and identical files on other nodes. The next edit of
    such a file then removes the records that UNDO restored. If the import replaced the whole zone,
    the file is forgotten instead, and the user must choose how to load it again.
    """
    if imports is None:
        return
    modes, sources = imports
    told = {h.digest: modes[k] for k, h in sources if k in modes}
    paths = {key.path: mode for key, mode in modes.items()}
    for key, header in sorted(sources, key=lambda source: -source[1].revision):
        if key.path in paths:  # Another node may have loaded a later version, which is the base.
            told.setdefault(header.digest, paths.pop(key.path))
    entries: dict[tuple[WireName, int], list[RRsetDiff]] = {}
    for entry in (each for zone in reversed(loads) for each in edited_rrsets(snapshot, zone)):
        entries.setdefault((entry.owner, entry.rrtype), []).append(entry)
    for key, header in sources:
        if header.digest not in told:
            continue
        if told[header.digest] not in ("update", "merge", "undo"):
            yield ForgetSource(key, is_kept=True)
            continue
        removes, adds = [], []
        for (owner, rrtype), changes in entries.items():
            old = (snapshot.node(header.zone_id, owner) or {}).get(rrtype)
            if old != (new := reduce(_without_change, changes, old)):
                removes += [] if old is None else [(owner, old)]
                adds += [] if new is None else [(owner, new)]
        if removes or adds:
            yield Import(key, "undo", tuple(adds), tuple(removes), b"")


def _without_change(old: RRset | None, entry: RRsetDiff) -> RRset | None:
    """Return what remains of the RRset *old* of a zone file after the change *entry* is undone."""
    if entry.rrtype == SOA:
        return None  # Its serial is that of the file: the next import states the SOA again.
    before, after, kept = map(_rdatas, (entry.before, entry.after, old))
    rdatas = kept - (after - before) | (before - after)
    model = entry.before or old
    if model is None or not rdatas:
        return None
    is_ttl_kept = entry.after is not None and entry.after.ttl_s == model.ttl_s
    ttl_s = old.ttl_s if old and is_ttl_kept else model.ttl_s
    return spell_like(RRset(entry.rrtype, ttl_s, tuple(sorted(rdatas))), old, model)
