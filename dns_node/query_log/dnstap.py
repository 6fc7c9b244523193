"""Sends queries and replies to a dnstap collector, as Frame Streams over a UNIX socket.

The messages are the protocol buffers `Dnstap` and `Message` of dnstap.proto. They are encoded by
hand, because two dozen fields do not justify a library.
"""

import contextlib
import fcntl
import ipaddress
import os
import socket
import sys
import termios
from collections.abc import Sequence
from typing import Final

from msgspec.structs import replace

from dns_node.diagnostics.errors import WireError
from dns_node.dns.answer.client import Client
from dns_node.query_log.events import Event
from dns_node.query_log.lines import is_blocked
from dns_node.query_log.privacy import LogPrivacy
from dns_node.system.world import World
from dns_node.wire.codes import HEADER_SIZE_OCTETS, RCODE_MASK
from dns_node.wire.messages import BULK_LIMITS, compose, parse

CONTENT_TYPE: Final = b"protobuf:dnstap.Dnstap"
AUTH_QUERY: Final = 1
AUTH_RESPONSE: Final = 2
CLIENT_QUERY: Final = 5
CLIENT_RESPONSE: Final = 6

RETRY_S: Final = 1.0
"""Interval between attempts to reconnect to the collector; events in between are dropped and
counted."""

_AUTHORITATIVE: Final = (AUTH_QUERY, AUTH_RESPONSE)
_RESOLVED: Final = (CLIENT_QUERY, CLIENT_RESPONSE)
_TIMEOUT_S: Final = 5.0
_CONTROL_SIZE_OCTETS_MAX: Final = 512
_ACCEPT, _START, _STOP, _READY, _FINISH = 1, 2, 3, 4, 5


class Dnstap:
    """Writes events to the collector that listens at the UNIX socket *path*.

    The kernel goes on buffering for a collector that hangs, so a successful write proves nothing.
    The connection is replaced when the collector has read nothing for *timeout_s*, or when another
    collector listens at *path*.
    """

    def __init__(
        self,
        world: World,
        path: str,
        identity: bytes,
        version: bytes,
        timeout_s: float = _TIMEOUT_S,
    ):
        self._path, self._identity, self._version = path, identity, version
        self._world, self._timeout_s = world, timeout_s
        self._socket: socket.socket | None = None
        self._next_try_s = 0.0
        self._inode = 0
        """The inode of *path* when the connection was made."""
        self._unread_octets = 0
        """The size of the socket's send queue after the last write."""
        self._progress_s = 0.0
        """When the collector was last seen to read."""

    def write(self, events: Sequence[Event]) -> None:
        """Send two frames per event, one for the query and one for the reply. Raises OSError if the
        collector is unreachable or too slow."""
        if not events:
            return
        if self._socket is not None and (self._is_replaced() or self._is_stalled(self._socket)):
            self._disconnect()
            self._next_try_s = 0.0
        connection = self._connect()
        frames = bytearray()
        for event in events:
            for kind in _RESOLVED if event.is_resolved else _AUTHORITATIVE:
                message = compose_message(kind, event, self._identity, self._version)
                frames += len(message).to_bytes(4, "big") + message
        try:
            connection.sendall(frames)
            self._unread_octets = _send_queue_octets(connection)
        except OSError:
            self._disconnect()
            raise

    def _is_replaced(self) -> bool:
        try:
            return os.stat(self._path).st_ino != self._inode
        except OSError:
            return False

    def _is_stalled(self, connection: socket.socket) -> bool:
        unread_octets, now_s = _send_queue_octets(connection), self._world.clock.monotonic()
        if unread_octets == 0 or unread_octets < self._unread_octets:
            self._progress_s = now_s
        return now_s - self._progress_s > self._timeout_s

    def close(self) -> None:
        """End the stream with the STOP/FINISH handshake, if the collector is still connected."""
        if self._socket is not None:
            with contextlib.suppress(OSError):
                self._socket.sendall(control_frame(_STOP))
                _receive_control(self._socket, _FINISH)
            self._disconnect()

    def _connect(self) -> socket.socket:
        if self._socket is not None:
            return self._socket
        now_s = self._world.clock.monotonic()
        if now_s < self._next_try_s:
            raise ConnectionError(f"no dnstap collector at {self._path}")
        self._next_try_s = now_s + RETRY_S
        connection = self._world.new_socket(socket.AF_UNIX, socket.SOCK_STREAM)
        try:
            connection.settimeout(self._timeout_s)
            self._inode = os.stat(self._path).st_ino
            connection.connect(self._path)
            connection.sendall(control_frame(_READY, CONTENT_TYPE))
            _receive_control(connection, _ACCEPT)
            connection.sendall(control_frame(_START, CONTENT_TYPE))
        except OSError:
            connection.close()
            raise
        self._socket, self._progress_s = connection, self._world.clock.monotonic()
        return connection

    def _disconnect(self) -> None:
        if self._socket is not None:
            self._socket.close()
            self._socket = None


