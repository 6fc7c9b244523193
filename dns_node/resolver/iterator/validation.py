"""Fetches records and validates them. Each needs the other: the validator asks for DS and DNSKEY
records, and our copy of a public zone is used only where it validates (RFC 8806)."""

import math
from typing import Final, NamedTuple

from dns_node.resolver.budget import BudgetExceeded
from dns_node.resolver.cache.negative_answers import NegativeAnswer
from dns_node.resolver.iterator import referrals
from dns_node.resolver.iterator.downgrade_checks import lacks_edns, restore_edns
from dns_node.resolver.iterator.own_data import find_own_delegation, read_copy
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.retry_order import note_better_server
from dns_node.resolver.question import OwnedRRset, Question, Security
from dns_node.resolver.upstreams.delegation import Delegation, ds_question
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.upstreams.response_kinds import (
    AliasResponse,
    ClassifiedResponse,
    ErrorResponse,
    NameTooLong,
    NxDomainResponse,
    PositiveAnswer,
    ReferralResponse,
    UnusableResponse,
)
from dns_node.resolver.validator.claim import Claim, ValidationResult, Wanted
from dns_node.wire.codes import NOERROR, NXDOMAIN, YXDOMAIN
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY, DS

_NO_SERVERS: Final[frozenset[NameServer]] = frozenset()
_RCODES: Final[dict[type, int]] = {NxDomainResponse: NXDOMAIN, NameTooLong: YXDOMAIN}


class _Source(NamedTuple):
    """The *server* of *delegation* that has sent the DS or DNSKEY response *claim*."""

    delegation: Delegation
    server: NameServer
    claim: Claim


def fetch(
    state: ResolutionState,
    question: Question,
    depth: int,
    avoided: frozenset[NameServer] = _NO_SERVERS,
    *,
    wants_glue: bool = False,
) -> Subtask[referrals.Found | None]:
    """Get the response to *question* from those who are responsible; see `referrals.follow`. If it
    comes from our copy of the zone, `state.answered_by` is None. Raises BudgetExceeded."""
    if local := find_own_delegation(state, question):
        state.step("our own zone delegates {name:found}", local.apex)
    elif (copy := state.responsible(question).own) and copy.is_copy and not state.skips_copies:
        known = referrals.deepest(state, question, None)
        forwards = known is not None and known.is_forwarder
        # Upstreams and routes need no root zone, and a cached delegation saves the validation.
        if known is None or len(known.apex) + forwards <= len(copy.apex):
            classified = read_copy(state, question, copy)
            zone = state.delegations.create(copy.apex, (), (), math.inf)
            if (yield from _accept_copy(state, question, classified, zone, depth)):
                if not isinstance(classified, ReferralResponse):
                    state.answered_by = None
                    return classified, zone, question
                local = referrals.read_referral(state, zone, classified)
                if not forwards:
                    state.delegations.table_for(question).put(local)
                if wants_glue and question.qname in local.glue:
                    return classified, local, question
    return (
        yield from referrals.follow(state, question, depth, avoided, local, wants_glue=wants_glue)
    )


def _accept_copy(
    state: ResolutionState,
    question: Question,
    classified: ClassifiedResponse,
    zone: Delegation,
    depth: int,
) -> Subtask[bool]:
    """Return whether to use *classified*, the response of our copy of *zone* to *question*."""
    state.step(
        "reading {name:found} {type:word} from our copy of {zone:found}", question, zone.apex
    )
    if isinstance(classified, UnusableResponse | ErrorResponse):
        return False
    if isinstance(classified, ReferralResponse):
        question = ds_question(classified.zone)
        classified = referrals.as_ds_answer(classified, classified.zone)
    elif question.qtype in (DS, DNSKEY) and question in state.in_progress:
        return True  # The validation that needs it will check it.
    if state.resolver.validator is None:
        return True
    validated = yield from validate(state, question, classified, zone, depth)
    if validated.security is not Security.BOGUS:
        return True
    state.step("our copy of {name:found} does not validate: asking its servers", zone.apex)
    state.resolver.bad_copies[zone.apex] = state.now_s, validated.errors[0].text
    state.skips_copies = True
    return False


def validate(
    state: ResolutionState,
    question: Question,
    classified: ClassifiedResponse,
    delegation: Delegation,
    depth: int,
) -> Subtask[ValidationResult]:
    """Validate the response that the servers of *delegation* gave to *question*, fetching DS and
    DNSKEY records as needed. Raises BudgetExceeded."""
    zone = None if delegation.is_forwarder else delegation.apex
    claim = claim_of(question, classified, zone)
    validator = state.resolver.validator
    assert validator is not None, "validation is on"
    now_s = state.handover.take_validation_s(state.now_s) if state.handover else state.now_s
    validation = validator.validate(claim, state.budget, now_s, state.responsible(question).trust)
    fetched_from: dict[Question, frozenset[NameServer]] = {}
    fresh: dict[Question, Claim | None] = {}
    sources: dict[Question, list[_Source]] = {}
    try:
        need = next(validation)
        while True:
            asked = need.question
            avoided = fetched_from.get(asked, _NO_SERVERS)
            is_again = need.is_fresh and asked in fresh
            if is_again and not _has_others(state, asked, avoided):
                need = validation.send(fresh[asked])  # No other server is left to ask.
                continue
            fetched = yield from fetch_needed(
                state, need, depth, avoided if need.is_fresh else _NO_SERVERS, sources
            )
            # The DS of an old referral is fetched again through no fault of any server.
            has_expired = fetched is not None and fetched.at(now_s) is None
            if state.answered_by is not None and not has_expired:
                fetched_from[asked] = avoided | {state.answered_by}
            if need.is_fresh:
                fresh[asked] = fetched
            need = validation.send(fetched)
    except StopIteration as end:
        validated: ValidationResult = end.value
    for asked, each in sources.items():
        _rank_sources(state, asked.qname, each)
    if state.steps is not None:
        for template, values in validated.steps:
            state.step(template, *values)
        state.step(
            "{name:found} {type:word} is {security:word}", question, validated.security.name.lower()
        )
    return validated


