"""The Tab key of a console: it completes an unfinished word, and otherwise separates fields."""

from collections.abc import Sequence
from typing import Final

from dns_node.diagnostics.printable import printable
lazy from dns_node.service.actions import tokens

LISTED_ROWS_MAX: Final = 20
PASTE_GAP_MS: Final = 30
"""A Tab that more input follows within this time was pasted, and never completes."""


def last_word(line: str) -> str:
    """Return the word at the end of *line* as it was typed; '' after a separator."""
    words = tokens.split_unfinished(line)
    length = sum(len(word.space) + len(word.raw) for word in words)
    return words[-1].raw if words and length == len(line) else ""


def replacements(word: str, candidates: Sequence[str]) -> list[str]:
    """Return the replacements to offer for *word*, given its *candidates*.

    If *word* is already complete or has no completion, the result is the word itself plus a
    separator. So ``A`` followed by Tab stays the type A, although AAAA and ALIAS also match.
    """
    exact = [each for each in candidates if each.lower() == f"{word.lower()} "]
    if exact:
        return [f"{word} "]
    return list(candidates) or [f"{word}\t"]


def list_candidates(candidates: Sequence[str], columns: int) -> str:
    """Return *candidates* in rows that fit a terminal with *columns*."""
    words = [printable(each.rstrip()) for each in candidates]
    width = max(map(len, words)) + 2
    per_row = max(1, columns // width)
    shown = words[: per_row * LISTED_ROWS_MAX]
    rows = [
        "".join(word.ljust(width) for word in shown[start : start + per_row]).rstrip()
        for start in range(0, len(shown), per_row)
    ]
    if len(shown) < len(words):
        rows.append("There are more; type another letter to narrow the list.")
    return "\n".join(rows)
