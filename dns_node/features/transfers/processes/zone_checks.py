"""Checks and transfers the secondary zones that are due, and has the node store them."""

import asyncio
import logging
import socket
from collections.abc import Collection, Coroutine, Iterable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final, Protocol

from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.printable import counted
from dns_node.features.transfers.processes.commits import Commits
from dns_node.features.transfers.processes.copy_list import CheckEnded
from dns_node.features.transfers.processes.handover import DIRECTORY
from dns_node.features.transfers.processes.incoming import (
    ConfiguredSecondaryZone,
    Fetcher,
    ForeignZone,
    Offer,
)
from dns_node.features.transfers.processes.refresh_check import RefreshCheck
from dns_node.features.transfers.processes.refresh_schedule import RefreshSchedule
from dns_node.features.transfers.processes.zone_progress import CheckResult, ZoneProgress
from dns_node.features.transfers.processes.zone_tables import ROWS_AT_ONCE, ZoneTable
from dns_node.system.typed_messages import send_message
from dns_node.system.world import World
from dns_node.transfers.client import Primary
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

THREADS_MAX: Final = 600
"""Threads are started on demand. The limits of the queues normally keep their number low."""

_log = logging.getLogger("dns_node.copies")


class StoredZones(Protocol):
    """Reads the store for the checks. The methods raise StoreError."""

    def follow_now(self, apexes: Collection[WireName]) -> None:
        """Bring the schedule of the zones at *apexes* in line with the store."""

    def configured(self, apexes: Iterable[WireName]) -> list[ConfiguredSecondaryZone]:
        """Return the owners and keys of *apexes*. Raises ForeignZone if one can't be copied."""


