"""Parsers for the values in `recursion`: servers, names, root hints, trust anchors."""

import ipaddress
import re
import string
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Final
from urllib.parse import quote

lazy import dns.exception
lazy import dns.zonefile

from dns_node.config.address import Address, canonical_host, is_host, lacks_interface, parse_address
from dns_node.config.list_passwords import hide_keys
from dns_node.config.server_hints import server_hint, upstream_hint
from dns_node.config.typed_values import ParseContext, Shape, file_path, shown_json
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.utf8 import NOT_TEXT, decode_text_file
from dns_node.wire.names import NAME_OCTETS_MAX, ROOT, name_text, parse_name
from dns_node.wire.rrtypes import AAAA, DNSKEY, DS, A
from dns_node.wire.transport import HTTPS, QUIC, TCP, TLS, UDP, Transport

DNS_PORT: Final = UDP.default_port

_PORT_AFTER_HASH: Final = re.compile(r"([0-9]{1,5})(@.*)?")
"""Matches the text after ``#`` in the syntax of dnsmasq and Pi-hole: a port and an optional source
address."""
_HOST_NAME: Final = re.compile(r"[a-z0-9_.:-]*")

SCHEMES: Final = {each.name: each for each in (UDP, TCP, TLS, HTTPS, QUIC)}
"""The transports that an upstream's URL can name."""
URL_CHARACTERS_MAX: Final = 1000
_DEFAULT_PATH: Final = "/dns-query"
_URL: Final = re.compile(
    r"(?P<host>\[[^\]]+\]|[^\s:/?#\[\]]+)(?::(?P<port>[0-9]{1,5}))?"
    r"(?P<path>[/?][^\s#{}]*)?(?:\{[?&]dns\})?(?:#(?P<name>\S+))?"
)
"""Matches a URL after its scheme. It may be a URI template for GET requests (RFC 8484)."""
_WITH_LOGIN: Final = re.compile(r"://[^/]*@(?![0-9]+(#|$))")


