"""Parses SVCB and HTTPS data with an opaque ``ech`` value, as BIND does.

dnspython checks the inner structure of that value, which only concerns TLS clients. It therefore
gets a placeholder, and the real value is put back afterwards.
"""

import base64
import re
import struct
from collections.abc import Callable
from typing import IO, Final

import dns.immutable
import dns.name
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import dns.wire
from dns.rdtypes.svcbbase import Param, ParamKey, SVCBBase

BINDING_TYPES: Final = (dns.rdatatype.SVCB, dns.rdatatype.HTTPS)
_PLACEHOLDER: Final = b"\0\4\0\0\0\0"
_WORD: Final = re.compile(r'(?:"(?:[^"\\]|\\.)*+"|[^\s"\\();]|\\.)++|;.*')
_ECH: Final = re.compile(r'ech=("?)([A-Za-z0-9+/]+=*)\1')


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
