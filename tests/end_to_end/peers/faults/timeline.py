"""One resolver's answers during and after a fault, and what the tests require of them."""

from dataclasses import dataclass, field

from tests.end_to_end.peers.faults.fault import Fault, Probe, Setup
from tests.end_to_end.peers.questions import Question, Result

GAP_DURING_S = 1.0
GAP_AFTER_S = 0.5
"""The intervals between questions."""
RECOVERY_MAX_S = 45
STREAK = 3 * len(Probe)
"""A resolver has recovered when this many consecutive answers are right."""
QUESTIONS_AFTER_MAX = int(RECOVERY_MAX_S / GAP_AFTER_S) + STREAK


@dataclass(frozen=True)
class Check:
    """A question and its right answer."""

    probe: Probe
    question: Question
    right: Result

    def accepts(self, result: Result) -> bool:
        """Return whether *result* has the right data, and the flag AD if the zone is signed."""
        return result == self.right and result.is_secure == self.right.is_secure


@dataclass(frozen=True)
class Sample:
    """The result of a check. Times count from the beginning or from the end of the fault."""

    check: Check
    result: Result
    asked_s: float
    wait_s: float

    @property
    def is_right(self) -> bool:
        """Whether the client got the right answer."""
        return self.check.accepts(self.result)

    @property
    def is_false(self) -> bool:
        """Whether the client got wrong or unvalidated data instead of an error."""
        return not self.is_right and self.result.rcode in ("NOERROR", "NXDOMAIN")

    @property
    def mark(self) -> str:
        """One character: + right, ~ right after over a second, - failed, ! false."""
        if self.is_right:
            return "~" if self.wait_s > 1 else "+"
        return "!" if self.is_false else "-"


@dataclass(frozen=True)
class Timeline:
    """The samples in the order of asking, and the queries that the site's servers received."""

    during: list[Sample]
    after: list[Sample]
    queries: list[str] = field(default_factory=list)
    lag_s: float = 0.0
    """The longest time by which a busy machine delayed the servers and clients."""

    @property
    def right_share(self) -> float:
        """The share of right answers during the fault."""
        return sum(each.is_right for each in self.during) / len(self.during)

    @property
    def recovery_s(self) -> float | None:
        """The time from the end of the fault to lasting right answers, or None without those."""
        start = max((at for at, each in enumerate(self.after, 1) if not each.is_right), default=0)
        streak = self.after[start:]
        if len(streak) < STREAK:
            return None
        return streak[0].asked_s + max(each.wait_s for each in streak[: len(Probe)])

    def violations(self, fault: Fault) -> list[str]:
        """Return the requirements that the answers don't meet."""
        found = []
        if not fault.working and self.right_share == 1:
            found.append("the fault had no effect")
        needs_reserve = fault.setup is Setup.RESERVE and not fault.working
        if not needs_reserve and any(each.is_false for each in self.during + self.after):
            found.append("false answers")
        # The resolver may spend the first half of the fault on finding a server that works.
        second_half = self.during[len(self.during) // 2 :]
        for probe in fault.working:
            outcomes = [each.is_right for each in second_half if each.check.probe is probe]
            if outcomes.count(False) >= outcomes.count(True):
                found.append(f"failures for {probe.value} during the fault")
        if self.recovery_s is None:
            found.append(f"no recovery within {RECOVERY_MAX_S} s")
        return found

    def describe(self) -> str:
        """Return a line for each probe, with its marks during | after, and its last bad result."""
        lines = []
        for probe in Probe:
            during = [each for each in self.during if each.check.probe is probe]
            after = [each for each in self.after if each.check.probe is probe]
            marks = "|".join("".join(each.mark for each in part) for part in (during, after))
            bad = [f" {each.result}" for each in during + after if not each.is_right]
            lines.append(f"  {probe.value:14}{marks}{bad[-1] if bad else ''}")
        return "\n".join(lines)
