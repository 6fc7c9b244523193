"""Follows referrals from the closest known zone to the zone that answers (RFC 1034 section
5.3.3)."""

from typing import Final, TypeGuard

from dns_node.dns.answer.closest_zone import holding_name
from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.negative_answers import NegativeAnswer
from dns_node.resolver.iterator import priming
from dns_node.resolver.iterator.addresses import usable_glue
from dns_node.resolver.iterator.ask_zone import ask_zone
from dns_node.resolver.iterator.handover import Descent
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.server_search import Effort, ServerSearch
from dns_node.resolver.iterator.upstream_filter import ask_upstreams
from dns_node.resolver.question import Question, Security
from dns_node.resolver.upstreams.delegation import Delegation, ds_question
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.upstreams.response_kinds import (
    AliasResponse,
    ClassifiedResponse,
    NoDataResponse,
    NxDomainResponse,
    PositiveAnswer,
    ReferralResponse,
)
from dns_node.resolver.validator.claim import Claim
from dns_node.wire.names import ROOT, ancestors, is_subdomain, parent
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CNAME, DS, NS

DELEGATED_S: Final = 1.0
"""Time allowed for the servers of a delegation from one of our own zones, before the upstreams are
tried."""

Found = tuple[ClassifiedResponse, Delegation, Question]
"""A response, the delegation whose servers sent it, and the question that they were asked."""
MINIMISE_COUNT_MAX: Final = 10
MINIMISE_ONE_LABEL: Final = 4


