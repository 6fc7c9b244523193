"""Runs a fire-and-forget coroutine.

`ensureDeferred` also provides a result, cancellation and a separate context, which makes it five
times slower. Every request would pay that cost.
"""

import logging
from collections.abc import Coroutine
from typing import Any

from twisted.python.failure import Failure

_log = logging.getLogger("dns_node.http")


def run_detached(coroutine: Coroutine[Any, Any, None]) -> None:
    """Run *coroutine*, which awaits Deferreds, to its end.  An exception is logged, not raised."""
    _resume(None, coroutine)


def _resume(result: Any, coroutine: Any) -> None:
    try:
        if isinstance(result, Failure):
            awaited = result.throwExceptionIntoGenerator(coroutine)
        else:
            awaited = coroutine.send(result)
    except StopIteration:
        return
    except Exception:
        _log.exception("an HTTP request ended with an unexpected error")
        return
    # A Deferred is yielded only while it has no result, so this does not recurse.
    awaited.addBoth(_resume, coroutine)
