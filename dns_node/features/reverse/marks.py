"""Tells the PTR records that follow an address from those that somebody set.

A record that follows has a line in its comment that names its target. The mark is therefore
visible in every interface, and UNDO, backups and exports treat it like any other comment.
"""

import re
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from dns_node.cluster.operations.note_values import COMMENTS_MAX, disabled_in, lines_of, text_of
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

_MARK: Final = re.compile(r"follows (\S+) \(automatic\)")
"""The wording is stored, so it must not change."""


def find_mark(lines: Iterable[str]) -> WireName | None:
    """Return the name that the *lines* of a comment mark as followed, or None."""
    for found in filter(None, map(_MARK.fullmatch, lines)):
        with suppress(ParseError):
            return parse_name(found[1])
    return None


def marked_name(note: str | None) -> WireName | None:
    """Return the name that the stored *note* of a PTR record marks as followed, or None."""
    return find_mark(lines_of(text_of(note))) if note and "(automatic)" in note else None


def is_only_mark(note: str | None) -> bool:
    """Return whether *note* has a mark, and nothing that somebody has added."""
    return bool(marked_name(note)) and not comment_with_mark(note, None) and not disabled_in(note)


def comment_with_mark(note: str | None, name: WireName | None) -> str:
    """Return the comment in *note* with the mark for *name*, or without a mark if that is None."""
    lines = [line for line in lines_of(text_of(note)) if not _MARK.fullmatch(line)]
    if name is not None:
        lines = [f"follows {name_text(name)} (automatic)", *lines[: COMMENTS_MAX - 1]]
    return "\n".join(lines)
