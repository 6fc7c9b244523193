"""The HTTPS certificate: the operator's, the cluster's own from an authority, or a self-signed
one."""

import ipaddress
import logging
import os
from collections.abc import Callable
from datetime import UTC, datetime
from hashlib import sha256
from pathlib import Path
from random import Random
from typing import Any, Final

from cryptography import x509
from cryptography.exceptions import InternalError, InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID
from OpenSSL import SSL, crypto
from twisted.internet.interfaces import IOpenSSLServerConnectionCreator
from twisted.internet.ssl import CertificateOptions
from zope.interface import implementer

from dns_node.config.encrypted_dns_section import EncryptedDns
from dns_node.config.http_section import Http
from dns_node.store.file_repair import read_from_disk, replace_damaged
from dns_node.store.private_files import save_file
from dns_node.transports.certificate import FILE_NAME, find_own_certificate

PROTOCOLS: Final = [b"h2", b"http/1.1"]
_VALID_FROM: Final = datetime(2020, 1, 1, tzinfo=UTC)
_VALID_UNTIL: Final = datetime(2049, 12, 31, tzinfo=UTC)
_SERIAL_END: Final = 1 << 159
"""A serial number is positive and has at most 20 octets (RFC 5280)."""
_UNUSABLE: Final = (
    OSError,
    ValueError,
    TypeError,
    SSL.Error,
    crypto.Error,
    x509.InvalidVersion,
    InternalError,
    InvalidSignature,
    UnsupportedAlgorithm,
)
"""The errors that a damaged certificate or key can cause."""
_log = logging.getLogger("dns_node.http")

Section = Http | EncryptedDns
"""A settings section that names a certificate and its key."""

Stamp = tuple[tuple[str, int, int], ...]
"""The files that a certificate was read from: path, time of the last change, and inode."""


@implementer(IOpenSSLServerConnectionCreator)
class ServerCertificate:
    """Provides the certificate for TLS handshakes.

    It uses the certificate named in the section that *settings* returns, or else the node's own
    in *data_dir*. If the self-signed certificate is missing or damaged, it is generated for the
    host *names*; the constructor raises InputError if that fails.
    """

    def __init__(
        self,
        data_dir: str,
        names: list[str],
        settings: Callable[[], Section],
        *,
        rng: Random,
    ):
        self._data_dir, self._settings = data_dir, settings
        self_signed = Path(data_dir) / FILE_NAME
        if (pem := read_from_disk(self_signed)) is None:
            save_file(self_signed, _make(names, rng))
        elif not is_intact(pem):
            replace_damaged(self_signed, _make(names, rng))
            _log.warning("the self-signed certificate is new; clients must accept it again")
        self._stamp: Stamp = ()
        self._source = ""
        self.problem = ""
        """Why the operator's certificate is not in use."""
        self.fingerprint = ""
        """The SHA-256 of the certificate in use, in hexadecimal."""
        self._options = self._read((str(self_signed),))
        self._load((find_own_certificate(data_dir),))  # It stays if the operator's is unusable.
        self.refresh()

    def refresh(self) -> None:
        """Reload the certificate if its files have changed. If the new certificate is unusable, the
        previous one stays in use."""
        found = self._settings()
        paths = tuple(path for path in (found.certificate, found.key) if path)
        self._load(paths or (find_own_certificate(self._data_dir),))

    def _load(self, paths: tuple[str, ...]) -> None:
        try:
            stamp = tuple((path, os.stat(path).st_mtime_ns, os.stat(path).st_ino) for path in paths)
            if stamp == self._stamp:
                return
            self._stamp = stamp
            self._options, self.problem = self._read(paths), ""
        except _UNUSABLE as error:
            why = error.strerror if isinstance(error, OSError) else str(error) or "invalid PEM"
            instead = f"Using the certificate from {self._source} instead."
            if self._source == paths[0]:
                instead = "Keeping the previous one."
            problem = f"the certificate {paths[0]} can't be used: {why}. {instead}"
            if problem != self.problem:
                _log.error("%s", problem)
            self.problem = problem

    def _read(self, paths: tuple[str, ...]) -> CertificateOptions:
        chain = x509.load_pem_x509_certificates(Path(paths[0]).read_bytes())
        key: Any = serialization.load_pem_private_key(Path(paths[-1]).read_bytes(), None)
        own, *others = map(crypto.X509.from_cryptography, chain)
        options = CertificateOptions(
            crypto.PKey.from_cryptography_key(key), own, extraCertChain=others,
            acceptableProtocols=PROTOCOLS,
        )  # fmt: skip
        options.getContext().check_privatekey()
        self.certificate, self._source = chain[0], paths[0]
        self.fingerprint = sha256(chain[0].public_bytes(serialization.Encoding.DER)).hexdigest()
        return options

    def serverConnectionForTLS(self, protocol: Any) -> SSL.Connection:  # noqa: N802
        """Return an OpenSSL connection for a new client, with the current certificate."""
        self.refresh()
        return SSL.Connection(self._options.getContext(), None)


def is_intact(pem: bytes) -> bool:
    """Return whether *pem* holds an undamaged certificate and its key."""
    try:
        found = x509.load_pem_x509_certificates(pem)[0]
        # An operator may have put another certificate there, whose issuer is unknown.
        is_generated = (
            found.not_valid_before_utc == _VALID_FROM or found.not_valid_after_utc == _VALID_UNTIL
        )
        if is_generated:
            found.verify_directly_issued_by(found)
        return serialization.load_pem_private_key(pem, None).public_key() == found.public_key()
    except _UNUSABLE:
        return False


def _make(names: list[str], rng: Random) -> bytes:
    """Return a new key and a certificate for *names* (host names and addresses), as PEM."""
    curve = ec.SECP256R1()
    key = ec.derive_private_key(rng.randrange(1, curve.group_order), curve)
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "dns-node")])
    builder = x509.CertificateBuilder().subject_name(subject).issuer_name(subject)
    builder = builder.public_key(key.public_key()).serial_number(rng.randrange(1, _SERIAL_END))
    # Validity dates add nothing to a self-signed certificate, and a wrong clock must not lock users
    # out.
    builder = builder.not_valid_before(_VALID_FROM)
    builder = builder.not_valid_after(_VALID_UNTIL)
    # Strict clients require this extension even of a certificate that they trust directly.
    issuer = x509.AuthorityKeyIdentifier.from_issuer_public_key(key.public_key())
    builder = builder.add_extension(issuer, critical=False)
    alternatives = x509.SubjectAlternativeName([_general_name(name) for name in names])
    certificate = builder.add_extension(alternatives, critical=False).sign(key, hashes.SHA256())
    return key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.NoEncryption(),
    ) + certificate.public_bytes(serialization.Encoding.PEM)


def _general_name(name: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(name))
    except ValueError:
        return x509.DNSName(name)
