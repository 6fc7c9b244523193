"""Submits the updates that the exchange process has admitted, and sends it their results."""

from collections.abc import Callable, Sequence
from typing import Any, Final

from twisted.internet.defer import Deferred

from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.diagnostics.errors import DnsNodeError, WireError
from dns_node.features.transfers.dynamic_update import update
from dns_node.features.transfers.processes.clients import INTERFACE, RULES
from dns_node.features.transfers.processes.exchange_control import (
    ForwardedUpdate,
    UpdateResult,
    UpdateResults,
)
from dns_node.service.access.rules import Rule, known_rules
from dns_node.service.alarms import failure_of
from dns_node.service.changes.update_message import parse_update
from dns_node.service.node import NodeApi
from dns_node.service.requests.read_set import OutdatedError, ReadSet, parse_reads
from dns_node.service.requests.request import Actor, actor_of, principal_actor
from dns_node.wire.codes import SERVFAIL

UPDATING: Final = failure_of("answering an update").about()

_Senders = dict[tuple[object, ...], tuple[Actor, ReadSet]]
"""The actor and the reads for each client in a batch."""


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
