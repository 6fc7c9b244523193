"""A node's part of the cluster's query log: a directory of files that are limited by size and age.

The workers append to the file ``current``. When it is full or old enough, it is renamed to the next
higher number. The limits are kept by deleting whole files, the oldest first.
"""

import contextlib
import fcntl
import os
import shutil
from datetime import datetime
from pathlib import Path
from typing import Final

from dns_node.query_log.lines import QueryLog
from dns_node.query_log.query_search import first_time

DIRECTORY: Final = "queries"
"""The name of the directory within the data directory."""
PARTS: Final = 24
"""One file takes at most this fraction of the limits, which is how much is deleted at a time."""

SCRATCH: Final = "redacted"
"""The name of a file while it is being written to replace another."""

_CURRENT: Final = "current"


class KeptLog(QueryLog):
    """Writes to *directory*, whose files take at most *size_octets_max* together (0: no limit)."""

    def __init__(self, directory: Path, node: str, worker: int, size_octets_max: int):
        super().__init__(str(directory / _CURRENT), node, worker)
        self._directory, self._size_octets_max = directory, size_octets_max
        self._file_octets_max = size_octets_max // PARTS

    def _open(self) -> None:
        try:
            super()._open()
        except FileNotFoundError:
            self._directory.mkdir(0o700, exist_ok=True)
            super()._open()

    def _retire(self) -> None:
        _rename_current(self._directory)
        _limit_size(self._directory, self._size_octets_max)


def list_files(directory: Path) -> list[Path]:
    """Return the paths of the log's files, newest first. They may not all exist."""
    numbers = _numbers(directory)
    # The current file may get the next number before the caller opens it.
    numbers.append(max(numbers, default=0) + 1)
    return [directory / _CURRENT, *(directory / str(number) for number in reversed(numbers))]


def enforce_limits(
    directory: Path, now_s: float, age_s_max: float, size_octets_max: int, free_octets_min: int = 0
) -> None:
    """Delete the files that have a query older than *age_s_max*. Then delete the oldest files until
    the log fits in *size_octets_max* (0: no limit) and its disk has *free_octets_min* left. Raises
    OSError."""
    current = directory / _CURRENT
    with contextlib.suppress(FileNotFoundError), current.open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)  # A worker holds this lock while it renames the file.
        status = os.fstat(file.fileno())
        is_due = (
            abs(_age_s(current, now_s)) > age_s_max / PARTS
            or 0 < size_octets_max // PARTS <= status.st_size
            or shutil.disk_usage(directory).free < free_octets_min
        )
        if is_due and status.st_size and os.path.samestat(current.stat(), status):
            _rename_current(directory)
    _limit_size(directory, size_octets_max)
    for path, age_s in reversed(_ages_s(directory, now_s).items()):
        with contextlib.suppress(FileNotFoundError):
            is_short = shutil.disk_usage(directory).free < free_octets_min
            if is_short or age_s > age_s_max:
                path.unlink()


def delete_log(directory: Path) -> None:
    """Delete all files of the log. Raises OSError."""
    for path in (directory / SCRATCH, *list_files(directory)):
        path.unlink(missing_ok=True)


def _ages_s(directory: Path, now_s: float) -> dict[Path, float]:
    """Return the age of each numbered file, newest first. A file that is dated after *now_s* was
    written under another clock, and gets the age of its successor."""
    ages_s, successor_age_s = {}, 0.0
    for path in list_files(directory)[1:]:
        with contextlib.suppress(FileNotFoundError):
            age_s = _age_s(path, now_s)
            ages_s[path] = successor_age_s if age_s < 0 else age_s
            successor_age_s = ages_s[path]
    return ages_s


def _age_s(path: Path, now_s: float) -> float:
    """Return the age of the first query in a file, or that of the file if it has none."""
    with contextlib.suppress(ValueError):
        return now_s - datetime.fromisoformat(first_time(path) or "").timestamp()
    return now_s - path.stat().st_mtime


def _numbers(directory: Path) -> list[int]:
    try:
        return sorted(int(name) for name in os.listdir(directory) if name.isdecimal())
    except FileNotFoundError:
        return []


def _rename_current(directory: Path) -> None:
    current, successor, *_ = list_files(directory)
    current.replace(successor)


def _limit_size(directory: Path, size_octets_max: int) -> None:
    if not size_octets_max:
        return
    room_octets = size_octets_max - size_octets_max // PARTS  # The rest is for the current file.
    for path in list_files(directory)[1:]:
        with contextlib.suppress(FileNotFoundError):
            room_octets -= path.stat().st_size
            if room_octets < 0:
                path.unlink()
