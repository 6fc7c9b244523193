"""Puts one fault after another into a cluster, and restarts nodes that have ended."""

import contextlib
import random
import subprocess
import time
from collections import Counter
from collections.abc import Iterator, Sequence

from tests.chaos.faults import OF_NETWORK, SECOND, Kind
from tests.chaos.nodes import ChaosCluster

SECOND_SHARE = 0.35
"""This share of the network faults gets another fault on top."""


class FaultSchedule:
    """Takes all *kinds* in turn, in a random order, with one of the pauses *calm_s* after each.

    A node that ends without being told to is described in *ended_alone*.
    """

    def __init__(
        self, cluster: ChaosCluster, rng: random.Random, kinds: Sequence[Kind],
        calm_s: Sequence[float], ended_alone: list[str],
    ):  # fmt: skip
        self._cluster, self._rng, self._kinds, self._calm_s = cluster, rng, kinds, calm_s
        self._ended_alone = ended_alone
        self._second = [kind for kind in SECOND if cluster.has_seam or kind in kinds]
        self._queue: list[Kind] = []
        self._told: dict[int, str] = {}
        self._start_s = time.monotonic()
        self.counts: Counter[str] = Counter()

    def run(self, seconds: float) -> None:
        """Put in faults for *seconds*; the last one is over on return."""
        until_s = time.monotonic() + seconds
        while time.monotonic() < until_s:
            self.restart_ended()
            self._tell_stopped()
            if not self._kinds:
                time.sleep(0.5)
                continue
            if not self._queue:
                self._queue = self._rng.sample(self._kinds, len(self._kinds))
            kind = self._queue.pop()
            with self._fault(kind):
                wait_s = self._rng.uniform(*kind.hold_s)
                if kind in OF_NETWORK and self._rng.random() < SECOND_SHARE and self._second:
                    with self._fault(self._rng.choice(self._second), "on top: "):
                        time.sleep(wait_s / 2)
                    wait_s /= 2
                time.sleep(wait_s)
            time.sleep(self._rng.choice(self._calm_s))

    def now_s(self) -> float:
        """Return the time since the schedule was made."""
        return time.monotonic() - self._start_s

    def say(self, what: str) -> None:
        """Print *what* with the time."""
        print(f"{self.now_s():7.1f} s  {what}", flush=True)

    @contextlib.contextmanager
    def _fault(self, kind: Kind, how: str = "") -> Iterator[None]:
        """Have a fault, or go on without it when it can't be: a process that it wants to hit may
        be starting just now."""
        with contextlib.ExitStack() as stack:
            try:
                what = stack.enter_context(kind.fault(self._cluster, self._rng))
            except (AssertionError, ProcessLookupError) as error:
                self.say(f"{how}no {kind.name}: {str(error).partition(chr(10))[0]}")
            else:
                self.counts[kind.name] += 1
                self.say(f"{how}{what}")
            yield
            before = self._cluster.hits.total()
            try:
                stack.close()
            except (AssertionError, subprocess.TimeoutExpired) as error:
                self._ended_alone.append(f"after {kind.name}: {error}")
                self.say(f"after {kind.name}: {error}")
            if self._cluster.hits.total() > before:
                self.say("    (hit)")

    def _tell_stopped(self) -> None:
        """Say which node does not take part at the moment, and why by its log."""
        for n, process in self._cluster.processes.items():
            lines = process.err.since()
            stops = [line for line in lines[-200:] if "REPLICATION STOPPED" in line]
            if stops and stops[-1] != self._told.get(n):
                self._told[n] = stops[-1]
                self.say(f"node {n}: {stops[-1]}")

    def restart_ended(self) -> None:
        """Start every node that does not run."""
        for n in self._cluster.network.nodes:
            process = self._cluster.processes.get(n)
            if process is None or process.is_running():
                self._cluster.launch(n)
                continue
            tail = "\n    ".join(process.err.since()[-15:])
            self._ended_alone.append(f"node {n}: status {process.wait()}\n    {tail}")
            self.say(f"node {n} ended by itself")
            self._cluster.forget(n)
            self._cluster.launch(n)
