"""Turns revisions into the rows of an export: one for each changed value, old beside new."""

from collections.abc import Iterable, Iterator
from itertools import zip_longest
from typing import Final, Literal

from msgspec import Struct
from msgspec.structs import replace

from dns_node.cluster.operations.comments import shown_zone_of, zone_of
from dns_node.cluster.operations.derived_marks import shown_comment
from dns_node.cluster.operations.note_keys import PREFIX, SCHEDULE, is_conflict_key, split_variant
from dns_node.cluster.operations.note_values import RecordNote, parse_note
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.pool import parse_pool
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.features.history.whole_zones import WholeZones
from dns_node.features.history.wording import history_lines, is_hidden_setting
from dns_node.features.records.edits import records_of
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.reports.overlay_wording import (
    describe_check,
    describe_hiding,
    describe_member,
    describe_pool_change,
)
from dns_node.store.history import (
    DETAILS_EXPIRED,
    HistoryRow,
    KeyDiff,
    OverlayDiff,
    RRsetDiff,
    ZoneDiff,
)
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA

Kind = Literal[
    "record", "disabled", "comment", "hidden", "pool", "zone", "key", "setting", "event", "expired"
]  # fmt: skip
_UNKNOWN: Final = (
    "The records from {} this change are not kept any more. Those that are kept are listed as {}."
)


class ChangedValue(Struct):
    """The part of a row that says what has changed; see `ExportedChange`."""

    kind: Kind
    zone: str | None = None
    view: str | None = None
    name: str | None = None
    type: str | None = None
    old: str | None = None
    new: str | None = None
    old_ttl: int | None = None
    new_ttl: int | None = None
    description: str | None = None


def zone_values(zone: ZoneDiff) -> Iterator[ChangedValue | None]:
    """Yield the values that the history lists for *zone*, and None to allow pauses."""
    yield from _rrset_values(zone.apex, zone.diff)
    yield from _overlay_values(zone.apex, zone.overlays)


def whole_zone_values(
    zone: ZoneDiff, contents: WholeZones, shown: ReadFilter
) -> Iterator[ChangedValue | None]:
    """Like `zone_values`, for one of `Step.whole_zones`. *contents* must be at its revision. Only
    what passes *shown* is included."""
    apex, name = zone.apex, name_text(zone.apex)
    may_read_zone = shown.may_read_zone(apex)

    def readable(diff: Iterable[RRsetDiff | None]) -> Iterator[RRsetDiff | None]:
        for each in diff:
            is_shown = each and (may_read_zone or shown.may_read(apex, each.owner, each.rrtype))
            yield each if is_shown else None

    if may_read_zone:
        yield serial_value(zone)
    if zone.zone_id_before == zone.zone_id_after:
        if not may_read_zone:  # The other accounts get the revision's own remark.
            yield ChangedValue("expired", name, description=DETAILS_EXPIRED)
        return
    if any(each.rrtype == SOA and each.before is None for each in zone.diff):
        diff: Iterable[RRsetDiff | None] = zone.diff  # Edits have made the zone from nothing.
    else:
        diff = contents.differences(zone)
        if not contents.is_kept(apex, zone.zone_id_before):
            yield ChangedValue("expired", name, description=_UNKNOWN.format("before", "new"))
        if not contents.is_kept(apex, zone.zone_id_after):
            yield ChangedValue("expired", name, description=_UNKNOWN.format("after", "old"))
    yield from _rrset_values(apex, readable(diff))
    for overlay in contents.overlays(zone):
        edited = tuple(filter(None, readable(overlay.edited)))
        yield from _overlay_values(apex, [replace(overlay, edited=edited)])


def serial_value(zone: ZoneDiff) -> ChangedValue:
    """Return the row with the serials of *zone*, and what happened to it as a whole."""
    old, new = (str(n) if n >= 0 else None for n in (zone.serial_before, zone.serial_after))
    if zone.zone_id_before == zone.zone_id_after:
        what = "changed"
    else:
        what = "created" if old is None else "deleted" if new is None else "replaced"
    return ChangedValue("zone", name_text(zone.apex), old=old, new=new, description=what)


