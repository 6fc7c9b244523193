"""Decides which message the webhook gets next, and when, after failures. No I/O."""

from collections.abc import Collection
from dataclasses import dataclass
from math import inf
from typing import Final

from dns_node.features.alarms.delivery import Outcome

RETRY_S_MAX: Final = 60.0
REFUSED_RETRY_S: Final = 300.0
PAUSE_S_MAX: Final = 3600.0
"""The longest pause that a receiver can ask for."""
GIVE_UP_S: Final = 86_400.0
_ABOUT_MESSAGE: Final = (400, 413, 422)
"""The statuses that say nothing about the receiver's health."""


@dataclass(slots=True)
class _BackOff:
    """A pause that doubles with each failure after the first."""

    next_s: float = 0.0
    until_s: float = -inf

    def extend(self, now_s: float) -> None:
        self.until_s = now_s + self.next_s
        self.next_s = min(2 * self.next_s or 1.0, RETRY_S_MAX)


@dataclass(slots=True)
class Failure:
    """The last *outcome* of a message that has failed since *since_s*, and its next try."""

    outcome: Outcome
    since_s: float
    due_s: float

    @property
    def is_hopeless(self) -> bool:
        """Whether the message itself is the likely cause, and has failed for `GIVE_UP_S`."""
        is_old = self.due_s > self.since_s + GIVE_UP_S
        return is_old and self.outcome.status in (*_ABOUT_MESSAGE, 500)


class Retries:
    """Paces the messages for one receiver, which are identified by their subjects.

    First tries and retries have a back-off each. So a receiver that is down gets two requests a
    minute however many alarms wait, and messages that always fail don't delay new ones.
    """

    def __init__(self) -> None:
        self.failures: dict[str, Failure] = {}
        self._first_tries, self._retries = _BackOff(), _BackOff()
        self._paused_until_s = -inf

    def choose(self, waiting: Collection[str], now_s: float) -> str | None:
        """Return the subject, among all that are *waiting*, to send now."""
        if now_s < self._paused_until_s:
            return None  # The failure that explains the pause is kept.
        self.failures = failures = {s: each for s, each in self.failures.items() if s in waiting}
        first = next((subject for subject in waiting if subject not in failures), None)
        if first is not None and now_s >= self._first_tries.until_s:
            return first
        oldest = min(failures, key=lambda subject: failures[subject].due_s, default=None)
        if oldest is not None and now_s >= max(failures[oldest].due_s, self._retries.until_s):
            return oldest
        return None

    def note(self, subject: str, outcome: Outcome, now_s: float) -> Failure | None:
        """Record the *outcome* of the message about *subject*, and return its failure, if any."""
        before = self.failures.pop(subject, None)
        if outcome.is_accepted:
            self._first_tries, self._retries = _BackOff(), _BackOff()
            return None
        self._paused_until_s = inf if outcome.is_gone else now_s + min(outcome.wait_s, PAUSE_S_MAX)
        if before or outcome.status not in _ABOUT_MESSAGE:
            (self._retries if before else self._first_tries).extend(now_s)
        since_s = before.since_s if before else now_s
        wait_s = REFUSED_RETRY_S if outcome.is_refused else min(now_s - since_s + 1, RETRY_S_MAX)
        self.failures[subject] = Failure(outcome, since_s, now_s + wait_s)
        return self.failures[subject]
