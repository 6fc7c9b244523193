"""What the voters remember of each other's disks."""

import pytest

from dns_node.cluster.operations.codec import CodecError
from dns_node.cluster.replication.guard import TERM_LEAP_MAX
from dns_node.cluster.replication.memory import (
    START_S,
    DiskRollback,
    LostRevisions,
    VoterMemory,
    have_diverged,
    is_held,
    parse_reminder,
)
from dns_node.cluster.replication.raft import TERM_BY_TIME_MAX, TERMS_SINCE_S, next_election_term
from tests.cluster.replication.test_guard import Log

VOTERS = "012"
KEYS = {node: f"key {node}" for node in VOTERS}
LOG = Log(0, 1, 1, 5, 5)  # its last entry is 5, of term 5
NOW_S = 100.0


def new(own="0", marks=None, term=5):
    memory = VoterMemory(own, marks or {}, term, NOW_S)
    memory.keep(KEYS)
    return memory


def remind(sender: VoterMemory, receiver: VoterMemory, log=LOG):
    """Deliver a reminder, and return whether it reveals a new rollback to *receiver*."""
    before = receiver.rollback
    receiver.take_reminder(sender._own, parse_reminder(sender.remind(receiver._own)), log)
    return receiver.rollback != before


def hear_all(memory, term=5, mark=(5, 5)):
    for node in VOTERS:
        if node != memory._own:
            memory.hear(node, term, mark, NOW_S)


def test_m1_a_voter_refuses_candidates_that_lack_what_it_knows_to_be_committed():
    memory = new()
    hear_all(memory, mark=(5, 9))
    assert not memory.may_vote((5, 8), 6, VOTERS, NOW_S)
    assert not memory.may_vote((4, 20), 6, VOTERS, NOW_S)
    assert memory.may_vote((5, 9), 6, VOTERS, NOW_S)
    assert memory.may_vote((6, 7), 7, VOTERS, NOW_S)


def test_m2_a_voter_does_not_stand_while_its_log_is_shorter():
    memory = new()
    assert memory.may_campaign(LOG)
    memory.hear("1", 5, (5, 6), NOW_S)
    assert not memory.may_campaign(LOG)
    assert memory.may_campaign(Log(0, 1, 1, 5, 5, 5))


def test_changes_are_lost_only_if_no_connected_voter_has_them():
    memory = new()
    assert not memory.is_lost(LOG, ())
    memory.hear("1", 5, (5, 9), NOW_S)
    assert memory.is_lost(LOG, ("2",))
    assert not memory.is_lost(LOG, ("1", "2"))
    forgetful = new("1")
    remind(memory, forgetful)
    memory.take_reminder("1", parse_reminder(forgetful.remind("0")), LOG)
    assert memory.is_lost(LOG, ("1", "2")), "its disk has lost them, too"


def test_m3_a_voter_that_starts_first_hears_the_others_or_waits_a_moment():
    memory = new()
    memory.hear("1", 5, (5, 5), NOW_S)
    assert not memory.may_vote((5, 5), 6, VOTERS, NOW_S)
    assert memory.may_vote((5, 5), 6, VOTERS, NOW_S + START_S)
    memory.hear("2", 5, (5, 5), NOW_S)
    assert memory.may_vote((5, 5), 6, VOTERS, NOW_S)


def test_m3_a_voter_does_not_vote_in_a_term_in_which_it_may_have_voted_before():
    memory = new(term=5)
    hear_all(memory, term=7)
    assert not memory.may_vote((5, 5), 7, VOTERS, NOW_S)
    assert memory.may_vote((5, 5), 8, VOTERS, NOW_S)


def test_m3_the_term_on_the_disk_had_begun_before_too():
    memory = new(term=7)
    hear_all(memory, term=5)
    assert not memory.may_vote((5, 5), 7, VOTERS, NOW_S)
    assert memory.may_vote((5, 5), 8, VOTERS, NOW_S)


def test_m3_a_term_that_nobody_can_have_reached_had_not_begun():
    memory = new(term=5)
    hear_all(memory, term=6 + TERM_LEAP_MAX)
    assert memory.may_vote((5, 5), 6, VOTERS, NOW_S)


