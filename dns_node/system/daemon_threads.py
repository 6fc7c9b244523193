"""Runs work that may block for long, such as a request to a server or a flush of the disk."""

import threading
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from twisted.internet.defer import Deferred

_Result = TypeVar("_Result")


def run_in_thread(reactor: Any, work: Callable[[], _Result]) -> "Deferred[_Result]":
    """Return the future result of *work*.

    Each call has its own daemon thread.  In the thread pool of *reactor*, work that hangs would
    delay other work and the shutdown of the process.
    """
    from twisted.internet.defer import Deferred  # Slow to load; blocking callers don't need it.

    done: Deferred[_Result] = Deferred()

    def run() -> None:
        try:
            result = work()
        except Exception as error:
            reactor.callFromThread(done.errback, error)
        else:
            reactor.callFromThread(done.callback, result)

    threading.Thread(target=run, name="blocking-work", daemon=True).start()
    return done
