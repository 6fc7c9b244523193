"""Parsers for the values in `recursion`: servers, names, root hints, trust anchors."""

import ipaddress
import re
from dataclasses import dataclass
from typing import Any, Final

from dns_node.config.address import canonical_host, lacks_interface, parse_address
from dns_node.config.server_hints import server_hint
from dns_node.config.typed_values import ParseContext, Shape, file_path, shown_json
from dns_node.diagnostics.utf8 import decode_text_file
from dns_node.wire.names import NAME_OCTETS_MAX, ROOT, name_text, parse_name
from dns_node.wire.rrtypes import AAAA, DNSKEY, DS, A
from dns_node.wire.transport import TLS, UDP, Transport

DNS_PORT: Final = UDP.default_port

_PORT_AFTER_HASH: Final = re.compile(r"([0-9]{1,5})(@.*)?")
"""Matches the text after ``#`` in the syntax of dnsmasq and Pi-hole: a port and an optional source
address."""
_HOST_NAME: Final = re.compile(r"[a-z0-9_.:-]*")


@dataclass(frozen=True, slots=True)
class Upstream:
    """A server: an IP address in its canonical text, a port (0: the transport's default), and the
    name expected in its certificate ('': any)."""

    host: str
    port: int = 0
    tls_name: str = ""

    def __str__(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return (
            host + (f":{self.port}" * bool(self.port)) + (f"#{self.tls_name}" * bool(self.tls_name))
        )

    def port_for(self, transport: Transport) -> int:
        """Return the server's port, or else the default port of *transport*. A server with a
        *tls_name* defaults to the TLS port, since it is never queried in clear text."""
        return self.port or (TLS if self.tls_name and transport is UDP else transport).default_port


@dataclass(frozen=True, slots=True)
class Hint:
    """An address of a root server."""

    name: str
    address: str


@dataclass(frozen=True, slots=True)
class Anchor:
    """A trust anchor: a DS or DNSKEY record, its rdata in hexadecimal digits."""

    owner: str
    rrtype: int
    rdata: str


def domain_name(*, octets_max: int = NAME_OCTETS_MAX, may_be_root: bool = True) -> Shape:
    """Return the parser for an absolute domain name, with or without the final dot, of at most
    *octets_max* octets in wire format."""
    expected = "a domain name"

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        try:
            if not isinstance(value, str) or not value:
                raise ValueError("")
            if "://" in value:
                raise ValueError("it is a URL")
            name = parse_name(value)
            if len(name) > octets_max:
                raise ValueError(f"it has more than {octets_max} octets")
            if name == ROOT and not may_be_root:
                raise ValueError("it can't be the root")
            return name_text(name)
        except ValueError as error:
            return _refuse(value, expected, path, reading, str(error))

    return Shape(expected, read)


def upstream() -> Shape:
    """Return the parser for an upstream server: an IP address, optionally with a port and the name
    expected in its TLS certificate."""
    expected = 'a server like "192.0.2.1", "[2001:db8::1]:5353" or "192.0.2.1#dns.example.com"'

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if not isinstance(value, str):
            return _refuse(value, expected, path, reading, "")
        try:
            server = parse_upstream(value)
        except ValueError as error:
            if hint := server_hint(value):
                what = f"expected {expected}, found {shown_json(value)}."
                return reading.refuse(path, what, hint)
            return _refuse(value, expected, path, reading, str(error))
        if fault := _check_upstream(value, server):
            reading.warn(path, f"{shown_json(value)} {fault[0]}.", fault[1])
        return server

    return Shape(expected, read)


def _check_upstream(text: str, server: Upstream) -> tuple[str, str] | None:
    """Return (problem, hint) if *server*, parsed from *text*, is probably a mistake; otherwise
    None."""
    address = ipaddress.ip_address(server.host)
    if _PORT_AFTER_HASH.fullmatch(text.partition("#")[2]):
        return "has a port after #, where the name for TLS belongs", f'Write "{server}".'
    if not _HOST_NAME.fullmatch(server.tls_name):
        return "has no host name after #", "Write only the name from its certificate after #."
    if server.tls_name and server.port == DNS_PORT:
        hint = f'For TLS, write "{Upstream(server.host, 0, server.tls_name)}"'
        return "asks for TLS on port 53", f'{hint}; for clear text, "{Upstream(server.host)}".'
    if lacks_interface(server.host):
        example = Upstream(f"{server.host}%eth0", server.port, server.tls_name)
        return "is link-local, but names no interface", f'Write it like "{example}".'
    if address.is_unspecified or address.is_multicast or server.host == "255.255.255.255":
        return "is not the address of a server", "Write the address at which the server answers."
    return None


def parse_upstream(text: str) -> Upstream:
    """Return the server described by *text*; ValueError with the reason when it is invalid."""
    where, has_name, tls_name = text.partition("#")
    port = 0
    if number := _PORT_AFTER_HASH.fullmatch(tls_name):
        port, tls_name = int(number[1]) if int(number[1]) <= 65535 else 0, ""
    elif has_name:
        tls_name = name_text(parse_name(tls_name)).rstrip(".")
    plain = where[1:-1] if where.startswith("[") and where.endswith("]") else where
    try:
        return Upstream(canonical_host(ipaddress.ip_address(plain)), port, tls_name)
    except ValueError:
        address = parse_address(where)
        return Upstream(address.host, address.port, tls_name)


def hints_file() -> Shape:
    """Return the parser for a file of root hints in master-file format, read immediately."""
    inner = file_path("a file of root hints (as named.root)")

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        name = inner.read(value, path, reading)
        if not isinstance(name, str):
            return name
        try:
            hints = [
                Hint(owner, str(rdata))
                for owner, rrtype, rdata in _records(name)
                if rrtype in (A, AAAA)
            ]
            if not hints:
                raise ValueError("it contains no addresses")
        except (OSError, ValueError) as error:
            return reading.refuse(path, f"{name} can't be read: {_reason(error)}.")
        return tuple(hints)

    return Shape(inner.expected, read)


def anchors_file() -> Shape:
    """Return the parser for a file of DS or DNSKEY records in master-file format, read
    immediately."""
    inner = file_path("a file of DS or DNSKEY records")

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        name = inner.read(value, path, reading)
        if not isinstance(name, str):
            return name
        try:
            anchors = []
            for owner, rrtype, rdata in _records(name):
                if rrtype not in (DS, DNSKEY):
                    raise ValueError(f"the record at {owner} is neither DS nor DNSKEY")
                anchors.append(Anchor(owner, int(rrtype), rdata.to_wire().hex()))
            if not anchors:
                raise ValueError("it contains no records")
        except (OSError, ValueError) as error:
            return reading.refuse(path, f"{name} can't be read: {_reason(error)}.")
        return tuple(anchors)

    return Shape(inner.expected, read)


def _records(path: str) -> list[tuple[str, int, Any]]:
    """Return (owner, type, rdata) of the records in a file; raises OSError and ValueError."""
    import dns.exception
    import dns.zonefile

    with open(path, "rb") as file:
        text = re.sub(r"\r\n?", "\n", decode_text_file(file.read()))
    if "\0" in text:
        raise ValueError("it is not text in UTF-8, or in UTF-16 with a byte order mark")
    if re.search(r"^\s*(trust-anchors|managed-keys|trusted-keys|trust-anchor)\s*[{=:]", text, re.M):
        raise ValueError('write records as in a zone file, like ". IN DS 20326 8 2 E06D44B8..."')
    try:
        rrsets = dns.zonefile.read_rrsets(text, default_ttl=3600, rdclass=None)
    except dns.exception.DNSException as error:
        raise ValueError(str(error)) from None
    return [
        (rrset.name.canonicalize().to_text(), rrset.rdtype, rdata)
        for rrset in rrsets
        for rdata in rrset
    ]


def _reason(error: OSError | ValueError) -> str:
    return error.strerror or str(error) if isinstance(error, OSError) else str(error)


def _refuse(value: Any, expected: str, path: str, reading: ParseContext, why: str) -> Any:
    because = f": {why.rstrip('.')}" if why else ""
    return reading.refuse(path, f"expected {expected}, found {shown_json(value)}{because}.")
