"""Accepts, with a warning, the minor zone file errors that BIND, NSD and Knot accept.

This applies only to zone files.  In interactive input the same error is probably a typo, and is
rejected.
"""

import re
import struct
from contextlib import suppress
from typing import Final

from dns_node.dns.zone.chunks import lines_of, search
from dns_node.dns.zone.record_line import TTL_S_MAX
from dns_node.wire.names import ROOT, NameParseError, spell_name
from dns_node.wire.own_types import OBSOLETE
from dns_node.wire.pasted_text import ANY_QUOTE, straighten_line
from dns_node.wire.plain_record import TYPED, plain_rdata
from dns_node.wire.rdata import (
    RdataParseError,
    canonical_rdata,
    has_at_sign,
    replace_at_sign,
    spell_master_rdata,
    spell_rdata,
    type_text,
)
from dns_node.wire.rrtypes import CDS, DLV, DS, HTTPS, NS, SMIMEA, SOA, SPF, SSHFP, SVCB, TLSA, TXT

WRITTEN_TTL_S_MAX: Final = 2**32 - 1
"""The largest value of the TTL field; values above `TTL_S_MAX` mean 0 (RFC 2181 section 8)."""

_DIGESTS: Final = {
    DS: (2, 1, 1), CDS: (2, 1, 1), DLV: (2, 1, 1), SSHFP: (1, 1),
    TLSA: (1, 1, 1), SMIMEA: (1, 1, 1),
}  # fmt: skip
"""Sizes in octets of the numeric fields before the digest, by type."""

_AGE: Final = re.compile(r"(\s*)\[AGE:\d+\]", re.IGNORECASE)
_VENDOR_TYPE: Final = re.compile(r"\s*(?:(?:\d\w*|IN)\s+)*(WINS|WINSR|WINS-R|LUA)\s", re.IGNORECASE)
_GENERIC: Final = re.compile(r"\\# ([0-9]{1,5}) ([0-9a-f]+)")
_SIMPLE_SOA: Final = re.compile(r"[ \t]+".join([r"([A-Za-z0-9_.-]+)"] * 2 + [r"([0-9]{1,10})"] * 5))
_NO_HOST: Final = re.compile(r"[&$^%!{}<>\[\]@]")


def straighten_strings(text: str) -> tuple[str, list[int]]:
    """Return the *text* of a file with straight quotes in place of typographic ones around strings,
    and the numbers of the lines that had them."""
    if text.isascii() or search(ANY_QUOTE, text) is None:
        return text, []
    lines, changed = [], []
    for number, line in enumerate(lines_of(text), 1):
        lines.append(straighten_line(line))
        if lines[-1] != line:
            changed.append(number)
    return "\n".join(lines), changed


def unquote_owner(text: str) -> str:
    """Remove the quotes around the owner name *text*. An escaped quote is a part of the name."""
    if '"' not in text:
        return text
    bare = text.strip('"')
    backslashes = len(bare) - len(bare.rstrip("\\"))
    return f'{bare}"' if backslashes % 2 else bare


def escape_placeholders(host: str) -> str:
    """Return the name server *host* with decimal escapes for the characters that `read_rdata`
    refuses, because they suggest a placeholder of a template."""

    def escape(found: re.Match[str]) -> str:
        return f"\\{ord(found[1]):03}" if _NO_HOST.match(found[1]) else found[0]

    return re.sub(r"\\?(.)", escape, host) if _NO_HOST.search(host) else host


def without_age(fields: str) -> tuple[str, str]:
    """Remove the ``[AGE:…]`` time stamp of Windows DNS exports from *fields*, the text after the
    owner.  Return the remaining text and a warning or ''."""
    found = _AGE.match(fields)
    if found is None:
        return fields, ""
    return fields[found.end() :], f"{found[0].strip()}, a time stamp of Windows DNS, is left out."


def vendor_type(fields: str) -> str:
    """Return the record type in *fields* (the text after the owner) if it is vendor-specific, such
    as WINS or LUA; otherwise ''."""
    found = _VENDOR_TYPE.match(fields)
    return found[1].upper() if found else ""


def normalize_ttl(ttl_s: int) -> tuple[int, str]:
    """Return (*ttl_s*, ''), or (0, a warning) if the TTL exceeds the maximum of RFC 2181."""
    if ttl_s <= TTL_S_MAX:
        return ttl_s, ""
    return 0, f"the TTL {ttl_s} is above {TTL_S_MAX}; it counts as 0 (RFC 2181 section 8)."


