"""The PowerDNS API endpoints for zones and their records."""

import dataclasses
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial
from itertools import batched, islice
from tempfile import SpooledTemporaryFile
from typing import IO, Any, Final

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey
from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.note_keys import need_of, record_key, variant_text, zone_key
from dns_node.cluster.operations.note_values import RecordNote
from dns_node.cluster.operations.record_notes import write
from dns_node.cluster.operations.time_serials import has_time_serials
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.secondary_list import SECONDARIES
from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import Secondary, is_secondary, owner_of
from dns_node.dns.zone.record_line import rrset_lines
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.dns.zone.zone_text import portable_text
from dns_node.features.history.zone_history import SMALL_OCTETS, parts_of
from dns_node.features.transfers.notify_requests import NotifyRequests
from dns_node.features.transfers.secondary_zones import SecondaryZones, describe_failure
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.access_metadata import master_key_edits
from dns_node.integrations.powerdns.bulk_text import (
    SEPARATOR,
    array_item,
    document_parts,
    zone_file_parts,
)
from dns_node.integrations.powerdns.changes import (
    REASON,
    answered,
    joined,
    make,
    make_planned,
    note_after,
    operations_for,
    with_suspension,
    write_note,
)
from dns_node.integrations.powerdns.default_servers import (
    search_shown_rrsets,
    shown_filter,
    with_default_servers,
)
from dns_node.integrations.powerdns.lookup import (
    AnyQuery,
    Found,
    Variant,
    find_variant,
    find_variant_names,
    may_see,
    search_variants,
)
from dns_node.integrations.powerdns.new_zones import (
    ZoneBody,
    compose_contents,
    note_of,
    read_fields,
)
from dns_node.integrations.powerdns.notes import read_zone_note, search_keys
from dns_node.integrations.powerdns.rrsets import keep_hidden_comments, read_rrsets
from dns_node.integrations.powerdns.secondaries import (
    is_awaited,
    plan_secondary,
    read_entries,
    require_rights,
)
from dns_node.integrations.powerdns.signing_fields import apply_signing_orders, read_signing_orders
from dns_node.integrations.powerdns.support import check_fields
from dns_node.integrations.powerdns.variants import create_variant, delete_variant
from dns_node.integrations.powerdns.zone_fields import (
    MASTER_KEY_IDS,
    check_same_records,
    describe,
    plan_fields,
    require_records,
    summarize,
)
from dns_node.interfaces.http.router import JSON, HttpReply
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.service.features import Features
from dns_node.service.reports.answer import Done
from dns_node.service.requests.compose import serial_floor, zone_template
from dns_node.service.requests.name_servers import choose_name_servers, is_local
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.service.requests.resources import Resource
from dns_node.service.slices import Slices, in_slices
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import serial_from, soa_serial, with_serial

NOTES_AT_ONCE: Final = 4000
"""Maximum number of metadata entries, such as comments, written or deleted in one change."""
STAGED_RRSETS_MIN: Final = 20_000
"""A new zone with at least this many RRsets is loaded like a zone file, because one large change
would block all other changes."""
_ZONES_AT_ONCE: Final = 32
_SECONDARIES: Final = Resource.setting(SECONDARIES)


class ListQuery(msgspec.Struct):
    """Filters the list by *zone* name; empty for all zones. Without *dnssec*, the fields `dnssec`
    and `edited_serial` are left out."""

    zone: str = ""
    dnssec: bool = True


class ZoneQuery(msgspec.Struct):
    """Selects which RRsets the reply includes. *force*, an extension to the PowerDNS API, allows
    mass deletions."""

    rrsets: bool = True
    rrset_name: str = ""
    rrset_type: str = ""
    include_disabled: bool = True
    record_count: bool = False
    force: bool = False


async def list_zones(call: Call[ListQuery]) -> HttpReply:
    """List the zones and their variants without their records."""
    with call.api.store.snapshot() as snapshot:
        return await _reply_with_array(call, "[", _summaries(call, snapshot), "]")


def _summaries(call: Call[ListQuery], snapshot: LmdbReader) -> Iterator[str]:
    """Yield the items of the list of zones in parts, which may be empty."""
    sees_all, entries = call.may(Need("read")), read_entries(call, snapshot)
    for some in batched(_listed(call, snapshot), _ZONES_AT_ONCE):
        visible = (each for each in some if each and (sees_all or may_see(call, each.apex)))
        found = [summarize(call, snapshot, entries, each) for each in visible]
        for shown in () if call.query.dnssec else found:
            del shown["dnssec"], shown["edited_serial"]
        yield SEPARATOR + replies.compose(found)[1:-1] if found else ""


