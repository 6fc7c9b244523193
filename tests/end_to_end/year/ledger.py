"""The account of the year: which answers failed, whether an alarm said so, and how that ended."""

from collections import Counter
from dataclasses import dataclass, field

BY_ITSELF = "by itself"


@dataclass
class Episode:
    """Consecutive rounds of questions in which answers failed.

    - *is_unknowable*: all clocks were ahead together, which no node can know.
    - *failed* counts the failed answers by resolver, and *unannounced* those without an alarm.
    - *remedy*: what the operator did to end it.
    - *recovery_s*: the real time from the remedy to the end.
    """

    chapter: str
    first_day: float
    example: str
    is_unknowable: bool
    failed: Counter[str] = field(default_factory=Counter)
    unannounced: int = 0
    alarm: str = ""
    remedy: str = BY_ITSELF
    last_day: float | None = None
    recovery_s: float | None = None

    def describe(self) -> str:
        """Return a paragraph for the summary."""
        if self.last_day is None:
            end = "NEVER ENDED"
        else:
            end = f"ended on day {self.last_day:.1f} {self.remedy}"
        if self.recovery_s is not None:
            end += f", within {self.recovery_s:.0f} s"
        return (
            f"- {self.chapter}: began on day {self.first_day:.1f}, {end}\n"
            f"  failed: {dict(self.failed)}, {self.unannounced} without an alarm\n"
            f"  first failure: {self.example}\n"
            f"  first alarm: {self.alarm or 'none'}"
        )


@dataclass
class Ledger:
    """The results so far. *validated* counts answers by resolver, and *events* what happened."""

    validated: Counter[str] = field(default_factory=Counter)
    episodes: list[Episode] = field(default_factory=list)
    events: Counter[str] = field(default_factory=Counter)

    @property
    def open_episode(self) -> Episode | None:
        """The episode that has not ended, if any."""
        return next((each for each in self.episodes if each.last_day is None), None)

    @property
    def unannounced(self) -> int:
        """The number of failed answers without an alarm, of which a node could have known."""
        return sum(each.unannounced for each in self.episodes if not each.is_unknowable)

    def summary(self) -> str:
        """Return the figures, and a paragraph for each episode."""
        failed = sum(each.failed.total() for each in self.episodes if not each.is_unknowable)
        unknowable = sum(each.failed.total() for each in self.episodes if each.is_unknowable)
        lines = [
            ", ".join(f"{event}: {count}" for event, count in self.events.items()),
            f"answers validated: {self.validated.total()} {dict(self.validated)}",
            f"failed: {failed}",
            f"failed without an alarm: {self.unannounced}",
            f"failed because all clocks were ahead (not counted above): {unknowable}",
            f"episodes: {len(self.episodes)}",
            *(each.describe() for each in self.episodes),
        ]
        return "\n".join(lines)