def other_values(row: HistoryRow) -> Iterator[ChangedValue]:
    """Yield the changes of *row* outside its zones' records. Reads nothing from the store."""
    nothing = replace(row, zones=(), keys=(), settings=(), others=())

    def lines(part: HistoryRow) -> Iterator[str]:
        _, *rest = history_lines(part, is_whole=True)
        return map(str.strip, rest)

    for key in row.keys:
        is_scheduling = key.key.startswith(SCHEDULE)
        if apex := zone_of(key):
            yield from _note_values(apex, key)
        elif (apex := shown_zone_of(key)) or is_conflict_key(key.key) or is_scheduling:
            for line in lines(replace(nothing, keys=(key,))):
                yield ChangedValue("event", name_text(apex) if apex else None, description=line)
        else:
            yield ChangedValue("key", name=key.key, old=key.before, new=key.after)
    for setting in row.setting_changes():
        if is_hidden_setting(setting.key):
            yield ChangedValue("setting", name=setting.key, description="The values are hidden.")
        else:
            yield ChangedValue("setting", name=setting.key, old=setting.before, new=setting.after)
    yield from (ChangedValue("expired", description=line) for line in row.expiry_lines)
    events = tuple(each for each in row.others if each not in row.expiry_lines)
    for line in lines(replace(nothing, others=events)):
        yield ChangedValue("event", description=line)


def _overlay_values(
    apex: WireName, overlays: Iterable[OverlayDiff]
) -> Iterator[ChangedValue | None]:
    for overlay in overlays:
        if overlay.name != POOLS:
            yield from _rrset_values(apex, overlay.edited, overlay.name)
            continue
        for each in overlay.edited:
            yield ChangedValue(
                "pool", name_text(apex), name=name_text(each.owner), old=_pool_text(each.before),
                new=_pool_text(each.after), description=describe_pool_change(each),
            )  # fmt: skip


def _pool_text(rrset: RRset | None) -> str | None:
    if (pool := parse_pool(rrset)) is None:
        return None
    members = (describe_member(each) + " paused" * each.paused for each in pool.members)
    settings = f"{describe_check(pool.check)} ttl={pool.ttl}{' paused' * pool.paused}"
    return f"{', '.join(members)}; {settings}"


def _rrset_values(
    apex: WireName, diff: Iterable[RRsetDiff | None], view: str | None = None
) -> Iterator[ChangedValue | None]:
    zone = name_text(apex)
    for entry in diff:
        if entry is None or entry.is_signer_generated:
            yield None
        elif entry.rrtype == HIDDEN:
            for _, text in describe_hiding(entry):
                yield ChangedValue("hidden", zone, view, name_text(entry.owner), description=text)
        else:
            sides = entry.before, entry.after
            old_name, new_name = (each and (each.spelled_owner or entry.owner) for each in sides)
            name = name_text(new_name or old_name or entry.owner)
            head = ChangedValue("record", zone, view, name, type_text(entry.rrtype))
            if old_name and new_name and old_name != new_name:
                head.description = f"The name was written {name_text(old_name)}"
            old_ttl, new_ttl = (each.ttl_s if each else None for each in sides)
            yield from _paired(head, *map(records_of, sides), old_ttl=old_ttl, new_ttl=new_ttl)


def _paired(
    head: ChangedValue,
    old: Iterable[str],
    new: Iterable[str],
    *,
    old_ttl: int | None,
    new_ttl: int | None,
) -> Iterator[ChangedValue]:
    """Yield a row like *head* for each record that differs between the *old* and *new* set."""
    before, after = dict.fromkeys(old), dict.fromkeys(new)
    is_all_changed = old_ttl != new_ttl or head.description
    kept = [(each, each) for each in before if each in after and is_all_changed]
    removed = (each for each in before if each not in after)
    added = (each for each in after if each not in before)
    for was, now in (*kept, *zip_longest(removed, added)):
        yield replace(
            head, old=was, new=now, old_ttl=None if was is None else old_ttl,
            new_ttl=None if now is None else new_ttl,
        )  # fmt: skip


def _note_values(apex: WireName, diff: KeyDiff) -> Iterator[ChangedValue]:
    zone, name, rrtype = diff.key.removeprefix(PREFIX).split(" ", 2)
    head = ChangedValue("disabled", name_text(apex), split_variant(zone)[1] or None, name, rrtype)
    sides = diff.before, diff.after
    old, new = (parse_note(each, RecordNote) for each in sides)
    yield from _paired(head, old.disabled, new.disabled, old_ttl=old.ttl_s, new_ttl=new.ttl_s)
    before, after = (shown_comment(diff.key, each) or None for each in sides)
    if before != after:
        yield replace(head, kind="comment", old=before, new=after)
