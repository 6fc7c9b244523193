"""Fits replies to a terminal, and colours them. Data, such as records and tokens, is never
wrapped, so that it can be copied."""

import re
import textwrap
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby, zip_longest
from typing import Final

from dns_node.diagnostics.printable import printable
from dns_node.service.actions.replies import PARSE_ERROR, Verbatim
from dns_node.service.actions.tables import Row

COLUMNS_MIN: Final = 20
_WRAPPED_CHARACTERS_MAX: Final = 8000
_ROWS_MEASURED: Final = 2000
_CELL_COLUMNS_MIN: Final = 16
"""A column is not made narrower than this, because one word per line is hard to read."""
_GAP: Final = "  "
_BOLD, _RED, _GREEN, _YELLOW = "1", "1;31", "32", "33"
_STYLES: Final = {
    "OK": _GREEN,
    "REFUSED": _RED,
    "ERROR": _RED,
    "error:": _RED,
    "UNKNOWN": _YELLOW,
    "warning:": _YELLOW,
    "advice:": _BOLD,
    "note:": _BOLD,
}
_MESSAGE: Final = re.compile(rf"({'|'.join(_STYLES)})(?= |$)")
_RECORD: Final = re.compile(r"\s*(?:\S*\.\s+(?:\d+\s+)?[A-Z]+\s|\$)")
_COMMAND: Final = re.compile(
    r"\s*(?:[A-Z]+:? |[A-Z_]+=|(?:\S*dns-node|sudo|docker|kubectl) )|.*(?:[{\t]| --?[a-z])"
)
"""Matches commands of the console or a shell, JSON and configuration files."""
_DESCRIPTION: Final = re.compile(
    r"""[^"'{]*?\ (?:[a-z]+[,;:]?\ ){4}(?!.*\ --?[a-z])  # words of a sentence
    | (?:[A-Z][a-z]+\ .*|.*\ [a-z]+)\.$                  # a whole sentence
    | [^"'{]*\w\ {3,}[a-z]                               # a command with its purpose
    | \s+(?:[-+]\ |setting\ |key\ \S+:\ |\w+:\ \{)       # data in HISTORY or VIEW show
    """,
    re.VERBOSE,
)
"""Matches lines that only mention a command or data."""


@dataclass(frozen=True, slots=True)
class Terminal:
    """The terminal on which replies are shown."""

    columns: int
    has_colour: bool


class Heading(str):
    """A line that is shown in bold."""


def wrap(text: str, columns: int, first: str = "", later: str = "") -> list[str]:
    """Break *text* at spaces. The lines begin with *first* and *later*."""
    lines = textwrap.wrap(
        text,
        columns,
        initial_indent=first,
        subsequent_indent=later,
        break_long_words=False,
        break_on_hyphens=False,
    )
    return [part for line in lines for part in _make_room(line, columns)]


def _make_room(line: str, columns: int) -> list[str]:
    """Give the last word of *line* a line of its own, if only its indent or label is in the way."""
    label, _, word = line.rpartition(_GAP)
    if not len(word) <= columns < len(line):
        return [line]
    return [label.rstrip(), word.rjust(columns)] if label.strip() else [word.rjust(columns)]


def lay_out(lines: Iterable[str], terminal: Terminal | None) -> Iterator[str]:
    """Yield *lines* with their control characters escaped, fitted to *terminal* if there is one."""
    if terminal is None:
        yield from map(printable, lines)
        return
    columns = max(terminal.columns, COLUMNS_MIN)
    for heads, group in groupby(lines, lambda line: line.heads if isinstance(line, Row) else ()):
        if heads:
            fitted = _fit_table([row for row in group if isinstance(row, Row)], columns)
        else:
            fitted = (part for line in group for part in _fit_line(line, columns))
        yield from map(_colour, fitted) if terminal.has_colour else map(str, fitted)


def _fit_line(line: str, columns: int) -> list[str]:
    text = printable(line)
    if isinstance(line, Verbatim):
        return [text]
    if text.startswith(PARSE_ERROR):
        text = f"error: {text.removeprefix(PARSE_ERROR)}"
    if len(text) <= columns:
        return [text]
    if text.startswith(("# ", "; ")):
        return wrap(text, columns, later=text[:2])
    if len(text) > _WRAPPED_CHARACTERS_MAX or _is_for_copying(text):
        return [text]
    return wrap(text, columns, later=text.removesuffix(text.lstrip())[:8] + _GAP)


def _is_for_copying(text: str) -> bool:
    if _MESSAGE.match(text):
        return False
    return bool(_RECORD.match(text) or (_COMMAND.match(text) and not _DESCRIPTION.match(text)))


def _colour(line: str) -> str:
    if isinstance(line, Heading):
        return f"\x1b[{_BOLD}m{line}\x1b[0m"
    match = _MESSAGE.match(line)
    return f"\x1b[{_STYLES[match[1]]}m{match[1]}\x1b[0m{line[match.end() :]}" if match else line


def _fit_table(rows: Sequence[Row], columns: int) -> Iterator[str]:
    """Yield *rows* with wrapped cells or, if that is not enough, with one line for each cell."""
    heads = rows[0].heads
    if all(len(printable(row)) <= columns for row in rows):
        yield from (Heading(row) if row.cells is heads else printable(row) for row in rows)
    elif widths := _widths(rows[:_ROWS_MEASURED], columns):
        for row in rows:
            cells = map(wrap, map(printable, row.cells), widths, strict=False)
            for parts in zip_longest(*cells, fillvalue=""):
                line = _GAP.join(map(str.ljust, parts, widths, strict=False)).rstrip()
                yield Heading(line) if row.cells is heads else line
    else:
        indent = max(map(len, heads)) + len(_GAP)
        for number, row in enumerate(row for row in rows if row.cells is not heads):
            yield from [""] * bool(number)
            for head, cell in zip(heads, row.cells, strict=True):
                yield from wrap(printable(cell), columns, head.ljust(indent), " " * indent)


def _widths(rows: Sequence[Row], columns: int) -> list[int] | None:
    """Return widths with which *rows* fit without a broken word, or None if there are none."""
    cells = list(zip(*(map(printable, row.cells) for row in rows), strict=True))
    wanted = [max(1, *map(len, column)) for column in cells]
    longest_words = (max(map(len, " ".join(column).split()), default=1) for column in cells)
    widths = [
        max(word, min(width, _CELL_COLUMNS_MIN))
        for word, width in zip(longest_words, wanted, strict=True)
    ]
    spare = columns - sum(widths) - len(_GAP) * (len(widths) - 1)
    for _ in range(spare):
        if narrow := [at for at, width in enumerate(widths) if width < wanted[at]]:
            widths[min(narrow, key=widths.__getitem__)] += 1
    return widths if spare >= 0 else None
