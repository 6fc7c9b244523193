"""Connects ``ctl`` to a node's HTTP interface, and switches the connection to the control protocol.

Only a remote ``ctl`` imports this module, because TLS and HTTP are slow to import.
"""

import ipaddress
import json
import os
import socket
import ssl
from contextlib import ExitStack
from http.client import HTTPException, HTTPResponse
from typing import Final
from urllib.parse import SplitResult, quote, urlsplit

from dns_node.config.secret_input import SecretSpec, read_secret
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.system.world import World
from dns_node.transports.client_tls import client_context

PATH: Final = "/v1/ctl"
PROTOCOL_NAME: Final = "dns-node-ctl"
"""The value of the header `Upgrade` (RFC 9110 section 7.8)."""
TOKEN: Final = SecretSpec("token", "--token-file", "DNS_NODE_TOKEN")
CA_VARIABLE: Final = "DNS_NODE_CA_FILE"
CONNECT_TIMEOUT_S: Final = 30.0
_PROBLEM_OCTETS_MAX: Final = 64 * 1024


class TokenRefusedError(PermissionError):
    """The node does not accept the token. *document* is its problem document, as JSON."""

    def __init__(self, text: str, document: str):
        super().__init__(text)
        self.document = document


class RemoteNode:
    """The node at *url*. Raises InputError if the URL, the token or the *ca_file* is unusable."""

    def __init__(self, url: str, token_file: str | None, ca_file: str | None):
        self._url = _parse_url(url)
        ca_file = ca_file or os.environ.get(CA_VARIABLE) or None
        self._tls = _tls_context(ca_file) if self._url.scheme == "https" else None
        self._token = read_secret(TOKEN, token_file).strip()

    def connect(self, world: World, timeout_s: float) -> socket.socket:
        """Return a connection that carries the control protocol. Raises OSError, which may be a
        `TokenRefusedError`."""
        host, port = self._url.hostname or "", self._url.port or (443 if self._tls else 80)
        with ExitStack() as on_error:
            link = world.connect((host, port), min(timeout_s, CONNECT_TIMEOUT_S))
            on_error.enter_context(link)
            link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if self._tls:
                link = on_error.enter_context(self._tls.wrap_socket(link, server_hostname=host))
            elif not _is_loopback(link.getpeername()[0]):
                raise OSError(f"{host} is not this machine, so the URL must begin with https://")
            self._upgrade(link)
            link.settimeout(timeout_s)
            on_error.pop_all()
        return link

    def _upgrade(self, link: socket.socket) -> None:
        head = (
            f"GET {quote(self._url.path.rstrip('/'), '/%')}{PATH} HTTP/1.1\r\n"
            f"Host: {self._url.netloc}\r\nAuthorization: Bearer {self._token}\r\n"
            f"Connection: Upgrade\r\nUpgrade: {PROTOCOL_NAME}\r\n\r\n"
        )
        link.sendall(head.encode())
        with HTTPResponse(link) as reply:
            try:
                reply.begin()
                if reply.status == 101:
                    return
                body = reply.read(_PROBLEM_OCTETS_MAX)
            except HTTPException:
                raise OSError("the server did not answer with HTTP") from None
        why = f"the server answered {reply.status} {reply.reason}"
        if reply.status == 404:
            raise OSError(f"{why}. Check the URL; the node may also be too old for a remote ctl")
        try:
            document = json.loads(body)
            why = f"{why}: {document['detail']}"
        except ValueError, KeyError, TypeError:
            raise OSError(why) from None
        if reply.status in (401, 403):
            raise TokenRefusedError(why, json.dumps(document))
        raise OSError(why)

    def describe(self, error: OSError) -> str:
        """Return the message for a connection that failed with *error*."""
        why = (error.strerror or str(error)).removesuffix(".")
        if isinstance(error, ssl.SSLCertVerificationError):
            why = (
                f"its certificate is not trusted ({error.verify_message.removesuffix('.')}). Give "
                "the node's own certificate, or that of its authority, with --ca-file FILE"
            )
        return f"cannot ask the node at {self._url.geturl()}: {why}."


def _parse_url(text: str) -> SplitResult:
    """Return the parts of the URL *text*. Errors don't quote it, because it may hold a secret."""
    try:
        url = urlsplit(text.strip())
        is_valid = url.scheme in ("http", "https") and url.port != 0 and url.netloc.isascii()
        is_valid = is_valid and bool((url.hostname or "").encode("idna"))
    except ValueError:
        is_valid = False
    if not is_valid or url.query or url.fragment or "@" in url.netloc or " " in url.netloc:
        hint = f"Write it like https://dns.example.net:8443, and put the token in {TOKEN.variable}."
        raise InputError([Problem("", "The URL of the node is malformed.", hint)])
    if url.scheme == "http" and url.hostname != "localhost" and not _is_loopback(url.hostname):
        what = "A token is not sent to another machine over plain HTTP."
        raise InputError([Problem("", what, f"Use https://{url.netloc}")])
    return url


def _is_loopback(host: str | None) -> bool:
    try:
        return ipaddress.ip_address(host or "").is_loopback
    except ValueError:
        return False


def _tls_context(ca_file: str | None) -> ssl.SSLContext:
    """Return a context that trusts the certificates in *ca_file*, or else those of the system."""
    try:
        context = client_context(ca_file=ca_file)
    except OSError as error:
        why = "it has no certificate" if isinstance(error, ssl.SSLError) else error.strerror
        raise InputError([Problem(ca_file or "", f"cannot be used: {why}.")]) from None
    if ca_file and not context.cert_store_stats()["x509_ca"]:
        # Without an authority, only these very certificates pass. A node's own certificate does not
        # have all the names under which the node can be reached.
        context.check_hostname = False
    return context
