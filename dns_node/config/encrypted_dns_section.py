"""`encrypted_dns`: DNS over TLS, HTTPS and QUIC."""

from dataclasses import dataclass

from dns_node.config.typed_values import file_path, optional, setting
from dns_node.config.upstream import domain_name


@dataclass(frozen=True, slots=True)
class EncryptedDns:
    """`encrypted_dns`: what `tls_loc`, `https_loc`, `quic_loc` and `http3_loc` have in common."""

    certificate: str | None = setting(
        optional(file_path("a PEM file")),
        "The certificate, followed by those of its issuers. It is read again when it changes. null:"
        " the one in `http.certificate`, else the one that the node makes.",
        None,
        is_live=True,
    )
    key: str | None = setting(
        optional(file_path("a PEM file")),
        "The private key of the certificate; null: it is in the same file.",
        None,
        is_live=True,
    )
    name: str | None = setting(
        optional(domain_name(may_be_root=False)),
        "The name of the resolver, as in its certificate. Clients that may use the resolver find "
        "its encrypted addresses by it (RFC 9462). null: they are not told.",
        None,
        is_live=True,
    )
