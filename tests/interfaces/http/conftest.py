"""A node, and a client that asks its router without a network."""

import asyncio
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from twisted.internet import threads
from twisted.internet.defer import maybeDeferred

from dns_node.features.accounts.accounts import SECRET_OCTETS, NewAccount, make_account
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.interfaces.http.router import HttpReply, HttpRequest
from tests.interfaces.fake_node import ME, FakeNode, router_of


class Client:
    """Sends requests with the token of an account that may do what *rules* say."""

    def __init__(self, node: FakeNode, *rules: str, name: str = "tester"):
        self.node = node
        files = ManagedFiles(
            "0",
            node.store,
            lambda: node.settings,
            node.alarms,
            world=node.world,
            reactor=node.reactor,
        )
        self.router = router_of(node, files)
        secret = bytes(SECRET_OCTETS)
        made = asyncio.run(make_account(node.store, ME, name, rules, secret, rng=node.rng))
        assert isinstance(made, NewAccount)
        self.token = made.token

    def request(self, method: str, target: str, body: bytes = b"", **headers: str) -> HttpRequest:
        """Return a request."""
        given = {"authorization": f"Bearer {self.token}"}
        given |= {name.replace("_", "-"): value for name, value in headers.items()}
        return HttpRequest(method, target, given, body, "127.0.0.1")

    def raw(self, method: str, target: str, body: bytes = b"", **headers: str) -> HttpReply:
        """Return the reply as it is."""
        return asyncio.run(self.router.answer(self.request(method, target, body, **headers)))

    def ask(self, method: str, target: str, body: Any = None, **headers: str) -> tuple[int, Any]:
        """Return the status and the JSON of the reply."""
        octets = b"" if body is None else json.dumps(body).encode()
        reply = self.raw(method, target, octets, **headers)
        return reply.status, json.loads(reply.octets)


@pytest.fixture
def node(tmp_path: Path) -> Iterator[FakeNode]:
    """A node with an empty store."""
    made = FakeNode(tmp_path, data_dir=str(tmp_path))
    yield made
    made.close()


@pytest.fixture
def no_threads(monkeypatch: pytest.MonkeyPatch) -> None:
    """Work for Twisted's threads is done at once: no reactor runs here."""

    def run(reactor: Any, pool: Any, work: Any, *given: Any, **named: Any) -> Any:
        return maybeDeferred(work, *given, **named)

    monkeypatch.setattr(threads, "deferToThreadPool", run)


@pytest.fixture
def client(node: FakeNode) -> Client:
    """A client that may do everything."""
    return Client(node, "allow all")