def test_m5_a_new_term_follows_the_time_and_always_rises():
    now_ms = (TERMS_SINCE_S + 1000) * 1000
    assert next_election_term(3, now_ms) == 1000
    assert next_election_term(1000, now_ms) == 1001
    assert next_election_term(3, 0) == 4
    assert next_election_term(3, 1 << 61) == TERM_BY_TIME_MAX


def test_a_disk_that_went_back_is_noticed_and_counts_again_when_it_is_whole():
    memory, other = new("0"), new("1")
    other.hear("0", 5, (5, 7), NOW_S)
    assert remind(other, memory)
    assert memory.rollback == DiskRollback(7, 5)
    assert memory.rolled_back_nodes() == {"0"}
    assert not remind(other, memory), "it is told once"
    other.take_reminder("0", parse_reminder(memory.remind("1")), LOG)
    assert other.rolled_back_nodes() == {"0"}
    assert list(other.find_alarms()) == ["disk of 0"]
    memory.look(LOG, NOW_S)
    assert memory.rolled_back_nodes() == {"0"}
    memory.look(Log(0, 1, 1, 5, 5, 5, 5), NOW_S)
    assert memory.rolled_back_nodes() == frozenset()
    assert list(memory.find_alarms()) == ["disk of 0"]


def test_a_disk_in_order_raises_no_alarm():
    memory, other = new("0"), new("1")
    for mark in ((5, 5), (5, 4), (1, 3)):
        other.hear("0", 5, mark, NOW_S)
        assert not remind(other, memory)
    assert not remind(new("2"), memory), "who remembers nothing says nothing"
    assert memory.find_alarms() == {}


def test_a_history_that_was_replaced_is_no_fault_of_the_disk_after_a_restart_either():
    memory, other = new("0"), new("1")
    other.hear("0", 4, (4, 8), NOW_S)
    memory.give_up((4, 8))
    assert not remind(other, memory)
    assert not remind(other, new("0", memory.table()))
    assert remind(other, new("0")), "without that, it would seem so"


def test_an_entry_without_a_term_confirms_nothing():
    memory, other = new("0"), new("1")
    other.hear("0", 5, (0, 4), NOW_S)
    assert not remind(other, memory)
    assert other.known == (0, 0)


def test_an_entry_that_was_replaced_is_not_held():
    assert is_held((5, 4), LOG)
    assert not is_held((4, 4), LOG)
    assert not is_held((5, 6), LOG)
    assert is_held((4, 10), Log(5, 5, first=11)), "the log was shortened"


def test_terms_never_fall_within_one_history():
    assert not have_diverged((5, 9), (5, 9))
    assert not have_diverged((5, 9), (5, 12))
    assert not have_diverged((7, 10), (5, 9))
    assert have_diverged((7, 9), (5, 9))
    assert have_diverged((5, 34), (7, 29))
    assert have_diverged((7, 29), (5, 34))


def test_what_is_remembered_survives_a_restart_and_ends_with_the_key():
    memory = new("0")
    memory.hear("1", 5, (5, 9), NOW_S)
    again = new("0", memory.table())
    assert again.known == (5, 9)
    again.keep(KEYS | {"1": "another key"})
    assert again.known == (0, 0)


def test_what_a_voter_has_said_is_forgotten_when_it_is_removed():
    memory, liar = new("0"), new("2")
    liar.hear("0", 5, (99, 10**6), NOW_S)
    memory.hear("2", 5, (98, 10**6), NOW_S)
    assert remind(liar, memory)
    again = new("0", memory.table())
    assert again.known == (99, 10**6)
    again.keep({node: KEYS[node] for node in "01"})
    assert again.may_campaign(LOG)


def test_lost_changes_are_an_alarm_on_every_node():
    memory, other = new("0"), new("1")
    memory.losses["0"] = (LostRevisions(3, 5, "/x/revisions-3-to-5.backup"),)
    other.take_reminder("0", parse_reminder(memory.remind("1")), LOG)
    assert list(memory.find_alarms()) == list(other.find_alarms()) == ["changes of 0"]


@pytest.mark.parametrize("octets", [b"", b"\xc0", b"\x92\x01\xa1x", b"\x92\x01\xff"])
def test_malformed_reminders_are_refused(octets):
    with pytest.raises(CodecError):
        parse_reminder(octets)
