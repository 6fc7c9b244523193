"""Resolving a question that the message cache can't answer: limits, policy, resolution, reply.

The pipeline never raises: after an internal error the client gets SERVFAIL, and *report* is called.
"""

from collections.abc import Callable
from functools import partial
from typing import Any, Final

import msgspec

from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Recurse, Reply
from dns_node.dns.answer.pool_answer import ANYBODY, PoolClient
from dns_node.dns.answer.respond import respond_limited, respond_servfail
from dns_node.dns.answer.round_robin import rotate_addresses
from dns_node.dns.answer.sections import Sections
from dns_node.query_log.events import Source
from dns_node.resolver import responsibility
from dns_node.resolver.budget import Budget
from dns_node.resolver.cache.message_cache import MessageKey, Messages, message_key, query_of
from dns_node.resolver.iterator.handover import Handover
from dns_node.resolver.iterator.resolution import Resolution
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.own_zones import OwnData
from dns_node.resolver.pipeline.admission import Admission, Excess
from dns_node.resolver.pipeline.client_reply import compose_reply
from dns_node.resolver.pipeline.local_zones import LocalZones
from dns_node.resolver.pipeline.pending_question import PendingQuestion, is_fruitless, refusal
from dns_node.resolver.pipeline.policy_counts import PolicyCounts
from dns_node.resolver.pipeline.shared_questions import Questions, SharedQuestion
from dns_node.resolver.pipeline.time_servers import TimeServers
from dns_node.resolver.pipeline.view_settings import CachePartition
from dns_node.resolver.policy.decision import (
    Answered,
    Decision,
    Dropped,
    Match,
    PolicyRequest,
    Resolve,
    Truncated,
)
from dns_node.resolver.policy.policy import Policy, PolicyCheck
from dns_node.resolver.question import ExtendedError, Outcome, Question, Security
from dns_node.transports.answering import Answering, Local, Send
from dns_node.transports.envelopes import LOCAL_TAG
from dns_node.transports.stage_times import Stage
from dns_node.wire.codes import CD, SERVFAIL, TC
from dns_node.wire.edns_codes import BLOCKING_CODES, OTHER_ERROR

_QUESTIONS: Final = INDEX["recursion_questions"]
_IN_FLIGHT: Final = INDEX["recursion_in_flight"]
_ANSWERED: Final = INDEX["recursion_answered"]
_JOINED: Final = INDEX["recursion_joined"]
_DISCARDED: Final = INDEX["recursion_discarded"]
_STALE: Final = INDEX["recursion_stale"]
_BOGUS: Final = INDEX["recursion_bogus"]
_SECURE: Final = INDEX["recursion_secure"]
_POLICY: Final = INDEX["recursion_policy"]
_FAULTS: Final = INDEX["recursion_faults"]
_PREFETCHES: Final = INDEX["recursion_prefetches"]
_MISSES: Final = INDEX["message_cache_misses"]
_RRSET_HITS: Final = INDEX["rrset_cache_hits"]
_LIMIT_COUNTERS: Final = {
    Excess.WORKER: INDEX["recursion_over_worker"],
    Excess.CLIENT: INDEX["recursion_over_client"],
    Excess.NAME: INDEX["recursion_over_name"],
    Excess.FRUITLESS: INDEX["recursion_over_fruitless"],
}

STALE_REPLY_S: Final = 1
"""How long the message cache keeps a stale reply: it hides any newer answer for that long."""

STALE_GRACE_MS: Final = 500
"""Grace period for sending a stale answer after the deadline for replies (`discard_ms`). Stale
answers become due just before that deadline, so a busy worker would otherwise drop them."""

FAULT: Final = Outcome(SERVFAIL, errors=(ExtendedError(OTHER_ERROR, "internal fault"),))


