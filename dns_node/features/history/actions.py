"""API actions that list and undo the changes to the cluster, a zone or a name."""

import re
from collections.abc import Callable, Container, Iterator
from functools import partial
from itertools import islice
from typing import Final

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.comments import shown_zone_of, zones_of
from dns_node.cluster.operations.derived_marks import UNCHECKED_ALIASES
from dns_node.cluster.operations.needs import SIGNING
from dns_node.cluster.operations.note_keys import PREFIX, SCHEDULE, parse_delegation_key
from dns_node.cluster.operations.settings import ANCHOR, FLUSH, ORDERS, UPDATE_LISTS
from dns_node.cluster.operations.undo import can_undo
from dns_node.config.schema import Settings
from dns_node.config.setting_changes import describe_setting_change
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.features.blocking.restored_rules import submit_undo
from dns_node.features.history.search import AUTOMATIC_INTERFACES, DNS_UPDATE, search_history
from dns_node.features.history.selection import Selection, read_selection
from dns_node.features.history.wording import (
    describe_list_change,
    history_lines,
    is_slow_to_describe,
    with_account_name,
)
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.exceptions_right import (
    as_exception,
    is_own_exception,
)
from dns_node.service.actions.messages import (
    Changed,
    ChangeOptions,
    Limit,
    Reach,
    Revision,
    Revisions,
)
from dns_node.service.actions.results import changed
from dns_node.service.reports.replaced import as_in_force
from dns_node.service.requests.request import Undo
from dns_node.service.slices import run_step
from dns_node.service.uploaded_lists import find_changed_lists
from dns_node.store.history import (
    FileEvent,
    HistoryRow,
    KeyDiff,
    SecretChanged,
    ZoneDiff,
    parse_event,
)
from dns_node.store.rewind import LEARNT_KEYS
from dns_node.wire.account_names import display_name
from dns_node.wire.display import display_text
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

REVISIONS_MAX: Final = 50_000
"""Maximum number of revisions scanned per page when filtering by more than a zone."""
PAGE_LINES_MAX: Final = 20_000
"""A page ends with the change that brings its text to this many lines."""

_UPLOAD: Final = re.compile(r".*\buploads/[0-9a-f]{32}/zone")


class HistoryQuery(Selection, kw_only=True):
    """Filters for listing changes, as for `/v1/history/json`. *lines* limits the number of text
    lines per change, and abridges them; by default, each change is described whole.

    A page may be short or empty, and still have a `next`.
    """

    limit: Limit = 100
    lines: Limit | None = None


@action("GET /v1/history", Revisions, right=Access.FILTERED, query=HistoryQuery, is_search=True)
async def list_history(call: Call[HistoryQuery], *, may_be_name: bool = False) -> Revisions:
    """List the changes that the account may see, newest first."""
    query = call.query
    found = Revisions([])
    try:
        parse_name(query.zone or ".")
    except ParseError:
        return found
    wanted = read_selection(call, query, may_be_name=may_be_name)
    is_bounded = wanted.name is not None or not query.automatic or wanted.is_narrow
    scanned = lines = 0
    shown, settings = call.read_filter(), call.api.settings
    with call.api.store.snapshot() as snapshot:
        async for step in search_history(call.api.reactor, snapshot, wanted, shown):
            if step.row and step.part:
                if len(found.revisions) == query.limit or lines >= PAGE_LINES_MAX:
                    found.next = found.revisions[-1].revision
                    break
                lists = find_changed_lists(snapshot, step.part)
                describe = partial(
                    _describe, step.row, step.part, shown, query.lines, settings, lists
                )
                entry = await run_step(
                    describe, call.api.reactor, is_slow=is_slow_to_describe(step.row)
                )
                is_own = shown.without_former(snapshot, step.row) is step.row
                entry.undoable = entry.undoable and is_own and can_undo(snapshot, step.row)
                found.revisions.append(entry)
                lines += len(entry.text)
            scanned += 1
            if is_bounded and scanned == REVISIONS_MAX:
                found.next = step.revision
                break
    return found


def revision_of(
    row: HistoryRow, lines_max: int | None = None, *, is_whole: bool = False
) -> Revision:
    """Return the API representation of a history row, with at most *lines_max* lines of text, which
    are abridged unless *is_whole* is set."""
    is_own = row.interface == "cluster" and row.actor == row.node
    actor = f"node {row.node}" if is_own else display_name(row.actor)
    return Revision(
        row.revision, row.at_ms, row.interface, row.actor, row.node, row.reason,
        [name_text(apex) for apex in zones_of(row)],
        list(islice(_lines(row, is_whole), lines_max)),
        automatic=row.interface in AUTOMATIC_INTERFACES,
        settings=row.changed_settings() or msgspec.UNSET,
        affects=sorted(set(_affected(row))) or msgspec.UNSET,
        display_actor=actor if actor != row.actor else msgspec.UNSET,
    )  # fmt: skip


