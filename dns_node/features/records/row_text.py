"""Formats the stored rows of a zone as text, in bulk.

The text of most rows is a *template*, which depends only on the row, with the owner name filled in.
So the names of a whole batch are decoded in one step, and equal rows share their template.
"""

import heapq
import string
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import groupby, islice
from operator import itemgetter
from typing import Final, Protocol

from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.node_row import FLAG_SPELLED, parse_node, parse_owner_key
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.dns.zone.zone_text import LineFormat, portable_text
from dns_node.service.reading import rrsets_of
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, RRset, WireName

Row = tuple[bytes, bytes]
"""An owner key, and the stored row of that name."""

_BATCH_ROWS: Final = 64
_TEMPLATES_MAX: Final = 1024
_TEMPLATE_OCTETS_MAX: Final = 128
"""A larger row is formatted piece by piece, so that the caller can pause."""
_PLAIN_KEY: Final = f"{string.ascii_lowercase}{string.digits}-_*/\0".encode()
"""The octets in the key of a name whose text has no escapes."""


class RowFormat(Protocol):
    """A text format for the RRsets of a zone."""

    @property
    def owner_field(self) -> Callable[[str], str]:
        """The function that returns the text that stands for an absolute name."""

    def template(self, node: Node) -> list[str]:
        """Return the text of *node*, split at each `owner_field`."""

    def pieces(self, owner: WireName, node: Node) -> Iterator[str]:
        """Yield the text of *node*, including what depends on its *owner*, such as comments."""


def format_rows(rows: Iterator[Row], form: RowFormat, special: Container[str]) -> Iterator[str]:
    """Yield the text of *rows* in parts, which may be empty. The caller can pause after each part.
    *special* has the text of the names whose text does not follow from a template."""

    @lru_cache(_TEMPLATES_MAX)
    def template(row: bytes) -> list[str]:
        return form.template(parse_seen(row))

    owner_field = form.owner_field
    while batch := list(islice(rows, _BATCH_ROWS)):
        texts: list[str] = []
        for name, (key, row) in zip(owner_texts([key for key, _ in batch]), batch, strict=True):
            if name in special or row[0] & FLAG_SPELLED or len(row) > _TEMPLATE_OCTETS_MAX:
                yield "".join(texts)
                texts = []
                yield from form.pieces(parse_owner_key(key), parse_seen(row))
            else:
                texts.append(owner_field(name).join(template(row)))
        yield "".join(texts)


def parse_seen(row: bytes) -> Node:
    """Return the RRsets in one of the `seen_rows`; none if the row hides its name."""
    node = parse_node(row)
    return {} if HIDDEN in node else node


def owner_texts(keys: Sequence[bytes]) -> list[str]:
    """Return the absolute text of the names with the owner *keys*."""
    if not all(keys) or b"".join(keys).translate(None, _PLAIN_KEY):
        if len(keys) == 1:
            return [name_text(parse_owner_key(keys[0]))]
        return owner_texts(keys[: len(keys) // 2]) + owner_texts(keys[len(keys) // 2 :])
    # Reversing all labels at once also reverses the order of the names.
    labels = (b" \0" + b" \0".join(keys)).decode().split("\0")
    return ".".join(labels[::-1])[1:-1].split(" .")[::-1]


def seen_rows(snapshot: LmdbSnapshot, header: ZoneHeader, view_name: str) -> Iterator[Row]:
    """Yield the rows of the zone with *header* as a view sees them ('': the base zone), in
    canonical order. They include the rows that hide a name (see `seen_node`)."""
    base = snapshot.rows_after(header.zone_id, None)
    if (overlay := header.overlay(view_name)) is None:
        return base
    both = heapq.merge(snapshot.rows_after(overlay.published_id, None), base, key=itemgetter(0))
    return (next(same) for _, same in groupby(both, itemgetter(0)))


class ZoneFileFormat:
    """A `RowFormat` for zone files with the given *lines*. *comment_on* returns the comment on an
    RRset. Without *has_signing*, the records that a signer makes are left out."""

    def __init__(
        self,
        lines: LineFormat,
        comment_on: Callable[[WireName, int], str] | None = None,
        *,
        has_signing: bool = True,
    ):
        self._lines, self._comment_on, self._has_signing = lines, comment_on, has_signing
        self.owner_field = lines.owner_field

    def _rrsets(self, node: Node) -> Iterable[RRset]:
        return rrsets_of(node if self._has_signing else without_signing(node))

    def template(self, node: Node) -> list[str]:
        """Return the lines of *node*, split at each `owner_field`."""
        found = [""]
        for rrset in self._rrsets(node):
            middle = self._lines.middle_fields(rrset)
            for rdata in rrset.written_rdatas:  # A loop is faster than extending the list.
                found.append(f"{middle}{portable_text(rrset.rrtype, rdata)}\n")  # noqa: PERF401
        return found

    def pieces(self, owner: WireName, node: Node) -> Iterator[str]:
        """Yield the lines of *node* with their comments."""
        for rrset in self._rrsets(node):
            comment = self._comment_on(owner, rrset.rrtype) if self._comment_on else ""
            for line in self._lines.lines(owner, rrset, comment):
                yield f"{line}\n"
