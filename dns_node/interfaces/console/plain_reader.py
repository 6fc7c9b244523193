"""Reads typed lines without moving the cursor. The line editor extends this reader."""

import contextlib
import os
import sys
import termios
import tty
from collections import deque
from collections.abc import Callable, Sequence
from typing import Final

from dns_node.diagnostics.printable import counted, fit_to_terminal
from dns_node.interfaces.console.continued_lines import first_whole_lines, join_record
from dns_node.interfaces.console.history_file import append_history
from dns_node.interfaces.console.script_reader import has_input, split_lines
from dns_node.interfaces.console.tab_key import PASTE_GAP_MS
from dns_node.service.actions.progress import ProgressLine

DEFAULT_COLUMNS: Final = 80
CONTINUATION_PROMPT: Final = "(...)> "
_SIGNAL_POLL_MS: Final = 200
_YES: Final = ("y", "yes")
_NO: Final = ("", "n", "no")

Completer = Callable[[str], Sequence[str]]
"""Returns the replacements for the last word of an unfinished line."""


def terminal_columns(descriptor: int = 1) -> int:
    """Return the current width of the terminal at *descriptor*."""
    try:
        return os.get_terminal_size(descriptor).columns or DEFAULT_COLUMNS
    except OSError:
        return DEFAULT_COLUMNS


def is_background() -> bool:
    """Return whether the terminal on standard input currently belongs to another job."""
    try:
        return os.tcgetpgrp(0) != os.getpgrp()
    except OSError:
        return False


def _has_typed_ahead() -> bool:
    """Return whether the terminal has unread input, even an unfinished line. None is consumed."""
    try:
        mode = termios.tcgetattr(0)
        try:
            tty.setcbreak(0, termios.TCSANOW)
            return has_input(0, PASTE_GAP_MS)
        finally:
            termios.tcsetattr(0, termios.TCSANOW, mode)
    except termios.error:  # The window was closed.
        raise EOFError from None


def _read_terminal_line() -> str:
    """Return the next line. Raises EOFError if the input ends before the line does."""
    line = b""
    while not line.endswith(b"\n"):
        # A blocking read would miss a Ctrl-C that arrives just before it begins.
        if has_input(0, _SIGNAL_POLL_MS):
            if not (octet := os.read(0, 1)):
                raise EOFError
            line += octet
    return line.decode(errors="replace")


class LineReader:
    """Reads lines from a dumb terminal, or from one whose output is redirected. Ctrl-C remains a
    signal here. One thread reads; any thread may call `say`, `show_progress` and `close`."""

    def __init__(self, complete: Completer, history_file: str | None = None):
        self._complete = complete
        self._history_file = history_file
        self._pasted: deque[str] = deque()
        self._progress = ProgressLine(sys.stdout)
        self._prompt = ""

    def read(self, prompt: str) -> str:
        """Return the next line; pasted text is returned line by line. Raises EOFError for Ctrl-D,
        and KeyboardInterrupt for Ctrl-C on an empty line. A record in parentheses is one line."""
        self.poll_interrupt()
        first = self._read_line(prompt)
        try:
            line, *later = join_record(first, lambda: self._read_line(CONTINUATION_PROMPT))
        except KeyboardInterrupt:  # Discard the unfinished record.
            return ""
        self._pasted.extendleft(reversed(later))
        return line

    def waiting(self) -> list[str]:
        """Return the next lines of pasted text, without consuming them."""
        return first_whole_lines(self._pasted)

    def skip(self, count: int) -> None:
        """Discard the first *count* of the `waiting` lines."""
        for _ in range(count):
            self._pasted.popleft()

    def _read_line(self, prompt: str) -> str:
        if not self._pasted:
            text = self._read_text(prompt)
            if text.strip():
                append_history(self._history_file, text)
            self._pasted += split_lines(text)
        return self._pasted.popleft()

    def confirm(self, question: str) -> bool:
        """Ask *question*, and return whether the answer is yes. Raises as `read` does."""
        self._pasted.clear()
        return self._read_answer(f"{question} [y/N] ").strip().lower() in _YES

    def confirm_change(self) -> bool:
        """Ask whether to make the change that was just warned of. Earlier input is never the
        answer, and runs afterwards. Ctrl-C and Ctrl-D mean no, and skip the rest of a paste."""
        try:
            answer = self._read_new_answer("Do it anyway? [y/N] ")
        except EOFError, KeyboardInterrupt, OSError:
            self._skip_pasted()
            answer = ""
        if answer is None:
            self.notify("More input is waiting. To confirm this command, enter it by itself.")
        elif answer.strip().lower() in _YES:
            return True
        elif answer.strip().lower() not in _NO:
            self.notify("That answer counts as no. It was not run as a command.")
        self.notify("REFUSED without confirmation: nothing changed.")
        return False

    def _read_new_answer(self, prompt: str) -> str | None:
        """Return what is typed after *prompt* appears; None if earlier input is in the way. Such
        input may be meant for the shell, and can't be put back once it is read."""
        if _has_typed_ahead():
            return None
        try:
            self._write(prompt)
            return _read_terminal_line()
        except EOFError, KeyboardInterrupt:
            self._write("\n")
            raise

    def _skip_pasted(self, unread_lines: int = 0) -> None:
        if skipped := sum(map(bool, self._pasted)) + unread_lines:
            self._pasted.clear()
            self.notify(f"Skipped the last {counted(skipped, 'line')} of the pasted text.")

    def is_idle(self) -> bool:
        """Return whether no input is pending, so the user sees a reply before the next line."""
        return not self._pasted and not has_input(0)

    def poll_interrupt(self) -> bool:
        """Return whether Ctrl-C has arrived as a key since the last line was read."""
        return False

    def say(self, text: str) -> None:
        """Print *text*, which must be safe for a terminal, above the line being typed."""
        self._progress.clear()
        prompt = self._prompt
        self._write(f"\r\x1b[K{text}\n{prompt}" if prompt else f"{text}\n")

    def notify(self, text: str) -> None:
        """Like `say`, for a sentence that has to be fitted to the terminal."""
        self.say(fit_to_terminal(text, sys.stdout))

    def show_progress(self, text: str) -> None:
        """Replace the progress line with *text*; '' removes it."""
        self._progress.show(text)

    def close(self) -> None:
        """Stop showing the prompt."""
        self._prompt = ""

    def _read_text(self, prompt: str) -> str:
        self._prompt = prompt
        try:
            return input(prompt)
        finally:
            self._prompt = ""

    def _read_answer(self, prompt: str) -> str:
        self._write("\n")
        return self._read_text(prompt)

    def _write(self, text: str) -> None:
        with contextlib.suppress(OSError, ValueError):
            sys.stdout.write(text)
            sys.stdout.flush()