def _affected(row: HistoryRow) -> Iterator[str]:
    if any(shown_zone_of(key) is None for key in row.keys):
        yield "keys"
    for zone in row.zones:
        for overlay in zone.overlays:
            if overlay.edited:
                yield "pools" if overlay.name == POOLS else "views"


def _describe(
    row: HistoryRow,
    part: HistoryRow,
    shown: ReadFilter,
    lines_max: int | None,
    settings: Settings,
    lists: Container[WireName],
) -> Revision:
    """Return the entry for *row* in a history listing. *part* is the portion of *row* that matches
    the request's filter, and *lists* are its uploaded lists. The caller has yet to check
    `can_undo`."""
    found = revision_of(part, lines_max, is_whole=lines_max is None)
    readable, is_whole = shown.filter_revision(row) or part, shown.may_read_revision(row)
    found.zones = [name_text(apex) for apex in zones_of(readable)]
    in_force = replace(part, settings=tuple(as_in_force(each, settings) for each in part.settings))
    words = _in_words(in_force, lists, is_whole=lines_max is None)
    found.description = list(islice(map(display_text, words), lines_max))
    if any(zone.apex in lists for zone in part.zones):
        found.affects = [*(found.affects or ()), "lists"]
    found.partial = not is_whole or (part is not row and _has_more(readable, part))
    found.undoable = is_whole and (not found.automatic or row.interface == DNS_UPDATE)
    return found


def _has_more(row: HistoryRow, part: HistoryRow) -> bool:
    """Return whether the history *row* contains changes that are missing from its filtered copy
    *part*."""

    def count(of: HistoryRow) -> tuple[int, ...]:
        records = sum(not entry.is_signer_generated for zone in of.zones for entry in zone.diff)
        in_overlays = sum(len(overlay.edited) for zone in of.zones for overlay in zone.overlays)
        notes = sum(not key.key.startswith(PREFIX) or bool(shown_zone_of(key)) for key in of.keys)
        return len(of.zones), records, in_overlays, notes, bool(of.settings)

    def settings(of: HistoryRow) -> set[str]:
        return set(_in_words(replace(of, zones=(), keys=(), others=())))

    return count(row) != count(part) or settings(row) != settings(part)


def _lines(row: HistoryRow, is_whole: bool) -> Iterator[str]:
    lines = history_lines(row, has_json=True, is_whole=is_whole)
    return (line.strip() for line in islice(lines, 1, None))


def _in_words(
    row: HistoryRow, lists: Container[WireName] = (), *, is_whole: bool = False
) -> Iterator[str]:
    """Yield a readable description of *row*: sentences, and records prefixed with `-` or `+`."""
    nothing = replace(row, zones=(), keys=(), settings=(), others=())
    for setting in row.setting_changes():
        if setting.key.startswith(ORDERS):
            yield from _resolver_order_in_words(setting)
        elif setting.key == UNCHECKED_ALIASES:
            yield "Checked which routes the ALIAS records use"
        elif setting.key == LEARNT_KEYS:
            yield "Updated the resolver's trust anchors"
        else:
            sentences = describe_setting_change(
                setting.key,
                setting.before,
                setting.after,
                row.renames_in(setting.key),
                is_for_page=True,
            )
            yield from map(str, sentences)  # The JSON encoder rejects subclasses of str.
    for zone in row.zones:
        if zone.apex in lists:
            yield describe_list_change(row, zone)
            continue
        lines = islice(_lines(replace(nothing, zones=(zone,)), is_whole), 1, None)
        first = next(lines, None)
        if row.is_expired and zone.zone_id_before == zone.zone_id_after:
            yield f"Changed the zone {name_text(zone.apex)}"
        elif first is None or zone.zone_id_before != zone.zone_id_after:
            yield _zone_in_words(zone)
        if first is not None:
            yield first
            yield from lines
    for key in row.keys:
        is_note = key.key.startswith((PREFIX, SIGNING)) and not key.key.startswith(SCHEDULE)
        if is_note and shown_zone_of(key) is None:
            yield _note_in_words(key)
        else:
            yield from _lines(replace(nothing, keys=(key,)), is_whole)
    yield from (_other_in_words(text) for text in row.others if not _is_implied(text, row))


def _is_implied(text: str, row: HistoryRow) -> bool:
    """Return whether the event *text* is the upload with which *row* creates or deletes a zone.
    A zone from a template is loaded as an upload too."""
    event = parse_event(text)
    if not isinstance(event, FileEvent) or not _UPLOAD.fullmatch(event.source.path):
        return False
    zones = (each for each in row.zones if each.apex == event.source.origin)
    return any(not (each.zone_id_before and each.zone_id_after) for each in zones)


