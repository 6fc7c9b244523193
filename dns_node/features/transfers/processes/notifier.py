"""Notifies secondary servers of changed zones while this node is the leader (RFC 1996).

No state is handed over when the leader changes.  The new leader queries the secondaries for their
serials, starting with recently changed zones, and notifies those that are behind.
"""

import asyncio
import ipaddress
import logging
import socket
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

from cachetools import FIFOCache

from dns_node.cluster.event import Event
from dns_node.config.secondary_servers import parse_secondary
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.answer.views import NO_VIEWS
from dns_node.dns.answer.visibility import ZoneVisibility
from dns_node.dns.zone.owner import is_root_copy
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.exchange_control import NotifyOrders, ServerSerial
from dns_node.features.transfers.processes.notify_client import REPLY_S, NotifyClient
from dns_node.service.access.zone_access import existing_keys, read_access
from dns_node.service.changed_zones import REVISIONS_AT_ONCE, ChangedZones, earliest_start
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.shared_store import SharedStore
from dns_node.system.local_addresses import is_local_address
from dns_node.system.world import World
from dns_node.transfers.catalog import CatalogError, check_version
from dns_node.transfers.notify_schedule import (
    ASKED_AT_ONCE,
    Cause,
    NotifyScheduler,
    Secondary,
    Task,
)
from dns_node.transfers.secondary_state import SecondaryState, describe_states, show_server
from dns_node.transports.source_addresses import Sources
from dns_node.wire.codes import NOTAUTH, REFUSED
from dns_node.wire.names import end_of_name, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, NS, SOA, A
from dns_node.wire.tsig import TsigKey

TICK_S: Final = 0.2
"""Each tick takes one batch of zones, so a new leader checks 1,000 zones a second."""
REPORT_S: Final = 1.0
FAULT_S: Final = 10.0
TASKS_MAX: Final = 2000
RECENT_ZONES_MAX: Final = 2000
PORT: Final = 53

_log = logging.getLogger("dns_node.exchange")
FOUND_S: Final = 3600.0
UNKNOWN_S: Final = 600.0
NAMES_MAX: Final = 10_000
LOOKUPS_AT_ONCE: Final = 32


class NameServerAddresses:
    """Looks up names in the cluster's zones, and otherwise with the system resolver in the
    background.  *on_found* is called with the name when a background lookup succeeds."""

    def __init__(self, on_found: Callable[[WireName], None], world: World):
        self._on_found, self._clock = on_found, world.clock
        self._threads = world.new_pool("lookup", LOOKUPS_AT_ONCE)
        self.known: FIFOCache[WireName, tuple[float, tuple[str, ...]]] = FIFOCache(NAMES_MAX)
        """The results of lookups: their expiry on the monotonic clock, and the addresses."""
        self._sought: dict[WireName, asyncio.Task[None]] = {}
        self.unresolved: Event[[str]] = Event()
        """Emitted with a name that the system resolver can't or must not resolve. The node then
        looks it up itself (`service.own_lookups`), and the result is passed to `take`."""

    def find(
        self, snapshot: ZoneSnapshot, visibility: ZoneVisibility, name: WireName
    ) -> tuple[str, ...]:
        """Return the known addresses of *name*, starting a background lookup if necessary."""
        zone = snapshot.enclosing_zone(name)
        node = None if zone is None else snapshot.node(zone[1].zone_id, name)
        if node:
            return tuple(
                str(ipaddress.ip_address(rdata))
                for rrtype in (A, AAAA)
                if rrtype in node
                for rdata in node[rrtype].rdatas
            )
        until_s, addresses = self.known.get(name, (0.0, ()))
        if until_s < self._clock.monotonic() and name not in self._sought:
            if visibility.is_private_name(snapshot, name):
                self._leave_to_node(name)
            else:
                self._sought[name] = asyncio.ensure_future(self._seek(name))
        return addresses

    @property
    def is_busy(self) -> bool:
        """Whether a lookup is under way."""
        return bool(self._sought)

    async def wait(self, timeout_s: float) -> None:
        """Wait for the lookups that are under way, but no longer than *timeout_s*."""
        if self._sought:
            await asyncio.wait(list(self._sought.values()), timeout=timeout_s)

    async def _seek(self, name: WireName) -> None:
        found: tuple[str, ...] = ()
        try:
            rows = await asyncio.get_running_loop().run_in_executor(
                self._threads, socket.getaddrinfo, name_text(name), None, 0, socket.SOCK_DGRAM
            )
            found = tuple(sorted({str(row[4][0]) for row in rows}))
        except OSError, UnicodeError:
            pass
        del self._sought[name]
        if found:
            self.take(name, found)
        else:
            self._leave_to_node(name)

    def _leave_to_node(self, name: WireName) -> None:
        self.take(name, ())
        self.unresolved.emit(name_text(name))

    def take(self, name: WireName, found: tuple[str, ...]) -> None:
        """Remember the addresses *found* for *name*."""
        self.known[name] = self._clock.monotonic() + (FOUND_S if found else UNKNOWN_S), found
        if found:
            self._on_found(name)


