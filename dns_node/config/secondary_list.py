"""Parses the stored value of `transfers.secondaries`, which may have 100,000 entries and more."""

from dataclasses import replace
from functools import lru_cache
from operator import attrgetter
from typing import Any, Final

import msgspec

from dns_node.config.list_changes import common_ends
from dns_node.config.stored_json import compose_value
from dns_node.config.typed_values import ParseContext, Shape, plain_name
from dns_node.config.upstream import domain_name

SECONDARIES: Final = "transfers.secondaries"
SECONDARY_ROWS_SINCE: Final = 18
ZONE_NAME: Final = plain_name(domain_name())
_REMEMBERED_CHARACTERS_MIN: Final = 10_000
"""Shorter lists, such as the changed entries in the history, must not displace a long one."""


class SecondariesParser:
    """Parses versions of the list, which has *shape*. It reuses the unchanged entries of the last
    version, and keeps no decoded JSON. Any thread may use it."""

    def __init__(self, shape: Shape):
        self._last: tuple[str, tuple[Any, ...]] = "[]", ()
        self._template = lru_cache(maxsize=256)(
            lambda text: _read_strictly(shape, [msgspec.json.decode(text)])[0]
        )
        """Parses an entry for the root zone. Entries with equal primaries share its parts."""

    def parse(self, text: str) -> tuple[Any, ...]:
        """Return the entries in *text*. Raises ValueError or DecodeError unless it is in the stored
        form, and the shape has nothing to report."""
        is_long = len(text) >= _REMEMBERED_CHARACTERS_MIN
        last, entries = self._last if is_long else ("[]", ())
        if is_long and text == last:
            return entries
        old, new = (msgspec.json.decode(each, type=list[msgspec.Raw]) for each in (last, text))
        head, tail = common_ends(old, new)
        between = slice(head, len(old) - tail)
        known = dict(zip(map(bytes, old[between]), entries[between], strict=True))
        changed = map(bytes, new[head : len(new) - tail])
        added = tuple(known.get(each) or self.parse_entry(each) for each in changed)
        entries = entries[:head] + added + entries[between.stop :]
        has_duplicates = len(set(map(attrgetter("zone"), entries))) < len(entries)
        if has_duplicates or len(text) != sum(map(len, new)) + len(new) + 1:
            raise ValueError("the list is not in the stored form")
        if is_long:
            self._last = text, entries
        return entries

    def parse_entry(self, stored: bytes) -> Any:
        """Return one entry. The errors are those of `parse`."""
        fields = msgspec.json.decode(stored, type=dict)
        if compose_value(fields).encode() != stored:
            raise ValueError("the entry is not in the stored form")
        template = self._template(compose_value(fields | {"zone": "."}))
        return replace(template, zone=_read_strictly(ZONE_NAME, fields.get("zone")))


def _read_strictly(shape: Shape, value: object) -> Any:
    reading = ParseContext("/")
    found = shape.read(value, "", reading)
    if reading != ParseContext("/"):
        raise ValueError("the parser has something to report")
    return found
