"""Settings of single zones: access lists, and the entries of the JSON list `reverse_records`.

Logs and histories of schemas 9 to 13 call the entry of a zone ``reverse_records ZONE``. This
release only reads that form, and writes the rows of `entry_lists`.
The setting ``zone_access ZONE`` is a row of its own, which is deleted with its zone.
"""

from functools import lru_cache
from typing import Final

import msgspec

from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

ENTRIES_SINCE: Final = 9
LIST_NAME: Final = "reverse_records"
ENTRY_PREFIX: Final = f"{LIST_NAME} "
ACCESS_PREFIX: Final = "zone_access "


class _Entry(msgspec.Struct):
    zone: str


def access_name(apex: WireName) -> str:
    """Return the name of the setting that holds the access list of the zone at *apex*."""
    return ACCESS_PREFIX + name_text(apex)


def access_apex(name: str) -> WireName:
    """Return the zone in an `access_name`."""
    return parse_name(name.removeprefix(ACCESS_PREFIX))


def entry_name(apex: WireName) -> str:
    """Return the name of the setting that stands for the entry of the zone at *apex*."""
    return ENTRY_PREFIX + name_text(apex)


def zone_of_entry(entry: bytes | str) -> WireName | None:
    """Return the zone that the JSON object *entry* names, if any."""
    try:
        return parse_name(msgspec.json.decode(entry, type=_Entry).zone)
    except msgspec.MsgspecError, ValueError:
        return None


@lru_cache(maxsize=1 << 16)
def name_of_entry(entry: bytes) -> str:
    """Return the `entry_name` for the JSON object *entry*, or '' if it names no zone."""
    apex = zone_of_entry(entry)
    return "" if apex is None else entry_name(apex)


@lru_cache(maxsize=2)
def _entries(stored: str | None) -> dict[str, bytes]:
    try:
        entries = map(bytes, msgspec.json.decode(stored or "[]", type=list[msgspec.Raw]))
    except msgspec.MsgspecError:
        return {}
    return {name_of_entry(each): each for each in entries}


def find_entry(stored: str | None, name: str) -> str | None:
    """Return the entry *name* of the *stored* list, or None."""
    return _entries(stored).get(name, b"").decode() or None


def with_entry(stored: str | None, name: str, entry: str | None) -> str | None:
    """Return the *stored* list with the entry *name* set to *entry*, or removed if that is None.
    Return None for an empty list."""
    entries = _entries(stored) | {name: (entry or "").encode()}
    joined = b",".join(filter(None, entries.values()))
    return f"[{joined.decode()}]" if joined else None
