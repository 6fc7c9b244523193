import dataclasses

import msgspec
import pytest
from msgspec import structs
from twisted.internet.task import Clock

from dns_node.cluster.operations.command import (
    ENTRY_SIZE_OCTETS_MAX,
    Applied,
    Command,
    Forgotten,
    NotTaken,
    Rejected,
    Unknown,
    compose_command,
    compose_entry,
    parse_command,
    parse_entry,
)
from dns_node.cluster.operations.evaluate import TOO_OLD
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import DropMember, Trim
from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.staging import RunStaged, StageSlice
from dns_node.cluster.replication import fair_queue, proposer
from dns_node.cluster.replication.proposer import COMMAND_OCTETS_MAX, Forward, Refusal
from dns_node.cluster.replication.reachability import WAY_OUT, Reachability
from dns_node.cluster.replication.slice_window import SliceWindow
from dns_node.cluster.replication.staging import slice_command
from dns_node.wire.names import end_of_name
from tests.cluster.replication.store_queries import PLAIN_STORE


class Desk:
    """A proposer at node "0" with what it has sent, and a store to look into."""

    def __init__(self, **queries):
        self.clock = Clock()
        self.frames, self.store, self.is_connected = [], {}, True
        self.missing, self.applied, self.voters = (), 0, []
        self.proposer = proposer.Proposer(
            "0",
            self.clock.seconds,
            self.send,
            self.store.get,
            lambda: Reachability("0", self.missing, 3),
            lambda: None,
            dataclasses.replace(PLAIN_STORE, **queries),
            SliceWindow(self.clock.seconds, lambda: 0.0, lambda: self.applied, lambda: self.voters),
        )

    def send(self, node, kind, body):
        if self.is_connected:
            self.frames.append((node, kind, body))
        return self.is_connected

    def propose(self, number, size=1):
        answers = []
        self.proposer.propose(command(number, size)).addCallback(answers.append)
        return answers

    def pass_time(self, seconds):
        for _ in range(int(seconds * 10)):
            self.clock.advance(0.1)
            self.proposer.tick()


def command(number, size=1, node=""):
    return Command(number.to_bytes(16, "big"), 0, "t", "t", (PutKey("k", "v" * size),), node=node)


@pytest.fixture
def desk():
    return Desk()


def test_the_leader_puts_what_waits_into_one_entry(desk):
    desk.proposer.on_leader("0", 1)
    answers = [desk.propose(number) for number in range(3)]
    payload = desk.proposer.next_entry()
    assert parse_entry(payload) == tuple(command(number) for number in range(3))
    assert desk.proposer.next_entry() is None
    desk.proposer.on_outcomes(
        [(command(number).operation_id, Applied(number, True)) for number in (1,)]
    )
    assert answers == [[], [Applied(1, True)], []]


def test_an_entry_has_the_commands_of_all_actors_in_the_order_in_which_they_came(desk):
    desk.proposer.on_leader("0", 1)
    commands = tuple(structs.replace(command(n), actor=actor) for n, actor in enumerate("aaabba"))
    for each in commands:
        desk.proposer.propose(each)
    assert parse_entry(desk.proposer.next_entry()) == commands


def test_an_entry_is_at_most_256_kib(desk):
    desk.proposer.on_leader("0", 1)
    for number in range(8):
        desk.propose(number, 100_000)
    payloads = []
    while payload := desk.proposer.next_entry():
        payloads.append(payload)
    assert [len(parse_entry(payload)) for payload in payloads] == [2, 2, 2, 2]
    assert all(len(payload) <= ENTRY_SIZE_OCTETS_MAX for payload in payloads)


def test_a_follower_forwards_and_hands_on_to_the_next_leader(desk):
    desk.proposer.on_leader("1", 1)
    answers = desk.propose(7)
    desk.proposer.on_leader(None, 1)
    desk.proposer.on_leader("2", 2)
    assert [(node, kind) for node, kind, _ in desk.frames] == [("1", "forward"), ("2", "forward")]
    forward = msgspec.msgpack.decode(desk.frames[-1][2], type=Forward)
    assert parse_command(forward.command) == command(7)
    desk.proposer.on_outcomes([(command(7).operation_id, Applied(1, True))])
    assert answers == [Applied(1, True)]