def allowed_events(privacy: LogPrivacy, events: Sequence[Event]) -> list[Event]:
    """Return the *events* with only what *privacy* allows."""
    kept = [event for event in events if not privacy.only_blocked or is_blocked(event)]
    return list(map(_without_client, kept)) if privacy.without_clients else kept


def _without_client(event: Event) -> Event:
    nobody = Client("::" if ":" in event.client.address else "0.0.0.0", 0, event.client.transport)
    query, reply = map(_without_additional, (event.query, event.reply))
    return replace(event, client=nobody, query=query, reply=reply)


def _without_additional(octets: bytes) -> bytes:
    """Return a message without its additional section, whose cookie, subnet, MAC address or TSIG
    key would identify the client. Of a malformed message, only the id and the flags remain."""
    try:
        found = parse(octets, BULK_LIMITS)
        rcode = found.rcode & RCODE_MASK
        return compose(replace(found, rcode=rcode, additional=(), edns=None, tsig=None))
    except WireError:
        return octets[:4].ljust(HEADER_SIZE_OCTETS, b"\0")


def _send_queue_octets(connection: socket.socket) -> int:
    """Return the kernel memory of the data that the peer has not read yet (SIOCOUTQ)."""
    return int.from_bytes(fcntl.ioctl(connection, termios.TIOCOUTQ, bytes(4)), sys.byteorder)


def control_frame(kind: int, content_type: bytes = b"") -> bytes:
    """Return a control frame of Frame Streams, with its escape and length."""
    body = kind.to_bytes(4, "big")
    if content_type:
        body += b"\0\0\0\1" + len(content_type).to_bytes(4, "big") + content_type
    return b"\0\0\0\0" + len(body).to_bytes(4, "big") + body


def compose_message(kind: int, event: Event, identity: bytes, version: bytes) -> bytes:
    """Return one Dnstap message: the query or the reply of *event*, as *kind* says."""
    client, local = event.client, event.local
    source, target = (_packed(address) for address in (client.address, local[0]))
    message = (
        _number(1, kind)
        + _number(2, 1 if len(source) == 4 else 2)
        + _number(3, client.transport.dnstap)
        + _octets(4, source)
        # A proxy may have changed the address family.
        + (_octets(5, target) if len(target) == len(source) else b"")
        + _number(6, client.port)
        + _number(7, local[1])
        + _time(8, event.at_s - (event.resolving_s or 0.0))
    )
    if kind in (AUTH_QUERY, CLIENT_QUERY):
        message += _octets(10, event.query)
    else:
        message += _time(12, event.at_s) + _octets(14, event.reply)
    return _octets(1, identity) + _octets(2, version) + _octets(14, message) + _number(15, 1)


def _receive_control(connection: socket.socket, expected: int) -> None:
    head = _receive(connection, 8)
    size_octets = int.from_bytes(head[4:], "big")
    if head[:4] != bytes(4) or not 4 <= size_octets <= _CONTROL_SIZE_OCTETS_MAX:
        raise ConnectionError("the dnstap collector does not speak Frame Streams")
    body = _receive(connection, size_octets)
    if int.from_bytes(body[:4], "big") != expected:
        raise ConnectionError("the dnstap collector refuses the stream")


def _receive(connection: socket.socket, size_octets: int) -> bytes:
    octets = b""
    while len(octets) < size_octets:
        part = connection.recv(size_octets - len(octets))
        if not part:
            raise ConnectionError("the dnstap collector closed the stream")
        octets += part
    return octets


def _packed(address: str) -> bytes:
    return ipaddress.ip_address(address.partition("%")[0]).packed


def _varint(number: int) -> bytes:
    octets = bytearray()
    while number > 127:
        octets.append(number & 127 | 128)
        number >>= 7
    octets.append(number)
    return bytes(octets)


def _number(field: int, number: int) -> bytes:
    return _varint(field << 3) + _varint(number)


def _time(field: int, at_s: float) -> bytes:
    """Encode the Unix time *at_s* as two protobuf fields: the seconds under the number *field*, and
    the nanoseconds under the next number."""
    nanoseconds = int(at_s % 1 * 1e9).to_bytes(4, "little")
    return _number(field, int(at_s)) + _fixed32(field + 1, nanoseconds)


def _fixed32(field: int, octets: bytes) -> bytes:
    return _varint(field << 3 | 5) + octets


def _octets(field: int, octets: bytes) -> bytes:
    return _varint(field << 3 | 2) + _varint(len(octets)) + octets
