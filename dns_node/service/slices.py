"""Cooperative time slicing: long work pauses regularly so that the reactor can handle other
events."""

from collections.abc import AsyncIterator, Callable, Iterable
from typing import Any, Final

import msgspec
from twisted.internet.task import deferLater

from dns_node.system.threads import run_in_pool

SLICE_S: Final = 0.01
SORTED_AT_ONCE: Final = 2000
"""Number of extra items that `find_smallest` buffers between sorts; a sort takes about 1 ms."""
SHORT_INPUT_MAX: Final = 4096
"""Maximum size of input that the reactor parses in one step, in characters or octets."""


class Slices:
    """Divides long work into time slices of about *slice_s* (default `SLICE_S`). Await `rest` after
    each small step."""

    def __init__(self, reactor: Any, slice_s: float | None = None) -> None:
        self._reactor, self._seconds = reactor, reactor.seconds
        self._slice_s = SLICE_S if slice_s is None else slice_s
        self._end_s = self._seconds() + self._slice_s

    async def rest(self) -> None:
        """Yield to the reactor if the current time slice has expired."""
        if self._seconds() < self._end_s:
            return
        await deferLater(self._reactor, 0)
        self._end_s = self._seconds() + self._slice_s


async def in_slices[Result](items: Iterable[Result | None], reactor: Any) -> AsyncIterator[Result]:
    """Yield *items*, and yield to the reactor regularly. Items that are None are skipped; a slow
    iterator can produce them to give the reactor a chance to run."""
    slices = Slices(reactor)
    for item in items:
        await slices.rest()
        if item is not None:
            yield item


def is_long(value: object) -> bool:
    """Return whether *value*, a part of a JSON request, is too long to be parsed in one step."""
    try:
        return len(msgspec.json.encode(value)) > SHORT_INPUT_MAX
    except UnicodeError, RecursionError:
        return True  # The parser reports what is wrong.


async def run_step[Result](step: Callable[[], Result], reactor: Any, *, is_slow: bool) -> Result:
    """Return the result of *step*. It runs in a thread if it *is_slow*, so it must use neither
    the reactor nor a snapshot."""
    return await run_in_pool(reactor, step) if is_slow else step()


async def find_smallest[T: tuple[Any, ...]](
    items: Iterable[T | None], count: int, reactor: Any
) -> list[T]:
    """Return the *count* smallest of the *items* that `in_slices` yields, sorted."""
    found: list[T] = []
    async for item in in_slices(items, reactor):
        found.append(item)
        if len(found) >= count + SORTED_AT_ONCE:
            found = sorted(found)[:count]
    return sorted(found)[:count]
