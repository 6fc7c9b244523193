"""What the control channel asks of a worker's resolver."""

import itertools
import time

import dns.message
import dns.name
import dns.query
import dns.rdatatype
import dns.rrset
import pytest
from msgspec import convert

from dns_node.features.resolver.readable_trace import Trace
from dns_node.service.access.message_filter import MessageFilter
from dns_node.service.access.rules import known_rules
from dns_node.service.requests.request import Actor
from dns_node.system import pipe
from dns_node.wire.rrtypes import AAAA, A
from tests.dns.answer.dict_view import zone_from_text
from tests.resolver.pipeline.clients import WAIT_S, addresses, ask
from tests.resolver.pipeline.conftest import OURS
from tests.resolver.pipeline.upstream import Upstream, section, stub
from tests.transports.worker_process import WorkerProcess, fill

_tokens = itertools.count(1)


@pytest.fixture()
def pair(tmp_path):
    """Return a server and a worker that resolves by it."""
    fill(tmp_path, zone_from_text("ours.", OURS, 1))
    with Upstream() as server, WorkerProcess(tmp_path, **stub(server)) as worker:
        yield server, worker


def run(worker, verb, **message):
    token = next(_tokens)
    pipe.send(worker.pair.far, {"do": "recursion", "token": token, "verb": verb, **message})
    found = worker.receive()
    assert found["token"] == token
    return found["reply"]


def why(worker, **question):
    return list(convert(run(worker, "why", **question), Trace).texts())


def times_asked(server, name, qtype=A):
    return server.asked.count((name, qtype))


@pytest.mark.parametrize(
    ("message", "again"),
    [
        ({"what": "all"}, ["a.x.example.", "b.example. AAAA", "x.example.", "y.example."]),
        ({"what": "subtree", "name": "x.example."}, ["a.x.example.", "x.example."]),
        ({"what": "name", "name": "x.example."}, ["x.example."]),
        ({"what": "type", "type": AAAA}, ["b.example. AAAA"]),
    ],
)  # fmt: skip
def test_flush_has_what_it_names_asked_again_and_nothing_else(pair, message, again):
    server, worker = pair
    names = ["a.x.example.", "b.example. AAAA", "x.example.", "y.example."]

    def ask_all():
        for name in names:
            owner, _, qtype = name.partition(" ")
            ask(worker, owner, qtype or "A")

    ask_all()
    ask_all()
    before = list(server.asked)
    assert run(worker, "flush", **message)["removed"] > 0
    ask_all()
    since = server.asked[len(before) :]
    wanted = {
        (owner, int(dns.rdatatype.from_text(qtype or "A")))
        for owner, _, qtype in (name.partition(" ") for name in again)
    }
    assert {one for one in since if one[1] in (A, AAAA)} >= wanted
    # Whole replies may hold records of any type: the native core has none of them any more.
    if message["what"] != "type":
        asked_names = {f"{name} AAAA" if qtype == AAAA else name for name, qtype in since}
        assert not asked_names & set(names) - set(again)


def test_cache_says_what_there_is_and_is_written_and_read(pair):
    server, worker = pair
    for number in range(10):
        ask(worker, f"n{number}.example.")
    shown = run(worker, "cache", what="show")
    # What the native core learnt it keeps as messages alone.
    assert shown["messages"] == 10 and shown["rrsets"] >= 1 and shown["servers"] >= 1
    assert run(worker, "cache", what="dump")["octets"] > 100
    run(worker, "flush", what="all")
    run(worker, "cache", what="load")
    asked = len(server.asked)
    worker.ping()
    ask(worker, "n3.example.")
    assert len(server.asked) == asked


def test_upstreams_are_told_with_how_they_are(pair):
    server, worker = pair
    ask(worker, "web.example.")
    [row] = [one for one in run(worker, "upstreams")["servers"] if one["port"] == server.port]
    assert row["asked"] >= 1 and row["answered"] >= 1 and row["rtt_ms"] >= 0
    assert not row["is_paused"]


def test_the_time_of_an_upstream_over_tcp_is_that_of_a_whole_query(tmp_path):
    fill(tmp_path, zone_from_text("ours.", OURS, 1))
    with Upstream(delay_s=0.1) as server:
        routes = [{"suffix": "example", "servers": [f"tcp://127.0.0.1:{server.port}"]}]
        with WorkerProcess(tmp_path, **section(routes=routes)) as worker:
            ask(worker, "web.example.")
            [row] = [one for one in run(worker, "upstreams")["servers"] if one["url"]]
    assert row["rtt_ms"] >= 100


def test_why_tells_the_way_of_a_question_and_what_it_costs(pair):
    server, worker = pair
    told = "\n".join(why(worker, name="away.ours.", type=A, is_fresh=False))
    assert "zone ours. of this cluster contains it" in told
    assert "an alias in our own zones points to web.example." in told
    assert f"{server.port}" in told, "the server that was asked"
    assert "of 50 queries" in told and "answer: NOERROR" in told and "192.0.2.1" in told
    again = "\n".join(why(worker, name="web.example.", type=A, is_fresh=False))
    assert "in the cache" in again
    fresh = "\n".join(why(worker, name="web.example.", type=A, is_fresh=True))
    assert f"{server.port}" in fresh


@pytest.mark.parametrize(("name", "rrtype"), [("away.ours.", A), ("away.ours.", 5), ("ours.", 6)])
def test_why_passes_every_name_after_the_question_to_the_read_filter(pair, name, rrtype):
    trace = convert(run(pair[1], "why", name=name, type=rrtype, is_fresh=False), Trace)
    shown = Actor("http", "x", known_rules(("allow resolver",))).read_filter(0)
    without_names = MessageFilter(shown, None)
    told = " ".join(without_names.filter(line).text for line in trace.lines[1:])
    assert "NOERROR" in told and "ours." not in told and "example." not in told


