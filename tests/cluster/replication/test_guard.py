import pytest
from msgspec.structs import replace

from dns_node.cluster.replication.guard import (
    TERM_LEAP_MAX,
    Campaign,
    Deliver,
    Distrust,
    Forked,
    Guard,
    NeedSnapshot,
    PostponeElection,
    RaftState,
    SendMessage,
)
from dns_node.cluster.replication.raft_messages import (
    ALIVE,
    Ack,
    AppendEntries,
    PreVote,
    Quiet,
    RequestPreVote,
    RequestVote,
    ResponseVote,
    Snapshot,
    TimeoutNow,
)


class Log:
    """Entries with the given terms, from index *first* on."""

    def __init__(self, *terms, first=1, durable=None, placeholder=0):
        self.terms, self.first_index = terms, first
        self.last_index = first + len(terms) - 1
        self.durable_index = self.last_index if durable is None else durable
        self.placeholder_index, self.is_term_durable = placeholder, True

    def term_at(self, index):
        held = self.first_index <= index <= self.last_index
        return self.terms[index - self.first_index] if held else None


OTHERS = frozenset("12")
FOLLOWER = RaftState(100.0, 5, 3, 3, False, True, OTHERS, OTHERS)
LEADER = replace(FOLLOWER, is_leader=True)
LOG = Log(0, 1, 1, 5, 5)


def entry(index, term):
    return (b"\x00", index, term)


@pytest.fixture
def guard():
    return Guard(1.0)


def test_g1_an_ack_of_another_term_never_counts(guard):
    ack = Ack(6, reset=False, success=True)
    assert guard.receive("1", 4, ack, LEADER, LOG) == []
    assert guard.receive("1", 6, ack, LEADER, LOG) == [Deliver("1", RequestVote(6, -1, -1))]
    assert guard.receive("1", 5, ack, LEADER, LOG) == [Deliver("1", ack)]
    assert guard.receive("9", 5, ack, LEADER, LOG) == [], "9 is no member"


def test_a_term_never_leaps(guard):
    leap = 5 + TERM_LEAP_MAX + 1
    for message in (ALIVE, RequestVote(leap, 5, 5), Quiet(leap, 0)):
        [distrust] = guard.receive("1", leap, message, FOLLOWER, LOG)
        assert isinstance(distrust, Distrust)
    new = replace(FOLLOWER, term=0)
    assert not isinstance(guard.receive("1", leap, Quiet(leap, 0), new, LOG)[0], Distrust)


def test_g2_a_vote_counts_once_and_from_members_in_this_term(guard):
    vote = ResponseVote(5)
    assert guard.receive("1", 5, vote, FOLLOWER, LOG) == [Deliver("1", vote)]
    assert guard.receive("1", 5, vote, FOLLOWER, LOG) == []
    assert guard.receive("9", 5, vote, FOLLOWER, LOG) == []
    assert guard.receive("2", 4, ResponseVote(4), FOLLOWER, LOG) == []


def test_g3_who_hears_its_leader_ignores_candidates_unless_the_leader_sent_them(guard):
    guard.receive("1", 5, Quiet(5, 0), FOLLOWER, LOG)
    candidate = RequestVote(6, 9, 9)
    soon, later = replace(FOLLOWER, now_s=100.8), replace(FOLLOWER, now_s=101.0)
    assert guard.receive("2", 6, candidate, soon, LOG) == []
    sent = RequestVote(6, 9, 9, is_transfer=True)
    assert guard.receive("2", 6, sent, soon, LOG) == [Deliver("2", sent)]
    assert guard.receive("2", 6, candidate, later, LOG) == [Deliver("2", candidate)]


def test_g3_a_leader_with_a_majority_ignores_candidates(guard):
    candidate = RequestVote(6, 9, 9)
    guard.receive("1", 5, ALIVE, LEADER, LOG)
    assert guard.receive("2", 6, candidate, LEADER, LOG) == []
    alone = replace(LEADER, now_s=101.0)
    assert guard.receive("2", 6, candidate, alone, LOG) == [Deliver("2", candidate)]


