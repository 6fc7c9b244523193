"""Reads a table of records, such as a spreadsheet's export, as a zone file.

The rows are parsed as pasted ones are (`pasted_records`). A row belongs to the zone that the user
has named, or else to that in its column Zone, in the file's name, or above its full name. A table
needs no SOA and NS records: an existing zone keeps its own.
"""

import os
import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.check import ZoneLimits
from dns_node.dns.zone.contents import Problems, ZoneBuilder, ZoneContents
from dns_node.dns.zone.foreign_names import ForeignNames
from dns_node.dns.zone.pasted_records import Pasted, PasteReader
from dns_node.dns.zone.reading_limits import ReadBudget, TooLongError
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.dns.zone.table_rows import Row, read_header
from dns_node.dns.zone.zone_name import ZoneNaming
from dns_node.system.zone_folders import SUFFIX, TABLE_SUFFIXES
from dns_node.wire.names import ROOT, ParseError, ancestors, parse_name
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import NS, SOA

_FIRST_ROW: Final = re.compile(r"\s*+(?:(?:sep=.|```\w*)\s*+)?+([^\n$;#][^\n]{0,2000})")
_NO_ZONE: Final = (
    "the zone of this row is unknown; add a column Zone, or name the file like example.com.csv"
)


@dataclass(frozen=True, slots=True)
class TableDefaults:
    """The sources of what a table leaves out: the stored *zones*, and the TTL of new records.
    Zones that the user *may_read* are the only ones that count."""

    zones: ZoneSnapshot | None = None
    ttl_s: int = 3600
    may_read: Callable[[WireName], bool] = lambda apex: True

    def node(self, apex: WireName, owner: WireName) -> Node:
        """Return the stored RRsets at *owner* in the zone at *apex*."""
        if self.zones is None or not (header := self.zones.zone(apex)) or not self.may_read(apex):
            return {}
        return self.zones.node(header.zone_id, owner) or {}

    def is_hosted(self, apex: WireName) -> bool:
        """Return whether there is a zone at *apex*."""
        return bool(self.node(apex, apex))


def is_table(path: str, text: str) -> bool:
    """Return whether the file at *path* is named like a table, or its *text* has a header row."""
    if path.lower().endswith(TABLE_SUFFIXES):
        return True
    first = _FIRST_ROW.match(text)
    header = first and read_header(first[1])
    return header is not None and header.is_complete


def read_table(
    path: str,
    text: str,
    origin: WireName | None,
    defaults: TableDefaults,
    make_template: Callable[[WireName], ZoneTemplate],
    limits: ZoneLimits,
    allowance: ReadBudget,
) -> list[ZoneContents]:
    """Return the zones in the table *text*; only *origin*, if that is given. Raises InputError with
    all errors, each with ``file:line``."""
    reader = _TableReader(origin or _zone_by_name(path), defaults, allowance, bool(origin))
    try:
        reader.read_all(text)
    except TooLongError as error:
        raise InputError([Problem(path, str(error))]) from None
    found, problems = reader.found, Problems()
    for table in reader.tables.values():
        for (owner, _), rrset in table.rrsets.items():
            warn = partial(reader.warn, rrset.line)
            if reason := table.foreign.find_reason(owner, defaults.is_hosted, warn):
                found.problems.append((rrset.line, reason))
    for line, reason in sorted(found.problems):
        problems.add(f"{path}:{line}", reason)
    if not reader.tables and not found.problems:
        problems.add(path, "the table has no records.")
    problems.raise_if_any()
    zones = []
    for apex, table in reader.tables.items():
        builder = _collect(path, apex, table, defaults, make_template)
        zone = ZoneContents(apex, builder.finish(), has_serial=(apex, SOA) in table.rrsets)
        zone.comments = {key: each.comment for key, each in table.rrsets.items() if each.comment}
        builder.evaluate(zone, problems, is_legacy=False, limits=limits)
        zones.append(zone)
    problems.raise_if_any()
    zones[0].warnings[:0] = (Problem(f"{path}:{n}", what) for n, what in sorted(found.warnings))
    return zones


def _zone_by_name(path: str) -> WireName | None:
    with suppress(InputError):
        name = os.path.splitext(path)[0] + SUFFIX
        return ZoneNaming(name, "", None, lambda zone: False).find_origin(path)
    return None


def _collect(
    path: str,
    apex: WireName,
    table: Pasted,
    defaults: TableDefaults,
    make_template: Callable[[WireName], ZoneTemplate],
) -> ZoneBuilder:
    """Return a builder with the records of *table*, and the TTLs, SOA and NS that it lacks."""
    builder = ZoneBuilder()
    start = builder.start_file(path)
    for (owner, rrtype), each in table.rrsets.items():
        ttl_s = each.ttl_s
        if ttl_s is None:
            stored = defaults.node(apex, owner).get(rrtype)
            ttl_s = stored.ttl_s if stored else defaults.ttl_s
        for rdata in each.rdatas.values():
            builder.add(each.owner, rrtype, ttl_s, rdata, start + each.line)
    top = defaults.node(apex, apex)
    if not top:
        made = make_template(apex)
        top = {SOA: made.soa, NS: made.ns}
    for rrset in (top[t] for t in (SOA, NS) if t in top and (apex, t) not in table.rrsets):
        for rdata in rrset.written_rdatas:
            builder.add(rrset.spelled_owner or apex, rrset.rrtype, rrset.ttl_s, rdata, start + 1)
    return builder


class _TableReader(PasteReader):
    """Sorts the rows into `tables`, by zone. *named* is the zone of rows that state none; if it
    *is_only*, no row may state another."""

    def __init__(
        self, named: WireName | None, defaults: TableDefaults, allowance: ReadBudget, is_only: bool
    ):
        super().__init__(named or ROOT, allowance)
        self.tables: dict[WireName, Pasted] = {}
        self._named, self._defaults, self._is_only = named, defaults, is_only

    def add_row(self, row: Row, number: int, *, is_zone_file: bool) -> None:
        if (zone := self._zone_of(row)) != self.zone:
            self.zone = self.state.origin = zone
            self.state.owner = None
        if zone not in self.tables:
            shared = self.found.problems, self.found.warnings
            self.tables[zone] = Pasted(ForeignNames(zone), {}, *shared)
        self.found = self.tables[zone]
        super().add_row(row, number, is_zone_file=is_zone_file)

    def _zone_of(self, row: Row) -> WireName:
        if row.zone not in ("", "@") and not self._is_only:
            self._named = parse_name(row.zone)
        if self._named is not None:
            return self._named
        if row.name is None and self.tables:
            return self.zone
        above = ancestors(parse_name(row.name)) if row.name and row.name != "@" else ()
        zone = next((name for name in above if self._defaults.is_hosted(name)), ROOT)
        if zone == ROOT:
            raise ParseError(_NO_ZONE)
        return zone
