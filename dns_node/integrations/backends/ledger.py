"""Tracks the zone versions that a backend should have, the versions that it has, and the remaining
work. No I/O.

There is no queue: the work is always the difference between the current versions and those that the
backend has acknowledged. So nothing is lost or written out of order, however long the backend was
unreachable.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import islice

from dns_node.integrations.backends.retries import Retry, after_failure

UNKNOWN = "?"
"""Placeholder version for a zone whose contents in the backend are unconfirmed or were modified."""


@dataclass(frozen=True, slots=True)
class Work:
    """The names of zones to write and to delete."""

    fresh: tuple[str, ...] = ()
    gone: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.fresh or self.gone)

    def __len__(self) -> int:
        return len(self.fresh) + len(self.gone)


class Ledger:
    """Tracks which zones of a backend are out of date: *wanted* has each zone's version in the
    cluster, and *held* the version that the backend has acknowledged."""

    def __init__(self) -> None:
        self.wanted: dict[str, str] = {}
        self.held: dict[str, str] = {}
        self._pending: dict[str, None] = {}
        self._failed: dict[str, Retry] = {}

    def want(self, name: str, version: str | None) -> None:
        """Set the wanted version of a zone; None if it was deleted or is not for this backend. A
        new version is tried at once, even if the previous one was refused."""
        if self.wanted.get(name) == version:
            return
        _set(self.wanted, name, version)
        self._failed.pop(name, None)
        self._settle(name)

    def acknowledge(self, name: str, version: str | None) -> None:
        """Record the *version* of a zone that the backend now has (None: it does not have the
        zone)."""
        _set(self.held, name, version)
        self._failed.pop(name, None)
        self._settle(name)

    def begin(self, held: Mapping[str, str]) -> None:
        """Record the versions *held* by a newly connected backend, and forget all failures."""
        self.held = dict(held)
        self._failed.clear()
        self._pending = {
            name: None
            for name in (*self.wanted, *(name for name in held if name not in self.wanted))
            if self.wanted.get(name) != held.get(name)
        }

    def fail(self, name: str, why: str, now_s: float) -> None:
        """Note that the backend has refused a zone."""
        if name in self._pending:
            self._failed[name] = after_failure(self._failed.get(name), why, now_s)

    def _settle(self, name: str) -> None:
        if self.wanted.get(name) == self.held.get(name):
            self._pending.pop(name, None)
        else:
            self._pending.setdefault(name)

    @property
    def pending(self) -> int:
        """Number of zones that are out of date on the backend."""
        return len(self._pending)

    @property
    def failures(self) -> Mapping[str, Retry]:
        """The zones that the backend has refused."""
        return self._failed

    def find_due(self, now_s: float, most: int) -> Work:
        """Return up to *most* zones that are to be written or deleted now."""
        fresh: list[str] = []
        gone: list[str] = []
        for name in islice(self._due(now_s), most):
            (fresh if name in self.wanted else gone).append(name)
        return Work(tuple(fresh), tuple(gone))

    def _due(self, now_s: float) -> Iterator[str]:
        for name in self._pending:
            failure = self._failed.get(name)
            if failure is None or failure.next_s <= now_s:
                yield name


def _set(versions: dict[str, str], name: str, version: str | None) -> None:
    if version is None:
        versions.pop(name, None)
    else:
        versions[name] = version
