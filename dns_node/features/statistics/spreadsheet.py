"""CSV (RFC 4180) whose cells a spreadsheet shows as text, never as formulas."""

import csv
import io
import re
from collections.abc import Iterable
from typing import Final

# In many locales a semicolon starts a new cell, even within quotes.
_FORMULA: Final = re.compile(r"""(?:^|(?<=;))(?=[\s"]*[-=+@\uff0b\uff0d\uff1d\uff20])""")


def compose_csv(rows: Iterable[Iterable[object]]) -> bytes:
    """Return *rows* as CSV in UTF-8. None is an empty cell. Text that could be read as a formula
    gets an apostrophe in front."""
    out = io.StringIO()
    csv.writer(out).writerows(map(_cell, row) for row in rows)
    return out.getvalue().encode()


def printable(text: str) -> str:
    """Return *text* with a space in place of each control character."""
    return text if text.isprintable() else "".join(c if c.isprintable() else " " for c in text)


def _cell(value: object) -> object:
    if isinstance(value, list):
        value = ", ".join(value)
    return _FORMULA.sub("'", printable(value)) if isinstance(value, str) else value
