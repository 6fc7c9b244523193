"""The PowerDNS API endpoints for zones and their records."""

import dataclasses
from collections.abc import Iterable
from functools import partial
from itertools import islice
from tempfile import SpooledTemporaryFile
from typing import IO, Any, Final

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey
from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.note_keys import need_of, record_key, variant_text, zone_key
from dns_node.cluster.operations.note_values import RecordNote
from dns_node.cluster.operations.record_notes import write
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.record_line import rrset_lines
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import SourceKey, ZoneHeader
from dns_node.dns.zone.zone_text import portable_text
from dns_node.features.history.zone_history import SMALL_OCTETS, parts_of
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.changes import (
    REASON,
    answered,
    make,
    make_planned,
    note_after,
    operations_for,
    write_note,
)
from dns_node.integrations.powerdns.lookup import (
    Variant,
    find_variant,
    find_variant_names,
    may_see,
    search_rrsets,
)
from dns_node.integrations.powerdns.new_zones import ZoneBody, compose_contents, note_of
from dns_node.integrations.powerdns.notes import read_zone_note, search_keys
from dns_node.integrations.powerdns.rrsets import read_rrsets
from dns_node.integrations.powerdns.signing_fields import (
    apply_signing_orders,
    nsec3param_of,
    read_signing_orders,
)
from dns_node.integrations.powerdns.variants import create_variant, delete_variant
from dns_node.interfaces.http.router import JSON, HttpReply
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError, items_of
from dns_node.service.changes.compose import serial_floor, zone_template
from dns_node.service.changes.name_servers import choose_name_servers, is_local
from dns_node.service.changes.request import Actor, Edits, Options
from dns_node.service.changes.resources import Resource
from dns_node.service.slices import Slices
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import serial_from, soa_serial, with_serial

NOTES_AT_ONCE: Final = 4000
"""Maximum number of metadata entries, such as comments, written or deleted in one change."""
STAGED_RRSETS_MIN: Final = 20_000
"""A new zone with at least this many RRsets is loaded like a zone file, because one large change
would block all other changes."""


class ListQuery(msgspec.Struct):
    """Filters the list by *zone* name; empty for all zones."""

    zone: str = ""


class ZoneQuery(msgspec.Struct):
    """Selects which RRsets the reply includes. *force*, an extension to the PowerDNS API, allows
    mass deletions."""

    rrsets: bool = True
    rrset_name: str = ""
    rrset_type: str = ""
    force: bool = False


async def list_zones(call: Call[ListQuery]) -> HttpReply:
    """List the zones and their variants without their records."""
    if call.query.zone:
        return replies.reply(_list_one(call))
    slices, file = Slices(), _open()
    with call.api.store.snapshot() as snapshot:
        separator, sees_all = "[", call.may(Need("read"))
        for apex, header in snapshot.zones():
            await slices.rest()
            if sees_all or may_see(call, apex):
                names = ("", *find_variant_names(snapshot, apex, header))
                items = replies.compose(_describe(snapshot, apex, header, names))[1:-1]
                file.write(f"{separator}{items}".encode("utf-8", "replace"))
                separator = ", "
    file.write(b"[]" if separator == "[" else b"]")
    return _finish(file, JSON)


def _list_one(call: Call[ListQuery]) -> list[dict[str, Any]]:
    with call.api.store.snapshot() as snapshot:
        try:
            apex, header, view_name = find_variant(call, snapshot, call.query.zone)
        except ActionError as error:
            if error.code is not Code.NOT_FOUND:
                raise
            return []
        return _describe(snapshot, apex, header, [view_name])


