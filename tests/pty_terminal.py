"""A program in a terminal of its own, as a person sees it."""

import contextlib
import fcntl
import os
import pty
import re
import select
import signal
import subprocess
import termios
import time
from collections.abc import Callable, Sequence
from pathlib import Path

import pyte


class PtyTerminal:
    """A program of its own session whose standard streams are a terminal."""

    def __init__(self, command: Sequence[str | Path], folder: Path, **environment: str):
        self.master, slave = pty.openpty()
        self.seen = ""
        self.screen = pyte.Screen(80, 60)
        self._stream = pyte.ByteStream(self.screen)
        termios.tcsetwinsize(slave, (self.screen.lines, self.screen.columns))

        def own_terminal() -> None:
            os.setsid()
            fcntl.ioctl(0, termios.TIOCSCTTY, 0)
            # A test run that was started with nohup or & ignores these, unlike a new window.
            for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):
                signal.signal(number, signal.SIG_DFL)

        self.popen = subprocess.Popen(
            command, cwd=folder, env={**os.environ, "TERM": "vt100", **environment},
            stdin=slave, stdout=slave, stderr=slave, preexec_fn=own_terminal,
        )  # fmt: skip
        os.close(slave)

    def type(self, text: str) -> None:
        """Press these keys."""
        os.write(self.master, text.encode())

    def complete(self, text: str, completed: str) -> None:
        """Type *text* and Tab, and wait until the line ends in *completed*, as a person does."""
        self.type(f"{text}\t")
        self.wait_until(lambda: self.rows[-1].endswith(completed))

    def paste(self, text: str) -> None:
        """Paste *text*, as terminals mark it."""
        self.type(f"\x1b[200~{text}\x1b[201~")

    def wait_for(self, text: str, deadline_s: float = 20.0) -> None:
        """Wait until *text* has been printed, in any colour, since the last call."""
        self.wait_until(lambda: text in self.seen, deadline_s)
        self.seen = self.seen.partition(text)[2]

    @property
    def rows(self) -> list[str]:
        """The rows of the screen, down to that of the cursor."""
        return [row.rstrip() for row in self.screen.display[: self.screen.cursor.y + 1]]

    def wait_for_line(self, text: str) -> None:
        """Wait until the row of the cursor shows exactly *text*."""
        self.wait_until(lambda: self.rows[-1] == text)

    def wait_until(self, is_reached: Callable[[], bool], deadline_s: float = 20.0) -> None:
        """Read the program's output until *is_reached* returns true."""
        end_s = time.monotonic() + deadline_s
        while not is_reached():
            left_s = end_s - time.monotonic()
            assert left_s > 0, "timeout; the screen shows:\n" + "\n".join(self.rows)
            if select.select([self.master], [], [], left_s)[0]:
                try:
                    octets = os.read(self.master, 4096)
                except OSError:  # EIO: everybody has closed it
                    end_s = 0
                    continue
                self.seen = re.sub(
                    r"\x1b\[[\d;]*m", "", self.seen + octets.decode(errors="replace")
                )
                self._stream.feed(octets)

    def press_until(self, key: str, text: str) -> None:
        """Press *key* each second until *text* is printed, at most 20 times."""
        for _ in range(20):
            self.type(key)
            with contextlib.suppress(AssertionError):
                return self.wait_for(text, 1.0)
        raise AssertionError(f"no {text!r} in:\n{self.seen}")

    def hang_up(self) -> None:
        """Close the window."""
        os.close(self.master)
        self.master = -1

    def close(self) -> None:
        """End the program, and close the window."""
        if self.popen.poll() is None:
            self.popen.kill()
        self.popen.wait(10)
        if self.master >= 0:
            self.hang_up()
