"""Recognizes a lack of memory, and reports it to the supervisor.

A process reports by sending `REPORT` to its parent, which passes it on. Unlike a message, a signal
needs neither memory nor a channel, so the native module's allocator can send it too.
"""

import errno
import logging
import os
import signal
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from dns_node.config.cgroups import Cgroups

REPORT: Final = signal.SIGURG
"""A parent that does not expect this signal ignores it."""

SAMPLE_S: Final = 10.0

NODE_OOM_SCORE: Final = 250
HELPER_OOM_SCORE: Final = 750
_OOM_SCORE_MAX: Final = 1000
_CAUSES_MAX: Final = 8


def is_out_of_memory(error: object) -> bool:
    """Return whether *error* is a failed allocation, or an exception caused by one."""
    for _ in range(_CAUSES_MAX):
        if not isinstance(error, BaseException):
            break
        # LMDB has its own class of this name.
        if type(error).__name__ == "MemoryError" or getattr(error, "errno", 0) == errno.ENOMEM:
            return True
        error = error.__cause__ or error.__context__
    return False


def report(*_: object) -> None:
    """Tell the parent process that this process or one of its children lacked memory."""
    with suppress(OSError):
        os.kill(os.getppid(), REPORT)


def report_failed_allocations() -> None:
    """From now on, report each lack of memory that this process logs or does not catch, and pass on
    the reports of its children."""
    make_record = logging.getLogRecordFactory()

    def check(*errors: object) -> None:
        if any(map(is_out_of_memory, errors)):
            report()

    def make_checked_record(*arguments: Any, **named: Any) -> logging.LogRecord:
        record = make_record(*arguments, **named)
        if record.levelno >= logging.WARNING:
            check(sys.exception(), *(record.exc_info or ()), *(record.args or ()))
        return record

    def on_uncaught(*details: Any) -> None:
        check(*details)
        sys.__excepthook__(*details)

    def on_uncaught_in_thread(details: threading.ExceptHookArgs) -> None:
        check(details.exc_value)
        threading.__excepthook__(details)

    logging.setLogRecordFactory(make_checked_record)
    sys.excepthook, threading.excepthook = on_uncaught, on_uncaught_in_thread
    signal.signal(REPORT, report)


def raise_oom_score(points: int) -> None:
    """Have the kernel kill this process sooner than its parent. Each of the *points* weighs as much
    as a thousandth of the memory. Lowering the workers' score instead would need privileges."""
    file = Path("/proc/self/oom_score_adj")
    with suppress(OSError, ValueError):
        file.write_text(str(min(int(file.read_text()) + points, _OOM_SCORE_MAX)))


class OomKills:
    """Tells the kernel's kills for lack of memory from other uses of SIGKILL, by the kernel's
    *count* of its kills."""

    def __init__(self, count: Callable[[], int] | None = None):
        self._count = count or Cgroups().oom_kills
        self._explained = self._sampled = self._count()
        self._sampled_s = 0.0

    def forget_old(self, now_s: float) -> None:
        """Attribute old kills to other programs. Call this regularly. Recent kills are kept,
        because their victims may still be exiting."""
        if now_s - self._sampled_s >= SAMPLE_S:
            self._explained = max(self._explained, self._sampled)
            self._sampled, self._sampled_s = self._count(), now_s

    def claim(self, returncode: int) -> bool:
        """Return whether a lack of memory explains a child's *returncode*. Each of the kernel's
        kills explains only one death."""
        if returncode != -signal.SIGKILL or self._count() <= self._explained:
            return False
        self._explained += 1
        return True
