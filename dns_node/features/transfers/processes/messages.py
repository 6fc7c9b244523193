"""The protocol between workers and the exchange process.

The worker sends a `RelayedRequest` as msgpack, prefixed with its size in 4 octets.  The process
replies with DNS messages, each prefixed with its length in 2 octets, followed by `END`.

Each zone transfer has its own stream.  Requests with a single-message reply share a stream: they
are numbered, and each reply is prefixed with the number of its request (4 octets).

Workers answer TSIG-signed queries themselves, but have no keys.  A worker first asks the process to
verify the signature; the process returns either an error message for the client, or the size of the
reply's signature in 2 octets.  The worker then sends its reply to be signed.
"""

from typing import Final

import msgspec

from dns_node.wire.codes import NOTIFY, UPDATE
from dns_node.wire.edns_codes import OTHER_ERROR

BACKLOG: Final = 200
SOCKET: Final = "exchange.sock"
"""The name of the process's socket in the node's data directory."""
CATCH_UP_SOCKET: Final = "catch-up.sock"
"""The node catches up when a worker connects to this socket, and sends `END` if that succeeds."""

END: Final = b"\0\0"
"""A zero-length message, which marks the end of the reply."""

REQUEST_OCTETS_MAX: Final = 140_000


class FramedPart(bytes):
    """A chunk of a reply whose messages already have length prefixes; it may end in the middle of a
    message."""


class RelayedRequest(msgspec.Struct, frozen=True, array_like=True):
    """A DNS request, with the address and port of its client and the name of the transport.

    *number* identifies the request on a shared stream, and is 0 on a stream of its own.
    *is_weak_tls* is true for a TLS connection that lacks the TLS 1.3 or the ALPN that transfers
    require (RFC 9103).

    *reply* selects what the exchange process does. If it is None, the process answers the request.
    If it is empty, the process only verifies the request's signature. Otherwise it is the worker's
    own reply, which the process signs.

    With *is_client_gone*, the worker only reports that the reply to an earlier request with these
    *octets* may not have reached the client.
    """

    address: str
    port: int
    transport: str
    octets: bytes
    number: int = 0
    is_weak_tls: bool = False
    reply: bytes | None = None
    is_client_gone: bool = False


class ExchangeOutcome(msgspec.Struct, frozen=True):
    """The result of a request: the *rcode*, and a human-readable *reason* with its Extended DNS
    Error code *info* (RFC 8914)."""

    rcode: int
    reason: str = ""
    info: int = OTHER_ERROR


def has_one_message(octets: bytes) -> bool:
    """Return whether the request *octets* is an UPDATE or NOTIFY, whose reply is a single
    message."""
    return octets[2] >> 3 & 15 in (UPDATE, NOTIFY)


def take_requests(received: bytearray) -> list[RelayedRequest]:
    """Remove the complete requests from the start of *received*, and return them."""
    requests, at, size = [], 0, len(received)
    while (end := at + 4 + min(int.from_bytes(received[at : at + 4]), REQUEST_OCTETS_MAX)) <= size:
        requests.append(_decoder.decode(received[at + 4 : end]))
        at = end
    del received[:at]
    return requests


def compose_request(request: RelayedRequest) -> bytes:
    """Encode *request* with its size prefix."""
    octets = _encoder.encode(request)
    return len(octets).to_bytes(4, "big") + octets


_encoder = msgspec.msgpack.Encoder()
_decoder = msgspec.msgpack.Decoder(RelayedRequest)
