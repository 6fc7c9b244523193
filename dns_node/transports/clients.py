"""Determines the client address of a request, for every listener. No I/O.

The client is the peer, unless the peer is a listed proxy that names another address: in a PROXY
header (`access.proxy`), or in `X-Forwarded-For` or `Forwarded` (`http.proxies`). A client that
can't be determined gets the address `UNKNOWN`, and so only the rights that everybody has.
"""

import re
from collections.abc import Mapping
from enum import Enum
from functools import lru_cache
from ipaddress import ip_address
from typing import Final

import msgspec

from dns_node.dns.answer.access import NOBODY, Networks
from dns_node.wire.netblock import address_octets

UNKNOWN: Final = "0.0.0.0"
"""The placeholder address for a client that a proxy did not identify, or not credibly."""

LOOPBACK: Final = Networks(("127.0.0.0/8", "::1"))

_SINGLE_ADDRESS_FIELDS: Final = (
    b"x-real-ip", b"client-ip", b"x-client-ip", b"true-client-ip", b"cf-connecting-ip",
    b"fastly-client-ip", b"x-cluster-client-ip", b"x-envoy-external-address",
)  # fmt: skip
FORWARDING_FIELDS: Final = frozenset((
    b"forwarded", b"forwarded-for", b"via", b"cdn-loop", b"x-forwarded", b"x-forwarded-for",
    b"x-forwarded-proto", b"x-forwarded-host", b"x-forwarded-port", b"x-forwarded-server",
    b"x-forwarded-scheme", b"x-forwarded-ssl", b"x-forwarded-prefix", b"x-original-forwarded-for",
    *_SINGLE_ADDRESS_FIELDS,
))  # fmt: skip
"""Header fields that show that a proxy forwarded a request. The native fast path for DNS over HTTPS
falls back to Python for requests with any of them."""

_VERSION: Final = b":version"
"""The pseudo-header that `http1` adds to HTTP/1.0 requests."""

_VALUE: Final = r'"(?:[^"\\]|\\.)*"|[^",; \t]*'
_PARAMETER: Final = re.compile(rf"[ \t]*(?:([\w.-]+)=({_VALUE})[ \t]*)?([,;]|\Z)")
_NODE: Final = re.compile(r"\[([0-9A-Fa-f:.]+)(?:%[\w.-]+)?\](?::([\w.-]+))?|([0-9.]+):([\w.-]+)")
_PORT: Final = re.compile(r"[0-9]{1,5}")

Fields = Mapping[bytes, bytes]
"""Header fields by their names in lower case; repeated lines are joined with commas."""

Place = tuple[str, int]
"""An address and a port. If a proxy does not report the client's port, the proxy's own port is
used, because a query from port 0 would get no reply."""


class Problem(Enum):
    """Why the client behind a proxy could not be identified. Each value is a message for the
    operator, in which ``{peer}`` is the proxy's address."""

    UNLISTED_PROXY_HEADER = (
        "{peer} sent a PROXY header and was refused. If it is your proxy, add it to access.proxy."
    )
    MALFORMED_PROXY_HEADER = (
        "{peer} is in access.proxy, but sent a malformed PROXY header and was refused. "
        "Have it send version 2 of the PROXY protocol."
    )
    UNLISTED_PLAIN_HTTP = (
        "{peer} sent plain HTTP to https_loc and was refused. If it is your proxy, add it to "
        "http.proxies."
    )
    UNLISTED_LOCAL = (
        "{peer} forwards HTTP requests, but is not in http.proxies. Its clients count as unknown, "
        "without the rights of this machine. Add it to http.proxies, and have it set "
        "X-Forwarded-For."
    )
    UNLISTED_REMOTE = (
        "{peer} forwards HTTP requests, but is not in http.proxies. All its clients have the "
        "rights of this address. If it is your proxy, add it to http.proxies."
    )
    UNNAMED = (
        "{peer} is in http.proxies, but forwarded a request without the client's address. The "
        "client counts as unknown. Have the proxy set X-Forwarded-For."
    )
    MALFORMED = (
        "{peer} is in http.proxies, but sent a malformed X-Forwarded-For or Forwarded. The client "
        "counts as unknown. Have the proxy set X-Forwarded-For to an address, and remove Forwarded."
    )
    CONTRADICTORY = (
        "{peer} is in http.proxies, but the headers of a request name different clients. The "
        "client counts as unknown. Have the proxy set X-Forwarded-For, and remove Forwarded and "
        "X-Real-IP, which a client may have sent."
    )


