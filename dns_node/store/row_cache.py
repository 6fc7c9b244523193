"""A read cache for one LMDB transaction.

Every py-lmdb call releases the GIL. While another thread is busy, reacquiring it can take a hundred
times as long as the call.
"""

from collections import defaultdict
from typing import Any, Final

ROW_OCTETS: Final = 128
"""Estimated memory overhead of one cached row, in addition to its key and value."""


class RowCache:
    """Wraps the LMDB *transaction* and caches the results of `get`."""

    def __init__(self, transaction: Any = None):
        self._transaction = transaction
        self._forget()

    def _forget(self) -> None:
        self._known: defaultdict[Any, dict[bytes, bytes | None]] = defaultdict(dict)
        self._octets = 0

    def get(self, key: bytes, default: None, table: Any) -> bytes | None:
        """Return the value of a row, None when there is none."""
        known = self._known[table]
        if key in known:
            return known[key]
        value: bytes | None = self._transaction.get(key, None, table)
        known[key] = value
        self._octets += ROW_OCTETS + len(value or b"")
        return value

    def __getattr__(self, name: str) -> Any:
        return getattr(self._transaction, name)
