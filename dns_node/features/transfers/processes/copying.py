"""The process that transfers secondary zones from their primaries.

It is a separate process so that a large or endless transfer blocks neither the node nor its replies
to other servers.

Its startup parameters are passed in the environment (see `system.process`)::

    {"parent": PID, "channel": 7, "data_dir": "/…", "node": "0",
     "log_level": "info", "log_format": "text"}

The list of zones is passed in a file (`copy_list`), because control messages are limited in size;
TSIG keys are sent only over the control channel.  The node sends a `RefreshCommand`, and receives
a `CopyReport`.  The names of expired zones are written to a file (`expired_zones`).
"""

import asyncio
import logging
import os
import socket
import sys
from functools import partial
from itertools import count, islice
from pathlib import Path
from typing import Any, Final

import msgspec

from dns_node.diagnostics import logs
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.zone.owner import is_listed_as, primary_serial
from dns_node.features.transfers.processes.copy_list import (
    CheckEnded,
    CheckZone,
    Follow,
    RefreshCommand,
    RefreshStatus,
    StaleZones,
    Taken,
    Transferred,
    parse_keys,
    read_list,
)
from dns_node.features.transfers.processes.expired_zones import write_expired
from dns_node.features.transfers.processes.handover import DIRECTORY, OUTDATED
from dns_node.features.transfers.processes.incoming import (
    ConfiguredSecondaryZone,
    Fetcher,
    Offer,
    Outdated,
    find_known,
)
from dns_node.features.transfers.processes.refresh_check import RefreshCheck
from dns_node.features.transfers.processes.refresh_schedule import RefreshSchedule, ZoneProgress
from dns_node.store.private_files import make_directory
from dns_node.store.reader import LmdbReader
from dns_node.store.shared_store import SharedStore
from dns_node.system import pipe
from dns_node.system.process import init_helper
from dns_node.system.typed_messages import parse_message, send_message
from dns_node.system.world import World
from dns_node.transfers.client import Primary, TransferError
from dns_node.transfers.secondary_zone_state import read_states, write_states
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import soa_timers

NICENESS: Final = 5
"""Run at a lower priority than the workers that answer queries."""
TICK_S: Final = 0.25
CHECKS: Final = 16
TRANSFERS: Final = 6
"""Maximum numbers of concurrent SOA checks and zone transfers; further ones wait."""
WRITE_S: Final = 2.0
ZONES_PER_WRITE_S: Final = 500
ZONES_PER_LOOK_S: Final = 5000
REPORT_S: Final = 1.0
COMMIT_TIMEOUT_S: Final = 900.0
ALARMS_MAX: Final = 20

_log = logging.getLogger("dns_node.copies")


