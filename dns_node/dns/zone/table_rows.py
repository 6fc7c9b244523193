"""Parsing of records from table rows, as copied from spreadsheets and DNS providers' web pages.

A header row names the columns.  Without one, each row is parsed on its own: the type cell comes
first or follows the name, and the other cells are recognized by their form.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from dns_node.dns.zone.entered_names import Warn, is_entered_ttl, trim
from dns_node.dns.zone.entered_values import FIELDS, TEXT_TYPES, is_quoted_text, split_words
from dns_node.dns.zone.reading_limits import RECORD_CHARACTERS_MAX
from dns_node.wire.names import ParseError
from dns_node.wire.rdata import parse_type
from dns_node.wire.rrtypes import AAAA, CAA, MX, SOA, SRV, TXT, TYPES, A

_SPACES: Final = "  "
"""The pseudo-delimiter for cells that are separated by two or more spaces."""
_DELIMITERS: Final = ("\t", ",", ";", "|")
_CSV_QUOTED: Final = re.compile(r'"((?:[^"]|"")*+)"')
_DOUBLED_QUOTE: Final = re.compile(r'^"""|"""$|\s""\S')
_CELLS: Final = {
    each: re.compile(rf'\s*+"(?:[^"]|"")*+"\s*+(?=[{each}]|$)|(?:"(?:[^"\\]|\\.)*+"?|[^{each}])*+')
    for each in ",;|"
}
_INSIDE_QUOTES: Final = re.compile(r'(?:[^"]|"")*+')
_ROW_LINES_MAX: Final = 50
_OPEN_STRINGS: Final = re.compile(r'\(\s*+(?:[";]|$)')
_TAG: Final = re.compile(r"\s*(?:[\w-]+=|mailto:)")
"""Matches the continuation of a DMARC or DKIM text after a semicolon or comma."""
_TRAILING_PRIORITY: Final = re.compile(r"(\S++) \(Priority: (\d+)\)")
_TYPE: Final = re.compile(r"([A-Za-z][A-Za-z0-9]{0,9})(?:[ -][Rr]ecord)?")
_WINDOWS_TYPE: Final = re.compile(r"[A-Z][\w -]{2,40} \(([A-Z]{1,10})\)")
_WINDOWS_APEX: Final = re.compile(r"\(\w+(?: [\w']+)+\)")
_WINDOWS_NUMBER: Final = re.compile(r"\[(\d+)\] *")
"""Windows DNS Manager writes ``Host (A)``, ``(same as parent folder)`` and ``[10] mail``."""
_ADDRESS: Final = re.compile(r"\d+(?:\.\d+){2,}|[0-9a-f]*:[0-9a-f]*:[0-9a-f.:]*", re.IGNORECASE)
"""Also matches mistyped addresses, so that these get a message about the address."""
_TYPE_NAMES: Final = frozenset(known.name for known in TYPES.values())

_TITLES: Final = {
    "name": "name,host,hostname,host name,record name,host record,subdomain,owner,label,fqdn",
    "type": "type,record type,rr type,rrtype,typ",
    "value": "value,values,content,data,rdata,record data,record value,target,points to,answer,"
    "destination,address,ip,ip address,value route traffic to,wert,ziel,daten",
    "ttl": "ttl,ttl s,ttl sec,ttl seconds,time to live",
    "priority": "priority,prio,preference,pref,mx priority,mx pref",
    "weight": "weight",
    "port": "port",
    "comment": "comment,comments,note,notes,description",
    "status": "status,state",
    "disabled": "disabled",
    "service": "service",
    "protocol": "protocol,proto",
    "class": "class",
    "zone": "zone,zone name,zonename,dns zone,hosted zone,domain,domain name,domainname,origin",
    "timestamp": "timestamp,zeitstempel",
}
_COLUMNS: Final = {title: key for key, titles in _TITLES.items() for title in titles.split(",")}
_NO_VALUE: Final[tuple[str, ...]] = ("", "-", "--", "\u2013", "\u2014", "n/a")
_PAGE_WORDS: Final = (*_NO_VALUE, "dns only", "edit", "delete", "active")
"""Cells to ignore: placeholders and button labels that are copied along with a web page's table."""
_LIKELY_TTL_S_MIN: Final = 300


@dataclass(frozen=True, slots=True)
class Row:
    """The unparsed fields of one record.  If *name* is None, the previous row's name applies."""

    name: str | None
    rrtype: int
    value: str
    ttl: str = ""
    comment: str = ""
    zone: str = ""
    is_summary: bool = False
    """Whether the row shows only a part of the record's data."""


