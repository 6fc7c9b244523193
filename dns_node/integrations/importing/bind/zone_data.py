"""Parsers for BIND's binary zone data: zone files in raw format, and journals."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.nodes import PlainNodes
from dns_node.integrations.importing.model.binary_records import (
    Cursor,
    build_difference,
    build_record,
)
from dns_node.transfers.parts import Difference, ZonePart
from dns_node.transfers.zone_copy import build_zone
from dns_node.wire.messages import Record
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import is_later, soa_serial

_RAW_FORMAT: Final = 2
_RAW_HEADER_OCTETS: Final = {0: 12, 1: 24}
"""Size of the header of a raw zone file, by its version."""
_JOURNAL_MAGICS: Final = (b";BIND LOG V9\n", b";BIND LOG V9.2\n")


def parse_raw_zone(path: str, octets: bytes, apex: WireName) -> ZoneContents:
    """Return the zone at *apex* in *octets*, the raw zone file at *path*; raises InputError."""
    try:
        records = tuple(_raw_records(octets))
        nodes = build_zone({}, [ZonePart(records)])
        if SOA not in nodes.get(apex, {}) or not all(is_subdomain(name, apex) for name in nodes):
            raise ValueError(f"it does not contain the zone {name_text(apex)}")
    except ValueError as error:
        what = f"cannot read this zone file in raw format: {error}."
        hint = "Check masterfile-format, or transfer the zone from the running server."
        raise InputError([Problem(path, what, hint)]) from None
    return ZoneContents(apex, PlainNodes(nodes), has_serial=True)


def _raw_records(octets: bytes) -> Iterator[Record]:
    file_format, version = Cursor(octets).numbers("!II")
    if file_format != _RAW_FORMAT or version not in _RAW_HEADER_OCTETS:
        raise ValueError("it has another format")
    cursor = Cursor(octets, _RAW_HEADER_OCTETS[version])
    while cursor.has_more:
        _size, rrclass, rrtype, _covered_type, ttl_s, count = cursor.numbers("!IHHHII")
        owner = Cursor(cursor.counted("!H")).name()
        for _ in range(count):
            yield build_record(owner, rrtype, rrclass, ttl_s, cursor.counted("!H"))


def apply_journal(path: str, octets: bytes, contents: ZoneContents) -> ZoneContents:
    """Return *contents* with the later changes in *octets*, the journal at *path*. Raises
    InputError if the journal is damaged or does not continue the zone file."""
    serial = soa_serial(contents.nodes[contents.origin][SOA].rdatas[0])
    try:
        serials, transactions = _parse_journal(octets)
        if not transactions or serial == serials[-1]:
            return contents
        if serial in serials:
            pending = transactions[serials.index(serial) :]
            differences = (_parse_transaction(each, contents.origin) for each in pending)
            return replace(contents, nodes=PlainNodes(build_zone(contents.nodes, differences)))
        if not is_later(serial, serials[-1]):
            raise ValueError(f"it has no change that follows the zone file's serial {serial}")
    except ValueError as error:
        what = f"cannot apply this journal, so the zone file may be out of date: {error}."
        hint = "Run rndc sync -clean on the old server and import again, or add --transfer."
        raise InputError([Problem(path, what, hint)]) from None
    warning = f"{path}: this journal is ignored, because the zone file has a later serial."
    return replace(contents, warnings=[*contents.warnings, Problem("", warning)])


def _parse_journal(octets: bytes) -> tuple[list[int], list[bytes]]:
    """Return the serials in a journal, and the committed transactions that lead from each serial
    to the next."""
    header = Cursor(octets)
    if header.take(16).rstrip(b"\0") not in _JOURNAL_MAGICS:
        raise ValueError("it has an unknown format")
    first_serial, start, last_serial, end = header.numbers("!IIII")
    cursor = Cursor(octets, start)
    serials, transactions = [first_serial], []
    while cursor.offset < end:
        size_octets, old_serial, new_serial = cursor.numbers("!III")
        # Newer transaction headers have a record count before the serials. Some releases mixed both
        # kinds in one file, so the file's version does not tell them apart.
        if new_serial == serials[-1]:
            (new_serial,) = cursor.numbers("!I")
        elif old_serial != serials[-1]:
            raise ValueError("a transaction is missing")
        serials.append(new_serial)
        transactions.append(cursor.take(size_octets))
    if serials[-1] != last_serial:
        raise ValueError("a transaction is missing")
    return serials, transactions


def _parse_transaction(octets: bytes, apex: WireName) -> Difference:
    """Parse a transaction, whose records are ordered as in an IXFR (RFC 1995 section 4)."""
    cursor, records = Cursor(octets), []
    while cursor.has_more:
        fields = Cursor(cursor.counted("!I"))
        owner = fields.name()
        rrtype, rrclass, ttl_s = fields.numbers("!HHI")
        records.append(build_record(owner, rrtype, rrclass, ttl_s, fields.counted("!H")))
    return build_difference(records, apex)