def _describe(
    snapshot: LmdbReader, apex: WireName, header: ZoneHeader, view_names: Iterable[str]
) -> list[dict[str, Any]]:
    """Return the list entries for the variants of one zone in *view_names* ('': the base zone)."""
    signed = is_signed(snapshot.node(header.zone_id, apex))
    return [
        replies.describe_zone(
            variant_text(apex, name), header, read_zone_note(snapshot, apex, name), is_signed=signed
        )
        for name in view_names
    ]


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
    zone_note = read_zone_note(snapshot, variant.apex, variant.view_name)
    (shown,) = _describe(snapshot, variant.apex, variant.header, [variant.view_name])
    shown |= replies.describe_details(zone_note)
    shown["nsec3param"] = nsec3param_of(call, snapshot, variant.apex)
    if not query.rrsets:
        return replies.reply(shown)
    # The keys are sorted, so other members come both before and after "rrsets".
    before, mark, after = replies.compose(shown | {"rrsets": []}).partition('"rrsets": [')
    file, slices, separator = _open(), Slices(), ""
    file.write(f"{before}{mark}".encode("utf-8", "replace"))
    for owner, rrtype, rrset, note in search_rrsets(
        call, snapshot, variant, query.rrset_name.lower()
    ):
        await slices.rest()
        if query.rrset_type and query.rrset_type.upper() != type_text(rrtype):
            continue
        found = replies.compose(replies.describe_rrset(owner, rrtype, rrset, note))
        file.write(f"{separator}{found}".encode("utf-8", "replace"))
        separator = ", "
    file.write(after.encode("utf-8", "replace"))
    return _finish(file, JSON)


async def export_zone(call: Call) -> HttpReply:
    """Return a zone as a zone file."""
    file, slices = _open(), Slices()
    with call.api.store.snapshot() as snapshot:
        for owner, rrtype, rrset, _ in search_rrsets(call, snapshot, find_variant(call, snapshot)):
            await slices.rest()
            if rrset is None:
                continue
            for rdata in rrset.written_rdatas:
                name = name_text(rrset.spelled_owner or owner)
                fields = name, str(rrset.ttl_s), "IN", type_text(rrtype)
                file.write("\t".join([*fields, rdata_text(rrtype, rdata) + "\n"]).encode())
    return _finish(file, "text/plain; charset=us-ascii")


