"""Finds what a change removed or replaced, from its history row, for the reply to its author."""

import json
from collections.abc import Iterator
from itertools import chain, islice
from typing import Final

from msgspec import Struct

from dns_node.cluster.operations.note_keys import need_of, parse_key, split_variant
from dns_node.cluster.operations.note_values import disabled_in, text_of
from dns_node.cluster.operations.wording import rrset_text, shortened
from dns_node.config.cluster_settings import shown_value
from dns_node.config.recursion_default import stored_or_own_default
from dns_node.config.route_names import DOMAIN_SETS
from dns_node.config.rule_changes import Addition
from dns_node.config.schema import Settings
from dns_node.config.setting_changes import describe_setting_change
from dns_node.config.shared_settings import ALL
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.reports.consequences import find_items_gone
from dns_node.service.reports.extent import Extent, compute_extent
from dns_node.service.reports.overlay_wording import in_view
from dns_node.service.requests.request import Options
from dns_node.store.history import HistoryRow, KeyDiff, RRsetDiff, ZoneDiff
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrtypes import SOA

LINES_MAX: Final = 20
LINE_CHARACTERS_MAX: Final = 300
COMPARED_NAMES_MAX: Final = 50_000
"""A zone with more names is not compared with the contents that it replaced."""
_ENTRY_LISTS: Final = ("views", "devices", "device_rules", "local_names", "recursion.policy.")
"""The settings whose new entries the console confirms, because it has had to interpret them."""


class Replaced(Struct, frozen=True):
    """The data that a change removed or replaced. *others* has a sentence for each SOA record,
    setting, key, comment and disabled record. *added* names the new entries of lists."""

    records: Extent | None
    others: tuple[str, ...]
    added: tuple[str, ...] = ()


def find_replaced(
    snapshot: LmdbSnapshot, row: HistoryRow, shown: ReadFilter, options: Options, settings: Settings
) -> Replaced | None:
    """Return what the change in *row* removed or replaced, as far as it passes *shown*; None
    if there is nothing to say. Records are left out if *options* ask for the change's `Extent`.
    A dry run also reports what it would add to settings."""
    if not (row.keys or row.settings or any(map(_loses_records, row.zones))):
        return None
    zones = list(filter(None, map(shown.filter_zone, row.zones)))
    compared = [] if options.is_dry_run or options.is_measured else zones
    large = {zone.apex: None for zone in compared if _is_too_large(snapshot, zone)}
    compared = [zone for zone in compared if zone.apex not in large]
    records = None
    if any(map(_loses_records, compared)):
        records = compute_extent(snapshot, compared, shown)
    has_soa = any(each.rrtype == SOA for zone in zones for each in zone.diff)
    if not (large or has_soa or row.keys or row.settings):
        return Replaced(records, ()) if records else None
    lines = chain(
        (f"{name_text(apex)} has a new version, which is too large to compare" for apex in large),
        chain.from_iterable(map(_describe_soa, zones)),
        (
            line
            for each in row.setting_changes()
            for line in _describe_setting(row, as_in_force(each, settings), shown, options)
        ),
        (line for each in row.keys for line in _describe_key(each, shown)),
    )
    others = _first_lines(lines)
    has_additions = shown.may_read_all and not options.is_dry_run
    added = _first_lines(_describe_additions(row)) if has_additions else ()
    return Replaced(records, others, added) if records or others or added else None


def _first_lines(lines: Iterator[str]) -> tuple[str, ...]:
    first = [
        shortened(" ".join(each.splitlines()), LINE_CHARACTERS_MAX)
        for each in islice(lines, LINES_MAX)
    ]
    return (*first, "… and more") if next(lines, None) else tuple(first)


def _describe_additions(row: HistoryRow) -> Iterator[str]:
    for diff in row.setting_changes():
        if diff.key in ALL and diff.key.startswith(_ENTRY_LISTS) and not _loses_value(diff):
            sentences = describe_setting_change(diff.key, diff.before, diff.after)
            yield from (each for each in sentences if isinstance(each, Addition))


