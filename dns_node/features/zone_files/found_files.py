"""Finds the zone files for a load, and determines which are unchanged and already loaded."""

import os
from collections import deque
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from heapq import merge
from itertools import batched, islice
from operator import attrgetter
from typing import Final

import msgspec

from dns_node.config.nodes import ZoneFile
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.printable import first_few, printable
from dns_node.features.zone_files.load_run import LoadRun
from dns_node.features.zone_files.readings import FileReadings, Stamp, origins_text
from dns_node.store.reader import LmdbReader
from dns_node.system.file_patterns import FileSearch, Omission, is_copy, is_pattern
from dns_node.system.systemd_service import describe_file_error
from dns_node.system.world import Clock

SORTED_AT_ONCE: Final = 10_000

LARGE_OCTETS: Final = 1 << 20
"""Files above this size are read last, in order of increasing size."""

SETTLED_NS: Final = 2_000_000_000
"""The coarsest timestamp resolution of a file system. Two writes within this interval may get the
same timestamp."""

ROWS_AT_ONCE: Final = 50_000
"""Number of rows scanned per call of `note_loaded`, which takes about a tenth of a second."""
_SKIPPED_SHOWN_MAX: Final = 10

Status = tuple[int, int, int, int] | None
"""A file's inode, size, mtime and ctime, or None if `stat` fails."""


class WaitingFile(msgspec.Struct, gc=False):
    """A file queued for reading, once for each of its *origins*. *timeout* multiplies the time that
    reading may take before the file is postponed in favor of others; it grows with each
    postponement."""

    path: str
    origins: tuple[str | None, ...]
    size_octets: int = 0
    stamp: Stamp = None
    timeout: int = 1

    @property
    def is_quick(self) -> bool:
        """Whether the file is small and has never been postponed as slow."""
        return self.size_octets <= LARGE_OCTETS and self.timeout == 1


@dataclass(slots=True)
class FoundFiles:
    """The files *waiting* to be read, and those *unchanged* since they were last read.

    *unchanged* maps a path to its warnings once the store is confirmed to hold the file's contents,
    and to None until then.
    """

    waiting: deque[WaitingFile] = field(default_factory=deque)
    unchanged: dict[str, tuple[Problem, ...] | None] = field(default_factory=dict)

    def give_up(self, readings: FileReadings, load: LoadRun) -> None:
        """Queue for reading each unchanged file whose contents were not found in the store."""
        left = sorted([path for path, warnings in self.unchanged.items() if warnings is None])
        if not left:
            return
        for path in left:
            del self.unchanged[path]
            reading = readings.get(path)
            if reading is None or reading.stamp is None:
                continue  # Another load found that the file was gone.
            size_octets = reading.stamp[2]
            self.waiting.append(WaitingFile(path, load.origins(path), size_octets, reading.stamp))
        self.waiting = _with_large_last(self.waiting)


def find_files(
    files: Sequence[ZoneFile], load: LoadRun, clock: Clock, readings: FileReadings | None = None
) -> FoundFiles:
    """Expand *files* to distinct absolute paths, with large files last.

    The files that the client has sent are included. A name that matches no file, and the paths that
    a pattern leaves out, are reported in *load*. A file counts as unchanged if *readings* has an
    entry with the same metadata.
    """
    found = FoundFiles()
    seen: set[str] = set()
    for file in files:
        waiting: list[WaitingFile] = []
        is_there, search = False, FileSearch(describe_file_error)
        for path, status in _expand(os.path.abspath(file.file), search, load, len(files) == 1):
            is_there = True
            if path in seen or path in found.unchanged:
                continue
            origins = load.origins(path, file.origin)
            stamp = None if status is None else (origins_text(origins), *status)
            if path in load.sent.sizes:
                seen.add(path)
                waiting.append(WaitingFile(path, origins, load.sent.sizes[path]))
            elif stamp and readings is not None and readings.is_of(path, stamp):
                found.unchanged[path] = None
            else:
                seen.add(path)
                waiting.append(_waiting_file(path, origins, stamp, clock))
        omitted = _omitted_by_both(search, load) if is_pattern(file.file) else {}
        _report_omissions(omitted, load)
        if not is_there and not any(each.kind == "unreadable" for each in omitted.values()):
            hint = "" if load.is_asked else "Correct zone_files, or create it."
            load.findings.add_problems(file.file, Problem(file.file, "no such file.", hint))
        found.waiting += _in_order(waiting)
    found.waiting = _with_large_last(found.waiting)
    return found


def _omitted_by_both(search: FileSearch, load: LoadRun) -> dict[str, Omission]:
    """Return the paths that neither the node's *search* nor the client's has covered."""
    own = {path: why for path, why in search.omitted.items() if path not in load.sent.searched}
    return {**own, **load.sent.omitted}


