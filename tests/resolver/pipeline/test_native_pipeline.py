"""The native core resolves queries by itself, and Python continues those that fall back."""

import socket

import dns.flags
import dns.message
import dns.reversename
import dns.rrset
import pytest

from dns_node.transports.native_core import CHOICE_VARIABLE, NATIVE, PYTHON
from tests.needs import need
from tests.resolver.pipeline.clients import (
    addresses,
    ask,
    codes,
    outlive,
    replies_of,
    send_many,
    until,
)
from tests.resolver.pipeline.test_views import LAB, with_lab
from tests.resolver.pipeline.upstream import Upstream, forward, stub
from tests.transports.worker_process import WorkerProcess, settings_of


@pytest.fixture
def native_worker(own_zones, data_path):
    need("native")
    return lambda settings: WorkerProcess(own_zones, **settings)


def natively(worker):
    """Return how many questions the core alone has answered.

    On a busy machine it may hand some up: their time is over.
    """
    return worker.count()["recursion_native"]


@pytest.mark.parametrize("mode", [stub, forward])
def test_the_core_asks_servers_from_random_ports(native_worker, mode):
    with Upstream() as server, native_worker(mode(server)) as worker:
        ask(worker, "first.example.")
        for number in range(20):
            reply = ask(worker, f"N{number}.example.")
            assert addresses(reply) == ["192.0.2.1"] and reply.flags & dns.flags.RA
            assert reply.question[0].name.to_text() == f"N{number}.example."
        assert ask(worker, "no.example.").rcode() == 3
        assert not ask(worker, "first.example.", "AAAA").answer
        assert natively(worker) >= 11
        assert ask(worker, "n1.example.").answer and server.asked.count(("n1.example.", 1)) == 1
        count = worker.count()
        assert count["recursion_questions"] == count["recursion_answered"] == 23
        assert count["recursion_in_flight"] == count["stage_resolver_in_flight"] == 0
        assert count["upstream_queries"] == len(server.asked)
        ports = server.ports
        assert len(set(ports)) > 20 and min(ports) >= 1024


def fallbacks(worker):
    prefix, counts = "recursion_fallback_", worker.count().items()
    return {name.removeprefix(prefix): n for name, n in counts if n and name.startswith(prefix)}


@pytest.mark.slow
def test_a_late_reply_to_the_core_still_answers_after_the_fallback(native_worker):
    with Upstream() as server, native_worker(forward(server)) as worker:
        ask(worker, "first.example.")
        server.holds = True
        [waits] = send_many(worker, ["slow.example."])
        until(lambda: server._waiting, "the core has asked")
        server.delay_s = None  # Only that query gets a reply.
        until(lambda: fallbacks(worker) == {"timeout": 1}, "Python takes over")
        server.holds = False
        waits.close()
        assert addresses(ask(worker, "slow.example.", tcp=True)) == ["192.0.2.1"]


@pytest.mark.parametrize(
    "settings",
    [
        {"cache": {"ttl_min_s": 120}},
        {"mode": "parallel"},
        {"policy": {"blocked_names": ["ads.example"], "allowed_names": ["n1.example"]}},
        {"policy": {"safe_search": True}},
        {"policy": {"rebinding_protection": True}},
        {"policy": {"paused_until": "2999-01-01T00:00:00Z", "blocked_names": ["example"]}},
    ],
    ids=str,
)
def test_common_settings_keep_questions_in_the_core(native_worker, settings):
    with Upstream() as one, Upstream() as two:
        one.address = two.address = "198.51.100.1"
        with native_worker(forward(one, two, **settings)) as worker:
            ask(worker, "first.example.")
            before = natively(worker)
            for number in range(5):
                assert addresses(ask(worker, f"n{number}.example.")) == ["198.51.100.1"]
            assert natively(worker) == before + 5


def test_the_core_blocks_a_name_and_counts_it(native_worker):
    policy = {"blocked_names": ["ads.example"]}
    with Upstream() as server, native_worker(forward(server, policy=policy)) as worker:
        ask(worker, "first.example.")
        before = natively(worker)
        for _ in range(2):
            reply = ask(worker, "ads.example.")
            assert reply.rcode() == 3 and codes(reply) == [15]
        count = worker.count()
        assert (count["recursion_blocked"], count["recursion_policy"]) == (2, 1)
        assert natively(worker) == before + 1 and len(server.asked) == 1


def test_the_core_keeps_equal_questions_of_two_views_apart(native_worker):
    with Upstream() as usual, Upstream() as own, native_worker(with_lab(usual, own)) as worker:
        own.address = "192.0.2.2"
        ask(worker, "first.example.")
        before, usual.holds = natively(worker), True
        waiting = send_many(worker, ["web.example."])
        assert addresses(ask(worker, "web.example.", source=LAB)) == ["192.0.2.2"]
        usual.holds = False
        assert addresses(replies_of(waiting)[0]) == ["192.0.2.1"]
        assert natively(worker) == before + 2