def test_why_tells_what_our_own_zones_lack(pair):
    _, worker = pair
    for name, rrtype, end in (
        ("www.ours.", A, "IN A 192.0.2.80"),
        ("www.ours.", AAAA, "NOERROR, the name has no records of this type"),
        ("no.ours.", A, "NXDOMAIN, there is no such name"),
    ):
        assert why(worker, name=name, type=rrtype, is_fresh=False)[-1].endswith(end)


def test_a_negative_trust_anchor_is_listed_until_it_is_removed(tmp_path):
    fill(tmp_path, zone_from_text("ours.", OURS, 1))
    settings = stub(server := Upstream(), validation=True, negative_trust_anchors=["example"])
    with server, WorkerProcess(tmp_path, **settings) as worker:
        assert run(worker, "nta", what="list")["anchors"] == [["example.", None]]
        until_s = time.time() + 100
        run(worker, "nta", what="add", name="other.", until_s=until_s)
        assert ["other.", until_s] in run(worker, "nta", what="list")["anchors"]
        assert run(worker, "nta", what="remove", name="nowhere.") == {"is_unknown": True}
        run(worker, "nta", what="remove", name="other.")
        assert run(worker, "nta", what="list")["anchors"] == [["example.", None]]


def test_without_recursion_there_is_nothing_to_tell(tmp_path):
    fill(tmp_path, zone_from_text("ours.", OURS, 1))
    with WorkerProcess(tmp_path) as worker:
        assert run(worker, "cache", what="show") == {"is_off": True}
        query = dns.message.make_query("web.example.", "A")
        assert dns.query.udp(query, "127.0.0.1", WAIT_S, worker.port).rcode() == 5


def test_what_no_worker_knows_is_an_error_and_not_the_end(pair):
    _, worker = pair
    assert "error" in run(worker, "dance")
    assert "error" in run(worker, "flush", what="name", name="not..a.name")
    assert ask(worker, "web.example.").answer


class WithZone(Upstream):
    """Serves the zone zone.example too."""

    def reply_to(self, query, is_tcp=False):
        """Return the reply to a parsed query."""
        reply, question = super().reply_to(query, is_tcp), query.question[0]
        is_apex = question.name == dns.name.from_text("zone.example.")
        if question.rdtype == dns.rdatatype.SOA and is_apex:
            soa = dns.rrset.from_text(question.name, 60, "IN", "SOA", ". . 1 2 3 4 60")
            reply.answer, reply.authority = [soa], []
        return reply


def test_the_resolver_tells_which_domains_exist_for_its_clients(tmp_path):
    fill(tmp_path, zone_from_text("ours.", OURS, 1))
    with WithZone() as server, WorkerProcess(tmp_path, **stub(server)) as worker:
        found = {
            name: run(worker, "exists", name=name, patience_s=WAIT_S)["found"]
            for name in ("zone.example.", "web.example.", "nothing.example.", "localhost.")
        }
    assert found == {
        "zone.example.": "zone", "web.example.": "name", "nothing.example.": "", "localhost.": "",
    }  # fmt: skip


def test_a_domain_whose_servers_are_silent_is_unknown_in_time(tmp_path):
    fill(tmp_path, zone_from_text("ours.", OURS, 1))
    with Upstream(delay_s=None) as server, WorkerProcess(tmp_path, **stub(server)) as worker:
        assert run(worker, "exists", name="web.example.", patience_s=0.2)["found"] is None


def test_a_route_below_our_zone_is_asked_and_our_zone_answers_for_all_else(tmp_path):
    fill(tmp_path, zone_from_text("example.", "@ SOA . . 1 2 3 4 60\n@ NS .\nhere A 192.0.2.9", 1))
    with Upstream() as server:
        servers = [f"127.0.0.1:{server.port}"]
        settings = section(routes=[{"suffix": "ad.example", "servers": servers}])
        with WorkerProcess(tmp_path, **settings) as worker:
            for _ in range(2):  # Resolved, and from the cache.
                assert ask(worker, "dc1.ad.example.").answer[0][0].address == "192.0.2.1"
            assert ask(worker, "here.example.").answer[0][0].address == "192.0.2.9"
            assert ask(worker, "elsewhere.example.").rcode() == 3
            told = why(worker, name="dc1.ad.example.", type=A, is_fresh=False)
    assert any("route for ad.example." in line for line in told)


class Aliasing(Upstream):
    """Answers that alias.example. is an alias of web.example."""

    def reply_to(self, query, is_tcp=False):
        reply, name = super().reply_to(query, is_tcp), query.question[0].name
        if name == dns.name.from_text("alias.example."):
            reply.answer = [dns.rrset.from_text(name, 60, "IN", "CNAME", "web.example.")]
        return reply


@pytest.mark.parametrize("what", ["name", "subtree"])
def test_a_flush_also_ends_the_replies_whose_aliases_lead_to_the_name(own_zones, what):
    with Aliasing() as server, WorkerProcess(own_zones, **stub(server)) as worker:
        ask(worker, "alias.example.")
        server.address = "192.0.2.2"
        run(worker, "flush", what=what, name="web.example.")
        assert addresses(ask(worker, "alias.example.")) == ["192.0.2.2"]
        assert times_asked(server, "alias.example.") == 1