def _report_omissions(omitted: Mapping[str, Omission], load: LoadRun) -> None:
    findings, skipped = load.findings, []
    for path, omission in sorted(omitted.items()):
        shown = printable(path)
        match omission.kind:
            case "unreadable":
                what = f"cannot search it for zone files: {omission.reason}."
                findings.add_problems(path, Problem(shown, what))
                load.read[path] = ()  # The file of a zone may have moved there: withdraw nothing.
            case "dangling":
                findings.warnings.append(Problem(shown, "the target of this link does not exist."))
            case "skipped":
                skipped.append(shown)
    # Editors keep backup copies beside followed files, which is no news at each reload.
    if skipped and load.is_asked:
        listed = first_few(skipped, _SKIPPED_SHOWN_MAX)
        what = f"patterns skip hidden files and backup copies: {listed}."
        findings.warnings.append(Problem("", what, "To load such a file, write its whole name."))


def note_loaded(
    snapshot: LmdbReader,
    node: str,
    unchanged: dict[str, tuple[Problem, ...] | None],
    readings: FileReadings,
    load: LoadRun,
    start: bytes = b"",
) -> bytes:
    """Mark the *unchanged* files that are already loaded, by storing their warnings in that dict.

    A file qualifies if it has a single zone that *node* imported with the digest in *readings*.
    Scans table `files` from the key *start*, and returns the key to continue from, or b'' at the
    end. One scan is much faster than a lookup per file.
    """
    last, gone = b"", snapshot.gone_zones()
    for key, row in islice(snapshot.imported_files(start), ROWS_AT_ONCE):
        last = key
        if row.node != node or row.path not in unchanged:
            continue
        reading = readings.get(row.path)
        if reading is None or len(reading.zones) != 1:
            continue
        origin, digest = reading.zones[0]
        if origin != row.origin:
            load.read[row.path] = (origin,)  # The file's other zone may have to be withdrawn.
        if (origin, digest) != (row.origin, row.digest):
            continue
        if row.origin not in gone and (row.is_listed or not load.listing.covers(row.path)):
            unchanged[row.path] = reading.warnings
    return last and last + b"\0"


def _with_large_last(files: Collection[WaitingFile]) -> deque[WaitingFile]:
    """Return *files* with the large ones moved to the end, in order of size."""
    large = [file for file in files if file.size_octets > LARGE_OCTETS]
    small = (file for file in files if file.size_octets <= LARGE_OCTETS)
    return deque((*small, *sorted(large, key=attrgetter("size_octets"))))


def _waiting_file(
    path: str, origins: tuple[str | None, ...], stamp: Stamp, clock: Clock
) -> WaitingFile:
    """Return the `WaitingFile` for *path*. Its *stamp*, the metadata used to detect changes, is
    omitted if the file was modified too recently for its timestamps to be reliable."""
    if stamp is None:
        return WaitingFile(path, origins)
    is_settled = 0 <= stamp[4] < clock.time_ns() - SETTLED_NS
    return WaitingFile(path, origins, stamp[2], stamp if is_settled else None)


def _expand(
    name: str, search: FileSearch, load: LoadRun, is_only: bool
) -> Iterator[tuple[str, Status]]:
    """Yield the path and `Status` of each file that matches the absolute path or pattern *name*,
    here or at the client. Paths may repeat. *is_only*: the load has no other name."""
    sent = load.sent.sizes
    if name in sent:
        yield name, None
    elif load.sent.is_exclusive:
        yield from ((path, None) for path in sent if is_only or fnmatchcase(path, name))
    elif is_pattern(name) and not (load.is_asked and os.path.lexists(name)):
        yield from search.expand(name, _scan_directory)
        yield from ((path, None) for path in sent if not is_copy(path))
        if search.omitted:  # The node may be able to open files in a folder that it can't list.
            yield from ((path, _stat(path)) for path in load.sent.readable)
    elif sent and is_only and not os.access(name, os.R_OK):
        yield from ((path, None) for path in sent)  # The path differs from *name* after a ~.
    else:
        yield name, _stat(name)


def _scan_directory(folder: str, pattern: str) -> Iterator[tuple[str, Status]]:
    """Yield the name and `Status` of the files in *folder* that match *pattern*, and possibly of
    others. Raises OSError if the folder can't be read."""
    with os.scandir(folder) as entries:
        for entry in entries:
            yield entry.name, _stat(entry)


def _stat(file: str | os.DirEntry[str]) -> Status:
    try:
        found = os.stat(file) if isinstance(file, str) else file.stat()
    except OSError:
        return None
    return found.st_ino, found.st_size, found.st_mtime_ns, found.st_ctime_ns


def _in_order(files: list[WaitingFile]) -> Iterator[WaitingFile]:
    """Yield *files* sorted by path. Sorts in chunks so as not to hold the GIL for long."""
    by_path = attrgetter("path")
    some = batched(files, SORTED_AT_ONCE)
    return merge(*(sorted(part, key=by_path) for part in some), key=by_path)
