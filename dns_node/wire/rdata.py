"""Conversion of record data between text and canonical wire form.

All types that dnspython knows are supported; other types use the generic form of RFC 3597.
Canonical means uncompressed, with embedded names in lower case where RFC 4034 section 6.2 requires
it, so equal records have equal octets.  The ``spell_…`` functions preserve case instead (see
`spelling`).
"""

import base64
import json
import re
import struct
from collections.abc import Callable, Iterable
from functools import lru_cache
from typing import IO, Final

import dns.exception
import dns.immutable
import dns.name
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import dns.rdtypes.ANY.LOC
import dns.tokenizer
import dns.wire
from dns.rdtypes.svcbbase import Param, ParamKey, SVCBBase

from dns_node.diagnostics.suggestions import nearest
from dns_node.diagnostics.utf8 import describe_invalid_utf8, escape_octets
from dns_node.wire.names import ROOT, NameParseError, ParseError, dnspython_name, spell_name
from dns_node.wire.own_types import REPLACED_BY_MX
from dns_node.wire.pasted_text import is_quoted, straighten_quotes
from dns_node.wire.plain_record import ADDRESSES, TYPED, plain_rdata
from dns_node.wire.plain_text import PLAIN_TEXTS
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import (
    AAAA,
    CNAME,
    DNAME,
    MX,
    NS,
    OPT,
    PTR,
    RRSIG,
    SOA,
    SPF,
    SRV,
    TXT,
    TYPES,
    A,
    RRType,
)
from dns_node.wire.signature_text import SIGNER_TEXTS
from dns_node.wire.spelling import SPELLED_TYPES, fold_rdata

SOA_TIMERS = (1, 3600, 600, 604_800, 300)
"""Default serial, refresh, retry, expire and minimum for a SOA that is written without them."""

RDATA_OCTETS_MAX = 65_535
STRING_OCTETS_MAX = 255
_IN = dns.rdataclass.IN
_SEA_LEVEL_CM = 10_000_000  # RFC 1876 section 2
_ADDRESS_OCTETS = {A: 4, AAAA: 16}
_AT_END = re.compile(r"(?<=[^\s\\])\.@(?!\S)")
_STRING_OR_AT_END = re.compile(rf'(\\.|"(?:[^"\\]|\\.)*+"?)|{_AT_END.pattern}')
_AT_SIGN = re.compile(r"(?<=[^\\])@.")

_EMPTY_REASONS = ("", "Text input is malformed.", "Text input ended unexpectedly.")
"""Generic reasons of dnspython, which do not help the user."""
_SELF_EXPLAINING = (A, AAAA, NS, CNAME, PTR, DNAME)
BINDING_TYPES: Final = (dns.rdatatype.SVCB, dns.rdatatype.HTTPS)
_PLACEHOLDER: Final = b"\0\4\0\0\0\0"
_WORD: Final = re.compile(r'(?:"(?:[^"\\]|\\.)*+"|[^\s"\\();]|\\.)++|;.*')
_ECH: Final = re.compile(r'ech=("?)([A-Za-z0-9+/]+=*)\1')


# Parses SVCB and HTTPS data with an opaque ``ech`` value, as BIND does. dnspython checks the inner
# structure of that value, which only concerns TLS clients. It therefore gets a placeholder, and the
# real value is put back afterwards.
@dns.immutable.immutable
class _OpaqueEch(Param):
    def __init__(self, value: bytes):
        self.value = value

    def to_text(self) -> str:
        """Return the value in base64."""
        return f'"{base64.b64encode(self.value).decode()}"'

    def to_wire(self, file: IO[bytes], origin: dns.name.Name | None = None) -> None:
        """Write the value to *file*."""
        file.write(self.value)


def binding_from_text(
    rrtype: dns.rdatatype.RdataType, text: str, parse: Callable[[str], dns.rdata.Rdata]
) -> dns.rdata.Rdata:
    """Parse SVCB or HTTPS rdata *text* with the dnspython parser *parse*, treating the ``ech``
    value as opaque. Raises the exceptions of *parse*."""
    if text.lstrip().startswith("\\#"):
        generic = dns.rdata.from_text(dns.rdataclass.IN, dns.rdatatype.NULL, text)
        return binding_from_wire(rrtype, generic.to_digestable())
    for word in list(_WORD.finditer(text))[2:]:  # Parameters follow the priority and the target.
        if ech := _ECH.fullmatch(word[0]):
            parameter = f"ech={base64.b64encode(_PLACEHOLDER).decode()}"
            rdata = parse(text[: word.start()] + parameter + text[word.end() :])
            return _with_ech(rdata, base64.b64decode(ech[2], validate=True))
    return parse(text)


