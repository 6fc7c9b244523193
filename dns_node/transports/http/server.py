"""Detects a client's HTTP version from the first octets of its connection."""

from collections.abc import Callable
from typing import Final

from dns_node.system.world import Clock
from dns_node.transports.http.http1 import Http1
from dns_node.transports.http.http2 import BLOCKED_OCTETS_MAX, PREFACE, Http2
from dns_node.transports.http.messages import Begin, Incoming

_HTTP2_PREFIX: Final = PREFACE[:3]
"""The start of the HTTP/2 preface; no HTTP/1.1 method in use begins with these octets."""

type Server[R: Incoming] = Http1[R] | Http2[R]
"""The server's side of a connection, whichever version it has."""


def begin_server[R: Incoming](
    first_octets: bytes,
    begin: Begin[R],
    lose: Callable[[int], object] | None = None,
    blocked_octets_max: int = BLOCKED_OCTETS_MAX,
    *,
    clock: Clock,
) -> Server[R] | None:
    """Return an HTTP/1.1 or HTTP/2 server for a connection whose first octets are *first_octets*,
    or None if more are needed to decide."""
    if first_octets.startswith(_HTTP2_PREFIX):
        return Http2(begin, clock, lose, blocked_octets_max)
    return None if _HTTP2_PREFIX.startswith(first_octets) else Http1(begin, clock)