@dataclass(frozen=True, slots=True)
class Upstream:
    """A server: an IP address in its canonical text, a port (0: the transport's default), and the
    name expected in its certificate ('': any).

    A server that was given as a URL has a *scheme*, which is a key of `SCHEMES`, and for HTTPS a
    *path*. Its *host* may be a name, and its certificate must be valid for *tls_name* or else for
    *host*.
    """

    host: str
    port: int = 0
    tls_name: str = ""
    scheme: str = ""
    path: str = ""

    def __str__(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        place = f"{self.scheme}://" * bool(self.scheme) + host + f":{self.port}" * bool(self.port)
        return hide_keys(place + self.path + f"#{self.tls_name}" * bool(self.tls_name))

    @property
    def is_named(self) -> bool:
        """Whether *host* is a name, which has to be looked up."""
        return Address(self.host, self.port).is_name

    def port_for(self, transport: Transport) -> int:
        """Return the server's port, or else the default port of its scheme or of *transport*. A
        server with a *tls_name* defaults to the TLS port, since it is never queried in clear
        text."""
        if self.scheme:
            transport = SCHEMES[self.scheme]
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


def server_address() -> Shape:
    """Return the parser for a server that is given by its IP address, optionally with a port."""
    expected = 'a server like "192.0.2.1" or "[2001:db8::1]:5353"'
    return _server_shape(expected, parse_upstream, server_hint)


def upstream() -> Shape:
    """Return the parser for a server that the resolver asks: a URL, or an IP address, optionally
    with a port and the name expected in its TLS certificate."""
    expected = (
        'a server like "192.0.2.1", "tls://dns.example.com" or "https://dns.example.com/path"'
    )
    inner = _server_shape(expected, parse_resolver, upstream_hint)

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        # The message must not repeat the password.
        if isinstance(value, str) and "://" in value and _WITH_LOGIN.search(value):
            return reading.refuse(path, "the URL of a server can't have a user or a password.")
        return inner.read(value, path, reading)

    return Shape(expected, read)


def bootstrap_server() -> Shape:
    """Return the parser for an upstream that can be reached without looking up a name."""
    inner = upstream()

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        server = inner.read(value, path, reading)
        if isinstance(server, Upstream) and server.is_named:
            what = f"{shown_json(value)} has a host name, which would have to be looked up first."
            return reading.refuse(path, what, "Write the IP address of the server.")
        return server

    return Shape('a server like "192.0.2.1" or "tls://192.0.2.1"', read)


def _server_shape(
    expected: str, parse: Callable[[str], Upstream], hint_for: Callable[[str], str]
) -> Shape:
    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if not isinstance(value, str):
            return _refuse(value, expected, path, reading, "")
        try:
            server = parse(value)
        except ValueError as error:
            if hint := hint_for(value):
                what = f"expected {expected}, found {shown_json(value)}."
                return reading.refuse(path, what, hint)
            return _refuse(value, expected, path, reading, str(error))
        if not server.is_named and (fault := _check_upstream(value, server)):
            reading.warn(path, f"{shown_json(value)} {fault[0]}.", fault[1])
        return server

    return Shape(expected, read)


def _check_upstream(text: str, server: Upstream) -> tuple[str, str] | None:
    """Return (problem, hint) if *server*, parsed from *text*, is probably a mistake; otherwise
    None."""
    address = ipaddress.ip_address(server.host)
    where, _, after_hash = text.partition("#")
    is_dnsmasq_form = after_hash == str(server.port) and is_host(where.strip("[]"))
    if _PORT_AFTER_HASH.fullmatch(after_hash) and not is_dnsmasq_form:
        return "has a port after #, where the name for TLS belongs", f'Write "{server}".'
    if not _HOST_NAME.fullmatch(server.tls_name):
        return "has no host name after #", "Write only the name from its certificate after #."
    if server.tls_name and server.port == DNS_PORT:
        hint = f'For TLS, write "{Upstream(server.host, 0, server.tls_name)}"'
        return "asks for TLS on port 53", f'{hint}; for clear text, "{Upstream(server.host)}".'
    if lacks_interface(server.host):
        example = replace(server, host=f"{server.host}%eth0")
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


def parse_resolver(text: str) -> Upstream:
    """Return the server described by *text*, which may also be a URL; ValueError with the reason
    when it is invalid."""
    scheme, is_url, rest = text.strip().partition("://")
    if not is_url:
        return parse_upstream(text)
    transport, url = SCHEMES.get(scheme.lower()), _URL.fullmatch(rest)
    if transport is None:
        raise ValueError(f"the scheme must be one of {', '.join(SCHEMES)}")
    if len(text) > URL_CHARACTERS_MAX:
        raise ValueError(f"it is longer than {URL_CHARACTERS_MAX} characters")
    if url is None:
        raise ValueError("it is not one URL of the form SCHEME://HOST:PORT/PATH")
    port, path, tls_name = int(url["port"] or 0), url["path"] or "", url["name"] or ""
    if url["port"] and not 1 <= port <= 65535:
        raise ValueError(f"port {port} is not between 1 and 65535")
    if transport is HTTPS:
        path = quote(f"/{path.removeprefix('/')}", string.punctuation) if path else _DEFAULT_PATH
    elif path := path.removeprefix("/"):
        raise ValueError("only HTTPS has a path")
    if tls_name.isdigit():
        raise ValueError("the port of a URL follows a colon")
    if tls_name and not transport.alpn:
        raise ValueError(f"{transport.name} is not encrypted, so it has no name after #")
    host = _parse_host(url["host"])
    return Upstream(host, port, tls_name and _parse_host(tls_name), transport.name, path)


def _parse_host(text: str) -> str:
    """Return the canonical form of a URL's IP address or host name; raises ValueError."""
    with suppress(ValueError):
        plain = text.removeprefix("[").removesuffix("]").replace("%25", "%")
        return canonical_host(ipaddress.ip_address(plain))
    name = name_text(parse_name(text)).rstrip(".")
    if not is_host(name):
        raise ValueError(f"{shown_json(text)} is neither an IP address nor a host name")
    return name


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
    try:
        with open(path, "rb") as file:
            text = re.sub(r"\r\n?", "\n", decode_text_file(file.read(), path))
    except InputError:
        raise ValueError(NOT_TEXT) from None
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
