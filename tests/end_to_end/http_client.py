"""Clients of the HTTP interface of a cluster."""

import http.client
import json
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
