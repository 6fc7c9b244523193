"""Shows the progress of a long-running console command on a terminal."""

import contextlib
from collections.abc import Callable
from typing import Final, TextIO

SHOWN_EVERY_S: Final = 1.0


class Progress:
    """Progress of work that starts now: *done* units out of *total*, which is None if unknown.
    *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float]):
        self._seconds, self.began_s = seconds, seconds()
        self.done = 0
        self.total: int | None = None

    def note(self, done: int, total: int | None = None) -> None:
        """Update the progress."""
        self.done, self.total = done, total

    def describe(self) -> str:
        """Return the elapsed time and the percentage done, as text."""
        share = f", {self.done * 100 // self.total} % done" if self.total else ""
        return f"working for {self._seconds() - self.began_s:.0f} s{share} …"


class ProgressLine:
    """A progress line that is redrawn in place on a terminal. Files and pipes get no output."""

    def __init__(self, stream: TextIO):
        self._stream, self._is_shown = stream, False

    def show(self, text: str) -> None:
        """Replace the progress line with *text*; '' erases it."""
        if not text:
            self.clear()
        elif self._stream.isatty():
            self._is_shown = True
            self._write(f"\r{text}\x1b[K")

    def clear(self) -> None:
        """Erase the progress line, before printing other output."""
        if self._is_shown:
            self._is_shown = False
            self._write("\r\x1b[K")

    def _write(self, text: str) -> None:
        with contextlib.suppress(OSError, ValueError):
            self._stream.write(text)
            self._stream.flush()
