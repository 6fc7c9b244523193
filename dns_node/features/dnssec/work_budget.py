"""Limits the processor time that the verification of zones takes."""

from typing import Final

STEP_S: Final = 0.004
"""Processor time after which a step returns to the reactor."""
SHARE: Final = 0.03
"""The share of a core that is always available."""
RESERVE_S_MAX: Final = 120.0
RESERVE_SHARE: Final = 0.02
"""The size of the reserve for urgent work, and the share of a core at which it refills."""


class WorkBudget:
    """A small allowance for each second, and a token bucket for urgent work."""

    def __init__(self) -> None:
        self._second = 0
        self._allowance_s, self._reserve_s = SHARE, RESERVE_S_MAX

    def refill(self, now_s: int) -> None:
        """Add what has accrued until *now_s*. The clock may jump."""
        if now_s != self._second:
            accrued_s = max(0, now_s - self._second) * RESERVE_SHARE
            self._reserve_s = min(self._reserve_s + accrued_s, RESERVE_S_MAX)
            self._second, self._allowance_s = now_s, min(self._allowance_s, 0.0) + SHARE

    def spend(self, cost_s: float, *, is_urgent: bool) -> None:
        """Account for work that has taken *cost_s*."""
        if is_urgent and self._reserve_s > 0:
            self._reserve_s -= cost_s
        else:
            self._allowance_s -= cost_s

    def allows(self, *, is_urgent: bool) -> bool:
        """Return whether more work may be done in this second."""
        return self._allowance_s > 0 or (is_urgent and self._reserve_s > 0)
