"""The note that suspends a zone.

The log and the history have only the note, so UNDO and restores treat it like any key.
`WriteTransaction` mirrors it in the zone's header, where queries find it without another lookup.
"""

import json
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from typing import Final

from dns_node.store.history import HistoryRow
from dns_node.store.rows import NOTE_PREFIX
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

SUSPENSION_SINCE: Final = 15
SUSPENSION_NOTE: Final = '{"suspended":true}'
UNLISTED_SECONDARY_NOTE: Final = '{"suspended":true,"unlisted":"secondary"}'
"""The note of a secondary zone whose entry is gone. Only this suspension ends when it returns."""
_SUFFIX: Final = " suspended"
_FILE_HEAD: Final = '{"suspended":true,"file":'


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


def unlisted_file_note(path: str) -> str:
    """Return the note of a zone whose file *path* is no longer listed. Only this suspension ends
    when a file for the zone is listed again."""
    return _FILE_HEAD + json.dumps(path) + "}"


def parse_unlisted_file(note: str | None) -> str | None:
    """Return the path in an `unlisted_file_note`; None for any other note."""
    with suppress(ValueError):
        if note and note.startswith(_FILE_HEAD):
            return str(json.loads(note)["file"])
    return None


def suspensions_in(row: HistoryRow) -> Iterator[WireName]:
    """Yield the zones that the revision *row* has suspended or resumed."""
    return filter(None, (parse_suspension_key(each.key) for each in row.keys))
