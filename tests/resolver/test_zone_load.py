"""The bounds of what questions do to the servers of a cut."""

from hypothesis import given
from hypothesis import strategies as st

from dns_node.resolver.question import Server
from dns_node.resolver.upstreams.ignored_queries import ADDRESS_QUERIES
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.upstreams.zone_load import (
    CLIENTS_FAILED_MAX,
    FAILING_S,
    FAILURES_MAX,
    PROBE_EVERY_S,
    SILENT_MAX,
    ZoneLoad,
)
from tests.resolver.world import NOW_S

MAX = 4 * SILENT_MAX
MANY = [b"%d" % number for number in range(1000)]


def silent():
    known = NameServer(Server("192.0.2.1", 53))
    known.note_failure(NOW_S, NOW_S)
    return known


def test_questions_that_fail_are_bounded_and_time_forgives_them():
    load = ZoneLoad()
    for _ in range(int(FAILURES_MAX)):
        load.note_failure(NOW_S)
    assert not load.is_overloaded([], NOW_S, MAX)
    load.note_failure(NOW_S)
    assert load.is_overloaded([], NOW_S, MAX)
    assert not load.is_overloaded([], NOW_S + 1, MAX)


def test_servers_that_answer_now_and_then_are_asked_however_much_fails():
    load = ZoneLoad()
    load.note_answer(NOW_S)
    for _ in range(int(10 * FAILURES_MAX)):
        load.note_failure(NOW_S + FAILING_S)
    assert not load.is_overloaded([], NOW_S + FAILING_S, MAX)
    assert load.is_overloaded([], NOW_S + FAILING_S + 0.01, MAX)


def test_at_silent_servers_fewer_questions_wait_than_at_slow_ones():
    load, known = ZoneLoad(), NameServer(Server("192.0.2.1", 53))
    for client in MANY[: MAX - 1]:
        load.begin(NOW_S, client)
    assert not load.is_overloaded([known], NOW_S + 1, MAX), "nothing is known of it yet"
    known.note_failure(NOW_S, NOW_S)
    assert load.is_overloaded([known], NOW_S + 1, MAX)
    for client in MANY[SILENT_MAX - 1 : MAX - 1]:
        load.end(client)
    assert not load.is_overloaded([known], NOW_S + 1, MAX)


@given(st.integers(1, 5), st.integers(1, 2000), st.booleans())
def test_some_clients_that_flood_keep_nobody_else_out(clients, questions, is_silent):
    load = ZoneLoad()
    servers = [silent() if is_silent else NameServer(Server("192.0.2.1", 53))]
    for number in range(questions):
        client = MANY[number % clients]
        if not load.is_overloaded(servers, NOW_S + 1, MAX, client):
            load.begin(NOW_S, client)
    assert load.outstanding < MAX
    assert not load.is_overloaded(servers, NOW_S + 1, MAX, b"another one")


def test_servers_are_silent_to_those_who_got_no_answer_until_these_are_many():
    load = ZoneLoad()
    for number in range(CLIENTS_FAILED_MAX):
        assert load.may_try(b"another one")
        load.begin(NOW_S, MANY[number])
        load.end(MANY[number], is_answered=False)
        assert not load.may_try(MANY[number])
    assert not load.may_try(b"another one")
    load.note_answer(NOW_S)
    assert load.may_try(MANY[0])


def test_one_question_a_second_is_a_probe_and_one_of_those_who_had_no_failure():
    load = ZoneLoad(clients_max=100)
    for client in MANY[:50]:
        load.begin(NOW_S, client)
        load.end(client, is_answered=False)
    for at_s in (NOW_S, NOW_S + PROBE_EVERY_S):
        assert load.may_probe(MANY[0], ADDRESS_QUERIES, at_s)
        assert not any(load.may_probe(client, ADDRESS_QUERIES, at_s) for client in MANY[:50])
        assert load.may_probe(b"another one", ADDRESS_QUERIES, at_s)
        assert not load.may_probe(b"one more", ADDRESS_QUERIES, at_s)


def test_a_quick_server_is_silent_when_it_says_nothing_for_a_while_though_it_is_asked():
    load, known = ZoneLoad(), NameServer(Server("192.0.2.1", 53))
    known.note_reply(0.001)
    known.replied_s = NOW_S - 3600
    for client in MANY[:SILENT_MAX]:
        load.begin(NOW_S, client)
    assert not load.is_overloaded([known], NOW_S + 0.1, MAX)
    assert load.is_overloaded([known], NOW_S + 0.3, MAX)
    known.replied_s = NOW_S + 0.29
    assert not load.is_overloaded([known], NOW_S + 0.3, MAX)
    for _ in range(200):
        known.note_reply(2.0)
    assert not load.is_overloaded([known], NOW_S + 3, MAX), "two seconds each"
