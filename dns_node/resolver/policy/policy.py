"""Applies policy to questions and their answers.

For each client question, the caller starts a `PolicyCheck`, resolves the questions that the check
requests, and passes each outcome back until the check returns a decision. Rules that match on
answers never turn a validation failure into an answer.
"""

from collections.abc import Callable, Generator, Mapping
from functools import lru_cache, partial
from math import ceil
from typing import Final

import msgspec
from msgspec.structs import replace

from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets, RoutedDomains
from dns_node.resolver.policy.compact_denial import is_compact_nxdomain
from dns_node.resolver.policy.decision import (
    Answered,
    Decision,
    PolicyRequest,
    Resolve,
    ZoneServers,
)
from dns_node.resolver.policy.dns64 import Dns64
from dns_node.resolver.policy.local_names import LocalNames
from dns_node.resolver.policy.rebinding import RebindingProtection
from dns_node.resolver.policy.rpz import FindNameServers, Rpz, Steps, negative_soa
from dns_node.resolver.policy.rpz_match import PolicyZone, matches_of_question
from dns_node.resolver.policy.special_names import SpecialNames
from dns_node.resolver.question import Outcome, OwnedRRset, Question, Security
from dns_node.resolver.responsibility import Responsible, Source, find_responsible
from dns_node.wire.codes import NOERROR, NXDOMAIN
from dns_node.wire.names import ROOT, ancestors
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, ANY, CNAME, DNAME, HINFO, HTTPS, A

FILTERED_TTL_MAX_S: Final = 300
"""The longest time for which a filtered answer may be cached."""
HINFO_TTL_S: Final = 3600
_HINFO: Final = RRset(HINFO, HINFO_TTL_S, (b"\x07RFC8482\0",))


def answer_any(question: Question) -> Generator[Question, Decision, Decision]:
    """Answer an ANY question with the address records or alias of the name (RFC 8482 section 4.1).
    If the name exists but has neither, answer with an HINFO record (section 4.2)."""
    is_shared = True
    for qtype in (A, AAAA):
        decision = yield Question(question.qname, qtype)
        if not isinstance(decision, Answered) or decision.outcome.rcode != NOERROR:
            return decision
        is_shared &= decision.is_shared
        outcome = decision.outcome
        if not outcome.answer:
            if decision.is_rewritten or is_compact_nxdomain(outcome):
                return decision
            continue
        own = tuple(owned for owned in outcome.answer if owned.owner == question.qname)
        first = own[:1] or outcome.answer[:1]
        return Answered(_with_answer(outcome, first), is_shared, decision.rule)
    owned = OwnedRRset(question.qname, _HINFO, Security.INSECURE)
    return Answered(Outcome(NOERROR, (owned,), (), Security.INSECURE, HINFO_TTL_S), is_shared)


def _with_answer(outcome: Outcome, answer: tuple[OwnedRRset, ...]) -> Outcome:
    return Outcome(
        outcome.rcode,
        answer,
        (),
        min(owned.security for owned in answer),
        min(outcome.ttl_s, *(owned.rrset.ttl_s for owned in answer)),
        outcome.errors,
        outcome.is_stale,
        outcome.steps,
        outcome.additional,
    )


def filter_aaaa(outcome: Outcome, domains: frozenset[WireName]) -> Outcome:
    """Return *outcome* without its AAAA records if any name in its alias chain is in one of the
    *domains*. It gets no Extended DNS Error, so that it does not count as blocked."""
    removed = next((owned for owned in outcome.answer if owned.rrset.rrtype == AAAA), None)
    if removed is None or all(domains.isdisjoint(ancestors(each.owner)) for each in outcome.answer):
        return outcome
    ttl_s = min(outcome.ttl_s, removed.rrset.ttl_s, FILTERED_TTL_MAX_S)
    kept = tuple(owned for owned in outcome.answer if owned.rrset.rrtype != AAAA)
    has_other_types = any(owned.rrset.rrtype not in (CNAME, DNAME) for owned in kept)  # For ANY.
    return replace(
        outcome,
        answer=kept,
        authority=() if has_other_types else (negative_soa(removed.owner, ttl_s),),
        security=min(outcome.security, Security.INSECURE),
        ttl_s=ttl_s,
    )


class PolicySettings(msgspec.Struct, frozen=True):
    """The policy settings, except for the policy zones. Built by `config.recursion_policy`.

    *routes* are the suffixes with configured servers. External names must not resolve to
    *private_networks* (empty: no rebinding protection), except for *private_names*. DNS64 is off if
    *dns64_prefixes* is empty. Safe search leaves the names in *without_safe_search* alone. Answers
    for the domains in *without_aaaa* lose their AAAA records.
    """

    has_special_names: bool = True
    without_special_names: tuple[WireName, ...] = ()
    resolves_short_names: bool = True
    routes: tuple[WireName, ...] = ()
    private_networks: tuple[str, ...] = ()
    private_names: tuple[WireName, ...] = ()
    dns64_prefixes: tuple[str, ...] = ()
    rpz_breaks_dnssec: bool = True
    without_safe_search: tuple[WireName, ...] = ()
    without_aaaa: frozenset[WireName] = frozenset()
    sets: DomainSets = NO_SETS


