"""Follows the route for names without a dot.

Such a name looks like a top-level domain, so its answers stay out of the RRset cache: a router that
knows no host "com" must not hide all names below it. Only the reply to the client is cached.
"""

from dns_node.resolver.iterator.lookup_result import LookupResult, from_servers
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.upstream_filter import ask_upstreams, refused
from dns_node.resolver.question import Question
from dns_node.resolver.upstreams.response_kinds import Refusal


def ask_route(state: ResolutionState, question: Question) -> Subtask[LookupResult | None]:
    """Return the answer of the route's servers, which is not validated, or None if they fail."""
    servers = state.resolver.server_set_for(question)
    assert servers is not None, "the route has servers"
    delegation = servers.delegation.for_domain(question.qname)
    state.until_s = state.budget.deadline_s
    classified = yield from ask_upstreams(state, delegation, question, 0, frozenset())
    if classified is None:
        return None
    state.upstream = state.answered_by
    servers.note_answer(question, state.now_s)
    if isinstance(classified, Refusal):
        return refused(state, question)
    return from_servers(classified, None, state.resolver.settings.cache, delegation, state.now_s)
