"""Reads script lines from a file, pipe or terminal, with any style of line ends.

``dns-node ctl`` uses this module, so it imports nothing heavy.
"""

import errno
import os
import re
import select
from collections import deque
from collections.abc import Callable
from typing import Final

from dns_node.interfaces.console.continued_lines import (
    WAITING_LINES_MAX,
    first_whole_lines,
    join_record,
)
from dns_node.system.world import World
lazy from dns_node.diagnostics.utf8 import NOT_TEXT, TextStream

READ_OCTETS: Final = 65_536
_LINE_END: Final = re.compile(r"\r\n?|\n")


def split_lines(text: str) -> list[str]:
    """Return the lines of *text*, which may end in LF, CR LF or CR."""
    return _LINE_END.split(text)


def has_input(descriptor: int, timeout_ms: int = 0) -> bool:
    """Return whether *descriptor* has input now, or gets some within *timeout_ms*."""
    return bool(poll_events(descriptor, timeout_ms))


def poll_events(descriptor: int, timeout_ms: int = 0) -> int:
    """Return the events of poll(2) for reading *descriptor*."""
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    return dict(poll.poll(timeout_ms)).get(descriptor, 0)


class ScriptDecoder:
    """Incrementally decodes octets into lines.

    Invalid UTF-8 becomes lone surrogates (PEP 383). A line longer than *characters_max* is
    truncated to *characters_max* + 1, so that it is still detected as too long.
    """

    def __init__(self, characters_max: int):
        self._characters_kept = characters_max + 1
        self._stream = TextStream()
        self._is_at_line_end = True
        self._unfinished = ""
        self._is_after_cr = False

    def feed(self, octets: bytes) -> list[str]:
        """Return the lines that *octets* complete; empty *octets* signal the end of the script.
        Raises UnicodeDecodeError for damaged UTF-16."""
        text = self._stream.decode(octets)
        self._is_at_line_end = not octets or octets.endswith((b"\r", b"\n"))
        if text:
            is_same_end = self._is_after_cr and text.startswith("\n")
            text, self._is_after_cr = text[is_same_end:], text.endswith("\r")
        first, *others = split_lines(text)
        lines = [line[: self._characters_kept] for line in (self._unfinished + first, *others)]
        self._unfinished = lines.pop() if octets or not lines[-1] else ""
        return lines

    def is_between_lines(self) -> bool:
        """Return whether a new decoder could go on from here."""
        return self._stream.is_utf_8 and self._is_at_line_end


class ScriptReader:
    """An iterator over the lines that arrive on *descriptor*; see `ScriptDecoder`. An OSError from
    *before_read* counts as a read error, and so does input that is not text."""

    def __init__(
        self,
        descriptor: int,
        characters_max: int,
        *,
        world: World,
        before_read: Callable[[], None] = lambda: None,
    ):
        self._descriptor, self._world, self._before_read = descriptor, world, before_read
        self._decoder = ScriptDecoder(characters_max)
        self._lines: deque[str] = deque()
        self._has_ended = False
        self._error: OSError | None = None

    def __iter__(self) -> ScriptReader:
        return self

    def __next__(self) -> str:
        """Return the next line. A read error raises OSError, and the unfinished line is not
        returned. A record in parentheses counts as one line."""
        first = self._read_line()
        if first is None:
            raise StopIteration
        line, *later = join_record(first, self._read_line)
        self._lines.extendleft(reversed(later))
        return line

    def waiting(self) -> list[str]:
        """Return the next lines that have already arrived, without consuming them."""
        # A terminal yields one line for each read.
        for _ in range(WAITING_LINES_MAX):
            lines = first_whole_lines(self._lines)
            is_full = len(lines) < len(self._lines)
            if is_full or self._has_ended or not has_input(self._descriptor):
                break
            self._read()
        return lines

    def skip(self, count: int) -> None:
        """Discard the first *count* of the `waiting` lines."""
        for _ in range(count):
            self._lines.popleft()

    def _read_line(self) -> str | None:
        while not self._lines:
            if self._error is not None:
                raise self._error
            if self._has_ended:
                return None
            self._world.await_input([self._descriptor], None)
            self._read()
        return self._lines.popleft()

    def _read(self) -> None:
        try:
            self._before_read()
            octets = os.read(self._descriptor, READ_OCTETS)
            self._has_ended = not octets
            for line in self._decoder.feed(octets):
                if "\0" in line[:2]:  # UTF-16 without a byte order mark
                    raise UnicodeError
                self._lines.append(line)
        except BlockingIOError:  # Another process has made the descriptor non-blocking.
            pass
        except OSError as error:
            self._error, self._has_ended = error, True
        except UnicodeError:
            self._error, self._has_ended = OSError(errno.EILSEQ, NOT_TEXT), True

    def is_empty(self) -> bool:
        """Return whether everything that was read has been consumed."""
        return not self._lines and self._decoder.is_between_lines()

    def is_idle(self) -> bool:
        """Return whether no further input is pending."""
        return not self._lines and not has_input(self._descriptor)