class Expiry(msgspec.Struct, frozen=True):
    """The Unix time *at_s* at which a policy gives way to another, as when a bedtime begins or a
    pause ends. *clock* returns the current Unix time."""

    at_s: float
    clock: Callable[[], float]

    def limit_ttls(self, outcome: Outcome) -> Outcome:
        """Return *outcome* with TTLs that end with the policy, so that clients then ask again."""
        ttl_s = max(1, ceil(self.at_s - self.clock()))

        def limited(section: tuple[OwnedRRset, ...]) -> tuple[OwnedRRset, ...]:
            return tuple(
                each
                if each.rrset.ttl_s <= ttl_s
                else msgspec.structs.replace(each, rrset=each.rrset.with_ttl(ttl_s))
                for each in section
            )

        return msgspec.structs.replace(
            outcome,
            answer=limited(outcome.answer),
            authority=limited(outcome.authority),
            ttl_s=min(outcome.ttl_s, ttl_s),
        )


def no_name_servers(_name: WireName) -> tuple[ZoneServers, ...]:
    """Return no name servers. The default for a `Policy` that has no resolver."""
    return ()


class PolicyCheck:
    """The policy check of one question. Call `begin`, then `take` with the outcome of each
    `Resolve`, until one of them returns a decision."""

    __slots__ = ("_policy", "_steps", "_version")

    def __init__(self, steps: Steps, policy: Policy):
        self._steps = steps
        self._policy, self._version = policy, policy.version

    @property
    def is_current(self) -> bool:
        """Whether the rules are still the same as at the start; otherwise the decision must not be
        cached."""
        return self._policy.version == self._version

    def begin(self) -> Resolve | Decision:
        """Start the check. Return the first question to resolve, or the decision."""
        try:
            return next(self._steps)
        except StopIteration as end:
            decision: Decision = end.value
            return decision

    def take(self, outcome: Outcome) -> Resolve | Decision:
        """Continue with the *outcome* of the last `Resolve`. Return the next question to resolve,
        or the decision."""
        try:
            return self._steps.send(outcome)
        except StopIteration as end:
            decision: Decision = end.value
            return decision


@lru_cache(maxsize=1)
def _shared_special_names(sets: DomainSets) -> Callable[..., SpecialNames]:
    """Return a constructor whose results are shared until the *sets* change."""
    return lru_cache(maxsize=16)(partial(SpecialNames, sets=sets))


