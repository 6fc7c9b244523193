"""Comments on RRsets.

Comments are stored in notes (`note_keys`), in the format of the PowerDNS API.  They are not zone
data, so they never appear in answers or transfers.  All other interfaces see a comment as a single
text, with one line per PowerDNS comment.
"""

from collections.abc import Iterable, Iterator
from itertools import chain, islice
from typing import Any, Final

from dns_node.cluster.operations.derived_marks import (
    FIELD_SINCE,
    find_mark,
    is_pointer_key,
    restoring_value,
    shown_comment,
    source_in,
    upgrade_note,
    with_source,
    without_marks,
)
from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.key_values import DeleteKey, PutKey, set_key
from dns_node.cluster.operations.needs import AuthorizationContext, Need, find_holder, plain
from dns_node.cluster.operations.note_keys import (
    ACKNOWLEDGED_SINCE,
    acknowledgement_key,
    is_state_key,
    is_ttls_key,
    parse_key,
    record_key,
    search_ttls_notes,
    zone_key,
)
from dns_node.cluster.operations.note_values import (
    COMMENTS_MAX,
    content_of,
    derived_in,
    disabled_in,
    lines_of,
    text_of,
    with_comments,
    with_content_of,
    with_derived,
    with_lines,
)
from dns_node.cluster.operations.operation import LogOperation
from dns_node.cluster.operations.well_formed import is_name
from dns_node.diagnostics.stored_messages import Note, Reason
from dns_node.store.history import HistoryRow, KeyDiff, ZoneDiff
from dns_node.store.rows import KEY_OCTETS_MAX, StoreSnapshot
from dns_node.store.suspension import SUSPENSION_SINCE, suspension_key
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS, SOA

COMMENTS_SINCE: Final = 3
DISABLED_SINCE: Final = 4
"""From this schema on, disabled records can have a comment and are deleted with their zone."""
AT_ONCE_MAX: Final = 10_000
"""Maximum number of comments imported with one zone file or deleted with one zone."""
_LOOKUPS_MAX: Final = 4
"""Looking up this many notes costs less than finding out whether a zone has any."""


