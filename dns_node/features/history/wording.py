"""Formats history rows as lines of text."""

import re
import time
from collections.abc import Callable, Container, Iterator, Sequence

from dns_node.cluster.operations.comments import shown_zone_of, zone_of
from dns_node.cluster.operations.derived_marks import shown_comment
from dns_node.cluster.operations.note_keys import (
    PREFIX,
    SCHEDULE,
    is_conflict_key,
    split_variant,
    ttls_key,
)
from dns_node.cluster.operations.note_values import RecordNote, parse_note
from dns_node.config.cluster_settings import PRIVATE
from dns_node.config.private_zones import PRIVATE_PREFIX
from dns_node.config.route_names import DOMAIN_SETS
from dns_node.config.setting_changes import describe_setting_change
from dns_node.diagnostics.stored_messages import Event
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.owner import File, Secondary, is_upload, parse_owner
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.record_line import rrset_lines
from dns_node.features.history.entries import ENTRY_SETTINGS
from dns_node.features.schedule.pending import describe_diff
from dns_node.service.reports.overlay_wording import describe_hiding, describe_pool_change, in_view
from dns_node.store.entry_lists import LISTS
from dns_node.store.history import (
    UNDO_REASON,
    FileEvent,
    HistoryRow,
    KeyDiff,
    OverlayDiff,
    RRsetDiff,
    ZoneDiff,
    parse_event,
)
from dns_node.store.rewind import LEARNT_KEYS
from dns_node.store.suspension import suspension_key
from dns_node.wire.account_names import display_name
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.spelling import differing_records

DIFF_LINES_MAX = 20
"""Maximum number of RRsets per zone, and of entries per setting, in an abridged description."""
TEXT_MAX = 200
"""An abridged description truncates records and values longer than this many characters."""
SETTING_SHOWN_MAX = 64 * 1024
"""Maximum combined length of a setting's old and new values shown. Only `views` can exceed it."""
_QUICK_ITEMS_MAX = 1000
_WHOLE_HINT = "HISTORY revision=N lists all"


def is_slow_to_describe(row: HistoryRow) -> bool:
    """Return whether *row* changes so much that the reactor should not format it."""
    rrsets = sum(len(z.diff) + sum(len(each.edited) for each in z.overlays) for z in row.zones)
    return len(row.settings) + len(row.keys) + len(row.zones) + rrsets > _QUICK_ITEMS_MAX


def is_hidden_setting(name: str) -> bool:
    """Return whether the history must not show the values of the setting *name*."""
    return name in PRIVATE or name == LEARNT_KEYS


def history_lines(
    row: HistoryRow,
    *,
    has_json: bool = False,
    is_whole: bool = False,
    lists: Container[WireName] = (),
) -> Iterator[str]:
    """Yield one line for the revision, and an indented line per zone, key, or other change.
    Rules, devices and local names are described in sentences, unless *has_json* is set. Long
    lists and values are abridged, unless *is_whole* is set. The zones at *lists* are described as
    uploaded lists."""
    shorten = str if is_whole else _shorten
    at = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(row.at_ms / 1000))
    # For its own changes a node is both the actor and the node: name it once.
    actor = "" if row.actor == f"node {row.node}" else display_name(row.actor)
    who = f"{row.interface} {actor}".strip() + (f" on node {row.node}" if row.node else "")
    reason = f'  "{row.reason}"' if row.reason else ""
    yield f"revision {row.revision}  {at} UTC  by {who}{reason}"
    for zone in row.zones:
        lines = _zone_lines(zone, is_whole)
        serials = next(lines)
        yield f"    {describe_list_change(row, zone)}" if zone.apex in lists else serials
        yield from lines
    for key in row.keys:
        if key.key.startswith(SCHEDULE):
            yield from (f"    {line}" for line in describe_diff(key))
            continue
        if zone_of(key) is not None:
            yield from _comment_lines(key, shorten)
            continue
        if apex := shown_zone_of(key):
            yield from _state_lines(apex, key)
            continue
        if is_conflict_key(key.key):
            state = "has a" if key.after else "has one less"
            yield f"    {key.key.split(' ')[1]} {state} conflict with its file"
            continue
        before, after = shorten(key.before or "absent"), shorten(key.after or "absent")
        yield f"    key {shorten(key.key)}: {before} -> {after}"
    for setting in row.setting_changes():
        if setting.key.startswith(PRIVATE_PREFIX):
            state = "private" if setting.after else "no longer private"
            yield f"    {setting.key.removeprefix(PRIVATE_PREFIX)} is {state}"
        elif setting.key != DOMAIN_SETS and (has_json or setting.key not in ENTRY_SETTINGS):
            yield f"    setting {setting.key}: {_values(setting, is_whole)}"
        else:
            yield from _entry_lines(setting, row.renames_in(setting.key), is_whole)
    converted = set(map(name_text, row.former_owners()))
    for other in row.others:
        if (owner := Event.NEW_OWNER.parse(other)) and owner[0] in converted:
            continue
        yield f"    {_describe_event(other if has_json else with_account_name(other))}"


def describe_list_change(row: HistoryRow, zone: ZoneDiff) -> str:
    """Return a sentence about what *row* did to the uploaded list that is stored as *zone*."""
    if not zone.zone_id_after:
        verb = "Deleted"
    elif row.reason.startswith(UNDO_REASON):
        verb = "Restored"
    else:
        verb = "Replaced" if zone.zone_id_before else "Uploaded"
    return f"{verb} the list {name_text(zone.apex).removesuffix('.')}"


def with_account_name(line: str) -> str:
    """Return the stored *line*, with the name of the account that it concerns unescaped."""
    about_account = r"^(account |secret (?:totp|tsig) )([^\s:]+)"
    return re.sub(about_account, lambda found: found[1] + display_name(found[2]), line)


