"""Requests that read records."""

import re
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Annotated

import msgspec
from msgspec import Meta

from dns_node.cluster.operations.needs import plain
from dns_node.control.access.rules import Need
from dns_node.control.reading import find_records
from dns_node.control.slices import Slices
from dns_node.dns.wire.names import BadText, name_text, parse_name
from dns_node.dns.wire.rdata import is_meta_type, parse_type, type_text
from dns_node.dns.wire.rrset import RRset, WireName
from dns_node.dns.wire.rrtypes import CNAME, DNAME, MX, NS, PTR, SOA, SPF, SRV, TXT
from dns_node.dns.wire.spelling import without_spelling
from dns_node.dns.zone.view import ZoneHeader
from dns_node.doors.http.edits import records_of
from dns_node.doors.http.endpoint import Call, Endpoint
from dns_node.doors.http.messages import Limit, RecordSet, RecordSets
from dns_node.doors.http.paging import read_name, read_parameter
from dns_node.doors.http.problems import HttpError
from dns_node.doors.http.zones import find_zone, octets_in
from dns_node.store.reader import LmdbReader

LOOKED_AT_MAX = 20_000
"""How many names one search looks at; the next page goes on from there."""

_OF_NAMES_AND_STRINGS = frozenset((NS, CNAME, PTR, DNAME, MX, SRV, SOA, TXT, SPF))
"""Types whose data are names, strings and decimal numbers."""
_BETWEEN_WORDS = re.compile(r'[\s"]+')

_Start = tuple[WireName, ZoneHeader, WireName | None]
"""A zone to search, and the name after which to begin (None: all of it)."""


class RecordQuery(msgspec.Struct, forbid_unknown_fields=True):
    """Which records are wanted: of *type*, with *name* or *content* in their name or data, and only
    those after the place *after*."""

    name: Annotated[str, Meta(max_length=255)] = ""
    type: str | None = None
    content: Annotated[str, Meta(max_length=1000)] = ""
    after: str | None = None
    limit: Limit = 100


async def list_records(call: Call) -> RecordSets:
    """List the records of a zone in canonical order."""
    with call.api.store.view() as view:
        apex, header = find_zone(call, view)
        start = apex, header, read_name(call.query.after)
        found, last = await _search(call, view, [start])
    return RecordSets(found, last and name_text(last[1]))


async def search_records(call: Call) -> RecordSets:
    """List the records of all zones that the account may read.  A page may have no records and
    still a `next`: the search goes on there."""
    after = read_parameter("after", _parse_place, call.query.after)
    with call.api.store.view() as view:
        found, last = await _search(call, view, _readable_zones(call, view, after))
    return RecordSets(found, last and f"{name_text(last[1])}@{name_text(last[0])}")


def _parse_place(text: str) -> tuple[WireName, WireName]:
    """Return the zone and the name in NAME@ZONE; an @ within a name has a backslash before it."""
    owner, mark, apex = text.partition(".@")
    if not mark:
        raise BadText(f'"{text[:80]}" is not what the last page gave as next')
    return parse_name(apex), parse_name(f"{owner}.")


def _readable_zones(
    call: Call, view: LmdbReader, after: tuple[WireName, WireName] | None
) -> Iterator[_Start | None]:
    """Yield the zones to search, and None for each that the account may not read."""
    first, name = after or (None, None)
    header = None if first is None else view.zone(first)
    begun = [] if first is None or header is None else [(first, header)]
    may_read_all = call.may(Need("read"))
    for zone in chain(begun, view.search_zones(b"", first)):
        assert zone is not None, "every name has b'' in it"
        may_read = may_read_all or call.may(Need("read", plain(zone[0])))
        yield (*zone, name if zone[0] == first else None) if may_read else None


async def _search(
    call: Call, view: LmdbReader, zones: Iterable[_Start | None]
) -> tuple[list[RecordSet], tuple[WireName, WireName] | None]:
    """Return a page of the records in *zones* that the request asks for, and the zone and the name
    where it ends; None if nothing is left."""
    query: RecordQuery = call.query
    rrtype = read_parameter("type", parse_type, query.type)
    part = octets_in(query.name.lower())
    found: list[RecordSet] = []
    slices, looked_at, last = Slices(), 0, None
    for zone in zones:
        await slices.rest()
        if zone is None:
            continue
        apex, header, after = zone
        for owner, node in view.search_names(header.zone_id, part, after):
            await slices.rest()
            rrsets = [] if node is None else list(_match(apex, owner, node.values(), query, rrtype))
            if found and len(found) + len(rrsets) > query.limit:
                return found, last
            found += rrsets
            last, looked_at = (apex, owner), looked_at + 1
            if looked_at == LOOKED_AT_MAX:
                return found, last
    return found, None


def _match(
    apex: WireName,
    owner: WireName,
    rrsets: Iterable[RRset],
    query: RecordQuery,
    rrtype: int | None,
) -> Iterator[RecordSet]:
    if query.name and query.name.lower() not in name_text(owner):
        return
    for rrset in sorted(rrsets, key=lambda rrset: rrset.rrtype):
        if rrtype not in (None, rrset.rrtype) or not may_have(rrset, query.content):
            continue
        records = records_of(rrset)
        folded = records_of(without_spelling(rrset)) if rrset.spelled_rdatas else []
        if not query.content or any(query.content in record for record in records + folded):
            yield describe_records(apex, owner, rrset, records)


def may_have(rrset: RRset, content: str) -> bool:
    """Return False if the text of no record of *rrset* has *content* in it, as far as the octets
    show that: making text of them takes much longer."""
    if rrset.rrtype not in _OF_NAMES_AND_STRINGS or "\\" in content:
        return True
    # Data hold numbers in another form, but words as they are, without the dots of names.
    words = [word for word in _BETWEEN_WORDS.split(content) if not word.isdecimal()]
    part = max((part for word in words for part in word.split(".")), key=len, default="").encode()
    return any(part in rdata for rdata in rrset.rdatas + rrset.spelled_rdatas)


def describe_records(
    apex: WireName, owner: WireName, rrset: RRset, records: list[str]
) -> RecordSet:
    """Return an RRset as JSON has it; *records* are its data as text."""
    name = name_text(rrset.spelled_owner or owner)
    return RecordSet(name, type_text(rrset.rrtype), rrset.ttl_s, records, name_text(apex))


async def show_records(call: Call) -> RecordSet:
    """Return the records of one type at a name."""
    owner, rrtype = call.name("name"), call.rrtype()
    if is_meta_type(rrtype):
        raise HttpError.of(400, f"{type_text(rrtype)} is not a type that a zone can hold.")
    with call.api.store.view() as view:
        found = find_records(view, owner, rrtype)
        zone = None if found is None else plain(found.apex)
        call.require(Need("read", zone, plain(owner), rrtype))
        for name, rrset in () if found is None else found.rrsets:
            assert found is not None
            return describe_records(found.apex, name, rrset, records_of(rrset))
    raise HttpError.of(404, f"There are no {type_text(rrtype)} records at {name_text(owner)}")


ENDPOINTS = (
    Endpoint("GET", "/v1/records", search_records, RecordSets, RecordQuery, is_search=True),
    Endpoint(
        "GET", "/v1/zones/{zone}/rrsets", list_records, RecordSets, RecordQuery, is_search=True
    ),
    Endpoint("GET", "/v1/rrsets/{name}/{type}", show_records, RecordSet),
)