def _resolver_order_in_words(order: KeyDiff) -> Iterator[str]:
    """Describe a cache flush or a negative trust anchor, which are stored among the settings."""
    if order.key.startswith(ANCHOR):
        verb = "Added" if order.after else "Removed"
        yield f"{verb} the negative trust anchor for {order.key.removeprefix(ANCHOR)}"
    elif order.key == UPDATE_LISTS:
        yield "Asked all nodes to update their lists"
    elif order.key.startswith(UPDATE_LISTS):
        if order.after:
            yield "Asked all nodes to update a list"
    elif order.after:  # Dropping the row of an old flush changes nothing for users.
        yield f"Flushed the resolver's caches: {order.key.removeprefix(FLUSH)}"


def _zone_in_words(zone: ZoneDiff) -> str:
    name = name_text(zone.apex)
    if not zone.zone_id_before:
        return f"Created the zone {name}"
    if not zone.zone_id_after:
        return f"Deleted the zone {name}"
    if zone.zone_id_before != zone.zone_id_after:
        return f"Replaced the contents of the zone {name}"
    if any(each.signatures for e in zone.diff for each in (e.before, e.after) if each):
        return f"Changed the DNSSEC records of {name}"
    return f"Raised the serial of {name} to {zone.serial_after}"


def _note_in_words(key: KeyDiff) -> str:
    if zones := parse_delegation_key(key.key):
        verb = "Stopped managing" if key.after is None else "Updated"
        return f"{verb if key.before else 'Began managing'} the delegation of {name_text(zones[1])}"
    if key.key.startswith(SIGNING):
        return f"Changed the DNSSEC plan for {key.key.removeprefix(SIGNING)}"
    return f"Changed the PowerDNS API metadata of {key.key.removeprefix(PREFIX)}"


def _other_in_words(text: str) -> str:
    match parse_event(text):
        case SecretChanged(name) if name.startswith(SIGNING):
            return f"Changed the DNSSEC keys of {name.removeprefix(SIGNING)}"
        case FileEvent(source, mode) if source.node:
            zone, path = name_text(source.origin), source.path
            # The temporary file of an upload means nothing to people.
            file = "an uploaded file" if _UPLOAD.fullmatch(path) else f"the file {path}"
            if mode == "forgotten":
                return f"Detached {zone} from {file}"
            verb = "Reverted the import of" if mode == "undo" else "Imported"
            return f"{verb} {zone} from {file}"
    text = with_account_name(text)
    return text[:1].upper() + text[1:]


@action(
    "POST /v1/history/{revision}/undo", Changed, right=Access.CHECKED_INSIDE, query=ChangeOptions
)
async def undo(call: Call[ChangeOptions]) -> Changed:
    """Reverse one revision, unless the data that it touched has changed since."""
    revision = _find_revision(
        call, lambda shown, row: shown.may_read_revision(row) or is_own_exception(call, row)
    )
    row = call.api.store.shared_snapshot().history(revision)
    if row is not None and is_own_exception(call, row):
        call = as_exception(call)
    return changed(await submit_undo(call, Undo(revision)))


@action("GET /v1/history/{revision}/reach", Reach, right=Access.CHECKED_INSIDE)
async def show_reach(call: Call) -> Reach:
    """Wait until all reachable members serve a revision, and report which members serve it."""
    revision = _find_revision(call, ReadFilter.filter_revision)
    with call.api.store.snapshot() as snapshot:
        if snapshot.history(revision) is None:
            raise ActionError.of(Code.NOT_FOUND, f"The history has no revision {revision}.")
    found = await call.api.store.wait_visible(revision, "all")
    assert found is not None
    return Reach(list(found.on), list(found.not_on), list(found.unreachable))


def _find_revision(call: Call, may_see: Callable[[ReadFilter, HistoryRow], object]) -> int:
    """Return the revision number in the request path. Raises ActionError if it is malformed, or if
    that revision fails the test *may_see*."""
    revision = call.path["revision"]
    if not revision.isascii() or not revision.isdigit() or len(revision) > 18:
        raise ActionError.of(Code.NOT_FOUND, f"{revision[:40]} is not a revision.")
    with call.api.store.snapshot() as snapshot:
        row = snapshot.history(int(revision))
        is_own = row is None or call.read_filter().without_former(snapshot, row) is row
    what = f"see what revision {revision} changed"
    if not is_own:
        raise call.forbidden(what, lambda at_ms: False)
    if row is not None and not may_see(call.read_filter(), row):
        raise call.forbidden(what, lambda at_ms: may_see(call.actor.read_filter(at_ms), row))
    return int(revision)
