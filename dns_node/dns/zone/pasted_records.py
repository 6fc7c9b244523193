"""Parsing of pasted records: zone file lines, table rows, or a mix of both.

Names and data are parsed as in a form (`entered_names`, `entered_values`), so each line is
interpreted independently.  The only exceptions are header rows, directives and omitted owners.
"""

import re
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from dns_node.dns.zone.comment_lines import read_comments
from dns_node.dns.zone.contents import PROBLEMS_MAX, ZERO_OCTET, ZoneBuilder
from dns_node.dns.zone.entered_names import Context, read_owner, read_ttl
from dns_node.dns.zone.entered_values import TEXT_TYPES, read_value
from dns_node.dns.zone.foreign_names import ForeignNames, check_stated_zone
from dns_node.dns.zone.leniency import without_age
from dns_node.dns.zone.logical_lines import TOO_LONG, LineParseError, LogicalLines
from dns_node.dns.zone.master_file import MasterFileReader
from dns_node.dns.zone.reading_limits import RECORD_CHARACTERS_MAX, ReadBudget
from dns_node.dns.zone.record_line import INTERNET, parse_fields, split_field
from dns_node.dns.zone.table_rows import (
    Header,
    Row,
    guess_address_row,
    guess_row,
    guess_spaced_row,
    is_address_header,
    join_row,
    read_header,
    read_row,
)
from dns_node.dns.zone.zone_name import ZoneNaming
from dns_node.wire.display import display_name
from dns_node.wire.names import ParseError
from dns_node.wire.rdata import check_data_type, type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CAA, RRSIG
from dns_node.wire.spelling import fold_rdata

_IGNORED_LINE: Final = re.compile(r"[\s,;|:+=-]*+|sep=.|```\w*")
"""Empty rows, rules, and the marks that spreadsheets and Markdown put around a table."""
_COMMENT: Final = re.compile(r"\s*(?:#|//|;(?![A-Z]+;))")
"""Matches a comment line, but not a semicolon-separated row whose name cell is empty."""
_ZONE_FILE_TEXT: Final = re.compile(r'(?:\(\s*+)?"|\(\s*+(?:;|$)|\\#')


@dataclass(slots=True)
class PastedRRset:
    """The records of one type at one name, which begin in *line*.  *rdatas* maps their canonical
    form to their original letter case."""

    owner: bytes
    rrtype: int
    line: int
    ttl_s: int | None = None
    rdatas: dict[bytes, bytes] = field(default_factory=dict)
    comment: str = ""
    lines: list[int] = field(default_factory=list)


@dataclass(slots=True)
class Pasted:
    """The parsed RRsets, and the *problems* and *warnings* with their line numbers. *foreign*
    can tell which of the RRsets belong to other zones."""

    foreign: ForeignNames
    rrsets: dict[tuple[WireName, int], PastedRRset] = field(default_factory=dict)
    problems: list[tuple[int, str]] = field(default_factory=list)
    warnings: list[tuple[int, str]] = field(default_factory=list)
    lines: list[str] = field(default_factory=list)
    spans: dict[int, range] = field(default_factory=dict)
    """The numbers of all lines of each record, by the number of its first line."""
    owner_lines: dict[int, int] = field(default_factory=dict)
    """The line that states the owner, for each indented line."""

    def unfinished_text(self) -> str:
        """Return the text without the records that have no problem. Header rows and directives
        stay, and so does a record whose owner a refused line inherits."""
        kept = {number for number, _ in self.problems}
        kept |= {self.owner_lines[number] for number in kept & self.owner_lines.keys()}
        done = {n for first, span in self.spans.items() if first not in kept for n in span}
        left = (line for n, line in enumerate(self.lines, 1) if n not in done and line.strip())
        return "\n".join(left) if self.problems else ""


def read_pasted(text: str, zone: WireName, allowance: ReadBudget) -> Pasted:
    """Parse the pasted *text* as records of *zone*.

    Each line that is neither empty nor a comment results in records, a problem or a warning. Raises
    TooLongError if the text exceeds the resource limits in *allowance*.
    """
    reader = PasteReader(zone, allowance)
    reader.read_all(text)
    return reader.found


