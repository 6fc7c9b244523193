"""Classifies the errors of sockets, Twisted and OpenSSL that end an outgoing query."""

import errno
from typing import Final

from OpenSSL import SSL
from service_identity import CertificateError, VerificationError
from twisted.internet.error import ConnectError, ConnectionClosed

from dns_node.resolver.failure_causes import BAD_CERTIFICATE, NO_TLS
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
        case VerificationError() | CertificateError():
            return Fault.BAD_CERTIFICATE, f"{BAD_CERTIFICATE}: it is for another name"
        # pyOpenSSL reports the reason only as text.
        case SSL.Error() if "certificate verify failed" in text:
            why = "it is expired, not yet valid or from an unknown issuer"
            return Fault.BAD_CERTIFICATE, f"{BAD_CERTIFICATE}: {why}"
        case SSL.Error() if "certificate required" in text:
            return Fault.CLIENT_CERTIFICATE_REQUIRED, f"{NO_TLS}: {line}"
        case SSL.Error():
            return Fault.TLS_ERROR, f"{NO_TLS}: {line}"
    return Fault.OTHER, line
