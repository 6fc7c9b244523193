"""What the state of the cluster means: conditions, their patience, and the leader."""

from dataclasses import replace

from hypothesis import given
from hypothesis import strategies as st

from dns_node.diagnostics.alarm_text import summary_of
from dns_node.features.members.health_rules import (
    ARRIVAL_S,
    BACK_S,
    MAJORITY,
    MEMBER,
    STARTING_S,
    Arrivals,
    ClusterState,
    HealthRules,
    describe_absent,
    describe_end,
    find_conditions,
    follow_leader,
    settle,
)
from dns_node.service.alarms import DISK, KEYS_LOST

WELL = ClusterState("0", 3, 3, "1", {"0": "voter", "1": "voter", "2": "voter"})
AT = ("127.0.0.1:2",)


def told(conditions):
    """Return the subjects that were told."""
    return {subject for subject, condition in conditions.items() if condition.is_told}


def test_a_whole_cluster_has_no_condition():
    assert find_conditions(WELL) == {}


def test_a_lost_member_names_its_addresses_and_what_it_means_for_changes():
    state = replace(WELL, reachable=2, missing={"2": ("127.77.1.3:4321", "127.77.2.3:4321")})
    [text] = find_conditions(state).values()
    assert text == (
        "node 2 is not reachable at 127.77.1.3:4321 or 127.77.2.3:4321. Changes go on: 2 of 3 "
        "voters are connected. Start it or repair the network; if it is gone for good: "
        "MEMBER remove 2"
    )


def test_a_voter_that_only_the_leader_reaches_is_not_called_lost():
    [text] = find_conditions(replace(WELL, missing={"2": AT})).values()
    assert "this node can't reach node 2" in text and "MEMBER remove" not in text
    assert "3 of 3" not in text


def test_a_lost_majority_is_said_with_what_it_means_for_changes_and_answers():
    members = {**WELL.members, "e": "edge"}
    missing = {"1": AT, "2": AT, "e": AT}
    state = replace(WELL, reachable=1, leader=None, members=members, missing=missing)
    found = find_conditions(state)
    assert found["majority"] == (
        "NO MAJORITY: 1 of 3 voters is connected. No lasting changes are accepted; "
        "DNS is answered from this node's store. "
        "Start node 1 and node 2, or repair the network. If the majority is "
        "lost for good, stop this node and run: dns-node recover --force-new-cluster"
    )
    assert found.keys() == {"majority", "member 1", "member 2", "member e"}


def test_a_lost_majority_gives_the_first_expiry_and_the_way_out_also_on_the_page():
    state = replace(WELL, reachable=1, leader=None, expiry_ms=1_800_000_000_000, recover="RECOVER")
    alarm = find_conditions(state)["majority"]
    for text in (alarm, alarm.summary):
        assert "2027-01-15 08:00" in text and "RECOVER" in text


def test_the_page_gives_the_recover_command_as_it_is_typed():
    state = replace(WELL, reachable=1, leader=None, recover="RECOVER -c node.json")
    assert summary_of(find_conditions(state)["majority"]).endswith(state.recover)


def test_a_lost_majority_tells_expired_signatures_from_those_that_will_expire():
    state = replace(WELL, reachable=1, leader=None, expiry_ms=1_800_000_000_000)
    before = find_conditions(replace(state, now_ms=state.expiry_ms - 1))["majority"]
    after = find_conditions(replace(state, now_ms=state.expiry_ms + 1))["majority"]
    assert before != after and "2027-01-15 08:00" in after


def test_a_node_without_the_keys_of_the_voters_is_not_offered_for_recovery():
    members = {**WELL.members, WELL.node: "edge"}
    state = replace(WELL, reachable=1, leader=None, members=members, recover="RECOVER")
    assert "RECOVER" not in find_conditions(state)["majority"]


def test_members_that_are_too_old_are_a_fault_at_once_and_no_reason_to_recover():
    state = replace(WELL, reachable=1, leader=None, missing={"1": AT, "2": AT})
    state = replace(state, too_old={"1": "Upgrade it.", "2": "Upgrade it."})
    assert not Arrivals().observe(state, 0.0)
    text = find_conditions(state)[MAJORITY]
    assert "Upgrade it." in text and state.recover not in text


def test_voters_that_hang_are_not_asked_to_be_started():
    found = find_conditions(replace(WELL, reachable=1, leader=None))
    assert "()" not in found["majority"] and "MEMBER list" in found["majority"]