def _loses_records(zone: ZoneDiff) -> bool:
    if zone.zone_id_before != zone.zone_id_after:
        return bool(zone.zone_id_before)
    return any(map(_is_loss, chain(zone.diff, *(each.edited for each in zone.overlays))))


def _is_loss(entry: RRsetDiff) -> bool:
    before, after = entry.before, entry.after
    if before is None or entry.is_signer_generated:
        return False
    return not (after and after.ttl_s == before.ttl_s and {*before.rdatas} < {*after.rdatas})


def _is_too_large(snapshot: LmdbSnapshot, zone: ZoneDiff) -> bool:
    if not zone.zone_id_after or zone.zone_id_before in (0, zone.zone_id_after):
        return False
    header = snapshot.zone(zone.apex)
    return header is not None and header.names > COMPARED_NAMES_MAX


def _describe_soa(zone: ZoneDiff) -> Iterator[str]:
    for entry in zone.diff:
        if entry.rrtype == SOA and entry.before and not entry.is_signer_generated:
            yield f"the SOA record was {name_text(zone.apex)} {rrset_text(entry.before)}"


def _describe_key(diff: KeyDiff, shown: ReadFilter) -> Iterator[str]:
    if diff.before is None or not shown.may_read_key(diff.key):
        return
    need = need_of(diff.key)
    if need.is_key:
        yield f"the key {diff.key} was {_quoted(diff.before)}"
    elif need.name is not None and parse_key(diff.key):
        _, zone, records = diff.key.split(" ", 2)
        view_name = split_variant(zone)[1]
        where = in_view(view_name) if view_name else ""
        if (comment := text_of(diff.before)) not in ("", text_of(diff.after)):
            yield f"the comment on {records}{where} was {_quoted(comment)}"
        for data in sorted({*disabled_in(diff.before)} - {*disabled_in(diff.after)}):
            yield f"the disabled records{where} no longer include {records} {data}"


def _quoted(text: str) -> str:
    return json.dumps(text[:LINE_CHARACTERS_MAX], ensure_ascii=False)


def as_in_force(diff: KeyDiff, settings: Settings) -> KeyDiff:
    """Return the change of a setting with the node's own default filled in, if it has one."""
    values = (stored_or_own_default(settings, diff.key, each) for each in (diff.before, diff.after))
    return KeyDiff(diff.key, *values)


def _describe_setting(
    row: HistoryRow, diff: KeyDiff, shown: ReadFilter, options: Options
) -> Iterator[str]:
    if diff.key == DOMAIN_SETS and shown.may_read_all and (diff.before or options.is_dry_run):
        yield from describe_setting_change(diff.key, diff.before, diff.after)
    if diff.key not in ALL or not shown.may_read_all:
        return
    if options.is_dry_run or _loses_value(diff):
        sentences = describe_setting_change(
            diff.key, diff.before, diff.after, row.renames_in(diff.key)
        )
        # The reply is cut short, and additions must not crowd out what is gone.
        yield from sorted(sentences, key=lambda sentence: isinstance(sentence, Addition))


def _loses_value(diff: KeyDiff) -> bool:
    """Return whether a setting loses something that no other notice reports."""
    old, new = (json.loads(shown_value(ALL[diff.key], each)) for each in (diff.before, diff.after))
    if diff.before is None and not isinstance(old, list):
        return False  # Nobody had chosen the value. But a default list can lose items unnoticed.
    if any(find_items_gone([diff])) and all(isinstance(item, str) for item in old):
        return False
    return not _is_kept(old, new)


def _is_kept(old: object, new: object) -> bool:
    """Return whether the JSON value *new* only adds to *old*."""
    if isinstance(old, dict) and isinstance(new, dict):
        return all(_is_kept(value, new.get(key)) for key, value in old.items())
    if isinstance(old, list) and isinstance(new, list):
        rest = iter(new)
        return all(any(_is_kept(item, other) for other in rest) for item in old)
    return old in (None, "", [], {}, new)
