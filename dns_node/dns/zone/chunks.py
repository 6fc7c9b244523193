"""Processes large values in chunks, so that other threads can run.

A single interpreter operation, such as splitting a text into a million lines or freeing a dict with
a million names, holds the GIL throughout and blocks all other threads, including the reactor.
"""

import re
from collections.abc import Iterator
from typing import Any

from dns_node.diagnostics.utf8 import TextStream

CHUNK_CHARACTERS = 1 << 20
CHUNK_ITEMS = 20_000
SEARCHED_CHARACTERS = 100_000
"""Chunk size for regular expression searches, which are slower than other operations."""


def lines_of(text: str) -> Iterator[str]:
    """Yield the items of ``text.split("\\n")`` one by one."""
    start = 0
    while (end := text.find("\n", start)) >= 0:
        yield text[start:end]
        start = end + 1
    yield text[start:]


def decode(octets: bytes) -> str:
    """Return the text of a file with *octets*, as `TextStream` decodes it."""
    decoder = TextStream()
    text = ""
    for at in range(0, len(octets), CHUNK_CHARACTERS):
        # Append in place: joining all parts at the end would allocate all the memory in one step.
        text += decoder.decode(octets[at : at + CHUNK_CHARACTERS])
    return text + decoder.decode(b"")


def encode(text: str) -> Iterator[bytes]:
    """Yield *text* as UTF-8 in chunks, restoring the invalid octets that `decode` escaped."""
    for at in range(0, len(text), CHUNK_CHARACTERS):
        yield text[at : at + CHUNK_CHARACTERS].encode(errors="surrogateescape")


def search(pattern: re.Pattern[str], text: str) -> re.Match[str] | None:
    """Return ``pattern.search(text)``.  A match must lie within one line, including its newline."""
    start = 0
    while start < len(text):
        end = text.find("\n", start + SEARCHED_CHARACTERS) + 1 or len(text)
        if (found := pattern.search(text, start, end)) is not None:
            return found
        start = end
    return None


def split_lines(text: str) -> list[str]:
    """Return ``text.split("\\n")``."""
    lines: list[str] = []
    start = 0
    while (end := text.find("\n", start + CHUNK_CHARACTERS)) >= 0:
        lines += text[start:end].split("\n")
        start = end + 1
    lines += text[start:].split("\n")
    return lines


def clear_in_steps(items: list[Any] | dict[Any, Any]) -> None:
    """Remove all *items* in small steps, so that other threads are not blocked for long."""
    if isinstance(items, dict):
        while items:
            items.popitem()
    else:
        while items:
            del items[-CHUNK_ITEMS:]
