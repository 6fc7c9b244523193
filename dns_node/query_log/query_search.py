"""Searches the files of the query log from the newest line to the oldest, a bounded part at a
time."""

import contextlib
import os
import stat
import zlib
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Annotated, Final

import msgspec

from dns_node.query_log.ignored_queries import Ignored
from dns_node.query_log.logged_answer import until_ignored
from dns_node.query_log.query_filter import LoggedQuery, QueryFilter
from dns_node.system.world import Clock

QUERIES_MAX: Final = 200
READ_OCTETS_MAX: Final = 16 << 20
"""Maximum number of octets that one search reads, about 40,000 lines."""
SEARCH_S: Final = 1.0
"""A search also ends after this time, because the node that asked for it does not wait long."""
FOUND_OCTETS_MAX: Final = 700_000
"""Maximum size of the matching lines, so that a result fits in one message between nodes."""
BLOCK_OCTETS: Final = 64 << 10
LINE_OCTETS_MAX: Final = 4096
DISORDER: Final = timedelta(seconds=10)
"""Maximum time by which log lines are assumed to be out of order, since workers write in
batches."""

_decode = msgspec.json.Decoder(LoggedQuery).decode

Position = Annotated[str, msgspec.Meta(pattern=r"\A[0-9]{1,10}-[0-9]{1,18}\Z")]
"""A place in the log: the mark of a file, and an offset in it."""


class NoFile(Exception):
    """The log goes to something that can't be read back, such as a pipe."""


class Search(msgspec.Struct, frozen=True):
    """A search for the queries of *node* that match *wanted*, between *since* and *until*. To
    continue an earlier search, set *after* to a position from its result. It ends after *limit*
    matches."""

    node: str
    wanted: QueryFilter
    since: datetime | None = None
    until: datetime | None = None
    after: Position | None = None
    limit: int = QUERIES_MAX


class Found(msgspec.Struct):
    """A search result: the matching *queries*, the last line first, and the time of the *oldest*
    line in the log. A search that continues at one of the *positions* begins with the query at the
    same index. If the search stopped early, *reached* is the time it got to, and *next* is the
    position for continuing."""

    queries: list[LoggedQuery]
    oldest: str | None
    reached: str | None = None
    next: Position | None = None
    positions: list[Position] = []


class _File:
    """A log file, with its size at the time of opening. *mark* is a checksum of its first line,
    which identifies the file across renames."""

    def __init__(self, descriptor: int):
        self._descriptor = descriptor
        self.size_octets = os.fstat(descriptor).st_size
        self.mark = str(zlib.crc32(os.pread(descriptor, LINE_OCTETS_MAX, 0).partition(b"\n")[0]))

    def time_at(self, offset: int) -> str | None:
        """Return the timestamp of the first complete line at or after *offset*, or None if no valid
        line follows within twice the maximum line size."""
        lines = os.pread(self._descriptor, 2 * LINE_OCTETS_MAX, offset).split(b"\n")
        return next((query.time for query in map(_parse, lines) if query), None)

    def find_end(self, time: str) -> int:
        """Return an offset after which all lines are later than *time*."""
        if (self.time_at(0) or "") > time:
            return 0
        low, high = 0, self.size_octets
        while high - low > LINE_OCTETS_MAX:
            middle = (low + high) // 2
            low, high = (low, middle) if (self.time_at(middle) or "") > time else (middle, high)
        return min(self.size_octets, high + LINE_OCTETS_MAX)

    def lines_before(self, end: int) -> Iterator[tuple[int, bytes]]:
        """Yield the lines before the offset *end* with their offsets, the last one first."""
        while end > 0:
            start = max(0, end - BLOCK_OCTETS)
            lines = os.pread(self._descriptor, end - start, start).splitlines(keepends=True)
            if not lines:
                return  # The file was truncated.
            # The first line may have begun in the block before.
            for line in reversed(lines[1:] if start and len(lines) > 1 else lines):
                end -= len(line)
                yield end, line


