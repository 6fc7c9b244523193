"""A leader with a zone, whose worker answers from a table."""

import dns.message
import dns.rrset
import pytest

from dns_node.control.worker_requests import AnswerQuery
from dns_node.features.aliases.addresses import find_marked
from dns_node.features.aliases.refresh import AliasRefresher
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrtypes import A
from tests.service.background import run_tasks
from tests.service.signed_node import SignedNode

ZONE, WWW = "shop.example", "www.shop.example"


class Leader(SignedNode):
    """*targets* has the last octet of each target's address, or None if it has no address. Other
    targets never answer."""

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch)
        self.targets, self.asked = {"lb.test.": 7, "new.test.": 8, "empty.test.": None}, []
        self.aliases = AliasRefresher(lambda: self.now_s, self)
        self.do(f"ADD: {ZONE} TXT here")

    async def ask_workers(self, request, *more):
        if not isinstance(request, AnswerQuery):
            return await super().ask_workers(request, *more)
        reply = dns.message.make_response(dns.message.from_wire(bytes.fromhex(request.query)))
        name = str(reply.question[0].name)
        if reply.question[0].rdtype == A:
            self.asked.append(name)
            if octet := self.targets.get(name):
                reply.answer.append(dns.rrset.from_text(name, 30, "IN", "A", f"192.0.2.{octet}"))
        return {0: {"reply": reply.to_wire().hex()}} if name in self.targets else {}

    def refresh(self, after_s=0):
        """Run the task until it is at rest; return the targets that it looked up."""
        self.now_s, self.asked = self.now_s + int(after_s), []
        run_tasks(self, self.aliases)
        assert not self.alarms.texts()
        return self.asked

    def served(self, name=WWW, zone=ZONE):
        """Return the TTL and the last octet of each address of *name*."""
        rrset = self.nodes(zone).get(parse_name(name), {}).get(A)
        return [(rrset.ttl_s, rdata[3]) for rdata in rrset.rdatas] if rrset else []

    def marks(self):
        with self.store.snapshot() as snapshot:
            return sorted(map(name_text, find_marked(snapshot).values()))

    def last_revision(self):
        with self.store.snapshot() as snapshot:
            return snapshot.revision()


@pytest.fixture
def leader(tmp_path, monkeypatch):
    made = Leader(tmp_path, monkeypatch)
    yield made
    made.close()