@dataclass(frozen=True, slots=True)
class Header:
    """A header row: the meaning of each column ('' if it is unknown), and the *unknown* titles."""

    delimiter: str
    columns: tuple[str, ...]
    unknown: tuple[str, ...]

    @property
    def is_complete(self) -> bool:
        """Whether it names all columns that a record needs."""
        return {"name", "type", "value"} <= set(self.columns)


def _split(line: str, delimiter: str) -> list[str]:
    """Return the cells of *line* as they are written.  Unlike the `csv` module, this keeps a cell
    with several strings, such as ``"a" "b"``, intact."""
    if delimiter == "\t":
        return line.split("\t")
    if delimiter == _SPACES:
        return re.split(r" {2,}", line.strip())
    if delimiter == "|":
        line = line.strip().removeprefix("|").removesuffix("|")
    cells, at = [], 0
    while at <= len(line) and (cell := _CELLS[delimiter].match(line, at)):
        cells.append(cell[0])
        at = cell.end() + 1
    return cells


def _unquote(cell: str) -> str:
    cell = trim(cell)
    quoted = _CSV_QUOTED.fullmatch(cell)
    return quoted[1].replace('""', '"') if quoted else cell


def _value(cell: str, rrtype: int, delimiter: str) -> str:
    """Return the record data in *cell*, without the quotes that a spreadsheet put around it. In
    tab-separated rows, quotes are usually part of the data and are kept."""
    has_strings = rrtype in TEXT_TYPES or rrtype not in (A, AAAA, *FIELDS)
    if rrtype == MX and (trailing := _TRAILING_PRIORITY.fullmatch(_unquote(cell))):
        return f"{trailing[2]} {trailing[1]}"
    if rrtype in (MX, SRV):
        return _WINDOWS_NUMBER.sub(r"\1 ", _unquote(cell))
    if has_strings and delimiter not in ",;" and not _DOUBLED_QUOTE.search(trim(cell)):
        return trim(cell)
    return _unquote(cell)


def _type_in(cell: str) -> int | None:
    found = _TYPE.fullmatch(_unquote(cell)) or _WINDOWS_TYPE.fullmatch(_unquote(cell))
    if found and (found[1].upper() in _TYPE_NAMES or re.fullmatch(r"TYPE\d{1,4}", found[1])):
        return parse_type(found[1])
    return None


def read_header(line: str) -> Header | None:
    """Return the header in *line*, or None if it is not a header row."""
    if "typ" not in line.lower():
        return None
    for delimiter in (*_DELIMITERS, _SPACES, " "):
        cells = line.split() if delimiter == " " else _split(line, delimiter)
        titles = [" ".join(re.findall(r"\w+", cell.lower())) for cell in cells]
        columns = [_COLUMNS.get(title, "") for title in titles]
        if "name" not in columns and "zone" in columns:  # The column Domain has the full names.
            columns[columns.index("zone")] = "name"
        suspects = cells
        if {"name", "type", "value"} <= set(columns):  # Another column may be called PTR.
            suspects = cells[: columns.index("type")] if delimiter == " " else []
        words = [_unquote(word) for word in (*suspects, *cells[0].split()[1:])]
        is_record = any(word != "Alias" and _type_in(word) is not None for word in words)
        is_table = {"name", "value"} & set(columns) or (delimiter != " " and len(cells) > 2)
        if "type" in columns and is_table and not is_record:
            if delimiter == " ":  # Single spaces can't delimit the cells of a row.
                return Header(delimiter, (), ())
            columns = ["" if key in columns[:at] else key for at, key in enumerate(columns[:50])]
            unknown = [_unquote(cell) for cell, key in zip(cells, columns, strict=False) if not key]
            return Header(delimiter, tuple(columns), tuple(filter(None, unknown)))
    return None


def join_row(lines: Sequence[str], at: int, header: Header) -> str:
    """Return the row that begins in line *at*, with the further lines of quoted cells that have
    line breaks (RFC 4180 section 2). Only comments and unknown columns can have those. Raises
    ParseError if such a cell does not end."""
    row = lines[at]
    if header.delimiter not in "\t,;" or not _ends_in_open_cell(row, header):
        return row
    for line in lines[at + 1 : at + _ROW_LINES_MAX]:
        row += f"\n{line}"
        if len(row) > RECORD_CHARACTERS_MAX:
            break
        inside = _INSIDE_QUOTES.match(line)
        assert inside is not None
        if inside.end() == len(line):
            continue
        rest = line[inside.end() + 1 :].lstrip(" ")
        if rest and not rest.startswith(header.delimiter):
            break
        if not _ends_in_open_cell(row, header):
            return row
    raise ParseError("a cell begins with a quotation mark, but does not end with one")


