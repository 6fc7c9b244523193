"""Splits the processor time and the Python calls of nodes by the place where they arise."""

import contextlib
import shutil
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

from scripts.benchmarks import machine
from scripts.benchmarks.updates import probe

PLACES = WORKERS, REACTOR, DECIDING, APPLYING, REST = (
    "worker, exchange",
    "reactor",
    "store: deciding",
    "store: applying",
    "rest",
)


class Probe:
    """Measures the nodes that have *folder* on their PYTHONPATH."""

    def __init__(self, folder: Path, *, is_counting: bool):
        self.folder = folder
        self._places: dict[Path, str] = {}
        self._thread_ns: Counter[Path] = Counter()
        """The processor time of each thread that was seen, also after it has ended."""
        folder.mkdir(parents=True)
        shutil.copy(probe.__file__, folder / "sitecustomize.py")
        if is_counting:
            (folder / probe.COUNTING).touch()

    def spent_ns(self, supervisors: list[int]) -> Counter[str]:
        """Return the processor time so far of *supervisors* and their descendants, by place."""
        spent: Counter[str] = Counter()
        for place, thread, counters in self._threads(supervisors):
            with contextlib.suppress(OSError):
                self._thread_ns[thread] = int((thread / "schedstat").read_text().split()[0])
            spent[place] += self._thread_ns[thread] - counters[probe.DECIDING_NS]
            spent[DECIDING] += counters[probe.DECIDING_NS]
        spent[REST] += round(machine.spent_s(supervisors) * 1e9) - spent.total()
        return spent

    def calls(self, supervisors: list[int]) -> Counter[str]:
        """Return the calls so far of *supervisors* and their descendants, by place."""
        calls: Counter[str] = Counter()
        for place, _, counters in self._threads(supervisors):
            calls[place] += counters[probe.CALLS] - counters[probe.DECIDING_CALLS]
            calls[DECIDING] += counters[probe.DECIDING_CALLS]
        return calls

    def _threads(self, supervisors: list[int]) -> Iterator[tuple[str, Path, Sequence[int]]]:
        """Yield the place, the folder in /proc and the counters of each thread that runs Python."""
        for process in (each for root in supervisors for each in machine.family(root)):
            for thread in Path(f"/proc/{process}/task").glob("*"):
                self._places[thread] = _place_of(process, int(thread.name))
        for thread, place in self._places.items():
            path = self.folder / thread.name
            if path.exists() and (octets := path.read_bytes()):
                yield place, thread, memoryview(octets).cast("Q")


def _place_of(process: int, thread: int) -> str:
    title = machine.title(process)
    if title.startswith(("dns-worker", "dns-exchange")):
        return WORKERS
    if title == "dns-node" and thread == process:
        return REACTOR
    return APPLYING if machine.title(thread) == "dns-store" else REST