def binding_from_wire(rrtype: dns.rdatatype.RdataType, octets: bytes) -> dns.rdata.Rdata:
    """Parse SVCB or HTTPS rdata in wire format (RFC 9460 section 2.2), treating the ``ech`` value
    as opaque. Raises dnspython's exceptions."""
    parser, ech = dns.wire.Parser(octets), b""
    parser.get_uint16()
    parser.get_name()
    checked = bytearray(octets[: parser.current])
    while parser.remaining():
        key, value = parser.get_uint16(), parser.get_counted_bytes(2)
        if key == ParamKey.ECH and value:
            ech, value = value, _PLACEHOLDER
        checked += struct.pack("!HH", key, len(value)) + value
    rdata = dns.rdata.from_wire(dns.rdataclass.IN, rrtype, bytes(checked), 0, len(checked))
    return _with_ech(rdata, ech) if ech else rdata


def _with_ech(rdata: dns.rdata.Rdata, ech: bytes) -> dns.rdata.Rdata:
    assert isinstance(rdata, SVCBBase)
    return rdata.replace(params={**rdata.params, ParamKey.ECH: _OpaqueEch(ech)})


class TypeParseError(ParseError):
    """The text is not a record type, or the type can't be stored in a zone."""


class RdataParseError(ParseError):
    """The text or octets are not valid rdata for their type."""


class _Tokenizer(dns.tokenizer.Tokenizer):
    """A tokenizer that reads non-ASCII names in record data like owner names."""

    def as_name(
        self,
        token: dns.tokenizer.Token,
        origin: dns.name.Name | None = None,
        relativize: bool = False,
        relativize_to: dns.name.Name | None = None,
    ) -> dns.name.Name:
        """Return the name in *token*."""
        if not token.value.isascii():
            name = dnspython_name(token.value, None if origin is None else origin.to_wire())
            token = dns.tokenizer.Token(token.ttype, name.to_text())
        return super().as_name(token, origin, relativize, relativize_to)


def parse_type(text: str) -> int:
    """Return the number of a type mnemonic or of ``TYPEnnn`` (RFC 3597 section 5).

    Meta types such as ANY are accepted too.  Raises TypeParseError, whose message suggests the
    closest mnemonic.
    """
    try:
        return _known_type(text.upper())
    except dns.exception.DNSException, ValueError:
        pass
    letters = sorted(text.upper())
    swapped = (each.name for each in TYPES.values() if sorted(each.name) == letters)
    near = nearest(text, dns.rdatatype.RdataType.__members__) or next(swapped, "")
    hint = f" (did you mean {near}?)" if near else " like A, MX or TYPE65534"
    raise TypeParseError(f'"{text[:40]}" is not a record type{hint}')


@lru_cache(maxsize=128)
def _known_type(text: str) -> int:
    return int(dns.rdatatype.from_text(text))


@lru_cache(maxsize=1024)
def type_text(rrtype: int) -> str:
    """Return the mnemonic of *rrtype*, or ``TYPEnnn``."""
    return dns.rdatatype.to_text(dns.rdatatype.RdataType.make(rrtype))


def is_meta_type(rrtype: int) -> bool:
    """Return whether *rrtype* exists in messages only: 0, OPT, and 128 to 255 (RFC 6895
    section 3.1), so that no zone can hold it."""
    return rrtype == 0 or rrtype == OPT or 128 <= rrtype <= 255


def check_data_type(rrtype: int, *, signatures: bool = False) -> None:
    """Raise TypeParseError if a zone can't store *rrtype*. Meta types are always rejected, and
    RRSIG is rejected unless *signatures* is true."""
    if is_meta_type(rrtype):
        raise TypeParseError(f"{type_text(rrtype)} is a meta type and can't be stored in a zone")
    if rrtype == RRSIG and not signatures:
        raise TypeParseError(
            "RRSIG records come from signing or from a signed zone file, not by hand"
        )


