"""The process that transfers secondary zones from their primaries.

It is a separate process so that a large or endless transfer blocks neither the node nor its replies
to other servers.

Its startup parameters are passed in the environment (see `system.process`)::

    {"parent": PID, "channel": 7, "data_dir": "/…", "node": "0",
     "log_level": "info", "log_format": "text"}

It reads the zones and their primaries from the store. The notifications and the states are in
`zone_tables`; TSIG keys are sent only over the control channel.  The node sends a `RefreshCommand`,
and receives a `CopyReport`.  The names of expired zones are written to a file (`expired_zones`).
"""

import asyncio
import logging
import os
import socket
import sys
from collections.abc import Collection, Iterable
from contextlib import suppress
from functools import lru_cache
from itertools import islice
from pathlib import Path
from typing import Any, Final

from dns_node.config.secondary_section import SecondarySection
from dns_node.diagnostics import logs
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.zone.owner import Owner, Secondary, is_secondary, owner_of, parse_owner
from dns_node.features.transfers.processes.copy_list import (
    Awaited,
    Follow,
    RefreshCommand,
    RefreshStatus,
    Retransfer,
    StaleZones,
    Taken,
    parse_keys,
)
from dns_node.features.transfers.processes.expired_zones import ExpiredZones, write_expired
from dns_node.features.transfers.processes.handover import DIRECTORY
from dns_node.features.transfers.processes.incoming import (
    ConfiguredSecondaryZone,
    Fetcher,
    ForeignZone,
    find_known,
)
from dns_node.features.transfers.processes.refresh_alarms import describe_expired
from dns_node.features.transfers.processes.refresh_schedule import REPORT_VALID_S, RefreshSchedule
from dns_node.features.transfers.processes.zone_checks import ZoneChecks
from dns_node.features.transfers.processes.zone_progress import ZoneProgress
from dns_node.features.transfers.processes.zone_tables import (
    NOTIFIED,
    STATES,
    ZoneTable,
)
from dns_node.features.transfers.secondary_entries import SecondaryEntries, Source
from dns_node.service.alarms import Alarms
from dns_node.service.changed_zones import ChangedZones
from dns_node.store.private_files import make_directory
from dns_node.store.reader import LmdbReader
from dns_node.store.shared_reader import SharedReader
from dns_node.store.shared_store import SharedStore
from dns_node.system import pipe
from dns_node.system.gc_pauses import exclude_existing_objects
from dns_node.system.process import init_helper
from dns_node.system.typed_messages import parse_message, send_message
from dns_node.system.unused_memory import MemoryReclaimer, configure_allocator
from dns_node.system.world import World
from dns_node.transfers.client import Primary, TransferLimits
from dns_node.transfers.secondary_zone_state import (
    BUCKETS,
    FILE,
    CopyState,
    StalePage,
    compose_state,
    parse_state,
    read_states,
)
from dns_node.transports.source_addresses import Sources
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import soa_serial, soa_timers
from dns_node.wire.tsig import TsigKey

NICENESS: Final = 5
"""Run at a lower priority than the workers that answer queries."""
TICK_S: Final = 0.25
EXPIRED_PER_S: Final = 5000
"""The more zones have expired, the less often their file is written, because workers parse it."""
REPORT_S: Final = 1.0
STATES_AT_ONCE: Final = 2000
PAGE_S: Final = 6.5
"""How long a part of the stale zones is reported: longer than other nodes wait between requests."""
DNS_PORT: Final = 53
TLS_PORT: Final = 853

_log = logging.getLogger("dns_node.copies")


@lru_cache(maxsize=64)
def _primaries_of(entry: SecondarySection, sources: Sources) -> tuple[Primary, ...]:
    port = DNS_PORT if entry.tls is None else TLS_PORT
    return tuple(Primary(one.host, one.port or port, entry.tls, sources) for one in entry.primaries)


