"""Reads a zone file in either master or legacy format, detected from its contents.

`hosters` recognizes and reads hosters' exports, and `table_file` tables.  Otherwise, the first
conclusive line decides:

- Master file: a line that starts with ``$`` or ``;``, or a SOA whose data is not a list.
- Legacy format: a ``#`` comment in column 0, or data that is a list, such as ``["mx.example.",
  5]``.

If no line is conclusive, hints decide; the search stops 1000 lines after the first hint.  A TTL or
class column, an omitted owner, parentheses, or MX data that is not a list suggest a master file.  A
file with only ``<host> <TYPE> <data>`` lines is a legacy file, since a master file needs a SOA.
"""

import os
import re
from collections.abc import Callable
from typing import TYPE_CHECKING

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.apex import template
from dns_node.dns.zone.check import DEFAULT_LIMITS, ZoneLimits
from dns_node.dns.zone.chunks import lines_of
from dns_node.dns.zone.contents import ZoneContents, read_text
from dns_node.dns.zone.file_kinds import detect_kind
from dns_node.dns.zone.hosters.dialects import detect_dialect
from dns_node.dns.zone.hosters.documents import is_document, read_document
from dns_node.dns.zone.hosters.master_files import read_dialect
from dns_node.dns.zone.legacy_file import read_legacy_file
from dns_node.dns.zone.logical_lines import TOO_LONG
from dns_node.dns.zone.master_file import read_master_file
from dns_node.dns.zone.reading_limits import RECORD_CHARACTERS_MAX, ReadBudget
from dns_node.dns.zone.record_line import INTERNET, is_ttl
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.dns.zone.table_file import TableDefaults, is_table, read_table
from dns_node.dns.zone.zone_name import ZoneNaming
from dns_node.wire.names import ParseError
from dns_node.wire.rdata import parse_type
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import MX, TXT

if TYPE_CHECKING:
    from dns_node._native import ZoneRecords

_LINES_AFTER_HINT = 1000
_CLASSES = INTERNET | {"CH", "HS"}
_QUOTED = re.compile(r'"(?:[^"\\]|\\.)*(?:"|\\?$)')
"""Matches a quoted string.  An unclosed one extends to the end of the line, to avoid rescanning."""
_SOA = re.compile(r"^\S+\s+(?:(?:IN|CLASS1|\d\w*)\s+){0,2}SOA\s", re.IGNORECASE)


def read_zone_file(
    path: str,
    origin: WireName | None = None,
    zone_dir: str | None = None,
    *,
    limits: ZoneLimits = DEFAULT_LIMITS,
    make_template: Callable[[WireName], ZoneTemplate] = template,
    allowance: ReadBudget | None = None,
    text: str | None = None,
    may_be_legacy: bool = True,
    records: ZoneRecords | None = None,
    was_loaded: Callable[[WireName], bool] = lambda zone: False,
    tables: TableDefaults | None = None,
) -> list[ZoneContents]:
    """Return the zones in the file at *path*: one from a master file, one or more from a legacy
    file.

    *origin* is the zone's name if the configuration gives it.  Included files must be in *zone_dir*
    (None: the directory of the file).  *text* is the result of `read_text`, if the file was already
    read.  If *may_be_legacy* is false, the file is never parsed as a legacy file.  *records* and
    *was_loaded* are as in `read_master_file`.  With *tables*, the file may also be a table.

    Raises InputError with every error in the file, each with ``file:line``; nothing may be loaded
    then.  Raises PostponedError if *allowance* postpones the work.
    """
    text = read_text(path, allowance) if text is None else text
    allowance = allowance or ReadBudget()
    try:
        if tables is not None and is_table(path, text):
            return read_table(path, text, origin, tables, make_template, limits, allowance)
        if is_document(text):
            return [read_document(path, text, origin, limits, allowance)]
        if may_be_legacy and is_legacy(path, text):
            return read_legacy_file(
                path, text, origin, limits=limits, make_template=make_template, allowance=allowance
            )
        directory = os.path.dirname(os.path.abspath(path)) if zone_dir is None else zone_dir
        if dialect := detect_dialect(text):
            names = ZoneNaming(path, text, origin, was_loaded)
            return [read_dialect(dialect, path, text, directory, names, limits, allowance)]
        return [
            read_master_file(
                path,
                text,
                zone_dir=directory,
                origin=origin,
                limits=limits,
                allowance=allowance,
                records=records,
                was_loaded=was_loaded,
            )  # fmt: skip
        ]
    except InputError:
        if (kind := detect_kind(text)) and kind.command != "load":
            raise kind.refusal(path) from None
        raise


def is_legacy(path: str, text: str) -> bool:
    """Return whether *text* is in the legacy ``zfX.txt`` format rather than a master file. The
    module docstring gives the rules. Raises InputError if it is in neither format."""
    first, hint_line, has_records = 0, 0, False
    for number, line in enumerate(lines_of(text), 1):
        if len(line) > RECORD_CHARACTERS_MAX:
            raise InputError([Problem(f"{path}:{number}", f"{TOO_LONG}.")])
        if not line or line.isspace():
            continue
        first = first or number
        certain = _is_certainly_legacy(line)
        if certain is not None:
            return certain
        if hint_line:
            if number - hint_line > _LINES_AFTER_HINT:
                break
        elif _hints_at_master(line):
            hint_line = number
        has_records = has_records or _is_record(line)
        if not has_records and not hint_line and number - first > _LINES_AFTER_HINT:
            break
    if not has_records and not hint_line:
        what = "this is not a zone file" if first else "the file is empty"
        hint = "Write RFC 1035 records, with a SOA, or lines of <host> <TYPE> <data>."
        raise InputError([Problem(f"{path}:{first or 1}", f"{what}.", hint)])
    return not hint_line


def _is_certainly_legacy(line: str) -> bool | None:
    if line[0] == "#":
        return True
    if line[0] in "$;":
        return False
    fields = line.split(None, 2)
    if line[0].isspace() or len(fields) < 3:
        return None
    if fields[2].startswith("["):
        return True
    return False if _SOA.search(line) or _SOA.search(_QUOTED.sub("", line)) else None


def _hints_at_master(line: str) -> bool:
    if line[0].isspace():
        # A legacy file continues the previous line this way; a master file repeats its owner.
        return _has_ttl("x" + line) or _is_record("x" + line)
    if _has_ttl(line):
        return True
    if not _is_record(line):
        return False
    rrtype = parse_type(line.split(None, 2)[1])
    return rrtype == MX or (rrtype != TXT and "(" in line)


def _has_ttl(line: str) -> bool:
    fields = line.split(None, 3)
    return len(fields) > 2 and (is_ttl(fields[1]) or fields[1].upper() in _CLASSES)


def _is_record(line: str) -> bool:
    fields = line.split(None, 2)
    if len(fields) < 3:
        return False
    try:
        parse_type(fields[1])
    except ParseError:
        return False
    return True