def _values(setting: KeyDiff, is_whole: bool) -> str:
    before, after = ((each or "default").rstrip() for each in (setting.before, setting.after))
    is_too_long = not is_whole and len(before) + len(after) > SETTING_SHOWN_MAX
    if is_hidden_setting(setting.key) or is_too_long:
        return "has changed"
    if setting.key in LISTS:  # Only the changed entries are known.
        return f"{setting.before or '[]'} -> {setting.after or '[]'}"
    return f"{before} -> {after}"


def _entry_lines(setting: KeyDiff, renamed: dict[str, str], is_whole: bool) -> Iterator[str]:
    sentences = list(describe_setting_change(setting.key, setting.before, setting.after, renamed))
    shown = sentences if is_whole else sentences[:DIFF_LINES_MAX]
    yield from (f"    {' '.join(each.splitlines())}" for each in shown)
    if len(sentences) > len(shown):
        yield f"    … and {len(sentences) - len(shown)} more entries; {_WHOLE_HINT}"


def _describe_event(line: str) -> str:
    """Return the stored *line*, without the internal path of an upload."""
    if former := Event.FORMER_OWNER.parse(line):
        kind = "primary" if isinstance(parse_owner(former[1]), Secondary) else "secondary"
        return f"{former[0]} became a {kind} zone"
    event = parse_event(line)
    if isinstance(event, FileEvent) and is_upload(File(event.source.path), event.source.origin):
        return f"contents of {name_text(event.source.origin)}: {event.mode}"
    return line


def _state_lines(apex: WireName, diff: KeyDiff) -> Iterator[str]:
    name, is_set = name_text(apex), diff.after is not None
    if diff.key == suspension_key(apex):
        yield f"    {'Suspended' if is_set else 'Ended the suspension of'} the zone {name}"
    elif diff.key == ttls_key(apex):
        yield f"    {'Saved the' if is_set else 'Cleared the saved'} TTLs of {name}"


def _comment_lines(diff: KeyDiff, shorten: Callable[[str], str]) -> Iterator[str]:
    zone, _, records = diff.key.removeprefix(PREFIX).partition(" ")
    view_name = split_variant(zone)[1]
    end = in_view(view_name) if view_name else ""
    sides = ("-", diff.before, diff.after), ("+", diff.after, diff.before)
    for sign, value, other in sides:
        kept = _disabled_lines(records, other)
        lines = (line for line in _disabled_lines(records, value) if line not in kept)
        yield from (f"    {sign} ; disabled {shorten(line)}{end}" for line in lines)
    for sign, value, other in sides:
        if shown_comment(diff.key, value) != shown_comment(diff.key, other):
            comment = shown_comment(diff.key, value).splitlines()
            yield from (f"    {sign} ; comment {records}: {line}{end}" for line in comment)


def _disabled_lines(records: str, value: str | None) -> dict[str, None]:
    """Return a zone file line for each disabled record of one RRset, as the keys of a dict.
    *records* identifies the RRset as "name type", and *value* is its encoded `RecordNote`."""
    name, _, kind = records.partition(" ")
    note = parse_note(value, RecordNote)
    texts = (" ".join(text.splitlines()) for text in note.disabled)
    return dict.fromkeys(f"{name} {note.ttl_s} IN {kind} {text}" for text in texts)


def _zone_lines(zone: ZoneDiff, is_whole: bool) -> Iterator[str]:
    before = str(zone.serial_before) if zone.serial_before >= 0 else "none"
    after = str(zone.serial_after) if zone.serial_after >= 0 else "withdrawn"
    yield f"    {name_text(zone.apex)} serial {before} -> {after}"
    yield from (f"      {line}" for line in _diff_lines(zone.diff, is_whole))
    for overlay in zone.overlays:
        yield from (f"      {line}" for line in overlay_lines(overlay, is_whole=is_whole))


def overlay_lines(overlay: OverlayDiff, *, is_whole: bool = True) -> Iterator[str]:
    """Yield lines for the user-made changes to a view or to the pools of a zone."""
    end = "" if overlay.name == POOLS else in_view(overlay.name)
    lines = _diff_lines(overlay.edited, is_whole, is_of_pools=overlay.name == POOLS)
    return (line + end for line in lines)


def _diff_lines(
    parts: Sequence[RRsetDiff], is_whole: bool, *, is_of_pools: bool = False
) -> Iterator[str]:
    diff = [part for part in parts if not part.is_signer_generated]
    shown, shorten = diff if is_whole else diff[:DIFF_LINES_MAX], str if is_whole else _shorten
    for part in shown:
        if is_of_pools:
            yield shorten(describe_pool_change(part))
        else:
            yield from (f"{sign} {shorten(line)}" for sign, line in _describe_rrset(part))
    if len(diff) > len(shown):
        what = "pools" if is_of_pools else "RRsets"
        yield f"… and {len(diff) - len(shown)} more {what}; {_WHOLE_HINT}"


def _describe_rrset(part: RRsetDiff) -> Iterator[tuple[str, str]]:
    if part.rrtype == HIDDEN:
        yield from describe_hiding(part)
        return
    for sign, lost, kept in (("-", part.before, part.after), ("+", part.after, part.before)):
        if lost is None:
            continue
        if kept is not None and kept.ttl_s == lost.ttl_s:
            lost = differing_records(lost, kept)
        yield from ((sign, line) for line in rrset_lines(part.owner, lost))


def _shorten(text: str) -> str:
    return text if len(text) <= TEXT_MAX else f"{text[:TEXT_MAX]}… ({len(text)} characters)"
