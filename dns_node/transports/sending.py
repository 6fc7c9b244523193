"""Sends a worker's DNS messages to a TCP connection in the current iteration of the reactor.

This is only for the query path.  It relies on members of Twisted's `tcp.Connection` that
`ITransport` does not promise: `dataBuffer`, `producerPaused`, `disconnecting`, `connected`,
`socket` and `doWrite`.
"""

import socket
from typing import Any, Final

from twisted.internet.tcp import Connection

_TCP_ESTABLISHED: Final = 1


def has_unsent(transport: Any) -> bool:
    """Return whether data from `write_now` is still buffered in *transport*. True for transports
    without a `dataBuffer`, such as those in tests."""
    return bool(getattr(transport, "dataBuffer", b"?") or transport.producerPaused)


def write_now(transport: Any, octets: bytes) -> None:
    """Write *octets* directly to the socket, and buffer what the kernel does not accept. This
    bypasses the reactor, which would cost as much as a dozen answers.

    All writes to the connection must use this function: data passed to `write` only reaches
    `dataBuffer` in the next reactor iteration, so *octets* could overtake it.
    """
    if not (isinstance(transport, Connection) and transport.connected):
        transport.write(octets)
        return
    if not (has_unsent(transport) or transport.disconnecting):
        try:
            sent = transport.socket.send(octets)
        except OSError:
            sent = 0  # The reactor tries again, and closes the connection if that fails too.
        octets = octets[sent:]
    if octets:
        transport.write(octets)
        if not (transport.disconnecting or transport.producerPaused):
            transport.doWrite()  # This moves the octets into `dataBuffer`.


def acknowledge_now(transport: Any) -> None:
    """Send a delayed ACK at once. The kernel would wait 40 ms for data to carry it, and a peer with
    Nagle's algorithm holds its next small write back until then."""
    if hasattr(transport, "getHandle"):
        transport.getHandle().setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)


def has_peer_closed(transport: Any) -> bool:
    """Return whether the peer has closed or reset the connection, even if nothing reads from it."""
    if not hasattr(transport, "getHandle"):
        return False
    [state] = transport.getHandle().getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)
    return bool(state != _TCP_ESTABLISHED)
