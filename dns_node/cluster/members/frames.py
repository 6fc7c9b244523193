"""Frames on a connection between nodes: length (4 octets), kind (1 octet), payload.

The length counts the kind and the payload.  Until the peer is accepted, only a hello of at most 4
KiB is read; afterwards a payload may have up to 8 MiB.  This module never decodes a payload.
"""

import struct

from dns_node.diagnostics.errors import WireError

HELLO = 1
DATA = 2
PING = 3
REFUSAL = 4
ECHO_REQUEST = 5
ECHO_REPLY = 6
"""Repeats the payload of the request. Only a peer whose hello has an instance id knows echoes."""

HELLO_OCTETS_MAX = 4 * 1024
PAYLOAD_OCTETS_MAX = 8 * 1024 * 1024

_KINDS = frozenset((HELLO, DATA, PING, REFUSAL, ECHO_REQUEST, ECHO_REPLY))
_HEADER = struct.Struct(">IB")


def compose_frame(kind: int, payload: bytes) -> bytes:
    """Return the octets of one frame; *payload* has at most PAYLOAD_OCTETS_MAX octets."""
    assert kind in _KINDS and len(payload) <= PAYLOAD_OCTETS_MAX
    return _HEADER.pack(len(payload) + 1, kind) + payload


class FrameReader:
    """Splits a stream of octets into frames; holds at most one incomplete frame.

    A new reader accepts only a small hello or refusal, so an unknown peer can't make this node hold
    more than 4 KiB.  `accept_all` lifts the limit once the peer is known.
    """

    def __init__(self) -> None:
        self._buffer = bytearray()
        self._is_accepted = False

    def accept_all(self) -> None:
        """From now on, accept frames of every kind and size."""
        self._is_accepted = True

    def feed(self, octets: bytes) -> None:
        """Add *octets* from the stream; `next_frame` returns the frames."""
        self._buffer += octets

    @property
    def has_partial_frame(self) -> bool:
        """Whether octets are left that `next_frame` has not returned."""
        return bool(self._buffer)

    def next_frame(self) -> tuple[int, bytes] | None:
        """Return (kind, payload) of the next complete frame, None while it is incomplete.

        Raises WireError for a frame that is not allowed now, as soon as its header has arrived; the
        connection is useless after that.
        """
        if len(self._buffer) < _HEADER.size:
            return None
        length, kind = _HEADER.unpack_from(self._buffer)
        self._check(length - 1, kind)
        end = 4 + length
        if len(self._buffer) < end:
            return None
        payload = bytes(memoryview(self._buffer)[_HEADER.size : end])
        del self._buffer[:end]
        return kind, payload

    def _check(self, payload_octets: int, kind: int) -> None:
        if kind not in _KINDS:
            raise WireError(f"a frame of unknown kind {kind}")
        if kind not in (HELLO, REFUSAL) and not self._is_accepted:
            raise WireError("a frame before the hello")
        if kind in (DATA, PING):
            limit = PAYLOAD_OCTETS_MAX if kind == DATA else 0
        else:
            limit = HELLO_OCTETS_MAX
        if not 0 <= payload_octets <= limit:
            raise WireError(f"a frame of {payload_octets} octets, at most {limit} are allowed")