class Policy:
    """The resolver policy of one worker.

    *zones* are its policy zones, whose tables may be replaced at any time. After replacing one,
    call `rules_changed` and flush the cached replies. The zone *safe_search* applies to the answers
    that *zones* let pass, so that no exception lifts it, and it lifts no block. At its *expiry*,
    the policy must be replaced.
    """

    def __init__(
        self,
        settings: PolicySettings = PolicySettings(),  # noqa: B008 (it is immutable)
        zones: tuple[PolicyZone, ...] = (),
        find_name_servers: FindNameServers = no_name_servers,
        *,
        layers: Mapping[PolicyZone, int] | None = None,
        safe_search: PolicyZone | None = None,
        expiry: Expiry | None = None,
    ):
        has_dns64 = bool(settings.dns64_prefixes)
        self.settings = settings
        self.zones = zones
        self.layers = layers or {}
        self.safe_search = safe_search
        self.expiry = expiry
        self.version = 0
        self.local_names = LocalNames()
        self.special = _shared_special_names(settings.sets)(
            without=settings.without_special_names if settings.has_special_names else (ROOT,),
            routes=settings.routes,
            has_dns64=has_dns64,
            has_short_names=not settings.resolves_short_names,
        )
        self._routes = RoutedDomains(frozenset(settings.routes), settings.sets)
        self._dns64: Dns64 | None = None
        if has_dns64:
            self._dns64 = Dns64(settings.dns64_prefixes)
        self.rebinding: RebindingProtection | None = None
        if settings.private_networks:
            # A route for the root covers every name: it does not mark any as private.
            routes = tuple(suffix for suffix in settings.routes if suffix != ROOT)
            allowed = (*settings.private_names, *routes)
            self.rebinding = RebindingProtection(settings.private_networks, allowed)
        self._rpz = Rpz(
            zones, find_name_servers, breaks_dnssec=settings.rpz_breaks_dnssec, layers=layers
        )
        self._safe_search_rpz = Rpz(
            filter(None, [safe_search]), no_name_servers, breaks_dnssec=settings.rpz_breaks_dnssec
        )

    def check(self, request: PolicyRequest) -> PolicyCheck:
        """Return a new policy check for *request*, not yet started."""
        if self.may_filter_aaaa(request):
            return PolicyCheck(self._without_aaaa(request), self)
        return PolicyCheck(self._steps(request), self)

    def may_filter_aaaa(self, request: PolicyRequest) -> bool:
        """Return whether the answer to *request* is subject to the AAAA filter."""
        return (
            bool(self.settings.without_aaaa)
            and request.question.qtype in (AAAA, ANY)
            and not request.is_exempt
            and self.responsible(request).source is not Source.SPECIAL_NAME
        )

    def _without_aaaa(self, request: PolicyRequest) -> Steps:
        decision = yield from self._steps(request)
        if not isinstance(decision, Answered) or not decision.outcome.answer:
            return decision
        answer = decision.outcome.answer
        nodes = self.local_names.matches(answer[-1].owner) if self._is_local(request) else ()
        local = {node[AAAA].rdatas for _, node in nodes if AAAA in node}
        if any(each.rrset.rdatas in local for each in answer):
            return decision
        outcome = filter_aaaa(decision.outcome, self.settings.without_aaaa)
        return msgspec.structs.replace(decision, outcome=outcome)

    def rules_changed(self) -> None:
        """Record that the rules have changed."""
        self.version += 1

    @property
    def depends_on_client(self) -> bool:
        """Whether some answers depend on the client. If so, a cached reply may bypass policy only
        for clients that match no rule (`has_client_rule`)."""
        return self._rpz.depends_on_client

    def has_client_rule(self, address: str) -> bool:
        """Return whether a client IP rule matches *address*."""
        return self._rpz.has_client_rule(address)

    def responsible(self, request: PolicyRequest) -> Responsible:
        """Return who is responsible for the question of *request*."""
        return self._responsible(request, request.question, self._is_local(request))

    def _responsible(
        self, request: PolicyRequest, question: Question, is_local: bool
    ) -> Responsible:
        own, special = request.own_zones(question), self.special.find_apex(question)
        return find_responsible(
            question, own, self._routes, special=special, is_local_name=is_local
        )

    def _steps(self, request: PolicyRequest) -> Steps:
        parts: Generator[Question, Decision, Decision]
        if (
            request.question.qtype == ANY
            and self.responsible(request).source is not Source.SPECIAL_NAME
        ):
            parts = answer_any(request.question)
        elif self._dns64 is not None and self._is_for_dns64(request):
            parts = self._dns64.answer(request.question)
        else:
            return (yield from self._answer(request))
        try:
            question = next(parts)
            while True:
                decision = yield from self._answer(
                    msgspec.structs.replace(request, question=question)
                )
                question = parts.send(decision)
        except StopIteration as end:
            result: Decision = end.value
            return result

    def _is_local(self, request: PolicyRequest) -> bool:
        # The node's own lookups are exempt, or else an ALIAS record would publish a local address.
        return not request.is_exempt and self.local_names.covers(request.question.qname)

    def _is_for_dns64(self, request: PolicyRequest) -> bool:
        return self._dns64 is not None and self._dns64.concerns(request)

    def _answer(self, request: PolicyRequest) -> Steps:
        """Answer one question from local names or special-use names, or else resolve it."""
        source, question = self.responsible(request).source, request.question
        if source is Source.LOCAL_NAME:
            return (
                yield from self.local_names.answer(
                    question,
                    lambda each: self._responsible(request, each, False).source,
                    self.special,
                    lambda: self._filtered(request),
                )
            )
        if source is Source.SPECIAL_NAME and (outcome := self.special.answer(question)):
            return Answered(outcome)
        return (yield from self._filtered(request))

    def _filtered(self, request: PolicyRequest) -> Steps:
        """Resolve a question subject to the policy zones and the rebinding protection."""
        decision = yield from self._decided(request)
        if self.expiry is None or not isinstance(decision, Answered):
            return decision
        return msgspec.structs.replace(decision, outcome=self.expiry.limit_ttls(decision.outcome))

    def _needs_safe_search(self, request: PolicyRequest) -> bool:
        zone, name = self.safe_search, request.question.qname
        return (
            zone is not None
            and not request.is_exempt
            and request.question.qtype in (A, AAAA, HTTPS)  # Some of the names also receive mail.
            and name not in self.settings.without_safe_search
            and any(matches_of_question(zone, request, 0, name))
        )

    def _decided(self, request: PolicyRequest) -> Steps:
        decision: Decision
        if request.is_exempt:
            decision = Answered((yield Resolve(request.question)), is_shared=False)
        elif self.zones:
            decision = yield from self._rpz.steps(request)
        else:
            decision = Answered((yield Resolve(request.question)))
        if not isinstance(decision, Answered) or decision.is_rewritten:
            return decision
        if self._needs_safe_search(request):
            return (yield from self._safe_search_rpz.steps(request))
        if not request.is_do and is_compact_nxdomain(decision.outcome):
            outcome = msgspec.structs.replace(decision.outcome, rcode=NXDOMAIN)
            return msgspec.structs.replace(decision, outcome=outcome)
        if self.rebinding is None:
            return decision
        outcome = self.rebinding.protect(decision.outcome)
        return decision if outcome is decision.outcome else Answered(outcome, decision.is_shared)
