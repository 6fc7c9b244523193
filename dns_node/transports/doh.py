"""DNS over HTTPS (RFC 8484): converts HTTP requests to DNS queries, and DNS replies to HTTP
responses."""

import base64
import binascii
from collections.abc import Iterable
from typing import Final
from urllib.parse import unquote_to_bytes

import msgspec

from dns_node.config.devices_section import parse_id
from dns_node.dns.answer.access import Networks
from dns_node.dns.answer.client import Client
from dns_node.transports.answering import Answering
from dns_node.transports.clients import (
    Fields,
    client_of_forwarded,
    has_forwarding_fields,
    is_http_1_0,
)
from dns_node.transports.http.messages import Field, HttpResponse, Refusal, refuse
from dns_node.transports.proxy_log import log_problem
from dns_node.wire.codes import HEADER_SIZE_OCTETS, NOERROR, NXDOMAIN
from dns_node.wire.compression import skip_name
from dns_node.wire.rrtypes import SOA
from dns_node.wire.transport import MESSAGE_SIZE_OCTETS_MAX

PATH: Final = b"/dns-query"
CONTENT_TYPE: Final = b"application/dns-message"

_NOT_FOUND: Final = refuse(404, b"DNS over HTTPS is at /dns-query.")
_OPTIONS: Final = HttpResponse(200, ((b"Allow", b"GET, HEAD, POST"),))
_NOT_ALLOWED: Final = refuse(405, b"Use GET or POST.", (b"Allow", b"GET, HEAD, POST"))
_WRONG_TYPE: Final = refuse(415, b"The body must be application/dns-message.")
_NO_QUERY: Final = refuse(400, b"The parameter dns must be a DNS query in base64url.")
_TOO_LARGE: Final = refuse(413, b"A DNS message has at most 65,535 octets.")
_UNCLEAR_CLIENT: Final = refuse(400, b"X-Forwarded-For and Forwarded must name one client.")
NOT_DNS: Final = refuse(400, b"The request is not a valid DNS query.")


class HttpRequest:
    """One DoH request. *stream* identifies it within its connection. *forwarding* holds its header
    fields if they show that a proxy forwarded it, and is None otherwise."""

    __slots__ = ("body", "content_type", "forwarding", "method", "stream", "target")

    def __init__(
        self, stream: int, method: bytes, target: bytes, fields: dict[bytes, bytes],
        size_octets: int | None = None,
    ):  # fmt: skip
        if size_octets and size_octets > MESSAGE_SIZE_OCTETS_MAX:
            raise Refusal(_TOO_LARGE)
        self.stream, self.method, self.target = stream, method, target
        self.content_type = fields.get(b"content-type", b"")
        is_forwarded = has_forwarding_fields(fields) or is_http_1_0(fields)
        self.forwarding: Fields | None = fields if is_forwarded else None
        self.body: bytes | bytearray = b""

    def take(self, octets: bytes) -> bool:
        """Append *octets* to the body, and return True because they stay in memory. Raises Refusal
        if the body exceeds the maximum size of a DNS message."""
        if not self.body:
            self.body = octets
        else:
            self.body = bytearray(self.body) if isinstance(self.body, bytes) else self.body
            self.body += octets
        if len(self.body) > MESSAGE_SIZE_OCTETS_MAX:
            raise Refusal(_TOO_LARGE)
        return True


def read_query(request: HttpRequest) -> bytes | HttpResponse:
    """Return the DNS message in *request*, or the response that says what is wrong with it."""
    path, _, parameters = request.target.partition(b"?")
    if path != PATH and not _id_in(path):
        return _OPTIONS if path == b"*" else _NOT_FOUND
    if request.method == b"POST":
        if request.content_type.partition(b";")[0].strip().lower() != CONTENT_TYPE:
            return _WRONG_TYPE
        query = bytes(request.body)
    elif request.method in (b"GET", b"HEAD"):
        found = [text[4:] for text in parameters.split(b"&") if text.startswith(b"dns=")]
        query = _decode(found[0]) if len(found) == 1 else b""
        if not query:
            return _NO_QUERY
    else:
        return _NOT_ALLOWED
    if len(query) > MESSAGE_SIZE_OCTETS_MAX:
        return _TOO_LARGE
    return query if len(query) >= HEADER_SIZE_OCTETS else NOT_DNS