def parse_rdata(rrtype: int, text: str, origin: WireName | None = None) -> bytes:
    """Parse user-entered rdata into canonical wire form; `spell_rdata` gives the syntax."""
    return fold_rdata(rrtype, spell_rdata(rrtype, text, origin))


def spell_rdata(rrtype: int, text: str, origin: bytes | None = None) -> bytes:
    """Parse user-entered rdata *text* into wire form, preserving case.

    Accepts master file syntax (names are relative to *origin*, or absolute if it is None), the
    generic form of RFC 3597, and the forms of the legacy zone file format (``zfX.txt``):
    ``["mx.example.", 5]`` for MX, ``["mname", "rname"]`` for SOA (with `SOA_TIMERS`), and unquoted
    TXT text, which is read literally as one string.  Strings over 255 octets are split.  TXT
    strings need not be valid UTF-8.  Raises TypeParseError if a zone can't store the type, and
    RdataParseError if *text* is invalid.
    """
    text = text.strip()
    is_plain = rrtype in ADDRESSES or (rrtype in TYPED and TYPED[rrtype].fullmatch(text))
    if is_plain and (plain := plain_rdata(rrtype, text, origin or ROOT)) is not None:
        return plain
    check_data_type(rrtype)
    if "\n" in text:  # The following lines would be left out silently.
        raise RdataParseError("record data must be on one line")
    if text.startswith("[") and rrtype in (MX, SOA):
        return _parse_list(rrtype, text, origin)
    if rrtype not in (TXT, SPF) or is_quoted(text):
        text = straighten_quotes(text)
    text = replace_at_sign(rrtype, text, origin)
    if rrtype in (TXT, SPF) and text and not text.startswith("\\#"):
        strings = _read_strings(rrtype, text) if '"' in text else [_octets(text)]
        return _compose_strings(rrtype, text, strings)
    if why := describe_invalid_utf8(text):
        raise RdataParseError(f"{type_text(rrtype)} data: {why}")
    octets = spell_master_rdata(rrtype, text, origin)
    _check_mailbox(rrtype, text)
    return octets


def parse_master_rdata(
    rrtype: int, text: str, origin: WireName | None = None, *, signatures: bool = False
) -> bytes:
    """Parse rdata in master file syntax into canonical wire form (see `spell_master_rdata`)."""
    return fold_rdata(rrtype, spell_master_rdata(rrtype, text, origin, signatures=signatures))


def spell_master_rdata(
    rrtype: int, text: str, origin: bytes | None = None, *, signatures: bool = False
) -> bytes:
    """Parse rdata in master file syntax (RFC 1035 section 5.1) into wire form, preserving case.

    Names are relative to *origin* (None: the root).  RRSIG is allowed only if *signatures* is true.
    Raises TypeParseError if a zone can't store the type, and RdataParseError if *text* is invalid.
    """
    check_data_type(rrtype, signatures=signatures)
    if rrtype in REPLACED_BY_MX and not text.lstrip().startswith("\\#"):
        what = f"{type_text(rrtype)} is obsolete; write MX 0 {text.strip()[:60]}"
        raise RdataParseError(f"{what} (RFC 1035 section 3.3.4)")
    base = dns.name.root if origin is None else dns.name.from_wire(origin, 0)[0]
    try:
        rdata = _from_text(rrtype, text, base)
        is_spelled = rrtype in SPELLED_TYPES
        octets = (rdata.to_wire() or b"") if is_spelled else canonical(rdata)
        if isinstance(rdata, dns.rdtypes.ANY.LOC.LOC):
            # dnspython cuts the altitude where it should round: 8.29 m became 8.28 m.
            octets = octets[:-4] + (round(rdata.altitude) + _SEA_LEVEL_CM).to_bytes(4)
    except (dns.exception.DNSException, ValueError, OverflowError, struct.error) as error:
        reason = str(error)
        if isinstance(error, dns.exception.UnexpectedEnd) and text.count('"') % 2:
            reason = "a quote is not closed"
        raise RdataParseError(_format_error(rrtype, text.strip(), reason)) from None
    if len(octets) > RDATA_OCTETS_MAX:
        raise RdataParseError(
            f"{type_text(rrtype)} data of {len(octets)} octets; the limit is 65535"
        )
    return octets