def read_rdata(rrtype: int, text: str, origin: bytes | None) -> tuple[bytes, str]:
    """Parse rdata like `spell_master_rdata`, but tolerate minor errors.  Return the rdata and a
    warning or ''.  Raises TypeParseError if a zone can't store the type, and RdataParseError if
    *text* is invalid."""
    if rrtype == NS and text != "@" and _NO_HOST.search(text.removesuffix(".@")):
        raise RdataParseError(f"{text[:60]} is not a host name; write the name of your name server")
    if (simple := _read_simple(rrtype, text, origin or ROOT)) is not None:
        return simple, ""
    if (plain := replace_at_sign(rrtype, text, origin)) != text:
        rdata, _ = read_rdata(rrtype, plain, origin)
        return rdata, f"the trailing @ in {text[:60]} stands for the origin."
    try:
        rdata = spell_master_rdata(rrtype, text, origin, signatures=True)
    except RdataParseError as error:
        if rrtype in (TXT, SPF) and text.startswith('"'):
            # This parser differs only in splitting long strings; it raises any other error again.
            split = spell_rdata(rrtype, text)
            return split, "a string of over 255 octets is split (RFC 1035 section 3.3)."
        odd = (
            _read_generic(rrtype, text)
            or _read_digest(rrtype, text)
            or _read_alias(rrtype, text, origin)
            or _read_locator(rrtype, text)
        )
        if odd is None:
            raise
        return odd, f"{error}; it is served unchanged."
    if rrtype in OBSOLETE:
        return rdata, f"the type {type_text(rrtype)} is obsolete (RFC 1035 section 3.3)."
    if rrtype == SOA and has_at_sign(text):
        mailbox = text.split()[1]
        what = f"the SOA's mailbox {mailbox} has an @, which is served unchanged"
        return rdata, f"{what}; write {mailbox.replace('@', '.', 1)} (RFC 1035 section 8)."
    return rdata, ""


def _read_simple(rrtype: int, text: str, origin: bytes) -> bytes | None:
    """Parse data that needs no tokenizer, which would take most of the time for a small zone.
    Return None for any other *text*."""
    if rrtype in TYPED and TYPED[rrtype].fullmatch(text):
        return plain_rdata(rrtype, text, origin)
    if rrtype == SOA and (found := _SIMPLE_SOA.fullmatch(text)):
        server, mailbox, *numbers = found.groups()
        with suppress(NameParseError, struct.error):
            names = spell_name(server, origin) + spell_name(mailbox, origin)
            return names + struct.pack("!5I", *map(int, numbers))
    return None


def _read_generic(rrtype: int, text: str) -> bytes | None:
    """Parse the data that `_read_digest` and `_read_alias` accept, in the generic form of RFC 3597,
    in which it is exported. Return None for any other *text*."""
    found = _GENERIC.fullmatch(text)
    if found is None or len(found[2]) != 2 * int(found[1]):
        return None
    rdata = bytes.fromhex(found[2])
    if rrtype in _DIGESTS and len(rdata) > sum(_DIGESTS[rrtype]):
        return rdata
    if rrtype in (SVCB, HTTPS) and rdata.startswith(bytes(2)):
        with suppress(RdataParseError):
            return bytes(2) + canonical_rdata(rrtype, b"\0\1" + rdata[2:])[2:]
    return None


def _read_digest(rrtype: int, text: str) -> bytes | None:
    """Parse rdata that ends with a digest, such as DS, without checking the digest's length. Return
    None for other types or malformed *text*."""
    sizes = _DIGESTS.get(rrtype, ())
    numbers, digits = text.split()[: len(sizes)], "".join(text.split()[len(sizes) :])
    if not sizes or not digits:
        return None
    try:
        head = b"".join(int(n).to_bytes(size) for n, size in zip(numbers, sizes, strict=True))
        return head + bytes.fromhex(digits)
    except ValueError, OverflowError:
        return None


def _read_locator(rrtype: int, text: str) -> bytes | None:
    """Parse L64 or NID rdata (RFC 6742) whose hexadecimal groups may lack leading zeros. Return
    None for other types or malformed *text*."""
    preference, _, locator = text.partition(" ")
    groups = locator.strip().split(":")
    if type_text(rrtype) not in ("L64", "NID") or "" in groups:
        return None
    try:
        whole = ":".join(group.zfill(4) for group in groups)
        return spell_master_rdata(rrtype, f"{preference} {whole}")
    except RdataParseError:
        return None


def _read_alias(rrtype: int, text: str, origin: bytes | None) -> bytes | None:
    """Return the data of an alias (SVCB, HTTPS) that has parameters, which clients ignore (RFC 9460
    section 2.4.2)."""
    priority, _, rest = text.partition(" ")
    if rrtype not in (SVCB, HTTPS) or priority != "0":
        return None
    try:
        return bytes(2) + spell_master_rdata(rrtype, f"1 {rest}", origin)[2:]
    except RdataParseError:
        return None
