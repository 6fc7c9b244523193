"""Keeps signals pending while a supervisor has no handlers for them.

An exec resets all handlers, but preserves blocked and pending signals, also for process 1. This
module is imported before the signals are blocked, so it must load quickly.
"""

import os
import signal

STOPPING = (signal.SIGTERM, signal.SIGINT)
RELOADING = (signal.SIGHUP, signal.SIGUSR2)


def hold_during_start() -> None:
    """Block signals until the supervisor has set its handlers. A first start can still be stopped,
    because it may wait at a prompt."""
    signal.pthread_sigmask(signal.SIG_BLOCK, RELOADING)
    if "DNS_NODE_INHERITED" in os.environ:
        signal.pthread_sigmask(signal.SIG_BLOCK, STOPPING)


def hold_across_exec(wake: int) -> None:
    """Leave all further signals to the installed release, together with those that are still unread
    in the wakeup pipe *wake*."""
    held = {*STOPPING, *RELOADING}
    signal.pthread_sigmask(signal.SIG_BLOCK, held)
    for number in held.intersection(read_signals(wake)):
        signal.raise_signal(number)


def read_signals(wake: int) -> bytes:
    """Return the signal numbers in the non-blocking wakeup pipe *wake*."""
    try:
        return os.read(wake, 65536)
    except BlockingIOError:
        return b""
