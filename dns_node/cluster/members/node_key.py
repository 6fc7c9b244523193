"""The key that identifies a node on connections between nodes.

The key is created at the first start and never leaves the data directory.  The member table
contains its *fingerprint*: the SHA-256 of the SubjectPublicKeyInfo (RFC 5280 section 4.1.2.7), in
hexadecimal.

Certificates only carry the key through the TLS handshake.  Their names, issuers and dates are
ignored, so neither an expiry nor a wrong clock can stop a cluster.
"""

from contextlib import suppress
from datetime import UTC, datetime
from hashlib import sha256
from pathlib import Path
from random import Random
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID
from OpenSSL import SSL
from twisted.internet.interfaces import (
    IOpenSSLClientConnectionCreator,
    IOpenSSLServerConnectionCreator,
)
from zope.interface import implementer

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.store.file_repair import (
    LOST_IDENTITY_HINT,
    read_from_disk,
    replace_damaged,
    single_bit_flips,
)
from dns_node.store.private_files import save_file

FILE_NAME = "node.key"
_FILE_OCTETS_MAX = 512


@implementer(IOpenSSLClientConnectionCreator, IOpenSSLServerConnectionCreator)
class NodeKey:
    """The TLS credentials of a node: TLS 1.3 only, with a key on both sides."""

    def __init__(self, key: ec.EllipticCurvePrivateKey) -> None:
        self.pem = _compose(key)
        self.fingerprint = fingerprint_of(key.public_key())
        self._context = SSL.Context(SSL.TLS_METHOD)
        self._context.set_min_proto_version(SSL.TLS1_3_VERSION)
        # A resumed session would not prove the key again.
        self._context.set_session_cache_mode(SSL.SESS_CACHE_OFF)
        self._context.set_options(SSL.OP_NO_TICKET)
        self._context.use_certificate(_envelope(key))
        self._context.use_privatekey(key)
        # The handshake proves that the peer has the key; the member table says which node the key
        # belongs to.
        self._context.set_verify(SSL.VERIFY_PEER | SSL.VERIFY_FAIL_IF_NO_PEER_CERT, lambda *_: True)

    def peer_fingerprint(self, transport: Any) -> str:
        """Return the fingerprint of the key that the peer of *transport* used in the TLS handshake;
        '' if its certificate can't be read."""
        try:
            return fingerprint_of(transport.getPeerCertificate().to_cryptography().public_key())
        except Exception:  # An unknown peer chooses the contents, and libraries may raise anything.
            return ""

    def clientConnectionForTLS(self, protocol: Any) -> SSL.Connection:  # noqa: N802
        """Return the connection for the dialing side."""
        return SSL.Connection(self._context, None)

    def serverConnectionForTLS(self, protocol: Any) -> SSL.Connection:  # noqa: N802
        """Return the connection for the listening side."""
        return SSL.Connection(self._context, None)


def fingerprint_of(public_key: Any) -> str:
    """Return the fingerprint of *public_key*: 64 hexadecimal digits."""
    octets = public_key.public_bytes(
        serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo
    )
    return sha256(octets).hexdigest()


def open_key(data_directory: Path, rng: Random) -> NodeKey:
    """Return the key in *data_directory*, creating it (mode 0600) if the directory is new, and
    correcting a flipped bit. Raises InputError when the file can't be read or written, has more
    damage, or is missing although a journal exists."""
    path = data_directory / FILE_NAME
    if not path.exists():
        if (data_directory / "journal" / "data.mdb").exists():
            what = "is missing, but there is a journal beside it."
            raise InputError([Problem(str(path), what, LOST_IDENTITY_HINT)])
        save_file(path, new_key(rng).pem)
    key = read_key(data_directory)
    with suppress(InputError):  # The running node tries again, and reports a failure.
        repair_key(data_directory, key)
    return key


def read_key(data_directory: Path) -> NodeKey:
    """Like `open_key`, but never write."""
    path = data_directory / FILE_NAME
    octets = read_from_disk(path) or b""
    corrections = map(_parse, single_bit_flips(octets[:_FILE_OCTETS_MAX]))
    key = _parse(octets) or next(filter(None, corrections), None)
    if key is None:
        raise InputError([Problem(str(path), "is damaged.", LOST_IDENTITY_HINT)])
    return NodeKey(key)


def repair_key(data_directory: Path, key: NodeKey) -> None:
    """Write *key* to its file if that is damaged or missing. Raises InputError."""
    path = data_directory / FILE_NAME
    if _parse(read_from_disk(path) or b"") is None:
        replace_damaged(path, key.pem)


def _parse(octets: bytes) -> ec.EllipticCurvePrivateKey | None:
    """Return the key in *octets*, or None if they are damaged. The file has the public key too,
    which serves as a checksum."""
    with suppress(Exception):  # The library has many errors for malformed keys.
        key = serialization.load_pem_private_key(octets, None)
        if isinstance(key, ec.EllipticCurvePrivateKey):
            derived = ec.derive_private_key(key.private_numbers().private_value, ec.SECP256R1())
            if fingerprint_of(derived.public_key()) == fingerprint_of(key.public_key()):
                return key
    return None


def _compose(key: ec.EllipticCurvePrivateKey) -> bytes:
    return key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.NoEncryption(),
    )


def new_key(rng: Random) -> NodeKey:
    """Return a random key."""
    curve = ec.SECP256R1()
    return NodeKey(ec.derive_private_key(rng.randrange(1, curve.group_order), curve))


def _envelope(key: ec.EllipticCurvePrivateKey) -> x509.Certificate:
    """Return a certificate that carries the public key; its other fields have no meaning."""
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "dns-node")])
    builder = x509.CertificateBuilder().subject_name(name).issuer_name(name)
    builder = builder.public_key(key.public_key()).serial_number(1)
    builder = builder.not_valid_before(datetime(2000, 1, 1, tzinfo=UTC))
    return builder.not_valid_after(datetime(9999, 12, 31, tzinfo=UTC)).sign(key, hashes.SHA256())
