"""API actions that export, compare and restore earlier versions of zones, and deleted zones."""

from collections.abc import AsyncGenerator, Iterator
from tempfile import SpooledTemporaryFile
from typing import IO, Annotated, Any

from msgspec import UNSET, Meta, Struct, UnsetType, field

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.undo import (
    comments_as_at,
    follow_renamed_views,
    restore_access_list,
)
from dns_node.cluster.operations.undo_views import find_later_names, rename_notes
from dns_node.cluster.operations.zones import RestoreZone
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.node_row import owner_key
from dns_node.dns.zone.owner import BlockList, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.zone_text import LineFormat
from dns_node.features.backups.as_of import parse_moment, unix_ms
from dns_node.features.history.wording import overlay_lines
from dns_node.features.records.actions import find_view_sections
from dns_node.features.records.edits import records_of
from dns_node.features.records.export_remarks import remark_on_export
from dns_node.features.records.row_text import ZoneFileFormat, format_rows, seen_rows
from dns_node.features.records.zone_records import ZoneRecords, check_reading, open_zone
from dns_node.features.transfers.deletion import restore_entry
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call, Stream, Text
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions, Limit, ViewName
from dns_node.service.actions.paging import compose_place, place_of, read_name, read_place
from dns_node.service.actions.results import make
from dns_node.service.actions.rights import to_read_zone
from dns_node.service.actions.times import local_now
from dns_node.service.requests.request import BringBack, Edits
from dns_node.service.signing.zone_signing import is_ours
from dns_node.service.slices import Slices, find_smallest, in_slices
from dns_node.store.past_view import PastView, compare_contents
from dns_node.store.past_zone import PastZone, search_deleted_zones, search_rows
from dns_node.store.reader import LmdbReader
from dns_node.store.rewind import check_history_covers, search_revision_at
from dns_node.store.rows import DeadZone
from dns_node.wire.display import display_name
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.spelling import differing_records

FILE_TYPE = "text/dns; charset=utf-8"
SMALL_OCTETS = 1 << 20
PART_OCTETS = 64 * 1024


class FileQuery(Struct, forbid_unknown_fields=True):
    """Parameters for exporting a zone file.

    *at* selects a version by revision or time; the default is the current one. *view* exports the
    zone as that view sees it; past versions of a view have no signatures. Without *at*, the records
    and signatures that the cluster's signer makes are left out, as by `EXPORT`, unless *signatures*
    is true. If it is false, those of another signer are left out too."""

    at: str | None = None
    view: ViewName | None = None
    signatures: bool | None = None


class DifferenceQuery(Struct, forbid_unknown_fields=True):
    """Parameters for comparing two versions of a zone, or of one *view* of it.

    `from` and `to` are revisions or times; `to` defaults to now. The page begins after
    the name *after*."""

    start: str = field(name="from")
    to: str | None = None
    after: str | None = None
    limit: Limit = 100
    view: ViewName | None = None


class RestoreQuery(ChangeOptions, kw_only=True):
    """Parameters for restoring a zone. *at* selects the version by revision or time; the
    default is the last version before the zone was deleted."""

    at: str | None = None


class Difference(Struct):
    """The changes to the records of one type at one name. A TTL is null if no records existed at
    that revision."""

    name: str
    type: str
    removed: list[str]
    added: list[str]
    ttl_before: int | None
    ttl_after: int | None


class Differences(Struct):
    """The changes to a zone between two revisions, in canonical order, without signatures. *next*
    is the `after` of the following page. On the first page for the base zone, *views_and_pools*
    lists any changes to views and pools as lines of text."""

    start: int = field(name="from")
    to: int
    rrsets: list[Difference]
    next: str | None = None
    views_and_pools: list[str] | UnsetType = UNSET


class DeletedZoneQuery(Struct, forbid_unknown_fields=True):
    """Filters for listing deleted zones. *search* matches a substring of the name. *after* is the
    `next` value of the previous page. If *lists* is false, uploaded block lists are left out."""

    search: Annotated[str, Meta(max_length=255)] = ""
    after: str | None = None
    limit: Limit = 100
    lists: bool = True


class DeletedZone(Struct):
    """A zone that can be restored, as it was when *revision* deleted it (at Unix time
    *deleted_at_ms*)."""

    name: str
    serial: int
    records: int
    revision: int
    deleted_at_ms: int | None


class DeletedZones(Struct):
    """A page of deleted zones, most recently deleted first; *next* is the `after` of the next
    page."""

    zones: list[DeletedZone]
    next: str | None = None


