"""Keeps a worker's connected networks and neighbours current, and holds the queries of a new
address until its MAC address is known.

The kernel resolves an address only when it sends to it, which is too late for the first reply. The
wait costs the client next to nothing, since that reply could not leave any earlier.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any, Final

from dns_node.config.devices_section import parse_address
from dns_node.config.image import is_in_docker
from dns_node.config.network_ranges import CONNECTED
from dns_node.config.worker_settings import WorkerSettings
from dns_node.dns.answer.access import Networks
from dns_node.dns.answer.neighbours import Neighbours
from dns_node.system.lan import ConnectedNetwork, LanEvents, Neighbour, solicit
from dns_node.system.proxied_networks import recursion_clients, views_without_proxies
from dns_node.transports.answering import Answering, HeldQuery
from dns_node.transports.clients import LOOPBACK

TIMEOUT_S: Final = 3.5
"""How long queries are held. By default, the kernel gives up on an address after three seconds."""
ADDRESSES_MAX: Final = 256
"""Maximum number of addresses with held queries. The oldest makes room, so that a flood from forged
addresses can't lock out a real device, which answers at once."""
QUERIES_MAX: Final = 64
"""Maximum number of held queries for each address."""
INDIRECT_MAX: Final = 4096
RETRY_S: Final = 5.0


@dataclass(slots=True)
class _Resolution:
    """The *queries* that wait for one address. *has_failed*: the kernel can't reach the address."""

    timeout: Any
    queries: list[HeldQuery] = field(default_factory=list)
    has_failed: bool = False


