"""Lets code on the reactor run blocking work in other threads."""

from collections.abc import Callable
from typing import Any

lazy from twisted.internet.defer import Deferred
lazy from twisted.internet.threads import deferToThreadPool

from dns_node.system.world import World


def run_in_pool[**Arguments, Result](
    reactor: Any,
    work: Callable[Arguments, Result],
    *arguments: Arguments.args,
    **named: Arguments.kwargs,
) -> Deferred[Result]:
    """Return the future result of *work*, which runs in the thread pool of *reactor*."""
    return deferToThreadPool(reactor, reactor.getThreadPool(), work, *arguments, **named)


def run_in_thread[Result](
    world: World, reactor: Any, work: Callable[[], Result]
) -> Deferred[Result]:
    """Return the future result of *work* that may hang, such as a request to a server.

    Each call has its own thread. In the pool, such work would delay other work and the shutdown of
    the process.
    """
    done: Deferred[Result] = Deferred()

    def run() -> None:
        try:
            result = work()
        except Exception as error:
            reactor.callFromThread(done.errback, error)
        else:
            reactor.callFromThread(done.callback, result)

    world.start_thread("blocking-work", run)
    return done