@action(
    "GET /v1/zones/{zone}/file",
    Text,
    right=to_read_zone,
    query=FileQuery,
    content="text/dns",
    is_search=True,
)
async def export_zone(call: Call[FileQuery]) -> Text | Stream:
    """Return a whole zone as a zone file: as it is, or as it was *at* a revision or a time."""
    apex = call.name("zone")
    # Spool to a file, so that a slow client does not keep the snapshot open.
    file = SpooledTemporaryFile(SMALL_OCTETS)  # noqa: SIM115 (it is closed when it was sent)
    slices = Slices(call.api.reactor)
    with call.api.store.snapshot() as snapshot:
        revision = await _find_revision(call, snapshot, "at", call.query.at)
        zone = await _find_past(call, snapshot, apex, revision)
        if not zone.zone_id:
            raise _missing(apex, snapshot, revision)
        if zone.has_lost_signatures and is_signed(zone.node(apex)):
            file.write(b"; The DNSSEC records of this version are not kept any more.\n")
        for part in await _format_records(call, snapshot, apex, zone, revision):
            await slices.rest()
            file.write(part.encode())
        if call.query.at is None and (current := snapshot.zone(apex)):
            records = ZoneRecords(snapshot, apex, current, call.query.view or "")
            remarks = remark_on_export(snapshot, call.api.settings, records)
            async for line in in_slices(remarks, call.api.reactor):
                file.write(f"{line}\n".encode())
    return send_file(file, FILE_TYPE)


def send_file(file: IO[bytes], content_type: str) -> Text | Stream:
    """Return the reply that has all that was written to *file*, and closes it."""
    size_octets = file.tell()
    file.seek(0)
    if size_octets > SMALL_OCTETS:
        return Stream(parts_of(file), content_type, size_octets)
    with file:
        return Text(file.read(), content_type)


async def _format_records(
    call: Call[FileQuery], snapshot: LmdbReader, apex: WireName, zone: PastZone, revision: int
) -> Iterator[str]:
    """Return the records of *zone* as parts of a zone file. If the request names a view, return
    the zone as that view sees it."""
    view_name, header = call.query.view or "", snapshot.zone(apex)
    if header is None or revision < snapshot.revision():
        is_unsigned = not view_name and zone.has_lost_signatures and is_signed(zone.node(apex))
        text = ZoneFileFormat(LineFormat(), has_signing=not is_unsigned)
        nodes = (_in_view(call, snapshot, zone)[0] if view_name else zone).nodes()
        return ("".join(text.pieces(owner, node)) for owner, node in nodes)
    records = open_zone(snapshot, find_view_sections(call, snapshot), apex, header, view_name)
    is_current = call.query.at is None
    is_plain = is_current and not call.query.signatures
    has_signing = not is_plain or (
        call.query.signatures is None and not is_ours(snapshot, apex, header, call.api.store.keys())
    )
    comment_on = records.comment_on if is_current else None
    text = ZoneFileFormat(LineFormat(), comment_on, has_signing=has_signing)
    noted = {name async for name in in_slices(records.noted_names(), call.api.reactor)}
    return format_rows(seen_rows(snapshot, header, view_name), text, noted)


def _in_view(
    call: Call[FileQuery | DifferenceQuery], snapshot: LmdbReader, *zones: PastZone
) -> list[PastView]:
    """Return *zones* as seen by the requested view. Raises InputError if that view does not exist
    now and had no records in any of *zones*."""
    view_name = call.query.view or ""
    found = [PastView(zone, view_name) for zone in zones]
    if not any(each.own for each in found):
        check_reading(find_view_sections(call, snapshot), view_name, None)
    return found


async def parts_of(file: IO[bytes]) -> AsyncGenerator[bytes]:
    """Yield what is left to read in *file*, then close it."""
    with file:
        while part := file.read(PART_OCTETS):
            yield part


