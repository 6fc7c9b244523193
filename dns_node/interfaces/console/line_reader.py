"""Reads typed lines from any terminal. `open_reader` chooses the line editor where it can work.

This module does not import prompt_toolkit, so programs without a terminal never load it.
"""

import io
import os
import sys
from typing import Final

from dns_node.interfaces.console.plain_reader import Completer, LineReader, terminal_columns
lazy from dns_node.interfaces.console.line_editor import LineEditor

__all__ = [
    "STILL_RUNNING",
    "Completer",
    "LineReader",
    "can_edit",
    "has_colour",
    "open_reader",
    "prompt_for",
    "terminal_columns",
]

STILL_RUNNING: Final = "The command is still running, and can't be cancelled."


def can_edit() -> bool:
    """Return whether standard input and output are a terminal that can move its cursor."""
    return os.isatty(0) and os.isatty(1) and not _is_dumb()


def has_colour() -> bool:
    """Return whether output to a terminal may be coloured."""
    return not os.environ.get("NO_COLOR") and not _is_dumb()


def _is_dumb() -> bool:
    return os.environ.get("TERM", "").lower() in ("dumb", "unknown")


def prompt_for(name: str, *, is_in_transaction: bool, has_failed: bool = False) -> str:
    """Return the prompt of the program *name*. *has_failed* refers to the transaction."""
    if is_in_transaction and has_failed:
        return f"{name} (failed transaction)> "
    return f"{name} (transaction)> " if is_in_transaction else f"{name}> "


def open_reader(
    complete: Completer, history_file: str | None = None, *, keeps_keyboard: bool = False
) -> LineReader:
    """Return the best reader for the terminal on standard input; the caller must close it.

    With *keeps_keyboard*, the line editor keeps Ctrl-C from becoming a signal between lines too.
    """
    if can_edit():
        return LineEditor(complete, history_file, keeps_keyboard=keeps_keyboard)
    if isinstance(sys.stdin, io.TextIOWrapper):
        sys.stdin.reconfigure(errors="surrogateescape")  # Survive invalid UTF-8.
    return LineReader(complete, history_file)
