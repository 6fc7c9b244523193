"""Composes the text in which settings are stored, and decodes long lists quickly."""

import json
import re
from typing import Any, Final

import msgspec

_NOT_ASCII: Final = re.compile(r"[^\x00-\x7f]+")
_UNUSUAL: Final = (ValueError, TypeError, OverflowError, RecursionError, msgspec.MsgspecError)

_encode = msgspec.json.Encoder().encode


def compose_value(value: object) -> str:
    """Return *value* as it is stored: as JSON in ASCII, without spaces."""
    try:
        text = _encode(value).decode()
    except _UNUSUAL:  # Such as invalid UTF-8, which validation then refuses by name.
        return json.dumps(value, separators=(",", ":"))
    return text if text.isascii() else _NOT_ASCII.sub(lambda run: json.dumps(run[0])[1:-1], text)


def fingerprints(items: list[Any]) -> list[bytes] | None:
    """Return a hashable form of each of the JSON *items*, or None if one can't be encoded."""
    try:
        return list(map(_encode, items))
    except _UNUSUAL:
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
