"""Turn the records of a master file into single lines, without comments and parentheses."""

import re
from collections.abc import Iterator

from dns_node.dns.zone.chunks import clear_in_steps, split_lines
from dns_node.dns.zone.reading_limits import RECORD_CHARACTERS_MAX
from dns_node.wire.names import ParseError

LINES_PER_RECORD_MAX = 4096
TOO_LONG = f"the record is longer than {RECORD_CHARACTERS_MAX} characters"

_SPECIAL = re.compile(r'[()";]')
_PART = re.compile(r'"(?:[^"\\]|\\.)*"|"|\\.|;.*|[()]')


class LineParseError(ParseError):
    """The error for a record with unbalanced quotes or parentheses.

    The fault is *offset* lines below the record's first line. *characters* is the amount of text
    that was read before it was found.
    """

    def __init__(self, what: str, offset: int = 0, characters: int = 0):
        super().__init__(what)
        self.offset, self.characters = offset, characters


class LogicalLines:
    """The records and directives in *text*, from line number *first* on.

    Within parentheses, line ends count as blanks (RFC 1035 section 5.1).  A LineParseError takes
    the place of a record that can't be delimited; reading continues after it.
    """

    def __init__(self, text: str, first: int = 1):
        self.lines = split_lines(text)
        self.at = first - 1
        """Number of lines read so far."""
        # Lines after an unclosed parenthesis are read again to report their own errors.
        self._rereading_left = RECORD_CHARACTERS_MAX + len(text)

    def __iter__(self) -> Iterator[tuple[int, str | LineParseError]]:
        """Yield (number of the first line, record on one line) for each record or directive."""
        while self.at < len(self.lines):
            line = self.lines[self.at]
            if len(line) > RECORD_CHARACTERS_MAX or _SPECIAL.search(line):
                yield from self.take()
                continue
            self.at += 1
            if line and not line.isspace():
                yield self.at, line
        clear_in_steps(self.lines)

    def take(self) -> list[tuple[int, str | LineParseError]]:
        """Consume the lines of the next record, and return the joined record or its errors, each
        with a line number."""
        first = self.lines[self.at]
        self.at += 1
        number = self.at
        found: list[tuple[int, str | LineParseError]] = []
        try:
            if len(first) > RECORD_CHARACTERS_MAX:
                raise LineParseError(TOO_LONG)
            joined, taken = _join(self.lines, number - 1)
        except LineParseError as error:
            found.append((number + error.offset, error))
            self._rereading_left -= error.characters
            if self._rereading_left < 0:
                what = "too many parentheses are not closed; the rest was not read"
                found.append((number, LineParseError(what)))
                self.at = len(self.lines)
            elif "(" in first:
                # The remaining lines of a broken record in parentheses are not records.
                self._resume()
            return found
        self.at += taken - 1
        if joined and not joined.isspace():
            found.append((number, joined))
        return found

    def _resume(self) -> None:
        """Go on to the next line that looks like the start of a record."""
        lines = self.lines
        while self.at < len(lines) and (not lines[self.at] or lines[self.at][0] in " \t)"):
            self.at += 1


def _join(lines: list[str], first: int) -> tuple[str, int]:
    """Return the record that starts at index *first*, and its number of lines."""
    parts: list[str] = []
    depth = length = 0
    for at in range(first, min(first + LINES_PER_RECORD_MAX, len(lines))):
        length += len(lines[at])
        try:
            line, depth = _strip(lines[at], depth)
        except LineParseError as error:
            raise LineParseError(str(error), at - first, length) from None
        parts.append(line)
        if length > RECORD_CHARACTERS_MAX:
            raise LineParseError(TOO_LONG, at - first, length)
        if not depth:
            return " ".join(parts), at - first + 1
    raise LineParseError("a parenthesis is opened here and never closed", 0, length)


def _strip(line: str, depth: int) -> tuple[str, int]:
    """Return *line* without comment and parentheses, and the number of parentheses that are still
    open."""
    kept: list[str] = []
    end = 0
    for match in _PART.finditer(line):
        part = match[0]
        kept.append(line[end : match.start()])
        end = match.end()
        if part == '"':
            raise LineParseError("a quote is not closed on its line")
        if part == "(":
            depth += 1
        elif part == ")":
            depth -= 1
            if depth < 0:
                raise LineParseError("a parenthesis is closed that was not opened")
        if part[0] not in "();":
            kept.append(part)
        elif match.start():
            # A leading space would make the line inherit the previous owner.
            kept.append(" ")
    kept.append(line[end:])
    return "".join(kept), depth
