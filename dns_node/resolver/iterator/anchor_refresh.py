"""Refreshes the keys of the trust anchors (RFC 5011)."""

from dns_node.resolver.iterator.own_lookups import find_addresses
from dns_node.resolver.iterator.resolution import Resolution
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.resolver_state import ResolverState
from dns_node.resolver.iterator.validation import fetch_needed
from dns_node.resolver.question import Outcome, Question
from dns_node.wire.codes import NOERROR
from dns_node.wire.rrtypes import DNSKEY


def refresh_trust_anchors(resolver: ResolverState, now_s: float) -> Resolution | None:
    """Return a resolution that fetches the keys of the trust anchors that are due for a refresh, or
    None if none is due. The resolution only updates the anchors, so its outcome contains no
    answer."""
    validator = resolver.validator
    due = () if validator is None else validator.anchors.due(now_s)
    if not due:
        return None
    state = ResolutionState(
        resolver, Question(due[0], DNSKEY), now_s, find_addresses, is_refresh=True
    )
    return Resolution(state, _refresh_anchors(state))


def _refresh_anchors(state: ResolutionState) -> Subtask[Outcome]:
    validator = state.resolver.validator
    assert validator is not None, "there are trust anchors"
    looking = validator.refresh_anchors(state.budget, state.now_s)
    try:
        need = next(looking)
        while True:
            met = yield from fetch_needed(state, need, 0)
            need = looking.send(met)
    except StopIteration:
        return Outcome(NOERROR)
