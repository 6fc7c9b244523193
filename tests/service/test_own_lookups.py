"""The node's own lookups ignore the access lists, and keep private names inside."""

import asyncio
import json
from types import SimpleNamespace

import dns.message
import dns.rcode
import dns.rrset
import pytest
from twisted.internet.testing import MemoryReactorClock

from dns_node.config.worker_settings import Access, WorkerSettings
from dns_node.control.worker_requests import FlushCache, ListUpstreams, ManageAnchors
from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.settings import answer_settings
from dns_node.resolver.pipeline.control_requests import answer_request
from dns_node.resolver.pipeline.worker_resolver import Resolving
from dns_node.service.own_lookups import find_parent_servers, is_private, look_up
from dns_node.transports.answering import Answering
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.service.signed_node import SignedNode
from tests.worlds import WORLD


@pytest.fixture
def node(tmp_path, monkeypatch):
    """A node with a private zone, whose worker serves no client. All names are below ``test``,
    which the resolver answers by itself."""
    node = SignedNode(tmp_path, monkeypatch)
    node.do("ADD: db.corp.test A 10.0.0.1")
    node.do("ADD: www.shop.test A 192.0.2.1")
    node.do("ADD: db.shop.test CNAME db.corp.test.")
    views = [{"name": "office", "networks": ["127.0.0.0/8"], "zones": ["corp.test"]}]
    node.do(f"SETTINGS views {json.dumps(views)}")
    config = WorkerSettings(access=Access(query=(), recursion=()))
    resolving = Resolving(
        Answering(Counters(), lambda *_: None, clock=WORLD.clock), MemoryReactorClock(), world=WORLD
    )
    resolving.answering.configure(answer_settings(config))
    resolving.apply(resolving.answering.settings.recursion, config.recursion)

    async def ask_workers(request, *_):
        replies = []
        with node.store.snapshot() as resolving.answering.reader:
            answer_request(resolving, request, replies.append)
        return dict(enumerate(replies))

    node.ask_workers = ask_workers
    yield node
    resolving.begin_stop()
    node.close()


def find(node, name, **options):
    return asyncio.run(look_up(node, parse_name(name), A, **options))


def test_the_node_resolves_for_itself_while_the_resolver_is_off_for_clients(node):
    assert find(node, "www.shop.test").rdatas == (bytes([192, 0, 2, 1]),)
    assert find(node, "localhost").rdatas == (bytes([127, 0, 0, 1]),)
    assert asyncio.run(node.ask_workers(ListUpstreams())) == {0: {"is_off": True}}


def test_flushes_and_anchors_work_before_and_after_the_first_lookup(node):
    def ask(request):
        return asyncio.run(node.ask_workers(request))[0]

    assert ask(FlushCache("all")) == {"removed": 0}
    assert ask(ManageAnchors("list")) == {"anchors": []}
    ask(ManageAnchors("add", "broken.test.", 60.0))
    find(node, "localhost")
    assert ask(ManageAnchors("list")) == {"anchors": [["broken.test.", 60.0]]}
    assert "removed" in ask(FlushCache("all"))


def test_a_malformed_answer_is_a_failed_lookup():
    async def ask_workers(request, *_):
        return {0: {"reply": request.query[:-2]}}

    assert find(SimpleNamespace(rng=WORLD.rng, ask_workers=ask_workers), "lb.test").problem


def test_a_private_name_is_neither_answered_nor_resolved(node):
    for name in ("db.corp.test", "corp.test", "db.shop.test"):
        found = find(node, name)
        assert found.is_private and not found.rdatas
    assert find(node, "db.shop.test", is_published=True).is_private
    assert is_private(node, parse_name("corp.test"))
    assert not is_private(node, parse_name("shop.test"))


def parent_servers(records, *, ipv6=True):
    """Return the parent's servers for z.a.example, given *records*: a text or an rcode each."""

    async def ask_workers(request, *_):
        reply = dns.message.make_response(dns.message.from_wire(bytes.fromhex(request.query)))
        name, rrtype = reply.question[0].name, reply.question[0].rdtype.name
        found = records.get(f"{name} {rrtype}", dns.rcode.NOERROR)
        if isinstance(found, str):
            reply.answer.append(dns.rrset.from_text(name, 60, "IN", rrtype, found))
        else:
            reply.set_rcode(found)
        return {0: {"reply": reply.to_wire().hex()}}

    settings = SimpleNamespace(recursion=SimpleNamespace(ipv4=True, ipv6=ipv6))
    api = SimpleNamespace(rng=WORLD.rng, ask_workers=ask_workers, settings=settings)
    return asyncio.run(find_parent_servers(api, parse_name("z.a.example")))


def test_servers_have_the_addresses_that_are_found_and_usable():
    records = {"example. NS": "ns.", "ns. A": "192.0.2.1", "ns. AAAA": "::1"}
    assert parent_servers(records) == {"ns.": ["192.0.2.1", "::1"]}
    assert parent_servers(records, ipv6=False) == {"ns.": ["192.0.2.1"]}
    assert parent_servers(records | {"ns. A": dns.rcode.SERVFAIL}) == {"ns.": ["::1"]}


def test_the_zone_above_a_parent_that_fails_is_not_taken_for_the_parent():
    with pytest.raises(LookupError):
        parent_servers({"example. NS": dns.rcode.SERVFAIL, ". NS": "ns."})