def test_an_answer_that_may_not_be_cached_needs_no_fallback(native_worker):
    with Upstream(ttl_s=0) as server, native_worker(forward(server)) as worker:
        ask(worker, "first.example.")
        before = natively(worker)
        assert [ask(worker, "web.example.").answer[0].ttl for _ in range(2)] == [0, 0]
        assert natively(worker) == before + 2 and server.asked.count(("web.example.", 1)) == 2


def test_fallbacks_are_counted_by_reason_and_repeat_no_query(native_worker):
    with Upstream() as server, native_worker(forward(server)) as worker:
        ask(worker, "first.example.", tcp=True)
        ask(worker, "away.ours.")
        server.rcode = 2
        assert ask(worker, "broken.example.").rcode() == 2
        assert server.asked.count(("broken.example.", 1)) == 1
        assert fallbacks(worker) == {"own_zone": 1, "server": 1}


def test_an_answer_is_not_cached_if_its_name_was_blocked_meanwhile(native_worker):
    with Upstream() as server, native_worker(forward(server)) as worker:
        ask(worker, "first.example.")
        server.holds = True
        waiting = send_many(worker, ["ads.example."])
        until(lambda: len(server.asked) == 2, "the core has asked")
        blocking = forward(server, policy={"blocked_names": ["ads.example"]})
        worker.send({"do": "settings", "settings": settings_of(**blocking)})
        server.holds = False
        replies_of(waiting)
        assert ask(worker, "ads.example.").rcode() == 3


def test_a_fallback_after_new_settings_does_not_use_the_old_upstream(native_worker):
    with Upstream() as old, Upstream() as new, native_worker(forward(old)) as worker:
        ask(worker, "first.example.")
        old.holds, old.truncates, new.address = True, True, "192.0.2.2"
        waiting = send_many(worker, ["web.example."])
        until(lambda: len(old.asked) == 2, "the core has asked")
        worker.send({"do": "settings", "settings": settings_of(**forward(new))})
        old.holds = False
        replies_of(waiting)
        assert addresses(ask(worker, "web.example.")) == ["192.0.2.2"]


def test_rfc6147_the_reverse_name_of_a_synthesized_address_is_an_alias(native_worker):
    policy = {"dns64": ["64:ff9b::/96"]}
    with Upstream() as server, native_worker(forward(server, policy=policy)) as worker:
        ask(worker, "first.example.")
        ask(worker, dns.reversename.from_address("64:ff9b::11.0.0.1"), "PTR")
        assert server.asked[1] == ("1.0.0.11.in-addr.arpa.", 12)


def test_equal_questions_are_asked_once_and_all_are_answered(native_worker):
    with Upstream(delay_s=0.1) as server, native_worker(stub(server)) as worker:
        ask(worker, "first.example.")
        before = natively(worker)
        sockets = send_many(worker, ["web.example.", "WEB.example."] * 30)
        replies = replies_of(sockets)
        assert all(addresses(reply) == ["192.0.2.1"] for reply in replies)
        names = [reply.question[0].name.to_text() for reply in replies]
        assert names == ["web.example.", "WEB.example."] * 30
        assert server.asked.count(("web.example.", 1)) == 1
        count = worker.count()
        # On a busy machine some are sent when the answer is there.
        late = count["message_cache_hits"]
        assert (natively(worker) - before, count["recursion_joined"]) == (60 - late, 59 - late)


def test_limits_hold_for_what_the_core_asks(native_worker):
    limits = {"limits": {"questions_per_client": 30, "questions_per_name": 10}}
    with Upstream(delay_s=0.15) as server, native_worker(stub(server, **limits)) as worker:
        ask(worker, "first.example.")
        sockets = send_many(worker, ["web.example."] * 15)
        sockets += send_many(worker, [f"n{number}.example." for number in range(30)])
        assert sum(reply is not None for reply in replies_of(sockets, 1)) == 30
        count = worker.count()
        assert count["recursion_over_name"] == 5 and count["recursion_over_client"] == 10
        assert natively(worker) > 0 and server.in_flight_max <= 30
        # All are given back: as many again.
        sockets = send_many(worker, [f"m{number}.example." for number in range(30)])
        assert sum(reply is not None for reply in replies_of(sockets, 1)) == 30


def test_the_core_repeats_a_lost_query_itself(native_worker):
    with Upstream() as server, native_worker(stub(server)) as worker:
        ask(worker, "first.example.")
        known = natively(worker)
        server.to_lose = 1
        assert addresses(ask(worker, "web.example."))
        assert server.asked.count(("web.example.", 1)) == 2
        assert natively(worker) == known + 1