START = f"Start node 1 and node 2, or repair the network, then try again. {WAY_OUT}"


def test_without_a_leader_the_change_is_certainly_not_made(desk):
    answers = desk.propose(1)
    desk.pass_time(2.5)
    assert answers == []
    desk.pass_time(1)
    assert answers == [
        NotTaken(
            (
                "NOT LEADER YET: no leader for 3 s; 3 of 3 voters reachable. "
                "The change was not made. Try again.",
            )
        )
    ]
    assert desk.propose(2), "the next one is told at once"


def test_without_a_majority_changes_are_refused_at_once(desk):
    desk.proposer.on_leader("1", 1)
    desk.is_connected = False
    desk.missing = ("1", "2")
    answers = desk.propose(1)
    desk.pass_time(0.3)
    assert not answers, "a moment's silence is no fault"
    desk.pass_time(0.3)
    assert answers and desk.propose(2) == [
        NotTaken(
            (
                "NOT LEADER YET: no majority: 1 of 3 voters reachable. "
                f"The change was not made. {START}",
            )
        )
    ]


def test_what_was_handed_on_is_unknown_at_the_deadline_and_never_refused(desk):
    desk.proposer.on_leader("1", 1)
    answers = desk.propose(1)
    desk.proposer.on_leader(None, 2)
    desk.pass_time(6)
    assert isinstance(answers[0], Unknown)
    assert answers[0].operation_id == command(1).operation_id


def test_what_the_leader_refused_counts_as_not_handed_on(desk):
    desk.proposer.on_leader("1", 1)
    answers = desk.propose(1)
    for _, _, body in list(desk.frames):
        attempt = msgspec.msgpack.decode(body, type=Forward).attempt
        refusal = Refusal(attempt, command(1).operation_id, "the leader is too busy")
        desk.proposer.on_refusal("1", msgspec.msgpack.encode(refusal))
    desk.is_connected = False
    desk.pass_time(6)
    assert isinstance(answers[0], Rejected)
    assert "too busy" in answers[0].reasons[0]


def test_what_came_too_early_for_a_new_leader_is_handed_on_again_at_the_next_tick(desk):
    desk.proposer.on_leader("1", 1)
    desk.propose(1)
    attempt = msgspec.msgpack.decode(desk.frames.pop()[2], type=Forward).attempt
    refusal = Refusal(attempt, command(1).operation_id, "not the leader")
    desk.proposer.on_refusal("1", msgspec.msgpack.encode(refusal))
    desk.proposer.tick()
    assert [frame[:2] for frame in desk.frames] == [("1", "forward")]


def test_what_was_refused_at_the_deadline_is_not_handed_on_after_it(desk):
    desk.is_connected = False
    desk.proposer.on_leader("1", 1)
    answers = desk.propose(1)
    desk.clock.advance(6)
    desk.is_connected = True  # The connection is back in the moment of the deadline.
    desk.proposer.tick()
    assert isinstance(answers[0], Rejected)
    assert not desk.frames


def test_what_waits_in_the_leaders_queue_is_withdrawn_at_the_deadline(desk):
    desk.proposer.on_leader("0", 1)
    answers = desk.propose(1)
    desk.pass_time(6)
    assert isinstance(answers[0], Rejected)
    assert desk.proposer.next_entry() is None


def test_a_leader_that_steps_down_gives_back_what_it_has_not_appended(desk):
    desk.proposer.on_leader("0", 1)
    body = msgspec.msgpack.encode(Forward(9, compose_command(command(5, node="2"))))
    desk.proposer.on_forward("2", body)
    desk.proposer.on_leader("1", 2)
    [(node, kind, body)] = desk.frames
    assert (node, kind) == ("2", "refusal")
    assert msgspec.msgpack.decode(body, type=Refusal).attempt == 9


def test_an_operation_that_was_applied_is_answered_from_the_store(desk):
    desk.store[command(1).operation_id] = Applied(4, True)
    assert desk.propose(1) == [Applied(4, True)]