# Query name minimisation: which name to ask a server about (RFC 9156). A server sees only as much
# of the name as it needs for a referral: one label below its zone, then more. Long names do not
# cost one query per label: after MINIMISE_ONE_LABEL steps, several labels are added at once, so
# that MINIMISE_COUNT_MAX steps reach the full name (section 2.3).
def next_name(qname: WireName, known: WireName, step: int) -> WireName:
    """Return the next minimised name to query on the way down from *known* to *qname*.

    *known* is the longest ancestor of *qname* (or *qname* itself) that is known to exist, initially
    the apex of the zone. *step* counts the minimised queries so far, across all zones.
    """
    names = ancestors(qname)
    missing = len(names) - len(ancestors(known))
    assert missing >= 0, "the name is below what is known of it"
    if missing <= 1 or step >= MINIMISE_COUNT_MAX:
        return qname
    labels = 1
    if step >= MINIMISE_ONE_LABEL:
        # Spread the missing labels over the remaining steps, more of them over the later ones.
        left = MINIMISE_COUNT_MAX - step
        labels = -(-missing // left)
    return names[missing - labels]


def follow(
    state: ResolutionState,
    question: Question,
    depth: int,
    avoided: frozenset[NameServer] = frozenset(),
    local: Delegation | None = None,
    *,
    wants_glue: bool = False,
) -> Subtask[Found | None]:
    """Follow referrals until a server answers *question*. Raises BudgetExceeded.

    Return the response, the delegation whose servers sent it, and the question that they were
    asked, which may be a minimised one. Return None if no server responds.

    A DS is requested from the parent zone (RFC 4035 section 3.1.4.1). *local* is a delegation from
    one of our zones or copies, at or above the name: no zone above it is queried, although the
    upstreams may be. With *wants_glue*, a referral with glue for the name counts as the answer, and
    is returned with the new delegation. If the servers of a cached delegation fail, the parent zone
    is asked for a fresh referral, once per client question.
    """
    if local is not None and state.responsible(question).route == ROOT:
        upstreams = state.delegations.find(ROOT, state.now_s)
        if upstreams is not None and upstreams.is_forwarder and upstreams.servers:
            return _forward_delegated(state, question, depth, avoided, local, upstreams)
    return _descend(state, question, depth, avoided, local, wants_glue)


def _forward_delegated(
    state: ResolutionState,
    question: Question,
    depth: int,
    avoided: frozenset[NameServer],
    local: Delegation,
    upstreams: Delegation,
) -> Subtask[Found | None]:
    """Resolve a *question* below *local*, a delegation from one of our own zones, in forwarding
    mode.

    The question is forwarded to the *upstreams* like any other. The delegated servers are tried
    first if they are private, since an upstream may not reach them, or if fallback to recursion is
    enabled.
    """
    search = ServerSearch(state, local, depth, state.now_s)
    if not search.servers:
        yield from search.find_more(Effort.POSTPONED)
    is_private = any(server.is_private for server in search.servers)
    is_direct = is_private or state.resolver.fallback is not None
    if is_direct:
        until_s = state.until_s
        state.until_s = min(until_s, state.now_s + DELEGATED_S)
        found = yield from _descend(state, question, depth, avoided, local, False)
        state.until_s = until_s
        if found is not None:
            return found
    state.step("forwarding the delegated name to the upstreams")
    classified = yield from ask_upstreams(state, upstreams, question, depth, avoided)
    if classified is not None and not (is_private and _denies_zone(classified, local.apex)):
        return classified, upstreams, question
    if not is_direct:
        return None
    # The upstreams may not know a private zone at all.  Its servers get the rest of the time.
    return (yield from _descend(state, question, depth, avoided, local, False))


def _denies_zone(classified: ClassifiedResponse, apex: WireName) -> bool:
    """Return whether *classified* is a negative answer without aliases and without an SOA at or
    below *apex*. Its sender then does not seem to know the zone at *apex*."""
    if not isinstance(classified, NxDomainResponse | NoDataResponse) or classified.aliases:
        return False
    return classified.soa is None or not is_subdomain(classified.soa.owner, apex)


def _descend(
    state: ResolutionState,
    question: Question,
    depth: int,
    avoided: frozenset[NameServer],
    local: Delegation | None,
    wants_glue: bool,
) -> Subtask[Found | None]:
    qname = question.qname
    start = yield from _begin_descent(state, question, local)
    delegation, minimises, chosen = start.delegation, start.minimises, start.name
    known, is_again = delegation.apex, False
    remembered = None if depth or start.is_referred else _if_cached(state, delegation)
    while True:
        name = qname
        if chosen is not None:
            name, chosen = chosen, None
        elif minimises and not delegation.is_forwarder and len(qname) > len(known):
            name = next_name(qname, known, state.minimised)
            state.minimised += name != qname
            if name != qname and state.resolver.cache.has_no_data(name, NS, state.now_s):
                known = name
                continue
        if name == qname:
            ask = ask_upstreams if delegation.is_forwarder else ask_zone
            classified = yield from ask(state, delegation, question, depth, avoided)
            if classified is None:
                above = (
                    _parent_to_retry(state, question, delegation, local)
                    if delegation == remembered
                    else None
                )
                if above is None:
                    return None
                delegation, known = above, above.apex
                continue
            if question.qtype == DS:
                if not is_again and _may_be_from_child(state, classified, delegation, qname):
                    is_again = minimises = True
                    continue
                classified = as_ds_answer(classified, qname)
            if type(classified) is not ReferralResponse:
                return classified, delegation, question
        else:
            asked, classified = yield from _ask_minimised(
                state, delegation, Question(name, 0, question.qclass), depth, avoided
            )
            if delegation.apex == ROOT and _is_absent(classified):
                # There are no names below one that does not exist (RFC 8020).
                return classified, delegation, asked
            if type(classified) is not ReferralResponse:
                _note_no_cut(state, name, classified)
                exists = _shows_existence(classified)
                known = name if exists else known
                minimises = exists
                continue
        state.budget.charge_referral()
        delegation = store_referral(state, question, delegation, classified)
        if wants_glue and qname in delegation.glue:
            return classified, delegation, question
        known = delegation.apex


def _begin_descent(
    state: ResolutionState, question: Question, local: Delegation | None
) -> Subtask[Descent]:
    """Return the position at which the native core stopped, or else the closest known zone."""
    is_as_in_core = local is None and state.delegations is state.resolver.delegations
    if is_as_in_core and state.handover and (begun := state.handover.take_descent(question)):
        return begun
    delegation = deepest(state, question, local)
    if delegation is None:
        delegation = yield from priming.prime(state, state.delegations.table_for(question))
    minimises = state.resolver.settings.minimises_qname and question.qtype != DS
    return Descent(question, delegation, None, minimises, is_referred=False)


def deepest(
    state: ResolutionState, question: Question, local: Delegation | None
) -> Delegation | None:
    """Return the closest delegation at or above the zone that answers *question*."""
    start = holding_name(question.qname, question.qtype)
    return _closer(state.delegations.deepest(start, state.now_s), local)


def _closer(known: Delegation | None, local: Delegation | None) -> Delegation | None:
    """Return the *local* delegation, unless the *known* one is below it."""
    return local if local and (known is None or len(known.apex) <= len(local.apex)) else known


def _if_cached(state: ResolutionState, delegation: Delegation) -> Delegation | None:
    """Return *delegation* if it was cached from a referral and its zone is not in backoff,
    otherwise None. Such a delegation may be outdated, so the parent zone is asked again if its
    servers fail."""
    is_learnt = state.delegations.is_learnt(delegation) and delegation.apex != ROOT
    return delegation if is_learnt and delegation.failed_until_s <= state.now_s else None


def _parent_to_retry(
    state: ResolutionState, question: Question, delegation: Delegation, local: Delegation | None
) -> Delegation | None:
    """Return the delegation of the parent zone, to ask it for a fresh referral. Return None if that
    was already tried for this client question."""
    if state.has_retried_parent:
        return None
    state.has_retried_parent = True
    state.step("asking the parent zone for other servers")
    table = state.delegations.table_for(question)
    return _closer(table.deepest(parent(delegation.apex), state.now_s), local)


def _may_be_from_child(
    state: ResolutionState, classified: ClassifiedResponse, delegation: Delegation, qname: WireName
) -> bool:
    """Return whether a negative answer or alias in response to a DS query may have come from the
    child zone.

    This can happen when one server hosts both the child zone and a distant ancestor. The real
    parent zone must then be found (RFC 4035 section 4.2).
    """
    if qname == ROOT or delegation.is_forwarder or len(delegation.apex) >= len(parent(qname)):
        return False
    match classified:
        case NoDataResponse(aliases=(), soa=soa):
            if soa is not None and soa.owner != qname:
                return False
        case ReferralResponse():
            return False
        case _:
            aliases = getattr(classified, "aliases", ())
            if not aliases or aliases[0].owner != qname:
                return False
    state.step("the child zone may have answered: looking for the parent zone")
    return True


def as_ds_answer(classified: ClassifiedResponse, qname: WireName) -> ClassifiedResponse:
    """Convert a referral to *qname* itself into the answer to a DS query for *qname*. Other
    responses are returned unchanged.

    Such a referral means that the parent's server does not support DS, or has sent the DS with the
    referral (RFC 4035 section 3.1.4).
    """
    if type(classified) is not ReferralResponse or classified.zone != qname:
        return classified
    authority_rrsets = classified.authority
    if authority_rrsets and authority_rrsets[0].rrset.rrtype == DS:
        return PositiveAnswer((), qname, (), Credibility.ANSWER, answer=authority_rrsets)
    return NoDataResponse((), qname, None, authority_rrsets, Credibility.ANSWER, 0)


def _ask_minimised(
    state: ResolutionState,
    delegation: Delegation,
    about: Question,
    depth: int,
    avoided: frozenset[NameServer],
) -> Subtask[tuple[Question, ClassifiedResponse | None]]:
    """Ask the servers of *delegation* about the minimised name in *about* (RFC 9156).

    The query types in `minimised_types`, which reveal nothing about the client's question, are
    tried in order until a server responds. Return the last question asked and its response.
    """
    classified = None
    for qtype in state.resolver.settings.minimised_types:
        asked = Question(about.qname, qtype, about.qclass)
        classified = yield from ask_zone(state, delegation, asked, depth, avoided, is_partial=True)
        if classified is not None:
            break
    return asked, classified


def _note_no_cut(state: ResolutionState, name: WireName, answer: ClassifiedResponse | None) -> None:
    """Cache what the *answer* for a minimised *name* shows: that it has no delegation (RFC 9156
    section 3). The entry is not validated, and its credibility is too low for any client."""
    match answer:
        case NoDataResponse(aliases=()) | NxDomainResponse(aliases=()):
            ttl_s = answer.ttl_s
        case PositiveAnswer(aliases=()):
            ttl_s = answer.answer[0].rrset.ttl_s
        case PositiveAnswer() | AliasResponse() if _shows_existence(answer):
            ttl_s = answer.aliases[0].rrset.ttl_s
        case _:
            return
    negative = NegativeAnswer(name, NS, (), Security.INDETERMINATE)
    state.resolver.cache.put_negative(negative, ttl_s, Credibility.ADDITIONAL, state.now_s)


def _shows_existence(classified: ClassifiedResponse | None) -> bool:
    """Return whether the response shows that the minimised name exists.  An NXDOMAIN does not
    count: some servers send it for empty non-terminals (RFC 9156 section 3)."""
    match classified:
        case PositiveAnswer(aliases=()) | NoDataResponse(aliases=()):
            return True
        case PositiveAnswer(aliases=aliases) | AliasResponse(aliases=aliases):
            return aliases[0].rrset.rrtype == CNAME
        case _:
            return False


def _is_absent(classified: ClassifiedResponse | None) -> TypeGuard[NxDomainResponse]:
    return type(classified) is NxDomainResponse and not classified.aliases


def store_referral(
    state: ResolutionState, question: Question, above: Delegation, referral: ReferralResponse
) -> Delegation:
    """Cache and return the delegation in *referral*, which the servers of *above* sent."""
    delegation = read_referral(state, above, referral)
    state.delegations.table_for(question).put(delegation)
    return delegation


def read_referral(
    state: ResolutionState, above: Delegation, referral: ReferralResponse
) -> Delegation:
    """Return the delegation in *referral*, which the servers of *above* sent.

    The delegation expires with its glue, and no later than *above*; otherwise a removed domain
    could live on through the names below it. Referrals from the root are exempt from the second
    rule, because the root can't be removed.
    """
    resolver, now_s = state.resolver, state.now_s
    settings = resolver.settings
    limits, cache = settings.limits, settings.cache
    apex = referral.zone
    names = referral.name_servers.rrset.rdatas[: limits.name_servers_max]
    glue = usable_glue(state, referral.glue)
    ttls_s = [owned.rrset.ttl_s for owned in (referral.name_servers, *referral.glue)]
    ttl_s: float = min(cache.ttl_max_s, *ttls_s)
    if above.apex != ROOT:
        ttl_s = max(0.0, min(ttl_s, above.expires_s - now_s))
    ds = None
    if referral.authority:
        is_ds = referral.authority[0].rrset.rrtype == DS
        answer, proofs = (referral.authority, ()) if is_ds else ((), referral.authority)
        ds = Claim(ds_question(apex), 0, answer, proofs, above.apex, said_s=now_s)
        if resolver.validator is not None:
            resolver.validator.forget_bogus(apex, now_s)
    delegation = state.delegations.create(apex, names, (), now_s + ttl_s, ds=ds, glue=glue)
    if state.steps is not None:
        state.step(
            "referred to {name:found} ({count:number} servers, {ttl:number} s)",
            apex,
            len(names),
            round(ttl_s),
        )
    return delegation
