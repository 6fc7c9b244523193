"""Manages the exchange process, which talks to other DNS servers, and applies the updates it
forwards."""

from collections import OrderedDict
from contextlib import suppress
from itertools import takewhile
from math import inf
from pathlib import Path
from typing import Any, Final

import msgspec
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.operations.needs import DENIALS_SINCE
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
from dns_node.features.kerberos.service import KerberosService
from dns_node.features.transfers.dynamic_update import update
from dns_node.features.transfers.exchange_socket import ExchangeSocket
from dns_node.features.transfers.notify import NotifiedServers, allows_transfers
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
    Notified,
    NotifyOrders,
    RequestCounts,
    Resume,
    SecondaryReport,
    SendNotify,
    SerialsFound,
    Suspended,
    UpdatePart,
    UpdateResult,
)
from dns_node.features.transfers.processes.messages import ExchangeOutcome
from dns_node.features.transfers.secondary_serials import SecondarySerials
from dns_node.features.transfers.secondary_zones import SecondaryZones
from dns_node.service.access.rules import known_rules
from dns_node.service.alarms import AlarmKind, Place, Subject, Urgency, alarm_check, failure_of
from dns_node.service.changes.request import Actor, actor_of, principal_actor
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.own_lookups import find_addresses
from dns_node.service.scheduler import task
from dns_node.service.status import NodeStatus, reports
from dns_node.service.workers import Workers
from dns_node.system.idle_timeout import IdleTimeout
from dns_node.system.typed_messages import parse_message
from dns_node.transports.channel_processes import ChannelProcesses, ProcessStart
from dns_node.transports.worker_control import FollowExchange
from dns_node.wire.codes import NOERROR, SERVFAIL
from dns_node.wire.messages import BULK_LIMITS, parse
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.tsig import TsigKey

SUBJECT: Final = "transfers"
UPDATING: Final = failure_of("answering an update").about()
EXITING: Final = AlarmKind(
    SUBJECT, place=Place("setting", "transfers"), urgency=Urgency.OUTAGE
).about()
STEADY_S: Final = 600.0
"""The process keeps running if it is needed more often than this."""
UNFINISHED_MAX: Final = 100
"""Maximum number of partially received requests that are kept."""

_MODULE: Final = "dns_node.features.transfers.processes.process"