def test_the_same_operation_twice_gets_the_same_answer(desk):
    desk.proposer.on_leader("0", 1)
    first, second = desk.propose(1), desk.propose(1)
    desk.proposer.on_outcomes([(command(1).operation_id, Applied(1, True))])
    assert first == second == [Applied(1, True)]


def test_a_stopped_node_says_why(desk):
    answers = desk.propose(1)
    desk.proposer.stop("REPLICATION STOPPED: no space left on device.")
    assert "no space left" in answers[0].reasons[0]
    assert "no space left" in desk.propose(2)[0].reasons[0]


def test_a_large_command_is_staged_in_slices_that_fit():
    large = command(1, 1_000_000)
    staging, run = slice_command(large, compose_command(large))
    assert all(len(compose_command(piece)) <= COMMAND_OCTETS_MAX for piece in staging)
    octets = b"".join(piece.operations[0].octets for piece in staging)
    assert parse_command(octets) == large
    assert isinstance(run.operations[0], RunStaged)
    ids = [piece.operation_id for piece in (*staging, run)]
    assert len(set(ids)) == len(ids)
    again = slice_command(large, compose_command(large))
    assert again == (staging, run), "proposing again stages the same"


def test_a_large_command_that_members_can_not_read_yet_is_refused_before_it_is_staged(desk):
    desk.proposer.on_leader("0", 1)
    desk.proposer.rejection_reason = lambda made: "NOT YET" if made == command(1, 1_000_000) else ""
    assert desk.propose(1, 1_000_000) == [NotTaken(("NOT YET",))]
    assert desk.proposer.next_entry() is None
    assert not desk.propose(2, 1_000_000) and desk.proposer.next_entry() is not None


def test_a_bounded_number_of_changes_is_in_flight_and_the_next_is_refused_at_once(
    desk, monkeypatch
):
    monkeypatch.setattr(proposer, "PENDING_MAX", 3)
    waiting = [desk.propose(number) for number in range(3)]
    refused = desk.propose(3)
    assert isinstance(refused[0], Rejected)
    assert "TOO BUSY" in refused[0].reasons[0]
    assert "at most 3" in refused[0].reasons[0]
    again = desk.propose(1)
    assert not again, "asking again for one that waits is not one more"
    desk.proposer.on_outcomes([(command(1).operation_id, Applied(1, True))])
    assert waiting[1] == again == [Applied(1, True)]
    assert not desk.propose(4)


def test_others_are_served_while_the_changes_of_one_actor_reach_the_limit(desk, monkeypatch):
    monkeypatch.setattr(proposer, "PENDING_MAX", 2 * fair_queue.ACTORS_PART)
    for number in range(proposer.PENDING_MAX):
        assert not desk.propose(number)
    assert "TOO BUSY" in desk.propose(100)[0].reasons[0]
    answers = []
    other = structs.replace(command(101), actor="anna")
    desk.proposer.propose(other).addCallback(answers.append)
    assert not answers, "it waits for the log"


def test_octets_in_flight_are_bounded_and_given_back(desk, monkeypatch):
    monkeypatch.setattr(proposer, "PENDING_OCTETS_MAX", 5000)
    first = desk.propose(1, 3000)
    assert "TOO BUSY" in desk.propose(2, 3000)[0].reasons[0]
    desk.proposer.on_outcomes([(command(1).operation_id, Applied(1, True))])
    assert first
    assert not desk.propose(2, 3000)