@pytest.mark.parametrize("truncates", [False, True])
def test_what_the_core_can_not_answer_python_does(native_worker, truncates):
    with Upstream() as server, native_worker(stub(server)) as worker:
        ask(worker, "first.example.")
        ask(worker, "second.example.")
        known = natively(worker)
        server.truncates, server.to_lose = truncates, 0 if truncates else 2
        assert addresses(ask(worker, "web.example."))
        assert truncates or server.asked.count(("web.example.", 1)) == 3, "Python asks too"
        assert natively(worker) == known
        assert worker.count()["recursion_in_flight"] == 0


def test_a_guess_is_no_answer_and_brings_the_question_to_tcp(native_worker):
    class Guesser(Upstream):
        def reply_to(self, query, is_tcp=False):
            reply = super().reply_to(query, is_tcp)
            if not is_tcp and query.question[0].name.to_text().lower() == "web.example.":
                wrong = super().reply_to(query)
                wrong.id ^= 1
                self._udp.sendto(wrong.to_wire(), ("127.0.0.1", self.ports[-1]))
            return reply

    with Guesser() as server, native_worker(stub(server)) as worker:
        ask(worker, "first.example.")
        assert addresses(ask(worker, "web.example.")) == ["192.0.2.1"]
        assert server.over_tcp >= 1 and fallbacks(worker)["response"] == 1
        assert worker.count()["upstream_near_misses"] >= 1


def test_our_own_zones_answer_before_and_lead_on_through_python(native_worker):
    with Upstream() as server, native_worker(stub(server)) as worker:
        ask(worker, "first.example.")
        assert addresses(ask(worker, "www.ours.")) == ["192.0.2.80"]
        away = ask(worker, "away.ours.")
        assert away.answer[0].rdtype == 5 and addresses(away) == ["192.0.2.1"]
        assert fallbacks(worker)["own_zone"] == 1


@pytest.mark.parametrize("has_route", [False, True])
def test_an_alias_that_the_core_is_told_of_does_not_lead_past_our_zones_and_routes(
    native_worker, has_route
):
    target = "www.lab." if has_route else "www.ours."

    class Poisoner(Upstream):
        def reply_to(self, query, is_tcp=False):
            reply = super().reply_to(query, is_tcp)
            name = query.question[0].name
            if name.to_text().lower() == "web.example.":
                reply.answer = [
                    dns.rrset.from_text(name, 60, "IN", "CNAME", target),
                    dns.rrset.from_text(target, 60, "IN", "A", "203.0.113.66"),
                ]
            return reply

    with Upstream() as inner, Poisoner() as server:
        inner.address = "192.0.2.80"
        routes = [{"suffix": "lab", "servers": [f"127.0.0.1:{inner.port}"]}]
        with native_worker(forward(server, routes=routes)) as worker:
            ask(worker, "first.example.")
            ask(worker, "second.example.")
            known = natively(worker)
            assert known
            assert addresses(ask(worker, "web.example.")) == ["192.0.2.80"]
            assert natively(worker) == known


def test_when_servers_fall_silent_what_the_core_learnt_is_told_as_stale(native_worker):
    with Upstream(ttl_s=1) as server, native_worker(stub(server)) as worker:
        ask(worker, "first.example.")
        learnt = ask(worker, "web.example.")
        server.delay_s = None
        outlive(learnt)
        reply = ask(worker, "web.example.")
        assert addresses(reply) == ["192.0.2.1"] and codes(reply) == [3]


def test_sigterm_answers_what_the_core_has_asked(native_worker):
    with Upstream(delay_s=0.15) as server, native_worker(stub(server)) as worker:
        ask(worker, "first.example.")
        asked = len(server.asked)
        sockets = send_many(worker, [f"n{number}.example." for number in range(20)])
        until(lambda: len(server.asked) == asked + 20, "they are asked")
        assert worker.terminate() == 0
        assert all(addresses(reply) == ["192.0.2.1"] for reply in replies_of(sockets, 5))


WAYS = [
    {"use_edns": False},
    {"payload": 512},
    {"want_dnssec": True},
    {"flags": dns.flags.RD | dns.flags.CD | dns.flags.AD},
]


def test_the_core_sends_the_same_octets_as_python(native_worker, monkeypatch):
    queries = [
        dns.message.make_query(f"{label}{number}.exaMple.", "A", **{"use_edns": 0, **way}).to_wire()
        for number, way in enumerate(WAYS)
        for label in ("Web", "No")
    ]

    def replies(data_path):
        monkeypatch.setenv(CHOICE_VARIABLE, data_path)
        with (
            Upstream() as server,
            native_worker(stub(server)) as worker,
            socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client,
        ):
            client.settimeout(20)
            client.connect(("127.0.0.1", worker.port))
            found = [client.send(query) and client.recv(4096) for query in queries]
            assert bool(natively(worker)) == (data_path == NATIVE)
            return found

    assert replies(NATIVE) == replies(PYTHON)