def first_time(path: Path) -> str | None:
    """Return the time of the first query in the file at *path*, if any. Raises OSError."""
    with path.open("rb") as file:
        return _File(file.fileno()).time_at(0)


def search_log(
    paths: Iterable[str | Path],
    search: Search,
    ignored: Ignored | None = None,
    *,
    clock: Clock,
) -> Found:
    """Run *search* on the log whose files are at *paths*, newest first. Invalid lines and *ignored*
    queries are skipped. Blocks; raises NoFile or OSError."""
    deadline_s = clock.monotonic() + SEARCH_S
    with contextlib.ExitStack() as stack:
        files = _open_all(paths, stack)
        found = Found([], next(filter(None, (file.time_at(0) for file in files[::-1])), None))
        since, until = _text(search.since) or "", _text(search.until) or "~"
        earliest = _text(search.since and search.since - DISORDER) or ""
        read_octets = found_octets = 0
        for file, offset, line in _lines(files, search):
            read_octets += len(line)
            if query := _parse(line):
                if query.time < earliest:
                    break
                found.reached = query.time
                is_within = since <= query.time <= until and query.node == search.node
                shown = _visible_part(query, line, search.wanted, ignored) if is_within else None
                if shown:
                    found.queries.append(shown)
                    found.positions.append(f"{file.mark}-{offset + len(line)}")
                    found_octets += len(line)
            is_full = len(found.queries) >= search.limit or found_octets >= FOUND_OCTETS_MAX
            if is_full or read_octets >= READ_OCTETS_MAX or clock.monotonic() > deadline_s:
                found.next = f"{file.mark}-{offset}"
                break
    if found.next is None:
        found.reached = None
    return found


def _visible_part(
    query: LoggedQuery, line: bytes, wanted: QueryFilter, ignored: Ignored | None
) -> LoggedQuery | None:
    """Return what today's settings allow of the *query* in *line*, if that is *wanted*."""
    shown = _parse(ignored.privacy.redact(line)) if ignored and ignored.privacy else query
    if not shown or not wanted.matches(shown) or (ignored and ignored.has_logged(query)):
        return None
    if ignored and shown.answer:
        shown.answer = until_ignored(shown.answer, ignored.has_name)
    return shown


def _lines(files: list[_File], search: Search) -> Iterator[tuple[_File, int, bytes]]:
    """Yield (file, offset, line) for the log lines from the start position of *search*, newest
    first. Yield nothing if the search continues in a file that log rotation has deleted."""
    mark, _, offset = (search.after or "").partition("-")
    latest = _text(search.until and search.until + DISORDER)
    for file in files:
        if mark and mark != file.mark:
            continue
        end = file.find_end(latest) if latest else file.size_octets
        for start, line in file.lines_before(min(end, int(offset)) if mark else end):
            yield file, start, line
        mark = ""


def _open_all(paths: Iterable[str | Path], stack: contextlib.ExitStack) -> list[_File]:
    """Open the files at *paths* that exist and are not empty. *stack* closes them."""
    files: dict[str, _File] = {}
    for name in paths:
        with contextlib.suppress(FileNotFoundError):
            # Reading from a pipe would take the lines away from its reader.
            if not stat.S_ISREG(os.lstat(name).st_mode):
                raise NoFile(f"{name} is not a regular file")
            descriptor = os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
            stack.callback(os.close, descriptor)
            file = _File(descriptor)
            if file.size_octets:
                files.setdefault(file.mark, file)  # A rotation just now shows a file twice.
    return list(files.values())


def _parse(line: bytes) -> LoggedQuery | None:
    try:
        return _decode(line)
    except msgspec.DecodeError, UnicodeError:
        return None


def _text(time: datetime | None) -> str | None:
    """Format *time* as a log timestamp. These timestamps sort chronologically as strings."""
    return time.astimezone(UTC).isoformat(timespec="milliseconds") if time else None
