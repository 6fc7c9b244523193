"""Checks whether a server really needs a downgrade (`upstreams.downgrades`), by sending it normal
queries again."""

from collections.abc import Iterator
from typing import Final

from dns_node.diagnostics.errors import WireError
from dns_node.resolver.iterator.ask_server import send_query
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.question import Failed, Outcome, Question
from dns_node.resolver.upstreams.attempt import Attempt
from dns_node.resolver.upstreams.capabilities import EDNS, Rank, Result, rank_of
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.downgrades import Guess
from dns_node.resolver.upstreams.ignored_queries import query_kind
from dns_node.resolver.upstreams.message import parse_response
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.upstreams.response_kinds import UnusableResponse
from dns_node.wire.codes import NOERROR
from dns_node.wire.names import ROOT, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.transport import Transport

_NEUTRAL_NAME: Final = parse_name("arpa.")
"""Stands in for the root, whose name has no letters to capitalize."""


def check_guess(state: ResolutionState, guess: Guess) -> Subtask[Outcome]:
    """End the downgrade of *guess* if a normal query succeeds. Apply it if all of them fail.
    The outcome contains no answer."""
    server, is_confirmed = guess.name_server, True
    for question, rank in _control_questions(state, guess):
        result = yield from _ask_normally(state, server, question, guess.scope, guess.transport)
        if rank_of(result) >= rank:
            if guess.is_applied:
                _end_downgrade(server)
            return Outcome(NOERROR)
        is_confirmed &= guess.was_silent or result is not None
    if is_confirmed and not guess.is_applied:
        guess.is_applied = True
        server.read_shared()
        server.capabilities.remember(guess.without, state.now_s, was_silent=guess.was_silent)
        server.write_shared()
    return Outcome(NOERROR)


def lacks_edns(state: ResolutionState, server: NameServer) -> bool:
    """Return whether *server* is asked without EDNS, so that its replies have no signatures."""
    return bool(server.capabilities.without(state.now_s) & EDNS)


def restore_edns(
    state: ResolutionState, delegation: Delegation, server: NameServer, question: Question
) -> Subtask[bool]:
    """End the downgrade of *server*, which validation needs signatures from, unless it still fails
    on a normal query for *question*. Return whether it gets EDNS now. Raises BudgetExceeded."""
    if lacks_edns(state, server) and server not in state.edns_checked:
        state.edns_checked.add(server)
        state.step("validation needs signatures: trying EDNS again")
        scope, transport = delegation.scope, server.server.transport_for(delegation.transport)
        result = yield from _ask_normally(state, server, question, scope, transport)
        if rank_of(result) is not Rank.FAILURE:
            _end_downgrade(server)
    return not lacks_edns(state, server)


def _control_questions(state: ResolutionState, guess: Guess) -> Iterator[tuple[Question, Rank]]:
    """Yield the questions to ask, each with the lowest rank of a result that refutes *guess*."""
    # A server may deny only some of its names in mixed case, and clients would believe that.
    if not (guess.was_denied and guess.is_applied):
        zone = state.delegations.deepest(guess.question.qname, state.now_s)
        apex = guess.scope or (zone.apex if zone else ROOT)
        rank = Rank.NO_DATA if guess.was_denied else Rank.NO_NAME
        yield Question(_NEUTRAL_NAME if apex == ROOT else apex, SOA), rank
    yield guess.question, guess.rank


def _ask_normally(
    state: ResolutionState,
    server: NameServer,
    question: Question,
    scope: WireName,
    transport: Transport,
) -> Subtask[Result]:
    """Send one query with all features. A failure is expected, and is not held against *server*."""
    is_forwarder = bool(scope)
    is_cd = is_forwarder and state.asks_with_cd
    attempt = Attempt(transport, 0, is_forwarder, is_cd, query_kind(question.qtype))
    attempt.needs_capital = True
    send_query(state, server, question, attempt, 1)
    event = yield
    if isinstance(event, Failed):
        return UnusableResponse("the question was changed") if event.near_misses else None
    state.budget.charge_octets(len(event.octets))
    try:
        return parse_response(event.octets)
    except WireError as error:
        return UnusableResponse(str(error))


def _end_downgrade(server: NameServer) -> None:
    server.read_shared()
    server.capabilities.end_downgrade()
    server.write_shared()
