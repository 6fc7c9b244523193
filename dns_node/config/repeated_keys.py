"""Keys that appear twice in one JSON object.  Parsers keep only one of the values, without a word
(RFC 8259 section 4)."""

import json
from collections import Counter
from contextlib import suppress
from typing import Any


def repeated_among(pairs: list[tuple[str, Any]]) -> list[str]:
    """Return the keys that the *pairs* of one object have more than once."""
    if len(dict(pairs)) == len(pairs):
        return []
    return [key for key, count in Counter(key for key, _ in pairs).items() if count > 1]


def find_repeated_key(text: str) -> str | None:
    """Return a key that an object in *text* has twice, None if there is none.  Text that is not
    JSON is read up to its first mistake."""
    found: list[str] = []

    def note(pairs: list[tuple[str, Any]]) -> None:
        found.extend(repeated_among(pairs))

    with suppress(ValueError, RecursionError):
        json.loads(text, object_pairs_hook=note, parse_int=str)
    return found[0] if found else None
