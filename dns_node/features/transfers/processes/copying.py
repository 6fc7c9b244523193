"""The process that transfers secondary zones from their primaries.

It is a separate process so that a large or endless transfer blocks neither the node nor its replies
to other servers.

Its startup parameters are passed in the environment (see `system.process`)::

    {"parent": PID, "channel": 7, "data_dir": "/…", "node": "0",
     "log_level": "info", "log_format": "text"}

The list of zones, the notifications and the states are in `zone_tables`; TSIG keys are sent only
over the control channel.  The node sends a `RefreshCommand`, and receives a `CopyReport`.  The
names of expired zones are written to a file (`expired_zones`).
"""

import asyncio
import logging
import os
import socket
import sys
from collections.abc import Collection, Coroutine, Iterable
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any, Final

from dns_node.diagnostics import logs
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.messages import Hint
from dns_node.features.transfers.processes.commits import Commits
from dns_node.features.transfers.processes.copy_list import (
    CheckEnded,
    Follow,
    ListedSecondaryZone,
    RefreshCommand,
    RefreshStatus,
    Retransfer,
    StaleZones,
    Taken,
    parse_keys,
    parse_listed,
)
from dns_node.features.transfers.processes.expired_zones import ExpiredZones, write_expired
from dns_node.features.transfers.processes.handover import DIRECTORY
from dns_node.features.transfers.processes.incoming import (
    ConfiguredSecondaryZone,
    Fetcher,
    ForeignZone,
    Offer,
    find_known,
)
from dns_node.features.transfers.processes.refresh_check import RefreshCheck
from dns_node.features.transfers.processes.refresh_schedule import RefreshSchedule, ZoneProgress
from dns_node.features.transfers.processes.zone_tables import (
    LISTED,
    NOTIFIED,
    ROWS_AT_ONCE,
    STATES,
    ZoneTable,
)
from dns_node.service.changed_zones import ChangedZones
from dns_node.store.private_files import make_directory
from dns_node.store.reader import LmdbReader
from dns_node.store.shared_store import SharedStore
from dns_node.system import pipe
from dns_node.system.process import init_helper
from dns_node.system.typed_messages import parse_message, send_message
from dns_node.system.unused_memory import MemoryReclaimer, configure_allocator
from dns_node.system.world import World
from dns_node.transfers.client import Primary, TransferLimits
from dns_node.transfers.secondary_zone_state import (
    BUCKETS,
    FILE,
    StalePage,
    compose_state,
    parse_state,
    read_states,
)
from dns_node.transports.source_addresses import Sources
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import SoaTimers, soa_serial, soa_timers
from dns_node.wire.tsig import TsigKey

NICENESS: Final = 5
"""Run at a lower priority than the workers that answer queries."""
TICK_S: Final = 0.25
THREADS_MAX: Final = 600
"""Threads are started on demand. The limits of the queues normally keep their number low."""
EXPIRED_PER_S: Final = 5000
"""The more zones have expired, the less often their file is written, because workers parse it."""
REPORT_S: Final = 1.0
PAGE_S: Final = 6.5
"""How long a part of the stale zones is reported: longer than other nodes wait between requests."""
ALARMS_MAX: Final = 20

_log = logging.getLogger("dns_node.copies")


