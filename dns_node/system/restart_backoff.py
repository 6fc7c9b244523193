"""The backoff for restarting a child process that has died. The caller supplies the time."""

from dataclasses import dataclass

from dns_node.diagnostics.backoff import backoff_s

DEATH_WINDOW_S = 10.0
STABLE_S = 600.0
LATE_DEATHS_FREE = 3
DELAY_S_FIRST = 0.5
DELAY_S_MAX = 30.0


@dataclass(slots=True)
class RestartBackoff:
    """Computes restart delays from how often a child has died recently.

    After its first death, a child is restarted at once. If it dies again within `DEATH_WINDOW_S` of
    its start, the restart is delayed, and each further early death doubles the delay, up to
    `DELAY_S_MAX`. A child that keeps dying later than that is delayed likewise after
    `LATE_DEATHS_FREE` deaths, up to *late_delay_s_max*, until it has once run for `STABLE_S`.
    """

    late_delay_s_max: float = DELAY_S_MAX
    started_s: float = 0.0
    deaths_in_row: int = 0
    deaths_since_stable: int = 0

    def on_start(self, now_s: float) -> None:
        """Note that the child was started."""
        self.started_s = now_s

    def on_death(self, now_s: float) -> float:
        """Return the delay before the next start; 0.0 means at once."""
        if now_s - self.started_s > DEATH_WINDOW_S:
            self.deaths_in_row = 0
        if now_s - self.started_s > STABLE_S:
            self.deaths_since_stable = 0
        self.deaths_in_row += 1
        self.deaths_since_stable += 1
        return max(
            _delay_s(self.deaths_in_row - 1, DELAY_S_MAX),
            _delay_s(self.deaths_since_stable - LATE_DEATHS_FREE, self.late_delay_s_max),
        )

    @property
    def is_failing(self) -> bool:
        """Whether the child was in a crash loop when it last died, so that its restart waits."""
        return self.deaths_in_row > 1 or self.deaths_since_stable > LATE_DEATHS_FREE


def _delay_s(deaths: int, delay_s_max: float) -> float:
    # Limit the exponent: 2.0 ** 1100 is an OverflowError, and a series may be long.
    return backoff_s(deaths - 1, DELAY_S_FIRST, delay_s_max) if deaths > 0 else 0.0