def has_bogus_keys(state: ResolutionState, zone: WireName) -> bool:
    """Return whether the chain of trust to *zone* is known to be broken."""
    validator = state.resolver.validator
    status = validator.cached_status(zone, state.now_s) if validator else None
    return status is not None and status.is_cut and status.security is Security.BOGUS


def _rank_sources(state: ResolutionState, zone: WireName, sources: list[_Source]) -> None:
    """Rank the servers that were asked in turn for the DS or the keys of *zone*."""
    delegation, last, claim = sources[-1]
    is_bogus = has_bogus_keys(state, zone)
    losers = [each.server for each in sources if is_bogus or each.claim != claim]
    for server in losers:
        state.resolver.history.note_failure(delegation.apex, server, state.now_s)
    if not is_bogus:
        note_better_server(state, delegation, last, losers)


def claim_of(question: Question, classified: ClassifiedResponse, zone: bytes | None) -> Claim:
    """Convert the classified response to *question* to a `Claim`, the input of the validator."""
    answer, authority = getattr(classified, "aliases", ()), getattr(classified, "authority", ())
    if isinstance(classified, PositiveAnswer):
        answer += classified.answer
    rcode, is_open = _RCODES.get(type(classified), NOERROR), isinstance(classified, AliasResponse)
    return Claim(question, rcode, answer, authority, zone, is_open)


def fetch_needed(
    state: ResolutionState,
    need: Wanted,
    depth: int,
    avoided: frozenset[NameServer] = _NO_SERVERS,
    sources: dict[Question, list[_Source]] | None = None,
) -> Subtask[Claim | None]:
    """Fetch the DS or DNSKEY RRset that the validator requested in *need*, from the cache or from
    servers. Return None if no server responds.

    Servers in *avoided* sent bad data earlier, and are queried only if there are no others. The
    server that responds is added to *sources*.
    """
    # The validator asks again only if it has rejected the records, which may be from a copy.
    state.skips_copies |= need.is_fresh and need.question in state.given_to_validator
    claim = yield from _find_claim(state, need, depth, avoided, sources)
    if claim is not None and claim.at(state.now_s) is not None:
        state.given_to_validator.add(need.question)
    return claim


def _find_claim(
    state: ResolutionState,
    need: Wanted,
    depth: int,
    avoided: frozenset[NameServer],
    sources: dict[Question, list[_Source]] | None,
) -> Subtask[Claim | None]:
    question, resolver = need.question, state.resolver
    if not need.is_fresh:
        if question.qtype == DS:
            known = state.delegations.find(question.qname, state.now_s)
            # A zone whose servers fail may have moved, and have another DS by now.
            if known is not None and not known.failures and known.ds is not None:
                return known.ds
        boundary = state.responsible(question).boundary
        cached = resolver.cache.find(question.qname, question.qtype, state.now_s, boundary=boundary)
        if cached is not None and cached.kept.security is Security.SECURE:
            kept = cached.kept
            if isinstance(kept, OwnedRRset):
                return Claim(question, NOERROR, (kept,))
            assert isinstance(kept, NegativeAnswer), "there are two kinds"
            rcode = NXDOMAIN if kept.is_nxdomain else NOERROR
            return Claim(question, rcode, (), kept.authority)
    if question in state.in_progress:
        return None
    state.step("validation needs {name:found} {type:word}", question)
    if avoided and not _has_others(state, question, avoided):
        avoided = _NO_SERVERS
    state.in_progress.append(question)
    try:
        found = yield from fetch(state, question, depth, avoided)
        if found is None and state.falls_back():
            found = yield from fetch(state, question, depth, avoided)
        server = state.answered_by
        if found and server and lacks_edns(state, server):
            has_edns = yield from restore_edns(state, found[1], server, question)
            found = (yield from fetch(state, question, depth, avoided)) if has_edns else found
    finally:
        state.in_progress.pop()
    if found is None and state.timeouts >= state.timeouts_max:
        raise BudgetExceeded("timeouts_max")  # The zone must not be cached as bogus for this.
    if found is None:
        return None
    classified, delegation, asked = found
    zone = None if delegation.is_forwarder else delegation.apex
    claim = claim_of(asked, classified, zone)
    if sources is not None and state.answered_by is not None:
        sources.setdefault(question, []).append(_Source(delegation, state.answered_by, claim))
    return claim


def _has_others(state: ResolutionState, question: Question, avoided: frozenset[NameServer]) -> bool:
    """Return whether the zone that answers *question* has servers other than those in *avoided*."""
    delegation = referrals.deepest(state, question, find_own_delegation(state, question))
    if delegation is None:
        return False
    return state.resolver.has_other_servers(delegation, avoided, state.now_s)