class TransferServer:
    """Manages the exchange process, which answers zone transfers, NOTIFY and DNS UPDATE.

    The process's socket exists in the data directory whenever a key or a setting allows such
    requests. While it exists, *workers* wait for the process; otherwise they refuse them. The
    process runs only while it has work.
    """

    def __init__(
        self,
        reactor: Any,
        api: NodeApi,
        member: LocalMember,
        workers: Workers,
        notices: NotifiedServers,
        zones: SecondaryZones,
        kerberos: KerberosService,
        serials: SecondarySerials,
    ):
        self._api, self._member, self._workers = api, member, workers
        self._processes = ChannelProcesses(reactor, _MODULE, "exchanges", self._take)
        self._keys: dict[tuple[str, str], TsigKey | None] = {}
        self._revision: tuple[int, tuple[str, ...]] = (-1, ())
        self._sent_state: Any = None
        self._notices, self._zones, self._kerberos = notices, zones, kerberos
        self._notice_orders: Any = None
        self._views = FixedViews(Path(api.launch.node.data_dir))
        self._key_rules_transfer = self._has_access_lists = False
        self._parts: OrderedDict[int, bytearray] = OrderedDict()
        self._counts: dict[str, int] = {}
        self._reactor = reactor
        self._socket = ExchangeSocket(reactor, Path(api.launch.node.data_dir), self._wake)
        self._idle_timeout = IdleTimeout(STEADY_S)
        self._is_awake = False
        self._requests: list[ExchangeRequest] = []
        """The requests that wait for a process."""
        self._suspended: Suspended | None = None
        self._retry_s = inf
        self._seen_views = api.settings.views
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
        return bool(has_keys or has_rules or section.notify or section.secondaries)

    @task("looking after transfers", interval_s=0.5, has_work=has_work, follows_settings=True)
    def look(self) -> None:
        """Start or stop the helper process for transfers and updates, and send it any changed
        configuration. Raises StoreError while the store is closed."""
        settings = self._api.settings
        self._views.keep(settings)
        self._load_keys()
        if None in self._keys.values() and self._api.awaits_keys():
            return  # Just after startup, the key to decrypt the secrets is about to arrive.
        keys = [key for key in self._keys.values() if key is not None]
        section, keytab = settings.transfers, self._kerberos.keytab
        has_clients = keys or keytab or section.rules or section.notify or section.secondaries
        is_offered = bool(has_clients or self._has_access_lists)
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
        if self._suspended and self._suspended.orders != orders:
            self._forget_secondaries()
        self._is_awake = self._is_awake or bool(keytab) or self._has_to_notify(orders)
        if self._is_awake:
            self._run(keys, orders)
        else:
            self._socket.watch()

    def _has_to_notify(self, orders: NotifyOrders) -> bool:
        return orders.is_active and (
            self._suspended is None
            or self._suspended.revision != self._revision[0]
            or self._seen_views != self._api.settings.views
            or self._reactor.seconds() >= self._retry_s
        )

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
            self._forget_secondaries()
            self._drop_requests()
            return
        if self._processes.pids != before:
            saved = self._suspended.notifier if self._suspended else b""
            idle_s = self._idle_timeout.on_start(self._reactor.seconds())
            self._send(Resume(idle_s, self._counts, saved))
            self._suspended = self._sent_state = self._notice_orders = None
            self._seen_views = settings.views
            self._parts.clear()
        rules, keytab = tuple(settings.transfers.rules), self._kerberos.keytab
        if (state := (keys, rules, keytab)) != self._sent_state:
            self._sent_state = state
            # In one part, because many would overflow the channel of a starting process.
            self._send(
                AccessPart(plain_keys(keys), rules, is_first=True, is_last=True, keytab=keytab)
            )
        if orders != self._notice_orders:
            self._notice_orders = orders
            self._send(ConfigureNotify(orders))
        while self._requests and self._send(self._requests[0]):
            del self._requests[0]

    def _withdraw(self) -> None:
        """End the process, and have the workers refuse its requests."""
        self._is_awake = False
        self._processes.look({})
        self._api.alarms.note_failure(UPDATING, None)
        self._forget_secondaries()
        self._drop_requests()
        if self._socket.remove():
            self._workers.tell(FollowExchange())

    def _forget_secondaries(self) -> None:
        self._suspended = None
        self._notices.forget()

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

    def _on_suspended(self, state: Suspended) -> None:
        self._suspended, self._is_awake = state, bool(self._requests)
        self._retry_s = inf if state.wait_s is None else self._reactor.seconds() + state.wait_s
        self._socket.watch()
        for message in self._processes.retire(SUBJECT):
            if isinstance(command := parse_message(message, ExchangeCommand), ExchangeRequest):
                self._request(command)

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

    def _load_keys(self) -> None:
        with self._api.store.snapshot() as snapshot:
            known = self._member.keys.keys
            if (state := (snapshot.revision(), tuple(known))) == self._revision:
                return
            self._revision = state
            self._has_access_lists = any(snapshot.access_lists())
            # Opening a sealed key takes time, and keys rarely change.
            self._keys = {
                (name, sealed): self._keys.get((name, sealed))
                or open_key(snapshot, name, sealed, known)
                for name, sealed in tsig_accounts(snapshot)
                if snapshot.account(name) is not None
            }
            accounts = (snapshot.account(name) for name, _ in self._keys)
            self._key_rules_transfer = any(
                allows_transfers(account.rules) for account in accounts if account is not None
            )

    # ---- requests from other servers

    def _take(self, _name: str, message: dict[str, Any]) -> None:
        match parse_message(message, ExchangeReport):
            case UpdatePart() as part:
                self._take_update(part)
            case CatchUp(number):
                ensureDeferred(self._catch_up(number))
            case FindAddresses(server):
                ensureDeferred(self._find_addresses(server))
            case KerberosReport(state):
                self._kerberos.take(state)
            case Notified(zones):
                for zone, address in zones.items():
                    self._zones.check(zone, address)
            case RequestCounts(counts):
                self._counts = counts
            case SecondaryReport() as report:
                self._notices.take(report)
            case SerialsFound() as found:
                self._serials.take(found)
            case Suspended() as suspended:
                self._on_suspended(suspended)

    async def _find_addresses(self, server: str) -> None:
        if addresses := await find_addresses(self._api, parse_name(server)):
            self._request(AddressesFound(server, tuple(addresses)))

    async def _catch_up(self, number: int) -> None:
        try:
            await self._api.store.catch_up()
        except DnsNodeError as error:
            self._answer(number, ExchangeOutcome(SERVFAIL, str(error)))
        else:
            self._answer(number, ExchangeOutcome(NOERROR))

    def _take_update(self, part: UpdatePart) -> None:
        number = part.number
        octets = self._parts.setdefault(number, bytearray())
        octets += part.octets
        if part.is_last:
            del self._parts[number]
            updating = self._apply_update(bytes(octets), part)
            done = ensureDeferred(self._api.alarms.watch(UPDATING, updating))
            done.addErrback(lambda _: ExchangeOutcome(SERVFAIL, "internal error"))
            done.addCallback(lambda outcome: self._answer(number, outcome))
        elif len(self._parts) > UNFINISHED_MAX:
            self._parts.popitem(last=False)

    async def _apply_update(self, octets: bytes, asked: UpdatePart) -> ExchangeOutcome:
        message = parse(octets, BULK_LIMITS)
        actor = self._find_actor(asked)
        wait = self._api.settings.transfers.update_wait
        try:
            return await update(self._api.store, actor, octets, message, wait, asked.view_name)
        except DnsNodeError as error:
            return ExchangeOutcome(SERVFAIL, str(error))

    def _find_actor(self, asked: UpdatePart) -> Actor:
        account, address = asked.account, asked.address
        if asked.principal:
            with self._api.store.snapshot() as snapshot:
                rows = {name: row for name in asked.grantors if (row := snapshot.account(name))}
            return principal_actor(asked.principal, rows, address)
        if account is None:
            rules = known_rules(self._api.settings.transfers.rules)
            # These have no effect here, but an older leader would take principals for names.
            rules = tuple(rule for rule in rules if not rule.principals)
            if any(rule.is_denial for rule in rules):
                with self._api.store.snapshot() as snapshot:
                    if snapshot.meta().schema < DENIALS_SINCE:
                        # An older leader would skip the denials of this node's configuration file.
                        rules = tuple(takewhile(lambda rule: not rule.is_denial, rules))
            return Actor("dns", address, rules, address)
        with self._api.store.snapshot() as snapshot:
            row = snapshot.account(account)
        if row is None:
            return Actor("dns", account, (), address)
        return actor_of(account, row, "dns", address)

    def _answer(self, number: int, outcome: ExchangeOutcome) -> None:
        self._send(UpdateResult(number, outcome.rcode, outcome.reason, outcome.info))

    @alarm_check(may_begin=has_work)
    def problems(self) -> dict[Subject, str]:
        """Return why transfers and updates are not answered, by the subject of the alarm."""
        if not self._processes.failing():
            return self._notices.problems()
        text = "transfers and updates are not answered: their helper process keeps exiting"
        return {EXITING: f"{text}. The log says why."}

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """Stop the helper process for transfers and updates."""
        self._processes.look({})
        self._socket.close()
