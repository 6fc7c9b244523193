"""Checks whether aioquic supports a certificate's key type, without importing aioquic.

aioquic loads unsupported certificates without an error, and then fails every handshake.
"""

from pathlib import Path
from typing import Final

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import PublicKeyAlgorithmOID

_ALGORITHMS: Final = (
    PublicKeyAlgorithmOID.RSAES_PKCS1_v1_5,
    PublicKeyAlgorithmOID.ED25519,
    PublicKeyAlgorithmOID.ED448,
)
_NAMES: Final = {PublicKeyAlgorithmOID.RSASSA_PSS: "RSA-PSS", PublicKeyAlgorithmOID.DSA: "DSA"}


def explain_unusable_key(path: str) -> str | None:
    """Return why QUIC can't use the key of the certificate at *path*, with the remedy; None if it
    can, or if the file can't be read at all."""
    try:
        kind = _name_unusable_key(x509.load_pem_x509_certificate(Path(path).read_bytes()))
    except OSError, ValueError:
        return None
    return kind and (
        f"the certificate {path} has a key of type {kind}, which QUIC can't use here: every "
        "handshake at quic_loc and http3_loc fails. Use a P-256, P-384 or RSA key."
    )


def _name_unusable_key(certificate: x509.Certificate) -> str | None:
    algorithm = certificate.public_key_algorithm_oid
    if algorithm in _ALGORITHMS:
        return None
    try:
        key = certificate.public_key()
    except UnsupportedAlgorithm:
        key = None
    if not isinstance(key, ec.EllipticCurvePublicKey):
        return _NAMES.get(algorithm, algorithm.dotted_string)
    if isinstance(key.curve, ec.SECP256R1 | ec.SECP384R1):
        return None
    return "P-521" if isinstance(key.curve, ec.SECP521R1) else key.curve.name
