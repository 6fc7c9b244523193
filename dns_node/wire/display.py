"""Human-readable Unicode forms of names and record data.

A display form is used only if it parses back to the same octets and can't be mistaken for other
text.  Everything else keeps the ASCII form used in zone files.
"""

import re
import unicodedata
from functools import lru_cache
from typing import Final

from dns_node.wire.names import ParseError, name_text, spell_name, split_instance
from dns_node.wire.plain_record import ADDRESSES
from dns_node.wire.rdata import rdata_text, spell_master_rdata

_A_LABEL: Final = re.compile(r"(?<![^.])xn--[a-z0-9-]+(?=\.)")
_STRING_OR_WORD: Final = re.compile(r'"(?:[^"\\]|\\.)*+"|(?:[^\s"\\]|\\.)++')
_ESCAPES: Final = re.compile(r"((?:\\(?:12[89]|1[3-9]\d|2\d\d))++)|\\.")
"""A run of escaped octets beyond ASCII, or any other escape."""

_SIMILAR_SCRIPTS: Final = frozenset(("LATIN", "CYRILLIC", "GREEK", "ARMENIAN", "CHEROKEE"))
_LIKE_LATIN: Final = frozenset(
    "\u0430\u0441\u0501\u0435\u04bb\u0456\u0458\u04cf\u043e\u0440\u051b\u0455\u051d\u0445\u0443"
    "\u03b1\u03b9\u03bd\u03bf\u03c1\u03c5"
)
"""Cyrillic and Greek letters that look like ASCII letters."""


def may_differ(octets: bytes) -> bool:
    """Return whether the name or rdata in *octets* may have a Unicode display form. False means
    that it is certain to be displayed as its ASCII text."""
    return not octets.isascii() or b"xn--" in octets


def display_name(name: bytes) -> str:
    """Return the absolute text of *name*, with U-labels in place of A-labels (RFC 5890), and with
    a DNS-SD instance decoded from UTF-8."""
    plain = name_text(name)
    if not may_differ(name):
        return plain
    instance, rest = split_instance(plain)
    text = _A_LABEL.sub(lambda label: _u_label(label[0]), rest)
    if instance:
        text = f"{_decode_escapes(instance)}.{text}"
    try:
        # Escapes have another meaning in Unicode text; without any, the labels were checked.
        return text if "\\" not in text or spell_name(text) == name else plain
    except ParseError:
        return plain


@lru_cache(maxsize=4096)
def _u_label(a_label: str) -> str:
    """Return the U-label for *a_label*, or *a_label* itself if that is invalid or misleading."""
    try:
        text = a_label.removeprefix("xn--").encode().decode("punycode")
        is_valid = name_text(spell_name(text)) == f"{a_label}."
    except UnicodeError, ParseError:
        return a_label
    return text if is_valid and text.isprintable() and not _is_misleading(text) else a_label


def _is_misleading(label: str) -> bool:
    """Return whether *label* mixes similar scripts, or imitates ASCII (UTS 39 sections 4 and 5)."""
    letters = set(filter(str.isalpha, label))
    scripts = {unicodedata.name(letter, "").partition(" ")[0] for letter in letters}
    return len(scripts & _SIMILAR_SCRIPTS) > 1 or letters <= _LIKE_LATIN


def display_rdata(rrtype: int, rdata: bytes) -> str:
    """Return the master file text of *rdata*, with Unicode in its names and strings."""
    plain = rdata_text(rrtype, rdata)
    if rrtype in ADDRESSES or not may_differ(rdata):
        return plain
    text = display_text(plain)
    try:
        if text == plain or spell_master_rdata(rrtype, text, signatures=True) == rdata:
            return text
    except ParseError:
        pass
    return plain


def display_text(text: str) -> str:
    """Return *text*, such as a line of the change history, with Unicode in its absolute names and
    quoted strings.  The result is meant for people to read, not for parsing."""
    if "xn--" not in text and "\\" not in text:
        return text
    try:
        return _STRING_OR_WORD.sub(lambda word: _display_word(word[0]), text)
    except ValueError:
        return text


def _display_word(word: str) -> str:
    if word.startswith('"'):
        return _decode_escapes(word)
    is_encoded = "xn--" in word or ("\\" in word and "._" in word)
    return display_name(spell_name(word)) if is_encoded and word.endswith(".") else word


def _decode_escapes(text: str) -> str:
    return _ESCAPES.sub(lambda found: _unescape(found[1]) if found[1] else found[0], text)


def _unescape(escapes: str) -> str:
    """Return a run of ``\\DDD`` with the printable UTF-8 characters in it decoded."""
    text = bytes(map(int, escapes.split("\\")[1:])).decode(errors="surrogateescape")
    return "".join(
        character
        if character.isprintable()
        else "".join(f"\\{octet}" for octet in character.encode(errors="surrogateescape"))
        for character in text
    )
