"""Members answer at once when they have applied what another one's client waits for."""

import msgspec
import pytest

from dns_node.cluster.operations.codec import CodecError
from dns_node.cluster.replication.progress_questions import (
    REPEAT_S,
    SUBSCRIPTION_S,
    ProgressQuestions,
)


class Member:
    """The questions of one member, and what it sends."""

    def __init__(self):
        self.now_s = 10.0
        self.asked, self.answered = [], []
        self.questions = ProgressQuestions(
            lambda node, body: self.asked.append((node, msgspec.msgpack.decode(body))) is None,
            lambda node: self.answered.append(node) is None,
            lambda: self.now_s,
        )


def test_a_question_is_answered_as_soon_as_the_entry_is_applied():
    member = Member()
    member.questions.take("1", msgspec.msgpack.encode(7), applied_index=6)
    member.questions.take("2", msgspec.msgpack.encode(6), applied_index=6)
    assert member.answered == ["2"]
    member.questions.applied(8)
    member.questions.applied(9)
    assert member.answered == ["2", "1"]


def test_a_member_gets_one_question_at_a_time_until_it_seems_lost():
    member = Member()
    member.questions.ask(7, ["1", "2"])
    member.questions.ask(8, ["1", "2"])
    assert member.asked == [("1", 7), ("2", 7)]
    member.questions.answered("1")
    member.questions.ask(9, ["1", "2"])
    assert member.asked[2:] == [("1", 9)]
    member.now_s += REPEAT_S
    member.questions.ask(9, ["2"])
    assert member.asked[3:] == [("2", 9)]


def test_a_member_that_asks_twice_is_told_of_every_entry_for_a_while():
    member = Member()
    for index in (6, 7):
        member.questions.take("1", msgspec.msgpack.encode(index), applied_index=index)
    member.questions.applied(8)
    assert (member.answered, member.questions.has_subscriber("1")) == (["1"] * 3, True)
    member.now_s += SUBSCRIPTION_S
    member.questions.applied(9)
    assert (member.answered, member.questions.has_subscriber("1")) == (["1"] * 3, False)


def test_a_question_is_answered_even_after_its_subscription_has_ended():
    member = Member()
    for _ in range(2):
        member.questions.take("1", msgspec.msgpack.encode(7), applied_index=6)
    member.now_s += SUBSCRIPTION_S
    member.questions.applied(7)
    assert member.answered == ["1"]


def test_a_subscriber_asks_only_to_renew_its_subscription():
    member = Member()
    member.questions.ask(7, ["1"])
    member.questions.answered("1", is_subscribed=True)
    member.questions.ask(8, ["1"])
    member.now_s += REPEAT_S
    member.questions.ask(9, ["1"])
    assert member.asked == [("1", 7), ("1", 9)]


@pytest.mark.parametrize("body", [b"", b"\xc0", msgspec.msgpack.encode(-1), b"\xcf" + b"\xff" * 8])
def test_a_malformed_question_is_refused(body):
    with pytest.raises(CodecError):
        Member().questions.take("1", body, applied_index=0)
