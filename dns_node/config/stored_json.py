"""Converts between JSON values and the text in which settings are stored."""

import json
from typing import Any

import msgspec

_encode = msgspec.json.Encoder().encode


def compose_value(value: object) -> str:
    """Return *value* as it is stored: as JSON in ASCII, without spaces."""
    return json.dumps(value, separators=(",", ":"))


def fingerprints(items: list[Any]) -> list[bytes] | None:
    """Return a hashable form of each of the JSON *items*, or None if one can't be encoded."""
    try:
        return list(map(_encode, items))
    except ValueError, TypeError, OverflowError, RecursionError:
        return None


class GrowingListDecoder:
    """Decodes versions of a JSON value. Of a list that has only grown, it decodes the new items."""

    def __init__(self) -> None:
        self._last: tuple[str, list[Any]] = "[", []
        """The beginning of any longer version of the last list, and the items of that list."""

    def decode(self, text: str) -> tuple[Any, bool]:
        """Return the value of *text*, which must not be changed, and whether `compose_value` gives
        *text* for it. Raises ValueError or DecodeError for invalid JSON or UTF-8."""
        beginning, items = self._last
        rest = "[" + text[len(beginning) :] if text.startswith(beginning) else "[]"
        if added := msgspec.json.decode(rest):
            value, is_compact = items + added, compose_value(added) == rest
        else:
            value = msgspec.json.decode(text)
            is_compact = compose_value(value) == text
        if is_compact and isinstance(value, list) and len(value) > 1:
            self._last = text[:-1] + ",", value
        return value, is_compact
