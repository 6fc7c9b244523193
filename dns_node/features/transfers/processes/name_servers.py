"""Resolves the targets of NS records to addresses."""

import asyncio
import ipaddress
import socket
from collections.abc import Callable
from typing import Final

from cachetools import FIFOCache

from dns_node.cluster.event import Event
from dns_node.dns.answer.visibility import ZoneVisibility
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.system.world import World
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, A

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
