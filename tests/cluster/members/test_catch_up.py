"""When a learner is close enough to the leader to become a voter."""

import pytest

from dns_node.cluster.members.catch_up import CAUGHT_UP_S, LAG_ENTRIES_MAX, CatchUp

STEP_S = 0.25


def follow(entries_per_s, lag_at, seconds=20):
    """Return the times at which a learner whose lag is *lag_at(now_s)* counts as caught up."""
    catch_up = CatchUp()
    times_s = [step * STEP_S for step in range(int(seconds / STEP_S))]
    return [
        now_s
        for now_s in times_s
        if catch_up.observe({"1": lag_at(now_s)}, 10_000 + int(entries_per_s * now_s), now_s)
    ]


def test_a_learner_with_a_small_lag_has_caught_up_once_it_has_stayed_close():
    assert follow(0, lambda now_s: LAG_ENTRIES_MAX)[0] == CAUGHT_UP_S


def test_a_distant_learner_of_a_busy_cluster_catches_up_with_many_entries_in_flight():
    assert follow(1000, lambda now_s: 500)


@pytest.mark.parametrize("entries_per_s", [0, 100, 1000])
def test_a_learner_that_is_seconds_behind_has_not_caught_up(entries_per_s):
    assert not follow(entries_per_s, lambda now_s: 3000)


def test_a_learner_that_stalls_is_no_longer_caught_up():
    assert max(follow(1000, lambda now_s: 500 + int(1000 * max(0, now_s - 5)))) < 7


def test_a_learner_whose_position_was_unknown_begins_again():
    catch_up = CatchUp()
    catch_up.observe({"1": 0}, 10, 0.0)
    catch_up.observe({}, 10, 5.0)
    assert not catch_up.is_any_close
    assert not catch_up.observe({"1": 0}, 10, 6.0)
