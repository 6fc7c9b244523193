"""A node that takes requests to all its interfaces as single lines, for tests that are tables."""

import asyncio
import re
from io import BytesIO

import dns.update

from dns_node.features.transfers.forwarded_updates import update
from dns_node.features.transfers.processes.clients import find_actor
from dns_node.interfaces.http.router import HttpRequest
from dns_node.wire.messages import parse
from tests.interfaces.programs import Program
from tests.service.signed_node import SignedNode

POWERDNS = "/api/v1/servers/localhost"
UPDATER = "192.0.2.99"
_HTTP = re.compile(r"(GET|PUT|POST|PATCH|DELETE|CREATE) (/\S+) ?(.*)", re.S)


def send(program, line):
    """Return the reply to `METHOD TARGET BODY`. `CREATE` is a PUT that must replace nothing, and a
    body that ends with a line break is a file."""
    method, target, body = _HTTP.fullmatch(line).groups()
    headers = {"authorization": f"Bearer {program.token}", "x-api-key": program.token}
    if method == "CREATE":
        method = "PUT"
        headers["if-none-match"] = "*"
    file = BytesIO(body.encode()) if body.endswith("\n") else None
    octets = b"" if file else body.encode()
    request = HttpRequest(method, target, headers, octets, "127.0.0.1", file=file)
    return asyncio.run(program.interfaces.answer(request))


class LineNode(SignedNode):
    """A node with the zone a.test, which has one address, and with the view lan."""

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch, data_dir=str(folder))
        self.boss = Program(self, "allow all", name="boss")
        self.run("VIEW add lan 10.0.0.0/8", "ADD: a.test TXT a", "ADD: www.a.test A 10.0.0.1")

    def attempt(self, line):
        """Send a console line, an HTTP request or `UPDATE LABEL [VIEW]`, and return the reason why
        it failed, or None. In the line, `$last` and `$earlier` stand for the last two revisions."""
        revision = self.store.shared_snapshot().revision()
        line = line.replace("$last", str(revision)).replace("$earlier", str(revision - 1))
        if line.startswith("UPDATE "):
            return self._update(*line.split()[1:]).rcode or None
        if _HTTP.match(line):
            reply = send(self.boss, line)
            return None if reply.status < 300 else reply
        reply = self.say(line)
        return reply.lines if reply.exit_status else None

    def run(self, *lines):
        """Send *lines*, which must succeed."""
        for line in lines:
            failure = self.attempt(line)
            assert failure is None, (line, failure)

    def _update(self, label, view_name=""):
        """Add a record by DNS UPDATE, on condition that *label* has no TXT record."""
        message = dns.update.UpdateMessage("a.test")
        message.absent(label, "TXT")
        message.add("updated", 60, "TXT", "x")
        octets = message.to_wire()
        actor = find_actor(self.store.shared_snapshot(), None, UPDATER, [])
        return asyncio.run(update(self.store, actor, octets, parse(octets), "node", view_name))
