"""Cluster time, from the clocks of the voters."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.replication.cluster_time import (
    DOUBTED_S,
    SILENT_S,
    WINDOW_S,
    Clocks,
    median_time,
)

VOTERS = dict.fromkeys("012", "voter")
PAIR, ALONE = dict.fromkeys("01", "voter"), {"0": "voter"}
NOW_MS = 1_790_000_000_000
DAY_MS = 86_400_000


class Watcher:
    """The clocks of "1" and "2" as node "0" sees them."""

    def __init__(self):
        self.now_s, self.own_ms = 100.0, 0
        self.clocks = Clocks("0", lambda: self.now_s, lambda: self.true_ms() + self.own_ms)

    def true_ms(self):
        return NOW_MS + int(self.now_s * 1000)

    def hear(self, node, wrong_ms=0, late_ms=0):
        self.clocks.hear(node, self.true_ms() + wrong_ms - late_ms)

    def span_days(self, roles=VOTERS):
        """Return the errors of the earliest and the latest time that may be right."""
        read = self.clocks.read(roles)
        return tuple(
            round((ms - self.true_ms()) / DAY_MS) for ms in (read.earliest_ms, read.latest_ms)
        )

    def wrong_ms(self, roles=VOTERS):
        return self.clocks.now_ms(roles) - self.true_ms()


@given(st.lists(st.integers(0, 1 << 60), min_size=1))
def test_the_time_lies_between_the_clocks_of_a_majority(clocks):
    found = median_time(clocks)
    assert found in clocks
    assert sum(clock >= found for clock in clocks) * 2 > len(clocks)
    assert sum(clock <= found for clock in clocks) * 2 >= len(clocks)


def test_one_wrong_clock_of_three_changes_nothing():
    watcher = Watcher()
    watcher.hear("1", 3)
    watcher.hear("2", 900 * DAY_MS)
    assert watcher.wrong_ms() == 3
    watcher.own_ms = -900 * DAY_MS
    assert watcher.wrong_ms() == 3


def test_of_two_clocks_the_earlier_counts_and_alone_the_own():
    watcher = Watcher()
    watcher.own_ms = DAY_MS
    assert watcher.wrong_ms() == DAY_MS
    watcher.hear("1", 5)
    assert watcher.wrong_ms() == 5
    watcher.now_s += SILENT_S + 1
    assert watcher.wrong_ms() == DAY_MS


def test_only_voters_have_a_say():
    watcher = Watcher()
    watcher.own_ms = DAY_MS
    watcher.hear("1", 7)
    assert watcher.wrong_ms({"0": "edge", "1": "voter"}) == 7
    assert watcher.wrong_ms({"0": "voter", "1": "edge"}) == DAY_MS


def test_frames_that_were_long_on_their_way_do_not_make_a_clock_wrong():
    watcher = Watcher()
    for step in range(200):
        watcher.hear("1", late_ms=4000 if step % 10 else 20)
        assert abs(watcher.clocks.show(VOTERS)["1"] - watcher.true_ms()) <= 21
        watcher.now_s += WINDOW_S / 11


@pytest.mark.parametrize(("wrong_ms", "shown_ms"), [(0, 0), (-60_000, -56_000), (60_000, 54_000)])
def test_only_what_the_round_trip_does_not_explain_counts_as_a_wrong_clock(wrong_ms, shown_ms):
    watcher = Watcher()
    watcher.clocks.hear("1", watcher.true_ms() + wrong_ms - 6000, round_trip_s=10.0)
    assert watcher.clocks.show(VOTERS)["1"] - watcher.true_ms() == shown_ms


def test_a_clock_that_is_set_far_back_is_seen_at_once():
    watcher = Watcher()
    watcher.hear("1")
    watcher.hear("1", -30 * DAY_MS)
    assert watcher.clocks.read(PAIR).is_disputed


def test_a_clock_that_is_set_back_is_seen_soon():
    watcher = Watcher()
    watcher.hear("1", 60_000)
    for _ in range(30):
        watcher.now_s += WINDOW_S / 10
        watcher.hear("1")
    assert watcher.clocks.show(VOTERS)["1"] == watcher.true_ms()


@pytest.mark.parametrize(("days", "span"), [(-30, (-30, 0)), (365, (0, 365))])
def test_two_clocks_that_disagree_may_both_be_right(days, span):
    for roles in (PAIR, VOTERS):
        watcher = Watcher()
        watcher.hear("1", days * DAY_MS)
        assert watcher.clocks.read(roles).is_disputed and watcher.span_days(roles) == span


@pytest.mark.parametrize("others", ["1", "12"])
def test_a_pause_does_not_make_a_wrong_clock_right(others):
    watcher = Watcher()
    watcher.own_ms = 40 * DAY_MS
    for node in others:
        watcher.hear(node)
    watcher.now_s += 2 * SILENT_S
    assert watcher.clocks.read(VOTERS).is_disputed and watcher.span_days() == (0, 40)


def test_a_majority_of_the_clocks_ends_all_doubt():
    watcher = Watcher()
    watcher.own_ms = 30 * DAY_MS
    watcher.hear("1")
    watcher.hear("2")
    assert not watcher.clocks.read(VOTERS).is_disputed and watcher.span_days() == (0, 0)


@pytest.mark.parametrize(("days", "span"), [(-30, (-30, 0)), (30, (0, 0))])
def test_a_member_without_a_vote_can_only_make_signatures_begin_earlier(days, span):
    watcher = Watcher()
    watcher.hear("1", days * DAY_MS)
    assert watcher.span_days({"0": "voter", "1": "learner"}) == span


def test_a_clock_that_no_signature_can_cover_is_left_out():
    watcher = Watcher()
    watcher.hear("1", 75 * 365 * DAY_MS)
    assert watcher.span_days(PAIR) == (0, 0)


def test_a_partner_whose_clock_is_before_the_last_change_does_not_set_the_time_back():
    watcher = Watcher()
    watcher.clocks.start_from(watcher.true_ms() - DAY_MS)
    watcher.hear("1", -30 * DAY_MS)
    assert watcher.wrong_ms(PAIR) == 0


@pytest.mark.parametrize("is_running", [False, True])
@pytest.mark.parametrize(("days", "latest_days"), [(-400, 0), (-2, -2)])
def test_after_the_only_clock_goes_back_the_later_time_counts_too(is_running, days, latest_days):
    watcher = Watcher()
    watcher.clocks.start_from(watcher.true_ms())
    if is_running:
        watcher.clocks.read(ALONE)
    watcher.own_ms = days * DAY_MS
    assert watcher.span_days(ALONE) == (days, 0)
    watcher.now_s += DOUBTED_S
    assert watcher.span_days(ALONE) == (days, latest_days)


def test_a_clock_that_was_ahead_leaves_no_doubt_once_it_is_corrected():
    watcher = Watcher()
    watcher.clocks.start_from(watcher.true_ms())
    for days in (365, 0):
        watcher.own_ms = days * DAY_MS
        read = watcher.clocks.read(ALONE)
        assert read.jumped_ms == read.ms and watcher.span_days(ALONE) == (days, days)


def test_time_that_passes_is_no_jump():
    watcher = Watcher()
    watcher.clocks.start_from(watcher.true_ms() - 6 * DAY_MS)
    first = watcher.clocks.read(ALONE)
    watcher.now_s += 10**8
    assert watcher.clocks.read(ALONE).continues(first) and not first.jumped_ms
