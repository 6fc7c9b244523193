"""Fits replies to a terminal, and colours them. Data, such as records and tokens, is never
wrapped, so that it can be copied."""

import re
import textwrap
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby, zip_longest
from typing import Final

from dns_node.diagnostics.printable import printable
from dns_node.service.actions.replies import PARSE_ERROR
from dns_node.service.actions.tables import Row

COLUMNS_MIN: Final = 40
_ROWS_MEASURED: Final = 2000
_CELL_COLUMNS_MIN: Final = 16
"""A column is not made narrower than this, because one word per line is hard to read."""
_GAP: Final = "  "
_BOLD, _RED, _GREEN, _YELLOW = "1", "1;31", "32", "33"
_STYLES: Final = {
    "OK": _GREEN,
    "REFUSED": _RED,
    "ERROR": _RED,
    PARSE_ERROR.strip(): _RED,
    "UNKNOWN": _YELLOW,
    "warning:": _YELLOW,
    "advice:": _BOLD,
    "note:": _BOLD,
}
_MESSAGE: Final = re.compile(rf"({'|'.join(_STYLES)})(?= |$)")
_SENTENCE: Final = re.compile(r"(?:[a-z]+[,;:]? ){4}")
_DATA: Final = re.compile(r"\s*(?:[-+$;] |[A-Z]+:? |\S+\s+\d+\s+[A-Z])|.*(?:[{\t]| --[a-z])")
"""Matches records, commands and JSON, which may contain sentences."""


@dataclass(frozen=True, slots=True)
class Terminal:
    """The terminal on which replies are shown."""

    columns: int
    has_colour: bool


class Heading(str):
    """A line that is shown in bold."""


def wrap(text: str, columns: int, first: str = "", later: str = "") -> list[str]:
    """Break *text* at spaces. The lines begin with *first* and *later*."""
    return textwrap.wrap(
        text,
        columns,
        initial_indent=first,
        subsequent_indent=later,
        break_long_words=False,
        break_on_hyphens=False,
    )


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
    if len(text) > columns and _MESSAGE.match(text):
        return wrap(text, columns, later=_GAP)
    if len(text) > columns and text.startswith("# "):
        return wrap(text, columns, later="# ")
    if len(text) > columns and _SENTENCE.search(text) and not _DATA.match(text):
        return wrap(text, columns, later=text.removesuffix(text.lstrip())[:8] + _GAP)
    return [text]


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
            cells = map(wrap, map(printable, row.cells), widths)
            for parts in zip_longest(*cells, fillvalue=""):
                line = _GAP.join(map(str.ljust, parts, widths)).rstrip()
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