class ZoneRefresher:
    """The main loop of the transfer process, which refreshes secondary zones from their
    primaries."""

    def __init__(self, data_directory: str, channel: socket.socket, world: World):
        self._clock, self._rng, self._channel = world.clock, world.rng, channel
        self._data_directory = path = Path(data_directory)
        make_directory(path / DIRECTORY)
        self._store = SharedStore(path)
        self._fetcher = Fetcher(self._store, world)
        self._threads = world.new_pool("check", THREADS_MAX)
        self._commits = Commits(path / DIRECTORY, channel, self._threads, self._start)
        self._copies = RefreshSchedule()
        self._listed, self._states = ZoneTable(path, LISTED), ZoneTable(path, STATES)
        self._notified = ZoneTable(path, NOTIFIED)
        self._listed_number = self._notified_number = 0
        """The last rows that were read."""
        self._changed: ChangedZones | None = None
        self._orders: Follow | None = None
        self._keys: dict[str, TsigKey] = {}
        self._sources = Sources()
        self._is_loaded = False
        """Whether all zones are known. Until then, a report would say that none is stale."""
        self._forced: dict[WireName, list[int]] = {}
        """The zones to transfer in full, with the ids of the requests that wait for that."""
        self._expired = set(ExpiredZones(path).read())
        self._copies.expired.update(self._expired)
        self._expired_s = self._reported_s = self._page_s = self._offset_s = 0.0
        self._page, self._buckets = StalePage({}), range(BUCKETS)
        self._tasks: set[asyncio.Task[None]] = set()
        if saved := read_states(path / DIRECTORY):
            self._states.put({parse_name(each.name): compose_state(each) for each in saved})
        (path / DIRECTORY / FILE).unlink(missing_ok=True)

    async def run(self) -> None:
        """Run the refresh loop forever. Raises OSError if a table fails."""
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

    def _start(self, work: Coroutine[Any, Any, None]) -> None:
        self._tasks.add(task := asyncio.create_task(work))
        task.add_done_callback(self._tasks.discard)

    def tick(self) -> bool:
        """Do one batch of work, and return whether more remains."""
        now_s, now_ms = self._clock.monotonic(), self._clock.time_ns() // 1_000_000
        if self._orders is None:
            return False
        if abs(now_ms / 1000 - now_s - self._offset_s) > 1:
            self._offset_s = now_ms / 1000 - now_s
            self._copies.recall(now_s, now_ms)
        has_more = self._read_changes(now_s) | self._copies.advance(now_s)
        has_more |= self._orders.is_listed and self._read_list()
        has_more |= self._read_notified(now_s)
        self._begin_checks()
        expired = self._copies.expired
        if now_s >= self._expired_s + len(expired) / EXPIRED_PER_S:
            self._expired_s = now_s
            if expired != self._expired:
                write_expired(self._data_directory, expired)
                self._expired = set(expired)
        unsaved = self._copies.unsaved
        if now_s - self._reported_s >= REPORT_S or len(unsaved) >= ROWS_AT_ONCE:
            some = [unsaved.pop() for _ in range(min(len(unsaved), 4 * ROWS_AT_ONCE))]
            self._states.put({a: compose_state(self._copies.state(a, now_s, now_ms)) for a in some})
        if now_s - self._reported_s >= REPORT_S:
            self._reported_s = now_s
            self._fetcher.streams.close()
            self._report(now_s)
        return has_more

    def _report(self, now_s: float) -> None:
        copies = self._copies
        if not self._is_loaded:
            return
        if copies.is_leading and (now_s >= self._page_s + PAGE_S or len(self._buckets) == BUCKETS):
            ages_s, self._buckets = copies.stale(now_s, self._buckets.stop % BUCKETS)
            names = {name_text(apex): age_s for apex, age_s in ages_s.items()}
            self._page = StalePage(names, self._buckets.start, self._buckets.stop)
            self._page_s = now_s
        counts = {
            "": len(copies.zones),
            "lacking": len(copies.lacking),
            "expired": len(copies.expired),
            "not checked": len(copies.failing),
        }
        alarms, backlogs = _first(copies.alarms(now_s)), _first(copies.queues.backlogs(now_s))
        page = self._page if copies.is_leading else None
        send_message(self._channel, RefreshStatus(alarms, backlogs, counts, page))

    # ---- what has changed

    def _read_list(self) -> bool:
        """Follow the next changed rows of the list, and return whether more remain."""
        if rows := self._listed.after(self._listed_number):
            self._follow({apex: value for _, apex, value in rows if value})
            self._listed_number = rows[-1][0]
            gone = [apex for _, apex, value in rows if not value]
            for apex in gone:
                self._copies.drop(apex)
                self._end_requests(self._forced.pop(apex, ()), "it is no longer a secondary zone")
            self._states.remove(gone)
            self._notified.remove(gone)
            self._listed.remove(gone, self._listed_number)
        if len(rows) < ROWS_AT_ONCE and not self._is_loaded:
            self._is_loaded = True
            self._copies.expired.intersection_update(self._copies.zones)
        return len(rows) == ROWS_AT_ONCE

    def _follow(self, rows: dict[WireName, bytes]) -> None:
        now_s, now_ms = self._clock.monotonic(), self._clock.time_ns() // 1_000_000
        saved = self._states.get(rows)
        with self._store.snapshot() as snapshot:
            for apex, value in rows.items():
                listed, state = parse_listed(value), parse_state(saved.get(apex, b""))
                is_usable = not listed.key or listed.key in self._keys
                primaries = tuple(Primary(*each, self._sources) for each in listed.primaries)
                new = ZoneProgress(apex, primaries if is_usable else (), now_s, key=listed.key)
                new.serial, new.timers = self._version(snapshot, apex, listed)
                if state and state.serial is not None:
                    new.saved_ms = state.good_ms
                    new.good_s -= max(0, now_ms - state.good_ms) / 1000
                self._copies.follow(new, now_s)

    def _version(
        self, snapshot: LmdbReader, apex: WireName, listed: ListedSecondaryZone
    ) -> tuple[int | None, SoaTimers | None]:
        if known := find_known(snapshot, ConfiguredSecondaryZone(apex, listed.owner, None)):
            return soa_serial(known.soa.rdatas[0]), soa_timers(known.soa.rdatas[0])
        return None, None

    def _read_changes(self, now_s: float) -> bool:
        """Read the versions of the next changed zones, and return whether more remain."""
        with self._store.snapshot() as snapshot:
            if self._changed is None:
                self._changed = ChangedZones(self._copies.zones.keys, snapshot.revision())
            if apexes := self._changed.next_zones(snapshot):
                self._read_versions(snapshot, apexes, now_s)
        self._changed.finish()
        return self._changed.has_more

    def _read_versions(
        self, snapshot: LmdbReader, apexes: Collection[WireName], now_s: float
    ) -> None:
        for apex, value in self._listed.get(apexes).items():
            if copy := self._copies.zones.get(apex):
                self._copies.see(copy, *self._version(snapshot, apex, parse_listed(value)), now_s)

    def _read_notified(self, now_s: float) -> bool:
        """Queue the next notified zones, and return whether more remain."""
        if rows := self._notified.after(self._notified_number):
            self._follow(self._listed.get([a for _, a, _ in rows if a not in self._copies.zones]))
            for self._notified_number, apex, address in rows:
                if copy := self._copies.zones.get(apex):
                    self._copies.tell(copy, address.decode(), now_s)
        return len(rows) == ROWS_AT_ONCE

    # ---- one zone

    def _begin_checks(self) -> None:
        now = self._clock.monotonic
        for copy in self._copies.begin(now()):
            asked = self._forced.pop(copy.apex, None)
            check = RefreshCheck(self._copies, copy, self, now, is_forced=asked is not None)
            notified_number = self._notified_number if copy.notified_by else 0
            self._start(self._check(copy, check, asked, notified_number))

    async def _check(
        self, copy: ZoneProgress, check: RefreshCheck, asked: list[int] | None, notified_number: int
    ) -> None:
        result, apex = await check.run(), copy.apex
        if result.problem and asked is not None:
            self._forced.setdefault(apex, [])
        if result.problem and result.problem != (copy.result and copy.result.problem):
            _log.warning("the zone %s: %s", name_text(apex), result.problem)
        self._copies.end(copy, result, self._clock.monotonic(), self._rng.random())
        self._begin_checks()
        self._end_requests(asked or (), result.problem)
        if notified_number and not result.problem:
            self._notified.remove([apex], notified_number)

    def _end_requests(self, numbers: Iterable[int], why: str) -> None:
        for number in numbers:
            send_message(self._channel, CheckEnded(number, str(why)[:1000]))

    def _configured(self, apex: WireName) -> ConfiguredSecondaryZone:
        if not (found := self._listed.get([apex])):
            raise ForeignZone("it is no longer a secondary zone")
        listed = parse_listed(found[apex])
        if listed.key and listed.key not in self._keys:
            raise ForeignZone(f"this node can't read the TSIG key {listed.key}")
        return ConfiguredSecondaryZone(apex, listed.owner, self._keys.get(listed.key))

    def _read_version(self, copy: ZoneProgress) -> None:
        with self._store.snapshot() as snapshot:
            self._read_versions(snapshot, [copy.apex], self._clock.monotonic())

    async def query(self, copy: ZoneProgress, primary: Primary, *, is_optional: bool) -> Offer:
        """Run `Fetcher.check` in a thread."""
        wanted = self._configured(copy.apex)
        check = partial(self._fetcher.check, wanted, primary, is_optional=is_optional)
        offer = await asyncio.get_running_loop().run_in_executor(self._threads, check)
        if offer.stored_serial != copy.serial:
            # Another node has stored a new version, which must not be treated as expired.
            self._read_version(copy)
        return offer

    async def transfer(
        self, copy: ZoneProgress, primary: Primary, *, is_forced: bool, replacement: Offer | None
    ) -> None:
        """Run `Fetcher.fetch` in a thread, and have the node store the result."""
        started_s, wanted = self._clock.monotonic(), self._configured(copy.apex)
        fetch = partial(
            self._fetcher.fetch, wanted, primary, is_forced=is_forced, replacement=replacement
        )
        fetched = await asyncio.get_running_loop().run_in_executor(self._threads, fetch)
        if fetched is None:
            return
        async with self._commits.room:
            # The primary can send the next zones meanwhile, which then share one change.
            self._copies.queues.release(copy.apex, self._clock.monotonic())
            self._begin_checks()
            await self._commits.commit(*fetched)
        self._read_version(copy)
        _log.info(
            "%s has serial %d now, from %s (%.1f s)",
            name_text(copy.apex), fetched[0].serial, primary, self._clock.monotonic() - started_s,
        )  # fmt: skip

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
            case Retransfer(name, number):
                apex = parse_name(name)
                self._follow(listed := self._listed.get([apex]))
                if listed:
                    self._forced.setdefault(apex, []).append(number)
                    self._copies.tell(self._copies.zones[apex], "", now_s)
                else:
                    self._end_requests([number], f"{name} is not a secondary zone")
            case StaleZones(page):
                ages_s = {parse_name(name): age_s for name, age_s in page.ages_s.items()}
                self._copies.hear(ages_s, now_s, range(page.start, page.end))
            case Taken(number, why):
                self._commits.on_taken(number, AlarmText.of(why))

    def _obey(self, orders: Follow, now_s: float) -> None:
        self._orders, keys, self._keys = orders, self._keys, parse_keys(orders.keys)
        self._fetcher.limits = TransferLimits(records=orders.records, size_octets=orders.octets)
        self._sources.addresses = Sources(*orders.sources).addresses
        self._copies.lead(orders.is_leading, now_s)
        if names := {name for name, _ in keys.items() ^ self._keys.items()}:
            apexes = (apex for apex, copy in self._copies.zones.items() if copy.key in names)
            while some := list(islice(apexes, ROWS_AT_ONCE)):
                self._follow(self._listed.get(some))


def _first(alarms: Iterable[tuple[str, AlarmText]]) -> dict[str, Hint]:
    return {name: text.as_hint() for name, text in islice(alarms, ALARMS_MAX)}


def main(world: World) -> int:
    """Run until the parent terminates this process."""
    start = init_helper("dns-copying")
    os.nice(NICENESS)
    configure_allocator()
    logs.begin_helper_logging(start, "copies")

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
