"""What the measurements look like: lines and a table for people, JSON for machines, a progress bar
on a terminal."""

import statistics
import sys
import textwrap
from dataclasses import dataclass
from itertools import zip_longest
from typing import Any, TextIO

from propagation import Propagation
from query_load import LoadResult

COLUMNS = 80
_LABELS = {1: "first zone", 2: "second zone", 3: "each node"}


@dataclass(frozen=True)
class LoadTest:
    """Load test *number*: what it asks whom."""

    number: int
    node: str
    question: str
    result: LoadResult

    @property
    def label(self) -> str:
        """The printed name of the test."""
        return _LABELS[self.number]


def rate_line(result: LoadResult) -> str:
    """Return the line that has reported a rate since the first version."""
    return f"This test recorded a rate of {int(result.rate)} queries/sec."


def paragraph(text: str, indent: str = "") -> str:
    """Return *text* broken at spaces into lines of at most `COLUMNS`."""
    return textwrap.fill(
        text,
        COLUMNS,
        initial_indent=indent,
        subsequent_indent=indent * 2,
        break_long_words=False,
        break_on_hyphens=False,
    )


def table(rows: list[list[str]]) -> str:
    """Return *rows*, the first one the heading, in columns; those of numbers to the right. If the
    table would exceed `COLUMNS`, the cells of its widest column continue on the next line."""
    columns = list(zip(*rows, strict=True))
    widths = [max(map(len, column)) for column in columns]
    excess = sum(widths) + 2 * (len(widths) - 1) - COLUMNS
    widths[widths.index(max(widths))] -= max(0, excess)
    fields = []
    for (_, *cells), width in zip(columns, widths, strict=True):
        is_number = all(cell.replace(".", "", 1).isdigit() or cell == "-" for cell in cells)
        fields.append(f">{width}" if is_number else f"<{width}")
    lines = []
    for row in rows:
        folded = zip_longest(*map(textwrap.wrap, row, widths, strict=False), fillvalue="")
        lines.extend(
            "  ".join(map(format, parts, fields, strict=False)).rstrip() for parts in folded
        )
    return "\n".join(lines)


def load_table(tests: list[LoadTest]) -> str:
    """Return the table of all load tests."""
    rows = [["test", "node", "queries/s", "p50 ms", "p95 ms", "p99 ms", "lost", "other"]]
    for test in tests:
        result = test.result
        rows.append(
            [
                f"{test.number} {test.label}",
                test.node,
                str(int(result.rate)),
                *(f"{result.percentile_ms(percent):.2f}" for percent in (50, 95, 99)),
                str(result.lost),
                str(result.negative),
            ]
        )
    return table(rows)


def propagation_table(node: str, found: Propagation) -> str:
    """Return the table of the times to "acknowledged" and to "visible" on each other node."""
    rows = [["what", "node", "min ms", "median ms", "max ms", "missed"]]
    for what, where, times, missed in (
        ("ADD to acknowledged", node, found.acknowledged_ms, 0),
        *(
            ("acknowledged to visible", other, times, found.missed[other])
            for other, times in found.visible_ms.items()
        ),
    ):
        spread = [f"{value:.2f}" for value in _spread(times)] if times else ["-"] * 3
        rows.append([what, where, *spread, str(missed)])
    return table(rows)


def as_json(
    node: str, tests: list[LoadTest], found: Propagation | None, zone: str, left_out: dict[str, str]
) -> dict[str, Any]:
    """Return everything as one JSON object. *found* has the changes of *zone*, and *left_out* the
    reason for each part that was not measured."""
    return {
        "node": node,
        "left_out": left_out,
        "tests": [
            {
                "test": test.number,
                "label": test.label,
                "node": test.node,
                "question": test.question,
                "rate": round(test.result.rate, 1),
                "p50_ms": round(test.result.percentile_ms(50), 3),
                "p95_ms": round(test.result.percentile_ms(95), 3),
                "p99_ms": round(test.result.percentile_ms(99), 3),
                "answers": len(test.result.latencies_s),
                "lost": test.result.lost,
                "negative": test.result.negative,
            }
            for test in tests
        ],
        "propagation": found
        and {
            "node": node,
            "zone": zone,
            "rounds": len(found.acknowledged_ms),
            "acknowledged_ms": _spread_json(found.acknowledged_ms),
            "visible_ms": {
                other: {**_spread_json(times), "missed": found.missed[other]}
                for other, times in found.visible_ms.items()
            },
        },
    }


def _spread(times: list[float]) -> tuple[float, float, float]:
    return min(times), statistics.median(times), max(times)


def _spread_json(times: list[float]) -> dict[str, float | None]:
    spread = _spread(times) if times else (None, None, None)
    names = ("min", "median", "max")
    return {name: value and round(value, 3) for name, value in zip(names, spread, strict=True)}


class Progress:
    """A bar on one line of a terminal; nothing anywhere else."""

    WIDTH = 30

    def __init__(self, out: TextIO = sys.stderr):
        self._out = out
        self._is_shown = out.isatty()

    def show(self, label: str, share: float) -> None:
        """Draw the bar of *label* at *share* (0 to 1)."""
        if self._is_shown:
            filled = int(self.WIDTH * share)
            bar = "#" * filled + "." * (self.WIDTH - filled)
            line = f"[{bar}] {share:4.0%}  {label}"
            self._out.write(f"\r\x1b[K{line[: COLUMNS - 1]}")
            self._out.flush()

    def clear(self) -> None:
        """Take the bar away."""
        if self._is_shown:
            self._out.write("\r\x1b[K")
            self._out.flush()
