"""Tables in console replies."""

from collections.abc import Iterator, Sequence
from itertools import chain


class Row(str):
    """A line of a table. It keeps its *cells*, so that the table can be fitted to a terminal."""

    heads: tuple[str, ...]
    cells: tuple[str, ...]

    def __new__(cls, heads: tuple[str, ...], cells: tuple[str, ...], widths: Sequence[int]) -> Row:
        padded = (cell.ljust(width) for cell, width in zip(cells, widths, strict=True))
        row = super().__new__(cls, "  ".join(padded).rstrip())
        row.heads, row.cells = heads, cells
        return row


def table(
    heads: tuple[str, ...], rows: Sequence[tuple[str, ...]], widths: Sequence[int] = ()
) -> Iterator[str]:
    """Yield *heads* and *rows* as aligned columns, without trailing padding. Pass *widths* for
    large tables, where computing them is slow."""
    widths = widths or [max(len(row[i]) for row in [heads, *rows]) for i in range(len(heads))]
    return (Row(heads, row, widths) for row in chain([heads], rows))
