"""Notifies secondary servers of changed zones while this node is the leader (RFC 1996).

No state is handed over when the leader changes.  The new leader queries the secondaries for their
serials, starting with recently changed zones, and notifies those that are behind.
"""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Final

import msgspec

from dns_node.config.secondary_servers import parse_secondary
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.answer.views import NO_VIEWS
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.features.transfers.processes.changed_zones import REVISIONS_MAX, find_changed
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.exchange_control import (
    NotifyOrders,
    ServerSerial,
    Suspended,
)
from dns_node.features.transfers.processes.name_servers import NameServerAddresses
from dns_node.features.transfers.processes.notify_client import REPLY_S, NotifyClient
from dns_node.service.access.zone_access import existing_keys, read_access
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.shared_store import SharedStore
from dns_node.system.local_addresses import is_local_address
from dns_node.system.world import World
from dns_node.transfers.notify_schedule import NotifyScheduler, NotifyState, Secondary, Task
from dns_node.transfers.secondary_state import SecondaryState, describe_states, show_server
from dns_node.transports.source_addresses import Sources
from dns_node.wire.names import end_of_name, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS, SOA
from dns_node.wire.tsig import TsigKey

TICK_S: Final = 0.2
REPORT_S: Final = 1.0
FAULT_S: Final = 10.0
ASKED_AT_ONCE: Final = 200
CHECKS_PER_S: Final = 200.0
"""Number of zones per second for which a new leader queries the secondaries' serials."""
ZONES_AT_ONCE: Final = 500
PORT: Final = 53
SOON_S: Final = 30.0
"""The notifier is not suspended if a retry is due within this time."""
SUSPENDED_ZONES_MAX: Final = 5000
"""With more zones, handing over their state would delay the node and the next NOTIFY."""

_log = logging.getLogger("dns_node.exchange")


class _SavedState(msgspec.Struct, frozen=True):
    """The state of a suspended `Notifier`. All processes have the same monotonic clock."""

    orders: NotifyOrders
    views: str
    revision: int
    states: list[tuple[Secondary, WireName, NotifyState]]
    addresses: dict[WireName, tuple[float, tuple[str, ...]]]
    waiting: dict[WireName, set[WireName]]


