"""Clients that make small changes, and time them."""

import contextlib
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, field

from scripts.benchmarks.far.clusters import FAILURES, Cluster

RETRY_S = 0.1


@dataclass
class Outcomes:
    """The durations of the changes that were acknowledged, and of those that failed."""

    acknowledged_s: list[float] = field(default_factory=list)
    failed_s: list[float] = field(default_factory=list)


@contextlib.contextmanager
def writing(cluster: Cluster, node: str, count: int, pause_s: float = 0.0) -> Iterator[Outcomes]:
    """Run *count* clients at *node*, each with one change in flight; wait for the last replies."""
    outcomes = Outcomes()
    is_over = threading.Event()

    def write() -> None:
        while not is_over.is_set():
            began_s = time.perf_counter()
            try:
                with cluster.client(node) as change:
                    while not is_over.wait(pause_s):
                        began_s = time.perf_counter()
                        change()
                        outcomes.acknowledged_s.append(time.perf_counter() - began_s)
            except FAILURES:
                outcomes.failed_s.append(time.perf_counter() - began_s)
                is_over.wait(RETRY_S)

    threads = [threading.Thread(target=write, daemon=True) for _ in range(count)]
    for thread in threads:
        thread.start()
    try:
        yield outcomes
    finally:
        is_over.set()
        for thread in threads:
            thread.join()


def time_first_change(cluster: Cluster, node: str, timeout_s: float) -> float | None:
    """Return the seconds until *node* acknowledges a change, or None after *timeout_s*.

    A new attempt starts every `RETRY_S`, even if earlier attempts still wait. A single client would
    measure the timeout of the request that was sent to a dead leader.
    """
    is_acknowledged = threading.Event()

    def attempt() -> None:
        with contextlib.suppress(*FAILURES), cluster.client(node) as change:
            change()
            is_acknowledged.set()

    began_s = time.perf_counter()
    while time.perf_counter() < began_s + timeout_s:
        threading.Thread(target=attempt, daemon=True).start()
        if is_acknowledged.wait(RETRY_S):
            return time.perf_counter() - began_s
    return None