def test_a_full_queue_of_the_leader_refuses_at_once_whoever_fills_it(desk, monkeypatch):
    monkeypatch.setattr(fair_queue, "OCTETS_MAX", 1000)
    monkeypatch.setattr(fair_queue, "SHARE_OCTETS", 1000)
    desk.proposer.on_leader("0", 1)
    desk.propose(1, 2000)
    assert "TOO BUSY" in desk.propose(2)[0].reasons[0]
    for number in (4, 3):
        assert not desk.frames, "another member has its own place in the queue"
        forward = Forward(7, compose_command(command(number, 2000, node="1")))
        desk.proposer.on_forward("1", msgspec.msgpack.encode(forward))
    [(node, kind, body)] = desk.frames
    follower = Desk()
    follower.proposer.on_leader("2", 1)
    answers = follower.propose(3)
    refusal = msgspec.structs.replace(
        msgspec.msgpack.decode(body, type=Refusal),
        attempt=msgspec.msgpack.decode(follower.frames[0][2], type=Forward).attempt,
    )
    assert (node, kind) == ("1", "refusal")
    follower.proposer.on_refusal("2", msgspec.msgpack.encode(refusal))
    assert isinstance(answers[0], Rejected)
    assert "node 2 leads: TOO BUSY" in answers[0].reasons[0]


def test_what_was_handed_on_elsewhere_too_is_not_refused_by_one_leader(desk):
    desk.proposer.on_leader("1", 1)
    answers = desk.propose(1)
    desk.proposer.on_leader("2", 2)
    second = msgspec.msgpack.decode(desk.frames[1][2], type=Forward).attempt
    refusal = Refusal(second, command(1).operation_id, "TOO BUSY.", True)
    desk.proposer.on_refusal("2", msgspec.msgpack.encode(refusal))
    assert not answers
    desk.pass_time(6)
    assert isinstance(answers[0], Unknown)


def test_the_leader_refuses_malformed_values_before_it_reads_the_store_with_them():
    desk = Desk(cost_octets=lambda command, size_octets: end_of_name(command.operations[0].owner))
    desk.proposer.on_leader("0", 1)
    for owner in (b"", b"\xff\xff", b"\3WWW\0", b"\1a"):
        add = Add(owner, 1, 60, (b"\1\2\3\4",), 60)
        octets = compose_command(Command(bytes(16), 0, "t", "t", (add,), node="1"))
        desk.frames.clear()
        desk.proposer.on_forward("1", msgspec.msgpack.encode(Forward(1, octets)))
        [(node, kind, body)] = desk.frames
        assert (node, kind) == ("1", "refusal")
        assert msgspec.msgpack.decode(body, type=Refusal).is_final
    assert desk.proposer.next_entry() is None


def test_the_log_gets_nothing_that_the_leader_could_not_read_in_a_forwarded_command(desk):
    desk.proposer.on_leader("0", 1)
    made = command(1, node="1")
    octets = compose_command(made)
    with_more = bytes((octets[0] + 1,)) + octets[1:] + b"\x91" * 100 + b"\x90"
    assert parse_command(with_more) == made, "a newer release may add fields"
    desk.proposer.on_forward("1", msgspec.msgpack.encode(Forward(1, with_more)))
    assert desk.proposer.next_entry() == compose_entry((made,), PLAIN_STORE.schema())


def test_a_nearly_full_disk_refuses_all_but_what_the_cluster_does_for_itself(desk):
    desk.proposer.on_leader("0", 1)
    desk.proposer.reserve = "DISK LOW: 3 MiB are free."
    assert "DISK LOW: 3 MiB" in desk.propose(1)[0].reasons[0]
    forward = Forward(7, compose_command(command(2, node="1")))
    desk.proposer.on_forward("1", msgspec.msgpack.encode(forward))
    refusal = msgspec.msgpack.decode(desk.frames[0][2], type=Refusal)
    assert refusal.is_final
    assert "DISK LOW" in refusal.reason
    trim = msgspec.structs.replace(command(3), operations=(Trim(1),))
    answers = []
    desk.proposer.propose(trim).addCallback(answers.append)
    assert not answers
    assert desk.proposer.next_entry()


@pytest.mark.parametrize("interface", ["cluster", "upkeep"])
def test_no_door_that_a_member_names_passes_the_disk_reserve(desk, interface):
    desk.proposer.on_leader("0", 1)
    desk.proposer.reserve = "DISK LOW: 3 MiB are free."
    stage = StageSlice(b"s", 0, b"x" * 1000)
    for number, operations in enumerate([(stage,), (Trim(1), stage), ()]):
        asked = structs.replace(
            command(number, node="1"), interface=interface, operations=operations
        )
        forward = Forward(number, compose_command(asked))
        desk.proposer.on_forward("1", msgspec.msgpack.encode(forward))
    refusals = [msgspec.msgpack.decode(body, type=Refusal) for _, _, body in desk.frames]
    assert ["DISK LOW" in refusal.reason for refusal in refusals] == [True] * 3
    assert desk.proposer.next_entry() is None


