"""Fast path for cache misses: the native core queries known servers without involving Python.

After Python has resolved a question, it passes the servers of that zone to the native core
(`Resolver.fast_path_zone`), which resolves further questions in the zone by itself. Questions that
the native core can't finish fall back to Python and are resolved from the start. The native core
uses the same counters as `admission`, and reports its server statistics to the resolver.
"""

import math
import time
from typing import TYPE_CHECKING, Any, Final

from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.diagnostics.errors import WireError
from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.native_message_cache import NativeMessageCache
from dns_node.resolver.cache.negative_answers import WHOLE_NAME, NegativeAnswer
from dns_node.resolver.cache.rrset_entry import key_of
from dns_node.resolver.iterator.recall import note_learnt
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.policy.policy import Policy
from dns_node.resolver.question import Outcome, OwnedRRset, Question, Security, Server
from dns_node.resolver.upstreams.message import parse_response
from dns_node.resolver.upstreams.response_classifier import classify_response
from dns_node.resolver.upstreams.response_kinds import (
    NoDataResponse,
    NxDomainResponse,
    PositiveAnswer,
)
from dns_node.transports.answering import Answering
from dns_node.wire.codes import AD, NOERROR, NXDOMAIN
from dns_node.wire.names import ROOT, labels

if TYPE_CHECKING:
    from dns_node._native import Core, FallbackQuery, Recursion, Row
    from dns_node.resolver.pipeline.pipeline import Pipeline

STATISTICS_INTERVAL_S: Final = 1.0
"""Minimum interval between routine reports of the native core's server statistics to the
resolver."""

STEP_ROWS: Final = 8
STEP_S: Final = 0.02
"""Pause between batches of `STEP_ROWS` replies that are copied to the resolver's cache. A batch
takes about 0.2 ms, during which new queries have to wait."""

ROWS_MAX: Final = 1000
FEED_S_MAX: Final = 1.0
"""Time limit for copying all of the native core's replies to the resolver's cache."""

DEPTH_MAX: Final = 127
"""The native core's limit on labels below a zone cut when QNAME minimisation is off: in effect, no
limit."""


