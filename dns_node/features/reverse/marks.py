"""Tells the PTR records that follow an address from those that somebody set."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from dns_node.cluster.operations.derived import MarkDerived
from dns_node.cluster.operations.derived_marks import source_in, without_marks
from dns_node.cluster.operations.note_keys import PREFIX
from dns_node.cluster.operations.note_values import disabled_in, lines_of, text_of
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import PTR

_ANY_POINTER: Final = f"{PREFIX}in-addr.arpa. in-addr.arpa. PTR"
"""Stands for the key of any note on PTR records; all of them are read alike."""


class NewMark(NamedTuple):
    """The PTR record at *owner* in the zone *apex* is to follow *name* (None: no name)."""

    apex: WireName
    owner: WireName
    name: WireName | None


def marked_name(note: str | None) -> WireName | None:
    """Return the name that the stored *note* of a PTR record marks as followed, or None."""
    return source_in(_ANY_POINTER, note) if note else None


def is_only_mark(note: str | None) -> bool:
    """Return whether *note* has a mark, and nothing that somebody has added."""
    comment = "\n".join(without_marks(lines_of(text_of(note))))
    return bool(marked_name(note)) and not comment and not disabled_in(note)


def write_marks(marks: Iterable[NewMark]) -> Iterator[MarkDerived]:
    """Yield the operations that store *marks*."""
    by_zone: dict[WireName, list[NewMark]] = defaultdict(list)
    for each in marks:
        by_zone[each.apex].append(each)
    for apex, found in by_zone.items():
        yield MarkDerived(apex, tuple((each.owner, PTR, each.name) for each in found))