class Proxies(msgspec.Struct, frozen=True):
    """The networks of the proxies that are trusted to report client addresses: by the PROXY
    *protocol* (`access.proxy`), or in *http* headers (`http.proxies`)."""

    protocol: Networks = NOBODY
    http: Networks = NOBODY


NO_PROXIES: Final = Proxies()


class HttpClient(msgspec.Struct, frozen=True, gc=False):
    """The client of an HTTP request. *is_secure* is set if a listed proxy reports that the client
    uses HTTPS. *problem* is a misconfiguration of the proxy at *proxy* that should be logged."""

    address: str
    port: int = 0
    is_secure: bool = False
    problem: Problem | None = None
    proxy: str = ""

    @property
    def is_suspect(self) -> bool:
        """Whether the client may have hidden its address by sending a forged forwarding header."""
        return self.problem in (Problem.MALFORMED, Problem.CONTRADICTORY)


@lru_cache(maxsize=1)
def parse_proxies(protocol: tuple[str, ...], http: tuple[str, ...]) -> Proxies:
    """Return the proxies for the values of `access.proxy` and `http.proxies`."""
    return Proxies(Networks(protocol), Networks(http))


def is_this_machine(address: str, local: str) -> bool:
    """Return whether a peer at *address*, which has connected to *local*, is on this machine."""
    return LOOPBACK.lists(address) or address_octets(address) == address_octets(local)


def client_named_by(proxy: str, local: str, named: Place) -> Place:
    """Return the effective client address when a listed *proxy*, connected to *local*, reports the
    client as *named*.

    A loopback address reported by a remote proxy means the proxy's machine, not ours, so the
    proxy's address is returned.
    """
    if LOOPBACK.lists(named[0]) and not is_this_machine(proxy, local):
        return proxy, named[1]
    return named


def has_forwarding_fields(fields: Fields) -> bool:
    """Return whether a request has a field that proxies add."""
    return not FORWARDING_FIELDS.isdisjoint(fields)


def is_http_1_0(fields: Fields) -> bool:
    """Return whether a request used HTTP/1.0, which suggests a proxy. Browsers and DoH clients
    don't use that version, but nginx does by default, without adding any forwarding header."""
    return _VERSION in fields


def client_of_forwarded(peer: Place, local: str, fields: Fields, proxies: Networks) -> HttpClient:
    """Return the client of an HTTP request whose *fields* show that it was forwarded. *peer* sent
    it to the address *local*; *proxies* are those in `http.proxies`. Never raises."""
    if not proxies.lists(peer[0]):
        client = _client_of_unlisted(peer, local)
    else:
        client = _client_of_listed(peer[0], local, fields, proxies)
    return client if client.port else msgspec.structs.replace(client, port=peer[1])


def _client_of_listed(proxy: str, local: str, fields: Fields, proxies: Networks) -> HttpClient:
    """Return the client that the trusted *proxy* reports in the header *fields*.

    A proxy may set only one of `X-Forwarded-For` and `Forwarded`, and pass on the other as the
    client wrote it. So if both are present, they must agree; otherwise the client is `UNKNOWN`.
    """
    try:
        elements = _parse_forwarded(_text(fields, b"forwarded"))
        chains = [_split(_text(fields, b"x-forwarded-for"))]
        if any("for" in element for element in elements):
            chains.append([element.get("for", "unknown") for element in elements])
        found = [_follow(chain, proxy, local, proxies) for chain in chains if chain]
    except ValueError:
        return HttpClient(UNKNOWN, problem=Problem.MALFORMED, proxy=proxy)
    if not found:
        client = HttpClient(UNKNOWN, problem=Problem.UNNAMED, proxy=proxy)
    elif found[0].address != found[-1].address or _is_disputed(found[0].address, local, fields):
        client = HttpClient(UNKNOWN, problem=Problem.CONTRADICTORY, proxy=proxy)
    else:
        client = found[0]
    schemes = _split(_text(fields, b"x-forwarded-proto"))[-1:]
    schemes += [element["proto"] for element in elements[-1:] if "proto" in element]
    is_secure = {scheme.lower() for scheme in schemes} == {"https"}
    return msgspec.structs.replace(client, is_secure=is_secure)