class ZoneChecks:
    """Checks the zones that are due in *schedule*, or that have a row in *notified*."""

    def __init__(
        self, schedule: RefreshSchedule, zones: StoredZones, fetcher: Fetcher, notified: ZoneTable,
        data_directory: Path, channel: socket.socket, world: World,
    ):  # fmt: skip
        self._schedule, self._zones, self.fetcher = schedule, zones, fetcher
        self._now, self._rng, self._channel = world.clock.monotonic, world.rng, channel
        self.threads = world.new_pool("check", THREADS_MAX)
        self.commits = Commits(data_directory / DIRECTORY, channel, self.threads, self._start)
        self._notified, self._notified_number = notified, 0
        """The number is that of the last row that was read."""
        self._forced: dict[WireName, list[int]] = {}
        """The zones to transfer in full, with the ids of the requests that wait for that."""
        self._tasks: set[asyncio.Task[None]] = set()

    def read_notified(self) -> bool:
        """Queue the next notified zones, and return whether more remain. Raises OSError."""
        rows, known = self._notified.after(self._notified_number), self._schedule.zones
        if self._notified.was_replaced:
            self._notified.was_replaced, self._notified_number = False, 0
            return True
        if rows:
            self._zones.follow_now([apex for _, apex, _ in rows if apex not in known])
            for self._notified_number, apex, address in rows:
                if copy := known.get(apex):
                    self._schedule.tell(copy, address.decode(), self._now())
        return len(rows) == ROWS_AT_ONCE

    def retransfer(self, apex: WireName, number: int) -> None:
        """Transfer a zone in full, and then answer the node's request *number*."""
        with suppress(StoreError):
            self._zones.follow_now([apex])
        if copy := self._schedule.zones.get(apex):
            self._forced.setdefault(apex, []).append(number)
            self._schedule.tell(copy, "", self._now())
        else:
            self._end_requests([number], f"{name_text(apex)} is not a secondary zone")

    def cancel(self, apex: WireName) -> None:
        """Answer the requests for a zone that has left the schedule."""
        self._end_requests(self._forced.pop(apex, ()), "it is no longer a secondary zone")

    def _end_requests(self, numbers: Iterable[int], why: str) -> None:
        for number in numbers:
            send_message(self._channel, CheckEnded(number, str(why)[:1000]))

    def begin(self) -> None:
        """Start the checks for which the queues have room."""
        for copy in self._schedule.begin(self._now()):
            asked = self._forced.pop(copy.apex, None)
            primary = copy.in_order(self._schedule.queues.silent)[0]
            may_join = asked is None and primary in self.fetcher.answering
            if may_join and (others := self._schedule.join(copy)):
                self._start(self._copy_together([copy, *others], primary))
                continue
            is_forced = asked is not None or copy.is_provisional
            check = RefreshCheck(self._schedule, copy, self, self._now, is_forced=is_forced)
            notified_number = self._notified_number if copy.notified_by else 0
            self._start(self._check(copy, check, asked, notified_number))

    def _start(self, work: Coroutine[Any, Any, None]) -> None:
        self._tasks.add(task := asyncio.create_task(work))
        task.add_done_callback(self._tasks.discard)

    # ---- many new zones

    async def _copy_together(self, copies: list[ZoneProgress], primary: Primary) -> None:
        """Transfer new zones in one thread. A zone that fails gets an ordinary check, which asks
        the other primaries and reports the problem."""
        started_s, results = self._now(), dict.fromkeys((each.apex for each in copies), False)
        try:
            results = await self._store_new(list(results), primary)
        except Exception as error:
            if not isinstance(error, ForeignZone | StoreError):
                _log.exception("internal error")
        now_s, result = self._now(), CheckResult(str(primary))
        for copy in copies:
            if results.get(copy.apex):
                self._schedule.end(copy, result, now_s, self._rng.random())
            else:
                self._schedule.put_back(copy, now_s, has_failed=copy.apex in results)
        self.begin()
        if stored := [apex for apex, is_stored in results.items() if is_stored]:
            _log.info(
                "copied %s from %s, such as %s (%.1f s)",
                counted(len(stored), "new zone"), primary, name_text(stored[0]), now_s - started_s,
            )  # fmt: skip

    async def _store_new(self, apexes: list[WireName], primary: Primary) -> dict[WireName, bool]:
        """Return whether each zone was stored. Zones for which there was no time are left out."""
        fetch = partial(self.fetcher.fetch_new, self._zones.configured(apexes), primary)
        tried = await asyncio.get_running_loop().run_in_executor(self.threads, fetch)
        fetched = {apex: each for apex, each in tried.items() if each}
        commits = (self.commits.commit(*each) for each in fetched.values())
        errors = await asyncio.gather(*commits, return_exceptions=True)
        self._zones.follow_now(fetched.keys() & self._schedule.lacking)
        stored = {apex for apex, error in zip(fetched, errors, strict=True) if error is None}
        return {apex: apex in stored for apex in tried}

    # ---- one zone

    async def _check(
        self, copy: ZoneProgress, check: RefreshCheck, asked: list[int] | None, notified_number: int
    ) -> None:
        result, apex = await check.run(), copy.apex
        if result.problem and asked is not None:
            self._forced.setdefault(apex, [])
        if result.problem and result.problem != (copy.result and copy.result.problem):
            _log.warning("the zone %s: %s", name_text(apex), result.problem)
        self._schedule.end(copy, result, self._now(), self._rng.random())
        self.begin()
        self._end_requests(asked or (), result.problem)
        if notified_number and not result.problem:
            with suppress(OSError):
                self._notified.remove([apex], notified_number)

    async def query(self, copy: ZoneProgress, primary: Primary) -> Offer:
        """Run `Fetcher.check` in a thread."""
        (wanted,) = self._zones.configured([copy.apex])
        check = partial(self.fetcher.check, wanted, primary)
        offer = await asyncio.get_running_loop().run_in_executor(self.threads, check)
        if offer.stored_serial != copy.serial:
            # Another node has stored a new version, which must not be treated as expired.
            self._zones.follow_now([copy.apex])
        return offer

    async def transfer(
        self, copy: ZoneProgress, primary: Primary, *, is_forced: bool, replacement: Offer | None
    ) -> None:
        """Run `Fetcher.fetch` in a thread, and have the node store the result."""
        started_s, (wanted,) = self._now(), self._zones.configured([copy.apex])
        fetch = partial(
            self.fetcher.fetch, wanted, primary, is_forced=is_forced, replacement=replacement
        )
        fetched = await asyncio.get_running_loop().run_in_executor(self.threads, fetch)
        if fetched is None:
            return
        async with self.commits.room:
            # The primary can send the next zones meanwhile, which then share one change.
            self._schedule.queues.release(copy.apex, self._now())
            self.begin()
            await self.commits.commit(*fetched)
        self._zones.follow_now([copy.apex])
        _log.info(
            "%s has serial %d now, from %s (%.1f s)",
            name_text(copy.apex), fetched[0].serial, primary, self._now() - started_s,
        )  # fmt: skip
