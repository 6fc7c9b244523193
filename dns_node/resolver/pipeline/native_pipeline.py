"""Connects the native core's pipeline to a worker.

The core resolves queries by itself. This module wakes it for replies, sends its replies to clients
on connections, and passes the questions that fall back to `Pipeline`. It also *relays* the queries
that need a connection or a host name; the core deduplicates them and keeps their deadlines.
"""

import socket
from functools import partial
from typing import TYPE_CHECKING, Any

from msgspec.structs import astuple
from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.resolver.cache.message_cache import MessageKey
from dns_node.resolver.iterator.handover import Handover
from dns_node.resolver.pipeline.native_policy import native_policy
from dns_node.resolver.pipeline.pipeline import Pipeline
from dns_node.resolver.pipeline.shared_questions import count_event
from dns_node.resolver.pipeline.view_pipelines import Pipelines
from dns_node.resolver.question import Ask, Failed, Replied
from dns_node.resolver.upstreams.outgoing_queries import OutgoingQueries, SentQuery
from dns_node.transports.answering import Answering

if TYPE_CHECKING:
    from dns_node import _native


@implementer(IReadDescriptor)
class NativePipeline:
    """The questions that the core of *answering* resolves, between `start` and `stop`. *native* is
    the native module."""

    def __init__(
        self, native: Any, answering: Answering, pipelines: Pipelines, asks: OutgoingQueries
    ):
        self._native = native
        self._core: _native.Pipeline = native.Pipeline(answering.native)
        self._descriptor: int = self._core.fileno()
        self._answering, self._clock = answering, answering.clock
        self._pipelines = pipelines
        self._asks = asks
        self._batch = asks.streams.batch
        self._relayed: dict[int, SentQuery] = {}
        """The outstanding relayed queries, by the core's ID."""
        self._results: list[tuple[int, bytes | None]] = []
        """The replies that the core has yet to take; None for a failure."""
        self._scopes: list[tuple[Any, Any]] = []

    def start(self, reactor: Any) -> None:
        """Register with *reactor*. The core resolves nothing before `configure`."""
        reactor.addReader(self)
        self._answering.relays.append(self.doRead)

    def stop(self, reactor: Any) -> None:
        """Stop resolving in the core; the questions in progress fall back."""
        reactor.removeReader(self)
        self._answering.relays.remove(self.doRead)
        self._descriptor = -1
        if work := self._core.stop(self._clock.time()):
            self._take(work)
        for query_id in list(self._relayed):
            self._end_relay(query_id)
        self._answering.cancel_tickets()

    def configure(self) -> None:
        """Give the core the current resolver and policy of each scope."""
        self._core.configure([])  # After an exception, no outdated rules may stay in force.
        self._scopes = []
        scopes = []
        for _, pipeline in sorted({each.scope: each for each in self._pipelines}.items()):
            assert pipeline.resolver.core is not None, "resolvers are made for the core"
            pipeline.resolver.sync_core(self._clock.time())
            policy = native_policy(self._native, pipeline.policy, pipeline.policy_counts)
            scopes.append((pipeline.resolver.core, policy))
        self._core.configure(scopes)
        self._scopes = scopes

    def add_device(self, pipeline: Pipeline, view: Pipeline) -> None:
        """Give the core the new *pipeline* of a device in *view*."""
        if pipeline.scope != len(self._scopes):
            return  # An earlier call has failed. The core falls back for the scopes that it lacks.
        resolver, shared = self._scopes[view.scope]
        policy = native_policy(
            self._native, pipeline.policy, pipeline.policy_counts, (shared, view.scope)
        )
        self._core.add_scope(resolver, policy)
        self._scopes.append((resolver, policy))

    def refresh(self, key: MessageKey, questions_max: int) -> bool:
        """Prefetch the reply under *key*, unless the core is resolving *questions_max* questions;
        return whether the prefetch was started."""
        return self._core.refresh(astuple(key), questions_max, self._clock.time())

    def upstream_counts(self) -> tuple[int, int]:
        """Return the numbers of the core's outstanding queries, and of those that have joined an
        identical one."""
        return self._core.upstream_counts()

    def fileno(self) -> int:
        """Return the descriptor that is readable when the core has work, or -1 after `stop`."""
        return self._descriptor

    def logPrefix(self) -> str:  # noqa: N802 (Twisted's name)
        """Return the prefix for Twisted's log messages."""
        return "native-pipeline"

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Do nothing when the reactor stops: the descriptor is closed when the process exits."""

    def doRead(self) -> None:  # noqa: N802
        """Let the core process replies and timeouts, and relay its queries."""
        self._batch.run(self._resume)

    def _resume(self) -> None:
        answering = self._answering
        results, self._results = self._results, []
        try:
            answers, replies, work = self._core.resume(
                results,
                self._clock.time(),
                self._clock.monotonic_ns() // 1000,
                bool(answering.sinks),
            )
            if replies:
                answering.send_resolved(replies)
            answering.log_resolved(answers)
            if work:
                self._take(work)
        except Exception as error:
            answering.report("a question could not be resolved", error)
        except BaseException as error:  # A panic is not an Exception.
            answering.disable_core(error)

    def _take(self, work: _native.Work) -> None:
        asks, flights, fallbacks = work
        for query_id, to_send in asks:
            if to_send is None:
                self._end_relay(query_id)
            else:
                self._relay(query_id, to_send)
        for query_id, ask, client, age_s, descriptor, near_misses in flights:
            if descriptor is not None:
                self._asks.adopt(ask, client, age_s, socket.socket(fileno=descriptor), near_misses)
            elif relayed := self._relayed.pop(query_id, None):
                self._asks.adopt(ask, client, age_s, relayed, near_misses)
        for key, handover, waiters, tickets in fallbacks:
            self._fall_back(MessageKey(*key), handover, waiters, tickets)

    def _relay(self, query_id: int, ask: Ask) -> None:
        on_result = partial(self._on_result, query_id)
        try:
            self._relayed[query_id] = self._asks.transmit(ask, on_result, on_result)
        except OSError as error:
            on_result(error)

    def _end_relay(self, query_id: int) -> int:
        """Cancel a relayed query, unless it has ended; return the number of its near misses."""
        relayed = self._relayed.pop(query_id, None)
        self._asks.cancel(relayed)
        return 0 if relayed is None else relayed.near_misses

    def _on_result(self, query_id: int, result: bytes | Exception) -> None:
        near_misses, reply = self._end_relay(query_id), None
        if not isinstance(result, bytes):
            count_event(self._answering.counters, Failed(0, False, "", near_misses))
        elif near_misses:
            count_event(self._answering.counters, Replied(0, result, 0.0, near_misses))
        else:
            reply = result
        if not self._results:
            self._batch.defer(self._resume)
        self._results.append((query_id, reply))

    def _fall_back(
        self,
        key: MessageKey,
        handover: Handover,
        waiters: list[_native.Waiter],
        tickets: list[_native.TicketWaiter],
    ) -> None:
        if handover.reason == "fault":
            self._answering.report_core_fault()
        if not (waiters or tickets) and (pipeline := self._pipelines.of_scope(key.scope)):
            pipeline.refresh(key, handover)
        for descriptor, waited_s, query in waiters:
            self._answering.readers[descriptor].take_pending(query, waited_s, handover)
        for ticket, waited_s, octets in tickets:
            self._answering.take_ticket(ticket, octets, waited_s, handover)