def _client_of_unlisted(proxy: Place, local: str) -> HttpClient:
    """Return the client for a request forwarded by a *proxy* that is not listed.

    Behind a local proxy, the client is unknown. A remote peer is itself treated as the client:
    otherwise anybody could evade their view, their limits and the logs by sending a header.
    """
    if is_this_machine(proxy[0], local):
        return HttpClient(UNKNOWN, problem=Problem.UNLISTED_LOCAL, proxy=proxy[0])
    return HttpClient(*proxy, problem=Problem.UNLISTED_REMOTE, proxy=proxy[0])


def _follow(chain: list[str], proxy: str, local: str, proxies: Networks) -> HttpClient:
    """Return the client in the forwarding *chain*: the last entry that is not one of the trusted
    *proxies*.

    Each proxy appends the address of its peer, so earlier entries come from the client and can't be
    trusted. Raises ValueError if an entry is malformed.
    """
    # If every address is trusted, an intermediate proxy can't be distinguished from the client.
    is_everybody = proxies.is_any or any(text.endswith("/0") for text in proxies.texts)
    before = chain.copy()
    while True:
        named = _parse_node(before.pop())
        if named is None:
            return HttpClient(UNKNOWN, problem=Problem.UNNAMED, proxy=proxy)
        client = client_named_by(proxy, local, named)
        if not before:
            return HttpClient(*client)
        if is_everybody or not proxies.lists(client[0]):
            is_local = is_this_machine(client[0], local)
            return _client_of_unlisted(client, local) if is_local else HttpClient(*client)
        proxy = client[0]


def _is_disputed(address: str, local: str, fields: Fields) -> bool:
    """Return whether the reported client *address* belongs to this machine although a field such as
    `X-Real-IP` names another address.

    That suggests forgery: a proxy that sets only `X-Real-IP` passes on whatever `X-Forwarded-For`
    the client sent.
    """
    if not is_this_machine(address, local):
        return False
    return any(_text(fields, name) != address for name in _SINGLE_ADDRESS_FIELDS if name in fields)


def _text(fields: Fields, name: bytes) -> str:
    return fields.get(name, b"").decode("latin-1").strip()


def _split(text: str) -> list[str]:
    """Split a comma-separated header value. Empty items are kept: if a proxy appended an empty
    address, dropping it would make the client's own, untrusted entry the last one."""
    return [item.strip() for item in text.split(",")] if text else []


def _parse_forwarded(text: str) -> list[dict[str, str]]:
    """Return the parameters of each element of a `Forwarded` field (RFC 7239 section 4). Unquoted
    IPv6 addresses and ports are accepted. Raises ValueError if *text* is malformed."""
    elements: list[dict[str, str]] = [{}] if text else []
    at = 0
    while at < len(text):
        if (found := _PARAMETER.match(text, at)) is None:
            raise ValueError("malformed parameter")
        name, value, separator = found.groups()
        if name is not None:
            if name.lower() in elements[-1]:
                raise ValueError("repeated parameter")
            elements[-1][name.lower()] = re.sub(r"\\(.)", r"\1", value.strip('"'))
        if separator == ",":
            elements.append({})
        at = found.end()
    return elements


def _parse_node(text: str) -> Place | None:
    """Return the address and port in *text*, or None if the proxy withholds them (RFC 7239 section
    6; nginx writes `unix:` for a client on a UNIX socket). Raises ValueError if *text* is
    malformed."""
    if text.lower().partition(":")[0] in ("unknown", "unix") or text.startswith("_"):
        return None
    host, port = text, ""
    if found := _NODE.fullmatch(text):
        host, port = found[1] or found[3], found[2] or found[4] or ""
    address = str(ip_address(address_octets(host)))
    if not port or port.startswith("_"):
        return address, 0
    if not _PORT.fullmatch(port) or int(port) > 0xFFFF:
        raise ValueError("malformed port")
    return address, int(port)
