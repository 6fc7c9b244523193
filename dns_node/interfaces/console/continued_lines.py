"""Joins the lines of a record that continues inside parentheses (RFC 1035 section 5.1).

``dns-node ctl`` uses this module, so it imports nothing heavy.
"""

import re
from collections.abc import Callable
from typing import Final

LINES_MAX: Final = 200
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
    if "(" not in first or not _RECORD.match(first):
        return lines
    syntax = _syntax(first)
    if _depth(syntax) != 1 or _PLAIN_TEXT.search(syntax):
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


def _without_comment(line: str) -> str:
    match = _BEFORE_COMMENT.match(line)
    assert match is not None, "the pattern matches the empty text"
    return match[0].strip()


def _syntax(line: str) -> str:
    return _LITERAL.sub('""', _without_comment(line))


def _depth(syntax: str) -> int:
    return syntax.count("(") - syntax.count(")")