class Notifier:
    """Sends NOTIFY messages while `run` is running.  *keys* returns the TSIG keys; *report* is
    called with the state of each secondary when that changes, and again if it returns False."""

    def __init__(
        self,
        store: SharedStore,
        node: str,
        views: CurrentViews,
        keys: Callable[[], Mapping[WireName, TsigKey]],
        report: Callable[[list[SecondaryState]], bool | None],
        *,
        world: World,
    ):
        self._store, self._node, self._keys, self._report = store, node, keys, report
        self._current_views, self._views = views, NO_VIEWS
        self._clock = world.clock
        self._orders = NotifyOrders()
        self._start_over()
        self._has_orders = asyncio.Event()
        self.name_servers = NameServerAddresses(self._on_address, world)
        self._waiting: defaultdict[WireName, set[WireName]] = defaultdict(set)
        """Zones waiting for a name server's addresses, keyed by that server's name."""
        self._requested: set[WireName] = set()
        self._asker = NotifyClient(world=world)
        self._tasks: set[asyncio.Task[None]] = set()

    def _start_over(self) -> None:
        self._notices = NotifyScheduler()
        self._changes = ChangedZones(self._notices.zones.keys)
        self._has_news = True
        """Whether the states may have changed since their last report."""

    def obey(self, orders: NotifyOrders) -> None:
        """Apply the configuration *orders*. The servers that stay keep their states, unless the
        source addresses change: a server may treat the new ones differently."""
        before, self._orders = self._orders, orders
        if (orders.is_active, orders.sources) != (before.is_active, before.sources):
            self._asker.sources = Sources(*orders.sources)
            self._start_over()
            self._has_orders.set()
        elif orders != before:
            self._changes.compare_all()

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
                    self._follow()
                    self._send()
                if self._has_news and self._clock.monotonic() - reported_s > REPORT_S:
                    reported_s = self._clock.monotonic()
                    states = describe_states(
                        self._notices, self._node, self._clock.time() - reported_s
                    )
                    self._has_news = self._report(states) is False
            except StoreError as error:
                _log.debug("NOTIFY is postponed: %s", error)
            except Exception:
                _log.exception("internal error")
                await asyncio.sleep(FAULT_S)
            if not (self._orders.is_active or self._has_news):
                self._has_orders.clear()
                await self._has_orders.wait()
            await asyncio.sleep(TICK_S)

    # ---- what has changed

    def _follow(self) -> None:
        with self._store.snapshot() as snapshot:
            self._follow_views(snapshot)
            if self._changes.revision < 0:
                since = max(snapshot.revision() - REVISIONS_AT_ONCE, earliest_start(snapshot))
                for apex in ChangedZones(revision=since).next_zones(snapshot, RECENT_ZONES_MAX):
                    self._look_at(snapshot, apex, "comparison")
            for apex, is_changed in self._changes.next_zones(snapshot).items():
                self._look_at(snapshot, apex, "change" if is_changed else "comparison")
            self._changes.finish()
            while self._requested:
                self._look_at(snapshot, self._requested.pop(), "request")

    def _follow_views(self, snapshot: LmdbSnapshot) -> None:
        if (views := self._current_views.read(snapshot)) is not self._views:
            self._views = views
            self._changes.compare_all()

    def _look_at(self, snapshot: LmdbSnapshot, apex: WireName, cause: Cause) -> None:
        header, self._has_news = snapshot.zone(apex), True
        servers = [] if header is None else self._find_servers(snapshot, apex, header)
        serial = 0 if header is None else header.serial
        self._notices.follow(apex, serial, servers, self._clock.monotonic(), cause)

    # ---- choosing the recipients

    def _find_servers(
        self, snapshot: LmdbSnapshot, apex: WireName, header: ZoneHeader
    ) -> list[Secondary]:
        """Return the secondaries to notify about the zone.  A server with keys for several views
        appears once per view."""
        if header.is_suspended or is_root_copy(apex, header):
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
        self._changes.add(self._waiting.pop(name, ()))

    # ---- sending

    def _send(self) -> None:
        free_slots = TASKS_MAX - len(self._tasks)
        for task in self._notices.take_due(self._clock.monotonic(), free_slots):
            self.start(self._run_task(self._notices, task))

    def start(self, work: Awaitable[None]) -> None:
        """Run *work*, which sends messages, in the background."""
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
        limits = defaultdict[Secondary, asyncio.Semaphore](lambda: asyncio.Semaphore(ASKED_AT_ONCE))

        async def ask(server: Secondary, apex: WireName) -> ServerSerial:
            async with limits[server]:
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
        # Knot DNS refuses queries for a catalog, and a server needs only those that it follows.
        is_final = reply.rcode in (REFUSED, NOTAUTH) and self._is_catalog(task.apex)
        notices.on_reply(task, reply, self._clock.monotonic(), is_final=is_final)
        self._has_news = True
        self._send()

    def _is_catalog(self, apex: WireName) -> bool:
        with suppress(StoreError, CatalogError), self._store.snapshot() as snapshot:
            if header := snapshot.zone(apex):
                check_version(apex, partial(snapshot.node, header.zone_id))
                return True
        return False