class Notifier:
    """Sends NOTIFY messages while `run` is running.  *keys* returns the TSIG keys; *report* is
    called periodically with the state of each secondary."""

    def __init__(
        self,
        store: SharedStore,
        node: str,
        views: CurrentViews,
        keys: Callable[[], Mapping[WireName, TsigKey]],
        report: Callable[[list[SecondaryState]], None],
        *,
        world: World,
    ):
        self._store, self._node, self._keys, self._report = store, node, keys, report
        self._current_views, self._views = views, NO_VIEWS
        self._clock = world.clock
        self._orders = NotifyOrders()
        self._notices = NotifyScheduler()
        self._revision = -1
        self.name_servers = NameServerAddresses(self._on_address, world)
        self._waiting: defaultdict[WireName, set[WireName]] = defaultdict(set)
        """Zones waiting for a name server's addresses, keyed by that server's name."""
        self._again: set[WireName] = set()
        self._requested: set[WireName] = set()
        self._asker = NotifyClient(world=world)
        self._tasks: set[asyncio.Task[None]] = set()
        self.worked_s = 0.0
        """When the notifier last followed a change or sent a message."""

    def suspend(self) -> Suspended | None:
        """Return the state for a later process, or None if there is work now or soon."""
        due_s, zones = self._notices.next_due_s, self._notices.zones
        wait_s = None if due_s is None else due_s - self._clock.monotonic()
        has_zones_to_check = self._orders.is_active and (self._requested or self._again)
        if self._tasks or self.name_servers.is_busy or has_zones_to_check:
            return None
        if len(zones) > SUSPENDED_ZONES_MAX or (wait_s is not None and wait_s < SOON_S):
            return None
        self._report_states()
        saved = _SavedState(
            self._orders,
            repr(self._views.sections),
            self._revision,
            [(server, apex, state) for apex in zones for server, state in zones[apex].items()],
            self.name_servers.known,
            self._waiting,
        )
        return Suspended(msgspec.msgpack.encode(saved), self._orders, self._revision, wait_s)

    def resume(self, octets: bytes) -> None:
        """Continue from the state in *octets*, if it is valid for the current views."""
        try:
            saved = msgspec.msgpack.decode(octets, type=_SavedState)
            with self._store.snapshot() as snapshot:
                self._follow_views(snapshot)
        except (msgspec.DecodeError, StoreError):
            return  # Start over, like a new leader.
        if saved.views == repr(self._views.sections):
            self.obey(saved.orders)
            self._revision = saved.revision
            self.name_servers.known.update(saved.addresses)
            self._waiting.update(saved.waiting)
            for server, apex, state in saved.states:
                self._notices.restore(server, apex, state)

    def obey(self, orders: NotifyOrders) -> None:
        """Apply the configuration *orders*; if it has changed, start over."""
        if orders != self._orders:
            self._orders, self._notices, self._revision = orders, NotifyScheduler(), -1
            self._asker.sources = Sources(*orders.sources)

    def request(self, apex: WireName) -> None:
        """Notify all secondaries of the zone at *apex*, whichever serial they have."""
        if self._orders.is_leading:
            self._requested.add(apex)

    async def run(self) -> None:
        """Run the notification loop forever."""
        reported_s = 0.0
        while True:
            try:
                if self._orders.is_active:
                    await self._follow()
                    self._schedule_requested()
                    self._send()
                if self._clock.monotonic() - reported_s > REPORT_S:
                    self._report_states()
                    reported_s = self._clock.monotonic()
            except StoreError as error:
                _log.debug("NOTIFY is postponed: %s", error)
            except Exception:
                _log.exception("internal error")
                await asyncio.sleep(FAULT_S)
            await asyncio.sleep(TICK_S)

    def _report_states(self) -> None:
        unix_offset_s = self._clock.time() - self._clock.monotonic()
        self._report(describe_states(self._notices, self._node, unix_offset_s))

    # ---- what has changed

    async def _follow(self) -> None:
        with self._store.snapshot() as snapshot:
            revision = snapshot.revision()
            self._follow_views(snapshot)
            notices = self._notices
            if revision == self._revision and not self._again:
                return
            changed = find_changed(snapshot, self._revision, revision)
            if changed is not None:
                for apex in changed | self._again:
                    self.worked_s = self._clock.monotonic()
                    self._want(snapshot, apex)
        self._again = set()
        if changed is None:
            await self._compare_all()
        if notices is self._notices:  # Otherwise new orders or views have made it start over.
            self._revision = revision

    def _follow_views(self, snapshot: LmdbSnapshot) -> None:
        if (views := self._current_views.read(snapshot)) is not self._views:
            self._views, self._notices, self._revision = views, NotifyScheduler(), -1

    def _schedule_requested(self) -> None:
        while self._requested:
            with self._store.snapshot() as snapshot:
                apex = self._requested.pop()
                self._notices.forget_serials(apex)
                self._want(snapshot, apex)

    def _want(self, snapshot: LmdbSnapshot, apex: WireName) -> None:
        header, now_s = snapshot.zone(apex), self._clock.monotonic()
        servers = [] if header is None else self._find_servers(snapshot, apex, header)
        self._notices.keep_only(apex, servers)
        for server in servers:
            assert header is not None
            self._notices.want(server, apex, header.serial, now_s)

    async def _compare_all(self) -> None:
        """Schedule a serial check for every zone, immediately for recently changed ones.  Each
        batch of zones is read from a new snapshot, so that none is held for long."""
        number, after, orders = 0, None, self._orders
        while orders is self._orders:
            self.worked_s = self._clock.monotonic()
            with self._store.snapshot() as snapshot:
                if self._current_views.read(snapshot) is not self._views:
                    return  # The next loop iteration starts over.
                if not number:
                    revision = snapshot.revision()
                    recent = find_changed(snapshot, max(revision - REVISIONS_MAX, 0), revision)
                part = list(islice(snapshot.search_zones(b"", after), ZONES_AT_ONCE))
                for apex, header in filter(None, part):
                    number += apex not in (recent or ())
                    due_s = self._clock.monotonic()
                    due_s += number / CHECKS_PER_S if apex not in (recent or ()) else 0.0
                    for server in self._find_servers(snapshot, apex, header):
                        self._notices.check(server, apex, header.serial, due_s)
            if len(part) < ZONES_AT_ONCE or part[-1] is None:
                return
            after = part[-1][0]
            await asyncio.sleep(0)

    # ---- choosing the recipients

    def _find_servers(
        self, snapshot: LmdbSnapshot, apex: WireName, header: ZoneHeader
    ) -> list[Secondary]:
        """Return the secondaries to notify about the zone.  A server with keys for several views
        appears once per view."""
        if header.is_suspended:
            return []
        zone, views = name_text(apex).removesuffix(".").lower(), self._views
        found: dict[tuple[str, int, str], Secondary] = {}
        access = read_access(snapshot, apex)
        keys = existing_keys(snapshot, access.transfer_keys)
        own = (f"{each} key {keys[0]}" if keys else each for each in access.notify)
        is_transferred = self._orders.has_ns_by_list and (keys or access.transfer_from)
        for server in filter(None, map(parse_secondary, (*own, *self._orders.servers))):
            if server.has(zone):
                key = parse_name(server.key) if server.key else b""
                name = views.name_of(server.address, key or None)
                place = server.address, server.port
                found[*place, name] = Secondary(*place, key, view_name=name)
        listed = {address for address, port, _ in found if port == PORT}
        names = (each.name for each in views.sections)
        differing = [name for name in names if header.overlay(name) or views.private_zones_of(name)]
        for shown in ("", *differing) if self._orders.has_ns or is_transferred else ():
            for address in self._find_name_servers(views.zones_for(snapshot, shown), apex):
                name = views.name_of(address)
                if address not in listed and shown in ("", name):
                    found[address, PORT, name] = Secondary(address, PORT, b"", False, name)
        return [one for one in found.values() if views.is_visible(apex, one.view_name)]

    def _find_name_servers(self, snapshot: ZoneSnapshot, apex: WireName) -> Iterator[str]:
        header = snapshot.zone(apex)
        node = (header and snapshot.node(header.zone_id, apex)) or {}
        if NS not in node or SOA not in node:
            return
        soa = node[SOA].rdatas[0]
        for name in node[NS].rdatas:
            if name == soa[: end_of_name(soa)]:
                continue  # The SOA's MNAME is this cluster (RFC 1996 section 2).
            addresses = self.name_servers.find(snapshot, self._views, name)
            if not addresses:
                self._waiting[name].add(apex)
            for address in addresses:
                if address not in self._orders.own and not is_local_address(address):
                    yield address

    def _on_address(self, name: WireName) -> None:
        self._again |= self._waiting.pop(name, set())

    # ---- sending

    def _send(self) -> None:
        free_slots = ASKED_AT_ONCE - len(self._tasks)
        for task in self._notices.take_due(self._clock.monotonic(), free_slots):
            self.start(self._run_task(self._notices, task))

    def start(self, work: Awaitable[None]) -> None:
        """Run *work*, which sends messages, in the background."""
        self.worked_s = self._clock.monotonic()
        sending = asyncio.ensure_future(work)
        self._tasks.add(sending)
        sending.add_done_callback(self._tasks.discard)

    async def ask_serials(self, apexes: Sequence[WireName]) -> list[list[ServerSerial]] | None:
        """Ask the secondaries of each zone for its serial now. Return their answers, zone by zone,
        or None if this node does not notify. Raises StoreError if the store can't be read."""
        if not self._orders.is_leading:
            return None
        self._list_servers(apexes)  # This starts the lookups of name servers.
        await self.name_servers.wait(REPLY_S)
        limit = asyncio.Semaphore(ASKED_AT_ONCE)

        async def ask(server: Secondary, apex: WireName) -> ServerSerial:
            async with limit:
                reply = await self._asker.ask(Task("soa", server, apex, 0), self._keys())
            name = show_server(server)
            return ServerSerial(name, reply.serial, server.is_listed, reply.is_refused)

        by_zone = zip(apexes, self._list_servers(apexes), strict=True)
        return await asyncio.gather(
            *(asyncio.gather(*(ask(each, apex) for each in servers)) for apex, servers in by_zone)
        )

    def _list_servers(self, apexes: Sequence[WireName]) -> list[list[Secondary]]:
        with self._store.snapshot() as snapshot:
            self._follow_views(snapshot)
            zones = ((apex, snapshot.zone(apex)) for apex in apexes)
            return [
                [] if header is None else self._find_servers(snapshot, apex, header)
                for apex, header in zones
            ]

    async def _run_task(self, notices: NotifyScheduler, task: Task) -> None:
        reply = await self._asker.ask(task, self._keys())
        notices.on_reply(task, reply, self._clock.monotonic())
