"""Keeps a slow line from causing a fallback to recursion, which would bypass the filters of the
upstreams, and be just as slow."""

from collections.abc import Callable

from dns_node.resolver.iterator.control_queries import ROOT_SERVERS, ask_any, line_delay_s
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.resolver_state import FALLBACK_S
from dns_node.resolver.question import Question
from dns_node.resolver.upstreams.response_kinds import ClassifiedResponse
from dns_node.wire.edns_codes import NETWORK_ERROR
from dns_node.wire.names import ROOT


def ask_before_fallback(
    state: ResolutionState,
    question: Question,
    ask: Callable[[], Subtask[ClassifiedResponse | None]],
) -> Subtask[ClassifiedResponse | None]:
    """Return the result of *ask*, which sends *question* to the upstreams. If the round trip to the
    root servers shows that the line is slow, they get more time than `FALLBACK_S`."""
    sets = state.resolver.server_sets
    upstreams, root = sets.of_route(ROOT), sets.root
    assert upstreams is not None and root is not None, "the upstreams have a fallback"
    if upstreams.is_lost:
        return (yield from ask())
    if not (line_delay_s(upstreams) or line_delay_s(root)):
        classified = yield from ask()
        if classified is not None or upstreams.is_lost or NETWORK_ERROR in state.errors:
            return classified
        state.step("the upstreams are late: measuring the line")
        yield from ask_any(state, root, ROOT_SERVERS, accepts_any=True)
        if not line_delay_s(root):
            return None
        upstreams.forget_failures()
    delay_s = max(line_delay_s(upstreams), line_delay_s(root))
    began_s = state.query_time_s(None, question)
    state.until_s = min(state.budget.deadline_s, began_s + FALLBACK_S + 2 * delay_s)
    return (yield from ask())
