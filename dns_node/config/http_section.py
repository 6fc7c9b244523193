"""`http`: the HTTP interface."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

from dns_node.config.typed_values import (
    ParseContext,
    Shape,
    boolean,
    client_network,
    file_path,
    list_of,
    optional,
    setting,
    web_address,
)
from dns_node.diagnostics.errors import Problem


def pem_file() -> Shape:
    """Return the parser for the path of a certificate or key file. PEM text given instead of a path
    gets a warning and is treated as null, so that a private key never appears in an error message
    as a path."""
    inner = file_path("a PEM file")

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and "-----BEGIN" in value:
            hint = "Save it in a file, and write the path of that file."
            reading.warn(path, "is PEM text instead of a path, and is not used.", hint)
            return None
        return inner.read(value, path, reading)

    return Shape(inner.expected, read)


def find_key_without_certificate(certificate: str | None, key: str | None) -> Iterator[Problem]:
    """Yield the warning for a section that names a *key*, but no *certificate*."""
    if key and not certificate:
        hint = "Set certificate too. If one file has both, set only certificate."
        yield Problem("key", f"{key} is set without a certificate.", hint)


@dataclass(frozen=True, slots=True)
class Http:
    """`http`: HTTPS, and reverse proxies in front of the node."""

    certificate: str | None = setting(optional(pem_file()), None)
    """The certificate for HTTPS, followed by the certificates of its issuers. The file is read
    again when it changes. By default, the node uses the certificate from `acme`, or else a
    self-signed one."""
    key: str | None = setting(optional(pem_file()), None)
    """The certificate's private key, if it is not in the same file."""
    proxies: tuple[str, ...] = setting(list_of(client_network()), [])
    """Proxies that may use plain HTTP, and name the client in `X-Forwarded-For` or `Forwarded`. The
    list also applies to DNS over HTTPS."""
    public_url: str | None = setting(optional(web_address()), None)
    """The address at which browsers reach this node's web page through a proxy. Links from `LOGIN`
    begin with it, or by default with `http_loc`."""
    dyndns_error_status: bool = setting(boolean(), False)
    """Whether a failed dyndns2 update gets an HTTP error status instead of 200, for clients that
    ignore the text of the reply."""

    @property
    def public_origin(self) -> str:
        """The scheme, host and port of `public_url`; '' if it is not set."""
        parts = urlsplit(self.public_url or "")
        return f"{parts.scheme}://{parts.netloc}" if parts.netloc else ""

    def find_ineffective(self) -> Iterator[Problem]:
        """Yield the keys that have no effect, in whole or in part."""
        yield from find_key_without_certificate(self.certificate, self.key)
        if urlsplit(self.public_url or "").path.strip("/"):
            what = "its path is ignored, because the web page can't be served under a path."
            yield Problem("public_url", what, f"Write {self.public_origin}.")
