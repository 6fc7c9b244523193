"""An executor whose jobs run when a test says so."""

from collections import deque
from collections.abc import Callable


class ManualExecutor:
    """Keeps jobs until `run`; a crash before that loses them, as a power failure would."""

    def __init__(self) -> None:
        self._jobs: deque[Callable[[], None]] = deque()
        self._is_stopped = False

    def submit(self, job: Callable[[], None]) -> None:
        """Keep *job*."""
        if not self._is_stopped:
            self._jobs.append(job)

    def run(self, limit: int = 1_000_000) -> int:
        """Run up to *limit* kept jobs; returns how many ran."""
        count = 0
        while self._jobs and count < limit:
            self._jobs.popleft()()
            count += 1
        return count

    def processor_s(self) -> float:
        return 0.0

    def stop(self) -> None:
        """Run what is left, then drop later jobs."""
        self.run()
        self._is_stopped = True

    def crash(self) -> None:
        """Lose what is kept and drop later jobs."""
        self._jobs.clear()
        self._is_stopped = True
