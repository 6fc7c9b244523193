"""When the periodic duties of the node process take their turns."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from dns_node.cluster.replication.pulse import Pulse, until_next

BUSY_S: Final = 0.05
APART_S: Final = 0.045
"""While the node is busy, the turns are spread: together they would hold up a request."""
AWAKE_S: Final = 3.0
SPARE_S: Final = 10.0
"""At rest, a duty without work still looks this often."""


@dataclass(slots=True)
class _Duty:
    step: Callable[[], object]
    interval_s: float
    has_work: Callable[[], object]
    last_s: float = 0.0


class Rota:
    """Runs duties by *clock*.  Stir its `pulse` whenever something has changed that they follow;
    `AWAKE_S` later it rests, and does all that is due in one wake-up."""

    def __init__(self, clock: Any):
        self._clock = clock
        self._duties: list[_Duty] = []
        self._working: list[_Duty] = []
        self._spare_s = 0.0
        self.pulse = Pulse(clock, self._take_turns, self._find_rest_s, BUSY_S, AWAKE_S)

    def add(
        self,
        step: Callable[[], object],
        interval_s: float,
        has_work: Callable[[], object] = lambda: True,
    ) -> None:
        """Call *step* every *interval_s*; at rest, only while it *has_work()* without a change."""
        self._duties.append(_Duty(step, interval_s, has_work))

    def start(self) -> None:
        """Run all duties now, and from now on."""
        self.pulse.start()
        for duty in self._duties:
            duty.last_s = self._clock.seconds()
            duty.step()

    def _find_rest_s(self, now_s: float) -> float:
        self._working = [duty for duty in self._duties if duty.has_work()]
        intervals_s = {SPARE_S, *(duty.interval_s for duty in self._working)}
        return min(until_next(now_s, interval_s) for interval_s in intervals_s)

    def _take_turns(self) -> None:
        now_s = self._clock.seconds()
        duties, apart_s = self._duties, APART_S
        if self.pulse.is_resting:
            apart_s = 0.0
            if now_s // SPARE_S == self._spare_s // SPARE_S:
                duties = self._working
            self._spare_s = now_s
        for number, duty in enumerate(duties):
            shift_s = number * apart_s
            if (now_s + shift_s) // duty.interval_s != (duty.last_s + shift_s) // duty.interval_s:
                duty.last_s = now_s
                duty.step()
