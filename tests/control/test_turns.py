"""Callers get their turns in order, or give up waiting."""

from dns_node.control.turns import Turns
from twisted.internet.defer import ensureDeferred
from twisted.internet.task import Clock


def test_thousands_that_end_their_turns_at_once_are_served_in_order():
    turns, served = Turns(Clock()), []

    async def call(number):
        await turns.take()
        served.append(number)
        turns.end()

    assert ensureDeferred(turns.take()).result is True
    for number in range(5000):
        ensureDeferred(call(number))
    assert served == []
    turns.end()
    assert served == list(range(5000))


def test_a_caller_that_gives_up_holds_up_nobody():
    turns = Turns(clock := Clock())
    _, hasty, patient, last = (ensureDeferred(turns.take(each)) for each in (1, 1, 5, None))
    clock.advance(1)
    assert hasty.result is False and not patient.called
    turns.end()
    assert patient.result is True and not last.called and not clock.getDelayedCalls()
