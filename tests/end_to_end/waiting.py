"""Waiting for a condition with a deadline, instead of sleeping and hoping."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from tests.simulator.running import world

_POLL_S = 0.02
_LATE_POLL_S = 0.2
"""The pause grows to this during a long wait, since polling slows down what it waits for."""


def eventually[Answer](
    ask: Callable[[], Answer],
    deadline_s: float = 10.0,
    what: str = "",
    poll_s: float | None = None,
    ignore: tuple[type[BaseException], ...] = (),
) -> Answer:
    """Return the first true answer of *ask*, asked again until *deadline_s* is over.

    An exception named in *ignore* counts as "not yet".  Raises AssertionError with *what* and the
    last answer when time is up, so that the failing test says what it waited for.
    """
    start_s = world().clock.monotonic()
    while True:
        try:
            answer = ask()
        except ignore as error:
            last: object = error
        else:
            if answer:
                return answer
            last = answer
        waited_s = world().clock.monotonic() - start_s
        if waited_s >= deadline_s:
            name = what or getattr(ask, "__name__", "the condition")
            raise AssertionError(f"not within {deadline_s:g} s: {name}; last answer: {last!r}")
        world().clock.sleep(
            min(_POLL_S + waited_s / 10, _LATE_POLL_S) if poll_s is None else poll_s
        )


def always(ask: Callable[[], object], for_s: float, what: str = "") -> None:
    """Return after *for_s* in which every answer of *ask* was true; AssertionError at the first
    that was not.  For "reads go on": the time is part of what is claimed, not a guess."""
    end = world().clock.monotonic() + for_s
    while world().clock.monotonic() < end:
        answer = ask()
        assert answer, f"no longer true: {what or ask!r}; answer: {answer!r}"
        world().clock.sleep(_POLL_S)


@contextmanager
def repeating(pause_s: float, *steps: Callable[[], object]) -> Iterator[None]:
    """Repeat each step in a thread of its own until the block ends, and then raise any error."""
    is_over = world().new_event()

    def repeat(step: Callable[[], object]) -> None:
        while not is_over.wait(pause_s):
            step()

    with world().new_pool("repeating", len(steps)) as pool:
        outcomes = [pool.submit(repeat, each) for each in steps]
        try:
            yield
        finally:
            is_over.set()
    for each in outcomes:
        each.result()
