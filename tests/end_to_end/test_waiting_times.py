"""How long the clients of a resolver wait. Only simulated time can have an upper limit."""

import signal

import dns.message
import pytest

from tests.end_to_end.dns_client import exchange, values
from tests.end_to_end.test_recursion import settings
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.clients import codes
from tests.resolver.pipeline.upstream import Upstream
from tests.simulator.running import world

pytestmark = pytest.mark.simulated

AT_ONCE_S = 0.05
STALE_ANSWER = 3


@pytest.fixture
def upstream():
    with Upstream(ttl_s=20) as server:
        yield server


@pytest.fixture
def cluster(cluster_of, upstream):
    return cluster_of(nodes=1, settings=settings(upstream)).start_all()


def ask(cluster, name):
    return exchange(cluster.ports[0], dns.message.make_query(name, "A", use_edns=0), timeout_s=5)


def timed(cluster, name):
    began_s = world().clock.monotonic()
    reply = ask(cluster, name)
    return reply, world().clock.monotonic() - began_s


def test_only_the_first_client_waits_for_a_dead_server_before_a_stale_answer(cluster, upstream):
    ask(cluster, "web.example.")
    upstream.delay_s = None
    world().clock.sleep(upstream.ttl_s + 1)
    first, first_s = timed(cluster, "web.example.")
    second, second_s = timed(cluster, "web.example.")
    for reply in first, second:
        assert (values(reply), codes(reply)) == (["192.0.2.1"], [STALE_ANSWER])
    assert first_s == pytest.approx(1.8, abs=AT_ONCE_S), "RFC 8767 section 5"
    assert second_s < AT_ONCE_S


def test_nobody_waits_while_a_popular_name_is_refreshed(cluster, upstream):
    upstream.delay_s = 0.2
    ask(cluster, "web.example.")
    upstream.asked.clear()
    ttls = []
    for _ in range(2 * (upstream.ttl_s + 5)):
        reply, took_s = timed(cluster, "web.example.")
        assert took_s < AT_ONCE_S and not codes(reply)
        ttls.append(reply.answer[0].ttl)
        world().clock.sleep(0.5)
    assert upstream.asked == [("web.example.", 1)]
    assert min(ttls) < upstream.ttl_s / 4 and ttls[-1] > upstream.ttl_s / 2


def test_a_stopping_node_ends_when_it_has_answered_what_it_accepted(cluster, upstream):
    upstream.holds, replies = True, []
    client = world().start_thread("client", lambda: replies.append(ask(cluster, "web.example.")))
    eventually(lambda: upstream.asked, 5, "the query reaches the upstream")
    cluster.kill(0, signal.SIGTERM)
    world().clock.sleep(0.5)
    upstream.holds = False
    client.join()
    assert list(map(values, replies)) == [["192.0.2.1"]]
    assert cluster.processes[0].wait(deadline_s=1) == 0
