"""Repair of the typographic quotes that word processors and web pages put into pasted text."""

import re
from typing import Final

_QUOTES: Final = "\u201c\u201d\u201e\u201f"
"""Typographic double quotes."""
ANY_QUOTE: Final = re.compile(f"[{_QUOTES}]")
_STRING: Final = rf'(?<!\S)[{_QUOTES}]([^"{_QUOTES}\n]*)[{_QUOTES}](?!\S)'
_STRINGS: Final = re.compile(_STRING)
_WHOLE: Final = re.compile(rf"(?:{_STRING}\s*)+")
_PARTS: Final = re.compile(rf'"(?:[^"\\]|\\.)*+"|;.*|{_STRING}')
"""Matches the strings, comments and typographically quoted strings in a master file line."""


def straighten_quotes(text: str) -> str:
    """Replace typographic quotes around strings with straight quotes.  Text that already contains a
    straight quote is returned unchanged."""
    return text if text.isascii() or '"' in text else _STRINGS.sub(r'"\1"', text)


def is_quoted(text: str) -> bool:
    """Return whether *text* is nothing but strings in typographic quotes."""
    return not text.isascii() and _WHOLE.fullmatch(text) is not None


def straighten_line(line: str) -> str:
    """Return a *line* of a master file with straight quotes around its strings."""
    if line.isascii():
        return line
    return _PARTS.sub(lambda part: part[0] if part[1] is None else f'"{part[1]}"', line)
