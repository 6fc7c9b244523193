"""The terminal in which a node was started."""

import contextlib
import errno
import os
import signal
import termios
from pathlib import Path
from typing import Any

from dns_node.diagnostics.logs import CONSOLE_VARIABLE

_LEAVE_EDITOR = b"\x1b[?2004l\x1b[?7h\x1b[?25h\r\n"
"""Turns bracketed paste off, and line wrapping and the cursor on."""
_LOSS_NAME = "terminal-closed"


class Terminal:
    """Standard input, if it is a terminal."""

    def __init__(self) -> None:
        self._state: list[Any] | None = None
        self._was_lost_during_start = False
        try:
            self._state = termios.tcgetattr(0)
        except termios.error as error:
            has_hangup = signal.SIGHUP in signal.sigpending()
            self._was_lost_during_start = has_hangup and error.args[0] == errno.EIO

    def route_logs(self, data_dir: str) -> None:
        """Have this process and its children send their log lines to the console, if they would
        otherwise be written across its prompt."""
        if self._state is not None and os.isatty(1) and os.path.sameopenfile(1, 2):
            os.environ[CONSOLE_VARIABLE] = os.path.abspath(f"{data_dir}/console-log.sock")

    def is_lost(self) -> bool:
        """Return whether the terminal's window was closed."""
        if self._state is None:
            return self._was_lost_during_start
        try:
            os.tcgetpgrp(0)
        except OSError:
            return True
        return False

    def record_loss(self, data_dir: str) -> None:
        """Leave a mark for the next start, because nobody can read the log of a closed window."""
        with contextlib.suppress(OSError):
            Path(data_dir, _LOSS_NAME).touch(exist_ok=False)

    def take_recorded_loss(self, data_dir: str) -> bool:
        """Remove the mark of `record_loss`; return whether there was one."""
        try:
            Path(data_dir, _LOSS_NAME).unlink()
        except OSError:
            return False
        return True

    def restore(self) -> None:
        """Restore the settings that the terminal had at the start.

        A node that was killed while a line was being edited leaves it without echo.
        """
        if self._state is not None and not self.is_lost():
            with contextlib.suppress(termios.error, OSError):
                if os.tcgetpgrp(0) == os.getpgrp():
                    was_editing = not termios.tcgetattr(0)[3] & termios.ISIG
                    termios.tcsetattr(0, termios.TCSANOW, self._state)
                    if was_editing and os.isatty(1):
                        os.write(1, _LEAVE_EDITOR)
