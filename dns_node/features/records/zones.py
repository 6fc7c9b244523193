"""API actions that list and describe zones."""

import unicodedata
from collections.abc import Iterator
from functools import partial
from typing import Annotated, Literal

import msgspec
from msgspec import UNSET, Meta, UnsetType

from dns_node.cluster.operations.note_keys import ttls_key
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import File, Owner, Panel, compose_owner, is_upload, owner_of
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.records.lowered_ttls import read_lowering
from dns_node.features.records.zone_times import ZoneTimes
from dns_node.features.statistics.zone_traffic import ZoneTraffic
from dns_node.features.transfers.awaited_zones import awaited_message
from dns_node.features.transfers.secondary_listing import SecondaryListing
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.access.rules import Need
from dns_node.service.access.zone_access import NO_ACCESS, ZoneAccess, existing_keys, read_access
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import (
    Limit,
    NameServers,
    Sender,
    Zone,
    ZoneGrants,
    Zones,
)
from dns_node.service.actions.paging import compose_place, place_of, read_name, read_place
from dns_node.service.actions.rights import in_some_zone, to_read_zone
from dns_node.service.known_views import find_private, view_overlays
from dns_node.service.requests.name_servers import default_name_servers
from dns_node.service.slices import find_smallest, in_slices
from dns_node.service.uploaded_lists import find_uploaded_lists
from dns_node.store.reader import LmdbReader
from dns_node.store.suspension import parse_unlisted_file, suspension_key
from dns_node.wire.display import display_name
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

_Found = tuple[WireName, ZoneHeader]


class ZoneQuery(msgspec.Struct, forbid_unknown_fields=True):
    """Filters for listing zones. *search* matches a substring of the name in ASCII or Unicode, and
    *source* selects zones by source. *after* is the `next` value of the previous page.
    If *lists* is false, the uploaded block lists that any clients have are left out."""

    search: Annotated[str, Meta(max_length=255)] = ""
    source: str | None = None
    sort: Literal["name", "serial", "records", "changed"] = "name"
    descending: bool = False
    after: str | None = None
    limit: Limit = 100
    lists: bool = True


class ZoneDetails(Zone):
    """A `Zone` with its traffic. *estimated_queries* covers about the last 24 hours, and is absent
    if no node keeps top lists. *traffic_is_partial* is true if a node's figures are missing."""

    estimated_queries: int | UnsetType = UNSET
    traffic_is_partial: bool | UnsetType = UNSET


def to_read_in_zone(call: Call) -> list[Need]:
    """Require the right to read at least some records of the zone in the path."""
    return [] if call.read_filter().may_read_in_zone(call.name("zone")) else to_read_zone(call)


def _search(
    call: Call[ZoneQuery],
    snapshot: LmdbReader,
    listing: SecondaryListing,
    after: WireName | None = None,
) -> Iterator[_Found | None]:
    """Yield, in name order, the matching zones in which the account may read. Yields None for
    each skipped zone, so that the caller can pause."""
    query = call.query
    wanted = unicodedata.normalize("NFC", query.search.strip().lower())
    shown = call.read_filter()
    left_out = _lists_to_leave_out(call, snapshot)
    is_backwards = query.descending and query.sort == "name"
    # An A-label keeps the ASCII letters of its U-label in their order.
    part = octets_in(wanted) if wanted.isascii() else b"xn--"
    for zone in listing.search(snapshot, part, after, is_backwards=is_backwards):
        if zone is not None:
            apex, header = zone
            is_right = not wanted or wanted in name_text(apex) or wanted in display_name(apex)
            if is_right and query.source is not None:
                is_right = query.source == _source(apex, owner_of(header))[0]
            if is_right and apex not in left_out and shown.may_read_in_zone(apex):
                yield zone
                continue
        yield None


def _lists_to_leave_out(call: Call[ZoneQuery], snapshot: LmdbReader) -> set[WireName]:
    return set() if call.query.lists else find_uploaded_lists(snapshot, call.api.settings)


