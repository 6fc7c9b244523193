"""Replaces one address, name or text within record data, leaving the rest unchanged."""

import re
from typing import Final

from dns_node.diagnostics.utf8 import escape_octets
from dns_node.dns.zone.entered_names import Context
from dns_node.dns.zone.entered_values import (
    TEXT_TYPES,
    is_one_text,
    quote,
    read_value,
    strings_of,
)
from dns_node.wire.display import display_rdata
from dns_node.wire.names import ParseError, parse_name, reverse_name
from dns_node.wire.rdata import rdata_text, spell_rdata

_VALUE: Final = re.compile(r'(?:\\.|[^\s",;=()\\])+')
_MECHANISM: Final = re.compile(r"[-+~?]?(?:ip4|ip6|a|mx|ptr|include|exists):", re.IGNORECASE)
"""Matches the SPF mechanism prefixes that can precede a value (RFC 7208 section 4.6.1)."""


def replace_value(rrtype: int, rdata: bytes, old: str, new: str, context: Context) -> bytes:
    """Return *rdata* with *new* in place of each whole value *old*: 203.0.113.5 is not a part of
    203.0.113.50.  Raises ParseError if the result is invalid."""
    text = rdata_text(rrtype, rdata)
    if old in (text, display_rdata(rrtype, rdata)):
        return read_value(rrtype, new, context)
    if rrtype not in TEXT_TYPES:
        replaced = _replace_words(text, old, new)
        return rdata if replaced == text else read_value(rrtype, replaced, context)
    strings = strings_of(rdata)
    if b"".join(strings) == old.encode():
        return read_value(rrtype, new, context)
    if is_one_text(strings):
        strings = [b"".join(strings)]  # A value may lie across the border of two strings.
    texts = [string.decode(errors="surrogateescape") for string in strings]
    changed = [_replace_words(each, old, new) for each in texts]
    if changed == texts:
        return rdata
    written = " ".join(map(quote, changed)).replace("\n", "\\010")
    return spell_rdata(rrtype, escape_octets(written))


def _replace_words(text: str, old: str, new: str) -> str:
    wanted = _comparable(old)

    def replace(word: re.Match[str]) -> str:
        if _comparable(word[0]) == wanted:
            return new
        prefix = _MECHANISM.match(word[0])
        if prefix and _comparable(word[0][prefix.end() :]) == wanted:
            return prefix[0] + new
        return word[0]

    return _VALUE.sub(replace, text)


def _comparable(word: str) -> bytes | str:
    """Return a value that is equal for all spellings of one address or one name."""
    try:
        return reverse_name(word) or parse_name(word)
    except ParseError:
        return word
