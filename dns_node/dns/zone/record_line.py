"""One record on one line, as typed on the console: ``name [ttl] [IN] TYPE [rdata]``."""

import re
from collections.abc import Callable, Iterator

import msgspec

from dns_node.wire.names import ParseError, name_text, spell_name
from dns_node.wire.rdata import (
    TypeParseError,
    check_data_type,
    is_meta_type,
    parse_type,
    rdata_text,
    spell_rdata,
    type_text,
)
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import ANY, CAA
from dns_node.wire.spelling import fold_rdata

TTL_S_MAX = 2**31 - 1
"""The largest TTL (RFC 2181 section 8)."""

_FIELD = re.compile(r"\s*((?:\\.|[^\s\\]++)+)((?s:.*))")
_TTL = re.compile(r"(?:\d+[wdhms])+|\d+", re.IGNORECASE | re.ASCII)
_TTL_PART = re.compile(r"(\d+)([wdhms]?)", re.IGNORECASE | re.ASCII)
_UNIT_S = {"w": 604_800, "d": 86_400, "h": 3_600, "m": 60, "s": 1, "": 1}
INTERNET = frozenset(("IN", "CLASS1"))
"""The names of the only class that is served: its mnemonic and its RFC 3597 section 5 form."""
_CAA_PARAMETERS = re.compile(r'(\s*+\d++\s++\w++\s++)([^\s";(]*+;\s*+[\w-]++=[^"\\]*)')
_CLASS = re.compile(r"IN|CH|CHAOS|HS|HESIOD|CS|NONE|CLASS\d+", re.ASCII)


class TtlParseError(ParseError):
    """The text is not a valid TTL."""


class ParsedRecord(msgspec.Struct, frozen=True):
    """The contents of a record line. *ttl_s* is None if the line has no TTL.

    *written_rdata* is None if the line is only ``name TYPE``, which denotes the whole RRset. With
    *rrtype* ANY (255), such a line denotes all RRsets of the name.
    """

    written_owner: bytes
    ttl_s: int | None
    rrtype: int
    written_rdata: bytes | None

    @property
    def owner(self) -> WireName:
        """The owner in lower case."""
        return self.written_owner.lower()

    @property
    def rdata(self) -> bytes | None:
        """The data in canonical form."""
        return self.written_rdata and fold_rdata(self.rrtype, self.written_rdata)


def is_ttl(text: str) -> bool:
    """Return whether *text* has the form of a TTL, whatever its value."""
    return _TTL.fullmatch(text) is not None


def parse_ttl(text: str, ttl_s_max: int = TTL_S_MAX) -> int:
    """Return the seconds in ``3600`` or ``1h30m`` (units w d h m s).  Raises TtlParseError for
    other text, and above *ttl_s_max*."""
    if not is_ttl(text):
        raise TtlParseError(f'a TTL is a number of seconds or looks like 1h30m, not "{text[:40]}"')
    parts = _TTL_PART.findall(text)
    # Python refuses to parse numbers with thousands of digits; a TTL has at most ten.
    if any(len(number.lstrip("0")) > 10 for number, _ in parts):
        raise TtlParseError(f"the TTL {text[:20]}... is above {ttl_s_max}")
    ttl_s = sum(int(number) * _UNIT_S[unit.lower()] for number, unit in parts)
    if ttl_s > ttl_s_max:
        raise TtlParseError(f"the TTL {text[:40]} is above {ttl_s_max}")
    return ttl_s


def split_field(text: str) -> tuple[str, str]:
    """Return the first field of *text* (with its escapes) and the rest; both may be empty."""
    match = _FIELD.match(text)
    if match is None:
        return "", text.strip()
    return match[1], match[2]


def parse_fields(text: str, ttl_s_max: int = TTL_S_MAX) -> tuple[int | None, int, str]:
    """Return (TTL or None, type, text of the rdata) of ``[ttl] [IN] TYPE rdata``; TTL and class may
    be swapped (RFC 1035 section 5.1).  Raises TtlParseError (also above *ttl_s_max*) and
    TypeParseError."""
    ttl_s: int | None = None
    has_class = False
    while True:
        field, text = split_field(text)
        if not field:
            raise TypeParseError(
                "there is no record type; a record is written: name [ttl] TYPE data"
            )
        if ttl_s is None and field[0].isdigit():
            ttl_s = parse_ttl(field, ttl_s_max)
        elif has_class or not _CLASS.fullmatch(word := field.upper()):
            return ttl_s, parse_type(field), _strip(text)
        elif word in INTERNET:
            has_class = True
        else:
            raise TypeParseError(f"class {word} is not served here; only IN is")


def _strip(text: str) -> str:
    """Strip surrounding whitespace, but keep a trailing space that is escaped with a backslash."""
    stripped = text.strip()
    if "\\" not in stripped:
        return stripped
    backslashes = len(stripped) - len(stripped.rstrip("\\"))
    return stripped + " " if backslashes % 2 and not text.endswith("\\") else stripped


def parse_record(text: str, origin: WireName | None = None) -> ParsedRecord:
    """Parse one record line, whose data may be in master file or legacy syntax (see `spell_rdata`).

    Spaces or tabs separate the fields.  Names are absolute, with or without the final dot, unless
    *origin* is given.  Raises ParseError (NameParseError, TtlParseError, TypeParseError,
    RdataParseError).
    """
    owner_text, rest = split_field(text)
    if not owner_text:
        raise ParseError("the line is empty; a record is written: name [ttl] TYPE data")
    return record_from(spell_name(owner_text, origin), *parse_fields(rest), origin)


def record_from(
    owner: bytes, ttl_s: int | None, rrtype: int, data: str, origin: WireName | None = None
) -> ParsedRecord:
    """Return the record at *owner* with the results of `parse_fields`. Raises ParseError."""
    if not data:
        if is_meta_type(rrtype) and rrtype != ANY:
            check_data_type(rrtype)
        return ParsedRecord(owner, ttl_s, rrtype, None)
    rdata = spell_rdata(rrtype, quote_caa_value(rrtype, data), origin)
    return ParsedRecord(owner, ttl_s, rrtype, rdata)


def quote_caa_value(rrtype: int, text: str) -> str:
    """Return the record data *text*, with quotes added around a CAA value that has parameters
    (RFC 8659 section 4.2). They would otherwise be lost as a comment."""
    match = _CAA_PARAMETERS.fullmatch(text) if rrtype == CAA else None
    return f'{match[1]}"{match[2].rstrip()}"' if match else text


def rrset_lines(
    owner: WireName, rrset: RRset, write: Callable[[int, bytes], str] = rdata_text
) -> Iterator[str]:
    """Yield the records of *rrset* at *owner* as master-file lines; *write* makes the text of the
    data."""
    head = f"{name_text(rrset.spelled_owner or owner)} {rrset.ttl_s} IN {type_text(rrset.rrtype)} "
    for rdata in rrset.written_rdatas:
        yield head + write(rrset.rrtype, rdata)