def test_the_end_tells_a_member_that_came_back_from_one_that_was_removed():
    back = "node 2 is connected again: 3 of 3 voters are connected"
    assert describe_end(MEMBER.about("2"), WELL) == back
    assert "not a member any more" in describe_end(MEMBER.about("3"), WELL)
    assert "changes are accepted again" in describe_end(MAJORITY, WELL)


def test_without_any_worker_nothing_is_answered():
    assert "DNS is not answered" in describe_absent([0, 1], [], 2, 0.0)
    text = describe_absent([1], [], 2, 0.0)
    assert text.startswith("not all workers run (1 missing); the others answer")


def test_workers_that_start_are_no_alarm_until_it_lasts():
    assert describe_absent([0, 1], [0, 1], 2, STARTING_S - 1) == ""
    assert "(1 missing)" in describe_absent([0, 1], [0], 3, STARTING_S - 1)
    text = describe_absent([0, 1], [0, 1], 2, STARTING_S)
    assert "DNS is not answered" in text and "starting" in text and "again" not in text


def test_a_condition_is_told_once_it_has_lasted_and_ends_once_it_has_been_away():
    conditions, history = {}, []
    for now_s in range(20):
        found = {MEMBER.about("2"): "gone"} if 3 <= now_s < 12 else {}
        conditions = settle(conditions, found, float(now_s))
        history.append(bool(told(conditions)))
    assert history == [8 <= now_s < 13 for now_s in range(20)]


@given(st.lists(st.booleans(), max_size=60))
def test_what_comes_and_goes_is_never_told_more_often_than_its_patience_allows(looks):
    conditions, before = {}, set()
    for now_s, is_missing in enumerate(looks):
        conditions = settle(conditions, {MAJORITY: "x"} if is_missing else {}, float(now_s))
        if told(conditions) != before:
            before = told(conditions)
            timeout_s = 2 if before else int(BACK_S)
            window = looks[now_s - timeout_s : now_s + 1]
            assert window == [bool(before)] * (timeout_s + 1)


@given(st.sets(st.sampled_from([DISK, KEYS_LOST])))
def test_what_needs_no_patience_is_told_at_once(subjects):
    assert told(settle({}, dict.fromkeys(subjects, "x"), 0.0)) == subjects


def follow(leaders):
    """Return what is said when the leaders are seen one after the other, a second each."""
    outlook, said = HealthRules(), []
    for now_s, leader in enumerate(leaders):
        outlook, text = follow_leader(outlook, replace(WELL, leader=leader), float(now_s))
        said += [text] if text else []
    return said


def test_each_leader_and_its_loss_are_told_once():
    assert follow(["1", "1", None, "2", "2"]) == [
        "node 1 leads the cluster: changes are accepted",
        "node 2 leads the cluster: changes are accepted (node 1 led before)",
    ]
    assert follow(["1", None, None, None, None, "0"]) == [
        "node 1 leads the cluster: changes are accepted",
        "node 1 is no longer the leader, or can't be reached: this node accepts no changes until "
        "it has a leader",
        "this node leads the cluster: changes are accepted",
    ]
    assert follow([None] * 9) == []


ALONE = replace(WELL, reachable=1, leader=None, missing={"1": AT, "2": AT})
TWO = replace(WELL, reachable=2, missing={"2": AT})


def unexpected(arrivals, state, now_s):
    """Return the conditions of *state* that a start does not explain."""
    return find_conditions(state).keys() - arrivals.observe(state, now_s)


def test_each_arrival_leaves_time_to_start_the_next_node():
    arrivals = Arrivals()
    for state, now_s in ((ALONE, 0), (ALONE, 90), (TWO, 100), (TWO, 190)):
        assert not unexpected(arrivals, state, now_s)
    assert unexpected(arrivals, TWO, 100 + ARRIVAL_S) == {"member 2"}


def test_a_majority_that_never_arrives_is_a_fault():
    arrivals = Arrivals()
    arrivals.observe(ALONE, 0)
    assert unexpected(arrivals, ALONE, ARRIVAL_S) == {"majority", "member 1", "member 2"}


def test_a_node_that_is_lost_during_the_start_is_a_fault_at_once():
    arrivals = Arrivals()
    arrivals.observe(TWO, 0)
    assert unexpected(arrivals, ALONE, 1) == {"majority", "member 1"}


def test_a_node_that_came_and_went_between_two_checks_is_lost():
    assert unexpected(Arrivals(), replace(TWO, seen=frozenset("2")), 0) == {"member 2"}
