"""Control channels between the processes: whole JSON messages over SEQPACKET socket pairs.

The supervisor keeps both ends of every pair open and passes the same ends to a restarted child.  So
the other processes need no new descriptors, and no message is ever cut in two.  No process sees an
end of file; the supervisor sends ``{"event": …}`` when the other side starts or ends.
"""

import contextlib
import json
import os
import socket
from dataclasses import dataclass
from typing import Any

from dns_node.system.memory_file import write_memory_file

MESSAGE_SIZE_OCTETS_MAX = 64 * 1024
"""Maximum size of a message sent inline. A longer message is written to a memfd, whose descriptor
is sent instead."""
LONG_MESSAGE_OCTETS_MAX = 64 << 20

_encode = json.JSONEncoder(separators=(",", ":")).encode


@dataclass(frozen=True, slots=True)
class Pair:
    """A socket pair that serves as a control channel between two processes."""

    near: socket.socket
    far: socket.socket

    def drain(self, end: socket.socket) -> None:
        """Discard the unread messages at *end*, which were for a process that has ended."""
        with contextlib.suppress(BlockingIOError):
            while end.recv(MESSAGE_SIZE_OCTETS_MAX):
                pass


def make_pair() -> Pair:
    """Return a new, non-blocking channel that children inherit only on request."""
    near, far = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    near.setblocking(False)
    far.setblocking(False)
    return Pair(near, far)


def compose_control_message(message: dict[str, Any]) -> bytes:
    """Return the octets of one message; ValueError when it is too large for a channel."""
    octets = _encode(message).encode() + b"\n"
    if len(octets) > LONG_MESSAGE_OCTETS_MAX:
        raise ValueError(f"control message too large: {len(octets)} octets")
    return octets


def parse_control_message(octets: bytes) -> dict[str, Any]:
    """Return the message, or {} when it is malformed (the other side may be another release)."""
    try:
        message = json.loads(octets)
    except ValueError:
        return {}
    return message if isinstance(message, dict) else {}


def send(end: socket.socket, message: dict[str, Any], attachment: bytes = b"") -> bool:
    """Send one message from *end*.  Return False when it was dropped because the other side does
    not read. An *attachment* to a short message travels as a file."""
    octets = compose_control_message(message)
    if len(octets) > MESSAGE_SIZE_OCTETS_MAX:
        octets, attachment = b"{}", octets
    try:
        if not attachment:
            return end.send(octets) > 0
        with open(write_memory_file("message", attachment), "rb") as file:
            return socket.send_fds(end, [octets], [file.fileno()]) > 0
    except BlockingIOError, ConnectionError:
        return False


def receive_with_attachment(end: socket.socket) -> tuple[dict[str, Any], int | None] | None:
    """Return the next message at *end*, and the descriptor of its unread attachment if it has one.
    Return None when there is no message."""
    try:
        octets, descriptors, _, _ = socket.recv_fds(end, MESSAGE_SIZE_OCTETS_MAX, 1)
    except BlockingIOError, ConnectionError:
        return None
    for descriptor in descriptors:
        os.set_inheritable(descriptor, False)
    return (parse_control_message(octets), next(iter(descriptors), None)) if octets else None


def receive(end: socket.socket) -> dict[str, Any] | None:
    """Return the next message at *end*, None when there is none. An attachment takes the place of
    its message."""
    message, descriptor = receive_with_attachment(end) or (None, None)
    if descriptor is not None:
        with contextlib.suppress(OSError):
            size_octets = min(os.fstat(descriptor).st_size, LONG_MESSAGE_OCTETS_MAX)
            if octets := os.pread(descriptor, size_octets, 0):
                message = parse_control_message(octets)
        os.close(descriptor)
    return message
