"""Classifies the errors of sockets and Twisted that end an outgoing query."""

import errno
from typing import Final

from twisted.internet.error import ConnectError, ConnectionClosed

from dns_node.resolver.question import Fault

_BY_ERRNO: Final[dict[int | None, Fault]] = {
    errno.ENETUNREACH: Fault.NETWORK_UNREACHABLE,
    errno.EADDRNOTAVAIL: Fault.NETWORK_UNREACHABLE,
    errno.EHOSTUNREACH: Fault.HOST_UNREACHABLE,
    errno.ECONNREFUSED: Fault.PORT_CLOSED,
}


class OverloadError(OSError):
    """A query was not sent, because this worker has too many queries or connections."""


class QueryError(OSError):
    """A query has failed with a known *fault*; *reason* describes it for the operator."""

    def __init__(self, fault: Fault, reason: str):
        super().__init__(reason)
        self.fault = fault


def classify(error: Exception) -> tuple[Fault, str]:
    """Return the fault that *error* stands for, and one line that describes it."""
    text = str(error).strip().rstrip(".").lower()
    line = text.splitlines()[0][:160] if text else type(error).__name__
    match error:
        case QueryError():
            return error.fault, str(error)[:160]
        case OverloadError():
            return Fault.NOT_SENT, line
        case OSError():
            return _BY_ERRNO.get(error.errno, Fault.OTHER), (error.strerror or line).lower()
        case ConnectError():
            return _BY_ERRNO.get(error.osError, Fault.OTHER), line
        case ConnectionClosed():
            return Fault.CONNECTION_LOST, line
    return Fault.OTHER, line
