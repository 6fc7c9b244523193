"""Lets code on the reactor run blocking work in other threads."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar

from dns_node.system.world import World

if TYPE_CHECKING:  # Twisted is slow to load, and blocking programs import some users of this.
    from twisted.internet.defer import Deferred

_Arguments = ParamSpec("_Arguments")
_Result = TypeVar("_Result")


def run_in_pool(
    reactor: Any,
    work: Callable[_Arguments, _Result],
    *arguments: _Arguments.args,
    **named: _Arguments.kwargs,
) -> "Deferred[_Result]":
    """Return the future result of *work*, which runs in the thread pool of *reactor*."""
    from twisted.internet.threads import deferToThreadPool

    return deferToThreadPool(reactor, reactor.getThreadPool(), work, *arguments, **named)


def run_in_thread(world: World, reactor: Any, work: Callable[[], _Result]) -> "Deferred[_Result]":
    """Return the future result of *work* that may hang, such as a request to a server.

    Each call has its own thread. In the pool, such work would delay other work and the shutdown of
    the process.
    """
    from twisted.internet.defer import Deferred

    done: Deferred[_Result] = Deferred()

    def run() -> None:
        try:
            result = work()
        except Exception as error:
            reactor.callFromThread(done.errback, error)
        else:
            reactor.callFromThread(done.callback, result)

    world.start_thread("blocking-work", run)
    return done
