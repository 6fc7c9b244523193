"""The thread of a journal or a store, on a disk whose flushes take simulated time."""

import threading
from collections.abc import Callable
from contextlib import suppress

from tests.cluster.replication.manual_executor import ManualExecutor
from tests.simulation.memory_lmdb import Crashed


class _Job(threading.Thread):
    """A job that pauses at each flush. It runs only within `resume`, so seeds stay repeatable."""

    def __init__(self, work: Callable[[], object]):
        super().__init__(daemon=True)
        self._work = work
        self._resumed, self._paused = threading.Semaphore(0), threading.Semaphore(0)
        self._error: BaseException | None = None
        self.is_done = self.is_killed = False

    def run(self):
        try:
            self._work()
        except BaseException as error:
            self._error = error
        self.is_done = True
        self._paused.release()

    def resume(self):
        """Run up to the next flush, or to the end."""
        if self.ident is None:
            self.start()
        else:
            self._resumed.release()
        self._paused.acquire()
        if self._error is not None:
            raise self._error

    def pause(self):
        if not self.is_killed:
            self._paused.release()
            self._resumed.acquire()
        if self.is_killed:
            raise Crashed("within a flush")

    def kill(self):
        if not self.is_done:
            self.is_killed = True
            with suppress(Crashed):
                self.resume()


def wait_for_flush():
    """Pause the calling job if its disk is slow."""
    if isinstance(job := threading.current_thread(), _Job):
        job.pause()


def kill_paused_jobs():
    """End the threads that a simulation has left behind."""
    for job in threading.enumerate():
        if isinstance(job, _Job):
            job.kill()


class DiskThread(ManualExecutor):
    """The executor *name*, which is ``journal`` or ``store``."""

    def __init__(self, name: str):
        super().__init__()
        self.name = name
        self._job: _Job | None = None
        self._flush_began_s = 0.0

    def advance(self, now_s: float, flush_s: float, limit: int = 1_000_000):
        """Take up to *limit* steps, on a disk that needs *flush_s* for each flush."""
        for _ in range(limit):
            if self._job is not None and not self._job.is_done:
                if now_s < self._flush_began_s + flush_s:
                    return
                self._flush_began_s = now_s
                self._job.resume()
            elif not self._jobs:
                return
            elif flush_s:
                self._job, self._flush_began_s = _Job(self._jobs.popleft()), now_s
                self._job.resume()
            else:
                self.run(1)

    def stop(self):
        while self._job is not None and not self._job.is_done:
            self._job.resume()
        super().stop()

    def crash(self):
        super().crash()
        if self._job is not None:
            self._job.kill()
