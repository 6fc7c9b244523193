"""Tells a background task which zones it has to look at, so that its work follows the changes and
not the number of zones."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from itertools import chain, islice
from typing import Final

import msgspec

from dns_node.cluster.operations.needs import SIGNING
from dns_node.cluster.operations.note_keys import split_variant
from dns_node.config.secondary_list import SECONDARIES
from dns_node.diagnostics.stored_messages import Event
from dns_node.store.entry_lists import setting_of
from dns_node.store.history import HistoryOutline, SecretChanged, parse_event
from dns_node.store.layout import compose_zone_key, parse_zone_key
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import NOTE_PREFIX, compose_u64
from dns_node.store.setting_entries import ACCESS_PREFIX, zone_of_entry
from dns_node.wire.names import ParseError, parse_name
from dns_node.wire.rrset import WireName

ZONES_AT_ONCE: Final = 200
REVISIONS_AT_ONCE: Final = 1000
OCTETS_AT_ONCE: Final = 2 << 20
"""Limits on the history rows that one step reads, which then takes a few milliseconds."""
_ZONE_PREFIXES: Final = NOTE_PREFIX, SIGNING, ACCESS_PREFIX
"""The prefixes of the keys, secrets and settings in which the name of a zone follows."""


class _Named(msgspec.Struct, array_like=True):
    key: str


class _Setting(_Named, array_like=True):
    before: msgspec.Raw
    after: msgspec.Raw


class _Row(HistoryOutline, frozen=True, array_like=True):
    """A `HistoryRow` without the values."""

    keys: tuple[_Named, ...] = ()
    others: tuple[str, ...] = ()
    node: str = ""
    settings: tuple[_Setting, ...] = ()


_decoder = msgspec.msgpack.Decoder(_Row)


def _zones_in(row: _Row) -> Iterator[WireName]:
    """Yield the zones of which *row* changes anything but the records."""
    yield from (parse_name(each[0]) for each in map(Event.NEW_OWNER.parse, row.others) if each)
    for setting in (each for each in row.settings if setting_of(each.key) == SECONDARIES):
        entries = map(msgspec.msgpack.decode, (setting.before, setting.after))
        yield from filter(None, map(zone_of_entry, filter(None, entries)))
    events = map(parse_event, row.others)
    secrets = (each.name for each in events if isinstance(each, SecretChanged))
    keys = chain(secrets, (each.key for each in row.keys + row.settings))
    subjects = (
        key.removeprefix(prefix).partition(" ")[0]
        for key in keys
        for prefix in filter(key.startswith, _ZONE_PREFIXES)
    )
    for zone, _ in map(split_variant, dict.fromkeys(subjects)):  # Many notes share a zone.
        with suppress(ParseError):
            yield from [parse_name(zone)] if zone.endswith(".") else ()


def earliest_start(snapshot: LmdbSnapshot) -> int:
    """Return the earliest revision after which the history is complete."""
    return max(snapshot.meta().history_horizon, snapshot.gapless_from(), 1) - 1


class ChangedZones:
    """The zones whose records, notes, DNSSEC keys, access lists, owners or primaries have changed
    after *revision*, also by being created or deleted.

    If the history does not reach back to that revision, as at the start, all zones are compared
    instead, a few at a time. Such a comparison includes the zones that *known* returns at its
    beginning, so that the task notices those that no longer exist.

    With *needs_records*, a change of a zone's records counts only if that function returns True.
    """

    def __init__(
        self,
        known: Callable[[], Iterable[WireName]] = tuple,
        revision: int = -1,
        needs_records: Callable[[WireName], bool] | None = None,
    ):
        self._known, self._needs_records = known, needs_records
        self.revision = self._latest = revision
        """The last revision that has been read."""
        self._changed: dict[WireName, None] = {}
        self._batch: dict[WireName, bool] = {}
        self._next_key: bytes | None = None
        """Where the comparison continues in the table `zones`; None if it is not there."""
        self._unseen: list[WireName] = []

    @property
    def is_comparing(self) -> bool:
        """Whether a comparison of all zones is due or in progress."""
        is_reading = self._next_key is not None or bool(self._unseen)
        return self.revision < 0 or is_reading or not all(self._batch.values())

    @property
    def has_more(self) -> bool:
        """Whether zones remain, apart from those that changed after the last `next_zones`."""
        is_waiting = bool(self._changed or self._batch)
        return is_waiting or self.revision < self._latest or self.is_comparing

    def add(self, apexes: Iterable[WireName]) -> None:
        """Treat the zones at *apexes* as changed."""
        self._changed.update(dict.fromkeys(apexes))

    def skip(self, snapshot: LmdbSnapshot, apexes: Iterable[WireName]) -> None:
        """Note that the task has dealt with the zones at *apexes* as they are in *snapshot*."""
        self._read_history(snapshot)
        for apex in apexes:
            self._changed.pop(apex, None)

    def compare_all(self) -> None:
        """Start a comparison of all zones, for instance because the settings have changed."""
        self._next_key, self._unseen = b"", list(self._known())

    def next_zones(
        self, snapshot: LmdbSnapshot, count: int = ZONES_AT_ONCE
    ) -> dict[WireName, bool]:
        """Return up to *count* zones that have changed, with True, and then as many that are only
        to be compared, with False. They need not exist. The same zones are returned until `finish`
        is called, so none is lost if the task fails."""
        self._read_history(snapshot)
        if not self._batch:
            changed = dict.fromkeys(islice(self._changed, count), True)
            compared = [
                each for each in self._next_compared(snapshot, count) if each not in changed
            ]
            self._batch = changed | dict.fromkeys(compared, False)
            for apex in changed:
                del self._changed[apex]
        return self._batch

    def finish(self) -> None:
        """Note that the task has dealt with the last result of `next_zones`."""
        self._batch = {}
        self._changed = self._changed or {}  # An emptied dict keeps its size.

    def _read_history(self, snapshot: LmdbSnapshot) -> None:
        meta = snapshot.meta()
        self._latest = meta.revision
        if self.revision == meta.revision:
            return
        if not earliest_start(snapshot) <= self.revision < meta.revision:
            self.compare_all()
            self.revision = meta.revision
            return
        octets, rows = 0, snapshot.rows_of("history", compose_u64(self.revision + 1))
        for number, (_, value) in enumerate(rows, 1):
            row = _decoder.decode(value)
            self.add(filter(self._needs_records, [zone.apex for zone in row.zones]))
            self.add(_zones_in(row))
            self.revision, octets = row.revision, octets + len(value)
            if number >= REVISIONS_AT_ONCE or octets >= OCTETS_AT_ONCE:
                return
        self.revision = meta.revision

    def _next_compared(self, snapshot: LmdbSnapshot, count: int) -> list[WireName]:
        if self._next_key is None:
            gone = [apex for apex in self._unseen[-count:] if snapshot.zone(apex) is None]
            del self._unseen[-count:]
            return gone
        rows = islice(snapshot.rows_of("zones", self._next_key), count)
        found = [parse_zone_key(key) for key, _ in rows]
        self._next_key = compose_zone_key(found[-1]) + b"\0" if len(found) == count else None
        return found
