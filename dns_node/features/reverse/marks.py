"""Tells the PTR records that follow an address from those that somebody set."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from dns_node.cluster.operations.comments import AT_ONCE_MAX, PutComments
from dns_node.cluster.operations.derived import MarkDerived
from dns_node.cluster.operations.derived_marks import (
    FIELD_SINCE,
    mark_line,
    source_in,
    without_marks,
)
from dns_node.cluster.operations.note_keys import PREFIX
from dns_node.cluster.operations.note_values import COMMENTS_MAX, disabled_in, lines_of, text_of
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import PTR

_ANY_POINTER: Final = f"{PREFIX}in-addr.arpa. in-addr.arpa. PTR"
"""Stands for the key of any note on PTR records; all of them are read alike."""


class NewMark(NamedTuple):
    """The PTR record at *owner* in the zone *apex* is to follow *name* (None: no name), and keeps
    the comment in *note*."""

    apex: WireName
    owner: WireName
    name: WireName | None
    note: str | None


def marked_name(note: str | None) -> WireName | None:
    """Return the name that the stored *note* of a PTR record marks as followed, or None."""
    return source_in(_ANY_POINTER, note) if note else None


def is_only_mark(note: str | None) -> bool:
    """Return whether *note* has a mark, and nothing that somebody has added."""
    return bool(marked_name(note)) and not _comment(note, None) and not disabled_in(note)


def write_marks(marks: Iterable[NewMark], schema: int) -> Iterator[MarkDerived | PutComments]:
    """Yield the operations that store *marks* in a cluster at *schema*."""
    by_zone: dict[WireName, list[NewMark]] = defaultdict(list)
    for each in marks:
        by_zone[each.apex].append(each)
    for apex, found in by_zone.items():
        if schema >= FIELD_SINCE:
            yield MarkDerived(apex, tuple((each.owner, PTR, each.name) for each in found))
            continue
        comments = tuple((each.owner, PTR, _comment(each.note, each.name)) for each in found)
        for at in range(0, len(comments), AT_ONCE_MAX):
            yield PutComments(comments[at : at + AT_ONCE_MAX], apex)


def _comment(note: str | None, name: WireName | None) -> str:
    """Return the comment in *note* with schema 8's mark for *name*, or without a mark."""
    lines = without_marks(lines_of(text_of(note)))
    return "\n".join([mark_line(name), *lines[: COMMENTS_MAX - 1]] if name else lines)
