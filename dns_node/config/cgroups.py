"""Reads the limits and counters of this process's control groups, in versions 1 and 2."""

import math
import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path


class Cgroups:
    """The control groups of this process, as shown by ``proc`` and ``sys`` below *root*. A file
    that is missing or malformed sets no limit."""

    def __init__(self, root: Path = Path("/")):
        self._root = root
        self._memory = list(dict.fromkeys(self._directories("memory")))

    def processors(self) -> float:
        """Return the smallest quota of processor time, in cores; infinite if there is none."""
        quotas = []
        for directory in set(self._directories("cpu")):
            with suppress(ValueError, ZeroDivisionError):
                files = ("cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us")
                quota_us, period_us = " ".join(_read(directory / name) for name in files).split()
                quotas.append(int(quota_us) / int(period_us))
        return min((quota for quota in quotas if quota > 0), default=math.inf)

    def memory_octets(self) -> int:
        """Return the smallest memory limit, or the machine's memory if that is less."""
        physical_kib = _read_number(self._root / "proc/meminfo", "MemTotal:") or 0
        limits = [physical_kib << 10 or os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGESIZE")]
        for directory in self._memory:
            for name in ("memory.max", "memory.high", "memory.limit_in_bytes"):
                with suppress(ValueError):
                    limits.append(int(_read(directory / name)))
            # Version 1 also shows the limit of ancestors that are hidden from a container.
            if inherited := _read_number(directory / "memory.stat", "hierarchical_memory_limit"):
                limits.append(inherited)
        return min(limits)

    def oom_kills(self) -> int:
        """Return how many processes the kernel has killed for lack of memory in the nearest group
        that counts them, or else on the whole machine."""
        names = ("memory.events", "memory.oom_control")
        files = [directory / name for directory in self._memory for name in names]
        counts = (_read_number(file, "oom_kill") for file in (*files, self._root / "proc/vmstat"))
        return next((count for count in counts if count is not None), 0)

    def _directories(self, controller: str) -> Iterator[Path]:
        """Yield the possible directories of this process's group, each before its ancestors."""
        for line in _read(self._root / "proc/self/cgroup").splitlines():
            controllers, _, path = line.partition(":")[2].partition(":")
            if controllers and controller not in controllers.split(","):
                continue
            for top, mount_point in self._mounts(controller if controllers else ""):
                group = Path(path).relative_to(top) if Path(path).is_relative_to(top) else Path()
                for each in (group, *group.parents):
                    yield self._root / mount_point.lstrip("/") / each

    def _mounts(self, controller: str) -> Iterator[tuple[str, str]]:
        """Yield the topmost group and the mount point of each mount of *controller*, which is ''
        for version 2. The usual place comes last, because sandboxes may not list it."""
        for line in _read(self._root / "proc/self/mountinfo").splitlines():
            mount, _, file_system = line.partition(" - ")
            match file_system.split():
                case ["cgroup", _, options] if controller in options.split(","):
                    yield mount.split()[3], mount.split()[4]
                case ["cgroup2", *_] if not controller:
                    yield mount.split()[3], mount.split()[4]
        yield "/", f"/sys/fs/cgroup/{controller}"


def _read(file: Path) -> str:
    try:
        return os.fsdecode(file.read_bytes())
    except OSError:
        return ""


def _read_number(file: Path, key: str) -> int | None:
    """Return the number after the word *key* in *file*, or None."""
    words = _read(file).split()
    try:
        return int(words[words.index(key) + 1])
    except ValueError, IndexError:
        return None
