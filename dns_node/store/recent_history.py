"""A cache of the latest history rows, which gives snapshots of their revisions."""

from collections.abc import Hashable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from cachetools import FIFOCache

from dns_node.store.history import HistoryRow, parse_history
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.past_snapshot import PastSnapshot, UndoIndex
from dns_node.store.reader import LmdbReader

SMALL_ROW_OCTETS: Final = 16_384
ROWS_KEPT: Final = 1024
UNDONE_MAX: Final = 4096
UNDONE_OCTETS_MAX: Final = 8 << 20
"""Limits on the number and the total size of the history rows that are undone for a snapshot."""
_USES_MAX: Final = 1024
"""Number of snapshots after which a window is rebuilt, without the rows that are obsolete."""


@dataclass(slots=True)
class _Window:
    """The revisions from *first* to *last*, to which *undo* can go back."""

    first: int
    last: int
    undo: UndoIndex = field(default_factory=UndoIndex)
    octets: int = 0
    uses: int = 0
    is_exhausted: bool = False
    """Whether the row of *first* can't be undone."""


class RecentHistory:
    """Serves one thread. It holds no snapshot, and empties itself when the store is replaced."""

    def __init__(self) -> None:
        self._is_used = False
        self._path: Path | None = None
        self._window: _Window | None = None
        self._rows: FIFOCache[int, tuple[HistoryRow, int]] = FIFOCache(ROWS_KEPT)
        self.indexes: dict[Hashable, Any] = {}
        """Data that callers derive from snapshots. They keep it current, and limit its size."""

    def clear_if_unused(self) -> None:
        """Empty the cache, unless it has been used since the last call."""
        if not self._is_used:
            self._clear()
        self._is_used = False

    def _clear(self) -> None:
        self._window = None
        self._rows.clear()
        self.indexes.clear()

    def snapshot_at(self, latest: LmdbReader, revision: int) -> LmdbSnapshot:
        """Return the zones of *latest* as of *revision* (see `PastSnapshot`), or as of a later
        revision if the history or the limits don't reach that far. Raises StoreError.

        The result is valid until this is called with a newer snapshot.
        """
        if latest.path is not self._path:  # The object differs each time that a store is opened.
            self._path = latest.path
            self._clear()
        self._is_used = True
        last = latest.revision()
        if not last - UNDONE_MAX <= revision < last:
            return latest
        window, self._window = self._window, None  # An error must not leave half a window.
        if window is None or not self._advance(window, latest, revision):
            window = _Window(last, last)
        while window.first > revision and not window.is_exhausted:
            if self._undo(window, latest, window.first, UNDONE_OCTETS_MAX):
                window.first -= 1
            else:
                window.is_exhausted = True
        window.uses += 1
        self._window = window
        return PastSnapshot(latest, window.undo, max(revision, window.first))

    def _advance(self, window: _Window, latest: LmdbSnapshot, revision: int) -> bool:
        """Extend *window* up to *latest*. Return False if *revision* needs a new window instead."""
        last = latest.revision()
        if not revision < window.last <= last or window.uses >= _USES_MAX:
            return False
        for number in range(last, window.last, -1):
            if not self._undo(window, latest, number, 2 * UNDONE_OCTETS_MAX):
                return False
        window.last = last
        return True

    def _undo(self, window: _Window, latest: LmdbSnapshot, revision: int, octets_max: int) -> bool:
        row, octets = self._read(latest, revision, octets_max - window.octets)
        window.octets += octets
        return row is not None and window.undo.add(latest, row)

    def small_row(self, snapshot: LmdbSnapshot, revision: int) -> HistoryRow | None:
        """Return the history row of *revision*, or None if it is large or gone. *snapshot* must be
        of the same store as the last result of `snapshot_at`."""
        return self._read(snapshot, revision, SMALL_ROW_OCTETS)[0]

    def _read(
        self, snapshot: LmdbSnapshot, revision: int, octets_max: int
    ) -> tuple[HistoryRow | None, int]:
        if revision in self._rows:
            return self._rows[revision]
        stored = snapshot.stored_history(revision)
        if stored is None or len(stored) > octets_max:
            return None, 0
        found = parse_history(stored), len(stored)
        if len(stored) <= SMALL_ROW_OCTETS:
            self._rows[revision] = found
        return found
