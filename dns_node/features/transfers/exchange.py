"""Manages the exchange process, which talks to other DNS servers."""

import logging
import socket
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from math import inf
from pathlib import Path
from typing import Any, Final

import msgspec
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.members.local_member import LocalMember
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.shared_settings import is_in_file
from dns_node.control.channel_processes import ChannelProcesses, ProcessStart
from dns_node.control.worker_control import FollowExchange
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
from dns_node.features.kerberos.service import KerberosService
from dns_node.features.transfers.exchange_socket import ExchangeSocket
from dns_node.features.transfers.forwarded_updates import UPDATING, ForwardedUpdates
from dns_node.features.transfers.notify import NotifiedServers, allows_transfers
from dns_node.features.transfers.processes.clients import RULES
from dns_node.features.transfers.processes.copy_list import plain_keys
from dns_node.features.transfers.processes.current_views import FixedViews
from dns_node.features.transfers.processes.exchange_control import (
    AccessPart,
    AddressesFound,
    AskSerials,
    CatchUp,
    ConfigureNotify,
    ExchangeCommand,
    ExchangeReport,
    ExchangeRequest,
    FindAddresses,
    KerberosReport,
    NotifyOrders,
    RequestCounts,
    Resume,
    SecondaryReport,
    SendNotify,
    SerialsFound,
    UpdateBatch,
    UpdateResult,
)
from dns_node.features.transfers.processes.messages import BACKLOG, CATCH_UP_SOCKET, END, SOCKET
from dns_node.features.transfers.secondary_entries import entries_in_file
from dns_node.features.transfers.secondary_serials import SecondarySerials
from dns_node.service.alarms import AlarmKind, Place, Subject, Urgency, alarm_check
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.own_lookups import find_addresses
from dns_node.service.scheduler import task
from dns_node.service.status import NodeStatus, reports
from dns_node.service.workers import Workers
from dns_node.system.typed_messages import parse_message
from dns_node.transports.catch_up_queue import CatchUpQueue
from dns_node.transports.relaying import CaughtUp
from dns_node.wire.codes import NOERROR, SERVFAIL
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.tsig import TsigKey

SUBJECT: Final = "transfers"
EXITING: Final = AlarmKind(
    SUBJECT, place=Place("setting", "transfers"), urgency=Urgency.OUTAGE
).about()
LINGER_S: Final = 2.0
"""Time for which the process outlasts the last key or rule, to refuse the updates in progress."""

_MODULE: Final = "dns_node.features.transfers.processes.process"
CATCH_UP_INTERVAL_S: Final = 0.05
"""Minimum average time between two catch-ups."""
CATCH_UP_BURST: Final = 20
"""Number of catch-ups that need not wait after a quiet time."""

_log = logging.getLogger("dns_node.exchange")


class LimitedCatchUps:
    """Runs *catch_up*, which returns whether it has succeeded, at a limited rate. Requests come
    through `queue`, and from workers through a socket in *data_directory*."""

    def __init__(
        self, reactor: Any, data_directory: Path, catch_up: Callable[[], Coroutine[Any, Any, bool]]
    ):
        self._reactor, self._catch_up = reactor, catch_up
        self._socket = ExchangeSocket(reactor, data_directory / CATCH_UP_SOCKET, self._accept)
        self._due_s = -inf
        self.queue = CatchUpQueue(self._schedule, BACKLOG)

    def listen(self) -> None:
        """Let workers connect."""
        try:
            self._socket.open()
        except OSError as error:
            _log.warning("workers will refuse updates without catching up: %s", error)
        else:
            self._socket.watch()

    def stop(self) -> None:
        """Remove the socket."""
        with suppress(OSError):
            self._socket.remove()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                self.queue.hold(partial(_reply, self._socket.accept()))
        self._reactor.callLater(CATCH_UP_INTERVAL_S, self._socket.watch)

    def _schedule(self, done: CaughtUp) -> None:
        async def run() -> None:
            done(await self._catch_up())

        now_s = self._reactor.seconds()
        self._due_s = (
            max(self._due_s, now_s - CATCH_UP_BURST * CATCH_UP_INTERVAL_S) + CATCH_UP_INTERVAL_S
        )
        self._reactor.callLater(max(self._due_s - now_s, 0), lambda: ensureDeferred(run()))


def _reply(connection: socket.socket, is_current: bool) -> None:
    with connection, suppress(OSError):
        if is_current:
            connection.send(END)


