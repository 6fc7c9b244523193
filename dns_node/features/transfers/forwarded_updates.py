"""Submits the updates that the exchange process has admitted, and sends it their results."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, Final

from twisted.internet.defer import Deferred

from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.diagnostics.errors import DnsNodeError, WireError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.features.transfers.processes.clients import INTERFACE, RULES
from dns_node.features.transfers.processes.exchange_control import (
    ForwardedUpdate,
    UpdateResult,
    UpdateResults,
)
from dns_node.features.transfers.processes.messages import ExchangeOutcome
from dns_node.service.access.rules import Rule, known_rules
from dns_node.service.alarms import failure_of
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.changes.update_message import parse_update
from dns_node.service.changes.update_retries import UPDATE_PERIOD_MS
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown
from dns_node.service.reports.consequences import NewMistake, RecordsUnanswered, WildcardHidden
from dns_node.service.reports.hiding_warnings import describe_hiding
from dns_node.service.requests.read_set import OutdatedError, ReadSet, parse_reads
from dns_node.service.requests.request import Actor, Options, Update, actor_of, principal_actor
from dns_node.wire.codes import IN, NOERROR, REFUSED, SERVFAIL
from dns_node.wire.edns_codes import OTHER_ERROR, PROHIBITED
from dns_node.wire.messages import Message
from dns_node.wire.names import ROOT, name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, CNAME, A

UPDATING: Final = failure_of("answering an update").about()

_Senders = dict[tuple[object, ...], tuple[Actor, ReadSet]]
"""The actor and the reads for each client in a batch."""
_RCODES = {Code.UNAVAILABLE: (SERVFAIL, OTHER_ERROR), Code.FORBIDDEN: (REFUSED, PROHIBITED)}
"""The response code and Extended DNS Error of each code that is not simply REFUSED."""


async def update(
    store: ReplicatedStore,
    actor: Actor,
    octets: bytes,
    message: Message,
    wait: str,
    view_name: str = "",
    *,
    may_be_retry: bool = True,
) -> ExchangeOutcome:
    """Apply the UPDATE *message*, whose wire form is *octets*, for *actor*. See
    `update_retries` for a message that comes again.

    *wait* says which members must have applied the update before this returns (see `Options`).
    *view_name* is the view to change, or '' for the base zone. Raises OutdatedError if the actor's
    reads are outdated.
    """
    period = store.now_ms() // UPDATE_PERIOD_MS
    apex = ROOT if message.question is None else message.question.qname
    revision = store.shared_snapshot().revision()
    request = Update(apex, octets, view_name, period, revision, may_be_retry)
    answer = await store.change(actor, request, Options(wait=wait))
    if isinstance(answer, Done) and (len(message.authority) > 1 or not answer.has_changed):
        seen = OverlayReader(store.snapshot_at(answer.revision), view_name)
        if ignored := _describe_ignored_address(seen, apex, message):
            return ExchangeOutcome(NOERROR, ignored)
    return _outcome_of(answer, view_name)


def _describe_ignored_address(snapshot: ZoneSnapshot, apex: WireName, message: Message) -> str:
    """Return a warning if *message* adds an address beside a CNAME record, or else ''. RFC 2136
    section 3.4.2.2 requires that such an update succeeds without the address."""
    added = (each for each in message.authority if each.rrclass == IN and each.rrtype in (A, AAAA))
    if header := snapshot.zone(apex):
        for each in added:
            if CNAME in (snapshot.node(header.zone_id, each.owner) or ()):
                return f"the address is ignored, because {name_text(each.owner)} has a CNAME record"
    return ""


def _outcome_of(answer: Answer, view_name: str) -> ExchangeOutcome:
    match answer:
        case Done() if not answer.consequences:
            return ExchangeOutcome(NOERROR)
        case Done():
            warnings = (
                warning.facts
                for each in answer.consequences
                if isinstance(each, RecordsUnanswered | WildcardHidden | NewMistake)
                and each.view_name in ("", view_name)  # Do not reveal other views.
                for warning in (
                    [replace(each, view_name="").message]
                    if isinstance(each, NewMistake)
                    else describe_hiding(each)
                )
            )
            # An Extended DNS Error has no room for the hint; the log has it.
            return ExchangeOutcome(NOERROR, next(warnings, "").removesuffix("."))
        case Refused():
            rcode, info = _RCODES.get(answer.code, (REFUSED, OTHER_ERROR))
            return ExchangeOutcome(answer.rcode or rcode, " ".join(answer.reasons), info)
        case Unknown():
            why = "it is not known whether the update was made; send the same message again"
            return ExchangeOutcome(SERVFAIL, why)


class ForwardedUpdates:
    """Applies updates through *api*. *send* gets the results of one reactor iteration together."""

    def __init__(self, reactor: Any, api: NodeApi, send: Callable[[UpdateResults], object]):
        self._reactor, self._api, self._send = reactor, api, send
        self._results: list[UpdateResult] = []

    def take(self, batch: Sequence[ForwardedUpdate]) -> None:
        """Start all updates in *batch*, so that they share calls to the leader."""
        senders: _Senders = {}
        for asked in batch:
            Deferred.fromCoroutine(self._apply(asked, senders))

    async def _apply(self, asked: ForwardedUpdate, senders: _Senders) -> None:
        api, number, failure = self._api, asked.number, None
        try:
            message, wait = parse_update(asked.octets), api.settings.transfers.update_wait
            actor = self._actor_for(asked, senders)
            outcome = await update(
                api.store,
                actor,
                asked.octets,
                message,
                wait,
                asked.view_name,
                may_be_retry=asked.may_be_retry,
            )
            result = UpdateResult(number, outcome.rcode, outcome.reason, outcome.info)
        except OutdatedError:
            result = UpdateResult(number, SERVFAIL, is_outdated=True)
        except WireError as error:
            result = UpdateResult(number, error.rcode, str(error))
        except DnsNodeError as error:
            result = UpdateResult(number, SERVFAIL, str(error))
        except Exception as error:
            result, failure = UpdateResult(number, SERVFAIL, "internal error"), error
        api.alarms.note_failure(UPDATING, failure)
        if not self._results:
            self._reactor.callLater(0, self._send_results)
        self._results.append(result)

    def _send_results(self) -> None:
        results, self._results = self._results, []
        self._send(UpdateResults(results))

    def _actor_for(self, asked: ForwardedUpdate, senders: _Senders) -> Actor:
        """Return the actor of *asked*, with a read set of its own."""
        sender = asked.address, asked.account, asked.principal, asked.grantors, asked.reads
        if sender not in senders:
            shared = ReadSet(parse_reads(asked.reads))
            senders[sender] = self._identify(asked, shared), shared
        actor, shared = senders[sender]
        return actor.with_reads(ReadSet(shared.reads))

    def _identify(self, asked: ForwardedUpdate, read_set: ReadSet) -> Actor:
        account, address = asked.account, asked.address
        if account is None and not asked.principal:
            return Actor(INTERFACE, address, self._unsigned_rules(read_set), address)
        snapshot = self._api.store.shared_snapshot()  # The leader reads the accounts again.
        if account is None:
            rows = {name: row for name in asked.grantors if (row := snapshot.account(name))}
            return principal_actor(asked.principal, rows, address)
        if (row := snapshot.account(account)) is None:
            raise OutdatedError
        return actor_of(account, row, INTERFACE, address)

    def _unsigned_rules(self, read_set: ReadSet) -> tuple[Rule, ...]:
        store, settings = self._api.store, self._api.settings
        texts = settings.transfers.rules
        if not is_in_file(settings, RULES):
            texts = read_shared(RULES, read_set.watch(store.shared_snapshot()).setting(RULES))
        # An unsigned update has no principal.
        return tuple(rule for rule in known_rules(texts) if not rule.principals)
