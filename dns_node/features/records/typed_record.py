"""Parses and completes the records of console lines, and says what to write for common mistakes."""

import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Annotated, Final

from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.entered_names import warn_if_doubled
from dns_node.dns.zone.entered_values import TEXT_TYPES, quote
from dns_node.dns.zone.record_line import (
    ParsedRecord,
    is_ttl,
    parse_fields,
    parse_record,
    record_from,
    split_field,
)
from dns_node.dns.zone.record_mistakes import check_data, check_owner_text
from dns_node.service.actions.arguments import (
    TYPE_NAMES,
    TextRemainder,
    after_text_type,
    is_before_type,
    owner_names,
    refuse_address,
    types_at,
)
from dns_node.service.actions.grammar import Completing
from dns_node.service.actions.options import VIEW, ZONE, bad_line
from dns_node.service.actions.tokens import Word, raw_text
from dns_node.wire.names import ParseError, labels, name_text, parse_name, reverse_name, spell_name
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, HTTPS, PTR, SVCB, TYPES, A

_TARGET_AT = {
    code: known.layout.before
    for code, known in TYPES.items()
    if known.is_offered and known.layout and known.layout[1:] == (1, 0, 0) and not known.is_opaque
}
"""Offset of the target name in the rdata, by type."""
_LIKE_VIEW = re.compile(
    r"(?<!\S)(?:-{0,2}([a-z]{3,5})\s?[=:]|-{1,2}([a-z]{3,5})(?=\s))\s?[\"']?[\w-]*[\"']?"
    r"(?=(?:\s+[\w=-]+)?\s*$)",
    re.IGNORECASE,
)
"""Matches a possibly mistyped ``view=`` option in the last or second-to-last word of a line."""
_DRY_RUN: Final = re.compile(r'(?:\S+|[^=]*+=.*|".*")\s-?dry\s+run', re.IGNORECASE)
"""Matches data that is followed by the words "dry run", unless they end a sentence."""
_MISPLACED: Final = {
    "ttl": "A TTL goes before the type, as in: www.example.com 60 A 192.0.2.1",
    ZONE: "Write zone= before the name.",
}


def _complete_new(context: Completing) -> Iterable[str]:
    fields = [word for word in context.words[1:] if not is_before_type(word)]
    if context.words and not fields:
        return TYPE_NAMES
    has_target = fields and fields[0].upper() in map(type_text, _TARGET_AT)
    return owner_names(context) if not fields or (has_target and context.prefix) else ()


def _complete_old(context: Completing) -> Iterable[str]:
    if context.words and all(map(is_before_type, context.words[1:])):
        with suppress(ParseError):
            return types_at(context.snapshot, parse_name(context.words[0]))
    return _complete_new(context)


def _text_start(words: Sequence[Word]) -> int | None:
    return after_text_type(words, 1)


NewRecord = Annotated[
    Sequence[Word],
    TextRemainder(
        tuple, _complete_new, "NAME [TTL] TYPE DATA", data_keys=(ZONE,), text_start=_text_start
    ),
]
OldRecord = Annotated[
    Sequence[Word],
    TextRemainder(
        tuple, _complete_old, "NAME TYPE [DATA]", data_keys=(ZONE,), text_start=_text_start
    ),
]


def read_record(words: Sequence[Word], example: str) -> ParsedRecord:
    """Return the record in *words* (see `parse_record`); raises InputError.

    If only a name was typed, the error shows *example* with that name substituted for ``{name}``.
    """
    return _read(words, _record_text(words), example)[0]


def _read(words: Sequence[Word], text: str, example: str) -> tuple[ParsedRecord, str, str]:
    """Return the record in *words*, which form *text*, and the texts of its name and its data."""
    owner, rest = split_field(text)
    has_type = bool(rest.strip())
    if reverse_name(owner):
        order = f"The name comes first, as in: {example.replace('{name}', 'www.example.com')}"
        refuse_address(owner, order if has_type and "PTR" not in rest.upper().split() else "")
    if owner[:1] == '"':
        raise bad_line("write the name without quotes.")
    if owner and not has_type:
        hint = f"For example: {example.replace('{name}', owner)}"
        raise bad_line("the record type is missing.", hint)
    try:
        name = spell_name(owner)
        ttl_s, rrtype, data = parse_fields(rest)
        return record_from(name, ttl_s, rrtype, data), owner, data
    except ParseError as error:
        verb = example.split()[0]
        better = _missing_type(verb, owner, rest) or _wrong_order(verb, words)
        raise better or _invalid(error, rest) from None


