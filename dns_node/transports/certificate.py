"""The certificate for encrypted DNS, read by each worker and read again when it changes."""

import os
import ssl
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

lazy from cryptography import x509

from dns_node.transports.client_tls import client_context
from dns_node.wire.transport import TLS, Transport
lazy from dns_node.config.schema import Settings
lazy from dns_node.transports.quic_keys import explain_unusable_key
lazy from dns_node.transports.quic_state import make_configuration

TICKETS: Final = 1
"""Number of TLS session tickets issued after a handshake; DNS clients use one at a time."""

FILE_NAME: Final = "https.pem"
"""The file in the data directory with the self-signed certificate."""
ISSUED_FILE: Final = "acme.pem"
"""The file in the data directory with the certificate that the cluster got from an authority."""

Stamp = tuple[tuple[str, int, int], ...]
"""The files that a certificate was read from: path, time of the last change, and inode."""


def find_own_certificate(data_dir: str) -> str:
    """Return the path of the certificate to use if the settings name no file: the one from the
    cluster's authority if there is one, else the self-signed one."""
    issued = os.path.join(data_dir, ISSUED_FILE)
    return issued if os.path.exists(issued) else os.path.join(data_dir, FILE_NAME)


class Certificate:
    """Holds a worker's certificate as one TLS context for each of *transports*. For QUIC, the
    context is an aioquic configuration.

    If the certificate files can't be loaded, the previous certificate stays in use and *report* is
    called with the error. An error is not reported again until the files change.
    """

    def __init__(
        self, transports: Sequence[Transport], report: Callable[[str, BaseException], None]
    ):
        self._transports, self._report = transports, report
        self._stamp: Stamp = ()
        self._problem = ""
        self._contexts: dict[str, Any] = {}

    def __bool__(self) -> bool:
        return bool(self._contexts)

    def __getitem__(self, transport: str) -> Any:
        return self._contexts[transport]

    def refresh(self, paths: Sequence[str], *, is_own: bool = False) -> None:
        """Reload the certificate and key at *paths*, which may be one file, if they have changed.

        *is_own* means that the node generates these files itself, shortly after its workers start,
        so errors are not reported.
        """
        try:
            stamp = tuple((path, os.stat(path).st_mtime_ns, os.stat(path).st_ino) for path in paths)
            if stamp == self._stamp:
                return
            self._stamp = stamp
            self._contexts = {each.name: _make_context(paths, each) for each in self._transports}
            self._problem = self._problem if is_own else ""
        except (OSError, ValueError) as error:
            if str(error) != self._problem and not is_own:
                self._report(f"the certificate {paths[0]} can't be used for DNS", error)
            self._problem = str(error)


def certificate_warnings(settings: Settings) -> list[str]:
    """Return a warning if QUIC is configured in *settings*, but can't use the type of the
    certificate's key."""
    has_quic = any(node.quic_loc or node.http3_loc for node in settings.nodes.values())
    section = "encrypted_dns" if settings.encrypted_dns.certificate else "http"
    path = getattr(settings, section).certificate
    if has_quic and path and (why := explain_unusable_key(path)):
        return [f"{section}: {why}"]
    return []


def explain_missing_chain(path: str, *, may_be_root: bool = False) -> str:
    """Return why clients can't verify the certificate at *path* for lack of its chain, or ''. With
    *may_be_root*, also report a missing issuer that could be a private root."""
    with suppress(OSError, ValueError):
        issuer, is_intermediate = _find_missing_issuer(Path(path).read_bytes())
        if issuer and (is_intermediate or may_be_root):
            who = "many clients" if is_intermediate else "clients that don't trust its issuer"
            return (
                f"the certificate {path} lacks its chain, so {who} refuse it. Append the "
                f"certificate of its issuer, {issuer}, or use the full chain (fullchain.pem)."
            )
    return ""


@lru_cache(maxsize=2)
def _find_missing_issuer(pem: bytes) -> tuple[str, bool]:
    """Return the issuer unless it is in *pem* or trusted here, and whether the certificate links to
    it, as those from a public intermediate do."""
    chain = x509.load_pem_x509_certificates(pem)
    issuer, access = chain[0].issuer, x509.AuthorityInformationAccess
    if any(each.subject == issuer for each in chain):
        return "", False
    if any(
        issuer.public_bytes() in root for root in client_context().get_ca_certs(binary_form=True)
    ):
        return "", False
    links = [link for e in chain[0].extensions if isinstance(e.value, access) for link in e.value]
    return issuer.rfc4514_string(), any(link.access_method == x509.OID_CA_ISSUERS for link in links)


def check_certificate(paths: Sequence[str]) -> str:
    """Return the reason why the certificate and key at *paths* can't be used, or '' if they can."""
    try:
        _make_context(paths, TLS)
    except ssl.SSLError:
        return "that is not a certificate with its own unencrypted key, in PEM format"
    except OSError as error:
        return str(error.strerror).lower()
    return ""


def _make_context(paths: Sequence[str], transport: Transport) -> Any:
    if transport.is_quic:
        return make_configuration(paths, transport)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2  # RFC 9325 section 3.1.1
    # With renegotiation, a client could force expensive handshakes without limit.
    context.options |= ssl.OP_NO_RENEGOTIATION
    context.num_tickets = TICKETS
    context.set_alpn_protocols(list(transport.alpn))
    # Without a password, a key that needs one would be asked for at the terminal.
    context.load_cert_chain(paths[0], paths[-1], password=lambda: "")
    return context
