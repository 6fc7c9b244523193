"""Computes the changes to a zone since an earlier serial, as one condensed IXFR (RFC 1995).

The result depends only on the two versions and the view, so all nodes send the same octets.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import islice
from math import inf
from typing import Final

import msgspec

from dns_node.dns.zone import node_row
from dns_node.dns.zone.overlay import seen_node
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.history import HistoryRow, RRsetDiff, ZoneDiff, parse_history
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.past_zone import past_overlays
from dns_node.transfers.client_views import INTERFACE, has_views, moves_clients
from dns_node.transfers.outgoing import Record, other_records, soa_record
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import is_later, with_serial

SMALL_RECORDS: Final = 1000
"""A difference of up to this many records is sent as IXFR even if the whole zone is smaller."""

REVISIONS_AT_ONCE: Final = 256
ROWS_AT_ONCE: Final = 1000
SEARCHED_PER_RECORD: Final = 512
"""Octets of other zones' history that are searched for each record, counting at least
`SMALL_RECORDS`. Beyond that, sending the whole zone is cheaper."""

_Before = dict[WireName, dict[int, RRset | None]]
_Pair = tuple[WireName, Node, Node]


def find_difference(
    snapshot: LmdbSnapshot,
    apex: WireName,
    serial: int,
    revisions_max: int | None = None,
    view_name: str = "",
) -> list[Record] | None:
    """Return the records of the IXFR response from *serial* for the zone at *apex*, which must
    exist.

    *view_name* is the client's view.  If the client is up to date, the result is only the SOA.
    None means that the whole zone must be sent: the history (limited to its last *revisions_max*
    revisions) does not reach back far enough, the difference is larger than the zone, or the client
    may hold another view's records.
    """
    header = snapshot.zone(apex)
    assert header is not None
    soa = (snapshot.node(header.zone_id, apex) or {})[SOA]
    if not is_later(header.serial, serial):
        return [soa_record(apex, soa)]
    records_max = max(header.records, SMALL_RECORDS)
    horizon = snapshot.meta().history_horizon
    if revisions_max is not None:
        horizon = max(horizon, snapshot.meta().revision + 1 - revisions_max)
    past = _client_version(snapshot, apex, serial, header.serial, view_name, records_max, horizon)
    if past is None or _may_be_of_other_view(snapshot, apex, header, past, horizon):
        return None
    zone_id, before = past.zone_id, past.before
    if zone_id == header.zone_id:
        pairs = _pairs_of_changes(snapshot, zone_id, before)
    else:
        dead = snapshot.dead_zone(zone_id)
        if dead is None or dead.apex != apex:
            return None
        pairs = _pairs_of_zones(snapshot, zone_id, header.zone_id, before)
    if view_name:
        pairs = _with_overlay(snapshot, header, view_name, past, pairs)
    old_soa = soa
    removed: list[Record] = []
    added: list[Record] = []
    for owner, old, new in pairs:
        if owner == apex:
            old_soa = with_serial(old[SOA], serial)
            old = {**old, SOA: old_soa}
        _compare(owner, old, new, removed, added)
        if len(removed) + len(added) > records_max:
            return None
    new_record = soa_record(apex, soa)
    removed.sort(key=_order)
    added.sort(key=_order)
    return [new_record, soa_record(apex, old_soa), *removed, new_record, *added, new_record]


def _order(record: Record) -> tuple[bytes, int, bytes, int]:
    owner, rrtype, ttl_s, rdata = record
    return node_row.owner_key(owner.lower()), rrtype, rdata, ttl_s


def _compare(
    owner: WireName, old: Node, new: Node, removed: list[Record], added: list[Record]
) -> None:
    """Append the records that *owner* lost to *removed* and those it gained to *added*, except the
    SOA.  A record whose letter case changed appears in both."""
    for rrtype in {*old, *new}:
        before, after = old.get(rrtype), new.get(rrtype)
        if before != after:
            old_records, new_records = _records(owner, before), _records(owner, after)
            removed.extend(old_records - new_records)
            added.extend(new_records - old_records)


def _records(owner: WireName, rrset: RRset | None) -> set[Record]:
    return set() if rrset is None else set(other_records(owner, rrset))


# ---- the two versions


@dataclass(slots=True)
class _ClientVersion:
    """The version of a zone that the IXFR client holds, reconstructed from the change history.

    That version had the id *zone_id* and was superseded at *revision*. *before* holds its values of
    the RRsets that have since changed under that id. *published* holds the corresponding old values
    in the overlay of the client's view. *changes* lists all later changes, newest first. *moves*
    are the revisions that may have reassigned clients to other views.
    """

    revision: int = 0
    zone_id: int = 0
    before: _Before = field(default_factory=dict)
    published: _Before = field(default_factory=dict)
    changes: list[ZoneDiff] = field(default_factory=list)
    moves: list[HistoryRow] = field(default_factory=list)


def _search_back(
    snapshot: LmdbSnapshot, apex: WireName, horizon: int, end: int, octets_max: float = inf
) -> Iterator[HistoryRow]:
    """Yield, newest first, the history rows with *horizon* <= revision < *end* that may concern the
    zone at *apex* or the setting `views`. Stop after *octets_max* of other rows."""
    for value in islice(snapshot.stored_histories(end), max(0, end - horizon)):
        # Most rows concern other zones: only those that hold the octets of the name are parsed.
        if apex in value or b"views" in value:
            yield parse_history(value)
        elif (octets_max := octets_max - len(value)) < 0:
            return


def _client_version(
    snapshot: LmdbSnapshot,
    apex: WireName,
    serial: int,
    latest_serial: int,
    view_name: str,
    rrsets_max: int,
    horizon: int,
) -> _ClientVersion | None:
    """Reconstruct the zone's version with *serial*.  Return None if the history since revision
    *horizon* does not contain it, or if too many RRsets have changed."""
    # Always include the apex, because the history omits serial-only changes. Changes are tracked
    # per zone id, because UNDO can republish earlier contents under their old id.
    before_of: defaultdict[int, _Before] = defaultdict(lambda: {apex: {}})
    past, rrsets, gaps_end = _ClientVersion(), 0, snapshot.renewals_horizon()
    end, octets_max = snapshot.meta().revision + 1, rrsets_max * SEARCHED_PER_RECORD
    for row in _search_back(snapshot, apex, horizon, end, octets_max):
        if row.settings or row.interface == INTERFACE:
            past.moves.append(msgspec.structs.replace(row, zones=()))
        for change in (zone for zone in reversed(row.zones) if zone.apex == apex):
            if not change.zone_id_before or not change.zone_id_after or change.has_other_overlays:
                return None  # There was no zone for a while, or its views were exchanged.
            later = past.changes[-1].serial_before if past.changes else latest_serial
            if row.expiry_lines or (row.revision < gaps_end and change.serial_after != later):
                return None  # Signatures have expired, alone or with their whole revision.
            past.changes.append(msgspec.structs.replace(change, diff=()))
            rrsets += _record_old_values(before_of[change.zone_id_after], change.diff)
            for overlay in (each for each in change.overlays if each.name == view_name):
                rrsets += _record_old_values(past.published, overlay.published)
            if change.serial_before == serial:
                past.revision, past.zone_id = row.revision, change.zone_id_before
                past.before = before_of[past.zone_id]
                return past
            if rrsets > rrsets_max + SMALL_RECORDS:
                return None
    return None


def _record_old_values(before: _Before, diff: Iterable[RRsetDiff]) -> int:
    """Record the old values of the RRsets in *diff* in *before*; return the number of new
    entries."""
    count = 0
    for entry in diff:
        node = before.setdefault(entry.owner, {})
        count += entry.rrtype not in node
        node[entry.rrtype] = entry.before
    return count


def _may_be_of_other_view(
    snapshot: LmdbSnapshot, apex: WireName, header: ZoneHeader, past: _ClientVersion, horizon: int
) -> bool:
    """Return whether the client may hold another view's records. That is so if the *past* version
    had view-specific records, and clients may have been reassigned to other views since it was
    made."""
    if not has_views(header) and not any(change.overlays for change in past.changes):
        return False
    has_moves = any(map(moves_clients, past.moves))
    # For an older move, the leader has already raised the serial, which shows in the changes.
    start = max(horizon, past.revision - REVISIONS_AT_ONCE)
    for row in _search_back(snapshot, apex, start, past.revision):
        if has_moves or any(zone.apex == apex for zone in row.zones):
            break
        has_moves = moves_clients(row)
    if not has_moves:
        return False
    overlays = past_overlays(snapshot, apex, past.changes[::-1])
    return any(nodes for name, nodes in overlays.items() if name != POOLS)


def _with_overlay(
    snapshot: LmdbSnapshot,
    header: ZoneHeader,
    view_name: str,
    past: _ClientVersion,
    pairs: Iterable[_Pair],
) -> Iterator[_Pair]:
    """Apply the view's overlay to the (owner, old, new) *pairs* of the base zone, and then yield
    pairs for the names that changed only in the overlay."""
    overlay, left = header.overlay(view_name), dict(past.published)

    def apply_overlay(owner: WireName, old: Node, new: Node) -> _Pair:
        row = (overlay and snapshot.node(overlay.published_id, owner)) or {}
        old_row = _old_node(row, left.pop(owner, {}))
        return owner, seen_node(old, old_row) or {}, seen_node(new, row) or {}

    for pair in pairs:
        yield apply_overlay(*pair)
    for owner in list(left):
        same = snapshot.node(header.zone_id, owner) or {}
        yield apply_overlay(owner, same, same)


def _old_node(node: Node, before: Mapping[int, RRset | None]) -> Node:
    rrsets = {**node, **before}
    return {rrtype: rrset for rrtype, rrset in rrsets.items() if rrset is not None}


def _pairs_of_changes(snapshot: LmdbSnapshot, zone_id: int, before: _Before) -> Iterator[_Pair]:
    """Yield (owner, old node, new node) for each changed owner."""
    for owner, rrsets in before.items():
        node = snapshot.node(zone_id, owner) or {}
        yield owner, _old_node(node, rrsets), node


def _pairs_of_zones(
    snapshot: LmdbSnapshot, old_id: int, new_id: int, before: _Before
) -> Iterator[_Pair]:
    """Yield (owner, old node, new node) for each name that may differ between two stored versions
    of a zone. Used when the zone was replaced as a whole, and so has a new id."""
    left = dict(before)
    for key, old, new in _merge(_rows(snapshot, old_id), _rows(snapshot, new_id)):
        owner = None
        if left:
            owner = node_row.parse_owner_key(key)
        rrsets = left.pop(owner, None) if owner is not None else None
        if rrsets is None and old == new:
            continue
        old_node = node_row.parse_node(old) if old else {}
        yield (
            owner or node_row.parse_owner_key(key),
            _old_node(old_node, rrsets or {}),
            node_row.parse_node(new) if new else {},
        )
    for owner, rrsets in left.items():
        yield owner, _old_node({}, rrsets), {}


def _rows(snapshot: LmdbSnapshot, zone_id: int) -> Iterator[tuple[bytes, bytes]]:
    for rows in snapshot.stored_rows(zone_id, ROWS_AT_ONCE):
        for key, value in rows:
            yield key[4:], value


def _merge(
    old: Iterable[tuple[bytes, bytes]], new: Iterable[tuple[bytes, bytes]]
) -> Iterator[tuple[bytes, bytes, bytes]]:
    """Merge two sorted lists of (key, value) into (key, old value, new value); a missing value is
    b''."""
    olds, news = iter(old), iter(new)
    none: tuple[bytes | None, bytes] = (None, b"")
    old_key, old_value = next(olds, none)
    new_key, new_value = next(news, none)
    while old_key is not None or new_key is not None:
        if old_key == new_key:
            assert old_key is not None
            yield old_key, old_value, new_value
            old_key, old_value = next(olds, none)
            new_key, new_value = next(news, none)
        elif new_key is None or (old_key is not None and old_key < new_key):
            assert old_key is not None
            yield old_key, old_value, b""
            old_key, old_value = next(olds, none)
        else:
            yield new_key, b"", new_value
            new_key, new_value = next(news, none)