def _suggest(verb: str, record: str) -> str:
    """Return the advice to write *record* after *verb*, or '' if that is invalid too."""
    try:
        parse_record(record)
    except ParseError:
        return ""
    return f"Write {verb} {record}".rstrip()


def _invalid(error: ParseError, rest: str) -> InputError:
    """Return *error* as a sentence, with a hint if *rest* has addresses that don't fit its type."""
    what = f"{error}."
    with suppress(ParseError):
        _, rrtype, data = parse_fields(rest)
        values = data.replace(",", " ").split()
        if rrtype in (A, AAAA) and len(values) == 2 and any(map(is_ttl, values)):
            return bad_line(what, _MISPLACED["ttl"])
        if rrtype in (A, AAAA) and values and all(map(reverse_name, values)):
            if len(values) > 1:
                return bad_line(what, "A record has one address; add each further one with ADD:")
            if (fitting := AAAA if ":" in data else A) != rrtype:
                return bad_line(what, f"For this address, the type is {type_text(fitting)}.")
    return bad_line(what)


def read_whole_record(
    words: Sequence[Word], verb: str
) -> tuple[ParsedRecord, bytes, tuple[str, ...]]:
    """Parse the record given to *verb* (ADD or REPLACE), and return it with its case-preserving
    rdata and any warnings. Raises InputError if the record is invalid or has no data."""
    text = _record_text(words)
    if not words[-1].is_after_options:
        _refuse_mistyped_view(text)
    record, owner, data = _read(words, text, f"{verb}: {{name}} A 192.0.2.1")
    if record.written_rdata is None:
        hint = " To delete records, use REMOVE." if verb == "REPLACE" else ""
        raise bad_line("the record has no data.", f"Usage: {verb}: name [ttl] TYPE data.{hint}")
    if record.rrtype in _TARGET_AT:
        _refuse_address_as_target(record.owner, record.rrtype, record.written_rdata)
    if _DRY_RUN.fullmatch(data) and not words[-1].is_after_options:
        raise bad_line('"dry run" would be published as text.', "The option is dry-run.")
    warnings = [
        f"{word.raw[:40]} is not an option here, so it is part of the data"
        for word in words[-2:]
        if "--" in word.raw and re.match("--[a-z]", word.raw) and not word.is_after_options
    ]
    try:
        check_owner_text(owner, warnings.append)
        warn_if_doubled(record.written_owner, warnings.append)
        check_data(record.rrtype, data, warnings.append)
    except ParseError as error:
        raise bad_line(f"{error}.") from None
    return record, record.written_rdata, tuple(warnings)


def _record_text(words: Sequence[Word]) -> str:
    """Return *words* as a typed line, in which each shell argument of the data is one value."""
    if not words[-1].is_from_shell:
        return raw_text(words)
    if not words[0].raw.strip():
        raise bad_line("the name is empty.")
    types = (at for at, word in enumerate(words) if at and not is_before_type(word.raw))
    start = next(types, len(words)) + 1
    try:
        rrtype = parse_fields(raw_text(words[1:start]))[1]
    except ParseError:
        return raw_text(words)
    data = words[start:]
    if rrtype in TEXT_TYPES:
        is_plain = all(re.fullmatch(r'[^\s"]+', word.raw) for word in data)  # They form one text.
    else:
        is_plain = len(data) == 1 and bool(data[0].raw.strip())  # It holds all the fields.
    values = (word.raw if is_plain else _as_value(rrtype, word) for word in data)
    return " ".join((raw_text(words[:start]), *values))


def _as_value(rrtype: int, word: Word) -> str:
    """Return a shell argument with the quotes that it needs as one field of record data."""
    text, is_text = word.raw, rrtype in TEXT_TYPES
    if '"' in text:
        return quote(text) if is_text and not text.lstrip("( ").startswith('"') else text
    if text and not re.search(r"[\s;]|\(.*\)", text) and not (is_text and word.is_after_options):
        return text
    key, equals, value = text.partition("=")
    return f'{key}="{value}"' if equals and rrtype in (HTTPS, SVCB) else f'"{text}"'


