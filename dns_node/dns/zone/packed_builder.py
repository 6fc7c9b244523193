"""Reads zone file records with the native module, falling back to Python for unusual lines."""

import sys
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.check import ZoneLimits
from dns_node.dns.zone.contents import Inherited, ZoneBuilder
from dns_node.dns.zone.logical_lines import LineParseError, LogicalLines
from dns_node.dns.zone.nodes import PackedNodes
from dns_node.dns.zone.reading_limits import ReadBudget, TooLongError
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA

if TYPE_CHECKING:
    from dns_node._native import ZoneRecords

OCTETS_AT_ONCE: Final = 256 * 1024
"""Amount of text parsed per native call, which takes a few milliseconds."""


class PackedBuilder(ZoneBuilder):
    """A `ZoneBuilder` that keeps its records in the native container *records*, initially empty."""

    def __init__(self, records: ZoneRecords):
        super().__init__()
        self._records = records

    def lines(
        self, text: str, base: int, state: Inherited, allowance: ReadBudget
    ) -> Iterator[tuple[int, str | LineParseError]]:
        """Parse *text* natively, and yield only the lines that the caller must parse in Python.
        *state* is up to date at each yield.  Raises InputError if reading takes too long."""
        place, is_over = (0, 1), False
        fallback: LogicalLines | None = None
        while not is_over:
            inherited = (
                state.origin, state.owner, state.default_ttl_s, state.last_ttl_s, self.minimum_s
            )  # fmt: skip
            most = OCTETS_AT_ONCE, int(min(allowance.records_left, sys.maxsize))
            found = self._records.read(text, place, base, inherited, most)
            if found is None:  # It is not all UTF-8, or the module failed.
                yield from LogicalLines(text, place[1])
                return
            at, number, taken, line, inherited = found
            state.origin, state.owner, state.default_ttl_s = inherited[:3]
            state.last_ttl_s, self.minimum_s = inherited[3:]
            try:
                allowance.take_records(taken, at - place[0])
            except TooLongError as error:
                raise InputError([Problem(self.where(base + number), str(error))]) from None
            is_over = line is None and (at, number) == place
            place = at, number
            if line is None:
                continue
            if record := line[1].decode():
                if not record.isspace():
                    yield line[0], record
                continue
            # Quotes or parentheses don't match, or the record is very long.
            fallback = fallback or LogicalLines(text)
            fallback.at = number - 1
            yield from fallback.take()
            passed = fallback.lines[number - 1 : fallback.at]
            place = at + sum(len(each.encode()) + 1 for each in passed), fallback.at + 1

    def add(self, spelled: bytes, rrtype: int, ttl_s: int, rdata: bytes, place: int) -> None:
        """Add one record, as `ZoneBuilder.add` does."""
        other_ttl_s = self._records.add(spelled, rrtype, ttl_s, rdata, place)
        if other_ttl_s is not None:
            owner, lower = spelled.lower(), min(other_ttl_s, ttl_s)
            self._records.set_ttl(owner, rrtype, lower)
            self._records.add(spelled, rrtype, lower, rdata, place)
            self.warn_of_ttls(owner, rrtype, lower, place)

    def soa_owners(self) -> list[WireName]:
        """Return the owners of SOA records, in the order of the file."""
        return self._records.owners_of(SOA)

    def place_of(self, owner: WireName, rrtype: int) -> int | None:
        """Return the encoded file and line of an RRset's first record (see `start_file`)."""
        return self._records.place(owner, rrtype)

    def finish(self) -> PackedNodes:
        """Return all RRsets, with the signatures that cover them."""
        for owner, rrtype, place in self._records.stray_signatures():
            self.warn_of_signature(owner, rrtype, place)
        return PackedNodes(self._records)

    def suspects(self, origin: WireName, limits: ZoneLimits) -> list[WireName]:
        """Return the owners that may break a rule, in the order of the file."""
        return self._records.suspects(origin, limits.records_per_type, limits.types_per_name)