class PutComments(LogOperation, frozen=True, tag="comments"):
    """Set *comments*, each given as (owner, type, text); an empty text removes the comment.

    The records are looked up in *zone*, or by default in the zone that encloses the owner.  If they
    don't exist, the command is rejected, unless the comments come from a zone file (*is_of_file*).
    """

    comments: tuple[tuple[WireName, int, str], ...]
    zone: WireName | None = None
    is_of_file: bool = False

    since = COMMENTS_SINCE
    is_for_voters = False
    is_small = is_repeatable = True

    def validation_error(self) -> str:
        is_sound = all(is_name(owner) and 0 <= kind < 1 << 16 for owner, kind, _ in self.comments)
        if not is_sound or not (self.zone is None or is_name(self.zone)):
            return "a name or a type is malformed"
        return "there are too many comments" if len(self.comments) > AT_ONCE_MAX else ""

    def execute(self, draft: Draft) -> None:
        for owner, rrtype, text in self.comments:
            if (why := self._put(draft, owner, rrtype, lines_of(text))) and not self.is_of_file:
                draft.refuse(Reason.BAD_COMMENT.line(name_text(owner), type_text(rrtype), why))

    def _put(self, draft: Draft, owner: WireName, rrtype: int, lines: list[str]) -> str:
        """Set one comment.  Return the reason for a failure, or '' on success."""

        def enclosing(name: WireName) -> Any:
            zone = draft.enclosing(name)
            return zone and (zone.apex, zone)

        found = find_holder(enclosing, owner, rrtype, set())
        zone = draft.zone_at(self.zone or (found[0] if found else owner))
        key = record_key(zone.apex, owner, rrtype)
        value = key and draft.value(key)
        if lines and rrtype not in (draft.node(zone, owner) or {}) and not _keeps(draft, value):
            return "there are no such records"
        if len(lines) > COMMENTS_MAX:
            return f"it has more than {COMMENTS_MAX} lines"
        if key is None:
            return "the name is too long" if lines else ""
        new = value
        if draft.meta.schema >= FIELD_SINCE and is_pointer_key(key):
            new = with_source(key, value, self._source(draft, source_in(key, value), lines))
            lines = without_marks(lines)
        if (new := with_lines(new, lines, draft.actor, draft.proposed_at_ms // 1000)) != value:
            set_key(draft, key, new)
        return ""

    def _source(self, draft: Draft, stored: WireName | None, lines: list[str]) -> WireName | None:
        """Return the source of a PTR record that gets the comment *lines*. Only an exported zone
        can state it, or a derived edit that was prepared just before the schema was raised."""
        stated = find_mark(lines)
        if draft.is_deriving or (stated and self.is_of_file):
            return stated
        if stated not in (None, stored):
            draft.note(Note.COMMENT_IGNORED.line())
        return stored

    def count_items(self) -> int:
        return len(self.comments)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        for owner, rrtype, _ in self.comments:
            apex = self.zone or authorization.find_zone(owner, rrtype) or owner
            verb = "apex" if owner == apex and rrtype in (SOA, NS) else "update"
            yield Need(verb, plain(apex), plain(owner), rrtype)


def _keeps(draft: Draft, value: str | None) -> bool:
    """Return whether the note *value* has disabled records. If so, its comment is kept even when
    the RRset has no served records."""
    return draft.meta.schema >= DISABLED_SINCE and bool(disabled_in(value))


def find_comment(snapshot: StoreSnapshot, apex: WireName, owner: WireName, rrtype: int) -> str:
    """Return the comment on the records of *rrtype* at *owner*, '' if there is none."""
    key = record_key(apex, owner, rrtype)
    return "" if key is None else shown_comment(key, snapshot.value(key))


def has_notes(snapshot: StoreSnapshot, apex: WireName) -> bool:
    """Return whether any RRset in the zone at *apex* has a note; if not, it has no comments
    either."""
    return any(snapshot.values(f"{zone_key(apex)} "))


def remove_orphans(draft: Draft, diffs: Iterable[ZoneDiff]) -> None:
    """Remove the comments on RRsets that *diffs* delete, unless the same command wrote those
    comments.  Deleting a zone also deletes its disabled records.  The mark of derived records
    always goes with them."""
    for diff in diffs:
        if not diff.zone_id_after and draft.meta.schema >= DISABLED_SINCE:
            _remove_with_zone(draft, diff.apex)
            _remove_acknowledgements(draft, diff.apex)
            _remove_state(draft, diff.apex)
            continue
        is_replaced = diff.zone_id_before not in (0, diff.zone_id_after)
        losses = [each for each in diff.diff if each.after is None]
        if not diff.zone_id_before or not (is_replaced or losses):
            continue
        is_small = not is_replaced and len(losses) <= _LOOKUPS_MAX
        if is_small or has_notes(draft.snapshot, diff.apex):
            for key in list(islice(_find_orphans(draft, diff), AT_ONCE_MAX)):
                new = value = draft.value(key)
                if not _is_written(draft, key) and not _keeps(draft, value):
                    new = with_comments(value, [])
                if (new := _without_mark(draft, new)) != value:
                    set_key(draft, key, new)


def _is_written(draft: Draft, key: str) -> bool:
    """Return whether the command wrote the note at *key*, other than by changing only its mark."""
    if key not in draft.keys:
        return False
    before, after = draft.keys[key]
    return before == after or _without_mark(draft, before) != _without_mark(draft, after)


def _without_mark(draft: Draft, value: str | None) -> str | None:
    return with_derived(value, None) if draft.meta.schema >= FIELD_SINCE else value


def _needs_records(draft: Draft, value: str | None) -> bool:
    """Return whether the note *value* has a comment or a mark."""
    if value is None:
        return False
    return bool(text_of(value) or (draft.meta.schema >= FIELD_SINCE and derived_in(value)))


def _remove_with_zone(draft: Draft, apex: WireName) -> None:
    """Remove the comments and disabled records of the zone at *apex*, and those of its views."""
    rows = chain.from_iterable(draft.snapshot.values(zone_key(apex) + end) for end in " .")
    filled = (row for row in rows if _needs_records(draft, row[1]) or disabled_in(row[1]))
    for key, value in list(islice(filled, AT_ONCE_MAX)):
        zone, owner, _ = parse_key(key) or (None, None, None)
        if zone == apex and owner is not None:
            kept = draft.value(key) if key in draft.keys else with_content_of(value, None)
            if (new := _without_mark(draft, kept)) != draft.value(key):
                set_key(draft, key, new)


def _remove_acknowledgements(draft: Draft, apex: WireName) -> None:
    """Keep a later zone at *apex* from inheriting the acknowledged findings of the deleted one."""
    prefix = acknowledgement_key(apex)
    if draft.meta.schema >= ACKNOWLEDGED_SINCE and len(prefix) <= KEY_OCTETS_MAX:
        for key, _ in list(islice(draft.snapshot.values(prefix), AT_ONCE_MAX)):
            set_key(draft, key, None)


def _remove_state(draft: Draft, apex: WireName) -> None:
    """Keep a later zone at *apex* from inheriting a suspension or saved TTLs."""
    if draft.meta.schema >= SUSPENSION_SINCE:
        saved = dict(islice(search_ttls_notes(draft.snapshot, apex), AT_ONCE_MAX))
        for key in (suspension_key(apex), *saved):
            if draft.value(key) is not None:
                set_key(draft, key, None)


def _find_orphans(draft: Draft, diff: ZoneDiff) -> Iterator[str]:
    if diff.zone_id_before == diff.zone_id_after:
        keys = (record_key(diff.apex, e.owner, e.rrtype) for e in diff.diff if e.after is None)
        yield from (key for key in keys if key and _needs_records(draft, draft.snapshot.value(key)))
        return
    zone = draft.zone_at(diff.apex)
    # Reading the records counts against the command's read limit.
    rows = draft.snapshot.values(f"{zone_key(diff.apex)} ")
    notes = (row for row in rows if _needs_records(draft, row[1]))
    for key, _ in list(islice(notes, AT_ONCE_MAX)):
        _, owner, rrtype = parse_key(key) or (None, None, None)
        if owner is not None and rrtype not in (draft.node(zone, owner) or {}):
            yield key


def zone_of(diff: KeyDiff) -> WireName | None:
    """Return the zone in which *diff* changes a comment or disabled records; otherwise None."""
    subject = parse_key(diff.key)
    if subject is None or subject[1] is None:
        return None
    return None if content_of(diff.before) == content_of(diff.after) else subject[0]


def shown_zone_of(diff: KeyDiff) -> WireName | None:
    """Return the zone whose history shows *diff*, or None."""
    subject = parse_key(diff.key) if is_state_key(diff.key) else None
    return subject[0] if subject else zone_of(diff)


def zones_of(row: HistoryRow) -> list[WireName]:
    """Return the zones whose records, comments, disabled records or state a revision changed."""
    commented = filter(None, map(shown_zone_of, row.keys))
    return list(dict.fromkeys([*(zone.apex for zone in row.zones), *commented]))


def restore_comments(
    snapshot: StoreSnapshot, apex: WireName, rows: Iterable[HistoryRow]
) -> Iterator[PutKey | DeleteKey]:
    """Yield the operations that restore the comments and disabled records of the zone at *apex* to
    their state before the history *rows* (ordered oldest first). Saved TTLs go back with the
    records; a suspension comes back only with a deleted zone."""
    before: dict[str, str | None] = {}
    for diff in (diff for row in rows for diff in row.keys if shown_zone_of(diff) == apex):
        before.setdefault(diff.key, diff.before)
    for key, written in before.items():
        if is_state_key(key):
            is_restored = is_ttls_key(key) or snapshot.zone(apex) is None
            if is_restored and written != snapshot.value(key):
                yield DeleteKey(key) if written is None else PutKey(key, written)
            continue
        then = upgrade_note(key, written)
        if content_of(then) != content_of(now := snapshot.value(key)):
            value = with_content_of(now, then)
            value = restoring_value(key, with_derived(value, derived_in(then)), now)
            yield DeleteKey(key) if value is None else PutKey(key, value)