def canonical(rdata: dns.rdata.Rdata) -> bytes:
    """Return the canonical octets of a dnspython rdata whose names are absolute."""
    return rdata.to_digestable()


def canonical_rdata(rrtype: int, octets: bytes) -> bytes:
    """Return uncompressed wire rdata in canonical form; raises RdataParseError when it is
    malformed."""
    if len(octets) == _ADDRESS_OCTETS.get(rrtype):
        return octets
    check_data_type(rrtype, signatures=True)
    return canonical(_from_wire(rrtype, octets))


def rdata_text(rrtype: int, rdata: bytes) -> str:
    """Return the master file text of *rdata*, with absolute names.  Falls back to the generic form
    of RFC 3597 if the normal text would not parse back to the same octets.  Never raises."""
    if rrtype in PLAIN_TEXTS and (text := PLAIN_TEXTS[rrtype](rdata)):
        return text
    try:
        if rrtype in ADDRESSES:
            return str(ADDRESSES[rrtype].inet_ntoa(rdata))
        if rrtype in SIGNER_TEXTS:
            return SIGNER_TEXTS[rrtype](rdata) or _generic_text(rdata)
        text = _from_wire(rrtype, rdata).to_text(relativize=False)
        if rrtype in _PLAIN_TEXT or spell_master_rdata(rrtype, text, signatures=True) == rdata:
            return text
    except ParseError, dns.exception.DNSException, ValueError:
        pass
    return _generic_text(rdata)


def _generic_text(rdata: bytes) -> str:
    return f"\\# {len(rdata)} {rdata.hex()}".rstrip()


# Types whose text always parses back to the same octets; rdata_text checks the others.
_PLAIN_TEXT = frozenset((NS, CNAME, SOA, PTR, MX, TXT, SRV, DNAME))


def covered_type(rdata: bytes) -> int:
    """Return the type that an RRSIG rdata covers (RFC 4034 section 3.1.1)."""
    return int.from_bytes(rdata[:2])


def make_rrset(
    rrtype: int, ttl_s: int, rdatas: Iterable[bytes], signatures: Iterable[bytes] = ()
) -> RRset:
    """Return the RRset of canonical *rdatas*, sorted by octets and without duplicates."""
    return RRset(rrtype, ttl_s, tuple(sorted(set(rdatas))), tuple(sorted(set(signatures))))


def _from_text(rrtype: int, text: str, origin: dns.name.Name) -> dns.rdata.Rdata:
    kind = dns.rdatatype.RdataType.make(rrtype)

    def parse(data: str) -> dns.rdata.Rdata:
        return dns.rdata.from_text(_IN, kind, _Tokenizer(data), origin, False)

    return binding_from_text(kind, text, parse) if kind in BINDING_TYPES else parse(text)


def _from_wire(rrtype: int, octets: bytes) -> dns.rdata.Rdata:
    kind = dns.rdatatype.RdataType.make(rrtype)
    try:
        if kind in BINDING_TYPES:
            rdata = binding_from_wire(kind, octets)
        else:
            rdata = dns.rdata.from_wire(_IN, kind, octets, 0, len(octets))
        # A compression pointer into the rdata itself would be followed silently.
        if rdata.to_wire() == octets:
            return rdata
        reason = "embedded names must not be compressed"
    except (dns.exception.DNSException, ValueError) as error:
        reason = str(error)
    raise RdataParseError(f"{len(octets)} octets are not valid {type_text(rrtype)} data: {reason}")


def _parse_list(rrtype: int, text: str, origin: WireName | None) -> bytes:
    try:
        items = json.loads(text)
        if len(items) < 2 or (rrtype == MX and len(items) > 2):
            raise TypeError
        if rrtype == MX:
            exchange, preference = items
            if type(preference) is not int or not 0 <= preference <= 65_535:
                raise ValueError(f"the preference {preference!r} is not a number from 0 to 65535")
            return preference.to_bytes(2) + spell_name(exchange, origin)
        mname, rname, *rest = items
        # Timers may follow one by one or as one list.
        timers = rest[0] if len(rest) == 1 and isinstance(rest[0], list) else rest
        timers = timers or SOA_TIMERS
        if len(timers) != 5 or any(type(n) is not int or not 0 <= n < 1 << 32 for n in timers):
            raise ValueError("expected five numbers or none after the two names")
        _check_mailbox(rrtype, f"{mname} {rname}")
        numbers = b"".join(n.to_bytes(4) for n in timers)
        return spell_name(mname, origin) + spell_name(rname, origin) + numbers
    except ParseError as error:
        raise RdataParseError(f"{type_text(rrtype)}: {error}") from None
    except (ValueError, TypeError, RecursionError) as error:
        form = '["mx.example.", 10]' if rrtype == MX else '["ns.example.", "admin.example."]'
        reason = "" if isinstance(error, (json.JSONDecodeError, TypeError)) else f" ({error})"
        raise RdataParseError(
            f"{type_text(rrtype)} as a list looks like {form}, not {text[:60]}{reason}"
        ) from None


