"""Turns the data of our own zones into answers, delegations and responses."""

from functools import partial
from typing import Final

from dns_node.dns.answer.sections import ADDITIONAL, ANSWER, AUTHORITY, Entry, compose
from dns_node.resolver.iterator.addresses import usable_glue
from dns_node.resolver.iterator.lookup_result import LookupResult
from dns_node.resolver.iterator.resolution_state import ResolutionState
from dns_node.resolver.own_zones import OwnData
from dns_node.resolver.question import OwnedRRset, Question
from dns_node.resolver.responsibility import Source
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.message import parse_response
from dns_node.resolver.upstreams.response_classifier import classify_response
from dns_node.resolver.upstreams.response_kinds import ClassifiedResponse
from dns_node.wire.codes import AA, IN, QR
from dns_node.wire.rrset import WireName

_MESSAGE_OCTETS_MAX: Final = 65_535


def find_own_answer(state: ResolutionState, question: Question) -> LookupResult | None:
    """Return the answer to *question* if one of our own zones is responsible for it."""
    responsible = state.responsible(question)
    if responsible.own is None or responsible.source is not Source.OWN_ZONE:
        return None
    state.step("{name:found} {type:word} is answered from our own zones", question)
    sections = responsible.own.sections
    answer = tuple(map(_to_owned, sections.entries[ANSWER]))
    authority = () if sections.onward else tuple(map(_to_owned, sections.entries[AUTHORITY]))
    ttl_s = min((owned.rrset.ttl_s for owned in answer or authority), default=0)
    return LookupResult(sections.rcode, answer, authority, sections.onward, ttl_s, is_local=True)


def find_own_delegation(state: ResolutionState, question: Question) -> Delegation | None:
    """Return the delegation from one of our own zones that is responsible for *question*. It is not
    cached, so that changes to the zone take effect immediately. Its TTL caps the lifetime of the
    delegations below it."""
    responsible = state.responsible(question)
    if responsible.own is None or responsible.source is not Source.OWN_DELEGATION:
        return None
    entries = responsible.own.sections.entries
    name_servers = entries[AUTHORITY][0].rrset
    names = name_servers.rdatas[: state.resolver.settings.limits.name_servers_max]
    glue = (_to_owned(entry) for entry in entries[ADDITIONAL] if entry.owner in names)
    addresses = usable_glue(state, glue, is_ours=True)
    expires_s = state.now_s + name_servers.ttl_s
    return state.delegations.create(responsible.boundary, names, (), expires_s, glue=addresses)


def is_elsewhere(state: ResolutionState, zone: WireName, qtype: int, name: WireName) -> bool:
    """Return whether *name*, although below *zone*, is not the responsibility of that zone's
    servers."""
    responsible = state.responsible(Question(name, qtype))
    return responsible.source is Source.OWN_ZONE or len(responsible.boundary) > len(zone)


def read_copy(state: ResolutionState, question: Question, copy: OwnData) -> ClassifiedResponse:
    """Return the response of our *copy* of a public zone, as if one of its servers had sent it."""
    qname, sections = question.qname, copy.sections
    asked = qname + question.qtype.to_bytes(2, "big") + IN.to_bytes(2, "big")
    message, _ = compose(asked, qname, sections, _MESSAGE_OCTETS_MAX, True)
    octets = message.finish(0, QR | AA * sections.is_authoritative | sections.rcode, b"")
    others = partial(is_elsewhere, state, copy.apex, question.qtype)
    return classify_response(
        parse_response(octets), question, copy.apex, is_spoof_proof=True, is_elsewhere=others
    )


def _to_owned(entry: Entry) -> OwnedRRset:
    rrset = entry.rrset
    if rrset.ttl_s != entry.ttl_s:
        rrset = rrset.with_ttl(entry.ttl_s)
    return OwnedRRset(entry.owner, rrset)