@implementer(IReadDescriptor)
class NativeMiss:
    """One worker's native fast path for cache misses, active between `start` and `stop`.

    It is reconfigured when *pipeline* gets a new resolver, policy or limits. Its state is discarded
    whenever the native message cache, *messages*, is flushed.
    """

    def __init__(
        self,
        core: "Core",
        recursion_class: "type[Recursion]",
        pipeline: "Pipeline",
        answering: Answering,
    ):
        self.messages: NativeMessageCache | None = None
        self._cache = core.cache()
        self._recursion = recursion_class(core)
        self._pipeline = pipeline
        self._answering = answering
        self._resolver: Resolver | None = None
        self._policy: Policy | None = None
        self._descriptor = self._recursion.fileno()
        self._noted_s = 0.0
        self._clock: Any = None
        self._taken: list[Row] = []
        self._taken_at: tuple[NativeMessageCache | None, int] = None, 0

    def start(self, reactor: Any) -> None:
        """Register with *reactor* to process the replies to the native core's queries."""
        self._clock = reactor
        self._sync_settings()
        reactor.addReader(self)

    def stop(self, reactor: Any) -> None:
        """Stop the fast path; pending questions fall back to Python."""
        reactor.removeReader(self)
        self._descriptor = -1
        self._taken = []
        self._fall_back(self._recursion.stop(time.time()) or [])

    def fileno(self) -> int:
        """Return the file descriptor that the reactor watches for the native core's upstream
        replies, or -1 after `stop`."""
        return self._descriptor

    def logPrefix(self) -> str:  # noqa: N802 (Twisted's name)
        """Return the prefix for Twisted's log messages."""
        return "native-miss"

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Do nothing when the reactor stops: the descriptor is closed when the process exits."""

    def doRead(self) -> None:  # noqa: N802
        """Process upstream replies and timeouts; called by the reactor."""
        answering = self._answering
        now_s = time.time()
        try:
            fallbacks, answers = self._recursion.resume(
                now_s, time.monotonic_ns() // 1000, bool(answering.sinks)
            )
            answering.log_resolved(answers)
            if fallbacks or now_s >= self._noted_s + STATISTICS_INTERVAL_S:
                # Update the statistics first, so that Python does not retry a silent server at
                # once.
                self._update_statistics(now_s)
            if fallbacks:
                self._fall_back(fallbacks)
        except Exception as error:
            answering.report("the native core's upstream replies could not be processed", error)

    @property
    def counts(self) -> tuple[int, int, int]:
        """The numbers of questions in flight, of waiting clients, and of zone cuts known to the
        native core."""
        return self._recursion.count()

    # ---- synchronizing the resolver and the native core

    def prepare(self, question: Question) -> bool:
        """Copy the replies to *question* that only the native message cache has into the resolver's
        cache; return whether anything was new."""
        resolver, now_s, has_changed = self._pipeline.resolver, time.time(), False
        for is_do in (False, True):
            key = question.qname, question.qtype, question.qclass, is_do, False, 0
            if (row := self._cache.learnt(key)) is not None:
                _, message, stored_s, _ = row
                has_changed |= import_native_reply(
                    resolver, question, message, stored_s, now_s, is_do=is_do
                )
        return has_changed

    def feed(self) -> None:
        """Start copying the native core's recent replies to the resolver's cache, in small batches.
        Under heavy load only some are copied."""
        if not self._taken:
            self._taken, self._taken_at = self._cache.take_learnt(), self._last_flush()
            self._feed_batch()

    def _last_flush(self) -> "tuple[NativeMessageCache | None, int]":
        return self.messages, 0 if self.messages is None else self.messages.flushes

    def _feed_batch(self) -> None:
        """Copy the next batch, unless the cache was flushed in the meantime."""
        rows, self._taken = self._taken[:STEP_ROWS], self._taken[STEP_ROWS:]
        if self._taken_at != self._last_flush():
            self._taken = []
            return
        if self._taken:
            self._clock.callLater(STEP_S, self._feed_batch)
        try:
            self._import_replies(rows)
            self._note_answers(rows)
        except Exception as error:
            self._answering.report("native replies could not be copied to the RRset cache", error)

    def _note_answers(self, rows: "list[Row]") -> None:
        """Record the replies that the native core has resolved (*rows*) as successes in the server
        health statistics. Failed questions always fall back to Python, so the statistics would
        otherwise show only failures."""
        resolver, now_s = self._pipeline.resolver, time.time()
        for (qname, qtype, qclass, *_), *_ in rows:
            question = Question(qname, qtype, qclass)
            found = resolver.server_sets.of_route(resolver.delegations.route(question))
            if found is not None:
                found.note_answer(question, now_s)

    def feed_all(self) -> None:
        """Copy all of the native core's replies to the resolver's cache, for at most
        `FEED_S_MAX`."""
        deadline_s, first = time.monotonic() + FEED_S_MAX, 0
        while True:
            rows, first = self._cache.rows(first, ROWS_MAX)
            self._import_replies(rows)
            if not first or time.monotonic() > deadline_s:
                return

    def _import_replies(self, rows: "list[Row]") -> None:
        resolver, now_s = self._pipeline.resolver, time.time()
        for (qname, qtype, qclass, is_do, is_cd, _), message, stored_s, _ in rows:
            if not is_cd:
                question = Question(qname, qtype, qclass)
                import_native_reply(resolver, question, message, stored_s, now_s, is_do=is_do)

    def forget_cuts(self) -> None:
        """Clear the native core's zone cuts, so that it sends no queries until `learn` adds new
        ones."""
        self._resolver = None
        self._sync_settings()

    def learn(self, question: Question, outcome: Outcome) -> None:
        """Pass the servers of the zone of *question* to the native core, so that it resolves
        further cache misses in that zone by itself.

        Nothing happens if *outcome* is a failure or the zone needs the full resolver. Call this
        only for outcomes that do not depend on our own zones.
        """
        self._sync_settings()
        assert self._resolver is not None and self._policy is not None
        if outcome.rcode not in (NOERROR, NXDOMAIN) or not self._policy.allows_fast_path:
            return
        if self._resolver.has_others:
            return  # Misses must be looked up in the shared cache first, which only Python can do.
        if outcome.errors or self._resolver.settings.cache.ttl_min_s:
            # The native core can neither add extended errors (such as why a zone is insecure) nor
            # raise TTLs to a minimum.
            return
        now_s = time.time()
        cut = self._resolver.fast_path_zone(question.qname, now_s)
        if cut is None or any("%" in upstream.server.address for upstream in cut.servers):
            return  # The core can't name the interface of a link-local address.
        if cut.keys is not None and outcome.rcode == NXDOMAIN:
            # In a signed zone, cached proofs answer for names that don't exist (RFC 8198).
            return
        settings = self._resolver.settings
        servers = [
            (
                upstream.server.address,
                upstream.server.port,
                upstream.rtt_s,
                upstream.has_edns,
                upstream.has_cookie,
                upstream.mixes_case,
            )
            for upstream in cut.servers
        ]
        is_minimised = settings.minimises_qname and not cut.is_forward
        depth_max = 1 if is_minimised else DEPTH_MAX
        keys = None
        if cut.keys is not None:
            keys = [(key.tag, key.rdata) for key in cut.keys if key.is_usable]
        self._recursion.put_cut(
            cut.apex, servers, depth_max, cut.is_forward, cut.expires_s, now_s, keys
        )

    def _sync_settings(self) -> None:
        """Reconfigure the native core if the pipeline has a new resolver or policy."""
        pipeline = self._pipeline
        resolver, policy = pipeline.resolver, pipeline.policy
        if resolver is not self._resolver or policy is not self._policy:
            self._resolver, self._policy = resolver, policy
            settings = resolver.settings
            # Names below these suffixes must not be sent to the servers of an enclosing zone.
            suffixes = set(policy.local_suffixes)
            suffixes.update(route.suffix for route in settings.routes)
            suffixes.update(owner for owner, _, _ in settings.trust_anchors)
            suffixes.discard(ROOT)
            self._recursion.configure([], sorted(suffixes))

    # ---- results from the native core

    def _update_statistics(self, now_s: float) -> None:
        self._noted_s = now_s
        self._sync_settings()
        assert self._resolver is not None
        for address, port, answered, failed, near_misses, rtt_s in self._recursion.take_seen():
            self._resolver.note_fast_path(
                Server(address, port),
                answered=answered,
                failed=failed,
                near_misses=near_misses,
                rtt_s=rtt_s / answered if answered else 0.0,
                now_s=now_s,
            )

    def _fall_back(self, fallbacks: "list[tuple[int, float, FallbackQuery]]") -> None:
        batches: dict[int, list[tuple[float, FallbackQuery]]] = {}
        for socket, waited_s, fallback in fallbacks:
            batches.setdefault(socket, []).append((waited_s, fallback))
        for socket, batch in batches.items():
            reader = self._answering.readers.get(socket)
            if reader is not None:
                reader.take_pending(batch)


def import_native_reply(
    resolver: Resolver,
    question: Question,
    message: bytes,
    stored_s: float,
    now_s: float,
    *,
    is_do: bool = False,
) -> bool:
    """Store the records of *message*, received at *stored_s*, in the resolver's cache unless it has
    newer data; return whether anything was new. *is_do* means that the message is the reply for
    clients that set DO.

    Replies that the native core resolved are only in the message cache. The resolver needs them to
    save its cache across restarts and to serve stale data (RFC 8767).
    """
    cache, delegations = resolver.cache, resolver.delegations
    asked = key_of(question.qname, question.qtype)
    if delegations.is_parent_side(question) or cache.has_entry_since(asked, stored_s):
        return False
    try:
        parsed = parse_response(message)
    except WireError:
        return False
    # Without AD, the reply was either insecure or not validated.
    known = Security.INDETERMINATE if resolver.validator is None else Security.INSECURE
    if parsed.flags & AD:
        if not is_do:
            return False  # the signatures are with the other reply, to clients that set DO
        known = Security.SECURE
    classified = classify_response(parsed, question, ROOT, is_forwarder=True)
    if not isinstance(classified, PositiveAnswer | NoDataResponse | NxDomainResponse):
        return False
    rrsets, keys = classified.aliases, []
    if isinstance(classified, PositiveAnswer):
        rrsets += classified.answer
    else:
        authority = tuple(
            OwnedRRset(held.owner, held.rrset, known) for held in classified.authority
        )
        rrtype = WHOLE_NAME if isinstance(classified, NxDomainResponse) else question.qtype
        denied = NegativeAnswer(classified.target, rrtype, authority, known)
        if not cache.has_entry_since(key := key_of(classified.target, rrtype), stored_s):
            keys.append(key)
            if not cache.put_negative(denied, classified.ttl_s, Credibility.ANSWER, stored_s):
                cache.put_tombstone(key, Credibility.ANSWER, known, stored_s)
    may_store = known is not Security.SECURE or all(map(_stands_alone, rrsets))
    for held in rrsets:
        if cache.has_entry_since(key := key_of(held.owner, held.rrset.rrtype), stored_s):
            continue
        keys.append(key)
        cut = delegations.deepest(held.owner, now_s)
        until_s = math.inf if cut is None else cut.limit_s(held.owner, held.rrset.rrtype)
        owned = OwnedRRset(held.owner, held.rrset, known)
        if not (may_store and cache.put(owned, Credibility.ANSWER, stored_s, until_s)):
            cache.put_tombstone(key, Credibility.ANSWER, known, stored_s)
    note_learnt(resolver, keys)
    return bool(keys)


def _stands_alone(owned: OwnedRRset) -> bool:
    """Return whether a client can validate *owned* by its signatures alone: it was neither expanded
    from a wildcard nor made from a DNAME."""
    signatures, label_count = owned.rrset.signatures, len(labels(owned.owner))
    return bool(signatures) and all(signature[3] >= label_count for signature in signatures)
