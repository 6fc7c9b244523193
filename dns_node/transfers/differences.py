"""What has changed in a zone since an earlier serial, as one difference (IXFR, RFC 1995).

It depends on the two versions alone, so that all nodes send the same octets.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import islice
from typing import Final

from dns_node.dns.wire.rrset import Node, RRset, WireName
from dns_node.dns.wire.rrtypes import SOA
from dns_node.dns.wire.soa import is_later, with_serial
from dns_node.dns.zone import node_row
from dns_node.store.history import ZoneDiff, parse_history
from dns_node.store.lmdb_view import LmdbView
from dns_node.store.rows import compose_u64, parse_u64
from dns_node.transfers.outgoing import Record, other_records, soa_record

SMALL_RECORDS: Final = 1000
"""A difference of so many records is sent even when the zone has fewer."""

REVISIONS_AT_ONCE: Final = 256
ROWS_AT_ONCE: Final = 1000

_Before = dict[WireName, dict[int, RRset | None]]
_Pair = tuple[WireName, Node, Node]


def find_difference(
    view: LmdbView, apex: WireName, serial: int, revisions_max: int | None = None
) -> list[Record] | None:
    """Return the records that answer an IXFR request for the zone at *apex* (there is one) from
    *serial*: the SOA alone when there is nothing newer.

    None: the whole zone has to be sent, because the history, or its last *revisions_max*, does not
    reach back that far or the difference is larger than the zone.
    """
    header = view.zone(apex)
    assert header is not None
    soa = (view.node(header.zone_id, apex) or {})[SOA]
    if not is_later(header.serial, serial):
        return [soa_record(apex, soa)]
    records_max = max(header.records, SMALL_RECORDS)
    horizon = view.meta().history_horizon
    if revisions_max is not None:
        horizon = max(horizon, view.meta().revision + 1 - revisions_max)
    changes = _find_changes(view, apex, serial, records_max, horizon)
    if changes is None:
        return None
    zone_id, before = changes
    if zone_id == header.zone_id:
        pairs = _pairs_of_changes(view, zone_id, before)
    else:
        dead = view.dead_zone(zone_id)
        if dead is None or dead.apex != apex:
            return None
        pairs = _pairs_of_zones(view, zone_id, header.zone_id, before)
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
    """Append the records that *owner* has lost and gained, except the SOA.  One that has changed
    its letter case is both."""
    for rrtype in {*old, *new}:
        before, after = old.get(rrtype), new.get(rrtype)
        if before != after:
            old_records, new_records = _records(owner, before), _records(owner, after)
            removed.extend(old_records - new_records)
            added.extend(new_records - old_records)


def _records(owner: WireName, rrset: RRset | None) -> set[Record]:
    return set() if rrset is None else set(other_records(owner, rrset))


# ---- the two versions


def _search_back(view: LmdbView, apex: WireName, horizon: int) -> Iterator[ZoneDiff]:
    """Yield what was done to the zone at *apex* since revision *horizon*, the last change first."""
    end = view.meta().revision + 1
    while end > horizon:
        start = max(end - REVISIONS_AT_ONCE, horizon)
        found = []
        for key, value in islice(view.rows_of("history", compose_u64(start)), end - start):
            if parse_u64(key) >= end:
                break
            # Most rows concern other zones: only those that hold the octets of the name are parsed.
            if apex in value:
                found += [zone for zone in parse_history(value).zones if zone.apex == apex]
        yield from reversed(found)
        end = start


def _find_changes(
    view: LmdbView, apex: WireName, serial: int, rrsets_max: int, horizon: int
) -> tuple[int, _Before] | None:
    """Return the id of the zone when it had *serial*, and the RRsets that were changed since then
    under this id, as they were; None when that is unknown since revision *horizon*, or too much."""
    # The history does not list changes of the serial alone: the apex is always looked at.  UNDO can
    # publish former contents again, under their id.
    before_of: defaultdict[int, _Before] = defaultdict(lambda: {apex: {}})
    rrsets = 0
    for change in _search_back(view, apex, horizon):
        if not change.zone_id_before or not change.zone_id_after:
            return None  # There was no zone for a while.
        for entry in change.diff:
            node = before_of[change.zone_id_after].setdefault(entry.owner, {})
            rrsets += entry.rrtype not in node
            node[entry.rrtype] = entry.before
        if change.serial_before == serial:
            return change.zone_id_before, before_of[change.zone_id_before]
        if rrsets > rrsets_max + SMALL_RECORDS:
            return None
    return None


def _as_it_was(node: Node, before: Mapping[int, RRset | None]) -> Node:
    rrsets = {**node, **before}
    return {rrtype: rrset for rrtype, rrset in rrsets.items() if rrset is not None}


def _pairs_of_changes(view: LmdbView, zone_id: int, before: _Before) -> Iterator[_Pair]:
    """Yield each owner that was changed, and what it had and has."""
    for owner, rrsets in before.items():
        node = view.node(zone_id, owner) or {}
        yield owner, _as_it_was(node, rrsets), node


def _pairs_of_zones(view: LmdbView, old_id: int, new_id: int, before: _Before) -> Iterator[_Pair]:
    """As `_pairs_of_changes` for contents that were replaced as a whole."""
    left = dict(before)
    for key, old, new in _merge(_rows(view, old_id), _rows(view, new_id)):
        owner = None
        if left:
            owner = node_row.parse_owner_key(key)
        rrsets = left.pop(owner, None) if owner is not None else None
        if rrsets is None and old == new:
            continue
        old_node = node_row.parse_node(old) if old else {}
        yield (
            owner or node_row.parse_owner_key(key),
            _as_it_was(old_node, rrsets or {}),
            node_row.parse_node(new) if new else {},
        )
    for owner, rrsets in left.items():
        yield owner, _as_it_was({}, rrsets), {}


def _rows(view: LmdbView, zone_id: int) -> Iterator[tuple[bytes, bytes]]:
    for rows in view.stored_rows(zone_id, ROWS_AT_ONCE):
        for key, value in rows:
            yield key[4:], value


def _merge(
    old: Iterable[tuple[bytes, bytes]], new: Iterable[tuple[bytes, bytes]]
) -> Iterator[tuple[bytes, bytes, bytes]]:
    """Yield each key of the two sorted lists with both values, b'' where there is none."""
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
