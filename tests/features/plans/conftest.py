"""A node, and a user of `ctl` with a folder of zone files."""

import asyncio
import json
import os
from functools import partial
from pathlib import Path

import pytest
from twisted.internet.defer import DeferredQueue

from dns_node.cluster.operations.secrets import PutKeyring
from dns_node.interfaces.console.file_requests import fetch_files
from dns_node.interfaces.console.file_transfer import answer_node
from dns_node.interfaces.console.json_session import JsonSession
from dns_node.service.access.rules import known_rules
from dns_node.service.requests.request import Actor
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import FakeNode, session_at
from tests.interfaces.http.conftest import Client

HEAD = "$TTL 300\n@ SOA ns.example.net. admin 1 3600 600 86400 60\n@ NS ns.example.net.\n"


class User:
    """Runs lines at *node* as `ctl` does in the current directory, with any given *rules*."""

    def __init__(self, node: FakeNode, *rules: str, name: str = "me", interface: str = "ctl"):
        self.node, self.session = node, session_at(node, "ctl")
        self.session.talk.interface = "ctl"
        self.session.talk.actor = Actor(interface, name, known_rules(rules) if rules else None)

    def run(self, line: str, *arguments: str, session=None):
        """Return the reply to *line* with the shell's *arguments*."""
        lines = DeferredQueue()

        def write(octets: bytes) -> None:
            for message in answer_node(" ".join((line, *arguments)), json.loads(octets), 0):
                lines.put(json.dumps(message).encode())

        self.session.talk.fetch_files = partial(fetch_files, self.node.reactor, write, lines)
        return asyncio.run((session or self.session).handle(line, os.getcwd(), arguments))

    def do(self, *lines: str) -> str:
        """Run *lines*, which must succeed; return the last reply."""
        for line in lines:
            reply = self.run(line)
            assert reply.exit_status == 0, (line, reply.lines)
        return "\n".join(reply.lines)

    def document(self, line: str) -> tuple[int, dict]:
        """Return the exit status and the JSON of *line*."""
        reply = self.run(line, session=JsonSession(self.session.talk))
        return reply.exit_status, json.loads("\n".join(reply.lines))

    def values(self, name: str, kind: str = "A", options: str = "") -> list[str]:
        """Return the data of the records at *name*."""
        sets = self.document(f"SHOW {name} {kind} {options}")[1].get("rrsets", ())
        return [text for each in sets if each.get("state") != "hidden" for text in each["records"]]

    @property
    def revision(self) -> int:
        """The revision of the store."""
        return self.node.store.shared_snapshot().revision()

    def refuses(self, line: str, *arguments: str) -> str:
        """Run *line*, which must be refused and change nothing; return the reply."""
        before, reply = self.revision, self.run(line, *arguments)
        assert (reply.exit_status, self.revision) == (1, before), reply.lines
        return "\n".join(reply.lines)


def write_zone(zone: str, records: str = "www A 192.0.2.1\n") -> Path:
    """Write the file of *zone* into the folder `zones`."""
    path = Path("zones", f"{zone}.zone")
    path.write_text(f"$ORIGIN {zone}.\n{HEAD}{records}")
    return path


def edit(path: str, old: str, new: str) -> None:
    """Replace *old* in the file at *path*."""
    text = Path(path).read_text()
    assert old in text, text
    Path(path).write_text(text.replace(old, new))


@pytest.fixture
def admin(tmp_path, monkeypatch):
    """An account for the HTTP interface of a new node that loads real files."""
    node = FakeNode(tmp_path / "data", data_dir=str(tmp_path / "data"))
    (tmp_path / "zones").mkdir()
    monkeypatch.chdir(tmp_path)
    yield Client(node, "allow all")
    node.close()


@pytest.fixture
def me(admin) -> User:
    """The administrator of the node's machine."""
    return User(admin.node)


@pytest.fixture
def signing(me: User) -> None:
    """Lets the node sign zones."""
    keyring, keys = first_keyring()
    asyncio.run(me.node.apply(PutKeyring(None, keyring)))
    me.node.store.keys = lambda: keys
