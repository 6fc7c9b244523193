"""Parsing of record data entered in forms, either as one text or as separate fields.

This module makes names absolute and adds quotes; `rdata` parses the result.  `read_fields` is the
inverse of `value_fields`, and `read_value` of `display_rdata`.
"""

import re
from collections.abc import Sequence
from enum import Enum, auto
from typing import Final

from dns_node.config.new_zone_names import parse_mailbox
from dns_node.dns.zone.entered_names import Context, Warn, read_host, read_ttl, trim
from dns_node.dns.zone.logical_lines import LineParseError, LogicalLines
from dns_node.wire.display import display_rdata
from dns_node.wire.names import ParseError, name_text
from dns_node.wire.pasted_text import straighten_quotes
from dns_node.wire.rdata import STRING_OCTETS_MAX, RdataParseError, spell_rdata, type_text
from dns_node.wire.rrtypes import (
    ALIAS,
    CAA,
    CNAME,
    DNAME,
    DS,
    HTTPS,
    MX,
    NAPTR,
    NS,
    PTR,
    RRSIG,
    SIG,
    SOA,
    SPF,
    SRV,
    SSHFP,
    SVCB,
    TLSA,
    TXT,
    TYPES,
)


class Kind(Enum):
    """The type of a form field.  STRING, DIGEST and PARAMETERS may contain spaces and always come
    last."""

    NUMBER = auto()
    WORD = auto()
    HOST = auto()
    MAILBOX = auto()
    DURATION = auto()
    STRING = auto()
    DIGEST = auto()
    PARAMETERS = auto()


_NUMBER, _HOST = Kind.NUMBER, Kind.HOST
FIELDS: Final[dict[int, tuple[Kind, ...]]] = {
    **dict.fromkeys((CNAME, NS, PTR, DNAME, ALIAS), (_HOST,)),
    **dict.fromkeys((HTTPS, SVCB), (_NUMBER, _HOST, Kind.PARAMETERS)),
    MX: (_NUMBER, _HOST),
    SRV: (_NUMBER, _NUMBER, _NUMBER, _HOST),
    CAA: (_NUMBER, Kind.WORD, Kind.STRING),
    SOA: (_HOST, Kind.MAILBOX, _NUMBER, *[Kind.DURATION] * 4),
    TLSA: (_NUMBER, _NUMBER, _NUMBER, Kind.DIGEST),
    SSHFP: (_NUMBER, _NUMBER, Kind.DIGEST),
    DS: (_NUMBER, Kind.WORD, _NUMBER, Kind.DIGEST),
}
"""The fields of record data.  All other types have a single field with the whole data."""

TEXT_TYPES: Final = (TXT, SPF)

_WORD: Final = re.compile(r'(?:"(?:[^"\\]|\\.)*+"?|\\.?|[^\s"\\])++')
_STRINGS: Final = re.compile(r'(?:\s*+"(?:[^"\\]|\\.)*+")++\s*')
_BEFORE_COMMENT: Final = re.compile(r'(?:"(?:[^"\\]|\\.)*+"?|\\.|[^";\\])*+(?=;)')
_GENERIC: Final = re.compile(r"\\#\s+\d")
"""Matches the start of rdata in the generic form of RFC 3597."""
_QUOTED: Final = re.compile(r'(?:\(\s*+)?"')
_RECORD_HEAD: Final = re.compile(r'\S++\s++(?:\d++\s++)?(?:IN\s++)?TXT\s++(?=[("])')
_LIKE_OPTION: Final = re.compile(
    r"(?<=\s)(?:(?P<dry_run>-{0,2}dry[\s_-]?run)|(?P<ttl>-{0,2}ttl(?:\s?[=:]\s?|\s)\d\w*)"
    r'|(?:zone|comment|note|reason|wait|if-revision)=(?:[^\s"]+|"[^"]*"))(?=(?:\s+[\w=-]+)?\s*$)',
    re.IGNORECASE,
)
"""Matches an option at the end of TXT data, or before its last word."""
_EMAIL: Final = re.compile(r"((?:[\w+-]|\\\.)++)\.([^.\\]++\.[^\\]+)\.", re.ASCII)


class FieldParseError(RdataParseError):
    """Invalid text in the field with the index *part*."""

    def __init__(self, what: str, part: int):
        super().__init__(what)
        self.part = part


def split_words(text: str) -> list[str]:
    """Split record data into words.  Quoted or backslash-escaped spaces don't end a word."""
    return _WORD.findall(text)