def _ends_in_open_cell(row: str, header: Header) -> bool:
    *others, last = _split(row, header.delimiter)
    if header.columns[len(others) : len(others) + 1] not in (("comment",), ("",)):
        return False
    last = last.lstrip()
    return last.startswith('"') and _INSIDE_QUOTES.fullmatch(last, 1) is not None


def read_row(line: str, header: Header, warn: Warn) -> Row | None:
    """Return the record in a *line* below a complete *header*; None if the line is not a row of
    this table.  Raises ParseError."""
    columns, delimiter = header.columns, header.delimiter
    cells = _split(line, delimiter)
    if delimiter == _SPACES and len(cells) != len(columns):
        return guess_row(line, warn, (_SPACES,))  # Empty cells can't be seen.
    at, type_at = columns.index("value"), columns.index("type")
    if len(cells) <= max(at, type_at, columns.index("name")):
        return None
    if (rrtype := _type_in(cells[type_at])) is None:
        is_row = delimiter != "\t" and len(cells) == len(columns) and len(cells[0].split()) == 1
        if not is_row:
            return None
        rrtype = parse_type(_unquote(cells[type_at]))
    if rrtype in TEXT_TYPES and delimiter in ",;" and type_at < at:
        end = _end_of_text(cells, at, len(columns))
        cells[at:end] = [_rejoin(cells[at:end], delimiter, warn)]
    _warn_ignored(cells[len(columns) :], warn)
    found = {key: _unquote(cell) for key, cell in zip(columns, cells, strict=False)}
    given = {key: text for key, text in found.items() if text.lower() not in _NO_VALUE}
    is_disabled = given.get("disabled", "").lower() in ("1", "true", "yes", "t")
    if is_disabled or given.get("status", "").lower() in ("disabled", "inactive"):
        raise ParseError("this record is disabled; remove the row, or change its status")
    name, value = _read_name(found.get("name", "")), _value(cells[at], rrtype, delimiter)
    if rrtype in (MX, SRV):
        numbers = [given[key] for key in ("priority", "weight", "port") if key in given]
        value = " ".join([*numbers[: _missing_numbers(rrtype, value)], value])
    if rrtype == SRV and not name.startswith("_"):
        prefix = [f"_{given[key].lstrip('_')}" for key in ("service", "protocol") if key in given]
        name = ".".join([*prefix, name or "@"])
    ttl, comment, zone = (given.get(key, "") for key in ("ttl", "comment", "zone"))
    return Row(name, rrtype, value, ttl, comment, zone, rrtype == SOA and value.startswith("["))


def _read_name(cell: str) -> str:
    return "@" if _WINDOWS_APEX.fullmatch(cell) else cell


def _end_of_text(cells: list[str], at: int, columns: int) -> int:
    """Return the end index of the cells that form the TXT value starting in cell *at*."""
    end = at + 1
    if trim(cells[at]).startswith('"'):
        return end
    while end < len(cells) and _TAG.match(cells[end]):
        end += 1
    is_padded = end == at + 1 and not any(map(trim, cells[columns:]))
    return end if is_padded else max(end, at + 1 + len(cells) - columns)


def guess_row(line: str, warn: Warn, delimiters: tuple[str, ...] = _DELIMITERS) -> Row | None:
    """Return the record in a *line* without a header; None if the line is not a row of a table.
    Raises ParseError."""
    for delimiter in delimiters:
        cells = _split(line, delimiter) if delimiter in line else []
        if (at := _find_type(cells)) is None:
            continue
        rrtype = _type_in(cells[at])
        assert rrtype is not None
        head = [_unquote(cell) for cell in cells[:at]] if at else [_unquote(cells[1])]
        tail = cells[at + 1 :] if at else cells[2:]
        if at == 1 and _WINDOWS_TYPE.fullmatch(_unquote(cells[at])):  # A timestamp may follow.
            value = _value(tail[0], rrtype, delimiter)
            return Row(_read_name(head[0]), rrtype, value, is_summary=rrtype == SOA)
        if delimiter == "\t" and _is_zone_file_line(head, rrtype, tail):
            return None
        name, ttl = _read_head(head)
        value, later_ttl = _read_tail(rrtype, tail, delimiter, warn, may_have_ttl=not ttl)
        is_inherited = not name and at > 0 and delimiter == "\t"
        return Row(None if is_inherited else name, rrtype, value, ttl or later_ttl)
    return None


