"""Joins the lines of a record that continues inside parentheses (RFC 1035 section 5.1).

``dns-node ctl`` uses this module, so it imports nothing heavy.
"""

import re
from collections.abc import Callable, Iterable
from itertools import islice
from typing import Final

LINES_MAX: Final = 200
WAITING_LINES_MAX: Final = 511
WAITING_CHARACTERS_MAX: Final = 100_000
_VERB: Final = r"\s*+(?:\S++\s++)??(?:add|create|insert|remove|delete|del|rm|replace|set)[\s:]"
"""A record's verb, perhaps after the id of a node."""
_RECORD: Final = re.compile(rf"(?!\s*+(?:#|(?:\S++\s++)?(?:kv|settings)\s)){_VERB}", re.IGNORECASE)
_COMMAND: Final = re.compile(rf"{_VERB}|\s*+(?:$|(?:begin|commit|abort)\b)", re.IGNORECASE)
_PLAIN_TEXT: Final = re.compile(r'\s(?:txt|spf)\s++(?!"|\(\s*+(?:"|$))', re.IGNORECASE)
"""Text without quotes, in which a parenthesis is data."""
_LITERAL: Final = re.compile(r'"(?:\\.|[^"\\])*+"?|\\.')
_BEFORE_COMMENT: Final = re.compile(rf'(?:{_LITERAL.pattern}|[^";])*+')


def join_record(first: str, read_more: Callable[[], str | None]) -> list[str]:
    """Return the lines to run for the line *first*. *read_more* returns the next line, or None at
    the end of the input.

    A continued record becomes one line, followed by blank lines that keep later line numbers right.
    If its parenthesis is not closed before a blank line or another change, nothing is joined.
    """
    lines = [first]
    if not _is_continued(first):
        return lines
    while len(lines) < LINES_MAX and (line := read_more()) is not None:
        lines.append(line)
        syntax = _syntax(line)
        if line.lstrip().startswith(";"):
            continue
        if _COMMAND.match(syntax):
            break
        if _depth(syntax) < 0:
            return [" ".join(map(_without_comment, lines)), *[""] * (len(lines) - 1)]
    return lines


def first_whole_lines(lines: Iterable[str]) -> list[str]:
    """Return the first *lines* that are complete by themselves, within the limits for lines that
    start together."""
    found, characters = [], 0
    for line in islice(lines, WAITING_LINES_MAX):
        characters += len(line)
        if characters > WAITING_CHARACTERS_MAX or _is_continued(line):
            break
        found.append(line)
    return found


def _is_continued(line: str) -> bool:
    if "(" not in line or not _RECORD.match(line):
        return False
    syntax = _syntax(line)
    return _depth(syntax) == 1 and not _PLAIN_TEXT.search(syntax)


def _without_comment(line: str) -> str:
    match = _BEFORE_COMMENT.match(line)
    assert match is not None, "the pattern matches the empty text"
    return match[0].strip()


def _syntax(line: str) -> str:
    return _LITERAL.sub('""', _without_comment(line))


def _depth(syntax: str) -> int:
    return syntax.count("(") - syntax.count(")")