def _format_error(rrtype: int, text: str, reason: str) -> str:
    """Return a one-line error message with the expected format of *rrtype*, an example, the
    rejected *text*, and *reason* if that is helpful."""
    known = TYPES.get(rrtype) or RRType(rrtype, "")
    line = f"{type_text(rrtype)} needs {known.needs} such as {known.example}"
    if not text:
        return f"{line}; there is nothing after the type"
    line += f', not "{text if len(text) <= 60 else text[:57] + "..."}"'
    reason = " ".join(reason.split())
    if reason in _EMPTY_REASONS or rrtype in _SELF_EXPLAINING:
        return line
    return f"{line} ({reason})"


def replace_at_sign(rrtype: int, text: str, origin: WireName | None) -> str:
    """Remove a trailing ``.@`` from the names in the rdata *text*, making them relative to
    *origin*.  Raises RdataParseError if the text has such a name and *origin* is None."""
    layout = TYPES[rrtype].layout if rrtype in TYPES else None
    if layout is None or not layout.names or not _AT_END.search(text):
        return text
    plain = _STRING_OR_AT_END.sub(r"\1", text)
    if origin is None and plain != text:
        what = "@ stands for the origin, and there is none here; write the whole name"
        raise RdataParseError(f"{type_text(rrtype)}: {what}")
    return plain


def has_at_sign(soa_text: str) -> bool:
    """Return whether the mailbox in the text of a SOA is written like an e-mail address."""
    fields = soa_text.split(None, 2)
    return len(fields) > 1 and _AT_SIGN.search(fields[1]) is not None


def _check_mailbox(rrtype: int, text: str) -> None:
    if rrtype == SOA and has_at_sign(text):
        mailbox = text.split()[1]
        raise RdataParseError(f"SOA: write the mailbox with a dot: {mailbox.replace('@', '.', 1)}")


def _read_strings(rrtype: int, text: str) -> list[bytes]:
    try:
        tokenizer = dns.tokenizer.Tokenizer(escape_octets(text))
        return [token.unescape_to_bytes().value for token in tokenizer.get_remaining()]
    except (dns.exception.DNSException, ValueError) as error:
        quotes = "a quote is not closed" if text.count('"') % 2 else str(error)
        raise RdataParseError(_format_error(rrtype, text, quotes)) from None


def _octets(text: str) -> bytes:
    # Terminal input that is not valid UTF-8 arrives as surrogates; restore the original octets.
    try:
        return text.encode("utf-8", "surrogateescape")
    except UnicodeEncodeError:
        raise RdataParseError("TXT: the text contains an unpaired surrogate") from None


def _compose_strings(rrtype: int, text: str, strings: list[bytes]) -> bytes:
    if not strings:
        raise RdataParseError(_format_error(rrtype, text, "no string"))
    octets = bytearray()
    for string in strings:
        for at in range(0, len(string) or 1, STRING_OCTETS_MAX):
            part = string[at : at + STRING_OCTETS_MAX]
            octets += bytes((len(part),)) + part
    if len(octets) > RDATA_OCTETS_MAX:
        raise RdataParseError(
            f"{type_text(rrtype)} data of {len(octets)} octets; the limit is 65535"
        )
    return bytes(octets)


__all__ = [
    "ROOT", "NameParseError", "RdataParseError", "ParseError", "TypeParseError", "SOA_TIMERS",
    "canonical", "canonical_rdata", "check_data_type", "covered_type", "is_meta_type",
    "make_rrset", "parse_master_rdata", "parse_rdata", "parse_type", "rdata_text", "type_text",
]  # fmt: skip