@action(
    "GET /v1/zones/{zone}/differences",
    Differences,
    right=to_read_zone,
    query=DifferenceQuery,
    is_search=True,
)
async def list_differences(call: Call[DifferenceQuery]) -> Differences:
    """List the records that a zone has lost and gained between two revisions or times."""
    query = call.query
    apex, after = call.name("zone"), read_name(query.after)
    begin = b"" if after is None else owner_key(after)
    with call.api.store.snapshot() as snapshot:
        start = await _find_revision(call, snapshot, "from", query.start)
        end = await _find_revision(call, snapshot, "to", query.to)
        old = await _find_past(call, snapshot, apex, start)
        new = await _find_past(call, snapshot, apex, end)
        if not old.zone_id and not new.zone_id:
            raise _missing(apex, snapshot, end)
        page, last = Differences(start, end, []), apex
        changed, before, now = old.search_differences(new), old.node, new.node
        if query.view is not None:
            first, second = _in_view(call, snapshot, old, new)
            changed, before, now = first.search_differences(second), first.node, second.node
        elif after is None:
            overlays = compare_contents(old.overlays(), new.overlays())
            lines = [line for overlay in overlays for line in overlay_lines(overlay)]
            page.views_and_pools = lines or UNSET

        def places() -> Iterator[tuple[bytes, WireName] | None]:
            for owner in changed:
                key = b"" if owner is None else owner_key(owner)
                is_next = owner is not None and (after is None or key > begin)
                yield (key, owner) if owner is not None and is_next else None

        for _, owner in await find_smallest(places(), query.limit + 1, call.api.reactor):
            found = list(_compare(owner, before(owner), now(owner)))
            if page.rrsets and len(page.rrsets) + len(found) > query.limit:
                page.next = name_text(last)
                break
            page.rrsets += found
            last = owner
    return page


def _compare(owner: WireName, old: Node, new: Node) -> Iterator[Difference]:
    for rrtype in sorted({*old, *new}):
        before, after = old.get(rrtype), new.get(rrtype)
        lost, gained = _without(before, after), _without(after, before)
        ttl_before = None if before is None else before.ttl_s
        ttl_after = None if after is None else after.ttl_s
        if lost or gained or ttl_before != ttl_after:
            spelled = (after or before or RRset(rrtype, 0, ())).spelled_owner
            name, kind = name_text(spelled or owner), type_text(rrtype)
            yield Difference(name, kind, lost, gained, ttl_before, ttl_after)


def _without(rrset: RRset | None, other: RRset | None) -> list[str]:
    """Return the records of *rrset* that *other* lacks or has in a different letter case."""
    return records_of(rrset and differing_records(rrset, other))


async def _find_revision(call: Call, snapshot: LmdbReader, parameter: str, text: str | None) -> int:
    """Resolve *text*, a revision or a time, to a revision; None means the latest. Raises
    ActionError if it is malformed, in the future, or no longer kept."""
    last = snapshot.revision()
    if text is None:
        return last
    try:
        moment = parse_moment(text, parameter, local_now(call))
    except InputError as error:
        raise ActionError(Code.MALFORMED, *error.problems) from None
    try:
        if isinstance(moment, int):
            revision = moment
        else:
            revision, slices = last, Slices(call.api.reactor)
            for found in search_revision_at(snapshot, unix_ms(moment)):
                await slices.rest()
                revision = revision if found is None else found
        check_history_covers(snapshot, revision)
        return revision
    except InputError as error:
        is_to_come = isinstance(moment, int) and moment > last
        code = Code.NOT_FOUND if is_to_come else Code.COMPACTED
        raise ActionError(code, *error.problems) from None


def _require_same_owner(call: Call, snapshot: LmdbReader, apex: WireName, revision: int) -> None:
    """Raise ActionError if the caller may not see the zone of a former owner at *revision*."""

    def may_read(at_ms: int) -> bool:
        return call.actor.read_filter(at_ms).may_read_version(snapshot, apex, revision)

    if not may_read(call.api.store.now_ms()):
        raise call.forbidden(f"the former zone {plain(apex)}", may_read)


async def _find_past(call: Call, snapshot: LmdbReader, apex: WireName, revision: int) -> PastZone:
    """Return the zone as it was at *revision*. Raises ActionError if its contents are no longer
    kept, or belonged to a former owner."""
    zone, slices = PastZone(snapshot, apex), Slices(call.api.reactor)
    for row in search_rows(snapshot, apex, revision):
        await slices.rest()
        if row is not None:
            zone.undo_revision(row)
    if zone.zone_id:
        _require_same_owner(call, snapshot, apex, revision)
    if not zone.is_kept:
        what = f"The contents of {name_text(apex)} at revision {revision} are not kept any more."
        raise ActionError.of(Code.COMPACTED, what)
    return zone


def _missing(apex: WireName, snapshot: LmdbReader, revision: int) -> ActionError:
    name = name_text(apex)
    if revision == snapshot.revision():
        return ActionError.of(Code.NOT_FOUND, f"There is no zone {name}")
    return ActionError.of(Code.NOT_FOUND, f"At revision {revision}, there was no zone {name}")


