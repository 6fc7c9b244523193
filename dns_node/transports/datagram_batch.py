"""Receives and sends many datagrams in one system call, which the standard library does not offer
(`recvmmsg` and `sendmmsg` of Linux)."""

import ctypes
import mmap
import socket
import struct
from collections.abc import Sequence
from functools import lru_cache, partial
from typing import Any, Final, Protocol

from dns_node.dns.answer.client import Client

BATCH_SIZE_MAX: Final = 64
"""Maximum number of datagrams that Python reads per wake-up, so that other sockets are not
starved."""

DATAGRAM_SIZE_OCTETS_MAX: Final = 4096
"""Size of the receive buffer; a longer query is truncated, and then malformed."""

_DONT_WAIT: Final = int(socket.MSG_DONTWAIT)
_IP_PKTINFO: Final = 8
_IPV6_PKTINFO: Final = 50
ANCILLARY_SIZE_OCTETS: Final = socket.CMSG_SPACE(20) + socket.CMSG_SPACE(16)

_STRIDE_OCTETS: Final = DATAGRAM_SIZE_OCTETS_MAX + 128
"""The distance between buffers. If each began a page, they would compete for a few cache lines."""

_PEERS: Final = {
    socket.AF_INET: struct.Struct("!2xH4s8x"),
    socket.AF_INET6: struct.Struct("!2xH4x16s4x"),
}
"""The port and the address in a `sockaddr_in` and a `sockaddr_in6`."""

_CONTROL_HEAD: Final = struct.Struct("@Nii")

Peer = tuple[str, int] | tuple[str, int, int, int]
Ancillary = list[tuple[int, int, bytes]]
ReturnAddress = tuple[Peer, Ancillary]
Datagram = tuple[bytes, Peer, Ancillary]
"""A received message, its sender, and the ancillary data needed to send the reply."""


class Batch(Protocol):
    """Received *queries* and their senders."""

    queries: list[bytes]
    clients: list[Client]

    def return_address(self, index: int) -> ReturnAddress:
        """Return what `send_one` needs for a later reply to the query at *index*."""
        ...

    def send(self, replies: Sequence[bytes | None]) -> int:
        """Send the *replies*, one or None for each query; return how many the kernel took."""
        ...


class _Vector(ctypes.Structure):
    _fields_ = (("base", ctypes.c_void_p), ("length", ctypes.c_size_t))


class _Message(ctypes.Structure):
    _fields_ = (
        ("name", ctypes.c_void_p),
        ("name_length", ctypes.c_uint),
        ("vectors", ctypes.c_void_p),
        ("vector_count", ctypes.c_size_t),
        ("control", ctypes.c_void_p),
        ("control_length", ctypes.c_size_t),
        ("flags", ctypes.c_int),
    )


class _Header(ctypes.Structure):
    _fields_ = (("message", _Message), ("length", ctypes.c_uint))


