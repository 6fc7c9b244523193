"""The mark on records that the cluster derives from others: the field `derived` of their note.

The field holds the *source*, the name that the records follow. Schema 8 marked PTR records with a
line in their comment instead. Interfaces and exports still show that line, and old history rows and
backups contain it. Apply uses these functions, so their results are part of the storage format.
"""

import re
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from msgspec.structs import replace

from dns_node.cluster.operations.note_keys import PREFIX, record_key
from dns_node.cluster.operations.note_values import (
    RecordNote,
    derived_in,
    lines_of,
    parse_note,
    text_of,
    with_comments,
    with_derived,
)
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

FIELD_SINCE: Final = 9
UNCHECKED_ALIASES: Final = "aliases.unchecked"
"""A hidden setting, which says that the ALIAS records were written when they could use any route.
The leader removes it (`features.aliases.migration`)."""
_LINE: Final = re.compile(r"follows (\S+) \(automatic\)")
"""Stores and exported files have this wording, so it must not change."""
_POINTER_KEY: Final = re.compile(rf"{PREFIX}(\S+\.)?(in-addr|ip6)\.arpa\. \S+ PTR")


def has_alias_addresses(snapshot: StoreSnapshot) -> bool:
    """Return whether any addresses are marked as those of an ALIAS record."""
    notes = snapshot.values(PREFIX)
    return any(key.endswith((" A", " AAAA")) and source_in(key, value) for key, value in notes)


def is_pointer_key(key: str) -> bool:
    """Return whether *key* is that of a note on PTR records in a reverse zone."""
    return _POINTER_KEY.fullmatch(key) is not None


def mark_line(source: WireName) -> str:
    """Return the line that shows a PTR record as derived from *source*."""
    return f"follows {name_text(source)} (automatic)"


def find_mark(lines: Iterable[str]) -> WireName | None:
    """Return the source in the first `mark_line` among *lines*, or None."""
    for found in filter(None, map(_LINE.fullmatch, lines)):
        with suppress(ParseError):
            return parse_name(found[1])
    return None


def without_marks(lines: Iterable[str]) -> list[str]:
    """Return the *lines* that are not a `mark_line`."""
    return [line for line in lines if not _LINE.fullmatch(line)]


def _may_have_line(key: str, value: str | None) -> bool:
    return value is not None and "(automatic)" in value and is_pointer_key(key)


def source_in(key: str, value: str | None) -> WireName | None:
    """Return the source in the note *value* at *key*, which may be of any schema. Return None if
    the records are not derived."""
    if key.startswith(PREFIX) and (text := derived_in(value)):
        with suppress(ParseError):
            return parse_name(text)
    return find_mark(lines_of(text_of(value))) if _may_have_line(key, value) else None


def find_source(
    snapshot: StoreSnapshot, apex: WireName, owner: WireName, rrtype: int
) -> WireName | None:
    """Return the name from which the records of *rrtype* at *owner* are derived, or None."""
    key = record_key(apex, owner, rrtype)
    return source_in(key, snapshot.value(key)) if key else None


def with_source(key: str, value: str | None, source: WireName | None) -> str | None:
    """Return the note *value* with *source* in its field, and no `mark_line` in its comment."""
    if _may_have_line(key, value) and find_mark(lines_of(text_of(value))):
        comments = []
        for each in parse_note(value, RecordNote).comments:
            if not find_mark(lines := lines_of(each.content)):
                comments.append(each)
            elif kept := without_marks(lines):
                comments.append(replace(each, content="\n".join(kept)))
        value = with_comments(value, comments)
    return with_derived(value, name_text(source) if source else None)


def upgrade_note(key: str, value: str | None) -> str | None:
    """Return *value* with the comment mark of schema 8, if it has one, turned into the field."""
    return with_source(key, value, source_in(key, value)) if _may_have_line(key, value) else value


def keep_source(key: str, value: str | None, stored: str | None) -> str | None:
    """Return what to store when *value* is written over *stored*. The source stays, unless *value*
    states one; the empty source removes the mark."""
    return with_source(key, value, source_in(key, stored if derived_in(value) is None else value))


def restoring_value(key: str, earlier: str | None, stored: str | None) -> str | None:
    """Return the value to write over *stored* to get the *earlier* note, with its own source."""
    if source_in(key, stored) and not source_in(key, earlier):
        return with_derived(earlier, "")
    return upgrade_note(key, earlier)


def shown_comment(key: str, value: str | None) -> str:
    """Return the comment in the note *value*, after the `mark_line` of a derived PTR record."""
    text = text_of(value)
    if derived_in(value) and is_pointer_key(key) and (source := source_in(key, value)):
        return f"{mark_line(source)}\n{text}".rstrip()
    return text
