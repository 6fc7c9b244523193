"""Clients of the HTTP interface of a cluster."""

import http.client
import json
import ssl
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

from tests.end_to_end.cluster import Cluster
from tests.simulator.running import world


def connect(
    port: int, host: str = "127.0.0.1", timeout_s: float = 20
) -> http.client.HTTPConnection:
    """Return an open connection, which also works in simulated time."""
    connection = http.client.HTTPConnection(host, port)
    connection.sock = world().connect((host, port), timeout_s)
    return connection


def fetch(
    port: int,
    target: str,
    method: str = "GET",
    body: bytes | str | None = None,
    headers: dict[str, str] | None = None,
    host: str = "127.0.0.1",
) -> tuple[int, bytes]:
    """Return the status and the body of the reply to one request."""
    with closing(connect(port, host, 60)) as connection:
        connection.request(method, target, body, headers or {})
        reply = connection.getresponse()
        return reply.status, reply.read()


class _TlsSocket(ssl.SSLSocket):
    """Waits for input through the world."""

    def do_handshake(self) -> None:
        self._complete(super().do_handshake)

    def read(self, *arguments):
        return self._complete(super().read, *arguments)

    def _complete(self, call, *arguments):
        self.setblocking(False)
        while True:
            with suppress(ssl.SSLWantReadError):
                return call(*arguments)
            if not world().await_input([self.fileno()], 20):
                raise TimeoutError


def connect_tls(port: int, certificate: Path, protocol: str) -> ssl.SSLSocket:
    """Return a connection to localhost, which must have the *certificate*."""
    context = ssl.create_default_context(cafile=certificate)
    context.sslsocket_class = _TlsSocket
    context.set_alpn_protocols([protocol])
    plain = world().connect(("127.0.0.1", port), 20)
    return context.wrap_socket(plain, server_hostname="localhost")


class Http:
    """Clients of all nodes of a cluster."""

    def __init__(self, cluster: Cluster, ports: list[int], rules: str = "operator"):
        self.cluster, self.ports = cluster, ports
        self.token = self.account("ops", rules)

    def account(self, name: str, *rules: str) -> str:
        """Return the token of a new account that all nodes know."""
        token = self.cluster.done(0, "ACCOUNT", name, *rules).lines[0]
        self.cluster.wait_equal()
        return token

    def ask(
        self, n: int, method: str, target: str, body: Any = None, token: str | None = None,
        **more: str,
    ) -> tuple[int, Any]:  # fmt: skip
        """Return the status of node *n*'s reply, and its JSON, its text or its octets.  Unless the
        *body* is a text, it is sent as JSON; *more* are further headers."""
        connection = connect(self.ports[n])
        headers = {"Authorization": f"Bearer {token or self.token}", **more}
        octets = body if body is None or isinstance(body, str) else json.dumps(body)
        try:
            connection.request(method, target, octets, headers)
            reply = connection.getresponse()
            found, kind = reply.read(), reply.headers["Content-Type"]
            if "json" in kind:
                return reply.status, json.loads(found)
            return reply.status, found if "octet-stream" in kind else found.decode()
        finally:
            connection.close()
