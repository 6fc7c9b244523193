"""The client side of TLS on one connection to a server, without I/O.

Twisted's TLS layer is not used, because it takes more processor time than the rest of a query.
"""

import os
import ssl
from functools import lru_cache
from typing import Final

from dns_node.resolver.question import Fault
from dns_node.resolver.upstreams.faults import QueryError
from dns_node.transports.client_tls import NOT_TRUSTED, WRONG_NAME, client_context
from dns_node.wire.transport import Transport

_RECORD_OCTETS_MAX: Final = 16_384

_NO_CHECK_TIME: Final = 0x200000
"""OpenSSL's X509_V_FLAG_NO_CHECK_TIME."""

_NAME_MISMATCHES: Final = (62, 64)
"""OpenSSL's X509_V_ERR_HOSTNAME_MISMATCH and X509_V_ERR_IP_ADDRESS_MISMATCH."""


def shared_context(
    transport: Transport, *, is_authenticated: bool, ignores_dates: bool = False
) -> ssl.SSLContext:
    """Return the TLS settings for *transport*. Unless the server *is_authenticated*, any
    certificate is accepted (RFC 8310 section 5).

    Reading the trusted certificates costs as much as dozens of handshakes. So they are read again
    only if their file or folder has changed, or a certificate was rejected. Raises OSError.
    """
    paths = ssl.get_default_verify_paths()
    files = [os.stat(path) for path in (paths.cafile, paths.capath) if path]
    version = tuple((each.st_ino, each.st_size, each.st_ctime_ns) for each in files)
    return _make_context(transport, is_authenticated, ignores_dates, version)


@lru_cache(maxsize=6)
def _make_context(
    transport: Transport, is_authenticated: bool, ignores_dates: bool, _version: object
) -> ssl.SSLContext:
    context = client_context(transport.alpn, is_authenticated=is_authenticated)
    context.options |= ssl.OP_NO_RENEGOTIATION  # A write then never has to wait for a read.
    context.set_ciphers("DEFAULT")  # Python's own list would shut out older servers.
    context.hostname_checks_common_name = False  # RFC 8310 section 8.1
    if ignores_dates:
        context.verify_flags |= _NO_CHECK_TIME
    return context


class TlsClient:
    """A session with the server *name*, which is '' if *context* accepts any certificate. Raises
    QueryError if no certificate can have that name."""

    def __init__(self, context: ssl.SSLContext, name: str):
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        try:
            self._tls = context.wrap_bio(self._incoming, self._outgoing, False, name or None)
        except ValueError, ssl.SSLError:
            why = f"no certificate can be valid for {name}"
            raise QueryError(Fault.BAD_CERTIFICATE, why) from None
        self.is_established = False
        """Whether the handshake has succeeded."""
        self.end: QueryError | None = None
        """The reason why the session has ended, if it has."""

    @property
    def protocol(self) -> str | None:
        """The result of the ALPN negotiation."""
        return self._tls.selected_alpn_protocol()

    def encrypt(self, plaintext: bytes) -> bytes:
        """Return the records for *plaintext*. A failure ends the session."""
        assert self.is_established, "nothing is sent before the certificate is verified"
        try:
            self._tls.write(plaintext)
        except ssl.SSLError as error:
            self.end = self.end or _describe(error)
        return self._outgoing.read()

    def receive(self, octets: bytes) -> tuple[bytes, bytes]:
        """Process *octets* from the server; empty ones begin the handshake. Return the plaintext
        that is complete, and the octets that TLS itself has to send. Never raises."""
        self._incoming.write(octets)
        parts = []
        try:
            if not self.is_established:
                self._tls.do_handshake()
                self.is_established = True
            while self._incoming.pending:
                if not (part := self._tls.read(_RECORD_OCTETS_MAX)):
                    raise ssl.SSLZeroReturnError
                parts.append(part)
        except ssl.SSLWantReadError:
            pass
        except ssl.SSLError as error:
            self.end = _describe(error)
            if self.end.fault is Fault.BAD_CERTIFICATE:
                _make_context.cache_clear()  # The trusted certificates may have been unreadable.
        return b"".join(parts), self._outgoing.read()


def _describe(error: ssl.SSLError) -> QueryError:
    if isinstance(error, ssl.SSLZeroReturnError):
        return QueryError(Fault.CONNECTION_LOST, "the server closed the connection")
    if isinstance(error, ssl.SSLCertVerificationError):
        why = WRONG_NAME if error.verify_code in _NAME_MISMATCHES else NOT_TRUSTED
        return QueryError(Fault.BAD_CERTIFICATE, why)
    why = (error.reason or str(error)).replace("_", " ").lower()
    fault = Fault.CLIENT_CERTIFICATE_REQUIRED if "certificate required" in why else Fault.TLS_ERROR
    return QueryError(fault, why)
