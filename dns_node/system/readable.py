"""Waits for input on one descriptor. `select.select` fails for descriptors above 1023."""

import select
import socket


def is_readable(source: int | socket.socket, timeout_s: float | None = 0.0) -> bool:
    """Return whether *source* has input now, or gets some within *timeout_s* (None: no limit)."""
    poll = select.poll()
    poll.register(source, select.POLLIN)
    return bool(poll.poll(None if timeout_s is None else timeout_s * 1000))
