from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.replication.log_compaction import (
    LIVE_S,
    Progress,
    evaluate_visible,
    find_checkpoint,
    find_visible,
)
from dns_node.cluster.replication.member_progress import ProgressTracker

NOW_S = 1_000_000.0
progress = st.lists(
    st.builds(
        Progress,
        st.text(min_size=1, max_size=2),
        st.sampled_from(("voter", "learner", "edge")),
        st.integers(0, 100),
        st.integers(0, 100),
        st.floats(NOW_S - 200_000, NOW_S),
    ),
    unique_by=lambda member: member.node,
)


@given(st.integers(0, 100), progress)
def test_i5_nothing_is_dropped_that_a_present_voter_or_learner_lacks(own, others):
    checkpoint = find_checkpoint(own, others, 0, NOW_S)
    assert checkpoint <= own
    for member in others:
        if member.role != "edge" and NOW_S - member.heard_s <= 24 * 3600:
            assert checkpoint <= member.durable_applied_index


@given(st.integers(0, 100), progress)
def test_beyond_the_caps_the_absent_are_not_waited_for(own, others):
    full = find_checkpoint(own, others, 101, NOW_S, log_octets_max=100)
    for member in others:
        if member.role != "edge" and NOW_S - member.heard_s <= LIVE_S:
            assert full <= member.durable_applied_index
    assert full >= find_checkpoint(own, others, 100, NOW_S, log_octets_max=100)
    assert find_checkpoint(own, others, 201, NOW_S, log_octets_max=100) == own


@given(st.integers(0, 100), progress)
def test_i6_every_member_is_named_once(index, members):
    visible, not_yet, unreachable = evaluate_visible(index, members, NOW_S)
    assert sorted((*visible, *not_yet, *unreachable)) == sorted(m.node for m in members)
    assert set(visible) == {m.node for m in members if m.applied_index >= index}
    assert all(NOW_S - m.heard_s > LIVE_S for m in members if m.node in unreachable)


def test_waiting_ends_for_all_live_members_or_a_majority_of_all_voters():
    silent_s = NOW_S - LIVE_S - 1
    members = [
        Progress("0", "voter", 9, 9, NOW_S),
        Progress("1", "voter", 7, 7, NOW_S),
        Progress("2", "voter", 3, 3, silent_s),
        Progress("3", "edge", 5, 5, NOW_S),
    ]
    assert find_visible("all", members, NOW_S) == 5
    assert find_visible("quorum", members, NOW_S) == 7
    assert find_visible("quorum", [*members, Progress("4", "voter", 0, 0, NOW_S)], NOW_S) == 3


def test_i6_a_member_that_came_back_is_waited_for_before_the_leader_has_heard_it():
    now_s, ended = [0.0], []
    tracker = ProgressTracker("0", lambda: now_s[0])
    tracker.take_members(dict.fromkeys("012", "voter"))
    tracker.hear("2", 5, 5)
    now_s[0] = 60.0
    tracker.own_applied = 9
    tracker.hear("1", 9, 9)
    tracker.hear("2", 5, 5)
    tracker.learn("1", (0, (("1", 9, 0), ("2", 5, 60_000))))
    tracker.wait(9, "all", 5.0, ended.append)
    assert ended == []
    tracker.hear("2", 9, 5)
    tracker.check_waits()
    assert ended == [(("0", "1", "2"), (), ())]


def test_waits_for_one_entry_end_by_their_own_mode_and_deadline():
    now_s, ended = [0.0], []
    tracker = ProgressTracker("0", lambda: now_s[0])
    tracker.take_members(dict.fromkeys("012", "voter"))
    tracker.own_applied = 9
    for name, mode, deadline_s in ("long", "all", 2), ("short", "all", 1), ("most", "quorum", 2):
        tracker.wait(9, mode, deadline_s, lambda seen, name=name: ended.append((name, seen[1])))
    tracker.hear("1", 9, 9)
    tracker.check_waits()
    assert ended == [("most", ("2",))]
    now_s[0] = 1.0
    tracker.check_waits()
    assert ended[1:] == [("short", ("2",))] and tracker.awaited() == (9, ["2"])
    tracker.hear("2", 9, 9)
    tracker.check_waits()
    assert ended[2:] == [("long", ())] and not tracker.has_waits


def test_a_revision_maps_to_the_first_entry_that_includes_it():
    tracker = ProgressTracker("0", lambda: 0.0)
    tracker.own_applied = 30
    assert tracker.find_entry(1) == 30
    for revision, index in (2, 10), (2, 11), (5, 12), (6, 20):
        tracker.note_revision(revision, index)
    assert [tracker.find_entry(each) for each in range(1, 8)] == [10, 10, 12, 12, 12, 20, 30]
