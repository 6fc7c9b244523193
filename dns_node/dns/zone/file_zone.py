"""Determines which zone an uploaded file is for, even if some of its lines are invalid."""

import re
from typing import Final

from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.contents import ZoneBuilder, normalize_line_ends
from dns_node.dns.zone.file_formats import is_legacy
from dns_node.dns.zone.hosters.documents import find_document_zone, is_document
from dns_node.dns.zone.legacy_file import read_legacy_file
from dns_node.dns.zone.master_file import MasterFileReader
from dns_node.dns.zone.reading_limits import ReadBudget
from dns_node.dns.zone.zone_name import ZoneNaming
from dns_node.wire.names import ROOT, NameParseError
from dns_node.wire.rrset import WireName

_HEAD_CHARACTERS: Final = 100_000
_REMARK: Final = re.compile(
    r'^(?!; comment )(?:"(?:[^"\\\n]|\\.)*+"?|\\.|[^";\\\n])*+;', re.MULTILINE
)


def find_file_zone(file_name: str, text: str, allowance: ReadBudget) -> WireName:
    """Return the zone that loading *text* from a file called *file_name* would give.  Only the
    beginning is read.  Raises NameParseError if the zone is unclear."""
    text = normalize_line_ends(text)
    if len(text) > _HEAD_CHARACTERS:
        text = text[:_HEAD_CHARACTERS].rpartition("\n")[0]
    if is_document(text):
        return find_document_zone(text)
    try:
        if is_legacy(file_name, text):
            return read_legacy_file(file_name, text, allowance=allowance)[0].origin
    except InputError:
        pass  # The file name may still identify the zone; loading will report the errors.
    naming = ZoneNaming(file_name, text, None, lambda zone: False)
    reader = MasterFileReader(ZoneBuilder(), (None, None), naming, allowance, keeps_lua=False)
    try:
        reader.read(file_name, text)
    except InputError as error:
        raise NameParseError(f"{error.problems[0].what} Enter the name of the zone") from None
    zone = reader.apex() or reader.state.origin
    if zone is None or (zone == ROOT and reader.apex() is None):
        raise NameParseError(
            "cannot determine which zone this file holds. Enter the name of the zone"
        )
    return zone.lower()


def has_remarks(text: str) -> bool:
    """Return whether a zone file has comments that would be lost when it is loaded."""
    return ";" in text and not is_document(text) and _REMARK.search(text) is not None
