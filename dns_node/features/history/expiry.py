"""The leader's background task that expires old signatures, large changes and outcomes. Unlike
`trimming`, it also reaches the newest revisions, so it takes their ages from `ages`."""

import zlib
from collections.abc import Callable
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import Any, Final

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.expiry import ITEMS_MAX, DropRenewals, Expire
from dns_node.cluster.replication.replica import Replica
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, Refused, refusal_text
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.scheduler import task
from dns_node.service.slices import Slices
from dns_node.store import write_behind
from dns_node.store.domain_sets import SET_ROW_PREFIX
from dns_node.store.entry_lists import is_row
from dns_node.store.history import (
    DETAILS_EXPIRED,
    SIGNATURES_EXPIRED,
    has_line,
    parse_history,
    parse_outline,
)
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.past_zone import search_deleted_zones
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import compose_u64, parse_recorded, parse_u64
from dns_node.system.world import World

SIGNATURES_S: Final = 14 * 86_400
"""Renewed signatures are kept this long, for incremental transfers."""
FOLLOWED_REVISIONS: Final = 100
"""The newest revisions are never deleted, because they tell tasks which zones have changed."""
OUTCOMES_S_MIN: Final = 7 * 86_400
"""Outcomes are kept as long as the history, but at least this long."""
FILES_EVERY_S: Final = 86_400
"""Interval between searches for the files of zones that `trimming` has removed."""
LARGE_OCTETS: Final = 32 << 10
RECORD_OCTETS: Final = 128
"""Estimated space for one record of a deleted or replaced zone."""
STEP_OCTETS: Final = 1 << 20
"""One step examines history rows of about this size in all."""
OUTCOMES_MIN, OUTCOMES_PER_STEP = 100, 2000
"""Limits on the outcomes that expire together. Each expiry has an outcome of its own."""
FILE_NAME: Final = "history-ages"
DOWNTIME_S_MAX: Final = 86_400.0
"""At most this much of each downtime counts, since only the system clock can tell its length."""
PRECISION: Final = 0.01
"""An age may be too low by this share, or by `STEP_S`."""
STEP_S: Final = 60.0


# Measures the age of changes by the time that this node has been running since it applied them. A
# wrong system clock can't make a change look old, as it can with the time in a history row.
class Mark(msgspec.Struct, frozen=True, array_like=True):
    """At the running time *at_s*, the store had reached the log entry *index* and *revision*."""

    at_s: float = 0.0
    index: int = 0
    revision: int = 0


class _Saved(msgspec.Struct, frozen=True):
    running_s: float
    latest_ms: int
    marks: list[Mark]
    examined: dict[str, int] = {}


class Ages:
    """Continues the measurement that is saved in *directory*; without a sound file, all changes
    count as new. *seconds* is a monotonic clock, and *now_ms* the Unix time."""

    def __init__(self, world: World, directory: Path, seconds: Callable[[], float], now_ms: int):
        self._world, self._path, self._seconds = world, directory / FILE_NAME, seconds
        saved = _Saved(0.0, now_ms, [])
        with suppress(OSError, msgspec.DecodeError):
            octets = self._path.read_bytes()
            if zlib.crc32(octets[4:]) == int.from_bytes(octets[:4]):
                saved = msgspec.msgpack.decode(octets[4:], type=_Saved)
        downtime_s = min(max(0.0, (now_ms - saved.latest_ms) / 1000), DOWNTIME_S_MAX)
        self._started_s = seconds() - saved.running_s - downtime_s
        self._marks = saved.marks
        self.examined = saved.examined
        """The last revision that each search of the history has dealt with."""
        self._latest_ms = max(now_ms, saved.latest_ms)
        """The latest Unix time seen, so that a clock that goes back and forth gains nothing."""

    def _running_s(self) -> float:
        return self._seconds() - self._started_s

    def note(self, index: int, revision: int) -> None:
        """Record that the store is now at the log entry *index* and at *revision*."""
        marks, now_s = self._marks, self._running_s()
        while marks and (marks[-1].index > index or marks[-1].revision > revision):
            marks.pop()  # An earlier store has replaced this one.
            self.examined.clear()
        if marks and marks[-1].at_s // STEP_S == now_s // STEP_S:
            marks.pop()
        marks.append(Mark(now_s, index, revision))

    def older_than(self, age_s: float) -> Mark:
        """Return how far the store had come at least *age_s* ago."""
        until_s = self._running_s() - age_s
        return next((each for each in reversed(self._marks) if each.at_s <= until_s), Mark())

    def save(self, now_ms: int) -> None:
        """Thin out the old marks, and write the file if the disk allows it."""
        now_s, marks = self._running_s(), list[Mark]()
        for mark in self._marks:
            if len(marks) > 1 and mark.at_s - marks[-2].at_s < (now_s - mark.at_s) * PRECISION:
                marks.pop()
            marks.append(mark)
        self._marks, self._latest_ms = marks, max(now_ms, self._latest_ms)
        octets = msgspec.msgpack.encode(_Saved(now_s, self._latest_ms, marks, self.examined))
        with suppress(OSError):  # An outdated file only delays the expiry.
            write_behind.replace(self._path, zlib.crc32(octets).to_bytes(4) + octets, self._world)