async def _reply_with_array(call: Call, before: str, items: Iterable[str], after: str) -> HttpReply:
    """Return the JSON text that has *items* (see `array_item`) between *before* and *after*."""
    file, skipped = _open(), len(SEPARATOR)
    file.write(before.encode("utf-8", "replace"))
    async for part in in_slices(items, call.api.reactor):
        if part:
            file.write(part[skipped:].encode("utf-8", "replace"))
            skipped = 0
    file.write(after.encode("utf-8", "replace"))
    return _finish(file, JSON)


def _listed(call: Call[ListQuery], snapshot: LmdbReader) -> Iterable[Variant | None]:
    if not call.query.zone:
        return search_variants(call, snapshot, snapshot.zones())
    try:
        return [find_variant(call, snapshot, call.query.zone)]
    except ActionError as error:
        if error.code is not Code.NOT_FOUND:
            raise
        return []


def _open() -> IO[bytes]:
    """Return a temporary file for a reply body, so that a slow client does not keep a snapshot open
    and a large zone is not held in memory."""
    return SpooledTemporaryFile(SMALL_OCTETS)  # Closed after it has been sent.


def _finish(file: IO[bytes], kind: str) -> HttpReply:
    size_octets = file.tell()
    file.seek(0)
    if size_octets > SMALL_OCTETS:
        return HttpReply(200, parts_of(file), kind, size_octets=size_octets)
    with file:
        return HttpReply(200, file.read(), kind)


async def show_zone(call: Call) -> HttpReply:
    """Return a zone with its records."""
    with call.api.store.snapshot() as snapshot:
        return await _show(call, snapshot, find_variant(call, snapshot))


async def _show(call: Call, snapshot: LmdbReader, variant: Variant) -> HttpReply:
    query: ZoneQuery = call.query if isinstance(call.query, ZoneQuery) else ZoneQuery()
    shown, slices = describe(call, snapshot, variant), Slices(call.api.reactor)
    select = partial(_describe_selected, query)
    named = partial(search_shown_rrsets, call, snapshot, variant, query.rrset_name.lower())
    if query.record_count:
        shown["record_count"] = 0
        for rrset in map(select, named()):
            await slices.rest()
            shown["record_count"] += len(rrset["records"]) if rrset else 0
    if not query.rrsets:
        return replies.reply(shown)
    if query.rrset_name:
        items: Iterator[str] = (array_item(select(found)) for found in named())
    else:
        is_shown = shown_filter(snapshot, variant)
        items = document_parts(
            call, snapshot, variant, lambda found: select(found) if is_shown(found) else None
        )
    # The keys are sorted, so other members come both before and after "rrsets".
    before, mark, after = replies.compose(shown | {"rrsets": []}).partition('"rrsets": [')
    return await _reply_with_array(call, before + mark, items, after)


def _describe_selected(query: ZoneQuery, found: Found | None) -> dict[str, Any] | None:
    """Return the JSON object for the RRset *found*, or None if *query* does not select it."""
    if found is None:
        return None
    owner, rrtype, rrset, note = found
    if not query.include_disabled:
        note = replace(note, disabled=())
    if query.rrset_type and query.rrset_type.upper() != type_text(rrtype):
        return None
    has_content = rrset or note.disabled or note.comments
    return replies.describe_rrset(owner, rrtype, rrset, note) if has_content else None


async def export_zone(call: Call) -> HttpReply:
    """Return a zone as a zone file."""
    file = _open()
    with call.api.store.snapshot() as snapshot:
        parts = zone_file_parts(call, snapshot, find_variant(call, snapshot))
        async for part in in_slices(parts, call.api.reactor):
            file.write(part.encode())
    return _finish(file, "text/plain; charset=us-ascii")


