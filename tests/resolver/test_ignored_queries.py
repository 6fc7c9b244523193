"""A server that is silent to one kind of question is not taken for a dead one."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.resolver.question import Server
from dns_node.resolver.upstreams.ignored_queries import (
    ADDRESS_QUERIES,
    MINIMISED_NAMES,
    PAUSE_MAX_S,
    SILENT_MAX,
    query_kind,
)
from dns_node.resolver.upstreams.name_servers import NameServer

HTTPS, MX = query_kind(65), query_kind(15)


def asked(*kinds, now_s=1000.0, answers=()):
    """Return a server that was asked questions of *kinds*, one a second, and its time."""
    server = NameServer(Server("192.0.2.1"))
    for kind in kinds:
        now_s += 1
        if kind in answers:
            server.note_reply(0.01, kind)
        else:
            server.note_failure(now_s, now_s - 0.5, kind)
    return server, now_s


@pytest.mark.parametrize("kind", [HTTPS, MINIMISED_NAMES])
def test_silence_to_one_kind_pauses_that_kind_alone(kind):
    server, now_s = asked(*[kind] * SILENT_MAX)
    assert server.is_paused(now_s, kind) and not server.is_paused(now_s, ADDRESS_QUERIES)


@pytest.mark.parametrize("kinds", [[ADDRESS_QUERIES] * SILENT_MAX, [HTTPS] * SILENT_MAX + [MX, MX]])
def test_silence_to_addresses_or_to_several_kinds_pauses_the_server(kinds):
    server, now_s = asked(*kinds)
    assert server.is_paused(now_s)


def test_one_lost_question_after_an_ignored_type_pauses_nothing_else():
    server, now_s = asked(*[HTTPS] * SILENT_MAX, ADDRESS_QUERIES)
    assert not server.is_paused(now_s, ADDRESS_QUERIES)


def test_a_server_that_comes_back_is_asked_everything_at_once():
    server, now_s = asked(*[ADDRESS_QUERIES, HTTPS, MX] * SILENT_MAX)
    server.note_reply(0.01, MX)
    assert not any(server.is_paused(now_s, kind) for kind in (ADDRESS_QUERIES, HTTPS, MX))


@given(st.lists(st.sampled_from([ADDRESS_QUERIES, HTTPS, MX]), max_size=60))
def test_a_server_that_answers_addresses_is_asked_for_them_whatever_it_ignores(kinds):
    server, now_s = asked(ADDRESS_QUERIES, *kinds, ADDRESS_QUERIES, answers=(ADDRESS_QUERIES, MX))
    assert not server.is_paused(now_s, ADDRESS_QUERIES) and not server.is_paused(now_s, MX)
    assert not server.is_paused(now_s + PAUSE_MAX_S, HTTPS)