@action(
    "GET /v1/deleted-zones",
    DeletedZones,
    right=Access.FILTERED,
    query=DeletedZoneQuery,
    is_search=True,
)
async def list_deleted_zones(call: Call[DeletedZoneQuery]) -> DeletedZones:
    """List the deleted zones that can be restored, and that the account may read."""
    query = call.query
    shown = call.read_filter()
    wanted, after = query.search.lower(), read_place(query.after)
    with call.api.store.snapshot() as snapshot:
        deleted = await _find_deleted(snapshot, call.api.reactor)

        def places() -> Iterator[tuple[tuple[int, bytes], WireName] | None]:
            for apex, (_, dead) in deleted.items():
                place = place_of(-dead.revision, apex)
                name = name_text(apex) if wanted.isascii() else display_name(apex)
                is_list = dead.header is not None and owner_of(dead.header) == BlockList()
                is_wanted = wanted in name and (query.lists or not is_list)
                is_wanted = is_wanted and shown.may_read_zone(apex)
                is_wanted = is_wanted and shown.may_read_version(snapshot, apex, dead.revision)
                is_next = is_wanted and (after is None or place > after)
                yield (place, apex) if is_next else None

        found = await find_smallest(places(), query.limit + 1, call.api.reactor)
        times: dict[int, int | None] = {}
        page = DeletedZones([])
        for _, apex in found[: query.limit]:
            dead = deleted[apex][1]
            if dead.revision not in times:
                row = snapshot.history(dead.revision)
                times[dead.revision] = None if row is None else row.at_ms
            page.zones.append(_describe(dead, times[dead.revision]))
    if len(found) > query.limit:
        (number, _), apex = found[query.limit - 1]
        page.next = compose_place(number, apex)
    return page


def _describe(dead: DeadZone, at_ms: int | None) -> DeletedZone:
    assert dead.header is not None
    header = dead.header
    return DeletedZone(name_text(dead.apex), header.serial, header.records, dead.revision, at_ms)


async def _find_deleted(snapshot: LmdbReader, reactor: Any) -> dict[WireName, tuple[int, DeadZone]]:
    """Return the last contents of each deleted zone, with their zone id."""
    found: dict[WireName, tuple[int, DeadZone]] = {}
    slices = Slices(reactor)
    for entry in search_deleted_zones(snapshot):
        await slices.rest()
        if entry is not None:
            known = found.get(entry[1].apex)
            if known is None or known[1].revision < entry[1].revision:
                found[entry[1].apex] = entry
    return found


def _to_restore_zone(call: Call[RestoreQuery]) -> list[Need]:
    """Return the right required to restore the zone: `read` if the request selects a version with
    *at*, otherwise `create`."""
    return [Need("create" if call.query.at is None else "read", plain(call.name("zone")))]


@action("POST /v1/zones/{zone}/restore", Changed, right=_to_restore_zone, query=RestoreQuery)
async def restore_zone(call: Call[RestoreQuery]) -> Changed:
    """Restore a deleted zone, or revert any zone to its contents *at* a revision or time."""
    apex = call.name("zone")
    if call.query.at is not None:
        with call.api.store.snapshot() as snapshot:
            revision = await _find_revision(call, snapshot, "at", call.query.at)
            _require_same_owner(call, snapshot, apex, revision)
        return await make(call, BringBack(apex, revision), call.query)
    with call.api.store.snapshot() as snapshot:
        if snapshot.zone(apex) is not None:
            raise ActionError.of(Code.ALREADY_EXISTS, f"The zone {name_text(apex)} exists.")
        deleted = (await _find_deleted(snapshot, call.api.reactor)).get(apex)
    if deleted is None:
        what = f"The history has no deleted zone {name_text(apex)}"
        raise ActionError.of(
            Code.NOT_FOUND, what, "/v1/deleted-zones lists those that can be restored."
        )
    zone_id, revision = deleted[0], deleted[1].revision - 1

    def plan(snapshot: LmdbReader) -> Edits:
        _require_same_owner(call, snapshot, apex, revision)
        names = find_later_names(snapshot, revision)
        operations = (
            RestoreZone(apex, zone_id),
            *follow_renamed_views(snapshot, apex, zone_id, names),
            *restore_access_list(snapshot, apex, revision),
            *rename_notes(comments_as_at(snapshot, apex, revision), names),
        )
        entry = restore_entry(snapshot, call.api.settings, apex, revision + 1)
        return Edits(operations + entry.operations, (ZoneIs(apex, None), *entry.preconditions))

    edits = await call.api.store.plan(call.actor.name, plan)
    return await make(call, edits, call.query)
