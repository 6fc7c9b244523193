"""Counts work, for tests of how a cost grows: the time it takes depends on the machine."""

import sys
import threading
from collections.abc import Callable
from types import FrameType
from typing import Any


def count_calls(work: Callable[[], object]) -> int:
    """Return how many functions *work* calls and how often it resumes a generator, in this thread
    and in those that it starts.  Each row that is read from the store takes at least one call."""
    count = 0

    def note(frame: FrameType, event: str, argument: Any) -> None:
        nonlocal count
        count += event in ("call", "c_call")

    threading.setprofile(note)
    sys.setprofile(note)
    try:
        work()
    finally:
        sys.setprofile(None)
        threading.setprofile(None)
    return count
