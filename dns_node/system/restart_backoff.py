"""The backoff for restarting a child process that has died. The caller supplies the time."""

from dataclasses import dataclass

DEATH_WINDOW_S = 10.0
DELAY_S_FIRST = 0.5
DELAY_S_MAX = 30.0


@dataclass(slots=True)
class RestartBackoff:
    """Computes restart delays from how often a child has died recently.

    A child that ran for 10 s is restarted at once. If it dies again within 10 s of its start, the
    restart is delayed, and each further early death doubles the delay, up to `DELAY_S_MAX`.
    """

    started_s: float = 0.0
    deaths_in_row: int = 0

    def on_start(self, now_s: float) -> None:
        """Note that the child was started."""
        self.started_s = now_s

    def on_death(self, now_s: float) -> float:
        """Return the delay before the next start; 0.0 means at once."""
        if now_s - self.started_s > DEATH_WINDOW_S:
            self.deaths_in_row = 0
        self.deaths_in_row += 1
        if self.deaths_in_row == 1:
            return 0.0
        # Limit the exponent: 2.0 ** 1100 is an OverflowError, and a series may be long.
        return min(DELAY_S_MAX, DELAY_S_FIRST * 2.0 ** min(self.deaths_in_row - 2, 16))

    @property
    def is_failing(self) -> bool:
        """Whether the child is in a crash loop: it has died at least twice in a row."""
        return self.deaths_in_row > 1
