"""Prints a node's replies for ``ctl``: on a terminal, or into a file or a pipe."""

import os
import re
import sys
from typing import Any, Final, TextIO

from dns_node.diagnostics.printable import printable, say, tolerate_encoding
lazy from dns_node.service.actions.progress import ProgressLine

REPEATED_LINES_MAX: Final = 8
"""Number of lines of a failed reply that are repeated on standard error, besides the last one."""
_COLOUR: Final = re.compile(r"(\x1b\[[0-9;]*m)")


class Output:
    """Prints to *out* and *err*, which default to the standard streams.

    Scripts read refusals from standard output, so they stay there. If it is redirected, they are
    repeated on standard error.
    """

    def __init__(self, out: TextIO | None, err: TextIO | None, is_json: bool = False):
        self._out, self.err, self._is_json = out or sys.stdout, err or sys.stderr, is_json
        tolerate_encoding(self._out, is_json=is_json)
        self.is_terminal = self._out.isatty() and not is_json
        is_plain = os.environ.get("NO_COLOR") or os.environ.get("TERM") == "dumb"
        self._has_colour = self.is_terminal and not is_plain
        self._excerpt: list[str] = []
        self._progress: ProgressLine | None = None

    def format(self) -> dict[str, Any]:
        """Return the fields of a request that tell the node how to format its reply."""
        if not self.is_terminal:
            return {"output": "json" if self._is_json else "text"}
        columns = os.get_terminal_size(self._out.fileno()).columns or 80
        return {"output": "text", "terminal": {"columns": columns, "has_colour": self._has_colour}}

    def show(self, message: dict[str, Any]) -> None:
        """Print one *message* of the node: a line of the reply, a notice or a progress report."""
        if "progress" in message:
            self._progress = self._progress or ProgressLine(sys.stderr)
            self._progress.show(printable(str(message["progress"])))
            return
        self._clear_progress()
        text = str(message.get("text", ""))
        if message.get("stderr"):
            self.notify(text)
        elif self._has_colour:
            parts = _COLOUR.split(text)
            parts[::2] = map(printable, parts[::2])
            print("".join(parts), file=self._out, flush=True)
        else:
            say(text, self._out)
            if len(self._excerpt) > REPEATED_LINES_MAX:
                self._excerpt[REPEATED_LINES_MAX:] = ["…"]
            self._excerpt.append(text)

    def notify(self, text: str) -> None:
        """Print *text* on standard error, fitted to its terminal."""
        say(text, self.err)

    def end_reply(self, has_failed: bool) -> None:
        """Finish a reply, and repeat it on standard error if the user would miss the failure."""
        self._clear_progress()
        excerpt, self._excerpt = self._excerpt, []
        if has_failed and excerpt and self._is_redirected():
            say("\n".join(excerpt), self.err)

    def _is_redirected(self) -> bool:
        try:
            is_shared = os.path.sameopenfile(self._out.fileno(), self.err.fileno())
        except OSError, ValueError:  # A caller collects the output in memory.
            return False
        return not is_shared and not self._out.isatty()

    def _clear_progress(self) -> None:
        if self._progress is not None:
            self._progress.clear()
