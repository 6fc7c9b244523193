"""Writes a zone as a master file: sorted, one record per line, the same text for the same zone."""

import re
from collections.abc import Callable, Iterable, Iterator
from itertools import chain, islice
from typing import Final

from dns_node.dns.zone.comment_lines import comment_lines
from dns_node.dns.zone.leniency import escape_placeholders
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CERT, HTTPS, NS, SVCB

_NEW_KEYS: Final = re.compile(r' (?:ohttp|docpath)(?![^ =])(?=(?:[^"]|"[^"]*")*$)')
"""Service parameters that other servers don't know by their names yet."""
_WITH_OWN_TEXT: Final = frozenset((CERT, HTTPS, NS, SVCB))


class LineFormat:
    """Formats records with absolute names, and with one space between the fields."""

    def owner_field(self, name: str) -> str:
        """Return the beginning of a line about the absolute *name*."""
        return name

    def middle_fields(self, rrset: RRset) -> str:
        """Return the part of a line between the owner and the data."""
        return f" {rrset.ttl_s} IN {type_text(rrset.rrtype)} "

    def lines(self, owner: WireName, rrset: RRset, comment: str) -> Iterator[str]:
        """Yield the lines of *comment*, and of the records of *rrset* at *owner*."""
        if comment:
            yield from comment_lines(owner, rrset.rrtype, comment)
        head = self.owner_field(name_text(rrset.spelled_owner or owner)) + self.middle_fields(rrset)
        for rdata in rrset.written_rdatas:
            yield head + portable_text(rrset.rrtype, rdata)


class ColumnFormat(LineFormat):
    """Formats records with owner names relative to *origin*. The columns have a fixed width, so
    that a new long name does not change the other lines."""

    def __init__(self, origin: bytes):
        self._origin = name_text(origin)
        self._suffix = _mask_escapes(f".{self._origin}")
        self._doubled = (self._suffix[:-1] + self._suffix).lower()
        self.first_line = f"$ORIGIN {self._origin}"

    def owner_field(self, name: str) -> str:
        """Return *name* relative to the origin, unless our reader would take that for a mistake and
        repair it: a missing final dot, or an ``@`` that stands for the root."""
        masked = _mask_escapes(name) if "\\" in name else name
        if masked.endswith(self._suffix):
            if not f".{masked}".lower().endswith(self._doubled):
                name = name[: -len(self._suffix)]
        elif name == self._origin != ".":
            name = "@"
        return name.ljust(23)

    def middle_fields(self, rrset: RRset) -> str:
        """Return the part of a line between the owner and the data."""
        return f" {rrset.ttl_s:<7} IN {type_text(rrset.rrtype):<7} "


def _mask_escapes(name: str) -> str:
    """Return a text as long as *name* in which each dot ends a label."""
    return name.replace("\\\\", "\1\1").replace("\\.", "\2\2")


def zone_file_lines(
    apex: WireName,
    rrsets: Iterable[tuple[WireName, RRset]],
    comment_on: Callable[[WireName, int], str] = lambda owner, rrtype: "",
) -> Iterator[str]:
    """Yield the lines of a master file (RFC 1035 section 5) with *rrsets*, in their order.

    Owner names are relative to *apex*, names in the data absolute.  Each record states its TTL.
    """
    rows = iter(rrsets)
    first = list(islice(rows, 1))
    origin = next((rrset.spelled_owner for owner, rrset in first if owner == apex), b"") or apex
    columns = ColumnFormat(origin)
    yield columns.first_line
    for owner, rrset in chain(first, rows):
        yield from columns.lines(owner, rrset, comment_on(owner, rrset.rrtype))


def portable_text(rrtype: int, rdata: bytes) -> str:
    """Return the text of *rdata* in a form that we and other nameservers read from a file."""
    text = rdata_text(rrtype, rdata)
    if rrtype not in _WITH_OWN_TEXT:
        return text
    if rrtype in (SVCB, HTTPS) and _NEW_KEYS.search(text):
        return f"\\# {len(rdata)} {rdata.hex()}"
    if rrtype == CERT and not text.startswith("\\#"):
        # Servers disagree on the names of algorithms.
        kind, key_tag, _, certificate = text.split(" ", 3)
        return f"{kind} {key_tag} {rdata[4]} {certificate}"
    return escape_placeholders(text) if rrtype == NS else text