class Pipeline:
    """Resolves questions for the clients of one view, or for clients in no view; implements
    `transports.answering.Recursion`.

    *resolver* and *policy* may be replaced at any time; pending questions keep using the old ones.
    Replies are cached under *scope*, a number shared by the views that get identical replies.
    """

    def __init__(
        self,
        answering: Answering,
        admission: Admission,
        questions: Questions,
        messages: Messages,
        resolver: Resolver,
        policy: Policy,
        clock: Any,
        check_zone_changes: Callable[[], None] = lambda: None,
        time_servers: TimeServers | None = None,
    ):
        self.time_servers = time_servers
        self._answering = answering
        self._counters: Counters = answering.counters
        self.admission = admission
        self.questions = questions
        self.messages = messages
        self.resolver = resolver
        self.policy = policy
        self.policy_counts = PolicyCounts()
        self.scope = 0
        self._look_at_zones = check_zone_changes
        """Callback that checks our zones for changes. A view that now has records of its own gets a
        separate resolver."""
        self.is_asked = self.is_stopping = False
        self._clock = clock
        self._monotonic = answering.clock.monotonic
        self.zones = LocalZones(answering)
        self._dispatcher = Stage(self._counters, "query_dispatcher")
        self._resolving = Stage(self._counters, "resolver")
        self._writer = Stage(self._counters, "cache_writer")
        self._encoder = Stage(self._counters, "encoder")
        self._sender = Stage(self._counters, "sender")

    def for_view(self, view_name: str) -> Pipeline:
        """Return a pipeline for the view *view_name* that shares this one's limits and message
        cache. The caller must set its `resolver`, `policy` and `scope` before use."""
        made = Pipeline(
            self._answering, self.admission, self.questions, self.messages, self.resolver,
            self.policy, self._clock, self._look_at_zones, self.time_servers,
        )  # fmt: skip
        made.zones = LocalZones(self._answering, view_name)
        made.policy_counts = self.policy_counts
        made.is_stopping = self.is_stopping
        return made

    def use_resolver(self, resolver: Resolver, partition: CachePartition) -> None:
        """Switch to *resolver*, whose cache *partition* determines which of our zone data it
        sees."""
        self.resolver = resolver
        if partition != self.zones.partition:
            self.zones = LocalZones(self._answering, self.zones.view_name, partition)

    def take(self, recurse: Recurse, octets: bytes, local: Local, send: Send) -> None:
        """Resolve the client query *octets*, received at *local*. Call *send* with the reply, or
        with None if the query is dropped."""
        waited_s = recurse.waited_s
        pending = PendingQuestion(recurse, octets, local, send, self._monotonic() - waited_s)
        if waited_s:
            limits = self.resolver.settings.limits
            pending.budget = Budget(limits, self._clock.seconds() - waited_s)
        try:
            # The native core counts its own misses.
            if self._answering.native is None and recurse.name == recurse.query.qname:
                self._counters_for(pending).add(_MISSES)
            if self._admit(pending):
                self._dispatch(pending)
        except Exception as error:
            self._on_internal_error(pending, error)

    def take_unfiltered(self, recurse: Recurse, octets: bytes, local: Local, send: Send) -> None:
        """Resolve a query like `take`, but skip the policy zones."""
        pending = PendingQuestion(recurse, octets, local, send, self._monotonic())
        try:
            if self._admit(pending):
                self._dispatch(pending, is_exempt=True)
        except Exception as error:
            self._on_internal_error(pending, error)

    # ---- query dispatcher: limits, policy and deduplication

    def _admit(self, pending: PendingQuestion) -> bool:
        client, question = pending.recurse.client, pending.question
        apex = self.resolver.zone_asked(question.qname, self._clock.seconds())
        now_us = self._answering.clock.monotonic_ns() // 1000
        admitted = self.admission.admit(client.address, pending.is_known, question, apex, now_us)
        if isinstance(admitted, Excess):
            self._counters.add(_LIMIT_COUNTERS[admitted])
            self._dispatcher.fail()
            reply = self._reject(pending, admitted)
            pending.send(self._finish_reply(pending, reply))
            return False
        pending.admitted, self.is_asked = admitted, True
        self._counters_for(pending).add(_QUESTIONS)
        self._counters.add(_IN_FLIGHT)
        self._resolving.enter()
        if self.resolver.core is not None:
            self._counters.add(INDEX[f"recursion_fallback_{self._fallback_reason(pending)}"])
        return True

    def _fallback_reason(self, pending: PendingQuestion) -> str:
        """Return the reason why the native core has not answered *pending* by itself."""
        recurse = pending.recurse
        if pending.handover is not None:
            return pending.handover.reason
        if any(recurse.local.entries):
            return "own_zone"
        if self.policy.has_client_rule(recurse.client.real_address):
            return "policy"
        if recurse.client.is_own or self._answering.native is None:
            return "transport"
        return "question"

    def _reject(self, pending: PendingQuestion, excess: Excess) -> Reply | None:
        """Return the reply to a question that exceeds a limit, or None to drop it. A client whose
        address may be spoofed is asked to prove it (TC or BADCOOKIE)."""
        if pending.is_known:
            return self._compose(pending.recurse, refusal(excess))
        if excess not in (Excess.WORKER, Excess.FRUITLESS):
            return None
        client, settings = pending.recurse.client, self._answering.settings
        reply = respond_limited(pending.octets, client, self._answering.clock.time(), settings)
        return reply if isinstance(reply, Reply) else None

    def _dispatch(self, pending: PendingQuestion, *, is_exempt: bool = False) -> None:
        recurse = pending.recurse
        query, edns = recurse.query, recurse.query.edns
        is_do = edns is not None and edns.is_do
        is_cd = bool(query.flags & CD)
        request = PolicyRequest(
            pending.question,
            recurse.client,
            is_do,
            is_cd,
            is_exempt,
            own_zones=self.zones.look_up,
            is_alias=recurse.name != query.qname,
        )
        pending.policy_check, pending.matches = self.policy.check(request), request.matches
        step = pending.policy_check.begin()
        self._dispatcher.done(self._monotonic() - pending.began_s)
        self._follow(pending, step)

    def _follow(self, pending: PendingQuestion, step: Resolve | Decision) -> None:
        """Carry out the next policy step: resolve a question, or finish with the decision."""
        if not isinstance(step, Resolve):
            self._finish(pending, step)
            return
        is_cd = bool(pending.recurse.query.flags & CD)

        def take(outcome: Outcome, shared: SharedQuestion) -> None:
            pending.has_local |= shared.has_local
            times, resolver = self.time_servers, self.resolver
            if times is not None and times.should_retry(step.question, outcome, resolver):
                times.retry(step.question, resolver, self._clock.seconds(), proceed)
            else:
                proceed(outcome, shared)

        def proceed(outcome: Outcome, shared: SharedQuestion) -> None:
            if is_at_once and outcome.rcode != SERVFAIL and not shared.has_local:
                self._counters_for(pending).add(_RRSET_HITS)
            if shared.resolution is not None:
                # Further questions of the policy share the budget of the client's question.
                pending.budget = shared.resolution.budget
                pending.has_due |= shared.resolution.has_due
                pending.has_failed |= shared.resolution.has_failed
                pending.note_source(outcome, shared.resolution)
            assert pending.policy_check is not None
            try:
                must_repeat = shared.is_outdated or (shared.is_personal and has_joined)
                self._follow(pending, step if must_repeat else pending.policy_check.take(outcome))
            except Exception as error:
                self._on_internal_error(pending, error)

        handover, pending.handover = pending.handover, None
        if handover is not None and handover.reason == "policy" and not handover.spent.queries:
            handover = None  # Only the rule needs Python: the core can still do the resolving.
        shared = self.questions.find(step.question, is_cd, self.resolver)
        has_joined = shared is not None
        # The outcome comes within `begin` only if the RRset cache has all that is needed.
        is_at_once = not has_joined and step.question == pending.question
        is_at_once &= handover is None or not handover.spent.queries
        if shared is not None:
            self._counters.add(_JOINED)
            self.questions.join(shared, take)
            return
        shared = self.questions.open(step.question, is_cd, take, shared_by=self.resolver)
        shared.client = pending.client
        asker = self.asker(pending.recurse.client, pending.recurse.query.message_id)
        resolution = self.resolution(
            shared,
            step.question,
            is_cd=is_cd,
            budget=pending.budget,
            asker=asker,
            handover=handover,
        )
        self.questions.begin(shared, resolution)
        is_at_once = False

    def asker(self, client: Client, message_id: int) -> PoolClient:
        """Return the query attributes by which health-checked pools select addresses for *client*:
        view, message ID, port and location."""
        locate = partial(self._answering.settings.views.location_of, client.address)
        return PoolClient(client.view_name, message_id, client.port, locate)

    def resolution(
        self,
        shared: SharedQuestion,
        question: Question,
        *,
        is_cd: bool = False,
        is_refresh: bool = False,
        is_prefetch: bool = False,
        wants_steps: bool = False,
        budget: Budget | None = None,
        asker: PoolClient = ANYBODY,
        handover: Handover | None = None,
    ) -> Resolution:
        """Return a new resolution of *question*, not yet started, for the clients that wait on
        *shared*.

        The resolution reads the current contents of our own zones as needed. Pools select their
        members for *asker*.
        """
        # Keep the zones that match this resolver, even if the view gets a new one.
        zones = self.zones

        def look_up(of: Question) -> OwnData | None:
            own = zones.look_up(of, asker)
            if own is None or own.is_copy:
                return own
            if zones.view_name != zones.partition.records_of:
                self._look_at_zones()
                shared.is_outdated = self.zones is not zones
            if self.resolver.responsible(of, own).source is responsibility.Source.OWN_ZONE:
                shared.has_local = True
                shared.is_personal |= (
                    own.sections.depends_on_view or own.sections.depends_on_location
                )
            return own

        return self.resolver.resolve(
            question,
            self._clock.seconds(),
            is_cd=is_cd,
            wants_steps=wants_steps,
            is_refresh=is_refresh,
            is_prefetch=is_prefetch,
            own_zones=look_up,
            budget=budget,
            client=shared.client,
            handover=handover,
        )

    # ---- finishing a question

    def _finish(self, pending: PendingQuestion, verdict: Decision) -> None:
        recurse, client = pending.recurse, pending.recurse.client
        self._release(pending)
        took_s = self._monotonic() - pending.began_s
        self._resolving.done(took_s)
        reply: Reply | None = None
        if tag := self.policy_counts.tag(pending.matches):
            self._count_matches(pending, tag)
        elif pending.source is Source.LOCAL:
            tag = LOCAL_TAG
        if isinstance(verdict, Answered):
            outcome = verdict.outcome
            self._count(pending, verdict, outcome)
            assert pending.policy_check is not None
            may_cache = (
                verdict.is_shared and not pending.has_local and pending.policy_check.is_current
            )
            reply = self._compose(recurse, outcome, may_cache, tag, verdict.is_rewritten)
            if may_cache and pending.has_due:
                self._refresh_for(recurse)
        elif isinstance(verdict, Truncated):
            self._counters.add(_POLICY)
            reply = _truncated(self._compose(recurse, Outcome(0)))
        else:
            assert isinstance(verdict, Dropped)
            self._counters.add(_POLICY)
            self._answering.count_blocked(pending.octets, client, None)
        discard_ms = self.admission.limits.discard_ms
        if isinstance(verdict, Answered) and verdict.outcome.is_stale:
            discard_ms += STALE_GRACE_MS
        is_late = took_s * 1000 > discard_ms and not self.is_stopping
        # Send SERVFAIL even when late: it is no larger than the query, so an attacker gains nothing
        # by collecting such replies into a burst.
        if reply is not None and is_late and reply.octets[3] & 15 == SERVFAIL:
            is_late = False
        if reply is not None and is_late and not pending.is_known:
            self._counters.add(_DISCARDED)
            reply = None
        sent = self._finish_reply(pending, reply)
        began_s = self._monotonic()
        pending.send(sent)
        if sent is not None:
            self._counters.add(_ANSWERED)
            self._sender.done(self._monotonic() - began_s)

    def _finish_reply(self, pending: PendingQuestion, reply: Reply | None) -> bytes | None:
        client, took_s = pending.recurse.client, self._monotonic() - pending.began_s
        upstream = pending.upstream.server.endpoint if pending.upstream else None
        if reply is not None and not client.is_own:
            octets = rotate_addresses(reply.octets, client.port, self._clock.seconds())
            reply = msgspec.structs.replace(reply, octets=octets)
        return self._answering.finish_reply(
            pending.octets, client, pending.local, reply, took_s, pending.source, upstream
        )

    def _counters_for(self, pending: PendingQuestion) -> Counters:
        return self._answering.counters_for(pending.recurse.client, pending.octets)

    def _count_matches(self, pending: PendingQuestion, tag: int) -> None:
        if not self._answering.is_uncounted(pending.recurse.client, pending.octets):
            self.policy_counts.add(tag)

    def _count(self, pending: PendingQuestion, verdict: Answered, outcome: Outcome) -> None:
        if is_fruitless(outcome, pending.budget) and (
            apex := self.resolver.zone_asked(pending.question.qname, self._clock.seconds())
        ):
            address = pending.recurse.client.address
            now_us = self._answering.clock.monotonic_ns() // 1000
            self.admission.note_fruitless(
                address, pending.is_known, apex, now_us, is_failure=pending.has_failed
            )
        if outcome.is_stale:
            self._counters.add(_STALE)
        if outcome.security is Security.BOGUS:
            self._counters.add(_BOGUS)
        elif outcome.security is Security.SECURE:
            self._counters.add(_SECURE)
        if verdict.rule:
            self._counters.add(_POLICY)
        if outcome.errors and outcome.errors[0].code in BLOCKING_CODES:
            self._answering.count_blocked(pending.octets, pending.recurse.client, outcome.rcode)
        if outcome.rcode == SERVFAIL:
            self._resolving.fail()

    def _compose(
        self,
        recurse: Recurse,
        outcome: Outcome,
        may_cache: bool = False,
        tag: int = 0,
        is_rewritten: bool = False,
    ) -> Reply:
        began_s = self._monotonic()
        resolved = compose_reply(recurse, outcome, self._answering.settings, self.scope)
        composed_s = self._monotonic()
        self._encoder.done(composed_s - began_s)
        if may_cache and resolved.message and not self.policy.depends_on_client:
            now_s = self._clock.seconds()
            ttl_s = STALE_REPLY_S if outcome.is_stale else resolved.ttl_s
            # A blocked reply holds as long as the rules do, however short the TTL for clients.
            has_fixed_ttls = is_rewritten and not outcome.answer
            self.messages.put(
                resolved.key, resolved.message, ttl_s, now_s, resolved.error, tag, has_fixed_ttls
            )
            self._writer.done(self._monotonic() - composed_s)
        return resolved.reply

    def _release(self, pending: PendingQuestion) -> None:
        admitted, pending.admitted = pending.admitted, None
        if admitted is not None:
            self.admission.release(admitted)
            self._counters.add(_IN_FLIGHT, -1)
            self._resolving.enter(-1)

    def _on_internal_error(self, pending: PendingQuestion, error: Exception) -> None:
        self._counters.add(_FAULTS)
        self._answering.report("a question could not be resolved", error)
        self._release(pending)
        send, pending.send = pending.send, _discard_reply
        client = pending.recurse.client
        settings = self._answering.settings
        reply = respond_servfail(pending.octets, client, self._answering.clock.time(), settings)
        send(reply.octets if isinstance(reply, Reply) else None)

    # ---- prefetch

    def _refresh_for(self, recurse: Recurse) -> None:
        """Prefetch a reply that was made from RRsets that are about to expire. With several
        workers, this may be the only use that one of them sees in time."""
        if self.resolver.settings.cache.prefetch and self.messages.prefetch.uses == 1:
            self._counters.add(_PREFETCHES, self.refresh(message_key(recurse.query, self.scope)))

    def refresh(self, key: MessageKey, handover: Handover | None = None) -> bool:
        """Prefetch a cached reply that is in use and about to expire; return whether the prefetch
        was started. *handover* is the progress of the native core, if it has begun."""
        question = Question(key.qname, key.qtype, key.qclass)
        if self.is_stopping or self.questions.find(question, key.is_cd, self.resolver):
            return False
        if len(self.admission) >= self.admission.limits.questions // 2:
            return False  # clients first
        recurse = Recurse(query_of(key), key.qname, Sections(), Client("127.0.0.1", 53))
        request = PolicyRequest(question, None, key.is_do, key.is_cd, own_zones=self.zones.look_up)
        policy_check = self.policy.check(request)
        self._continue_refresh(
            recurse, policy_check, policy_check.begin(), False, request.matches, handover, LOCAL_TAG
        )
        return True

    def _continue_refresh(
        self,
        recurse: Recurse,
        policy_check: PolicyCheck,
        step: Resolve | Decision,
        has_local: bool,
        matches: list[Match],
        handover: Handover | None = None,
        default_tag: int = 0,
    ) -> None:
        if isinstance(step, Resolve):
            is_cd = bool(recurse.query.flags & CD)

            def take(outcome: Outcome, shared: SharedQuestion) -> None:
                try:
                    is_local = has_local or shared.has_local
                    self._continue_refresh(
                        recurse, policy_check, policy_check.take(outcome), is_local, matches
                    )
                except Exception as error:
                    self._answering.report("a reply could not be refreshed", error)

            # Not joinable: a client that joined would get no stale answer if the servers are
            # silent.
            shared = self.questions.open(step.question, is_cd, take)
            resolution = self.resolution(
                shared, step.question, is_cd=is_cd, is_prefetch=True, handover=handover
            )
            self.questions.begin(shared, resolution)
        elif (
            isinstance(step, Answered)
            and step.is_shared
            and not has_local
            and policy_check.is_current
        ):
            outcome = step.outcome
            # The cached reply is better than no answer.
            may_cache = outcome.rcode != SERVFAIL and not outcome.is_stale
            tag = self.policy_counts.tag(matches) or default_tag
            self._compose(recurse, outcome, may_cache, tag, step.is_rewritten)


def _truncated(reply: Reply) -> Reply:
    octets = bytearray(reply.octets)
    octets[2] |= TC >> 8
    return Reply(bytes(octets), has_cookie=reply.has_cookie, has_good_cookie=reply.has_good_cookie)


def _discard_reply(_: bytes | None) -> None:
    """No-op that replaces a *send* callback after it has been called."""
