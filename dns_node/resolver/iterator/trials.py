"""Decides whether to accept a reply, or first to retry with fewer query features
(`capabilities`)."""

from dns_node.resolver.iterator.resolution_state import ResolutionState
from dns_node.resolver.question import Question
from dns_node.resolver.upstreams.attempt import Attempt
from dns_node.resolver.upstreams.capabilities import (
    CASE,
    EDNS,
    Rank,
    Result,
    Trial,
    describe_omitted,
    rank_of,
)
from dns_node.resolver.upstreams.downgrades import Guess
from dns_node.resolver.upstreams.ignored_queries import ADDRESS_QUERIES, MINIMISED_NAMES
from dns_node.resolver.upstreams.message import is_signed
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.upstreams.response_kinds import UnusableResponse
from dns_node.wire.codes import AA
from dns_node.wire.messages import Message
from dns_node.wire.names import ROOT
from dns_node.wire.rrtypes import SOA
from dns_node.wire.transport import UDP


def evaluate(
    state: ResolutionState,
    name_server: NameServer,
    question: Question,
    attempt: Attempt,
    result: Result,
) -> Message | UnusableResponse | bool:
    """Decide whether to accept a server's *result*, or to test whether it answers better without
    mixed case, cookies or EDNS.

    Return the response to use, False if there is none, or True if *attempt* was changed and the
    query must be sent again.
    """
    if attempt.trial is not None:
        return _continue_trial(state, name_server, question, attempt, attempt.trial, result)
    if result is None:
        return False
    capabilities, rank = name_server.capabilities, rank_of(result)
    capabilities.is_heard = True
    if rank is not Rank.FAILURE and (attempt.rejections > 1 or attempt.has_case_mismatch):
        _downgrade(state, name_server, question, attempt, rank)
    if attempt.scope is None:
        return result
    if rank is Rank.RECORDS:
        _settle(state, name_server, attempt)
    elif attempt.has & capabilities.without(state.now_s):
        # Meanwhile, another question has found out how to ask this server.
        attempt.without |= capabilities.without(state.now_s)
        return True
    elif suspects := _suspect_features(name_server, attempt, result, state.now_s):
        state.step("the server may not have understood the query")
        # Features that were dropped after a rejection may not have been its cause.
        baseline = capabilities.without(state.now_s)
        attempt.trial = Trial(baseline, suspects | attempt.without, result)
        attempt.without, attempt.transport = attempt.trial.variant, UDP
        return True
    return result


def _downgrade(
    state: ResolutionState,
    name_server: NameServer,
    question: Question,
    attempt: Attempt,
    rank: Rank,
    trial: Trial | None = None,
) -> None:
    """Record that *question* has got a result of *rank* only without some features. If the server
    has recently handled them, other questions keep them until a check confirms the fault."""
    capabilities, now_s = name_server.capabilities, state.now_s
    if not (new := attempt.without & ~capabilities.without(now_s)):
        return
    scope = state.resolver.route_key(question) if attempt.is_rd else b""
    is_proven = capabilities.is_settled(scope, now_s) or capabilities.has_edns and new & EDNS
    was_silent = trial is not None and trial.first is None
    if not is_proven:
        address, omitted = name_server.server.address, describe_omitted(attempt.without)
        state.step("from now on {host:found} is asked {how:public}", address, omitted)
        capabilities.remember(attempt.without, now_s, was_silent=was_silent)
    transport = attempt.transport if attempt.scope is None else UDP
    was_denied = trial is not None and rank_of(trial.first) is not Rank.FAILURE
    state.resolver.downgrades.add(
        Guess(
            name_server,
            attempt.without,
            question,
            rank,
            scope,
            transport,
            was_denied,
            was_silent,
            not is_proven,
        )
    )


def _settle(state: ResolutionState, name_server: NameServer, attempt: Attempt) -> None:
    """Record that the server understands our queries, because it has returned records. Only UDP
    counts, because mixed case is not used on other transports."""
    is_usual = not attempt.without & ~name_server.capabilities.without(state.now_s)
    if attempt.scope is not None and attempt.transport is UDP and is_usual:
        name_server.capabilities.settle(attempt.scope, state.now_s)


def _suspect_features(
    name_server: NameServer, attempt: Attempt, result: Message | UnusableResponse, now_s: float
) -> int:
    """Return the bitmask of the query features that may have caused the denial or error *result*,
    or 0 if none is suspect."""
    assert attempt.scope is not None, "a trial may begin"
    is_settled = name_server.capabilities.is_settled(attempt.scope, now_s)
    if isinstance(result, Message) and rank_of(result) is not Rank.FAILURE:
        if not name_server.is_private:
            return attempt.has & CASE if not is_settled and _is_surprising(attempt, result) else 0
        # A default forwarder may handle mixed case in general but not for its local names.
        is_bare = not any(record.rrtype == SOA for record in result.authority)
        return attempt.has & CASE if not is_settled or is_bare and attempt.scope == ROOT else 0
    if is_settled or not (name_server.is_private or attempt.tests_errors):
        return 0
    if name_server.server_cookie:
        return attempt.has & CASE
    return attempt.has & ~EDNS if name_server.capabilities.has_edns else attempt.has


def _is_surprising(attempt: Attempt, denial: Message) -> bool:
    """Return whether the *denial* of a public server is worth another query. Most are not: those of
    forwarders, signed ones, those of minimised names, and NODATA for types other than A."""
    if attempt.is_rd or attempt.kind == MINIMISED_NAMES or is_signed(denial):
        return False
    return rank_of(denial) is Rank.NO_NAME or attempt.kind == ADDRESS_QUERIES


def _is_own_failure(trial: Trial) -> bool:
    """Return whether *trial* began with a failure of the forwarder itself, not one relayed from
    other servers: no reply at all, a malformed reply, or an error without EDNS."""
    first = trial.first
    if not isinstance(first, Message):
        return True
    return rank_of(first) is Rank.FAILURE and first.edns is None and not trial.baseline & EDNS


def _continue_trial(
    state: ResolutionState,
    name_server: NameServer,
    question: Question,
    attempt: Attempt,
    trial: Trial,
    result: Result,
) -> Message | UnusableResponse | bool:
    """Process the *result* of a test query. Return the response to use, False if there is none, or
    True if another query must be sent."""
    left_s = state.budget.deadline_s - state.now_s
    is_hurried = name_server.is_private and left_s < 2 * name_server.timeout_s(0)
    is_good = trial.take(result, is_hurried=is_hurried)
    if is_good is None:
        # The server works, so no time needs to be reserved for falling back to recursion.
        state.until_s = state.budget.deadline_s
        attempt.without, attempt.transport = trial.variant, UDP
        return True
    attempt.trial, attempt.without = None, trial.baseline
    if not is_good:
        # The native core has counted the denials that are replayed after a fallback.
        if trial.first is not None and not name_server.is_private and state.handover is None:
            name_server.capabilities.note_failed_trial(attempt.scope or b"", state.now_s)
        attempt.transport, attempt.has_cookie = UDP, False
        return trial.first or state.now_s < state.until_s
    assert isinstance(result, Message), "it is better than a failure"
    name_server.capabilities.is_heard = True
    if trial.variant != trial.baseline:
        # Behind a forwarder for all names, the owner of any domain could fake the whole trial.
        if attempt.scope == ROOT and not (result.flags & AA or _is_own_failure(trial)):
            return result
        attempt.without = trial.variant
        _downgrade(state, name_server, question, attempt, rank_of(result), trial)
    if rank_of(result) is Rank.RECORDS:
        _settle(state, name_server, attempt)
    return result
