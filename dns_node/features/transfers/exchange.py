"""Manages the exchange process, which talks to other DNS servers, and applies the updates it
forwards."""

import socket
from collections import OrderedDict
from collections.abc import Iterable
from itertools import takewhile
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
    FindAddresses,
    KerberosReport,
    Notified,
    RequestCounts,
    SecondaryReport,
    SendNotify,
    SerialsFound,
    UpdatePart,
    UpdateResult,
)
from dns_node.features.transfers.processes.messages import SOCKET, ExchangeOutcome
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
from dns_node.system.typed_messages import parse_message
from dns_node.system.unix_socket import bind_privately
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
KEYS_PER_PART: Final = 25
UNFINISHED_MAX: Final = 100
"""Maximum number of partially received requests that are kept."""

_MODULE: Final = "dns_node.features.transfers.processes.process"


class TransferServer:
    """Manages the exchange process, which answers zone transfers, NOTIFY and DNS UPDATE.

    The process's socket exists in the data directory whenever the process is needed. While it
    exists, *workers* wait for the process; otherwise they refuse these requests.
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
        self._serials = serials
        serials.is_in_use = True  # Until `look` finds otherwise.
        serials.asking.add_listener(self._ask_serials)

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
        node, settings = self._api.launch.node, self._api.settings
        self._views.keep(settings)
        self._load_keys()
        if None in self._keys.values() and self._api.awaits_keys():
            return  # Just after startup, the key to decrypt the secrets is about to arrive.
        keys = [key for key in self._keys.values() if key is not None]
        wanted = {}
        section, keytab = settings.transfers, self._kerberos.keytab
        has_clients = keys or keytab or section.rules or section.notify or section.secondaries
        if (has_clients or self._has_access_lists) and not self._member.members.is_removed:
            wanted[SUBJECT] = ProcessStart({
                "data_dir": node.data_dir,
                "node": node.id,
                "log_level": settings.logging.level,
                "log_format": settings.logging.format,
                "log_time_zone": settings.logging.time_zone,
            }, {})  # fmt: skip
        else:
            self._api.alarms.note_failure(UPDATING, None)
        self._serials.is_in_use = bool(wanted)
        self._announce(is_wanted=bool(wanted))
        self._processes.look(wanted)
        pid = self._processes.pids.get(SUBJECT)
        if pid is None:
            self._notices.forget()
        if pid is not None and (state := (pid, keys, section.rules, keytab)) != self._sent_state:
            self._sent_state = state
            self._send_keys(keys, section.rules, keytab)
        by_rule, has_lists = self._may_transfer_by_rule(), self._has_access_lists
        orders = pid, self._notices.orders(may_transfer=by_rule, has_access_lists=has_lists)
        if pid is not None and orders != self._notice_orders:
            self._notice_orders = orders
            self._send(ConfigureNotify(orders[1]))

    def _send(self, command: ExchangeCommand) -> None:
        self._processes.tell(SUBJECT, msgspec.to_builtins(command))

    def _ask_serials(self, asked: AskSerials) -> None:
        if SUBJECT in self._processes.pids and self._sent_state is not None:
            self._send(asked)
        else:
            self._serials.take(SerialsFound(asked.number, None))

    def notify(self, apex: WireName) -> None:
        """Notify the secondary servers of the zone at *apex*, if this node is the leader."""
        self._send(SendNotify(name_text(apex)))

    def may_transfer(self) -> bool:
        """Return whether a rule or an access list may allow somebody to transfer zones."""
        return self._has_access_lists or self._may_transfer_by_rule()

    def _may_transfer_by_rule(self) -> bool:
        return self._key_rules_transfer or allows_transfers(self._api.settings.transfers.rules)

    def _announce(self, *, is_wanted: bool) -> None:
        """Create the exchange process's socket file if the process *is_wanted*, otherwise remove
        it. The file makes workers wait for the process even before it starts."""
        path = Path(self._api.launch.node.data_dir, SOCKET)
        if path.exists() == is_wanted or (is_wanted and self._processes.pids):
            return
        if is_wanted:
            bind_privately(str(path.parent), SOCKET, socket.SOCK_STREAM).close()
        else:
            path.unlink()
        self._workers.tell(FollowExchange())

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

    def _send_keys(self, keys: list[TsigKey], rules: Iterable[str], keytab: str) -> None:
        parts = [keys[at : at + KEYS_PER_PART] for at in range(0, len(keys), KEYS_PER_PART)] or [[]]
        for number, part in enumerate(parts):
            is_first, is_last = number == 0, number == len(parts) - 1
            own_rules = tuple(rules) if is_first else ()
            self._send(AccessPart(plain_keys(part), own_rules, is_first, is_last, keytab))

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

    async def _find_addresses(self, server: str) -> None:
        addresses = await find_addresses(self._api, parse_name(server))
        self._send(AddressesFound(server, tuple(addresses)))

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