def test_what_a_member_may_not_do_does_not_pass_the_disk_reserve():
    desk = Desk(missing_right=lambda command: "an edge" if command.node == "e" else "")
    desk.proposer.on_leader("0", 1)
    desk.proposer.reserve = "DISK LOW: 3 MiB are free."
    for node in ("e", "1"):
        asked = structs.replace(command(1, node=node), operations=(DropMember("2"),))
        forward = Forward(1, compose_command(asked))
        desk.proposer.on_forward(node, msgspec.msgpack.encode(forward))
    assert [node for node, _, _ in desk.frames] == ["e"]
    assert desk.proposer.next_entry()


def test_a_change_that_is_too_old_may_have_been_made_by_an_earlier_try(desk):
    desk.proposer.on_leader("1", 1)
    answers = desk.propose(1)
    desk.proposer.on_outcomes([(command(1).operation_id, TOO_OLD)])
    desk.store[command(1).operation_id] = TOO_OLD
    answers += desk.propose(1)
    assert answers == [Forgotten(command(1).operation_id, TOO_OLD.reasons[0])] * 2


def test_a_command_is_forwarded_once_on_each_connection(desk):
    desk.proposer.on_leader("1", 1)
    desk.propose(7)
    desk.pass_time(2)
    desk.proposer.on_leader(None, 1)
    desk.proposer.on_leader("1", 1)
    desk.proposer.on_disconnected("2")
    desk.pass_time(1)
    assert len(desk.frames) == 1
    desk.proposer.on_disconnected("1")
    desk.pass_time(1)
    assert len(desk.frames) == 2


def _forwarded(desk):
    forwards = (msgspec.msgpack.decode(body, type=Forward) for _, _, body in desk.frames)
    return [parse_command(each.command) for each in forwards]


@pytest.mark.parametrize(("slice_s", "most_in_flight"), [(0.0, 4), (4.0, 1)])
def test_slices_go_out_in_order_and_as_fast_as_they_are_applied(desk, slice_s, most_in_flight):
    desk.proposer.on_leader("1", 1)
    answers, in_flight = desk.propose(1, 2_000_000), []
    while not answers:
        sent = _forwarded(desk)
        applied = sent[len(in_flight)]
        in_flight.append(len(sent) - len(in_flight))
        desk.pass_time(slice_s)
        desk.proposer.on_outcomes([(applied.operation_id, Applied(1, True))])
    assert answers == [Applied(1, True)] and max(in_flight) == most_in_flight
    assert [each.operations[0].number for each in sent[:-1]] == list(range(11))


def test_a_small_command_does_not_wait_for_the_slices_that_are_held_back(desk):
    desk.proposer.on_leader("1", 1)
    desk.propose(1, 2_000_000)
    desk.propose(2)
    assert _forwarded(desk)[1:] == [command(2)]


@pytest.mark.parametrize(("voter_applied", "wait_s"), [(1, 0.2), (0, 5.0)])
def test_slices_wait_for_a_slower_voter_but_not_for_long(desk, voter_applied, wait_s):
    desk.proposer.on_leader("1", 1)
    desk.voters, answers = [0], []
    large = command(1, 2_000_000)
    desk.proposer.propose(large, deadline_s=2.0).addCallback(answers.append)
    for desk.applied in (1, 2):
        desk.pass_time(1)
        applied = _forwarded(desk)[desk.applied - 1]
        desk.proposer.on_outcomes([(applied.operation_id, Applied(1, True))])
    desk.pass_time(0.3)
    assert len(desk.frames) == 2
    desk.voters = [voter_applied]
    desk.pass_time(wait_s)
    assert len(desk.frames) == 3 and not answers