def _is_of_signer(snapshot: LmdbSnapshot, value: bytes) -> bool:
    """Return whether the encoded history row *value* is an edit by the signer."""
    row = parse_outline(value)
    is_edit = any(zone.zone_id_before == zone.zone_id_after for zone in row.zones)
    return row.interface == "signer" and is_edit


def _has_signatures(snapshot: LmdbSnapshot, value: bytes) -> bool:
    return _is_of_signer(snapshot, value) and not has_line(value, SIGNATURES_EXPIRED)


def _is_large(snapshot: LmdbSnapshot, value: bytes) -> bool:
    """Return whether the encoded history row *value* and the zones that it withdrew are large."""
    if has_line(value, DETAILS_EXPIRED):
        return False
    row, octets = parse_outline(value), len(value)
    if not row.zones and octets > LARGE_OCTETS:
        # A small change of a setting can store the whole value twice.
        whole = (
            each
            for each in parse_history(value).settings
            if not (is_row(each.key) or each.key.startswith(SET_ROW_PREFIX))
        )
        octets -= sum(len(f"{each.before}{each.after}".encode()) for each in whole)
    for zone in row.zones:
        dead = snapshot.dead_zone(zone.zone_id_before)
        if dead is not None and dead.header is not None and dead.revision == row.revision:
            in_overlays = sum(each.edited.records for each in dead.header.overlays)
            octets += (dead.header.records + in_overlays) * RECORD_OCTETS
    return octets > LARGE_OCTETS


def _search(
    snapshot: LmdbSnapshot, after: int, last: int, is_due: Callable[[LmdbSnapshot, bytes], bool]
) -> tuple[tuple[int, ...], int]:
    """Examine some of the revisions after *after*, up to *last*. Return those that are due, and the
    last one examined."""
    if after >= last:
        return (), after
    start = compose_u64(max(after + 1, snapshot.meta().history_horizon))
    found, octets = list[int](), 0
    for key, value in islice(snapshot.rows_of("history", start), ITEMS_MAX):
        if parse_u64(key) > last:
            return tuple(found), last
        if octets > STEP_OCTETS:
            break
        after, octets = parse_u64(key), octets + len(value)
        if is_due(snapshot, value):
            found.append(after)
    return tuple(found), after


def _outcomes_index(snapshot: LmdbSnapshot, last_index: int) -> int:
    """Return the log entry up to which outcomes expire next, at most *last_index*; 0 for none."""
    index = count = 0
    start = compose_u64(snapshot.meta().operations_horizon + 1)
    for key, value in snapshot.rows_of("recorded", start):
        if parse_u64(key) > last_index or count >= OUTCOMES_PER_STEP:
            break
        index, count = parse_u64(key), count + len(parse_recorded(value).operation_ids)
    return index if count >= OUTCOMES_MIN else 0


