"""The note that suspends a zone.

The log and the history have only the note, so UNDO and restores treat it like any key.
`WriteTransaction` mirrors it in the zone's header, where queries find it without another lookup.
"""

from collections.abc import Iterator
from functools import lru_cache
from typing import Final

from dns_node.store.history import HistoryRow
from dns_node.store.rows import NOTE_PREFIX
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

SUSPENSION_SINCE: Final = 15
SUSPENSION_NOTE: Final = '{"suspended":true}'
_SUFFIX: Final = " suspended"


@lru_cache(maxsize=64)
def suspension_key(apex: WireName) -> str:
    """Return the key that exists while the zone at *apex* is suspended."""
    return f"{NOTE_PREFIX}{name_text(apex)}{_SUFFIX}"


def parse_suspension_key(key: str) -> WireName | None:
    """Return the apex in a `suspension_key`; None for any other key."""
    if not key.endswith(_SUFFIX):
        return None
    try:
        apex = parse_name(key.removeprefix(NOTE_PREFIX).removesuffix(_SUFFIX))
    except ParseError:
        return None
    return apex if key == suspension_key(apex) else None


def suspensions_in(row: HistoryRow) -> Iterator[WireName]:
    """Yield the zones that the revision *row* has suspended or resumed."""
    return filter(None, (parse_suspension_key(each.key) for each in row.keys))
