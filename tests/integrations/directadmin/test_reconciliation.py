"""Zones are removed only when their server has surely given them up."""

import json
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.integrations.directadmin.comparison import Memory, compare
from dns_node.integrations.directadmin.domain_list import (
    DOMAINS_MAX,
    ListError,
    Page,
    read_page,
    take_page,
)
from dns_node.wire.names import parse_name

ZONES = [parse_name(f"z{n}.test") for n in range(12)]
OWNED = {apex: (n + 1, 7) for n, apex in enumerate(ZONES)}
listings = st.frozensets(st.sampled_from(ZONES))


def looks(*lists, owned=OWNED, percent=50):
    """Return the zones that each of several looks removes."""
    memory, removed = Memory(), []
    for listed in lists:
        found = compare(memory, owned, frozenset(listed), percent)
        memory = found.memory
        removed.append(sorted(found.remove))
    return removed


def test_a_domain_that_was_removed_is_gone_after_the_second_look():
    less = ZONES[1:]
    assert looks(ZONES, less, less) == [[], [], ZONES[:1]]


def test_the_first_look_of_all_only_reports():
    less = ZONES[1:]
    assert compare(Memory(), OWNED, frozenset(less), 50).missing == (ZONES[0],)
    assert looks(less, less, less) == [[], [], ZONES[:1]]


def test_a_domain_that_came_back_is_kept():
    less = ZONES[1:]
    assert looks(ZONES, less, ZONES, less) == [[]] * 4


def test_a_zone_that_was_sent_between_two_looks_is_kept():
    memory = compare(Memory(is_reviewed=True), OWNED, frozenset(ZONES[1:]), 50).memory
    again = {**OWNED, ZONES[0]: (1, 8)}
    assert not compare(memory, again, frozenset(ZONES[1:]), 50).remove


def test_an_empty_list_removes_nothing_however_often_it_comes():
    assert looks(ZONES, [], [], []) == [[]] * 4
    assert compare(Memory(), OWNED, frozenset(), 50).problem


def test_the_list_of_another_server_removes_nothing_however_few_zones_there_are():
    for count in range(1, 4):
        owned = dict(list(OWNED.items())[:count])
        assert looks(*[ZONES[5:]] * 4, owned=owned) == [[]] * 4


def test_when_many_are_missing_the_first_look_that_sees_it_says_so():
    found = compare(Memory(is_reviewed=True), OWNED, frozenset(ZONES[9:]), 50)
    assert "9 of the 12 zones" in found.problem


@given(st.lists(listings, max_size=6), st.integers(1, 99))
def test_only_what_two_looks_miss_is_removed_and_never_much(lists, percent):
    for n, removed in enumerate(looks(*lists, percent=percent)):
        if removed:
            before = [listed for listed in lists[:n] if listed]
            assert len(before) >= 2 and not set(removed) & (lists[n] | before[-1])
            assert len(removed) * 100 <= percent * len(OWNED)


def page(*domains, **info):
    rows = {str(n): {"domain": domain, "user": "alice"} for n, domain in enumerate(domains)}
    return json.dumps({**rows, "info": info}).encode()


def test_a_list_is_read_in_both_forms():
    wanted = frozenset(ZONES[:2])
    assert read_page(200, page("Z0.test", "z1.test", total_pages="3")) == Page(wanted, 3)
    german = frozenset((parse_name("xn--mnchen-3ya.test"),))
    assert read_page(200, '{"0": {"domain": "münchen.test"}}'.encode()) == Page(german)
    for text in (b"list[]=z0.test&list[]=z1.test", b"list[]=z0.test\nlist[]=z1.test\n"):
        assert read_page(200, text) == Page(wanted)


@pytest.mark.parametrize(
    ("status", "body"),
    [
        (500, page("z0.test")),
        (200, b"<html>Login</html>"),
        (200, b"error=1&text=Access+denied"),
        (200, b'{"error": "1", "text": "denied"}'),
        (200, b'{"0": {"name": "z0.test"}}'),
        (200, b'{"0": {"domain": "a b"}}'),
        (200, page("z0.test", total_pages="many")),
        (200, page("z0.test", total_pages=10**9)),
        (200, b"[]"),
        (200, b""),
        (200, b"z0.test"),
    ],
)
def test_what_is_no_list_is_an_error(status, body):
    with pytest.raises(ListError):
        read_page(status, body)


def test_each_page_adds_domains_and_the_list_ends():
    found = set()
    take_page(found, Page(frozenset(ZONES[:2]), 2))
    with pytest.raises(ListError):  # A server that ignores the number of the page.
        take_page(found, Page(frozenset(ZONES[:2]), 2))
    take_page(found, Page(frozenset(ZONES[1:3]), 2))
    assert found == {*ZONES[:3]}
    with pytest.raises(ListError):
        take_page(found, Page(frozenset(b"%d" % n for n in range(DOMAINS_MAX)), 1000))


@given(st.binary(max_size=200))
def test_any_octets_are_a_list_or_an_error(body):
    with suppress(ListError):
        read_page(200, body)