def guess_spaced_row(line: str, warn: Warn) -> Row | None:
    """Parse a space-separated *line* that starts with the record type; return None for any other
    line.  Raises ParseError."""
    words = line.split(None, 2)
    if len(words) < 3 or not words[0].isupper() or (rrtype := _type_in(words[0])) is None:
        return None
    cells = _split(words[2], _SPACES)
    return Row(words[1], rrtype, *_read_tail(rrtype, cells, _SPACES, warn, may_have_ttl=True))


def guess_address_row(line: str, warn: Warn) -> Row | None:
    """Parse a *line* of only a name, an address and perhaps a TTL, such as a line of a hosts file;
    return None for any other line.  Raises ParseError."""
    text, *comment = re.split(r"\s(?:#|;\s)", line, maxsplit=1)
    cells = list(filter(None, map(_unquote, re.split(r"[\s,;|]+", text))))
    addresses = list(filter(_ADDRESS.fullmatch, cells))
    if len(addresses) != 1 or len(cells) < 2:
        return None
    name, *others = (cell for cell in cells if cell != addresses[0])
    # Host names such as mx and ns look like types, but are neither indented nor in capitals.
    is_type = _type_in(name) in (A, AAAA, TXT) or (
        _type_in(name) is not None and (name.isupper() or line[0].isspace())
    )
    if is_type or name == "IN" or name.isdigit() or any(map(_type_in, others)):
        return None
    if len(others) > 1 or not all(map(is_entered_ttl, others)):
        if cells[0] == addresses[0]:
            raise ParseError("the address has several names; write a line for each")
        return None
    _warn_ignored(comment, warn)
    return Row(name, AAAA if ":" in addresses[0] else A, addresses[0], "".join(others))


def is_address_header(line: str) -> bool:
    """Return whether *line* has the titles above rows of a name and an address."""
    titles = (" ".join(re.findall(r"\w+", cell)) for cell in re.split(r"[\t,;|]|  ", line.lower()))
    return {_COLUMNS.get(title) for title in titles if title} - {"ttl"} == {"name", "value"}


def _find_type(cells: list[str]) -> int | None:
    """Return the index of the type cell.  Host names such as ``mx`` look like types too, so prefer
    an upper-case cell, and then a cell that follows the name, as in zone files."""
    found = []
    for at, cell in enumerate(cells[: min(5, len(cells) - 1)]):
        if _type_in(cell) is not None and (at > 0 or len(cells) > 2):
            found.append((not _unquote(cell)[0].isupper(), at == 0, at))
        elif len(_read_name(_unquote(cell)).split()) > 1 and not is_entered_ttl(_unquote(cell)):
            break
    return min(found)[2] if found else None


def _is_zone_file_line(head: list[str], rrtype: int, tail: list[str]) -> bool:
    """Return whether the tab-separated cells look like a zone file line rather than a table row."""
    data = " ".join(tail).strip()
    if "IN" in head:
        return True
    return _OPEN_STRINGS.match(data) is not None if rrtype in TEXT_TYPES else "(" in data


def _read_head(cells: list[str]) -> tuple[str, str]:
    """Return the name and the TTL in the *cells* before the type."""
    name, *others = cells
    others = [cell for cell in others if cell and cell.upper() != "IN"]
    if not name and others and not is_entered_ttl(others[0]):
        name = others.pop(0)
    if len(others) > 1 or not all(map(is_entered_ttl, others)):
        raise _unclear()
    return name, "".join(others)


def _read_tail(
    rrtype: int, cells: list[str], delimiter: str, warn: Warn, *, may_have_ttl: bool
) -> tuple[str, str]:
    """Return the value and the TTL from the *cells* that follow the name and the type."""
    if delimiter == "\t":
        cells = _without_comment(cells, warn)
    filled = _filled_cells(cells)
    if len(filled) < 2:
        only = cells[filled[0]] if filled else next(filter(trim, cells), "")
        return _value(only, rrtype, delimiter), ""
    numbers = [at for at in filled if is_entered_ttl(_unquote(cells[at]))]
    words = sorted(set(filled) - set(numbers))
    if not words:
        raise _unclear()
    first = words[0]
    value = _value(cells[first], rrtype, delimiter)
    if rrtype in TEXT_TYPES and len(words) > 1:
        numbers = [at for at in numbers if not first < at < words[-1]]
        value = _join_text(cells[first : words[-1] + 1], delimiter, warn)
        if delimiter == ";" and cells[words[-1] + 1 :] == [""]:
            value += ";"
    elif rrtype in (*TEXT_TYPES, A, AAAA, MX, SRV) or len(FIELDS.get(rrtype, ())) == 1:
        _warn_ignored([cells[at] for at in words[1:]], warn)
    else:
        return _join_fields(rrtype, [cells[at] for at in filled], delimiter, may_have_ttl)
    missing = _missing_numbers(rrtype, value)
    before = sum(at < first for at in numbers)
    texts = [_unquote(cells[at]) for at in numbers]
    ttl = _take_ttl(texts, missing, before, warn) if may_have_ttl else ""
    if len(texts) > missing:
        raise _unclear()
    return " ".join([*texts, value]), ttl


