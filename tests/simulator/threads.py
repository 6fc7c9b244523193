"""The threads, locks and queues of the standard library, on a `Scheduler`."""

import queue
import threading
from collections import deque
from concurrent import futures
from functools import partial

from tests.simulator.scheduler import Scheduler


class Thread(threading.Thread):
    """A started thread."""

    def __init__(self, scheduler: Scheduler, name: str, work):
        super().__init__(target=scheduler.add_thread(self, work), name=name, daemon=True)
        self._scheduler = scheduler
        self.start()

    def join(self, timeout=None):
        self._scheduler.wait_until(lambda: not self.is_alive(), timeout)


class Event(threading.Event):
    """Like `threading.Event`."""

    def __init__(self, scheduler: Scheduler):
        super().__init__()
        self._scheduler = scheduler

    def wait(self, timeout=None):
        return self._scheduler.wait_until(self.is_set, timeout)


class Queue(queue.SimpleQueue):
    """Like `queue.SimpleQueue`."""

    def __init__(self, scheduler: Scheduler):
        self._scheduler = scheduler

    def get(self, block=True, timeout=None):
        self._scheduler.wait_until(self.qsize, timeout if block else 0)
        return self.get_nowait()


class Lock:
    """Like `threading.Lock`."""

    def __init__(self, scheduler: Scheduler):
        self._scheduler, self._lock = scheduler, threading.Lock()
        self.release, self.locked = self._lock.release, self._lock.locked

    def acquire(self, blocking=True, timeout=-1):
        if blocking:
            self._scheduler.wait_until(lambda: not self.locked(), None if timeout < 0 else timeout)
        return self._lock.acquire(blocking=False)

    __enter__ = acquire

    def __exit__(self, *_):
        self.release()


class Condition(threading.Condition):
    """Like `threading.Condition`, except that `notify` wakes all threads."""

    def __init__(self, scheduler: Scheduler):
        super().__init__()
        self._scheduler, self._notices = scheduler, 0

    def notify(self, n=1):
        self._notices += 1

    def wait(self, timeout=None):
        before = self._notices
        return self.wait_for(lambda: self._notices != before, timeout)

    def wait_for(self, predicate, timeout=None):
        self.release()
        try:
            return self._scheduler.wait_until(predicate, timeout)
        finally:
            self.acquire()


class Future(futures.Future):
    """Like `futures.Future`."""

    def __init__(self, scheduler: Scheduler):
        super().__init__()
        self._scheduler = scheduler

    def result(self, timeout=None):
        self._scheduler.wait_until(self.done, timeout)
        return super().result(0)

    def exception(self, timeout=None):
        self._scheduler.wait_until(self.done, timeout)
        return super().exception(0)


class Pool(futures.Executor):
    """Like `futures.ThreadPoolExecutor`. A thread ends when it finds no job."""

    def __init__(self, scheduler: Scheduler, name: str, threads_max: int):
        self._scheduler, self._name, self._threads_max = scheduler, name, threads_max
        self._jobs, self._threads = deque(), 0

    def submit(self, work, /, *arguments, **named):
        future = Future(self._scheduler)
        self._jobs.append((future, partial(work, *arguments, **named)))
        if self._threads < self._threads_max:
            self._threads += 1
            Thread(self._scheduler, self._name, self._work)
        return future

    def shutdown(self, wait=True, *, cancel_futures=False):
        for future, _ in self._jobs if cancel_futures else ():
            future.cancel()
        self._scheduler.wait_until(lambda: not self._threads, None if wait else 0)

    def _work(self):
        while self._jobs:
            future, work = self._jobs.popleft()
            if future.set_running_or_notify_cancel():
                try:
                    future.set_result(work())
                except Exception as error:
                    future.set_exception(error)
        self._threads -= 1