def _column(array: ctypes.Array[Any], offset: int, code: str) -> memoryview[int]:
    """Return the fields at *offset* in all items of *array*; *code* is their format."""
    size, stride = struct.calcsize(code), ctypes.sizeof(array[0])
    return memoryview(array).cast("B").cast(code)[offset // size :: stride // size]  # type: ignore[call-overload]


class DatagramBatch:
    """The buffers for the batches of the socket *udp*; implements `Batch`. If it *is_wildcard*,
    each reply is sent from the address to which its query went."""

    def __init__(self, udp: socket.socket, is_wildcard: bool):
        self.queries: list[bytes] = []
        self.clients: list[Client] = []
        self._socket, self._is_wildcard, self._peer = udp, is_wildcard, _PEERS[udp.family]
        self._address_text = lru_cache(4096)(partial(socket.inet_ntop, udp.family))
        library = ctypes.CDLL(None)
        self._receive, self._send = library.recvmmsg, library.sendmmsg
        self._data = mmap.mmap(-1, BATCH_SIZE_MAX * _STRIDE_OCTETS, mmap.MAP_PRIVATE)
        self._starts = range(0, len(self._data), _STRIDE_OCTETS)
        self._peers = bytearray(BATCH_SIZE_MAX * self._peer.size)
        self._controls = bytearray(BATCH_SIZE_MAX * ANCILLARY_SIZE_OCTETS)
        vectors, headers = (_Vector * BATCH_SIZE_MAX)(), (_Header * BATCH_SIZE_MAX)()
        data, peers, controls = (
            ctypes.addressof(ctypes.c_char.from_buffer(each))
            for each in (self._data, self._peers, self._controls)
        )
        for index, start in enumerate(self._starts):
            vectors[index] = _Vector(data + start, DATAGRAM_SIZE_OCTETS_MAX)
            headers[index].message = _Message(
                peers + index * self._peer.size, self._peer.size,
                ctypes.addressof(vectors[index]), 1,
                controls + index * ANCILLARY_SIZE_OCTETS, ANCILLARY_SIZE_OCTETS * is_wildcard,
            )  # fmt: skip
        self._headers = [ctypes.byref(header) for header in headers]
        self._blanks = [(memoryview(each).cast("B"), bytes(each)) for each in (vectors, headers)]
        self._received_sizes = _column(headers, _Header.length.offset, "I")
        self._control_sizes = _column(headers, _Message.control_length.offset, "N")
        self._reply_sizes = _column(vectors, _Vector.length.offset, "N")

    def receive(self) -> int:
        """Replace the queries by those that wait at the socket; return their number."""
        for array, blank in self._blanks:
            array[:] = blank
        descriptor = self._socket.fileno()
        # This fails if nothing waits, and after an ICMP error for an earlier reply.
        count = max(
            self._receive(descriptor, self._headers[0], BATCH_SIZE_MAX, _DONT_WAIT, None), 0
        )
        data, text, sizes = self._data, self._address_text, self._received_sizes[:count].tolist()
        self.queries = [data[at : at + size] for at, size in zip(self._starts, sizes, strict=False)]
        peers = self._peer.iter_unpack(self._peers[: count * self._peer.size])
        self.clients = [Client(text(address), port) for port, address in peers]
        return int(count)

    def return_address(self, index: int) -> ReturnAddress:
        """Return what `send_one` needs for a later reply to the query at *index*."""
        client = self.clients[index]
        ancillary = (
            reply_ancillary(_parse_control(self._control(index))) if self._is_wildcard else []
        )
        if ":" not in client.address:
            return (client.address, client.port), ancillary
        [scope_id] = struct.unpack_from("I", self._peers, (index + 1) * self._peer.size - 4)
        return (client.address, client.port, 0, scope_id), ancillary

    def send(self, replies: Sequence[bytes | None]) -> int:
        """Send the *replies*, one or None for each query; return how many the kernel took."""
        data, starts, sizes = self._data, self._starts, self._reply_sizes
        sent = first = 0
        for index, reply in enumerate(replies):
            if reply is None or (size := len(reply)) > DATAGRAM_SIZE_OCTETS_MAX:
                sent += self._send_range(first, index)
                first = index + 1
                continue
            start, sizes[index] = starts[index], size
            data[start : start + size] = reply
            if self._is_wildcard:
                control, at = _reply_control(self._control(index)), index * ANCILLARY_SIZE_OCTETS
                self._controls[at : at + len(control)] = control
                self._control_sizes[index] = len(control)
        return sent + self._send_range(first, len(replies))

    def _send_range(self, first: int, end: int) -> int:
        sent = 0
        while first < end:
            count = self._send(self._socket.fileno(), self._headers[first], end - first, _DONT_WAIT)
            sent += max(count, 0)
            first += max(count, 1)  # A reply that fails is skipped.
        return sent

    def _control(self, index: int) -> bytes:
        start = index * ANCILLARY_SIZE_OCTETS
        return bytes(self._controls[start : start + self._control_sizes[index]])


class ListedDatagrams:
    """The *datagrams* that the native core has received on *udp*; implements `Batch`."""

    def __init__(self, udp: socket.socket, datagrams: Sequence[Datagram]):
        self._socket, self._datagrams = udp, datagrams
        self.queries = [octets for octets, _, _ in datagrams]
        self.clients = [Client(peer[0], peer[1]) for _, peer, _ in datagrams]

    def return_address(self, index: int) -> ReturnAddress:
        """Return what `send_one` needs for a later reply to the query at *index*."""
        return self._datagrams[index][1:]

    def send(self, replies: Sequence[bytes | None]) -> int:
        """Send the *replies*, one or None for each query; return how many the kernel took."""
        return sum(
            send_one(self._socket, reply, self.return_address(index))
            for index, reply in enumerate(replies)
            if reply is not None
        )


def send_one(udp: socket.socket, reply: bytes, address: ReturnAddress) -> bool:
    """Send *reply* from the socket *udp*; return whether the kernel took it."""
    peer, ancillary = address
    try:
        if ancillary:
            udp.sendmsg((reply,), ancillary, 0, peer)
        else:
            udp.sendto(reply, peer)
    except OSError:
        return False
    return True


def reply_ancillary(ancillary: Ancillary) -> Ancillary:
    """Return the ancillary data that sends a reply from the query's destination address, as given
    in *ancillary*."""
    for level, kind, data in ancillary:
        if level == socket.IPPROTO_IP and kind == _IP_PKTINFO:
            # Interface 0: set only the source address, and leave the route to the kernel.
            local = data[4:8]
            return [(level, kind, struct.pack("=I4s4s", 0, local, local))]
        if level == socket.IPPROTO_IPV6 and kind == _IPV6_PKTINFO:
            # A link-local address means something on its own interface alone.
            is_link_local = data[0] == 0xFE and data[1] & 0xC0 == 0x80
            return [(level, kind, data if is_link_local else data[:16] + bytes(4))]
    return []


def _parse_control(control: bytes) -> Ancillary:
    found = []
    while len(control) >= _CONTROL_HEAD.size:
        size, level, kind = _CONTROL_HEAD.unpack_from(control)
        found.append((level, kind, data := control[socket.CMSG_LEN(0) : size]))
        control = control[socket.CMSG_SPACE(len(data)) :]
    return found


@lru_cache(256)
def _reply_control(control: bytes) -> bytes:
    """Return `reply_ancillary` for the control buffer of a query, as a control buffer."""
    return b"".join(
        _CONTROL_HEAD.pack(socket.CMSG_LEN(len(data)), level, kind) + data
        for level, kind, data in reply_ancillary(_parse_control(control))
    )