class TransferServer:
    """Manages the exchange process, which answers zone transfers, NOTIFY and DNS UPDATE.

    The process's socket exists in the data directory whenever a key or a setting allows such
    requests. While it exists, *workers* wait for the process; otherwise they refuse them. The
    process takes a second to start, so it runs in advance, except for a copy of the root zone,
    whose primaries rarely send NOTIFY.
    """

    def __init__(
        self,
        reactor: Any,
        api: NodeApi,
        member: LocalMember,
        workers: Workers,
        notices: NotifiedServers,
        kerberos: KerberosService,
        serials: SecondarySerials,
    ):
        self._api, self._member, self._workers = api, member, workers
        self._processes = ChannelProcesses(
            reactor, _MODULE, "exchanges", self._take, world=api.world
        )
        self._keys: dict[tuple[str, str, str], TsigKey | None] = {}
        self._opened_with: tuple[str, ...] | None = None
        """The ids of the cluster keys that opened `_keys`; None if those must be read again."""
        self._sent_state: Any = None
        self._notices, self._kerberos = notices, kerberos
        self._notice_orders: Any = None
        self._views = FixedViews(Path(api.launch.node.data_dir), api.world)
        self._key_rules_transfer = self._has_access_lists = False
        self._key_sources: dict[str, tuple[str, str]] = {}
        self._updates = ForwardedUpdates(reactor, api, self._send)
        self._catch_ups = LimitedCatchUps(reactor, Path(api.launch.node.data_dir), self._catch_up)
        self._offered_until_s = -inf
        self._counts: dict[str, int] = {}
        self._reactor = reactor
        self._socket = ExchangeSocket(reactor, Path(api.launch.node.data_dir, SOCKET), self._wake)
        self._is_awake = False
        self._requests: list[ExchangeRequest] = []
        """The requests that wait for a process."""
        self._serials = serials
        serials.is_in_use = True  # Until `look` finds otherwise.
        serials.asking.add_listener(self._request)

    @reports(NodeStatus, "exchanged")
    def counts(self) -> dict[str, int]:
        """Return how many requests other servers and update clients have made, by kind."""
        return self._counts

    def has_work(self) -> bool:
        """Return whether any TSIG key or setting needs the process for transfers and updates."""
        section, has_keys = self._api.settings.transfers, self._keys or self._kerberos.keytab
        has_rules = section.rules or self._has_access_lists
        has_servers = section.notify or section.secondaries
        return bool(has_keys or has_rules or has_servers or self._is_awake)

    @task("looking after transfers", interval_s=0.5, has_work=has_work, follows_settings=True)
    def look(self) -> None:
        """Start or stop the helper process for transfers and updates, and send it any changed
        configuration. Raises StoreError while the store is closed."""
        settings = self._api.settings
        self._views.keep(settings)
        self._load_keys()
        if self._awaits_keys():
            return  # Just after startup, the key to decrypt the secrets is about to arrive.
        keys = [key for key in self._keys.values() if key is not None]
        section, keytab = settings.transfers, self._kerberos.keytab
        has_clients = keys or keytab or section.rules or section.notify or self._has_access_lists
        is_offered = bool(has_clients or section.secondaries)
        if is_offered:
            self._offered_until_s = self._reactor.seconds() + LINGER_S
        elif self._is_awake:
            is_offered = self._reactor.seconds() < self._offered_until_s
        self._serials.is_in_use = is_offered and not self._member.members.is_removed
        if not self._serials.is_in_use:
            self._withdraw()
            return
        if not self._socket.is_open():
            self._processes.look({})
            self._socket.open()
            self._workers.tell(FollowExchange())
        by_rule, has_lists = self._may_transfer_by_rule(), self._has_access_lists
        orders = self._notices.orders(may_transfer=by_rule, has_access_lists=has_lists)
        has_primaries = any(each.zone != "." for each in section.secondaries)
        self._is_awake = bool(self._is_awake or has_clients or has_primaries)
        if self._is_awake:
            self._run(keys, orders)
        else:
            self._socket.watch()

    def _awaits_keys(self) -> bool:
        return None in self._keys.values() and self._api.awaits_keys()

    def _run(self, keys: list[TsigKey], orders: NotifyOrders) -> None:
        """Keep the process running, and send it what it does not have yet."""
        node, settings = self._api.launch.node, self._api.settings
        description = {
            "data_dir": node.data_dir,
            "node": node.id,
            "socket": self._socket.fileno(),
            "log_level": settings.logging.level,
            "log_format": settings.logging.format,
            "log_time_zone": settings.logging.time_zone,
        }
        before = self._processes.pids
        self._processes.look({SUBJECT: ProcessStart(description, {}, (self._socket.fileno(),))})
        if not self._processes.pids:
            self._notices.forget()
            self._drop_requests()
            return
        if self._processes.pids != before:
            self._send(Resume(self._counts))
            self._sent_state = self._notice_orders = None
        self._send_access(keys)
        if orders != self._notice_orders:
            self._notice_orders = orders if self._send(ConfigureNotify(orders)) else None
        while self._requests and self._send(self._requests[0]):
            del self._requests[0]

    def _send_access(self, keys: list[TsigKey]) -> None:
        """Send the keys and rules if they have changed, or if the file's views or zones have."""
        settings, keytab = self._api.settings, self._kerberos.keytab
        rules, are_stored = tuple(settings.transfers.rules), not is_in_file(settings, RULES)
        views = settings.views if is_in_file(settings, VIEWS) else None
        state = keys, self._key_sources, rules, are_stored, keytab, views, entries_in_file(settings)
        if state != self._sent_state:
            # In one part, because many would overflow the channel of a starting process.
            part = AccessPart(
                plain_keys(keys),
                rules,
                is_first=True,
                is_last=True,
                keytab=keytab,
                are_rules_stored=are_stored,
                key_sources=self._key_sources,
                secondaries=entries_in_file(settings),
            )
            self._sent_state = state if self._send(part) else None

    def _withdraw(self) -> None:
        """End the process, and have the workers refuse its requests."""
        self._is_awake = False
        self._processes.look({})
        self._api.alarms.note_failure(UPDATING, None)
        self._notices.forget()
        self._drop_requests()
        if self._socket.remove():
            self._workers.tell(FollowExchange())

    def _drop_requests(self) -> None:
        requests, self._requests = self._requests, []
        for request in requests:
            if isinstance(request, AskSerials):
                self._serials.take(SerialsFound(request.number, None))

    def _wake(self) -> None:
        self._is_awake = True
        if self._socket.is_open():
            with suppress(DnsNodeError, OSError):  # The background task retries and reports.
                self.look()

    def _request(self, request: ExchangeRequest) -> None:
        self._requests.append(request)
        self._wake()

    def _send(self, command: ExchangeCommand) -> bool:
        return self._processes.tell(SUBJECT, msgspec.to_builtins(command))

    def notify(self, apex: WireName) -> None:
        """Notify the secondary servers of the zone at *apex*, if this node is the leader."""
        self._request(SendNotify(name_text(apex)))

    def may_transfer(self) -> bool:
        """Return whether a rule or an access list may allow somebody to transfer zones."""
        return self._has_access_lists or self._may_transfer_by_rule()

    def _may_transfer_by_rule(self) -> bool:
        return self._key_rules_transfer or allows_transfers(self._api.settings.transfers.rules)

    @on(NodeEvent.SETTINGS_CHANGED)
    def invalidate_keys(self) -> None:
        """Have the keys and the access lists read again. Changes of records can't affect them."""
        self._opened_with = None

    def _load_keys(self) -> None:
        known = self._member.keys.keys
        if tuple(known) == self._opened_with:
            return
        with self._api.store.snapshot() as snapshot:
            self._has_access_lists = any(snapshot.access_lists())
            found = [
                (name, account, sealed)
                for name, sealed in tsig_accounts(snapshot)
                if (account := snapshot.account(name)) is not None
            ]
            self._key_sources = {name: (row.identity, sealed) for name, row, sealed in found}
            # Opening a sealed key takes time, and keys rarely change.
            self._keys = {
                (name, identity, sealed): self._keys.get((name, identity, sealed))
                or open_key(snapshot, name, sealed, known)
                for name, (identity, sealed) in self._key_sources.items()
            }
            self._key_rules_transfer = any(allows_transfers(row.rules) for _, row, _ in found)
        self._opened_with = tuple(known)

    # ---- requests from other servers

    def _take(self, _name: str, message: dict[str, Any]) -> None:
        match parse_message(message, ExchangeReport):
            case UpdateBatch(updates):
                self._updates.take(updates)
            case CatchUp(number, is_limited=True):
                self._catch_ups.queue.hold(partial(self._confirm, number))
            case CatchUp(number):
                ensureDeferred(self._catch_up()).addCallback(partial(self._confirm, number))
            case FindAddresses(server):
                ensureDeferred(self._find_addresses(server))
            case KerberosReport(state):
                self._kerberos.take(state)
            case RequestCounts(counts):
                self._counts = counts
            case SecondaryReport() as report:
                self._notices.take(report)
            case SerialsFound() as found:
                self._serials.take(found)

    async def _find_addresses(self, server: str) -> None:
        if addresses := await find_addresses(self._api, parse_name(server)):
            self._request(AddressesFound(server, tuple(addresses)))

    async def _catch_up(self) -> bool:
        """Bring the store, the socket and the process's keys up to date; return whether that has
        succeeded."""
        try:
            if await self._api.store.refuse_if_behind():
                return False
            self._load_keys()
            if self._awaits_keys():
                await self._api.store.begin()
            self.look()
            return not self._awaits_keys()
        except Exception:  # The background task meets the same error, and reports it.
            return False

    def _confirm(self, number: int, is_current: bool) -> None:
        has_keys = self._sent_state is not None
        self._send(UpdateResult(number, NOERROR if is_current and has_keys else SERVFAIL))

    @alarm_check(may_begin=has_work)
    def problems(self) -> dict[Subject, str]:
        """Return why transfers and updates are not answered, by the subject of the alarm."""
        if not self._processes.failing():
            return self._notices.problems()
        text = "transfers and updates are not answered: their helper process keeps exiting"
        return {EXITING: f"{text}. The log says why."}

    @on(NodeEvent.STORE_OPENED)
    def start(self) -> None:
        """Let the workers ask for catch-ups."""
        self._catch_ups.listen()

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """Stop the helper process for transfers and updates."""
        self._processes.look({})
        self._socket.close()
        self._catch_ups.stop()
