"""Which certificate a server has to show in a transfer over TLS (RFC 9103 section 9.3)."""

import base64
import hashlib
import ssl
from typing import Final

from dns_node.config.secondary_section import PIN

ALPN: Final = "dot"


def make_context(certificate: str) -> ssl.SSLContext:
    """Return the TLS settings for a server whose certificate has to be valid for the name
    *certificate*; if that is a pin, it may be any one with this public key."""
    context = ssl.create_default_context()
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.set_alpn_protocols([ALPN])
    if certificate.startswith(PIN):
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    return context


def server_name(certificate: str) -> str | None:
    """Return the name that the handshake asks for.  A pin has none: only a host name may be sent
    (RFC 6066 section 3), and GnuTLS ends the handshake on anything else."""
    return None if certificate.startswith(PIN) else certificate


def refuse_other_key(found: bytes | None, certificate: str) -> None:
    """Raise ValueError if *certificate* is a pin, and *found*, in DER, has another public key."""
    if not certificate.startswith(PIN):
        return
    if PIN + pin_of(found or b"") != certificate:
        raise ValueError("its certificate has another public key than the pin in the settings")


def pin_of(certificate: bytes) -> str:
    """Return the SHA-256 of the public key of *certificate*, in DER, as Base64; ValueError if it is
    none."""
    from cryptography import x509
    from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

    key = x509.load_der_x509_certificate(certificate).public_key()
    octets = key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    return base64.b64encode(hashlib.sha256(octets).digest()).decode()