def read_value(rrtype: int, text: str, context: Context) -> bytes:
    """Parse rdata entered as a single *text* into wire form, preserving case; raises ParseError."""
    text = trim(text)
    if _GENERIC.match(text):
        return spell_rdata(rrtype, text)
    if rrtype in TEXT_TYPES:
        return spell_rdata(rrtype, _read_text(text, context))
    text = straighten_quotes(text)
    parts = text.split(None, 2)
    if rrtype == CAA and len(parts) == 3 and '"' not in text and "(" not in text:
        return read_fields(rrtype, parts, context)  # A semicolon belongs to the value.
    words = split_words(_one_line(text, context))
    kinds = FIELDS.get(rrtype)
    if kinds is None:
        return spell_rdata(rrtype, " ".join(_complete_hosts(rrtype, words, context)))
    last = len(kinds) - 1
    if len(words) < len(kinds) - (kinds[last] is Kind.PARAMETERS):
        known = TYPES[rrtype]
        needs = "a host name" if rrtype == ALIAS else f"{known.needs} such as {known.example}"
        raise RdataParseError(f'{known.name} needs {needs}, not "{text[:60]}"')
    return read_fields(rrtype, [*words[:last], " ".join(words[last:])], context)


def read_fields(rrtype: int, fields: Sequence[str], context: Context) -> bytes:
    """Parse rdata entered as form *fields* into wire form, preserving case.  Raises FieldParseError
    if a particular field is invalid, otherwise ParseError."""
    kinds = FIELDS.get(rrtype)
    count = len(kinds) if kinds else 1
    if len(fields) != count:
        raise RdataParseError(f"{type_text(rrtype)} data has {count} fields, not {len(fields)}")
    if kinds is None or (_GENERIC.match(fields[0]) and not any(fields[1:])):
        return read_value(rrtype, fields[0], context)
    words = []
    for part, (kind, text) in enumerate(zip(kinds, fields, strict=True)):
        try:
            words.append(_read_field(kind, trim(text), context))
        except ParseError as error:
            raise FieldParseError(str(error), part) from None
    return spell_rdata(rrtype, " ".join(words))


def _read_field(kind: Kind, text: str, context: Context) -> str:
    """Convert one form field to master file syntax."""
    if kind is Kind.PARAMETERS:
        return _one_line(text, context)
    if not text:
        raise RdataParseError("a field is empty; fill it in")
    match kind:
        case Kind.NUMBER if not (text.isascii() and text.isdigit()):
            raise RdataParseError(f'a number is needed here, not "{text[:40]}"')
        case Kind.WORD if not text.isalnum():
            raise RdataParseError(f'one word or number is needed here, not "{text[:40]}"')
        case Kind.MAILBOX if "@" in text[1:-1].replace("\\@", ""):
            return name_text(parse_mailbox(text.removeprefix("mailto:")))
        case Kind.HOST | Kind.MAILBOX:
            return name_text(read_host(text, context))
        case Kind.DURATION if not text.isdigit():
            if (seconds := read_ttl(text)) is None:
                raise RdataParseError("write seconds, or a time like 5m, 1h or 2 days")
            return str(seconds)
        case Kind.STRING:
            quoted = straighten_quotes(text)
            return _one_line(quoted, context) if quoted.startswith('"') else quote(text)
        case Kind.DIGEST:
            return "".join(_one_line(text.replace("\n", " "), context).replace(":", "").split())
    return text


def _complete_hosts(rrtype: int, words: list[str], context: Context) -> list[str]:
    """Make the names in *words* absolute, for a type that has no entry in `FIELDS`."""
    layout = TYPES[rrtype].layout if rrtype in TYPES and rrtype not in (SIG, RRSIG) else None
    if layout is None:
        return words
    # The names are preceded only by 16-bit numbers, and in NAPTR also by three strings.
    first = layout.before // 2 + (3 if rrtype == NAPTR else 0)
    return [
        name_text(read_host(word, context)) if first <= at < first + layout.names else word
        for at, word in enumerate(words)
    ]


def split_comment(text: str) -> tuple[str, str]:
    """Return master file *text* up to its first comment, and the start of that comment or ''."""
    before = _BEFORE_COMMENT.match(text) if ";" in text else None
    return (before[0], text[before.end() :].partition("\n")[0][:60]) if before else (text, "")


def describe_comment(comment: str) -> str:
    """Return the warning that *comment* is not part of the record."""
    return f'"{comment}" is a comment, and is left out. If it is data, put it inside double quotes.'


