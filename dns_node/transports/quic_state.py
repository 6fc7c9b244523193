"""The aioquic state of a QUIC connection, and the generation of connection IDs.

aioquic has no public interface for choosing IDs, for asking whether streams have ended, for
withholding new streams, or for the server name. Only this module uses aioquic's private names, and
`setup.cfg` pins aioquic to a release with which `tests/transports` pass. The private names all
belong to aioquic's `QuicConnection`:

- read: ``_streams``;
- changed: ``_host_cids`` (``cid`` and ``stateless_reset_token`` of its items),
  ``_local_initial_source_connection_id``, ``_local_max_streams_bidi`` (``value``; ``used`` is only
  read);
- deleted at the end: all attributes;
- overridden: ``_handle_crypto_frame``, ``_replenish_connection_ids``, ``_write_connection_limits``.
"""

import hmac
import logging
from collections.abc import Sequence
from random import Random
from typing import Any, Final

from aioquic.quic.configuration import QuicConfiguration
from aioquic.quic.connection import QuicConnection, QuicConnectionId
from aioquic.tls import Epoch
from cryptography.exceptions import UnsupportedAlgorithm

from dns_node.transports.server_name import HELLO_OCTETS_MAX, parse_server_name
from dns_node.wire.transport import Transport

ID_OCTETS: Final = 8
WINDOW_OCTETS: Final = 16_384
"""The initial flow control window. aioquic lets it grow to 16 times this size."""

_RESET_OCTETS_MIN, _RESET_OCTETS_MAX = 21, 43

# aioquic would log every bad packet, which anybody can send.
logging.getLogger("quic").disabled = logging.getLogger("http3").disabled = True


def make_configuration(paths: Sequence[str], transport: Transport) -> QuicConfiguration:
    """Return an aioquic server configuration with the certificate and key at *paths*, which may be
    one file. Raises OSError if a file can't be read, and ValueError if its contents are
    unusable."""
    configuration = QuicConfiguration(
        is_client=False,
        alpn_protocols=list(transport.alpn),
        connection_id_length=ID_OCTETS,
        max_data=WINDOW_OCTETS,
        max_stream_data=WINDOW_OCTETS,
    )
    try:
        configuration.load_cert_chain(paths[0], paths[-1])
    except (TypeError, UnsupportedAlgorithm) as error:  # such as a key that needs a password
        raise ValueError(str(error)) from error
    return configuration


class ConnectionIds:
    """Generates the connection IDs for one port of a worker. *worker* is the worker's number, and
    *workers* the number of workers.

    An ID begins with the worker's number, by which the kernel steers packets to that worker's
    socket (`supervisor.steering`). Stateless reset tokens are derived from *secret*, which all
    workers of this port share and which survives their restarts.
    """

    def __init__(self, worker: int, workers: int, secret: bytes, rng: Random):
        self._rng = rng
        self._prefix, self._workers, self._secret = worker.to_bytes(2, "big"), workers, secret

    def make(self) -> bytes:
        """Return a new ID."""
        return self._prefix + self._rng.randbytes(ID_OCTETS - len(self._prefix))

    def reset_token(self, connection_id: bytes) -> bytes:
        """Return the token that ends the connection with this ID (RFC 9000 section 10.3.2)."""
        return hmac.digest(self._secret, connection_id, "sha256")[:16]

    def compose_reset(self, connection_id: bytes, received_octets: int) -> bytes | None:
        """Return a Stateless Reset for a packet of *received_octets* whose connection no longer
        exists.

        The reset is smaller than that packet, so that two servers can't loop (RFC 9000 section
        10.3.3). Return None if the packet is too small for that, or if none of our workers can have
        issued *connection_id*.
        """
        size_octets = min(received_octets - 1, _RESET_OCTETS_MAX)
        is_ours = int.from_bytes(connection_id[:2], "big") < self._workers
        if size_octets < _RESET_OCTETS_MIN or not is_ours:
            return None
        noise = self._rng.randbytes(size_octets - 16)
        return bytes([noise[0] & 0x3F | 0x40]) + noise[1:] + self.reset_token(connection_id)


class QuicState(QuicConnection):
    """A server's side of a connection, whose IDs come from *ids*.

    It issues no session tickets, so no query comes as 0-RTT data, which an attacker could replay
    (RFC 9250 section 4.5).
    """

    def __init__(self, ids: ConnectionIds, **arguments: Any):
        super().__init__(**arguments)
        self._ids = ids
        self._concurrent_streams: int = self._local_max_streams_bidi.value
        self._last_streams: int | None = None
        """The final limit on the client's streams during a graceful close; None before that."""
        self._hello = bytearray()
        self._rename(self._host_cids[0])
        self.host_cid = self._local_initial_source_connection_id = self._host_cids[0].cid

    def release(self) -> None:
        """Free the connection's memory; the object is unusable afterwards.

        aioquic's parts refer back to their connection, so its 100 KiB would otherwise stay until
        the next full garbage collection.
        """
        vars(self).clear()

    def take_server_name(self) -> str:
        """Return the server name that the client has asked for, or ''. Call this once, after the
        handshake."""
        hello, self._hello = bytes(self._hello), bytearray()
        return parse_server_name(hello)

    def _handle_crypto_frame(self, context: Any, frame_type: int, buf: Any) -> None:
        start = buf.tell()
        super()._handle_crypto_frame(context, frame_type, buf)
        if context.epoch == Epoch.INITIAL:
            # The ClientHello may come in several frames, in any order.
            buf.seek(start)
            offset = buf.pull_uint_var()
            data = buf.pull_bytes(buf.pull_uint_var())
            if (end := offset + len(data)) <= HELLO_OCTETS_MAX:
                self._hello = self._hello.ljust(end, b"\0")
                self._hello[offset:end] = data

    def has_stream(self, stream: int) -> bool:
        """Return whether *stream* is open, or holds octets that the client has not acknowledged."""
        return stream in self._streams

    @property
    def has_open_streams(self) -> bool:
        """Whether the client has an unfinished stream. A stream whose packets are still missing
        counts too, if a later stream has arrived."""
        return bool(self._closed_streams < self._local_max_streams_bidi.used)

    @property
    def has_used_all_streams(self) -> bool:
        """Whether the stream limit is frozen for a graceful close, and the client has reached
        it."""
        used: int = self._local_max_streams_bidi.used
        return self._last_streams is not None and used >= self._last_streams

    def freeze_stream_limit(self) -> None:
        """Stop raising the client's stream limit (MAX_STREAMS, RFC 9000 section 4.6), so that
        streams that end from now on can't be replaced."""
        self._last_streams = self._local_max_streams_bidi.value

    @property
    def _closed_streams(self) -> int:
        return int(self._local_max_streams_bidi.value - self._concurrent_streams)

    def _write_connection_limits(self, builder: Any, space: Any) -> None:
        limit = self._local_max_streams_bidi
        earned = limit.value
        limit.value = self._last_streams or earned
        try:
            super()._write_connection_limits(builder, space)
        finally:
            limit.value = earned

    def _replenish_connection_ids(self) -> None:
        known = len(self._host_cids)
        super()._replenish_connection_ids()
        for new in self._host_cids[known:]:
            self._rename(new)

    def _rename(self, new: QuicConnectionId) -> None:
        new.cid = self._ids.make()
        new.stateless_reset_token = self._ids.reset_token(new.cid)
