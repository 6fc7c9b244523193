"""A reactor with quick turns makes the same calls in the same order as Twisted's own."""

import socket
import threading

import pytest
from twisted.internet.epollreactor import EPollReactor
from twisted.internet.protocol import Factory, Protocol

from dns_node.processes.node.quick_turns import QuickTurns


@pytest.fixture(params=["twisted", "quick"])
def reactor(request):
    made = EPollReactor()
    made.now_s = 0.0
    made.seconds = lambda: made.now_s
    if request.param == "quick":
        QuickTurns(made).install()
    yield made
    made.waker.connectionLost(None)


def turn(reactor, seconds=0.0):
    reactor.now_s += seconds
    reactor.runUntilCurrent()
    reactor.doIteration(0)


def test_a_call_without_delay_runs_in_the_next_turn_after_the_timers(reactor):
    calls = []
    reactor.callLater(1, calls.append, "timer")
    reactor.now_s = 2.0
    reactor.callLater(0, lambda: (calls.append("one"), reactor.callLater(0, calls.append, "two")))
    assert reactor.timeout() == 0
    turn(reactor)
    assert calls == ["timer", "one"] and reactor.timeout() == 0
    turn(reactor)
    assert calls == ["timer", "one", "two"] and reactor.timeout() is None


def test_it_can_be_cancelled_or_put_off(reactor):
    calls = []
    reactor.callLater(0, calls.append, "cancelled").cancel()
    late = reactor.callLater(0, calls.append, "late")
    late.reset(5)
    turn(reactor, 4)
    assert not calls and late.active()
    turn(reactor, 1)
    turn(reactor)
    assert calls == ["late"] and not late.active()


def test_a_call_that_fails_does_not_keep_the_next_from_running(reactor):
    calls = []
    reactor.callLater(0, int, "no number")
    reactor.callLater(0, calls.append, "next")
    turn(reactor)
    assert calls == ["next"]


def test_sockets_are_read_between_turns(reactor):
    calls = []

    class Noting(Protocol):
        dataReceived = staticmethod(calls.append)

    ours, theirs = socket.socketpair()
    with ours, theirs:
        ours.setblocking(False)
        reactor.adoptStreamConnection(ours.fileno(), socket.AF_UNIX, Factory.forProtocol(Noting))
        theirs.send(b"octets")
        reactor.callLater(0, reactor.callLater, 0, calls.append, "call")
        turn(reactor)
        turn(reactor)
        reactor.disconnectAll()
    assert calls == [b"octets", "call"]


def test_calls_from_other_threads_wake_it_and_run_in_order(reactor):
    calls = []

    def post():
        for number in range(2000):
            reactor.callFromThread(calls.append, number)

    thread = threading.Thread(target=post)
    thread.start()
    while len(calls) < 2000:
        reactor.doIteration(None)  # A call that does not wake it would leave it here.
        reactor.runUntilCurrent()
    thread.join()
    assert calls == list(range(2000))


def test_a_call_from_a_thread_that_fails_does_not_keep_the_next_from_running(reactor):
    calls = []
    reactor.callFromThread(int, "no number")
    reactor.callFromThread(calls.append, "next")
    turn(reactor)
    assert calls == ["next"]