def with_path_id(client: Client, request: HttpRequest) -> Client:
    """Return *client* with the device id in the path of *request*, if there is one. It replaces an
    id in the server name."""
    claimed_id = _id_in(request.target.partition(b"?")[0])
    return msgspec.structs.replace(client, claimed_id=claimed_id) if claimed_id else client


def _id_in(path: bytes) -> str:
    """Return the id in a *path* of the form ``/dns-query/ID``, or ''."""
    start, _, last = path.removesuffix(b"/").rpartition(b"/")
    return parse_id(last.decode("latin-1")) if start == PATH else ""


def identify(
    fields: Fields, peer: Client, local: str, proxies: Networks, answering: Answering
) -> Client | HttpResponse:
    """Return the client of a forwarded request, or the HTTP response that refuses the request.

    The proxy *peer* sent the request, with the header *fields*, to our address *local*. *proxies*
    are the trusted proxies in `http.proxies`.
    """
    found = client_of_forwarded((peer.address, peer.port), local, fields, proxies)
    if found.problem is not None:
        log_problem(found.problem, found.proxy, answering.clock.monotonic())
    client = Client(found.address, found.port, peer.transport)
    if found.is_suspect:
        # Where everybody may resolve names, a client could escape the block lists of its view.
        settings = answering.settings
        unauthenticated = Client(found.address, 0, view_name=settings.views.name_of(found.address))
        if settings.may_recurse(unauthenticated):
            return _UNCLEAR_CLIENT
    return client


def _decode(text: bytes) -> bytes:
    """Decode base64url *text*; return b'' if it is invalid."""
    # Clients leave out the padding (RFC 8484 section 6), and some don't.
    text = unquote_to_bytes(text).rstrip(b"=")
    try:
        return base64.b64decode(text + b"=" * (-len(text) % 4), b"-_", validate=True)
    except binascii.Error, ValueError:
        return b""


def respond_with(reply: bytes) -> HttpResponse:
    """Return the response that carries the DNS message *reply*."""
    age = b"max-age=%d" % least_ttl_s(reply)
    fields = ((b"Content-Type", CONTENT_TYPE), (b"Cache-Control", age))
    return HttpResponse(200, fields, reply)


def offer_http3(listeners: Iterable[tuple[str, int]], host: str) -> tuple[Field, ...]:
    """Return the Alt-Svc field that advertises HTTP/3 (RFC 7838) to clients of the local address
    *host*, or () if none of the HTTP/3 listeners in *listeners* serves that address."""
    wildcard = "::" if ":" in host else "0.0.0.0"
    ports = [port for other, port in listeners if other in (host, wildcard) and port]
    return ((b"Alt-Svc", b'h3=":%d"' % ports[0]),) if ports else ()


def least_ttl_s(reply: bytes) -> int:
    """Return for how many seconds *reply* may be cached (RFC 8484 section 5.1): the smallest TTL in
    the answer section, the TTL of the SOA for a negative answer, or 0 for an error."""
    answers, authorities = reply[6] << 8 | reply[7], reply[8] << 8 | reply[9]
    if reply[3] & 15 not in (NOERROR, NXDOMAIN) or reply[2] & 2 or not answers + authorities:
        return 0
    at = HEADER_SIZE_OCTETS
    if reply[5]:
        at = skip_name(reply, at) + 4
    least_s = -1
    for _ in range(answers or authorities):
        at = skip_name(reply, at)
        ttl_s = int.from_bytes(reply[at + 4 : at + 8], "big")
        is_counted = answers or reply[at : at + 2] == _SOA
        if is_counted and (least_s < 0 or ttl_s < least_s):
            least_s = ttl_s
        at += 10 + (reply[at + 8] << 8 | reply[at + 9])
    return max(least_s, 0)


_SOA: Final = SOA.to_bytes(2, "big")
