"""Rejection reasons that code needs to recognize, and their stored text form.

An outcome stores its reasons as lines of text.  Members compare these lines, and older releases and
the native code write them too, so the wording here is part of the storage format.  Each class
writes its line with ``str()``, and only `parse_reason` reads it back.
"""

import re
from typing import Final

import msgspec

from dns_node.store.rows import NOTE_PREFIX

_PLACE: Final = re.compile(r"change (\d+)")
_SERIAL_CONFLICT: Final = re.compile(
    r"zone (\S+) has changed since: its serial is (\d+), not (\d+)"
)
_NOTE_CONFLICT: Final = re.compile(
    rf"key {re.escape(NOTE_PREFIX)}(\S+)(?: (\S+ \S+))? is (?:absent|['\"].*) by now, not .*"
)
_TOO_NEW: Final = re.compile(
    r"NOT YET: the change needs schema (\d+), and the cluster is at (\d+) .*"
)


class SerialConflict(msgspec.Struct, frozen=True):
    """The zone named *zone* has *serial*, but the command was prepared for *expected*."""

    zone: str
    serial: int
    expected: int

    def __str__(self) -> str:
        return (
            f"zone {self.zone} has changed since: its serial is {self.serial}, not {self.expected}"
        )


class AboutChange(msgspec.Struct, frozen=True):
    """A message about one change within a command; *number* is its position, starting at 1."""

    number: int
    text: str

    def __str__(self) -> str:
        return f"{compose_place(self.number)}: {self.text}"


class NoteConflict(msgspec.Struct, frozen=True):
    """A `KeyIs` condition failed for a note in *zone*. *records* is the name and type that the note
    is about, or '' for the zone's own note. `KeyIs` writes this line."""

    zone: str
    records: str


class TooNew(msgspec.Struct, frozen=True):
    """The change needs the schema *needed*, and the cluster is still at *schema*."""

    needed: int
    schema: int

    def __str__(self) -> str:
        return (
            f"NOT YET: the change needs schema {self.needed}, and the cluster is at {self.schema} "
            "until every member runs a release that reads it. The change was not made."
        )


def parse_reason(line: str) -> SerialConflict | NoteConflict | TooNew | AboutChange | str:
    """Parse a stored rejection message into a typed reason; return *line* if it has no type."""
    if conflict := _SERIAL_CONFLICT.fullmatch(line):
        return SerialConflict(conflict[1], int(conflict[2]), int(conflict[3]))
    if conflict := _NOTE_CONFLICT.fullmatch(line):
        return NoteConflict(conflict[1], conflict[2] or "")
    if schemas := _TOO_NEW.fullmatch(line):
        return TooNew(int(schemas[1]), int(schemas[2]))
    place, separator, text = line.partition(": ")
    number = parse_place(place) if separator else None
    return line if number is None else AboutChange(number, text)


def compose_place(number: int) -> str:
    """Return the label ``change N`` that ties an error to one change of a command. The wording is
    part of the protocol between members."""
    return f"change {number}"


def parse_place(where: str) -> int | None:
    """Return N from the error label ``change N``, or None for any other text."""
    place = _PLACE.fullmatch(where)
    return int(place[1]) if place else None
