"""`encrypted_dns`: DNS over TLS, HTTPS and QUIC."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from dns_node.config.http_section import find_key_without_certificate, pem_file
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    optional,
    setting,
    shown_json,
)
from dns_node.config.upstream import domain_name
from dns_node.diagnostics.errors import Problem

_HOST_NAME: Final = re.compile(r"(?:[\w-]+\.)*(?!\d+\.)[\w-]+\.")
"""Matches a host name with its final dot. A numeric last label is rejected, to exclude IP
addresses."""


def _resolver_name() -> Shape:
    """Return the parser for a domain name, with a warning if no client can verify a certificate for
    it."""
    inner = domain_name(may_be_root=False)

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        if found is UNREADABLE:
            return found
        if found == "resolver.arpa." or not _HOST_NAME.fullmatch(found):  # RFC 9462 section 4
            what = f"{shown_json(value)} is not a host name that clients can use."
            hint = 'Write a name in the certificate, like "dns.example.net", without port or path.'
            reading.warn(path, what, hint)
        return found

    return Shape(inner.expected, read)


@dataclass(frozen=True, slots=True)
class EncryptedDns:
    """`encrypted_dns`: what `tls_loc`, `https_loc`, `quic_loc` and `http3_loc` have in common."""

    certificate: str | None = setting(optional(pem_file()), None)
    """The certificate, followed by those of its issuers. It is read again when it changes. The
    default is `http.certificate`, else the one from `acme`, else the node's own."""
    key: str | None = setting(optional(pem_file()), None)
    """The certificate's private key, if it is not in the same file."""
    name: str | None = setting(optional(_resolver_name()), None)
    """The resolver's name in its certificate. If it is set, the resolver's clients can discover its
    encrypted addresses (RFC 9462)."""

    def find_ineffective(self) -> Iterator[Problem]:
        """Yield the keys that have no effect because of other keys."""
        return find_key_without_certificate(self.certificate, self.key)
