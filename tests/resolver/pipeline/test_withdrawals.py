"""Cached data does not outlive a flush, or the route, anchor or reserve that admitted it."""

import time

import dns.flags
import dns.rrset
import pytest

from dns_node.resolver.question import OwnedRRset, Question
from dns_node.resolver.validator.claim import Claim
from dns_node.wire.codes import NXDOMAIN, SERVFAIL
from dns_node.wire.rrtypes import A
from tests.resolver.pipeline.clients import addresses, ask, replies_of, send_many, until
from tests.resolver.pipeline.test_control_requests import run
from tests.resolver.pipeline.test_native_signed import SignedUpstream
from tests.resolver.pipeline.test_questions_in_flight import PATIENT
from tests.resolver.pipeline.upstream import Upstream, forward, stub
from tests.transports.conftest import data_path
from tests.transports.worker_process import WorkerProcess, fill, settings_of, workers_of_node

__all__ = ["data_path"]
pytestmark = pytest.mark.usefixtures("data_path")

OLD, NEW = ["192.0.2.1"], ["192.0.2.2"]
SAVED = {"cache": {"persistent": True}}


class WithAliases(Upstream):
    """Has an alias to-NAME for each NAME."""

    def reply_to(self, query, is_tcp=False):
        reply, name = super().reply_to(query, is_tcp), str(query.question[0].name)
        if name.lower().startswith("to-"):
            reply.answer = [dns.rrset.from_text(name, 60, "IN", "CNAME", name[3:].upper())]
        return reply


def answers(worker, *labels):
    return [addresses(ask(worker, f"{label}.example.")) for label in labels]


def validating(server, folder):
    fill(folder)
    anchors = folder / "anchors"
    anchors.write_text("".join(f"example. IN DS {rdata}\n" for rdata in server.zone.ds()))
    return stub(server, validation=True, trust_anchors=str(anchors), **SAVED)


def test_a_flush_reaches_aliases_and_the_saved_cache_but_no_other_name(tmp_path):
    fill(tmp_path)
    with WithAliases() as server:
        with WorkerProcess(tmp_path, **stub(server, **SAVED)) as worker:
            answers(worker, "to-web", "to-ftp")
            run(worker, "cache", what="dump")
            [server.address] = NEW
            for removed, hits in (1, 1), (0, 3):  # The second request only repeats the first.
                reply = run(worker, "flush", what="name", name="web.example.", at_ms=7)
                assert reply == {"removed": removed}
                assert answers(worker, "to-web", "to-ftp") == [NEW, OLD]
                assert worker.count()["message_cache_hits"] == hits
            worker.child.kill()
        with WorkerProcess(tmp_path, **stub(server, **SAVED)) as worker:
            assert answers(worker, "to-web", "to-ftp") == [NEW, OLD]


def test_an_answer_in_flight_goes_only_to_the_client_that_asked_before_the_flush(own_zones):
    with (
        Upstream() as server,
        workers_of_node(own_zones, 2, **stub(server, limits=PATIENT)) as workers,
    ):
        server.holds = True
        early = send_many(workers[0], ["web.example.", "ftp.example."])
        until(lambda: len(set(server.asked)) == 2, "the replies are on their way")
        for worker in workers:
            run(worker, "flush", what="subtree", name="example.", at_ms=7)
        [server.address] = NEW
        late = [send_many(worker, ["web.example."])[0] for worker in workers]
        until(lambda: sum(each.count()["recursion_in_flight"] for each in workers) == 4, "all wait")
        server.holds = False
        assert all(map(addresses, replies_of(early)))
        assert list(map(addresses, replies_of(late))) == [NEW] * 2
        assert [answers(worker, "web", "ftp") for worker in workers] == [[NEW] * 2] * 2


def test_a_flush_removes_the_proofs_and_the_nxdomain_above_the_name(tmp_path):
    with (
        SignedUpstream() as server,
        WorkerProcess(tmp_path, **validating(server, tmp_path)) as worker,
    ):
        for name in "new.example.", "www.new.example.":
            assert ask(worker, name).rcode() == NXDOMAIN
        server.asked.clear()
        run(worker, "flush", what="name", name="www.new.example.")
        ask(worker, "www.new.example.")
        assert server.asked


def test_bogus_data_ends_with_its_negative_anchor_and_is_kept_briefly_for_cd(tmp_path):
    with SignedUpstream("web 86400 A 192.0.2.1\nftp 86400 A 192.0.2.2\n") as server:
        [other] = server.zone.claim("ftp.example.", A).answer
        moved = OwnedRRset(b"\3web\7example\0", other.rrset)
        server.host.lies[moved.owner, A] = Claim(Question(moved.owner, A), 0, (moved,))
        settings = validating(server, tmp_path)
        with WorkerProcess(tmp_path, **settings) as worker:
            run(worker, "nta", what="add", name="example.", until_s=time.time() + 600)
            assert answers(worker, "web") == [NEW]
            assert worker.terminate() == 0
        with WorkerProcess(tmp_path, **settings) as worker:
            assert ask(worker, "web.example.").rcode() == SERVFAIL
            run(worker, "nta", what="add", name="example.", until_s=time.time() + 0.5)
            until(lambda: ask(worker, "web.example.").rcode() == SERVFAIL, "the anchor expires")
            for is_do in False, True:  # The second reply is made from the cached RRset.
                flags = dns.flags.RD | dns.flags.CD
                reply = ask(worker, "web.example.", flags=flags, want_dnssec=is_do)
                assert addresses(reply) == NEW and reply.answer[0].ttl <= 300


@pytest.mark.parametrize("count", [1, 2])
def test_a_changed_route_empties_only_its_own_subtree(own_zones, count):
    with (
        Upstream() as server,
        Upstream() as routed,
        workers_of_node(own_zones, count, **forward(server)) as workers,
    ):
        answers(workers[0], "web", "www.lab")
        server.address, [routed.address] = "192.0.2.3", NEW
        route = {"suffix": "lab.example", "servers": [f"127.0.0.1:{routed.port}"]}
        for routes, source in ([route], routed), ([], server):
            for worker in workers:
                worker.send(
                    {"do": "settings", "settings": settings_of(**forward(server, routes=routes))}
                )
            for worker in workers:
                assert answers(worker, "web", "www.lab") == [OLD, [source.address]]


@pytest.mark.slow
def test_answers_of_the_reserve_are_not_saved_and_end_in_all_workers(tmp_path):
    fill(tmp_path)
    with Upstream(ttl_s=600) as upstream, Upstream(ttl_s=600) as reserve:
        [reserve.address] = NEW
        settings = forward(upstream, reserve_upstreams=[f"127.0.0.1:{reserve.port}"], **SAVED)
        with workers_of_node(tmp_path, 2, **settings) as (first, second):
            answers(first, "ftp")
            upstream.rcode = SERVFAIL
            assert answers(second, "web") == answers(first, "web") == [NEW]
            run(first, "cache", what="dump")
            upstream.rcode, upstream.address = 0, "192.0.2.3"
            expected = [OLD, [upstream.address]]
            with WorkerProcess(tmp_path, **settings) as after_crash:
                assert answers(after_crash, "ftp", "web") == expected
            until(lambda: answers(second, "ftp", "web") == expected, "the upstream is back")
            assert answers(first, "ftp", "web") == expected
