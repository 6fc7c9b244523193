"""Asks for the records that validation will need, while the question itself is still
outstanding."""

from dns_node.resolver.iterator.hedging import Race, has_spare_queries
from dns_node.resolver.iterator.resolution_state import ResolutionState
from dns_node.resolver.question import Question, Security
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.ignored_queries import query_kind
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.validator.validator import Validator
from dns_node.wire.names import ROOT, ancestors
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY, DS


def ask_for_keys(
    state: ResolutionState,
    delegation: Delegation,
    servers: list[NameServer],
    first: NameServer,
    asked: Question,
) -> None:
    """Send an early query to the server *first*, which was just *asked* a question, if validation
    is going to need one. *servers* are all servers of *delegation*."""
    validator = state.resolver.validator
    if validator is None or not state.validates or state.in_progress or first.timeouts:
        return
    if asked.qtype in (DS, DNSKEY) or not has_spare_queries(state):
        return
    question = _needed(validator, delegation, asked.qname, state.now_s)
    if question is None or state.sent_before(question):
        return
    if validator.is_validated_from(question.qname, state.sought.qname, state.now_s):
        is_alone = len(servers) == 1
        race = Race(state, delegation, servers, question, query_kind(question.qtype), is_alone)
        race.begin_early(first)


def _needed(
    validator: Validator, delegation: Delegation, qname: WireName, now_s: float
) -> Question | None:
    """Return the question for the keys of a signed zone, unless they are known. A forwarder does
    not show where zones begin, but a second-level domain nearly always is one, and needs its DS."""
    apex = delegation.apex
    if not delegation.is_forwarder:
        is_signed = apex == ROOT or (delegation.ds is not None and delegation.ds.answer)
        if is_signed and validator.cached_status(apex, now_s) is None:
            return Question(apex, DNSKEY)
        return None
    names = ancestors(qname)
    if apex != ROOT or len(names) < 3 or validator.cached_status(names[-3], now_s) is not None:
        return None
    top = validator.cached_status(names[-2], now_s)
    return Question(names[-3], DS) if top and top.security is Security.SECURE else None