def octets_in(search: str) -> bytes:
    """Return octets that occur in the key of every name containing *search*, namely its longest
    label. Returns b'' if *search* has escapes, which keys encode differently."""
    return b"" if "\\" in search else max(search.split("."), key=len).encode()


def _source(apex: WireName, owner: Owner) -> tuple[str, str | None]:
    """Return where a zone comes from, and the path of its file."""
    if isinstance(owner, File):
        return ("http", None) if is_upload(owner, apex) else ("file", owner.path)
    return compose_owner(owner).partition(" ")[0], None


class ZoneListing:
    """Lists and describes zones, with the times of their last changes."""

    def __init__(self, zone_times: ZoneTimes, secondaries: SecondaryListing, traffic: ZoneTraffic):
        self._zone_times, self._secondaries, self._traffic = zone_times, secondaries, traffic

    @action("GET /v1/zones", Zones, right=Access.FILTERED, query=ZoneQuery, is_search=True)
    async def list_zones(self, call: Call[ZoneQuery]) -> Zones:
        """List the zones in which the account may read. If it may read only some records of a
        zone, `records` is 0, and the facts about the whole zone are left out."""
        with call.api.store.snapshot() as snapshot:
            await self._zone_times.follow(snapshot)
            await self._secondaries.follow(snapshot)
            list_page = self._list_by_name if call.query.sort == "name" else self._list_by_number
            page = await list_page(call, snapshot)
            if not call.query.lists:
                left_out = _lists_to_leave_out(call, snapshot)
                page.lists_left_out = sum(map(call.read_filter().may_read_in_zone, left_out))
            return page

    async def _list_by_name(self, call: Call[ZoneQuery], snapshot: LmdbReader) -> Zones:
        query = call.query
        found, last = list[_Found](), None
        zones = _search(call, snapshot, self._secondaries, read_name(query.after))
        async for zone in in_slices(zones, call.api.reactor):
            if len(found) == query.limit:
                last = name_text(found[-1][0])
                break
            found.append(zone)
        return Zones(await self._describe(call, snapshot, found), last)

    async def _list_by_number(self, call: Call[ZoneQuery], snapshot: LmdbReader) -> Zones:
        """Return a page sorted by a numeric column. There is no index, so every zone is scanned."""
        query = call.query
        sign, after = -1 if query.descending else 1, read_place(query.after)
        shown = call.read_filter()

        def places() -> Iterator[tuple[tuple[int, bytes], _Found] | None]:
            for zone in _search(call, snapshot, self._secondaries):
                if zone is None:
                    yield None
                    continue
                place = place_of(sign * self._number(query.sort, shown, *zone), zone[0])
                yield (place, zone) if after is None or place > after else None

        found = await find_smallest(places(), query.limit + 1, call.api.reactor)
        page = Zones(await self._describe(call, snapshot, [z for _, z in found[: query.limit]]))
        if len(found) > query.limit:
            (number, _), (apex, _) = found[query.limit - 1]
            page.next = compose_place(number, apex)
        return page

    def _number(self, sort: str, shown: ReadFilter, apex: WireName, header: ZoneHeader) -> int:
        match sort:
            case "serial":
                return header.serial
            case _ if not shown.may_read_zone(apex):
                return 0
            case "records":
                return header.records
        return self._zone_times.changed_at_ms(apex) or 0

    async def _describe(self, call: Call, snapshot: LmdbReader, zones: list[_Found]) -> list[Zone]:
        private, described = find_private(snapshot, call.api.settings), []
        shown = call.read_filter()
        states = await self._secondaries.describe(snapshot, zones, shown)
        async for apex, header in in_slices(zones, call.api.reactor):
            zone = self._describe_zone(call, snapshot, apex, header, private)
            if shown.may_read_zone(apex):
                zone.secondary = states.get(apex, UNSET)
            else:
                zone.records, zone.changed_at_ms, zone.pools = 0, None, UNSET
            described.append(zone)
        return described

    def _describe_zone(
        self,
        call: Call,
        snapshot: LmdbReader,
        apex: WireName,
        header: ZoneHeader,
        private: dict[WireName, list[str]],
    ) -> Zone:
        """Return the API representation of a zone; *private* maps each private zone to its
        views."""
        pools = header.overlay(POOLS)
        owner = owner_of(header)
        source, file = _source(apex, owner)
        zone = Zone(
            name_text(apex), header.serial, header.records, source,
            changed_at_ms=self._zone_times.changed_at_ms(apex),
            views=[overlay.name for overlay in view_overlays(header)] or UNSET,
            private_to=private.get(apex, UNSET), pools=pools.edited.names if pools else UNSET,
            signed=is_signed(snapshot.node(header.zone_id, apex)) or UNSET,
            suspended=header.is_suspended or UNSET,
        )  # fmt: skip
        if (shown := display_name(apex)) != zone.name:
            zone.display_name = shown
        if call.read_filter().may_read_all:
            zone.file = file
            if header.is_suspended:
                note = snapshot.value(suspension_key(apex))
                zone.unlisted_file = parse_unlisted_file(note) or UNSET
            if isinstance(owner, Panel):
                zone.sender = Sender(owner.account, owner.hostname, owner.username)
        return zone

    @action("GET /v1/zones/{zone}", ZoneDetails, right=to_read_in_zone)
    async def show_zone(self, call: Call) -> ZoneDetails:
        """Return the serial, the size, the source and the estimated traffic of a zone. An account
        that may read only some of its records gets no more than in the list of zones."""
        found = await self._details(call)
        if call.read_filter().may_read_zone(call.name("zone")):
            traffic = await self._traffic.estimate()
            if traffic.estimated_queries is not None:
                found.estimated_queries = traffic.estimated_queries.get(found.name, 0)
                found.traffic_is_partial = bool(traffic.missing_nodes) or UNSET
        return found

    async def _details(self, call: Call) -> ZoneDetails:
        with call.api.store.snapshot() as snapshot:
            apex = call.name("zone")
            header = self._secondaries.header(snapshot, apex) or find_zone(call, snapshot)[1]
            await self._zone_times.follow(snapshot)
            (zone,) = await self._describe(call, snapshot, [(apex, header)])
            found = ZoneDetails(*msgspec.structs.astuple(zone))
            if snapshot.value(ttls_key(apex)) and call.read_filter().may_read_zone(apex):
                read = partial(read_lowering, apex=apex, now=call.api.store.signing_time())
                lowering = await call.api.store.plan(call.actor.name, read)
                found.old_ttls_expire_at_ms = lowering.expire_at_ms or UNSET
            access = read_access(snapshot, apex)
            if access != NO_ACCESS and call.read_filter().may_read_all:
                found.grants = _describe_grants(snapshot, access)
            return found


def _describe_grants(snapshot: LmdbReader, access: ZoneAccess) -> ZoneGrants:
    return ZoneGrants(
        list(access.transfer_from),
        existing_keys(snapshot, access.transfer_keys),
        list(access.update_networks),
        existing_keys(snapshot, access.update_keys),
        bool(access.update_keys),
        list(access.notify),
    )


def find_zone(call: Call, snapshot: LmdbReader) -> _Found:
    """Return the apex and header of the zone named in the request's URL path. Raises ActionError
    if the zone does not exist (404), or awaits its first transfer."""
    apex = call.name("zone")
    header = snapshot.zone(apex)
    if what := awaited_message(snapshot, call.api.settings, apex):
        raise ActionError.of(Code.CONFLICT, what)
    if header is None:
        raise ActionError.of(Code.NOT_FOUND, f"There is no zone {name_text(apex)}")
    return apex, header


@action("GET /v1/name-servers", NameServers, right=in_some_zone("create"))
async def show_name_servers(call: Call) -> NameServers:
    """Return the name servers to suggest for a new zone."""
    store = call.api.store
    with store.snapshot() as snapshot:
        return NameServers(*default_name_servers(snapshot, call.api.settings, store.host))
