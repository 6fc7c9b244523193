"""Authentication of the primary server in a zone transfer over TLS (RFC 9103 section 9.3)."""

import base64
import hashlib
import socket
import ssl
from typing import Final

lazy from cryptography import x509
lazy from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from dns_node.config.secondary_section import PIN
from dns_node.transports.client_tls import client_context

ALPN: Final = "dot"


def start_tls(connection: socket.socket, certificate: str) -> ssl.SSLSocket:
    """Perform the TLS handshake on *connection* and return the wrapped socket.

    *certificate* is either a name for which the server's certificate must be valid, or a public key
    pin, which accepts any certificate with that key.  Raises OSError, or ValueError if the pin does
    not match.
    """
    is_name = not certificate.startswith(PIN)
    context = client_context([ALPN], is_authenticated=is_name)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    if is_name:
        return context.wrap_socket(connection, server_hostname=certificate)
    # Send no SNI: only a host name is allowed there (RFC 6066 section 3), and GnuTLS aborts the
    # handshake on anything else.
    wrapped = context.wrap_socket(connection)
    try:
        if PIN + pin_of(wrapped.getpeercert(binary_form=True) or b"") != certificate:
            raise ValueError("the public key of its certificate does not match the configured pin")
    except OSError, ValueError:
        wrapped.close()
        raise
    return wrapped


def pin_of(certificate: bytes) -> str:
    """Return the Base64 SHA-256 pin of the public key in the DER *certificate*.  Raises ValueError
    if the certificate is invalid."""
    key = x509.load_der_x509_certificate(certificate).public_key()
    octets = key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    return base64.b64encode(hashlib.sha256(octets).digest()).decode()