class PasteReader(MasterFileReader):
    """Parses records with the rules of forms, and directives with those of master files."""

    def __init__(self, zone: WireName, allowance: ReadBudget):
        naming = ZoneNaming("", "", zone, lambda zone: False)
        super().__init__(ZoneBuilder(), (None, None), naming, allowance, keeps_lua=False)
        self.draft.start_file("")
        self.found = Pasted(ForeignNames(zone))
        self.zone = zone
        self._header: Header | None = None
        self._warned: set[str] = set()
        self._owner_line = self._row_line = 0
        self._stated_zone = ""

    def read_all(self, text: str) -> None:
        """Read *text* into `found`; see `read_pasted`."""
        text = re.sub(r"\r\n?|[\u2028\u2029]", "\n", text)
        lines = LogicalLines(text)
        self.found.lines = lines.lines
        while lines.at < len(lines.lines) and len(self.found.problems) < PROBLEMS_MAX:
            number = lines.at + 1
            if lines.lines[lines.at][:1].isspace():
                self.found.owner_lines[number] = self._owner_line
            try:
                self.read_next(lines)
            except ParseError as error:
                self.refuse(number, lines.lines[number - 1], str(error))
            lines.at = max(lines.at, number)
            if number == self._row_line:
                self.found.spans[number] = range(number, lines.at + 1)
        if lines.at < len(lines.lines):
            self.found.owner_lines[lines.at + 1] = self._owner_line
            self.found.problems.append((lines.at + 1, "too many problems; the rest was not read"))
        for key, comment in read_comments(text, self.zone).items():
            if key in self.found.rrsets:
                self.found.rrsets[key].comment = comment

    def warn(self, number: int, text: str) -> None:
        """Record a warning about the line *number*, unless an earlier line has the same one."""
        if text not in self._warned:
            self._warned.add(text)
            self.found.warnings.append((number, text))

    def refuse(self, number: int, line: str, reason: str) -> None:
        """Record a problem.  If the owner of *line* was not parsed, following lines can't inherit
        it."""
        self.found.problems.append((number, reason))
        if self._owner_line != number and line[0] not in " \t$":
            self.state.owner = b""

    def read_next(self, lines: LogicalLines) -> None:
        """Read the next line, and those that parentheses join to it; raises ParseError."""
        line, number = lines.lines[lines.at], lines.at + 1
        warn = partial(self.warn, number)
        if _IGNORED_LINE.fullmatch(line):
            return
        self.allowance.take_record(len(line))
        if len(line) > RECORD_CHARACTERS_MAX or "\0" in line:
            raise ParseError(ZERO_OCTET if "\0" in line else TOO_LONG)
        is_comment = _COMMENT.match(line) is not None
        if is_comment and (line[0] != ";" or not self._header or self._header.delimiter != ";"):
            return
        if not is_comment and (header := read_header(line)):
            self._header, self._stated_zone = header if header.is_complete else None, ""
            if not header.is_complete:
                warn("This is taken as a header row; the columns below it are guessed.")
            elif header.unknown:
                warn(f"These columns are left out: {', '.join(header.unknown)}.")
        elif row := self._take_row(lines, number):
            self.add_row(row, number, is_zone_file=False)
        elif is_comment:
            return
        elif line.lstrip().startswith("$"):
            self.directive(self._take(lines, number).lstrip(), number)
        elif is_address_header(line):
            self._header = None
            warn("This is taken as a header row.")
        elif row := guess_address_row(line, warn):
            self.add_row(row, number, is_zone_file=False)
        elif row := guess_row(line, warn):
            if row.name is None and (self.state.owner or self.zone) != self.zone:
                warn("A row without a name gets the name above it. For the zone itself, write @.")
            self.add_row(row, number, is_zone_file=row.name is None or line.startswith(row.name))
        else:
            self.record(line if _has_bare_text(line) else self._take(lines, number), number)

    def _take_row(self, lines: LogicalLines, number: int) -> Row | None:
        """Return the next row of a table with a header, or None if the next line is not one."""
        if self._header is None:
            return None
        text = join_row(lines.lines, number - 1, self._header)
        if "\0" in text:
            raise ParseError(ZERO_OCTET)
        lines.at = number + text.count("\n")  # A refused row is skipped as a whole.
        row = read_row(text, self._header, partial(self.warn, number))
        if row is None:
            lines.at = number - 1
        return row

    def _take(self, lines: LogicalLines, number: int) -> str:
        """Return the next record or directive of a zone file, without its comments."""
        first = lines.lines[lines.at]
        taken = lines.take()
        if not taken:
            raise ParseError("there is nothing between the parentheses")
        if isinstance(line := taken[0][1], LineParseError):
            lines.at = number  # The lines below get messages of their own.
            raise line
        if first.count(";") > line.count(";"):
            self.warn(number, "Comments after a semicolon are left out.")
        return line

    def record(self, line: str, place: int) -> None:
        """Read one line of a zone file; raises ParseError."""
        try:
            row = _split_line(line)
        except ParseError:
            spaced = guess_spaced_row(line, partial(self.warn, place))
            if spaced is None:
                raise
            row = spaced
        if row.rrtype in TEXT_TYPES and '"' not in row.value and re.search(r"\s;", row.value):
            self.warn(place, "The semicolon is taken as a part of the text, not as a comment.")
        self.add_row(row, place, is_zone_file=True)

    def add_row(self, row: Row, number: int, *, is_zone_file: bool) -> None:
        """Add the record in *row*, from the line *number*; raises ParseError."""
        state, warn, self._row_line = self.state, partial(self.warn, number), number
        context = Context(self.zone, state.origin or self.zone, warn, is_zone_file)
        if not is_zone_file:  # A spreadsheet may name the zone only in its first row.
            self._stated_zone = row.zone or self._stated_zone
            check_stated_zone(self._stated_zone, self.zone)
        if row.name is not None or state.owner is None:
            state.owner, self._owner_line = b"", number
            state.owner = read_owner(row.name or "", context)
            self.found.foreign.note_spelling(row.name or "", state.owner, context.origin)
        if not state.owner:
            raise ParseError("the line inherits an owner name that was refused")
        if row.rrtype == RRSIG:
            warn("RRSIG records are left out: signatures come from signing the zone.")
            return
        if row.is_summary:
            warn("The SOA record is left out: the table has only a part of it.")
            return
        check_data_type(row.rrtype)
        ttl_s = read_ttl(row.ttl) if row.ttl else state.default_ttl_s
        rdata = read_value(row.rrtype, row.value, context)
        if ttl_s == 1:
            warn('The TTL 1 is one second here. If it stands for "automatic", write auto.')
        new = PastedRRset(state.owner, row.rrtype, number)
        rrset = self.found.rrsets.setdefault((state.owner.lower(), row.rrtype), new)
        rrset.lines.append(number)
        rrset.rdatas.setdefault(fold_rdata(row.rrtype, rdata), rdata)
        if row.comment not in rrset.comment:
            rrset.comment = f"{rrset.comment}\n{row.comment}".strip()
        if rrset.ttl_s is None:
            rrset.ttl_s = ttl_s
        elif ttl_s not in (None, rrset.ttl_s):
            what = f"{display_name(rrset.owner)} {type_text(row.rrtype)}"
            warn(f"All records of {what} get the first TTL, {rrset.ttl_s} (RFC 2181 section 5.2).")


def _split_line(line: str) -> Row:
    """Return the parts of ``[name] [ttl] [IN] TYPE data``; raises ParseError."""
    first, rest = split_field(line)
    if first in INTERNET:
        return _split_fields(None, line)
    if not line[0].isspace():
        return _split_fields(first, rest)
    if not first[:1].isdigit() and not first.isupper():
        # Lines that were copied from a message or a web page are often indented as a whole.
        try:
            if (row := _split_fields(None, rest)).value:
                return replace(row, name=first)
        except ParseError:
            pass
    return _split_fields(None, line)


def _split_fields(name: str | None, fields: str) -> Row:
    ttl_s, rrtype, data = parse_fields(without_age(fields)[0])
    return Row(name, rrtype, data, "" if ttl_s is None else str(ttl_s))


def _has_bare_text(line: str) -> bool:
    """Return whether *line* ends with a text without quotes, whose semicolons are not comments."""
    try:
        row = _split_line(line)
    except ParseError:
        words = line.split()
        return words[0] == "TXT"
    if row.rrtype == CAA:
        return '"' not in line and "(" not in line and not re.search(r"\s;", line)
    return row.rrtype in TEXT_TYPES and not _ZONE_FILE_TEXT.match(row.value)
