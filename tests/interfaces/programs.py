"""Programs that were written for other servers, at a node without a network."""

import asyncio
import json
from typing import Any

from dns_node.features.accounts.accounts import SECRET_OCTETS, NewAccount, make_account
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.interfaces.http.router import HttpReply, HttpRequest
from dns_node.processes.node.interfaces import Interfaces
from tests.interfaces.fake_node import ME, FakeNode, features_of
from tests.worlds import WORLD

ZONES = "/api/v1/servers/localhost/zones"


class Program:
    """Uses a token of an account that may do what *rules* say."""

    def __init__(self, node: FakeNode, *rules: str, name: str = "program"):
        self.node = node
        self.files = ManagedFiles(
            "0", node.store, lambda: node.settings, node.alarms, world=WORLD, reactor=node.reactor
        )
        self.interfaces = Interfaces(node, self.files, features_of(node, self.files))
        made = asyncio.run(
            make_account(node.store, ME, name, rules, bytes(SECRET_OCTETS), rng=WORLD.rng)
        )
        assert isinstance(made, NewAccount)
        self.token = made.token

    def raw(self, method: str, target: str, body: Any = None, **headers: str) -> HttpReply:
        """Return the reply as it is."""
        octets = b"" if body is None else json.dumps(body).encode()
        given = headers or {"x-api-key": self.token}
        request = HttpRequest(method, target, given, octets, "127.0.0.1")
        return asyncio.run(self.interfaces.answer(request))

    def ask(self, method: str, target: str, body: Any = None) -> tuple[int, Any]:
        """Return the status and the JSON of the reply, or its text."""
        reply = self.raw(method, target, body)
        assert isinstance(reply.octets, bytes)
        is_json = "json" in reply.content_type
        return reply.status, json.loads(reply.octets) if is_json else reply.octets.decode()

    def patch(self, apex: str, *rrsets: Any) -> tuple[int, Any]:
        """Change RRsets of the zone *apex*."""
        return self.ask("PATCH", f"{ZONES}/{apex}", {"rrsets": rrsets})

    def records(self, apex: str) -> dict[tuple[str, str], list[str]]:
        """Return what is served of a zone, without SOA and NS at its apex."""
        _, zone = self.ask("GET", f"{ZONES}/{apex}")
        return {
            (rrset["name"], rrset["type"]): [
                each["content"] for each in rrset["records"] if not each["disabled"]
            ]
            for rrset in zone["rrsets"]
            if rrset["name"] != apex
        }


def rrset(name: str, kind: str, /, *contents: str, **more: Any) -> dict[str, Any]:
    """Return an RRset that replaces another."""
    records = [{"content": content, "disabled": False} for content in contents]
    found = {"name": name, "type": kind, "ttl": 60, "changetype": "REPLACE", "records": records}
    return found | more