async def change_records(call: Call) -> HttpReply:
    """Change records of a zone atomically."""
    with call.api.store.snapshot() as snapshot:
        apex, header, view_name = find_variant(call, call.watch(snapshot))
    rrsets = call.body.get("rrsets") if isinstance(call.body, dict) else None
    if not isinstance(rrsets, list):
        raise ActionError.of(Code.INVALID, "No rrsets given in update request")
    edits = await read_rrsets(call.api.reactor, rrsets, apex, call.api.store.now_ms() // 1000)
    shown = call.read_filter()
    edits = [keep_hidden_comments(edit, apex, shown) for edit in edits]

    async def plan(snapshot: LmdbReader) -> Edits:
        nonlocal header
        variant = find_variant(call, snapshot)
        header = variant.header
        require_records(variant)
        planned, operations = with_default_servers(call, snapshot, variant, edits)
        if not view_name:
            planned, suspension = with_suspension(snapshot, apex, planned)
            operations += suspension
        made = in_slices(operations_for(snapshot, apex, planned, view_name), call.api.reactor)
        operations += [each async for each in made]
        if operations and view_name and call.may(need_of(key := zone_key(apex, view_name))):
            # Keep the variant even if it no longer differs from its zone.
            note = replace(read_zone_note(snapshot, apex, view_name), in_view="variant")
            operations += write(snapshot, key, note)
        # Don't recreate a zone that was deleted concurrently.
        return Edits(tuple(operations), (ZoneIs(apex, header.zone_id),))

    if not edits:
        return replies.NO_CONTENT
    done = await make_planned(call, Resource.zone(apex), plan)
    serials = _serials_around(call, done, apex) or (header.serial, header.serial)
    names = "X-PDNS-Old-Serial", "X-PDNS-New-Serial"
    return HttpReply(204, b"", "", tuple(zip(names, map(str, serials), strict=True)))


def _serials_around(call: Call, done: Done, apex: WireName) -> tuple[int, int] | None:
    """Return the serials of the zone at *apex* before and after the change *done*, or None if the
    store no longer has them. The serial that the request has read may be outdated."""
    with suppress(StoreError):  # The change is already applied.
        snapshot = call.api.store.shared_snapshot()
        row = snapshot.history(done.revision) if done.has_changed else None
        for zone in row.zones if row else ():
            if zone.apex == apex:
                return zone.serial_before, zone.serial_after
        if header := snapshot.zone(apex):
            return header.serial, header.serial
    return None


async def create_zone(files: ManagedFiles, call: Call[ZoneQuery]) -> HttpReply:
    """Create a zone or a variant with the records of the request, and return it."""
    body = ZoneBody(call.body, call.api.settings.transfers.catalog)
    if body.view_name:
        await create_variant(call, body)
    elif body.is_secondary:
        await _create_secondary(call, body)
    elif body.zone_text:
        await _create_from_text(files, call, body)
    else:
        await _create(files, call, body)
    with call.api.store.snapshot() as snapshot:
        made = find_variant(call, snapshot, variant_text(body.apex, body.view_name))
        return replace(await _show(call, snapshot, made), status=201)


def _check_new(call: Call, snapshot: LmdbReader, apex: WireName) -> None:
    call.require(Need("create", plain(apex)))
    if snapshot.zone(apex) or is_awaited(call, snapshot, apex):
        raise ActionError.of(Code.ALREADY_EXISTS, "Conflict")


async def _create_secondary(call: Call, body: ZoneBody) -> None:
    apex = body.apex

    def plan(snapshot: LmdbReader) -> Edits:
        _check_new(call, snapshot, apex)
        for name in filter(body.members.get, ("rrsets", "dnssec", "nsec3param")):
            what = f"A secondary zone can't have '{name}' before its first transfer."
            raise ActionError.of(Code.INVALID, what)
        note = tuple(write(snapshot, zone_key(apex), note_of(body.members)))
        listing = plan_secondary(call, snapshot, apex, body.members)
        grants = master_key_edits(call, snapshot, apex, body.members.get(MASTER_KEY_IDS, []))
        return joined(listing, grants, Edits(note, (ZoneIs(apex, None),)))

    await make_planned(call, Resource.zone(apex), plan, _SECONDARIES)


async def _create_from_text(files: ManagedFiles, call: Call[ZoneQuery], body: ZoneBody) -> None:
    apex = body.apex
    with call.api.store.snapshot() as snapshot:
        _check_new(call, snapshot, apex)
        orders = read_signing_orders(call, snapshot, apex, body.members)
        grants = master_key_edits(call, snapshot, apex, body.members.get(MASTER_KEY_IDS, []))
        note = Edits(tuple(write(snapshot, zone_key(apex), note_of(body.members))))
    servers = (name_text(parse_name(each)) for each in body.find_servers(()))
    ttl_s = call.api.settings.default_ttl_s
    lines = body.zone_text, *(f"{name_text(apex)} {ttl_s} IN NS {each}" for each in servers)
    await _load_lines(files, call, apex, lines)
    if (rest := joined(grants, note)).operations:
        await make(call, rest.operations, rest.preconditions)
    await apply_signing_orders(call, apex, orders)


async def _create(files: ManagedFiles, call: Call[ZoneQuery], body: ZoneBody) -> None:
    apex, settings = body.apex, call.api.settings
    with call.api.store.snapshot() as snapshot:
        _check_new(call, snapshot, apex)
        orders = read_signing_orders(call, snapshot, apex, body.members)
    now_s = call.api.store.now_ms() // 1000
    edits = await read_rrsets(call.api.reactor, body.rrsets, apex, now_s, is_new=True)
    edits, notes = with_suspension(call.api.store.shared_snapshot(), apex, edits)
    if servers := body.find_servers(edits):
        chosen = dataclasses.replace(settings.auto_zones, name_servers=servers)
    else:
        host, may_ask = call.api.store.host, not is_local(apex, settings)
        with call.api.store.snapshot() as snapshot:
            chosen = choose_name_servers(snapshot, apex, settings, host, may_ask=may_ask)
    rows = await compose_contents(call.api.reactor, apex, edits, zone_template(apex, chosen))
    with call.api.store.snapshot() as snapshot:
        grants = master_key_edits(call, snapshot, apex, body.members.get(MASTER_KEY_IDS, []))
        may_omit = not servers and call.may(need_of(zone_key(apex)))
        attributes = replace(note_of(body.members), may_omit_servers=may_omit)
        notes += write(snapshot, zone_key(apex), attributes)
        slices = Slices(call.api.reactor)
        for edit in edits:
            await slices.rest()
            subject = edit.owner, edit.rrtype
            note = note_after(edit, RecordNote())
            notes += write_note(snapshot, record_key(apex, *subject), note, subject)
    if len(rows) < STAGED_RRSETS_MIN:
        source = SourceKey("", "http", apex)
        new = Import(source, "new", rows, (), b"")
        operations = new, *grants.operations, *notes[:NOTES_AT_ONCE]
        await make(call, operations, (ZoneIs(apex, None), *grants.preconditions))
        notes = notes[NOTES_AT_ONCE:]
    else:
        await _load(files, call, body, rows)
        if grants.operations:
            await make(call, grants.operations, grants.preconditions)
    for batch in batched(notes, NOTES_AT_ONCE):
        await make(call, batch)
    await apply_signing_orders(call, apex, orders)


async def _load(
    files: ManagedFiles,
    call: Call[ZoneQuery],
    body: ZoneBody,
    rows: tuple[tuple[WireName, RRset], ...],
) -> None:
    """Create a large zone through the zone file loader, with the serial that a small new zone would
    get."""
    now_ms = call.api.store.now_ms()
    floor, slices = serial_floor(now_ms), Slices(call.api.reactor)
    note = msgspec.json.encode(note_of(body.members)).decode()
    if floor and has_time_serials(note):
        floor = now_ms // 1000
    lines: list[str] = []
    for owner, rrset in rows:
        await slices.rest()
        if rrset.rrtype == SOA:
            rrset = with_serial(rrset, serial_from(soa_serial(rrset.rdatas[0]), floor))
        lines += rrset_lines(owner, rrset, portable_text)
    await _load_lines(files, call, body.apex, lines)


async def _load_lines(
    files: ManagedFiles, call: Call[ZoneQuery], apex: WireName, lines: Iterable[str]
) -> None:
    text = "\n".join(lines)
    options = Options(is_forced=call.query.force, reason=REASON, is_foreign=True)
    beside = Edits((), (ZoneIs(apex, None),))  # It may be created concurrently.
    report = await files.load_text(apex, f"{text}\n", options, call.actor, beside=beside)
    if report.problems:
        raise ActionError(Code.INVALID, *report.problems)
    for answer in report.answers:
        answered(answer)


async def change_zone(call: Call) -> HttpReply:
    """Change a zone's attributes, such as its account, and turn signing on or off."""
    members = read_fields(call.body)
    if members.get("zone"):
        raise ActionError.of(Code.INVALID, "Only a new zone can have 'zone'.", "Use PATCH.")
    with call.api.store.snapshot() as snapshot:
        apex, _, view_name = variant = find_variant(call, snapshot)
        orders = read_signing_orders(call, snapshot, apex, members, view_name)
        if members.get("rrsets"):
            await check_same_records(call, snapshot, variant, members["rrsets"])

    def plan(snapshot: LmdbReader) -> Edits:
        return plan_fields(call, snapshot, find_variant(call, snapshot), members)

    await make_planned(call, Resource.zone(apex), plan, _SECONDARIES)
    await apply_signing_orders(call, apex, orders)
    return replies.NO_CONTENT


async def delete_zone(call: Call[ZoneQuery]) -> HttpReply:
    """Delete a zone or a variant. A zone that has variants needs `force`, because they are deleted
    with it, unlike in PowerDNS."""
    with call.api.store.snapshot() as snapshot:
        apex, header, view_name = find_variant(call, snapshot)
        variants = [variant_text(apex, name) for name in find_variant_names(snapshot, apex, header)]
        keys = list(map(DeleteKey, islice(search_keys(snapshot, apex), NOTES_AT_ONCE)))
    if view_name:
        await delete_variant(call)
        return replies.NO_CONTENT
    if variants and not call.query.force:
        what = f"The variants of this zone would be deleted with it: {', '.join(variants)}."
        raise ActionError.of(
            Code.INVALID, what, "Delete them first, or add force=true to the query."
        )
    removal = Edits((DropZone(apex), *keys))
    if is_secondary(header):
        require_rights(call, apex)
        call.require(Need("drop", plain(apex)))
        await make_planned(call, Resource.zone(apex), lambda _: removal, _SECONDARIES)
    else:
        await make(call, removal.operations)
    while len(keys) == NOTES_AT_ONCE:
        with call.api.store.snapshot() as snapshot:
            keys = list(map(DeleteKey, islice(search_keys(snapshot, apex), NOTES_AT_ONCE)))
        by = Actor.of_node("http", call.api.node_id)
        await call.api.store.change(by, Edits(tuple(keys), reason=REASON))
    return replies.NO_CONTENT


async def retrieve_zone(features: Features, call: Call) -> HttpReply:
    """Transfer a secondary zone again, like `RETRANSFER`."""
    with call.api.store.snapshot() as snapshot:
        apex, header, _ = find_variant(call, snapshot)
        owner, entries = owner_of(header), read_entries(call, snapshot)
    name = name_text(apex)
    entry = isinstance(owner, Secondary) and entries.get(name_text(owner.catalog or apex))
    if not entry:
        what = f"Domain '{name}' is not a slave domain (or has no master defined)"
        raise ActionError.of(Code.INVALID, what)
    for verb in ("apex", "update"):
        call.require(Need(verb, plain(apex)))
    check_fields("Parameter", call.body)
    zones = features.get(SecondaryZones)
    await zones.wait_for(entry)
    if why := await zones.retransfer(apex):
        failure = describe_failure(apex, f"Domain '{name}' was not retrieved: {why}")
        raise ActionError.of(Code.INVALID, failure)
    return replies.reply({"result": f"Retrieved '{name}' from its primary"})


async def notify_zone(features: Features, call: Call) -> HttpReply:
    """Send NOTIFY to the secondary servers of a zone."""
    with call.api.store.snapshot() as snapshot:
        apex = find_variant(call, snapshot).apex
    await features.get(NotifyRequests).request(apex)
    return replies.reply({"result": "Notification queued"})


_ZONE: Final = f"{replies.ZONES}/{{zone}}"


def endpoints(files: ManagedFiles, features: Features) -> tuple[Endpoint, ...]:
    """Return the PowerDNS API's zone endpoints. *files* loads zone text and very large zones."""
    retrieve = partial(retrieve_zone, features)
    return (
        Endpoint("PUT", f"{_ZONE}/axfr-retrieve", retrieve, None, AnyQuery, dict | None),
        Endpoint("PUT", f"{_ZONE}/notify", partial(notify_zone, features), None, AnyQuery),
        Endpoint("GET", replies.ZONES, list_zones, None, ListQuery, is_search=True),
        Endpoint("POST", replies.ZONES, partial(create_zone, files), None, ZoneQuery, Any),
        Endpoint("GET", _ZONE, show_zone, None, ZoneQuery, is_search=True),
        Endpoint("GET", f"{_ZONE}/export", export_zone, None, ZoneQuery, is_search=True),
        Endpoint("PATCH", _ZONE, change_records, None, ZoneQuery, Any, is_optimistic=True),
        Endpoint("PUT", _ZONE, change_zone, None, ZoneQuery, Any),
        Endpoint("DELETE", _ZONE, delete_zone, None, ZoneQuery),
    )
