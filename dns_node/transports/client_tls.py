"""The TLS settings of outgoing connections, except the links between the nodes of a cluster.

`ssl.create_default_context` would reject the certificates of many private authorities, such as one
made with `openssl req -x509`.
"""

import ssl
from collections.abc import Iterable
from functools import cache
from typing import Any, Final

lazy from aioquic.quic.configuration import QuicConfiguration
lazy from aioquic.tls import AlertBadCertificate
lazy from cryptography.x509 import Certificate
lazy from OpenSSL import SSL, crypto
lazy from service_identity import CertificateError, VerificationError
lazy from service_identity import cryptography as identity
lazy from twisted.internet.abstract import isIPAddress, isIPv6Address

WRONG_NAME: Final = "it is for another name"
NOT_TRUSTED: Final = "it is expired, not yet valid or from an unknown issuer"

_VERIFY_FLAGS: Final = ssl.VERIFY_X509_TRUSTED_FIRST | ssl.VERIFY_X509_PARTIAL_CHAIN
"""A trusted certificate ends the chain, even if it is not a root."""


def client_context(
    alpn: Iterable[str] = (), *, is_authenticated: bool = True, ca_file: str | None = None
) -> ssl.SSLContext:
    """Return a new context for TLS 1.2 or later that offers the protocols *alpn*.

    If the server *is_authenticated*, its certificate must have its name, and come from an authority
    in *ca_file* or, without that, in the system's store. Otherwise any certificate is accepted.
    Raises OSError if *ca_file* is unusable.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.verify_flags = _VERIFY_FLAGS
    context.set_alpn_protocols(alpn)
    if not is_authenticated:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    elif ca_file:
        context.load_verify_locations(ca_file)
    else:
        context.load_default_certs()
    return context


def redis_options(ca_file: str | None) -> dict[str, Any]:
    """Return the arguments with which redis-py, which takes no context, verifies certificates like
    `client_context`. It trusts *ca_file* in addition to the system's store."""
    return {
        "ssl": True,
        "ssl_ca_certs": ca_file,
        "ssl_check_hostname": True,
        "ssl_include_verify_flags": [_VERIFY_FLAGS],
        "ssl_exclude_verify_flags": [ssl.VERIFY_X509_STRICT],
    }


def quic_configuration(alpn: Iterable[str], server_name: str) -> QuicConfiguration:
    """Return the settings of a QUIC connection to *server_name*, whose certificate must come from
    an authority in the system's store."""
    return QuicConfiguration(
        alpn_protocols=list(alpn),
        server_name=server_name,
        verify_mode=ssl.CERT_REQUIRED,
        certificate_verifier=_verify_chain,
        migrate_to_preferred_address=False,
    )


def _verify_chain(chain: list[Certificate], server_name: str | None) -> None:
    """Raise a TLS alert unless `client_context` would accept *chain* for *server_name*.

    aioquic's own check has the rules for public authorities, which most private ones break.
    """
    assert server_name
    try:
        if isIPAddress(server_name) or isIPv6Address(server_name):
            identity.verify_certificate_ip_address(chain[0], server_name)
        else:
            identity.verify_certificate_hostname(chain[0], server_name)
    except (CertificateError, VerificationError) as error:
        raise AlertBadCertificate(WRONG_NAME) from error
    store, trusted = crypto.X509Store(), ssl.get_default_verify_paths()
    store.set_flags(_VERIFY_FLAGS)
    own, *issuers = map(crypto.X509.from_cryptography, chain)
    try:
        store.load_locations(trusted.cafile, trusted.capath)
        crypto.X509StoreContext(store, own, issuers).verify_certificate()
    except (crypto.Error, crypto.X509StoreContextError) as error:
        raise AlertBadCertificate(NOT_TRUSTED) from error


@cache
def health_check_context() -> SSL.Context:
    """Return the context for health checks, which use Twisted's TLS. It does not verify
    certificates, because a check only asks whether the server works, and sends no secret."""
    return SSL.Context(SSL.TLS_CLIENT_METHOD)
