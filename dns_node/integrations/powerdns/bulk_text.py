"""Formats all RRsets of a zone, for its document or for its zone file."""

import re
from collections.abc import Callable, Iterator
from typing import Any, Final

from dns_node.dns.zone.zone_text import portable_text
from dns_node.features.records.row_text import format_rows, seen_rows
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.lookup import Found, Variant, VisibleRecords
from dns_node.service.actions.endpoint import Call
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, WireName

SEPARATOR: Final = ", "
_ROOT_MEMBER: Final = re.compile(r'"name": "\."')
_ROOT_COLUMN: Final = re.compile(r"^\.(?=\t)", re.MULTILINE)


class _Format:
    """A `RowFormat` for *records*. *write* returns the text of one RRset, and *root* matches the
    *owner_field* in that text if the owner is the root."""

    def __init__(
        self,
        records: VisibleRecords,
        write: Callable[[Found], str],
        owner_field: Callable[[str], str],
        root: re.Pattern[str],
    ):
        self._records, self._write, self._root = records, write, root
        self.owner_field = owner_field

    def template(self, node: Node) -> list[str]:
        """Return the text of *node*, split at each `owner_field`."""
        return self._root.split("".join(map(self._write, self._records.at_any_name(node))))

    def pieces(self, owner: WireName, node: Node) -> Iterator[str]:
        """Yield the text of each RRset of the *node* at *owner*."""
        return map(self._write, self._records.at(owner, node))

    def parts(self, snapshot: LmdbReader, variant: Variant) -> Iterator[str]:
        """Yield the text of all RRsets in parts, which may be empty."""
        records = self._records
        yield from ("" for _ in records.read_notes())
        rows = seen_rows(snapshot, variant.header, variant.view_name)
        yield from format_rows(rows, self, records.special_names())
        yield from (self._write(found) if found else "" for found in records.remaining_notes())


def document_parts(
    call: Call,
    snapshot: LmdbReader,
    variant: Variant,
    describe: Callable[[Found], dict[str, Any] | None],
) -> Iterator[str]:
    """Yield, in parts, the `array_item` of each RRset of *variant*. *describe* returns the JSON
    object of an RRset, or None to leave it out."""
    records = VisibleRecords(call, snapshot, variant)
    form = _Format(records, lambda found: array_item(describe(found)), _name_member, _ROOT_MEMBER)
    return form.parts(snapshot, variant)


def array_item(value: Any) -> str:
    """Return *value* as JSON that follows a `SEPARATOR`; '' for None."""
    return "" if value is None else SEPARATOR + replies.compose(value)


def _name_member(name: str) -> str:
    return f'"name": {replies.compose(name)}' if "\\" in name else f'"name": "{name}"'


def zone_file_parts(call: Call, snapshot: LmdbReader, variant: Variant) -> Iterator[str]:
    """Yield the zone file of *variant* in parts, which may be empty."""
    records = VisibleRecords(call, snapshot, variant)
    return _Format(records, _lines, str, _ROOT_COLUMN).parts(snapshot, variant)


def _lines(found: Found) -> str:
    owner, rrtype, rrset, _ = found
    if rrset is None:
        return ""
    head = f"{name_text(rrset.spelled_owner or owner)}\t{rrset.ttl_s}\tIN\t{type_text(rrtype)}"
    return "".join([f"{head}\t{portable_text(rrtype, each)}\n" for each in rrset.written_rdatas])