class ZoneRefresher:
    """The main loop of the transfer process. It keeps the schedule in line with the store and with
    the node, and reports the state of the zones. `ZoneChecks` contacts the primaries."""

    def __init__(self, data_directory: str, channel: socket.socket, world: World):
        self._clock, self._rng, self._channel = world.clock, world.rng, channel
        self._data_directory = path = Path(data_directory)
        make_directory(path / DIRECTORY)
        self._store = SharedStore(path)
        self._copies = RefreshSchedule()
        self._entries = SecondaryEntries()
        self._awaited: dict[WireName, Secondary] = {}
        self._catalogs: dict[WireName, SecondarySection | None] = {}
        """The entries of the catalogs, as their members last saw them."""
        self._changed = ChangedZones(self._possible_zones)
        self._states, self._notified = ZoneTable(path, STATES), ZoneTable(path, NOTIFIED)
        self._checks = ZoneChecks(
            self._copies, self, Fetcher(self._store, world), self._notified, path, channel, world
        )
        self._unsaved = ""
        """Why the tables can't be used."""
        self._known_alarms, self._started_s = Alarms(world.clock), world.clock.monotonic()
        self._orders: Follow | None = None
        self._keys: dict[str, TsigKey] = {}
        self._sources = Sources()
        self._is_informed = self._is_loaded = False
        """Whether all zones are known. Until then, a report would say that none is stale."""
        self._expired = ExpiredZones(path)
        self._copies.expired.update(self._expired.read())
        self._expired_s = self._reported_s = self._page_s = self._offset_s = 0.0
        self._page, self._buckets = StalePage({}), range(BUCKETS)
        if saved := read_states(path / DIRECTORY):
            self._states.put({parse_name(each.name): compose_state(each) for each in saved})
        (path / DIRECTORY / FILE).unlink(missing_ok=True)

    async def run(self) -> None:
        """Run the refresh loop forever."""
        asyncio.get_running_loop().add_reader(self._channel, self._on_node_message)
        memory = MemoryReclaimer(self._clock)
        while True:
            memory.assist_collector()
            has_more = False
            try:
                has_more = self.tick()
            except StoreError as error:
                _log.debug("zone refresh is postponed: %s", error)
            await asyncio.sleep(0.01 if has_more else TICK_S)

    def tick(self) -> bool:
        """Do one batch of work, and return whether more remains."""
        now_s, now_ms = self._clock.monotonic(), self._clock.time_ns() // 1_000_000
        if self._orders is None:
            return False
        if abs(now_ms / 1000 - now_s - self._offset_s) > 1:
            self._offset_s = now_ms / 1000 - now_s
            self._copies.recall(now_s, now_ms)
        has_more = self._read_changes() | self._copies.advance(now_s)
        is_report_due = now_s - self._reported_s >= REPORT_S
        try:
            self._save_expired(now_s)
            has_more |= self._checks.read_notified()
            if is_report_due or len(self._copies.unsaved) >= STATES_AT_ONCE:
                self._save_states(now_s, now_ms)
        except OSError as error:  # A full disk, for example. The zones are still refreshed.
            self._unsaved = str(error)
        self._checks.begin()
        if is_report_due:
            self._reported_s = now_s
            self._checks.fetcher.streams.close()
            self._report(now_s)
        return has_more

    def _save_expired(self, now_s: float) -> None:
        expired = self._copies.expired
        if now_s >= self._expired_s + len(expired) / EXPIRED_PER_S:
            self._expired_s = now_s
            if expired != self._expired.read():
                write_expired(self._data_directory, expired)

    def _save_states(self, now_s: float, now_ms: int) -> None:
        copies = self._copies
        some = sorted(islice(copies.unsaved, STATES_AT_ONCE))  # Each page is written once.
        self._states.put({apex: compose_state(copies.state(apex, now_s, now_ms)) for apex in some})
        copies.unsaved.difference_update(some)
        copies.unsaved = copies.unsaved or set()  # An emptied set keeps its size.
        if self._states.was_replaced:
            copies.unsaved.update(copies.zones)
        self._states.was_replaced, self._unsaved = False, ""

    def _report(self, now_s: float) -> None:
        copies = self._copies
        if not self._is_loaded:
            return
        if now_s >= self._page_s + PAGE_S or len(self._buckets) == BUCKETS:
            ages_s, self._buckets = copies.stale(now_s, self._buckets.stop % BUCKETS)
            names = {name_text(apex): age_s for apex, age_s in ages_s.items()}
            problems: dict[str, list[str]] = {}
            for apex in ages_s.keys() & copies.failing:
                problems.setdefault(copies.zones[apex].problem[:300], []).append(name_text(apex))
            self._page = StalePage(names, self._buckets.start, self._buckets.stop, problems)
            self._page_s = now_s
        counts = {
            "": len(copies.zones),
            "lacking": len(copies.lacking),
            "expired": len(copies.expired),
            "not checked": len(copies.failing),
        }
        is_empty = len(copies.lacking) == len(copies.zones)
        is_informed = self._is_informed or copies.is_leading or is_empty
        # The saved ages of a follower are too high until it hears from the leader.
        may_alarm = is_informed or now_s >= self._started_s + REPORT_VALID_S
        status = RefreshStatus(
            list(copies.alarms.active(self._known_alarms, now_s)) if may_alarm else [],
            {name: text.as_hint() for name, text in copies.queues.backlogs(now_s)},
            counts,
            self._page,
            is_informed=is_informed,
            needs_ages=bool(copies.ageless),
            unsaved=self._unsaved,
            expired=describe_expired(copies.expired) if may_alarm else "",
        )
        send_message(self._channel, status)

    # ---- what has changed

    def _possible_zones(self) -> set[WireName]:
        """Return the zones that may have to be followed or forgotten, even if the store lacks
        them."""
        with self._store.snapshot() as snapshot:
            found = {*self._copies.zones, *self._awaited, *self._entries.apexes(snapshot)}
        with suppress(OSError):
            found.update(apex for _, apex, _ in self._states.rows() if not self._is_loaded)
        return found

    def _read_changes(self) -> bool:
        """Follow the next changed zones, and return whether more remain."""
        with self._store.snapshot(SharedReader) as snapshot:
            self._follow(snapshot, self._changed.next_zones(snapshot))
        self._changed.finish()
        if not (self._is_loaded or self._changed.is_comparing):
            self._is_loaded = True
            self._copies.expired.intersection_update(self._copies.zones)
        return self._changed.has_more

    def _follow(self, snapshot: LmdbReader, apexes: Collection[WireName]) -> None:
        """Bring the schedule of the zones at *apexes* in line with *snapshot*."""
        now_s, zones = self._clock.monotonic(), self._copies.zones
        saved: dict[WireName, bytes] = {}
        with suppress(OSError):
            saved = self._states.get(new) if (new := [a for a in apexes if a not in zones]) else {}
        gone = []
        for apex in apexes:
            header = snapshot.zone(apex)
            self._follow_catalogs(snapshot, apex, owner_of(header) if header else None)
            if source := self._entries.source(snapshot, apex, self._awaited.get(apex)):
                copy = self._describe(snapshot, apex, source, now_s)
                copy.is_taken = header is not None and not is_secondary(header)
                self._restore_age(copy, parse_state(saved[apex]) if apex in saved else None)
                self._copies.follow(copy, now_s)
            elif apex in zones or apex in saved:
                self._copies.drop(apex)
                self._checks.cancel(apex)
                # A zone that is listed again keeps its age.
                gone += [] if header and is_secondary(header) else [apex]
        with suppress(OSError):
            self._forget(gone)

    def _forget(self, apexes: list[WireName]) -> None:
        """Delete the rows of former secondary zones. A failing one keeps its age, for UNDO."""
        saved = self._states.get(apexes) if apexes else {}
        states = {apex: parse_state(value) for apex, value in saved.items()}
        self._states.remove(
            apex
            for apex, state in states.items()
            if not state or state.serial is None or not (state.problem or state.is_expired)
        )
        self._notified.remove(apexes)

    def _follow_catalogs(self, snapshot: LmdbReader, apex: WireName, owner: Owner | None) -> None:
        """Look at all zones again if *apex* is a catalog whose entry has changed."""
        member = owner if isinstance(owner, Secondary) else self._awaited.get(apex)
        if member and member.catalog and member.catalog not in self._catalogs:
            self._catalogs[member.catalog] = self._entries.find(snapshot, member.catalog)
        if apex in self._catalogs and self._catalogs[apex] != self._entries.find(snapshot, apex):
            del self._catalogs[apex]
            self._changed.compare_all()

    def _describe(
        self, snapshot: LmdbReader, apex: WireName, source: Source, now_s: float
    ) -> ZoneProgress:
        """Return the state of a zone of which only *snapshot* is known."""
        owner, entry = source
        primaries = _primaries_of(entry, self._sources)
        key = self._keys.get(canonical_key_name(entry.key)) if entry.key else None
        copy = ZoneProgress(apex, primaries if key or not entry.key else (), now_s)
        copy.key, copy.catalog, copy.is_provisional = key, owner.catalog, owner.is_provisional
        known = find_known(snapshot, ConfiguredSecondaryZone(apex, owner, None))
        if known and not owner.is_provisional:
            soa = known.soa.rdatas[0]
            copy.serial, copy.timers, copy.is_assumed = soa_serial(soa), soa_timers(soa), True
        return copy

    def _restore_age(self, copy: ZoneProgress, state: CopyState | None) -> None:
        if copy.timers and state and state.serial == copy.serial:
            copy.saved_ms, copy.is_assumed = state.good_ms, state.is_assumed
            copy.good_s -= max(0, self._clock.time_ns() // 1_000_000 - state.good_ms) / 1000
            copy.reported = state.problem
        elif copy.timers and copy.apex in self._copies.expired:
            copy.good_s -= copy.timers.expire_s

    def follow_now(self, apexes: Collection[WireName]) -> None:
        """See `StoredZones`."""
        with self._store.snapshot(SharedReader) as snapshot:
            self._follow(snapshot, apexes)
            self._changed.skip(snapshot, apexes)

    def configured(self, apexes: Iterable[WireName]) -> list[ConfiguredSecondaryZone]:
        """See `StoredZones`."""
        with self._store.snapshot(SharedReader) as snapshot:
            return [self._configuration(snapshot, apex) for apex in apexes]

    def _configuration(self, snapshot: LmdbReader, apex: WireName) -> ConfiguredSecondaryZone:
        source = self._entries.source(snapshot, apex, self._awaited.get(apex))
        if source is None:
            raise ForeignZone("it is no longer a secondary zone")
        key = self._keys.get(canonical_key_name(name)) if (name := source.entry.key) else None
        if name and key is None:
            raise ForeignZone(f"this node can't read the TSIG key {name}")
        is_in_file = self._entries.in_file is not None
        return ConfiguredSecondaryZone(
            apex, source.owner.with_primary_serial(None), key, is_in_file
        )

    # ---- the node

    def _on_node_message(self) -> None:
        while (message := pipe.receive(self._channel)) is not None:
            try:
                self._run_command(message, self._clock.monotonic())
            except ValueError:
                _log.exception("invalid message from the node")

    def _run_command(self, message: dict[str, Any], now_s: float) -> None:
        match parse_message(message, RefreshCommand):
            case Follow() as orders:
                self._obey(orders, now_s)
            case Awaited(owners):
                self._await(owners)
            case Retransfer(name, number):
                self._checks.retransfer(parse_name(name), number)
            case StaleZones(page):
                self._hear(page, now_s)
            case Taken(number, why):
                self._checks.commits.on_taken(number, AlarmText.of(why))

    def _await(self, owners: dict[str, str]) -> None:
        for name, stored in owners.items():
            apex, owner = parse_name(name), parse_owner(stored)
            self._awaited.pop(apex, None)
            if isinstance(owner, Secondary):
                self._awaited[apex] = owner
            if stored or apex in self._copies.lacking:
                self._changed.add([apex])
        self._awaited = self._awaited or {}  # An emptied dict keeps its size.

    def _hear(self, page: StalePage, now_s: float) -> None:
        ages_s = {parse_name(name): age_s for name, age_s in page.ages_s.items()}
        problems = {parse_name(name): why for why, names in page.problems.items() for name in names}
        self._copies.hear(ages_s, now_s, range(page.start, page.end), problems)
        self._is_informed, self._expired_s = self._is_loaded, 0.0

    def _obey(self, orders: Follow, now_s: float) -> None:
        keys = parse_keys(orders.keys)
        if self._orders and (keys, orders.in_file) != (self._keys, self._entries.in_file):
            self._changed = ChangedZones(self._possible_zones)  # It starts with all zones.
        self._orders, self._keys, self._known_alarms.remembered = orders, keys, orders.told
        self._entries = SecondaryEntries(orders.in_file)
        limits = TransferLimits(records=orders.records, size_octets=orders.octets)
        self._checks.fetcher.limits = limits
        self._sources.addresses = Sources(*orders.sources).addresses
        self._copies.lead(orders.is_leading, now_s, self._rng.random())


def main(world: World) -> int:
    """Run until the parent terminates this process."""
    start = init_helper("dns-copying")
    os.nice(NICENESS)
    configure_allocator()
    logs.begin_helper_logging(start, "copies")
    exclude_existing_objects()

    async def copy() -> None:
        await ZoneRefresher(start["data_dir"], socket.socket(fileno=start["channel"]), world).run()

    try:
        world.run_async(copy())
    except OSError as error:  # A full disk, for example. The node starts this process again.
        _log.error("secondary zones can't be refreshed: %s", error)
    except Exception:
        _log.exception("internal error")
    return 1


if __name__ == "__main__":
    sys.exit(main(World()))
