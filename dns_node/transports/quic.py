"""DNS over QUIC (RFC 9250): each stream carries one query and its reply, both length-prefixed."""

from contextlib import suppress
from typing import Any, Final

from aioquic.quic import events

from dns_node.diagnostics.errors import WireError
from dns_node.dns.answer.query import parse
from dns_node.transports.framing import frame
from dns_node.transports.quic_connection import ClientError, ErrorCodes, QuicConnection
from dns_node.transports.quic_port import QuicFactory
from dns_node.wire.codes import HEADER_SIZE_OCTETS
from dns_node.wire.edns_codes import TCP_KEEPALIVE
from dns_node.wire.transport import QUIC

NO_ERROR, INTERNAL_ERROR, PROTOCOL_ERROR, REQUEST_CANCELLED, EXCESSIVE_LOAD = range(5)
"""The error codes (RFC 9250 section 4.3)."""

_KEEPALIVE: Final = TCP_KEEPALIVE.to_bytes(2, "big")


def read_query(octets: bytes) -> bytes:
    """Return the query in the *octets* of a whole stream.  Raises ClientError for the protocol
    errors of RFC 9250 section 4.3.3."""
    query = octets[2:]
    if len(query) != int.from_bytes(octets[:2], "big"):
        raise ClientError(PROTOCOL_ERROR, "a stream must carry exactly one length-prefixed message")
    if len(query) < HEADER_SIZE_OCTETS or query[2] & 0x80:
        raise ClientError(PROTOCOL_ERROR, "the message is not a DNS query")
    if query[:2] != b"\0\0":
        raise ClientError(PROTOCOL_ERROR, "the message ID must be 0")
    if _KEEPALIVE in query:
        with suppress(WireError):  # A malformed query gets an error reply later.
            if (edns := parse(query).edns) is not None and TCP_KEEPALIVE in edns.options:
                raise ClientError(PROTOCOL_ERROR, "edns-tcp-keepalive is not allowed")
    return query


class _DnsOverQuic(QuicConnection):
    codes = ErrorCodes(NO_ERROR, INTERNAL_ERROR, EXCESSIVE_LOAD)

    def __init__(self, *arguments: Any):
        super().__init__(*arguments)
        self._begun: dict[int, bytearray] = {}

    def _read(self, event: events.QuicEvent) -> None:
        match event:
            case events.StreamDataReceived() | events.StreamReset() if event.stream_id & 2:
                raise ClientError(PROTOCOL_ERROR, "streams must be bidirectional")
            case events.StreamDataReceived() if self._state.can_send_stream_data(event.stream_id):
                self._begun.setdefault(event.stream_id, bytearray()).extend(event.data)
                if event.end_stream:
                    self._ask(event.stream_id, read_query(bytes(self._begun.pop(event.stream_id))))
            case events.StreamReset() | events.StopSendingReceived():
                # The client has cancelled its query (RFC 9250 section 4.3.1).
                self._begun.pop(event.stream_id, None)
                self._state.reset_stream(event.stream_id, REQUEST_CANCELLED)

    def _announce_end(self) -> None:
        """Do nothing: DNS over QUIC has no equivalent of GOAWAY."""

    def _write(self, stream: int, reply: bytes | None) -> None:
        if reply is None:
            self._state.reset_stream(stream, INTERNAL_ERROR)  # RFC 9250 section 4.3.2
        else:
            self._state.send_stream_data(stream, frame(reply), end_stream=True)


class Connections(QuicFactory):
    """Factory for DNS over QUIC connections."""

    protocol = _DnsOverQuic
    kind = QUIC
