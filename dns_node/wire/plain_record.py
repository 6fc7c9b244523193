"""A fast parser for simple lines of master files.

Nine of ten lines in a large zone are ``name [ttl] [IN] TYPE data`` without quotes, parentheses,
escapes or comments.  The result equals that of the full parser.  For any other line these functions
return None, and the caller uses the full parser.
"""

import re
import struct
from itertools import repeat
from typing import Any

import dns.exception
import dns.ipv4
import dns.ipv6

from dns_node.wire.names import NameParseError, spell_name
from dns_node.wire.rrtypes import AAAA, CNAME, MX, NS, PTR, TXT, A

_LINE = re.compile(
    r"([A-Za-z0-9_*-][A-Za-z0-9_*.-]*|@)?[ \t]+(?:([0-9]{1,9})[ \t]+)?(?:IN[ \t]+)?"
    r"(A|AAAA|NS|CNAME|PTR|MX|TXT)[ \t]+"
    r'([A-Za-z0-9_*.:-]+|@|[0-9]{1,5}[ \t]+[A-Za-z0-9_*.-]+|"[A-Za-z0-9_=:/+,. -]{1,255}")[ \t]*'
)
_NAME = re.compile(r"[A-Za-z0-9_*.-]+|@")
_TYPES = {"A": A, "AAAA": AAAA, "NS": NS, "CNAME": CNAME, "PTR": PTR, "MX": MX, "TXT": TXT}
ADDRESSES: dict[int, Any] = {A: dns.ipv4, AAAA: dns.ipv6}
"""The dnspython module that converts each address type.  Address records change most often, so they
bypass the tokenizer and rdata objects."""

_IPV4 = re.compile(r"\.".join([r"(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])"] * 4))
_GROUP = re.compile(r"[0-9A-Fa-f]{1,4}")
_IPV6 = re.compile("(G(?::G){0,7})?(?:::(G(?::G){0,6})?)?".replace("G", _GROUP.pattern))
_GROUPS = struct.Struct("!8H")
_HOST = r"[A-Za-z0-9_*.-]+"
TYPED = {
    **dict.fromkeys((NS, CNAME, PTR), re.compile(_HOST)),
    MX: re.compile(rf"[0-9]{{1,5}} {_HOST}"),
    TXT: re.compile(r'"[ !#-\[\]-~]{1,255}"'),
}
"""Patterns, by type, for user-entered rdata that is simple enough for `plain_rdata`."""

_PREFERENCE_MAX = 65_535


def split_plain(line: str) -> tuple[str, int | None, int, str] | None:
    """Split a simple record line into (owner, TTL, type, rdata text); None for any other line.  An
    omitted owner is "" and an omitted TTL is None."""
    match = _LINE.fullmatch(line)
    if match is None:
        return None
    owner, ttl, kind, data = match.groups()
    return owner or "", None if ttl is None else int(ttl), _TYPES[kind], data


def plain_rdata(rrtype: int, text: str, origin: bytes) -> bytes | None:
    """Return the case-preserving wire form of *text*, or None if the full parser is needed.  *text*
    must come from `split_plain` or match `TYPED`."""
    if rrtype in ADDRESSES:
        return plain_address(rrtype, text)
    try:
        if rrtype == TXT:
            octets = text.encode()
            return bytes((len(octets) - 2,)) + octets[1:-1] if octets[:1] == b'"' else None
        if rrtype == MX:
            preference, _, exchange = text.partition(" ")
            if not exchange or not preference.isdigit() or int(preference) > _PREFERENCE_MAX:
                return None
            return int(preference).to_bytes(2) + spell_name(exchange.strip(), origin)
        return spell_name(text, origin) if _NAME.fullmatch(text) else None
    except NameParseError:
        return None


def plain_address(rrtype: int, text: str) -> bytes | None:
    """Return the octets of an A or AAAA address (RFC 4291 section 2.2), or None if invalid."""
    if rrtype == A:
        found = _IPV4.fullmatch(text)
        return None if found is None else bytes(map(int, found.groups()))
    if found := _IPV6.fullmatch(text):
        before, after = map(_GROUP.findall, found.groups(""))
        missing = 8 - len(before) - len(after)
        if missing > 0 if "::" in text else missing == 0:
            return _GROUPS.pack(*map(int, before + ["0"] * missing + after, repeat(16)))
    try:
        octets: bytes = ADDRESSES[rrtype].inet_aton(text)
    except dns.exception.DNSException:
        return None
    return octets
