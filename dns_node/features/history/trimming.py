"""The leader's background task that deletes old history, expired join tokens and abandoned stages
(partial uploads of large changes)."""

import sys
from collections.abc import Callable, Iterable
from typing import Final

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.operations.members import NEWEST_KEPT, Trim
from dns_node.config.schema import History
from dns_node.features.history.expiry import HistoryExpirer, maintain
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store.history import parse_outline
from dns_node.store.key_history import SHARE
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import StageHeader
from dns_node.store.space import space_at

DISK_SHARE_MAX: Final = 4
"""The history takes at most a quarter of the file system."""
REVISIONS_KEPT: Final = 1000
"""Number of recent revisions kept regardless of age (size permitting), in case a clock is wrong."""
ROWS_PER_STEP: Final = 500
"""Maximum number of history rows examined per step, which must fit between Raft heartbeats."""
OCTETS_PER_STEP: Final = 8 << 20
FUTURE_MS_MAX: Final = 3_600_000
"""A row dated further in the future than this is assumed to come from a wrong clock."""
SIZES_PER_STEP: Final = 5000
"""Maximum number of rows measured per step when the history is too large; sizes are cheap to
read."""
STAGE_S: Final = 3600.0
"""A partial upload of a large change (a stage) counts as abandoned after this long without
progress."""


def find_kept_from(
    at_ms_of: Callable[[int], int | None], first: int, last: int, since_ms: int, now_ms: int
) -> int:
    """Return the first revision to keep when the revisions made before *since_ms* are deleted. The
    result is between *first* and *last* + 1. *at_ms_of(revision)* returns a revision's time, or
    None if its row is gone.

    A row dated in the future is deleted with the old rows around it, so that it cannot block
    trimming.
    """
    kept_from = first
    for revision in range(first, min(last + 1, first + ROWS_PER_STEP)):
        at_ms = at_ms_of(revision)
        if at_ms is None or at_ms < since_ms:
            kept_from = revision + 1
        elif at_ms <= now_ms + FUTURE_MS_MAX:
            break
    return kept_from


def limit_key_history(limits: History, size_octets_max: int) -> tuple[int, int]:
    """Return the history limits (octets, revisions) for changes that touch only key-value data."""
    return size_octets_max // SHARE, limits.rows_max // SHARE


class StageWatch:
    """Tracks how long each partial upload of a large change (a stage) has been unchanged. It uses a
    monotonic clock, because stages carry no timestamp."""

    def __init__(self) -> None:
        self._since_s: dict[tuple[bytes, StageHeader], float] = {}

    def find_abandoned(
        self, stages: Iterable[tuple[bytes, StageHeader]], now_s: float
    ) -> list[bytes]:
        """Return the names of the partial uploads in *stages* that have been idle for over
        `STAGE_S`."""
        before, self._since_s = self._since_s, {}
        for each in stages:
            self._since_s[each] = before.get(each, now_s)
        return [name for (name, _), at_s in self._since_s.items() if now_s - at_s > STAGE_S]


def _find_within(snapshot: LmdbReader, octets_max: int, rows_max: int) -> int:
    return snapshot.find_history_within(
        (octets_max - octets_max // SHARE, rows_max), SIZES_PER_STEP
    )


def find_trim(
    snapshot: LmdbReader,
    limits: History,
    now_ms: int,
    abandoned: Iterable[bytes],
    size_octets_max: int,
) -> Trim | None:
    """Return the command that deletes what has expired at *now_ms* (cluster time), and the history
    beyond *size_octets_max*; None if there is nothing to delete."""
    meta = snapshot.meta()
    first, last = max(meta.history_horizon, 1), meta.revision

    octets = 0

    def at_ms_of(revision: int) -> int | None:
        nonlocal octets
        if (value := snapshot.stored_history(revision)) is None:
            return None
        is_enough, octets = octets > OCTETS_PER_STEP, octets + len(value)
        return now_ms if is_enough else parse_outline(value).at_ms

    kept_from = find_kept_from(at_ms_of, first, last, now_ms - limits.age_max_h * 3_600_000, now_ms)
    kept_from = min(kept_from, last + 1 - REVISIONS_KEPT)
    kept_from = max(kept_from, _find_within(snapshot, size_octets_max, limits.rows_max))
    kept_from = max(first, min(kept_from, last + 1 - NEWEST_KEPT))
    tokens = tuple(token for token, row in snapshot.tokens() if 0 < row.expires_at_ms <= now_ms)
    stages = tuple(abandoned)
    if kept_from == first and not tokens and not stages:
        return None
    return Trim(kept_from, tokens, stages)


class HistoryTrimmer:
    """Keeps the history within the limits of the settings and of the disk. Renewals of signatures
    go before any other change."""

    def __init__(
        self,
        seconds: Callable[[], float],
        api: NodeApi,
        member: LocalMember,
        expirer: HistoryExpirer,
    ):
        self._seconds, self._api, self._member, self._expirer = seconds, api, member, expirer
        self._stages = StageWatch()

    @task("looking for old history", interval_s=10.0)
    def limit(self) -> None:
        """Update this node's limits for the history of key-value changes."""
        if self._member.machine is not None:
            limits = limit_key_history(self._api.settings.history, self._octets_max())
            self._member.machine.writer.key_history_max = limits

    @task("trimming the history", interval_s=10.0, is_leader_only=True)
    async def trim(self) -> bool:
        """Delete a batch of the history beyond the limits, and return whether it was a full one."""
        if not self._member.log.is_formed() or (operation := self._find_trim()) is None:
            return False
        before, limits, size_max = self._horizon(), self._api.settings.history, self._octets_max()
        with self._api.store.snapshot() as snapshot:
            is_too_large = _find_within(snapshot, size_max, sys.maxsize) > before
            is_full = _find_within(snapshot, size_max, limits.rows_max) > before
        if is_full and await self._expirer.make_room(is_too_large=is_too_large):
            return True
        await maintain(self._api, operation)
        return self._horizon() - before >= ROWS_PER_STEP

    def _horizon(self) -> int:
        with self._api.store.snapshot() as snapshot:
            return snapshot.meta().history_horizon

    def _octets_max(self) -> int:
        space = space_at(self._api.launch.node.data_dir)
        size_octets = self._api.settings.history.size_max_mib << 20
        return min(size_octets, space.total // DISK_SHARE_MAX)

    def _find_trim(self) -> Trim | None:
        limits, size_max = self._api.settings.history, self._octets_max()
        with self._api.store.snapshot() as snapshot:
            abandoned = self._stages.find_abandoned(snapshot.stages(), self._seconds())
            return find_trim(snapshot, limits, self._api.store.now_ms(), abandoned, size_max)
