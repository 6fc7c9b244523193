"""Both data paths log the answer, its source and the time taken, and leave out health probes."""

import json

import dns.message
import dns.query
import pytest

from dns_node.cli.health_check import answers
from dns_node.transports.native_core import CHOICE_VARIABLE, NATIVE, PYTHON
from dns_node.wire.health_probe import PROBE
from tests.dns.answer.dict_view import zone_from_text
from tests.needs import need
from tests.resolver.pipeline.clients import ask
from tests.resolver.pipeline.upstream import Upstream, forward
from tests.transports.worker_process import DEADLINE_S, WorkerProcess, fill
from tests.worlds import WORLD

ZONE = """
@       SOA   . . 1 2 3 4 60
@       NS    www
@       MX    10 WWW
@       TXT   hi
www     AAAA  2001:db8::1
mapped  AAAA  ::ffff:192.0.2.1
alias   CNAME www
bank    CNAME a.hidden
a.hidden A    192.0.2.9
""" + "".join(f"many A 192.0.2.{number}\n" for number in range(12))

ADDRESS = ["A 192.0.2.1"]
EXPECTED = [
    ("first.example.", "A", "upstream", ADDRESS),
    ("web.example.", "A", "upstream", ADDRESS),
    ("web.example.", "A", "cache", ADDRESS),
    ("no.example.", "A", "upstream", []),
    *[("localhost.", "A", "local", ["A 127.0.0.1"])] * 2,
    *[("ads.example.", "A", "blocked", [])] * 2,
    ("alias.ours.", "AAAA", "zone", ["CNAME www.ours.", "AAAA 2001:db8::1"]),
    ("mapped.ours.", "AAAA", "zone", ["AAAA ::ffff:192.0.2.1"]),
    ("ours.", "MX", "zone", ["MX 10 www.ours."]),
    ("ours.", "TXT", "zone", ["TXT \\# 3 026869"]),
    ("ours.", "SOA", "zone", ["SOA"]),
    ("bank.ours.", "A", "zone", []),
]


@pytest.fixture(params=[NATIVE, PYTHON])
def start(request, monkeypatch, tmp_path):
    if request.param == NATIVE:
        need("native")
    monkeypatch.setenv(CHOICE_VARIABLE, request.param)
    fill(tmp_path, zone_from_text("ours.", ZONE, 1))
    logging = {"keep_queries": True, "ignored_names": ["hidden.ours."]}
    return lambda **settings: WorkerProcess(tmp_path, logging=logging, **settings)


def final_lines(worker, directory):
    assert worker.terminate() == 0
    return [json.loads(line) for line in (directory / "queries/current").read_text().splitlines()]


def test_a_line_has_the_answer_and_its_source(start, tmp_path):
    policy = {"blocked_names": ["ads.example"]}
    with Upstream() as server, start(**forward(server, policy=policy)) as worker:
        for name, qtype, _, _ in EXPECTED:
            ask(worker, name, qtype)
        ask(worker, "many.ours.")
        for _ in range(2):
            ask(worker, "stream.example.", tcp=True)
        *lines, many, missed, hit = final_lines(worker, tmp_path)
    assert [(one["name"], one["type"], one["source"], one["answer"]) for one in lines] == EXPECTED
    assert (many["answers"], len(many["answer"])) == (12, 8)
    assert (missed["source"], hit["source"]) == ("upstream", "cache")
    for line in (*lines, missed, hit):
        if line["source"] == "upstream":
            assert line["upstream"] == f"127.0.0.1:{server.port}" and line["duration_us"]
        else:
            assert "upstream" not in line


def test_only_probes_from_the_loopback_address_are_neither_logged_nor_counted(start, tmp_path):
    with start() as worker:
        assert all(answers("127.0.0.1", worker.port, each, WORLD) for each in ("udp", "tcp"))
        for talk in (dns.query.udp, dns.query.tcp):
            probe = dns.message.from_wire(b"id" + PROBE)
            talk(probe, "127.0.0.1", DEADLINE_S, worker.port, source="127.0.0.2")
        count, lines = worker.count(), final_lines(worker, tmp_path)
    assert [line["client"] for line in lines] == ["127.0.0.2"] * 2
    counters = ("queries_udp", "replies_udp", "queries_tcp", "replies_tcp", "noerror")
    assert [count[name] for name in counters] == [1, 1, 1, 1, 2]


@pytest.mark.parametrize(("mode", "rcode"), [("null", "noerror"), ("refused", "refused")])
def test_blocks_in_other_modes_differ_from_local_names(start, tmp_path, mode, rcode):
    policy = {"blocked_names": ["ads.example"], "blocking_mode": mode}
    names = [{"name": "nas.lan", "type": "A", "value": "192.168.1.9"}]
    with Upstream() as server, start(local_names=names, **forward(server, policy=policy)) as worker:
        for name in ("nas.lan.", "ads.example.") * 2:
            ask(worker, name)
        count, lines = worker.count(), final_lines(worker, tmp_path)
    assert [line["source"] for line in lines] == ["local", "blocked"] * 2
    assert count["recursion_blocked"] == count[f"blocked_{rcode}"] == 2


def test_safe_search_does_not_count_as_blocked(start, tmp_path):
    policy = {"blocked_names": ["www.bing.com"], "safe_search": True}
    with Upstream() as server, start(**forward(server, policy=policy)) as worker:
        for name in ("www.google.com.", "www.bing.com.") * 2:
            ask(worker, name)
        count, lines = worker.count(), final_lines(worker, tmp_path)
    assert [line["source"] for line in lines] == ["upstream", "blocked", "cache", "blocked"]
    assert lines[0]["answer"][0] == "CNAME forcesafesearch.google.com."
    assert (count["recursion_blocked"], count["blocked_noerror"]) == (2, 0)