class LanWatcher:
    """Follows the kernel's tables for *answering*, as far as the settings need them.

    *reapply* is called when the settings must be applied again: after a change of the connected
    networks, and to retry after an error.
    """

    def __init__(self, reactor: Any, answering: Answering, reapply: Callable[[], None]):
        self._reactor, self._answering, self._reapply = reactor, answering, reapply
        self._events: LanEvents | None = None
        self._error: OSError | None = None
        self._reapplying: Any = None
        self._needs_macs = self._needs_networks = False
        self._connected: list[ConnectedNetwork] = []
        self._links: dict[int, Networks] = {}
        """The networks of each interface that has MAC addresses."""
        self._macs: dict[str, dict[int, str]] = {}
        """The kernel's neighbour table, by IP address and interface."""
        self._own: set[str] = set()
        self._indirect: dict[str, None] = {}
        """Addresses in a connected network that turned out to be behind a router or a proxy."""
        self._resolutions: dict[str, _Resolution] = {}

    def prepare(self, settings: WorkerSettings) -> WorkerSettings:
        """Watch what *settings* depend on, and return them with networks in place of `connected`,
        and without the proxies of a container engine. Call `activate` once they are in force."""
        access = settings.access
        needs = settings.has_macs, is_in_docker() or CONNECTED in (*access.query, *access.recursion)
        if self._error or needs != (self._needs_macs, self._needs_networks):
            self._needs_macs, self._needs_networks = needs
            self._close()
            if any(needs):
                self._open()
        query = self._expand(access.query)
        recursion = recursion_clients(access.recursion, self._connected)
        access = replace(access, query=query, recursion=recursion)
        views = views_without_proxies(settings.views, self._connected)
        return replace(settings, access=access, views=views)

    def activate(self) -> None:
        """Identify clients under the new settings. Raises OSError if netlink can't be read."""
        self._publish_all()
        if self._error:
            raise self._error

    def _expand(self, items: tuple[str, ...]) -> tuple[str, ...]:
        if CONNECTED not in items:
            return items
        found = (*items, *LOOPBACK.texts, *(each.network for each in self._connected))
        return tuple(each for each in dict.fromkeys(found) if each != CONNECTED)

    def _open(self) -> None:
        try:
            self._events = LanEvents(has_neighbours=self._needs_macs)
            self._reactor.addReader(self)
            self._load()
        except OSError as error:
            self._fail(error, RETRY_S)

    def _close(self) -> None:
        if self._events is not None:
            self._reactor.removeReader(self)
            self._events.socket.close()
        self._events, self._error, self._links, self._macs = None, None, {}, {}

    def _fail(self, error: OSError, retry_s: float) -> None:
        self._close()
        self._error = error
        self._reapply_after(retry_s)

    def _reapply_after(self, delay_s: float) -> None:
        if self._reapplying is not None and self._reapplying.active():
            self._reapplying.cancel()
        self._reapplying = self._reactor.callLater(delay_s, self._reapply)

    def _load(self) -> None:
        assert self._events is not None
        self._connected = self._events.networks
        if not self._needs_macs:
            return
        self._own = {each.address for each in self._connected if each.address}
        self._links = {
            index: Networks(each.network for each in self._connected if each.index == index)
            for index in {each.index for each in self._connected if each.has_macs}
        }
        self._macs = {}
        for neighbour in self._events.neighbours.values():
            self._note(neighbour)

    def catch_up(self) -> None:
        """Apply the changes that the kernel has announced."""
        if self._events is None or not self._events.is_readable():
            return
        try:
            neighbours, is_outdated = self._events.read()
            for neighbour in neighbours:
                self._note(neighbour)
            if is_outdated:
                self._reload()
            else:
                self._publish(each.address for each in neighbours)
        except OSError as error:
            self._fail(error, 0)

    def _reload(self) -> None:
        before = {each.network for each in self._connected}
        self._load()
        if before != {each.network for each in self._connected}:
            self._indirect.clear()
            if self._needs_networks:
                self._reapply_after(0)
        self._publish_all()

    def _note(self, neighbour: Neighbour) -> None:
        address, index, mac, has_failed = neighbour
        if index not in self._links or not self._links[index].lists(address):
            return  # A host must not claim an address of another network.
        macs = self._macs.pop(address, {})
        macs.pop(index, None)
        if mac:
            macs[index] = mac
            self._indirect.pop(address, None)
        if macs:
            self._macs[address] = macs
        if has_failed and address in self._resolutions:
            self._resolutions[address].has_failed = True

    def _publish_all(self) -> None:
        table = Neighbours(text for link in self._links.values() for text in link.texts)
        self._answering.use_neighbours(table, self if table else None)
        known = (*self._macs, *self._own, *self._indirect) if table else ()
        self._publish((*known, *self._resolutions))

    def _publish(self, addresses: Iterable[str]) -> None:
        changes = {address: self._mac_of(address) for address in addresses}
        self._answering.update_neighbours(changes)
        for address in changes.keys() & self._resolutions.keys():
            if not self._answering.settings.neighbours.is_unresolved(address):
                # Later, because another batch of queries may be under way.
                self._reactor.callLater(0, self._answering.answer_held, self._take(address))

    def _mac_of(self, address: str) -> str | None:
        """Return the value of *address* for `Neighbours.update`."""
        if address in self._own or address in self._indirect:
            return ""
        if address not in self._macs:
            return None
        # Hosts on different links may have the same link-local address.
        mac, *others = set(self._macs[address].values())
        return mac if not others and self._answering.settings.may_use_mac(address, mac) else ""

    def hold(self, query: HeldQuery) -> None:
        """Have *query* answered once the MAC address of its client is known, or else dropped."""
        address = parse_address(query.client.address)
        if address not in self._resolutions:
            self._resolve(address)
        queries = self._resolutions[address].queries
        if len(queries) < QUERIES_MAX:
            queries.append(query)
        else:
            self._drop([query])
        self._publish([address])  # It may have been resolved since the query was examined.

    def _resolve(self, address: str) -> None:
        if len(self._resolutions) >= ADDRESSES_MAX:
            self._drop(self._take(next(iter(self._resolutions))))
        resolution = _Resolution(self._reactor.callLater(TIMEOUT_S, self._give_up, address))
        self._resolutions[address] = resolution
        for index in (index for index, link in self._links.items() if link.lists(address)):
            try:
                with suppress(PermissionError):  # A firewall, which may still pass the reply.
                    solicit(address, index)
            except OSError:
                resolution.has_failed = True

    def _give_up(self, address: str) -> None:
        config = self._answering.settings.config
        has_proxies = bool(config.access.proxy or config.http_proxies)
        if self._resolutions[address].has_failed and not has_proxies:
            # A reply would wait in the kernel, and reach a device that wakes up outside its view.
            self._drop(self._take(address))
            return
        if len(self._indirect) >= INDIRECT_MAX:
            del self._indirect[oldest := next(iter(self._indirect))]
            self._publish([oldest])
        self._indirect[address] = None
        self._publish([address])

    def _take(self, address: str) -> list[HeldQuery]:
        resolution = self._resolutions.pop(address)
        if resolution.timeout.active():
            resolution.timeout.cancel()
        return resolution.queries

    def _drop(self, queries: Iterable[HeldQuery]) -> None:
        for octets, client, local, send in queries:
            send(self._answering.finish_reply(octets, client, local, None))

    def fileno(self) -> int:
        """Return the descriptor for the reactor to watch."""
        return -1 if self._events is None else self._events.socket.fileno()

    def doRead(self) -> None:
        """Read the kernel's notifications."""
        self.catch_up()

    def connectionLost(self, reason: object) -> None:
        """Subscribe again: the reactor drops a socket that reports an error."""
        self._fail(OSError(f"the netlink socket was closed: {reason}"), 0)

    def logPrefix(self) -> str:
        """Return the name for Twisted's log."""
        return "netlink"
