"""Measures the threads of a node from inside, without any help from the node's code.

`places.Probe` copies this file to a folder on the PYTHONPATH as ``sitecustomize.py``, so that every
process of the node runs it first. Each thread keeps its counters in a mapped file in that folder.
Counting calls makes a node several times slower, so it happens only if the file `COUNTING` exists.
"""

import mmap
import os
import sys
import threading
import time
from types import FrameType
from typing import Any

COUNTING = "counting"
SLOTS = CALLS, DECIDING_CALLS, DECIDING_NS = range(3)

_FOLDER = os.path.dirname(__file__)
_maps: list[mmap.mmap] = []
"""These stay open. A fork closes its descriptors, so their numbers may belong to other files."""


def _begin_thread(*_: object) -> None:
    with open(os.path.join(_FOLDER, str(threading.get_native_id())), "w+b") as file:
        file.truncate(8 * len(SLOTS))
        _maps.append(shared := mmap.mmap(file.fileno(), 0))
    counters = memoryview(shared).cast("Q")

    def count(frame: FrameType, event: str, argument: object) -> None:
        if event in {"call", "c_call"}:
            counters[CALLS] += 1

    if threading.current_thread().name == "store":
        _measure_deciding(counters)
    sys.setprofile(count if os.path.exists(os.path.join(_FOLDER, COUNTING)) else None)


def _measure_deciding(counters: memoryview) -> None:
    machine = sys.modules["dns_node.cluster.replication.store_machine"].StoreMachine
    decide = machine.run_and_roll_back

    def measured(*arguments: Any, **named: Any) -> Any:
        calls, began_ns = counters[CALLS], time.thread_time_ns()
        try:
            return decide(*arguments, **named)
        finally:
            counters[DECIDING_CALLS] += counters[CALLS] - calls
            counters[DECIDING_NS] += time.thread_time_ns() - began_ns

    machine.run_and_roll_back = measured


if __name__ == "sitecustomize":
    threading.setprofile(_begin_thread)
    os.register_at_fork(after_in_child=_begin_thread)
    _begin_thread()
