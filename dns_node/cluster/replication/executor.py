"""Serial executors. The journal and the store each have their own for disk I/O."""

import queue
import threading
import time
from collections import deque
from collections.abc import Callable
from typing import Protocol

from dns_node.system.world import World


class Executor(Protocol):
    """Runs jobs one after the other, in the order in which they were submitted."""

    def submit(self, job: Callable[[], None]) -> None:
        """Run *job* later (or now); a job catches its own errors."""
        ...

    def stop(self) -> None:
        """Run the jobs submitted so far, then end; later jobs are dropped."""
        ...

    def processor_s(self) -> float:
        """Return the processor time that the jobs have used in a thread of their own."""
        ...


class ThreadExecutor:
    """Runs the jobs in one thread, which calls *on_start* first."""

    def __init__(self, name: str, on_start: Callable[[], None] = lambda: None, *, world: World):
        self._on_start, self._clock = on_start, world.clock
        self._jobs: queue.SimpleQueue[Callable[[], None] | None] = world.new_queue()
        self._is_stopped = False
        self._thread = world.start_thread(name, self._run)
        assert self._thread.ident is not None
        self._clock_id = time.pthread_getcpuclockid(self._thread.ident)

    def submit(self, job: Callable[[], None]) -> None:
        """Run *job* in the thread."""
        if not self._is_stopped:
            self._jobs.put(job)

    def stop(self) -> None:
        """Finish the submitted jobs and join the thread.  Don't call it in that thread."""
        if self._is_stopped:
            return
        self._is_stopped = True
        self._jobs.put(None)
        if threading.current_thread() is not self._thread:
            self._thread.join()

    def processor_s(self) -> float:
        """Return the processor time of the thread, or 0 if it is unknown."""
        try:
            return self._clock.clock_gettime(self._clock_id)
        except OSError:  # The thread has ended, or a sandbox hides its clock.
            return 0.0

    def _run(self) -> None:
        self._on_start()
        while (job := self._jobs.get()) is not None:
            job()


class SynchronousExecutor:
    """Runs each job at once (a job submitted within a job runs after it)."""

    def __init__(self) -> None:
        self._jobs: deque[Callable[[], None]] = deque()
        self._is_running = False
        self._is_stopped = False

    def submit(self, job: Callable[[], None]) -> None:
        """Run *job* before returning."""
        if self._is_stopped:
            return
        self._jobs.append(job)
        if self._is_running:
            return
        self._is_running = True
        try:
            while self._jobs:
                self._jobs.popleft()()
        finally:
            self._is_running = False

    def processor_s(self) -> float:
        """Return 0, since there is no thread."""
        return 0.0

    def stop(self) -> None:
        """Drop later jobs."""
        self._is_stopped = True
