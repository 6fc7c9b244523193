"""The link between a worker and its successor while both read the same QUIC socket.

After SIGUSR2, the kernel gives each datagram to whichever of the two reads first. Each worker
forwards the datagrams of the other's connections, so that the old worker can finish its connections
while the new one accepts new ones.
"""

import contextlib
import os
import socket
import struct
from collections.abc import Callable
from typing import Any, Final

import msgspec
from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.transports.datagram_batch import Ancillary, Peer

BATCH_SIZE_MAX: Final = 16
_MESSAGE_OCTETS_MAX: Final = 1 << 17
_CREDENTIALS: Final = struct.Struct("iII")
"""Process, user and group (`struct ucred`)."""

_decoder = msgspec.msgpack.Decoder(tuple[bytes, tuple[Any, ...], Ancillary])

Take = Callable[[list[tuple[bytes, Any, Ancillary]]], None]


@implementer(IReadDescriptor)
class Handover:
    """Passes datagrams between an old and a new worker that both read the QUIC socket *udp*. *take*
    is called with the datagrams from the other worker.

    A worker connects to its predecessor if there is one.  Otherwise, or when the link has ended, it
    listens for a successor.  Without a link, clients have to retransmit what the wrong worker read.
    """

    def __init__(self, udp: socket.socket, reactor: Any, take: Take):
        self._name = f"\0dns-node-quic-{os.fstat(udp.fileno()).st_ino}"
        self._reactor, self._take = reactor, take
        self._socket: socket.socket | None = None
        self.has_predecessor = self.has_successor = False

    def start(self) -> None:
        """Connect to the predecessor, or listen for a successor."""
        link = _open_socket()
        if link.connect_ex(self._name) == 0 and _is_same_user(link):
            self.has_predecessor = True
            self._watch(link)
        else:
            link.close()
            self._listen()

    def pass_on(self, octets: bytes, peer: Peer, ancillary: Ancillary) -> None:
        """Give a datagram to the other worker.  It is dropped if that worker is too far behind."""
        assert self._socket is not None, "there is a link"
        with contextlib.suppress(OSError):
            self._socket.send(msgspec.msgpack.encode((octets, peer, ancillary)))

    def fileno(self) -> int:
        """Return the file descriptor for the reactor to watch, or -1 if there is no socket."""
        return -1 if self._socket is None else self._socket.fileno()

    def logPrefix(self) -> str:  # noqa: N802
        """Return the prefix for Twisted's log messages."""
        return "quic handover"

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Do nothing when the reactor stops. Listening again would take the socket name, which now
        belongs to the successor."""

    def doRead(self) -> None:  # noqa: N802
        """Read from the link to the other worker, or accept a successor if there is no link."""
        assert self._socket is not None, "it is watched"
        if self.has_predecessor or self.has_successor:
            self._receive(self._socket)
        else:
            self._accept(self._socket)

    def _accept(self, listener: socket.socket) -> None:
        try:
            link, _ = listener.accept()
        except OSError:
            return
        if _is_same_user(link):
            link.setblocking(False)
            self.has_successor = True
            self._watch(link)
        else:
            link.close()

    def _receive(self, link: socket.socket) -> None:
        messages: list[bytes] = []
        try:
            while len(messages) < BATCH_SIZE_MAX and (message := link.recv(_MESSAGE_OCTETS_MAX)):
                messages.append(message)
            is_over = len(messages) < BATCH_SIZE_MAX
        except OSError as error:
            is_over = not isinstance(error, BlockingIOError)
        if is_over:
            self._listen()
        self._take(list(map(_decoder.decode, messages)))

    def _listen(self) -> None:
        self.has_predecessor = self.has_successor = False
        self._watch(None)
        listener = _open_socket()
        try:
            listener.bind(self._name)
            listener.listen()
        except OSError:  # Another process has the name.
            listener.close()
        else:
            self._watch(listener)

    def _watch(self, new: socket.socket | None) -> None:
        if self._socket is not None:
            self._reactor.removeReader(self)
            self._socket.close()
        self._socket = new
        if new is not None:
            self._reactor.addReader(self)


def _open_socket() -> socket.socket:
    return socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET | socket.SOCK_NONBLOCK)


def _is_same_user(link: socket.socket) -> bool:
    """Return whether the peer of *link* runs as our user. Any local user can connect to an abstract
    socket, and could then spoof client addresses."""
    octets = link.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, _CREDENTIALS.size)
    return bool(_CREDENTIALS.unpack(octets)[1] == os.geteuid())