def _filled_cells(cells: list[str]) -> list[int]:
    """Return the indexes of the meaningful cells.  A word such as "edit" is ignored only if a value
    precedes it; otherwise it is the value."""
    filled, ignored = [], _NO_VALUE
    for at, text in enumerate(map(_unquote, cells)):
        if text.lower() not in ignored:
            filled.append(at)
            ignored = ignored if is_entered_ttl(text) else _PAGE_WORDS
    return filled


def _join_text(cells: list[str], delimiter: str, warn: Warn) -> str:
    """Join several *cells* into the data of one TXT record.  Raises ParseError rather than dropping
    any text."""
    is_quoted = [is_quoted_text(trim(cell)) for cell in cells if trim(cell)]
    if delimiter in ",;" and not any(is_quoted):
        return _rejoin(cells, delimiter, warn)
    if delimiter not in ",;" and all(is_quoted):
        return " ".join(_value(cell, TXT, delimiter) for cell in cells)
    raise _unclear()


def _join_fields(
    rrtype: int, cells: list[str], delimiter: str, may_have_ttl: bool
) -> tuple[str, str]:
    """Join record data that is spread over several table *cells*; return (data, TTL or '')."""
    texts = [_value(cell, rrtype, delimiter) for cell in cells]
    ttl = ""
    if may_have_ttl and len(texts) == 2 and is_entered_ttl(texts[0]):
        if len(split_words(texts[1])) >= len(FIELDS.get(rrtype, ())) and texts[1][0].isdigit():
            ttl = texts.pop(0)
    elif may_have_ttl and is_entered_ttl(texts[-1]):
        others = len(split_words(" ".join(texts[:-1])))
        if others >= len(FIELDS[SOA]) or rrtype != SOA:
            ttl = texts.pop()
    if rrtype == CAA and len(split_words(" ".join(texts))) > 3 and len(texts) not in (1, 3):
        raise _unclear()  # Further cells would become a part of the value.
    return " ".join(texts), ttl


def _take_ttl(numbers: list[str], needed: int, before: int, warn: Warn) -> str:
    """Remove the TTL from *numbers* and return it, or '' if there is none.  *needed* of the numbers
    belong to the record data, and the first *before* of them precede the value cell."""
    for at, text in enumerate(numbers):
        if not text.isdigit():
            return numbers.pop(at)
    if len(numbers) == needed == 1 and not before and float(numbers[0]) >= _LIKELY_TTL_S_MIN:
        warn(f"{numbers[0]} is taken as the priority, not as the TTL.")
    if len(numbers) != needed + 1:
        return ""
    if needed == 1:
        priority, ttl = sorted(numbers, key=float)
        if not float(priority) < _LIKELY_TTL_S_MIN <= float(ttl):
            warn(f"{priority} is taken as the priority, and {ttl} as the TTL.")
        numbers.remove(ttl)
        return ttl
    return numbers.pop(0 if before == len(numbers) else -1)


def _missing_numbers(rrtype: int, value: str) -> int:
    """Return how many leading numbers of MX or SRV data *value* lacks."""
    return max(0, len(FIELDS[rrtype]) - len(value.split())) if rrtype in (MX, SRV) else 0


def _without_comment(cells: list[str], warn: Warn) -> list[str]:
    end = next((at for at, cell in enumerate(cells) if cell.lstrip().startswith(";")), len(cells))
    _warn_ignored(cells[end:], warn)
    return cells[:end]


def _rejoin(cells: list[str], delimiter: str, warn: Warn) -> str:
    """Rejoin the *cells* of an unquoted text that was split because it contains *delimiter*."""
    if len(cells) == 1:
        return cells[0]
    text = delimiter.join(cells)
    warn(f'"{trim(text)[:60]}" is taken as one text, although "{delimiter}" separates the cells.')
    return text


def _warn_ignored(cells: list[str], warn: Warn) -> None:
    for cell in map(_unquote, cells):
        if cell.lower() not in _PAGE_WORDS:
            warn(f'"{cell[:60]}" is not part of the record, and is left out.')


def _unclear() -> ParseError:
    return ParseError("the columns are unclear; add a first row such as Name, Type, Value, TTL")