def test_g4_entries_that_are_held_are_not_truncated(guard):
    known = AppendEntries(5, 3, 2, 1, (entry(3, 1), entry(4, 5)))
    assert guard.receive("1", 5, known, FOLLOWER, LOG) == [
        Deliver("1", Quiet(5, 3)),
        SendMessage("1", Ack(5, reset=False, success=True), is_held=True),
    ]
    partly = AppendEntries(5, 3, 3, 1, (entry(4, 5), entry(5, 5), entry(6, 5)))
    [deliver] = guard.receive("1", 5, partly, FOLLOWER, LOG)
    assert deliver == Deliver("1", AppendEntries(5, 3, 5, 5, (entry(6, 5),)))


def test_g4_a_conflict_rolls_back_but_never_what_is_committed(guard):
    conflict = AppendEntries(6, 3, 3, 1, (entry(4, 6),))
    [deliver] = guard.receive("1", 6, conflict, FOLLOWER, LOG)
    assert deliver == Deliver("1", AppendEntries(6, 3, 3, 1, (entry(4, 6),)), is_rollback=True)
    committed = replace(FOLLOWER, commit_index=4)
    fork = [Deliver("1", Quiet(6, 4)), Forked("1")]
    assert guard.receive("1", 6, conflict, committed, LOG) == fork
    differs = AppendEntries(6, 3, 3, 2, ())
    assert guard.receive("1", 6, differs, committed, LOG) == fork


def test_g5_a_heartbeat_without_a_check_moves_no_commit_index(guard):
    actions = guard.receive("1", 5, Quiet(5, 99), FOLLOWER, LOG)
    assert actions == [Deliver("1", Quiet(5, 3)), SendMessage("1", ALIVE)]


def test_g6_a_dump_is_never_sent_and_the_base_of_the_log_is_probed_instead(guard):
    log = Log(1, 1, 5, 5, first=20)
    leader = replace(LEADER, commit_index=23)
    probe = SendMessage("1", AppendEntries(5, 23, 20, 1, ()))
    assert guard.send("1", Snapshot(5), leader, log) == [probe]
    more = AppendEntries(5, 23, 21, 1, (entry(22, 5),))
    assert guard.send("1", more, leader, log) == [probe], "no entries to who can't take them"
    behind = Ack(4, reset=True, success=False)
    need = NeedSnapshot("1")
    assert guard.receive("1", 5, behind, leader, log) == [Deliver("1", ALIVE), need]
    cured = Ack(21, reset=False, success=True)
    assert guard.receive("1", 5, cured, leader, log) == [Deliver("1", cured)]
    assert guard.send("1", more, leader, log) == [SendMessage("1", more)]


def test_who_commits_below_the_base_but_logs_beyond_it_needs_no_snapshot(guard):
    log = Log(1, 1, 5, 5, first=20)
    behind = Ack(4, reset=True, success=False)
    assert guard.receive("1", 5, behind, LEADER, log) == [Deliver("1", ALIVE)]


def test_g7_a_failed_check_is_answered_by_the_commit_index(guard):
    for append in (AppendEntries(5, 9, 8, 5, ()), AppendEntries(5, 9, 5, 6, (entry(6, 6),))):
        assert guard.receive("1", 5, append, FOLLOWER, LOG) == [
            Deliver("1", Quiet(5, 3)),
            SendMessage("1", Ack(4, reset=True, success=False)),
        ]


def test_g8_a_stale_leader_learns_the_term(guard):
    for message in (AppendEntries(4, 9, 5, 5, ()), Quiet(4, 9)):
        assert guard.receive("1", 4, message, FOLLOWER, LOG) == [SendMessage("1", ALIVE)]


def test_g8_a_stale_candidate_learns_the_term_unless_there_is_a_leader(guard):
    stale = RequestVote(4, 9, 9)
    assert guard.receive("2", 4, stale, FOLLOWER, LOG) == [SendMessage("2", ALIVE)]
    guard.receive("1", 5, Quiet(5, 0), FOLLOWER, LOG)
    assert guard.receive("2", 4, stale, FOLLOWER, LOG) == []


def test_d1_votes_and_acks_wait_for_the_disk_and_heartbeats_do_not(guard):
    held = (RequestVote(5, 5, 5), ResponseVote(5), Ack(6, reset=False, success=True))
    for message in held:
        assert guard.send("1", message, FOLLOWER, LOG) == [SendMessage("1", message, is_held=True)]
    heartbeat = AppendEntries(5, 3, 5, 5, ())
    assert guard.send("1", heartbeat, LEADER, LOG) == [SendMessage("1", heartbeat)]