def check_text_end(text: str, warn: Warn) -> None:
    """Warn if TXT data is in single quotes or ends like an option. Raises RdataParseError if a TTL
    or a dry run follows the closing quote."""
    if len(text) > 2 and text[0] == text[-1] == "'":
        warn("Single quotes are published as part of the text. To quote it, use double quotes.")
    option = _LIKE_OPTION.search(text, max(0, len(text) - 200))
    if option is None:
        return
    what = f'"{option[0]}" looks like an option'
    hint = "; a TTL goes before the type" if option["ttl"] else ""
    if option.lastgroup and text.startswith('"'):
        raise RdataParseError(f"{what}, but would be published as text{hint}")
    warn(f"{what}, but is published as text{hint}.")


def _one_line(text: str, context: Context) -> str:
    """Return master file data without parentheses, line ends and comments."""
    data, comment = split_comment(text)
    if comment:
        if not data.endswith((" ", "\t", ")")):
            raise RdataParseError(
                f'"{comment}" would be lost as a comment; remove it, or quote it too'
            )
        context.warn(describe_comment(comment))
    lines = [line for _, line in LogicalLines(text)]
    if len(lines) > 1:
        raise RdataParseError("there are several lines; enter each value separately")
    if lines and isinstance(lines[0], LineParseError):
        raise lines[0]
    return str(lines[0]).lstrip() if lines else ""


def is_quoted_text(text: str) -> bool:
    """Return whether TXT data starts with a quote, optionally after a parenthesis."""
    return _QUOTED.match(straighten_quotes(text)) is not None


def _read_text(text: str, context: Context) -> str:
    """Return the strings of a TXT record.  Text that does not begin with a quote is literal."""
    if head := _RECORD_HEAD.match(text):
        context.warn(f'"{" ".join(head[0].split())}" is not part of the text, and is left out.')
        text = text[head.end() :]
    if is_quoted_text(text):
        lines = straighten_quotes(text)
        # Strings on several lines belong together, also if the parentheses were not copied.
        strings = _one_line(f"({lines}\n)" if "\n" in lines else lines, context)
        if not _STRINGS.fullmatch(strings):
            raise RdataParseError(
                "a part of the text is outside the quotes; quote all of it, or nothing"
            )
        return strings
    if not text:
        raise RdataParseError('the text is empty; for an empty string, write ""')
    if "\n" in text:
        raise RdataParseError(
            "the text has several lines; join them, or enter each value separately"
        )
    if "\\" in text or text.count('"') % 2:
        context.warn("Backslashes and quotes within the text are published literally.")
    check_text_end(text, context.warn)
    return quote(text)


def quote(text: str) -> str:
    """Return *text* as a quoted and escaped master file string."""
    return '"{}"'.format(re.sub(r'["\\]', r"\\\g<0>", text))


def strings_of(rdata: bytes) -> list[bytes]:
    """Return the strings in the data of a TXT record."""
    strings, at = [], 0
    while at < len(rdata):
        strings.append(rdata[at + 1 : at + 1 + rdata[at]])
        at += 1 + rdata[at]
    return strings


def is_one_text(strings: Sequence[bytes]) -> bool:
    """Return whether *strings* are one text that was split only because of its length."""
    return bool(strings and strings[-1]) and all(
        len(string) == STRING_OCTETS_MAX for string in strings[:-1]
    )


def value_fields(rrtype: int, rdata: bytes, display: str | None = None) -> list[str]:
    """Return the form field values for *rdata*.  Pass *display* if its display text is already
    known."""
    display = display_rdata(rrtype, rdata) if display is None else display
    kinds = FIELDS.get(rrtype, ())
    if _GENERIC.match(display):
        return [display, *[""] * (len(kinds) - 1)]
    if rrtype in TEXT_TYPES:
        strings = strings_of(rdata)
        return [is_one_text(strings) and _literal(b"".join(strings)) or display]
    if len(kinds) < 2:
        return [display]
    words, last = split_words(display), len(kinds) - 1
    fields = [*words[:last], " ".join(words[last:])]
    if rrtype == CAA:
        fields[2] = _literal(rdata[2 + rdata[1] :]) or fields[2]
    if rrtype == SOA and fields[1].islower() and (email := _EMAIL.fullmatch(fields[1])):
        fields[1] = "{}@{}".format(email[1].replace("\\.", "."), email[2])
    return fields


def _literal(octets: bytes) -> str:
    """Return the TXT string *octets* as unquoted text; '' if that text would not parse back to the
    same octets."""
    text = octets.decode(errors="surrogateescape")
    is_syntax = is_quoted_text(text) or _RECORD_HEAD.match(text) or _GENERIC.match(text)
    return text if text.isprintable() and text == trim(text) and not is_syntax else ""
