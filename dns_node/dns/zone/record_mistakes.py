"""Finds likely mistakes in records that people type in master file syntax.

The console, the HTTP API and the Text tab give such text a fixed meaning, whereas forms interpret
it (`entered_names`, `entered_values`). The rules and messages here are those of the forms. Text
without a sensible meaning raises ParseError, and suspicious text gets a warning. A name with a
final dot is never refused, so that every stored record can be written again.
"""

import json
import re
from collections.abc import Sequence
from typing import Final

from dns_node.dns.zone.entered_names import (
    Context,
    Warn,
    check_host_characters,
    describe_relative,
    refuse_address_as_host,
    refuse_url,
    warn_if_doubled,
)
from dns_node.dns.zone.entered_values import (
    FIELDS,
    TEXT_TYPES,
    Kind,
    check_text_end,
    describe_comment,
    split_comment,
    split_words,
)
from dns_node.dns.zone.final_dots import looks_absolute
from dns_node.dns.zone.record_line import quote_caa_value
from dns_node.wire.names import ROOT, NameParseError, spell_name, split_instance
from dns_node.wire.pasted_text import is_quoted, straighten_quotes
from dns_node.wire.rrtypes import CAA, HTTPS, MX, NAPTR, SOA, SVCB

_WITH_STRINGS: Final = (*TEXT_TYPES, CAA, HTTPS, SVCB, NAPTR)
_HOST_AT: Final = {NAPTR: 5} | {
    rrtype: kinds.index(Kind.HOST) for rrtype, kinds in FIELDS.items() if Kind.HOST in kinds
}
_COMMA: Final = re.compile(r"(?<!\\),")


def check_owner(text: str, warn: Warn, origin: bytes | None = None) -> None:
    """Check the owner name *text*, which is absolute unless there is an *origin*."""
    check_owner_text(text, warn, origin)
    warn_if_doubled(spell_name(text, origin), warn)


def check_owner_text(text: str, warn: Warn, origin: bytes | None = None) -> None:
    """Check that the owner name *text* is neither a URL nor a list of names."""
    try:
        refuse_url(text)
        if "," in text and _COMMA.search(split_instance(text, origin)[1]):
            raise NameParseError(f'"{text[:80]}" has a comma; write one record for each name')
    except NameParseError as error:
        if not text.endswith("."):
            raise
        warn(f"{str(error).removesuffix('.')}.")


def check_data(rrtype: int, text: str, warn: Warn, origin: bytes | None = None) -> None:
    """Check the valid record data *text*. With an *origin*, the text is part of a zone file;
    otherwise it is what `parse_record` reads."""
    text = text.strip()
    if text.startswith("\\#"):
        return
    if rrtype in TEXT_TYPES and origin is None and '"' not in text and not is_quoted(text):
        check_text_end(text, warn)  # The whole text is one string.
        return
    text = quote_caa_value(rrtype, straighten_quotes(text))
    data = text
    if ";" in text:
        check_comment(rrtype, text, warn)
        data = split_comment(text)[0]
    if rrtype in TEXT_TYPES:
        _check_strings(data, warn)
    elif rrtype in (MX, SOA) and origin is None and text.startswith("["):
        _check_host(rrtype, json.loads(text)[0], warn, origin)
    elif (at := _HOST_AT.get(rrtype)) is not None:
        for host in _words(data)[at : at + 1]:
            _check_host(rrtype, host, warn, origin)


def check_comment(rrtype: int, line: str, warn: Warn) -> None:
    """Warn if the comment in *line* may have been meant as data."""
    data, comment = split_comment(line)
    if comment.strip("; ") and (rrtype in _WITH_STRINGS or not data.endswith((" ", "\t", ")"))):
        warn(describe_comment(comment))


def _words(data: str) -> Sequence[str]:
    bare = (word if "\\" in word else word.strip("()") for word in split_words(data))
    return [word for word in bare if word]


def _check_strings(data: str, warn: Warn) -> None:
    check_text_end(data, warn)
    words = _words(data)
    if len(words) > 1 and not all(word.startswith('"') for word in words):
        warn(
            f"The text becomes {len(words)} strings, which most clients join without spaces."
            " For one text, put all of it in double quotes."
        )


def _check_host(rrtype: int, text: str, warn: Warn, origin: bytes | None) -> None:
    if text == "@" and origin is None:
        what = "@ stands for the zone only in a zone file"
        if rrtype not in (HTTPS, SVCB):  # There, the root means the owner (RFC 9460 section 2.5).
            raise NameParseError(f"{what}; write the zone's whole name")
        warn(f'{what}; here it is taken as ".".')
        return
    if not text.endswith("."):
        refuse_url(text)
    try:
        refuse_address_as_host(text)
    except NameParseError as error:
        warn(f"The target is taken as a name: {error}.")
        return
    base = origin or ROOT
    check_host_characters(split_instance(text, origin)[1], Context(base.lower(), base, warn))
    name = spell_name(text, origin)
    warn_if_doubled(name, warn)
    if origin is not None and looks_absolute(text):
        warn(describe_relative(text, name))
    elif origin is None and "." not in text and text.lower() != "localhost":
        warn(
            f'The target {text} is taken as the complete name "{text}.", outside the zone.'
            " For a host in the zone, write its whole name."
        )
