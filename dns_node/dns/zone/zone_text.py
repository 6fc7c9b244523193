"""Writes a zone as a master file: sorted, one record per line, the same text for the same zone."""

import re
from collections.abc import Callable, Iterable, Iterator
from itertools import chain, islice
from typing import Final

from dns_node.dns.zone.comment_lines import comment_lines
from dns_node.dns.zone.final_dots import is_doubled
from dns_node.dns.zone.leniency import escape_placeholders
from dns_node.wire.names import ROOT, name_text, relative_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CERT, HTTPS, NS, SVCB

_NEW_KEYS: Final = re.compile(r' (?:ohttp|docpath)(?![^ =])(?=(?:[^"]|"[^"]*")*$)')
"""Service parameters that other servers don't know by their names yet."""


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
    yield f"$ORIGIN {name_text(origin)}"
    for owner, rrset in chain(first, rows):
        yield from comment_lines(owner, rrset.rrtype, comment_on(owner, rrset.rrtype))
        # Columns of a fixed width: a new long name must not change the other lines.
        name = _owner_text(rrset.spelled_owner or owner, origin)
        head = f"{name:<23} {rrset.ttl_s:<7} IN {type_text(rrset.rrtype):<7} "
        for rdata in rrset.written_rdatas:
            yield head + portable_text(rrset.rrtype, rdata)


def _owner_text(owner: bytes, origin: bytes) -> str:
    """Return *owner* relative to *origin*, unless our reader would take that for a mistake and
    repair it: a missing final dot, or an ``@`` that stands for the root."""
    if origin == ROOT or is_doubled(owner.lower(), origin.lower()):
        return name_text(owner)
    return relative_text(owner, origin)


def portable_text(rrtype: int, rdata: bytes) -> str:
    """Return the text of *rdata* in a form that we and other nameservers read from a file."""
    text = rdata_text(rrtype, rdata)
    if rrtype in (SVCB, HTTPS) and _NEW_KEYS.search(text):
        return f"\\# {len(rdata)} {rdata.hex()}"
    if rrtype == CERT and not text.startswith("\\#"):
        # Servers disagree on the names of algorithms.
        kind, key_tag, _, certificate = text.split(" ", 3)
        return f"{kind} {key_tag} {rdata[4]} {certificate}"
    return escape_placeholders(text) if rrtype == NS else text
