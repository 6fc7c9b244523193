"""CSV (RFC 4180) whose cells a spreadsheet shows as text, never as formulas."""

import csv
import io
import re
from collections.abc import Iterable
from functools import cache
from typing import Final

# In many locales a semicolon starts a new cell, even within quotes.
_FORMULA: Final = re.compile(r"""(?:^|(?<=;))(?=[\s"]*[-=+@\uff0b\uff0d\uff1d\uff20])""")


def compose_csv(rows: Iterable[Iterable[object]]) -> bytes:
    """Return *rows* as CSV in UTF-8. None is an empty cell. Text that could be read as a formula
    gets an apostrophe in front."""
    out, escape = io.StringIO(), cache(_escape)  # Most texts occur in many rows.
    csv.writer(out).writerows(
        [escape(cell) if isinstance(cell, str) else cell for cell in row] for row in rows
    )
    return out.getvalue().encode()


def printable(text: str) -> str:
    """Return *text* with a space in place of each control character."""
    return text if text.isprintable() else "".join(c if c.isprintable() else " " for c in text)


def _escape(text: str) -> str:
    return _FORMULA.sub("'", printable(text))
