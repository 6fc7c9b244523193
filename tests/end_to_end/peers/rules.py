"""Decides whether the node's result is acceptable, given those of the peers."""

from enum import Enum

import dns.rdatatype

from tests.end_to_end.peers.comparison import Comparison
from tests.end_to_end.peers.questions import FAILURE, Client, Result
from tests.end_to_end.peers.tolerated import TOLERATED, Tolerated


class Violation(Enum):
    """The rule that a result breaks."""

    ACCEPTS_ALTERED = "two peers refuse the altered data"
    MISSES_ANSWER = "two peers give the right answer"
    WRONG = "the answer differs from the data of the servers"
    UNEXPLAINED = "the difference from Unbound has no reason in the table"


def evaluate(comparison: Comparison) -> Violation | Tolerated | None:
    """Return the broken rule, the row that explains a difference from Unbound, or None.

    No row of the table excuses a violation of the first two rules.
    """
    node = comparison.node
    harmless = (comparison.right, FAILURE)
    refusals = sum(result in harmless for result in comparison.peers)
    if comparison.is_altered and node not in harmless and refusals >= 2:
        return Violation.ACCEPTS_ALTERED
    if node != comparison.right and comparison.peers.count(comparison.right) >= 2:
        return Violation.MISSES_ANSWER
    # With CD, a resolver may skip validation, so AD depends on what it has cached.
    is_ad_equal = comparison.question.client.is_cd or node.is_secure == comparison.unbound.is_secure
    if node == comparison.unbound and is_ad_equal:
        return None
    return next((row for row in TOLERATED if row.covers(comparison)), Violation.UNEXPLAINED)


def evaluate_alone(comparison: Comparison) -> Violation | Tolerated | None:
    """Like `evaluate`, but by the servers' data, so that no choice of a peer can fail the node.
    Unbound only judges the AD bit of an answer that both have right."""
    if comparison.node == comparison.unbound == comparison.right:
        return evaluate(comparison)
    if comparison.node == comparison.right or _is_unavoidable(comparison):
        return None
    if comparison.is_altered:
        return None if comparison.node == FAILURE else Violation.ACCEPTS_ALTERED
    return Violation.WRONG


def _is_unavoidable(each: Comparison) -> bool:
    """Return whether the servers, or the validating client, rule out the right answer."""
    is_validated = each.question.client is Client.VALIDATOR
    no_data, no_name = Result("NOERROR"), Result("NXDOMAIN")
    match each.kind, dns.rdatatype.to_text(each.question.rrtype):
        case ("aaaa-refused", "AAAA") | ("https-refused", "HTTPS"):
            return each.node == FAILURE
        case "compact-denial", _:
            return (each.right, each.node) == (no_name, no_data)
        case "non-terminal-nxdomain", _:
            return (each.right, each.node) == (no_data, no_name)
        case "dnames", "CNAME":  # The client asks for a DS record below the DNAME.
            return is_validated and each.node == FAILURE
        case "altered-denials", _:  # The client asks with CD, and accepts a false proof itself.
            return is_validated and each.node == no_data
    return False
