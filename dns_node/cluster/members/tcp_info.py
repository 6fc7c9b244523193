"""Reads the kernel's statistics of a TCP connection (``TCP_INFO`` in tcp(7))."""

import socket
import struct
from typing import Any

_BYTES_ACKED = struct.Struct("=120xQ")
"""Linux's ``struct tcp_info`` up to its field ``tcpi_bytes_acked``."""


def acknowledged_octets(tls_transport: Any) -> int:
    """Return how many octets the peer's kernel has acknowledged on the TCP connection beneath
    *tls_transport*; 0 if that is unknown.

    Twisted only reports when its own buffer is empty. The kernel's buffer holds megabytes, which
    take minutes to leave over a slow link.
    """
    try:
        handle = tls_transport.transport.getHandle()
        info = handle.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _BYTES_ACKED.size)
        return int(_BYTES_ACKED.unpack(info)[0])
    except AttributeError, OSError, struct.error:
        return 0  # The connection has ended, or the system lacks this counter.
