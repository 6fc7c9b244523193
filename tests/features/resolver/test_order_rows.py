"""Flushes and negative trust anchors on their way to the workers of all nodes."""

from contextlib import closing

import pytest
from hypothesis import given
from hypothesis.strategies import builds, dictionaries, integers, lists, sampled_from, text

from dns_node.control.worker_requests import FlushCache, ManageAnchors
from dns_node.features.resolver.order_rows import (
    FLUSHES_MAX,
    KEPT_MS,
    find_news,
    find_outdated,
    orders_in,
    row_name,
    row_value,
)
from tests.interfaces.fake_node import FakeNode
from tests.system_clock import YEAR_S

NOW_MS = 1_800_000_000_000


def flush(subject, at_ms):
    return FlushCache("subtree", subject, at_ms=at_ms)


def anchor(subject, until_s):
    return ManageAnchors("add", subject, until_s)


names = sampled_from([f"n{number}.example." for number in range(200)] + ["x" * 1000])
flushes = builds(flush, names, integers(NOW_MS - 2 * KEPT_MS, NOW_MS))
anchors = builds(anchor, names, integers(NOW_MS // 1000 - 9, NOW_MS // 1000 + 9))
messages = lists(flushes | anchors, max_size=20)


def rows(found):
    return {row_name(message): message for message in found}


@given(messages, messages)
def test_workers_hear_of_each_new_order_and_of_each_anchor_that_is_gone(before, after):
    before, after = rows(before), rows(after)
    held = {one.name for one in before.values() if isinstance(one, ManageAnchors)}
    heard = list(find_news(before, after))
    for message in heard:
        if isinstance(message, ManageAnchors):
            (held.add if message.what == "add" else held.discard)(message.name)
    assert held == {one.name for one in after.values() if isinstance(one, ManageAnchors)}
    fresh = [one for name, one in after.items() if before.get(name) != one]
    assert all(one in heard for one in fresh if isinstance(one, FlushCache))


@given(messages, dictionaries(sampled_from(["limits.tcp_idle_s", "resolver"]), sampled_from("12")))
def test_rows_are_read_back_from_among_the_other_settings(found, settings):
    wanted = rows(found)
    stored = settings | {name: row_value(message) for name, message in wanted.items()}
    assert orders_in(stored.items()) == wanted
    assert all(len(name) < 300 for name in wanted)


@given(text() | sampled_from(["{}", "7", '{"verb":"nta","what":"add","until_s":"x"}']))
def test_a_row_from_a_forged_backup_is_no_order(value):
    assert orders_in([("resolver.nta example.", value)]) == {}


@given(messages)
def test_only_what_has_no_use_any_more_is_removed(found):
    outdated = set(find_outdated(rows(found), NOW_MS))
    for name, one in rows(found).items():
        is_old = getattr(one, "at_ms", NOW_MS) < NOW_MS - KEPT_MS
        assert (name in outdated) == (is_old or getattr(one, "until_s", NOW_MS) * 1000 <= NOW_MS)


def test_flushes_without_end_take_no_more_room():
    orders = rows(flush(f"n{number}.", NOW_MS - number) for number in range(FLUSHES_MAX + 10))
    outdated = set(find_outdated(orders, NOW_MS))
    assert len(orders) - len(outdated) == FLUSHES_MAX - 1, "there is room for one more"
    assert row_name(flush("n0.", 0)) not in outdated


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("resolver.flush all", '{"verb":"flush","what":"all","at_ms":7}'),
        ("resolver.flush type 28", '{"verb":"flush","what":"type","type":28,"at_ms":7}'),
        ("resolver.flush name a.", '{"verb":"flush","what":"name","name":"a.","at_ms":7}'),
        ("resolver.nta a.", '{"verb":"nta","what":"add","name":"a.","until_s":1.5}'),
    ],
)
def test_rows_have_the_form_of_older_releases(name, value):
    order = orders_in([(name, value)])[name]
    assert (row_name(order), row_value(order)) == (name, value)


def test_a_flush_under_a_clock_that_was_ahead_stops_counting_when_it_is_corrected(tmp_path):
    ahead_ms = NOW_MS + YEAR_S * 1000
    orders = rows([flush("true.", NOW_MS - 1), flush("ahead.", ahead_ms)])
    with closing(FakeNode(tmp_path)) as node:
        node.replica.progress.now_ms = lambda: ahead_ms
        node.orders.follow((name, row_value(order)) for name, order in orders.items())
        assert node.orders.flushed_ms == ahead_ms
        node.replica.progress.now_ms = lambda: NOW_MS
        assert node.orders.flushed_ms == NOW_MS - 1
    assert list(find_outdated(orders, NOW_MS)) == [row_name(flush("ahead.", ahead_ms))]


def test_a_node_that_may_have_missed_a_flush_flushes_everything():
    flushes = [flush(f"n{number}.", NOW_MS - number) for number in range(FLUSHES_MAX)]
    assert FlushCache("all") in find_news({}, rows(flushes))
    assert FlushCache("all") not in find_news(rows(flushes[:1]), rows(flushes))