def test_d2_an_ack_beyond_the_own_durable_index_waits(guard):
    slow, ack = Log(0, 1, 1, 5, 5, durable=4), Ack(6, reset=False, success=True)
    assert guard.receive("1", 5, ack, LEADER, slow) == [Deliver("1", ALIVE)]
    assert guard.on_durable(LEADER, slow) == []
    assert guard.on_durable(LEADER, LOG) == [Deliver("1", ack)]
    assert guard.on_durable(LEADER, LOG) == []


def test_d3_the_commit_index_waits_for_the_own_disk_and_follows_it(guard):
    slow = Log(0, 1, 1, 5, 5, durable=4)
    append = AppendEntries(5, 5, 5, 5, ())
    assert guard.receive("1", 5, append, FOLLOWER, slow) == [
        Deliver("1", Quiet(5, 4)),
        SendMessage("1", Ack(6, reset=False, success=True), is_held=True),
    ]
    at_4 = replace(FOLLOWER, commit_index=4)
    assert guard.on_durable(at_4, slow) == []
    assert guard.on_durable(at_4, LOG) == [Deliver("1", Quiet(5, 5))]


def test_d3_entries_that_replace_durable_ones_are_committed_when_they_are_durable(guard):
    conflict = AppendEntries(6, 5, 3, 1, (entry(4, 6), entry(5, 6)))
    [deliver] = guard.receive("1", 6, conflict, FOLLOWER, LOG)
    assert deliver.message.commit_index == 3
    replaced = Log(0, 1, 1, 6, 6, durable=3)
    at_6 = replace(FOLLOWER, term=6)
    assert guard.on_durable(at_6, replaced) == []
    replaced.durable_index = 5
    assert guard.on_durable(at_6, replaced) == [Deliver("1", Quiet(6, 5))]


def test_what_was_sent_on_a_connection_is_not_sent_again(guard):
    first = AppendEntries(5, 3, 3, 1, (entry(4, 5), entry(5, 5)))
    guard.send("1", first, LEADER, LOG)
    guard.sent("1", first)
    again = AppendEntries(5, 3, 4, 5, (entry(5, 5),))
    assert guard.send("1", again, LEADER, LOG) == [SendMessage("1", AppendEntries(5, 3, 5, 5, ()))]
    guard.lose("1")
    assert guard.send("1", again, LEADER, LOG) == [SendMessage("1", again)]


def test_placeholders_are_never_sent(guard):
    log = Log(0, 4, 5, first=49, placeholder=50)
    append = AppendEntries(5, 50, 49, 0, (entry(50, 4), entry(51, 5)))
    empty = AppendEntries(5, 50, 50, 4, ())
    assert guard.send("1", append, LEADER, log) == [SendMessage("1", empty)]


def test_a_transfer_is_asked_for_by_the_leader_only(guard):
    guard.receive("1", 5, Quiet(5, 0), FOLLOWER, LOG)
    assert guard.receive("2", 5, TimeoutNow(5), FOLLOWER, LOG) == []
    assert guard.receive("1", 5, TimeoutNow(5), FOLLOWER, LOG) == [Deliver("1", TimeoutNow(5))]
    [sent] = guard.send("2", RequestVote(6, 5, 5), replace(FOLLOWER, term=6), LOG)
    assert sent.message.is_transfer


def test_d3_and_d4_what_a_leader_sends_waits_for_its_term_and_tells_what_is_durable(guard):
    log = Log(0, 1, 1, 5, 5, durable=4)
    append = AppendEntries(5, 5, 4, 5, (entry(5, 5),))
    told = AppendEntries(5, 4, 4, 5, (entry(5, 5),))
    assert guard.send("1", append, LEADER, log) == [SendMessage("1", told)]
    log.is_term_durable = False
    assert guard.send("1", append, LEADER, log) == [SendMessage("1", told, is_held=True)]
    probe = AppendEntries(5, 3, 1, 0, ())
    assert guard.send("1", Snapshot(5), LEADER, log) == [SendMessage("1", probe, is_held=True)]


