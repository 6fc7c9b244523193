"""Measures the memory of all processes of a node, counting each page once (PSS).

Anonymous, shared and swapped pages count. Mapped files don't, because the kernel can drop them.
"""

import mmap
import os
import re
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path
from typing import Final, NamedTuple

from dns_node.system.world import Clock

FRESH_S: Final = 30.0
"""A process whose resident size has not changed is measured again only after this time."""

SLICE_S: Final = 0.04
"""Processor time after which one call uses earlier results for the remaining processes."""


class _Measurement(NamedTuple):
    at_s: float
    stamp: tuple[int, int]
    """The resident MiB of the process, and the number of processes that may share its pages."""
    octets: int


class MemoryUse:
    """Measures processes through *proc*. Results are cached, because the kernel visits every mapped
    page for a measurement, including those of a large store."""

    def __init__(self, proc: Path = Path("/proc"), *, clock: Clock):
        self._proc, self._clock = proc, clock
        self._known: dict[int, _Measurement] = {}

    def of_node(self, workers: Iterable[int]) -> int:
        """Return the octets that a node uses. Call this in its node process."""
        is_supervised = self._read(os.getppid(), "comm") == "dns-supervisor\n"
        return self.of_trees((os.getppid(),) if is_supervised else (os.getpid(), *workers))

    def of_trees(self, roots: Iterable[int]) -> int:
        """Return the octets that the processes *roots* and their descendants use."""
        pids = self._with_descendants(roots)
        now_s, end_s = self._clock.monotonic(), self._clock.thread_time() + SLICE_S
        known = self._known = {pid: each for pid, each in self._known.items() if pid in pids}
        for pid in sorted(pids, key=lambda pid: known[pid].at_s if pid in known else 0.0):
            stamp = self._resident_octets(pid)[0] >> 20, len(pids)
            if (old := known.get(pid)) is not None:
                is_fresh = old.stamp == stamp and now_s - old.at_s < FRESH_S
                if is_fresh or self._clock.thread_time() > end_s:
                    continue
            known[pid] = _Measurement(now_s, stamp, self._measure(pid))
        return sum(each.octets for each in known.values())

    def _measure(self, pid: int) -> int:
        if "Pss_Anon:" in (rollup := self._read(pid, "smaps_rollup")):  # Since Linux 5.3
            return _sum_octets("Pss_Anon|Pss_Shmem|SwapPss", rollup)
        if mappings := self._read(pid, "smaps"):
            return sum(map(_mapping_octets, re.split(r"\n(?=[0-9a-f]+-)", mappings)))
        resident, shared = self._resident_octets(pid)  # Readable even if it is not dumpable
        return resident - shared

    def _resident_octets(self, pid: int) -> tuple[int, int]:
        """Return the resident size, and the part of it that is files or shared memory."""
        resident, shared = self._read(pid, "statm").split()[1:3] or ("0", "0")
        return int(resident) * mmap.PAGESIZE, int(shared) * mmap.PAGESIZE

    def _with_descendants(self, roots: Iterable[int]) -> set[int]:
        lists_children = (self._proc / "thread-self/children").exists()  # A kernel option
        children = self._children if lists_children else self._children_by_parent().__getitem__
        found, waiting = set(), list(roots)
        while waiting:
            if (pid := waiting.pop()) not in found:
                found.add(pid)
                waiting += children(pid)
        return found

    def _children(self, pid: int) -> list[int]:
        try:
            threads = os.listdir(f"{self._proc}/{pid}/task")
        except OSError:
            return []
        lists = (self._read(pid, f"task/{thread}/children") for thread in threads)
        return list(map(int, " ".join(lists).split()))

    def _children_by_parent(self) -> dict[int, list[int]]:
        found = defaultdict(list)
        for pid in map(int, filter(str.isdigit, os.listdir(self._proc))):
            if fields := self._read(pid, "stat").rpartition(")")[2].split():
                found[int(fields[1])].append(pid)
        return found

    def _read(self, pid: int, name: str) -> str:
        try:
            with open(f"{self._proc}/{pid}/{name}", "rb") as file:
                return file.read().decode("latin-1")
        except OSError:
            return ""


def _mapping_octets(mapping: str) -> int:
    """Return the octets that count of one entry of smaps."""
    octets = _sum_octets("Pss", mapping)
    if not re.match(r".* /(memfd:|dev/zero)", mapping):
        octets = min(octets, _sum_octets("Anonymous", mapping))
    return octets + _sum_octets("SwapPss", mapping)


def _sum_octets(keys: str, text: str) -> int:
    return sum(map(int, re.findall(rf"\n(?:{keys}): +(\d+)", text))) << 10
