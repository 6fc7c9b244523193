"""Tells the nodes of ``scripts/cluster``, which write to pipes, about the terminal behind them."""

import os
from contextlib import suppress
from typing import Final

from dns_node.interfaces.console.line_reader import terminal_columns

_VARIABLE: Final = "_DNS_NODE_SHARED_TERMINAL"
PROGRESS_MARK: Final = "\x1e"
"""Begins an output line that replaces the progress line. Replies never contain this character."""
ASK_MARK: Final = "\x05"
"""Begins an input line that the user can be asked to confirm. One of the next two lines follows
its reply. If the user agrees, the input line is sent again without the mark."""
NEEDS_CONFIRMATION: Final = f"{ASK_MARK}?"
ANSWERED: Final = f"{ASK_MARK}."


def share_terminal(label_columns: int, *, is_interactive: bool) -> dict[str, str]:
    """Return the environment variables for a node whose lines this process prints after a label."""
    if is_interactive:
        with suppress(OSError):
            return {_VARIABLE: f"{label_columns}:{os.ttyname(1)}"}
    return {_VARIABLE: ""}


def is_run_by_cluster_script() -> bool:
    """Return whether ``scripts/cluster`` has started this node, with or without a terminal."""
    return _VARIABLE in os.environ


def shared_columns() -> int | None:
    """Return the width that is left for this node's lines; None if it shares no terminal."""
    label_columns, _, path = os.environ.get(_VARIABLE, "").partition(":")
    if not path:
        return None
    try:
        descriptor = os.open(path, os.O_WRONLY | os.O_NOCTTY)
    except OSError:
        return None
    try:
        return max(1, terminal_columns(descriptor) - int(label_columns))
    finally:
        os.close(descriptor)