def _wrong_order(verb: str, words: Sequence[Word]) -> InputError | None:
    """Return the error for an invalid record whose words are in the wrong order, or None."""
    for word in words:
        key, equals, _ = word.raw.lower().partition("=")
        if equals and key in _MISPLACED:
            return bad_line(f'"{word.raw[:40]}" is unexpected here.', _MISPLACED[key])
    if len(words) > 1 and words[1].raw.lower() == "ttl":
        return bad_line("TTL is not a record type.", _MISPLACED["ttl"])
    if len(words) < 3:
        return None
    first, second, rest = words[0].raw, words[1].raw, raw_text(words[2:])[:200]
    if (
        second.upper() in (*TYPE_NAMES, "CH", "HS")
        or second[:1].isdigit()
        or is_before_type(second)
    ):
        return None
    if first.upper() in TYPE_NAMES:
        hint = _suggest(verb, f"{second} {first} {rest}")
        example = f"For example: {verb} www.example.com A 192.0.2.1"
        return bad_line("the name comes before the type.", hint or example)
    if not re.fullmatch(r"@|[\w*][\w.-]*", second):
        return None
    with suppress(ParseError):
        parse_record(f". {rest}")
        if "." in first and "." in second and not second.startswith("_"):
            return bad_line("a record has one name.", "Write whole names, with a line for each.")
        host, zone = (second, first) if "." in first else (first, second)
        name = zone if host == "@" else f"{host}.{zone}"
        return bad_line("the host and the zone form one name.", _suggest(verb, f"{name} {rest}"))
    return None


def _missing_type(verb: str, owner: str, rest: str) -> InputError | None:
    """Return the error for a line without a type, such as ``www.example.com 192.0.2.1``, or
    None."""
    if owner.upper() == "PTR" and (reverse := reverse_name(split_field(rest)[0])):
        record = f"{reverse} PTR {split_field(rest)[1].strip()}"
        return bad_line("the name comes before the type.", _suggest(verb, record))
    if owner.upper() in TYPE_NAMES:
        return None
    for field in rest.split()[:3]:
        if reverse_name(field):
            rrtype = "AAAA" if ":" in field else "A"
            return bad_line(f"the record type is missing before {field}.",
                            _suggest(verb, f"{owner} {rrtype} {field}"))  # fmt: skip
        if not is_ttl(field) and field.upper() != "IN":
            break
    return None


def _refuse_address_as_target(owner: WireName, rrtype: int, rdata: bytes) -> None:
    target = b".".join(labels(rdata[_TARGET_AT[rrtype] :])).decode("latin-1")
    reverse = reverse_name(target)
    if reverse is None:
        return
    what = f"{type_text(rrtype)} data needs a host's name, and {target} is an IP address."
    host = name_text(owner).removesuffix(".")
    if rrtype == PTR:
        raise bad_line(what, f"For the name of that address, write: {reverse} PTR {host}")
    raise bad_line(what, f"Give the host a name with an {'AAAA' if ':' in target else 'A'} record, "
                         "and use that name here.")  # fmt: skip


def _refuse_mistyped_view(text: str) -> None:
    """Raise InputError if the record in *text* ends in a mistyped ``view=name``, which would
    otherwise be treated as record data and published to all clients."""
    for match in _LIKE_VIEW.finditer(text, max(0, len(text) - 200)):
        if _is_near_view((match[1] or match[2]).lower()) and not _is_quoted(text, match.start()):
            what = f"{match[0]} looks like the option view=NAME, but would be public record data."
            hint = "Write view=NAME last. If it is data, put the data in double quotes"
            raise bad_line(what, f"""{hint}; in a shell: '"some text"'.""")


def _is_near_view(word: str) -> bool:
    """Return whether *word* is ``view``, except for one letter or for the order of its letters."""

    def shortened(text: str) -> set[str]:
        return {text, *(text[:at] + text[at + 1 :] for at in range(len(text)))}

    return sorted(word) == sorted(VIEW) or bool(shortened(word) & shortened(VIEW))


def _is_quoted(text: str, at: int) -> bool:
    return len(re.findall(r'(?<!\\)"', text[:at])) % 2 == 1
