"""Make text safe for terminals and log files.

Names, records, file names and messages from other machines may contain escape sequences, which
would control the reader's terminal.
"""

import codecs
import contextlib
import io
import json
import os
import re
import sys
import textwrap
from collections.abc import Iterator, Sequence
from functools import cache
from typing import Final, TextIO

_UNSAFE: Final = "[\0-\x08\n-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]"
"""Control characters except the tab, characters that end a line or change its direction, and lone
surrogates. Most commands need neither pattern of this module, so `re` compiles them on demand."""

# Unicode reserves these noncharacters for a program's internal use.
_COPY_START: Final = "\ufdd0"
_COPY_END: Final = "\ufdd1"
_FIXED_SPACE: Final = "\ufdd2"
_TO_COPY: Final = f"{_COPY_START}([^{_COPY_START}{_COPY_END}]*){_COPY_END}"

_ASCII_PUNCTUATION: Final = {"…": "...", "→": "->", "–": "-", "—": "-", "·": "-", "µ": "u"}


@cache
def _escapes() -> dict[int, str]:
    """Return the table for `str.translate`.  It avoids a Python call per character, because an
    attacker may choose the text."""
    escapes = {
        **{number: f"\\x{number:02x}" for number in range(256)},
        **{
            number: f"\\u{number:04x}"
            for number in (*range(0x2028, 0x206A), *range(0xD800, 0xE000))
        },
        ord("\n"): r"\n",
        ord("\r"): r"\r",
    }
    return {number: text for number, text in escapes.items() if re.match(_UNSAFE, chr(number))}


def _as_escapes(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeEncodeError)
    return json.dumps(error.object[error.start : error.end])[1:-1], error.end


def _as_ascii(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeEncodeError)
    character = error.object[error.start]
    return _ASCII_PUNCTUATION.get(character) or json.dumps(character)[1:-1], error.start + 1


codecs.register_error("dns-node-json", _as_escapes)
codecs.register_error("dns-node-text", _as_ascii)


def tolerate_encoding(stream: TextIO, *, is_json: bool = False) -> None:
    r"""Make *stream* accept every character, whatever its encoding is.

    A character that the encoding lacks is written as ``\uXXXX``, which is also valid in JSON.
    Unless the output *is_json*, punctuation is replaced with its ASCII form instead.
    """
    if isinstance(stream, io.TextIOWrapper):
        stream.reconfigure(errors="dns-node-json" if is_json else "dns-node-text")


def printable(text: str) -> str:
    r"""Return *text* as one line, with control characters escaped (for example as ``\x1b``)."""
    is_safe = text.isprintable() or not re.search(_UNSAFE, text)
    return text if is_safe else text.translate(_escapes())


def printable_lines(text: str) -> str:
    """Like `printable`, but keep the line breaks."""
    return "\n".join(map(printable, text.split("\n")))


def fit_to_terminal(text: str, stream: TextIO, *, may_break_indented: bool = False) -> str:
    """Return *text* broken at spaces to the width of *stream*; unchanged if that is not a terminal.
    Indented lines, such as commands to copy, stay whole unless *may_break_indented*."""
    try:
        columns = os.get_terminal_size(stream.fileno()).columns
    except AttributeError, OSError, ValueError:  # A closed standard stream is None.
        return text
    wrapper = textwrap.TextWrapper(columns, break_long_words=False, break_on_hyphens=False)
    lines = text.split("\n")
    for number, line in enumerate(lines):
        indent = line.removesuffix(line.lstrip())
        if 0 < columns < len(line) and (may_break_indented or not indent):
            wrapper.subsequent_indent = f"{indent}  "
            lines[number] = wrapper.fill(line)
    return "\n".join(lines)


def say(text: object, stream: TextIO | None = None) -> None:
    """Print *text* to *stream* (default: standard output), escaped and flushed; raises OSError.

    A broken pipe, as with ``head``, is not an error: the rest of the output is dropped, and the
    exit status still reports the result of the command. Messages on standard error are fitted to
    its terminal.
    """
    lines = printable_lines(str(text))
    if stream is not None and stream is sys.stderr:
        lines = fit_to_terminal(without_copy_marks(lines), stream)
    with _ignoring_broken_pipe(stream or sys.stdout):
        print(lines, file=stream, flush=True)


def to_copy(text: str) -> str:
    """Mark *text*, a command or configuration in a report, so that `say_report` keeps it whole.
    A report that is shown in any other way must pass through `without_copy_marks`."""
    return f"{_COPY_START}{text}{_COPY_END}"


def without_copy_marks(text: str) -> str:
    """Return *text* without the marks of `to_copy`."""
    return re.sub(_TO_COPY, r"\1", text)


def say_report(text: str) -> None:
    """Like `say`, for sentences on standard output. On a terminal, all lines break at spaces,
    except in the parts that are marked with `to_copy`."""
    text = re.sub(_TO_COPY, lambda part: part[1].replace(" ", _FIXED_SPACE), printable_lines(text))
    say(fit_to_terminal(text, sys.stdout, may_break_indented=True).replace(_FIXED_SPACE, " "))


def flush_output() -> None:
    """Write the buffered part of standard output; errors are handled as in `say`."""
    with _ignoring_broken_pipe(sys.stdout):
        sys.stdout.flush()


@contextlib.contextmanager
def _ignoring_broken_pipe(stream: TextIO) -> Iterator[None]:
    try:
        yield
    except BrokenPipeError:
        # Text that stays in the buffer would raise again at the end of the process.
        with contextlib.suppress(OSError, ValueError), open(os.devnull, "wb") as nowhere:
            os.dup2(nowhere.fileno(), stream.fileno())


def first_few(items: Sequence[str], shown_max: int) -> str:
    """Return at most *shown_max* of the *items* as a list in words: ``a, b and 3 more``."""
    shown, more = ", ".join(items[:shown_max]), len(items) - shown_max
    return f"{shown} and {more:,} more" if more > 0 else shown


def counted(number: int, noun: str) -> str:
    """Return *number* with *noun* in the singular or plural, such as ``2 zones``."""
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"