def test_g9_a_pre_vote_is_given_only_without_a_leader_and_to_a_complete_log(guard):
    request, given = RequestPreVote(7, 5, 5), [SendMessage("1", PreVote(7)), PostponeElection(0.0)]
    assert guard.receive("1", 5, request, LEADER, LOG) == []
    assert guard.receive("1", 5, request, FOLLOWER, LOG) == given
    assert guard.receive("1", 5, RequestPreVote(7, 4, 5), FOLLOWER, LOG) == []
    assert guard.receive("1", 5, RequestPreVote(7, 9, 4), FOLLOWER, LOG) == []
    guard.receive("2", 5, Quiet(5, 3), FOLLOWER, LOG)
    assert guard.receive("1", 5, request, FOLLOWER, LOG) == []
    assert guard.receive("1", 5, request, replace(FOLLOWER, now_s=101.0), LOG) == given


def test_g9_an_election_needs_pre_votes_of_a_majority_for_the_latest_attempt(guard):
    facts = replace(FOLLOWER, voters=frozenset("1234"))
    old, new = (guard.begin_pre_vote(facts, LOG)[0].message.number for _ in range(2))
    for node, number in (("1", new), ("1", new), ("9", new), ("2", old)):
        assert guard.receive(node, 5, PreVote(number), facts, LOG) == []
    assert guard.receive("2", 5, PreVote(new), facts, LOG) == [Campaign()]
    assert guard.receive("3", 5, PreVote(new), facts, LOG) == []


@pytest.mark.parametrize(
    ("own", "later_s", "wins"), [("0", 0.1, True), ("3", 0.1, False), ("0", 0.5, False)]
)
def test_g9_of_two_requests_that_cross_only_one_leads_to_an_election(own, later_s, wins):
    guard, later = Guard(1.0, lambda node: 0.25, own), replace(FOLLOWER, now_s=100.0 + later_s)
    number = guard.begin_pre_vote(FOLLOWER, LOG)[0].message.number
    assert bool(guard.receive("1", 5, RequestPreVote(7, 5, 5), later, LOG)) != wins
    assert guard.receive("2", 5, PreVote(number), later, LOG) == [Campaign()] * wins


def test_g9_a_pre_vote_ends_when_the_leader_is_heard(guard):
    number = guard.begin_pre_vote(FOLLOWER, LOG)[0].message.number
    guard.receive("2", 5, Quiet(5, 3), FOLLOWER, LOG)
    assert guard.receive("1", 5, PreVote(number), FOLLOWER, LOG) == []


def test_g10_a_part_of_a_frame_keeps_leader_and_follower_in_contact(guard):
    guard.receive("2", 5, Quiet(5, 3), FOLLOWER, LOG)
    later = replace(FOLLOWER, now_s=110.0)
    assert guard.on_partial_frame("1", later) == []
    assert guard.on_partial_frame("2", later) == [
        Deliver("2", Quiet(5, 3)),
        SendMessage("2", ALIVE),
    ]
    leader = Guard(1.0)
    leader.receive("1", 5, ALIVE, LEADER, LOG)
    leader.on_partial_frame("1", later := replace(LEADER, now_s=110.0))
    assert leader.has_quorum_contact(later, 1.0)


def test_g11_rejections_of_earlier_messages_do_not_restart_the_stream_again():
    guard, rejection = Guard(1.0, lambda node: 0.25), Ack(4, reset=True, success=False)
    for now_s, delivered in ((100.0, rejection), (100.1, ALIVE), (100.3, rejection)):
        facts = replace(LEADER, now_s=now_s)
        assert guard.receive("1", 5, rejection, facts, LOG) == [Deliver("1", delivered)]


def test_g11_nothing_follows_entries_that_the_connection_refused_until_they_are_sent(guard):
    fourth = AppendEntries(5, 3, 3, 1, (entry(4, 5),))
    fifth = AppendEntries(5, 3, 4, 5, (entry(5, 5),))
    guard.send("1", fourth, LEADER, LOG)
    guard.sent("1", fourth, is_accepted=False)
    assert guard.send("1", fifth, LEADER, LOG) == [SendMessage("1", replace(fourth, entries=()))]
    actions = guard.receive("1", 5, Ack(4, reset=False, success=True), LEADER, LOG)
    assert Deliver("1", Ack(4, reset=True, success=False)) in actions
    guard.sent("1", fourth)
    assert guard.send("1", fifth, LEADER, LOG) == [SendMessage("1", fifth)]
