"""Pagination cursors: the query parameter `after` says where the previous page ended."""

import re
from collections.abc import Callable

from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.node_row import owner_key
from dns_node.service.actions.errors import ActionError
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

_PLACE = re.compile(r"(-?[0-9]{1,19})@(.+)")

Place = tuple[int, bytes]
"""A page cursor in a list that is sorted by a number and then by name."""


def read_parameter[T](name: str, read: Callable[[str], T], text: str | None) -> T | None:
    """Parse *text*, the value of the query parameter *name*, with *read*; return None if *text* is
    None. Raises ActionError if *read* rejects the text with ParseError."""
    try:
        return None if text is None else read(text)
    except ParseError as error:
        raise ActionError.of(Code.MALFORMED, f"{name}: {error}.") from None


def read_name(after: str | None) -> WireName | None:
    """Parse the pagination cursor *after* as a domain name; None for the first page."""
    return read_parameter("after", parse_name, after)


def place_of(number: int, name: WireName) -> Place:
    """Return the pagination cursor for an item of a list sorted by *number*, then by *name*."""
    return number, owner_key(name)


def compose_place(number: int, name: WireName) -> str:
    """Format a cursor as an `after` value; `read_place` parses it."""
    return f"{number}@{name_text(name)}"


def read_place(after: str | None) -> Place | None:
    """Parse the cursor *after*; None for the first page."""

    def read(text: str) -> Place:
        found = _PLACE.fullmatch(text)
        if found is None:
            raise ParseError(f'"{text[:80]}" is not the "next" value of a previous page')
        return place_of(int(found[1]), parse_name(found[2]))

    return read_parameter("after", read, after)