async def change_records(call: Call) -> HttpReply:
    """Change records of a zone atomically."""
    with call.api.store.snapshot() as snapshot:
        apex, header, view_name = find_variant(call, snapshot)
    rrsets = call.body.get("rrsets") if isinstance(call.body, dict) else None
    if not isinstance(rrsets, list):
        raise ActionError.of(Code.INVALID, "No rrsets given in update request")
    edits = await read_rrsets(rrsets, apex, call.api.store.now_ms() // 1000)

    async def plan(snapshot: LmdbReader) -> Edits:
        nonlocal header
        header = find_variant(call, snapshot).header
        operations, slices = [], Slices()
        for operation in operations_for(snapshot, apex, edits, view_name):
            await slices.rest()
            operations.append(operation)
        if operations and view_name and call.may(need_of(key := zone_key(apex, view_name))):
            # Keep the variant even if it no longer differs from its zone.
            note = replace(read_zone_note(snapshot, apex, view_name), in_view="variant")
            operations += write(snapshot, key, note)
        # Don't recreate a zone that was deleted concurrently.
        return Edits(tuple(operations), (ZoneIs(apex, header.zone_id),))

    if not edits:
        return replies.NO_CONTENT
    done = await make_planned(call, Resource.zone(apex), plan)
    serials = header.serial, dict(done.zones).get(apex, header.serial)
    names = "X-PDNS-Old-Serial", "X-PDNS-New-Serial"
    return HttpReply(204, b"", "", tuple(zip(names, map(str, serials), strict=True)))


async def create_zone(files: ManagedFiles, call: Call[ZoneQuery]) -> HttpReply:
    """Create a zone or a variant with the records of the request, and return it."""
    body = ZoneBody(call.body)
    await (create_variant(call, body) if body.view_name else _create(files, call, body))
    with call.api.store.snapshot() as snapshot:
        made = find_variant(call, snapshot, variant_text(body.apex, body.view_name))
        return replace(await _show(call, snapshot, made), status=201)


async def _create(files: ManagedFiles, call: Call[ZoneQuery], body: ZoneBody) -> None:
    apex, settings = body.apex, call.api.settings
    call.require(Need("create", plain(apex)))
    with call.api.store.snapshot() as snapshot:
        if snapshot.zone(apex) is not None:
            raise ActionError.of(Code.ALREADY_EXISTS, "Conflict")
        orders = read_signing_orders(call, snapshot, apex, body.members)
    edits = await read_rrsets(body.rrsets, apex, call.api.store.now_ms() // 1000, is_new=True)
    if servers := body.find_servers(edits):
        chosen = dataclasses.replace(settings.auto_zones, name_servers=servers)
    else:
        host, may_ask = call.api.store.host, not is_local(apex, settings)
        with call.api.store.snapshot() as snapshot:
            chosen = choose_name_servers(snapshot, apex, settings, host, may_ask=may_ask)
    rows = await compose_contents(apex, edits, zone_template(apex, chosen))
    with call.api.store.snapshot() as snapshot:
        notes: list[Operation] = list(write(snapshot, zone_key(apex), note_of(body.members)))
        slices = Slices()
        for edit in edits:
            await slices.rest()
            subject = edit.owner, edit.rrtype
            note = note_after(snapshot, edit, RecordNote())
            notes += write_note(snapshot, record_key(apex, *subject), note, subject)
    if len(rows) < STAGED_RRSETS_MIN:
        source = SourceKey("", "http", apex)
        new = Import(source, "new", rows, (), b"")
        await make(call, (new, *notes[:NOTES_AT_ONCE]), (ZoneIs(apex, None),))
        notes = notes[NOTES_AT_ONCE:]
    else:
        await _load(files, call, apex, rows)
    for at in range(0, len(notes), NOTES_AT_ONCE):
        await make(call, notes[at : at + NOTES_AT_ONCE])
    await apply_signing_orders(call, apex, orders)


async def _load(
    files: ManagedFiles,
    call: Call[ZoneQuery],
    apex: WireName,
    rows: tuple[tuple[WireName, RRset], ...],
) -> None:
    """Create a large zone through the zone file loader, with the serial that a small new zone would
    get."""
    floor, slices = serial_floor(call.api.store.now_ms()), Slices()
    lines: list[str] = []
    for owner, rrset in rows:
        await slices.rest()
        if rrset.rrtype == SOA:
            rrset = with_serial(rrset, serial_from(soa_serial(rrset.rdatas[0]), floor))
        lines += rrset_lines(owner, rrset, portable_text)
    text = "\n".join(lines)
    options = Options(is_forced=call.query.force, reason=REASON)
    beside = Edits((), (ZoneIs(apex, None),))  # It may be created concurrently.
    report = await files.load_text(apex, f"{text}\n", options, call.actor, beside=beside)
    if report.problems:
        raise ActionError(Code.INVALID, *items_of(report.problems))
    for answer in report.answers:
        answered(answer)


async def change_zone(call: Call) -> HttpReply:
    """Change a zone's attributes, such as its account, and turn signing on or off."""
    members = call.body if isinstance(call.body, dict) else {}
    with call.api.store.snapshot() as snapshot:
        apex, _, view_name = find_variant(call, snapshot)
        orders = read_signing_orders(call, snapshot, apex, members, view_name)
        note = note_of(members, read_zone_note(snapshot, apex, view_name))
        operations = tuple(write(snapshot, zone_key(apex, view_name), note))
    if operations:
        await make(call, operations)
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
    await make(call, (DropZone(apex), *keys))
    while len(keys) == NOTES_AT_ONCE:
        with call.api.store.snapshot() as snapshot:
            keys = list(map(DeleteKey, islice(search_keys(snapshot, apex), NOTES_AT_ONCE)))
        by = Actor.of_node("http", call.api.node_id)
        await call.api.store.change(by, Edits(tuple(keys), reason=REASON))
    return replies.NO_CONTENT


_ZONE: Final = f"{replies.ZONES}/{{zone}}"


def endpoints(files: ManagedFiles) -> tuple[Endpoint, ...]:
    """Return the PowerDNS API's zone endpoints. *files* is used to load very large new zones."""
    return (
        Endpoint("GET", replies.ZONES, list_zones, None, ListQuery, is_search=True),
        Endpoint("POST", replies.ZONES, partial(create_zone, files), None, ZoneQuery, Any),
        Endpoint("GET", _ZONE, show_zone, None, ZoneQuery, is_search=True),
        Endpoint("GET", f"{_ZONE}/export", export_zone, None, ZoneQuery, is_search=True),
        Endpoint("PATCH", _ZONE, change_records, None, ZoneQuery, Any),
        Endpoint("PUT", _ZONE, change_zone, None, ZoneQuery, Any),
        Endpoint("DELETE", _ZONE, delete_zone, None, ZoneQuery),
    )
