"""Remembers recent deaths of processes and shortages of memory, for the node's alarms.

The supervisor keeps them, because the node process may be the one that dies.
"""

from collections import deque
from math import inf
from typing import Final

from dns_node.system.out_of_memory import OomKills
from dns_node.system.process import exit_reason

HOLD_S: Final = 300.0
"""How long an incident is reported."""

DEATHS_MIN: Final = 3
DEATHS_WINDOW_S: Final = 600.0
"""`DEATHS_MIN` deaths within this time are an incident."""


class Incidents:
    """The current incidents. The caller supplies the monotonic time."""

    def __init__(self, oom_kills: OomKills):
        self._oom_kills = oom_kills
        self._deaths_s: deque[float] = deque([-inf] * DEATHS_MIN, maxlen=DEATHS_MIN)
        self._latest: dict[str, tuple[str, float]] = {}
        """The text and the time of the latest incident of each kind."""

    def note_report(self, now_s: float) -> None:
        """Note that a child has reported a lack of memory."""
        self._latest["memory"] = "a process of this node ran out of memory", now_s

    def note_death(self, name: str, returncode: int, now_s: float) -> str:
        """Note the unexpected end of the process *name*, and return a description of it."""
        text = f"{name} ended by {exit_reason(returncode)}"
        if self._oom_kills.claim(returncode):
            text = f"the kernel killed {name} for lack of memory"
            self._latest["memory"] = text, now_s
        self._deaths_s.append(now_s)
        if now_s - self._deaths_s[0] <= DEATHS_WINDOW_S:
            self._latest["deaths"] = text, now_s
        return text

    def forget_deaths(self) -> None:
        """Count deaths anew, because their likely cause is gone."""
        self._deaths_s.extend([-inf] * DEATHS_MIN)
        self._latest.pop("deaths", None)

    def current(self, now_s: float) -> dict[str, str]:
        """Return the texts of the current incidents, by kind. Call this regularly."""
        self._oom_kills.forget_old(now_s)
        return {kind: text for kind, (text, at_s) in self._latest.items() if now_s < at_s + HOLD_S}