class ZoneRefresher:
    """The main loop of the transfer process, which refreshes secondary zones from their
    primaries."""

    def __init__(self, data_directory: str, channel: socket.socket, world: World):
        self._clock, self._rng = world.clock, world.rng
        self._directory = Path(data_directory) / DIRECTORY
        make_directory(self._directory)
        self._data_directory = Path(data_directory)
        self._store = SharedStore(self._data_directory)
        self._fetcher = Fetcher(self._store, self._directory, world)
        self._copies = RefreshSchedule()
        self._channel, self._numbers = channel, count(1)
        self._committing: dict[int, asyncio.Future[str]] = {}
        self._checks = world.new_pool("check", CHECKS)
        self._transfers = world.new_pool("transfer", TRANSFERS)
        now_ms = self._clock.time_ns() // 1_000_000
        self._saved_ms = {parse_name(one.name): one.good_ms for one in read_states(self._directory)}
        self._ages_s: dict[WireName, float] = {
            apex: max(0.0, (now_ms - good_ms) / 1000) for apex, good_ms in self._saved_ms.items()
        }
        self._has_zone_list = False
        """Whether the node has sent the list of zones yet."""
        self._revision: int | None = None
        self._seen_s = float("-inf")
        self._expired: list[WireName] | None = None
        self._written_s = self._reported_s = 0.0
        self._tasks: set[asyncio.Task[None]] = set()

    async def run(self) -> None:
        """Run the refresh loop forever."""
        asyncio.get_running_loop().add_reader(self._channel, self._on_node_message)
        while True:
            try:
                self._tick(self._clock.monotonic())
            except StoreError as error:
                _log.debug("zone refresh is postponed: %s", error)
            await asyncio.sleep(TICK_S)

    def _tick(self, now_s: float) -> None:
        if not self._has_zone_list:
            return  # An empty report or state file would say that no zone is stale.
        self._read_versions(now_s)
        for copy in list(islice(self._copies.due(now_s), CHECKS)):
            copy.is_busy = True
            task = asyncio.create_task(self._check(copy))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
        expired = self._copies.expired(now_s)
        if expired != self._expired:
            write_expired(self._data_directory, expired)
            self._expired = expired
        if now_s - self._reported_s >= REPORT_S:
            self._reported_s = now_s
            stale = self._copies.stale(now_s)
            names = None if stale is None else {name_text(apex): s for apex, s in stale.items()}
            alarms = {
                name: text.as_hint()
                for name, text in islice(self._copies.alarms(now_s), ALARMS_MAX)
            }
            send_message(self._channel, RefreshStatus(alarms, names))
        if now_s - self._written_s >= WRITE_S + len(self._copies.zones) / ZONES_PER_WRITE_S:
            self._written_s = now_s
            now_ms = self._clock.time_ns() // 1_000_000
            self._copies.recall(self._saved_ms, now_s, now_ms)
            write_states(self._directory, self._copies.states(now_s, now_ms))

    def _read_versions(self, now_s: float) -> None:
        """Read the stored version of each zone if the store has changed.  The more zones there are,
        the less often this runs."""
        if now_s < self._seen_s + len(self._copies.zones) / ZONES_PER_LOOK_S:
            return
        with self._store.snapshot() as snapshot:
            if (revision := snapshot.revision()) == self._revision:
                return
            for copy in self._copies.zones.values():
                self._read_version(snapshot, copy, now_s)
            self._revision, self._seen_s = revision, now_s

    def _read_version(self, snapshot: LmdbReader, copy: ZoneProgress, now_s: float) -> None:
        wanted = copy.wanted
        header = snapshot.zone(wanted.apex)
        is_ours = header is not None and is_listed_as(header, wanted.owner)
        serial = primary_serial(header) if header is not None and is_ours else None
        if serial != copy.serial or copy.timers is None:
            known = find_known(snapshot, wanted)
            timers = None if known is None else soa_timers(known.soa.rdatas[0])
            self._copies.see(copy, serial, timers, now_s)

    # ---- one zone

    async def _check(self, copy: ZoneProgress) -> None:
        is_forced, copy.is_forced = copy.is_forced, False
        asked, copy.asked = copy.asked, []
        why = "the store is closed"
        try:
            why = await self._check_with(copy, is_forced)
        except StoreError as error:
            _log.debug("zone refresh is postponed: %s", error)
        finally:
            copy.is_busy = False
        for number in asked:
            send_message(self._channel, CheckEnded(number, why[:1000]))

    async def _check_with(self, copy: ZoneProgress, is_forced: bool) -> str:
        """Refresh the secondary zone *copy*. Return '' on success, otherwise the reasons for the
        failure."""
        check = RefreshCheck(self._copies, copy, self, self._clock.monotonic, is_forced=is_forced)
        result = await check.run()
        if result.problem:
            copy.is_forced |= is_forced
            if result.problem != copy.problem:
                _log.warning("the zone %s: %s", name_text(copy.wanted.apex), result.problem)
        now_s = self._clock.monotonic()
        with self._store.snapshot() as snapshot:
            self._read_version(snapshot, copy, now_s)
        self._copies.end(copy, result, now_s, self._rng.random())
        return str(result.problem)

    async def query(self, copy: ZoneProgress, primary: Primary, *, is_optional: bool) -> Offer:
        """Run `Fetcher.check` in a thread."""
        check = partial(self._fetcher.check, copy.wanted, primary, is_optional=is_optional)
        offer = await asyncio.get_running_loop().run_in_executor(self._checks, check)
        if offer.stored_serial != copy.serial:
            # Another node has stored a new version, which must not be treated as expired.
            with self._store.snapshot() as snapshot:
                self._read_version(snapshot, copy, self._clock.monotonic())
        return offer

    async def transfer(
        self,
        wanted: ConfiguredSecondaryZone,
        primary: Primary,
        *,
        is_forced: bool,
        replacement: Offer | None,
    ) -> None:
        """Run `Fetcher.fetch` in a thread, and have the node store the result."""
        started_s = self._clock.monotonic()
        fetch = partial(
            self._fetcher.fetch, wanted, primary, is_forced=is_forced, replacement=replacement
        )
        fetched = await asyncio.get_running_loop().run_in_executor(self._transfers, fetch)
        if fetched is None:
            return
        path, serial = fetched
        why = await self._hand_over(path)
        if why == OUTDATED:
            raise Outdated
        if why:
            raise TransferError(why)
        _log.info(
            "%s has serial %d now, from %s (%.1f s)",
            name_text(wanted.apex), serial, primary, self._clock.monotonic() - started_s,
        )  # fmt: skip

    async def _hand_over(self, path: Path) -> str:
        """Ask the node to propose the zone version in the file *path*.  Return '' on success,
        otherwise the reason."""
        number = next(self._numbers)
        future: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        self._committing[number] = future
        try:
            if not send_message(self._channel, Transferred(number, str(path))):
                return "the node is overloaded"
            return await asyncio.wait_for(future, COMMIT_TIMEOUT_S)
        except TimeoutError:
            return "timed out waiting for the node to store the zone"
        finally:
            del self._committing[number]
            path.unlink(missing_ok=True)

    # ---- the node

    def _on_node_message(self) -> None:
        while (message := pipe.receive(self._channel)) is not None:
            try:
                self._run_command(message, self._clock.monotonic())
            except (OSError, ValueError, KeyError, msgspec.ValidationError):
                _log.exception("invalid message from the node")

    def _run_command(self, message: dict[str, Any], now_s: float) -> None:
        match parse_message(message, RefreshCommand):
            case Follow(keys, is_leading):
                wanted, self._fetcher.limits = read_list(self._directory, parse_keys(keys))
                self._copies.lead(is_leading, now_s)
                self._copies.follow(wanted, self._ages_s, now_s)
                self._ages_s, self._has_zone_list = {}, True
                self._revision, self._seen_s = None, float("-inf")
            case CheckZone(name, address, number):
                is_copied = self._copies.tell(parse_name(name), address, now_s, number)
                if number and not is_copied:
                    send_message(
                        self._channel, CheckEnded(number, f"{name} is not a secondary zone")
                    )
            case StaleZones(stale):
                ages_s = {parse_name(name): age_s for name, age_s in stale.items()}
                self._copies.hear(ages_s, now_s)
            case Taken(number, why):
                future = self._committing.get(number)
                if future is not None and not future.done():
                    future.set_result(AlarmText.of(why))


def main(world: World) -> int:
    """Run until the parent terminates this process."""
    start = init_helper("dns-copying")
    os.nice(NICENESS)
    logs.begin_helper_logging(start, "copies")

    async def copy() -> None:
        await ZoneRefresher(start["data_dir"], socket.socket(fileno=start["channel"]), world).run()

    try:
        world.run_async(copy())
    except Exception:
        _log.exception("internal error")
    return 1


if __name__ == "__main__":
    sys.exit(main(World()))