async def _find_unused_files(snapshot: LmdbReader, reactor: Any) -> tuple[SourceKey, ...]:
    """Return some zone files that have a stored copy, although their zones are gone for good."""
    slices, restorable, found = Slices(reactor), set(), list[SourceKey]()
    for deleted in search_deleted_zones(snapshot):
        await slices.rest()
        if deleted is not None:
            restorable.add(deleted[1].apex)
    for key, header in snapshot.sources():
        await slices.rest()
        is_gone = key.origin not in restorable and not snapshot.has_zone(key.origin)
        if is_gone and len(found) < ITEMS_MAX and any(snapshot.walk(header.zone_id)):
            found.append(key)
    return tuple(found)


async def maintain(api: NodeApi, operation: Operation) -> bool:
    """Propose *operation*, and return whether it is known to be done. Raises StoreError."""
    answer = await api.store.change(Actor.of_node("upkeep", api.node_id), Edits((operation,)))
    # An unknown outcome indicates a cluster problem, which raises its own alarms.
    if isinstance(answer, Refused):
        raise StoreError(refusal_text(answer))
    return isinstance(answer, Done)


class HistoryExpirer:
    """Measures ages on every node, and proposes `Expire` on the leader."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi, replica: Replica, data_dir: str):
        self._api, self._read_ms = api, replica.progress.clocks.read_ms
        self._seconds, self._files_due_s = seconds, seconds()
        self._ages = Ages(api.world, Path(data_dir), seconds, self._read_ms())
        replica.applied.add_listener(self._ages.note)

    @on(NodeEvent.STOP)
    @task("recording the age of the history", interval_s=3600.0)
    def save(self) -> None:
        """Save the ages for the next start."""
        self._ages.save(self._read_ms())

    async def make_room(self, *, is_too_large: bool) -> bool:
        """Delete a batch of the oldest renewals, and return whether there may be more. The newest
        revisions only lose their signatures, and only if the history *is_too_large*."""
        with self._api.store.snapshot() as snapshot:
            kind: type[Expire] = DropRenewals
            newest, name = snapshot.revision(), "renewals"
            last = newest - FOLLOWED_REVISIONS
            after = max(self._ages.examined.get(name, 0), snapshot.renewals_horizon() - 1)
            found, reached = _search(snapshot, after, last, _is_of_signer)
            if not found and reached >= last and is_too_large:
                self._ages.examined[name] = reached
                last, kind, name = newest, Expire, "signatures"
                after = max(self._ages.examined.get(name, 0), reached)
                found, reached = _search(snapshot, after, last, _has_signatures)
        if not found or await maintain(self._api, kind(found)):
            self._ages.examined[name] = reached
        return bool(found) or reached < last

    @task("expiring old changes", interval_s=10.0, is_leader_only=True)
    async def expire(self) -> bool:
        """Expire one batch, and return whether there may be more."""
        age_s, older_than = self._api.settings.history.age_max_h * 3600, self._ages.older_than
        examined = self._ages.examined
        before = examined.get("signatures", 0), examined.get("details", 0)
        with self._api.store.snapshot() as snapshot:
            last = older_than(min(age_s, SIGNATURES_S)).revision
            signatures, signed = _search(snapshot, before[0], last, _has_signatures)
            # A renewal is measured only once it has lost its signatures.
            last = min(older_than(age_s).revision, before[0])
            details, measured = _search(snapshot, before[1], last, _is_large)
            index = _outcomes_index(snapshot, older_than(max(age_s, OUTCOMES_S_MIN)).index)
            seeks_files = not details and self._seconds() >= self._files_due_s
            files = await _find_unused_files(snapshot, self._api.reactor) if seeks_files else ()
        is_due = signatures or details or index or files
        if is_due and not await maintain(self._api, Expire(signatures, details, index, files)):
            return False
        if details or seeks_files:
            self._files_due_s = self._seconds() + (0 if details or files else FILES_EVERY_S)
        examined.update(signatures=signed, details=measured)
        return bool(index or files) or (signed, measured) != before
