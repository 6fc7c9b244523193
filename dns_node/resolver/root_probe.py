"""Probes servers on which all else depends: the root servers, to detect the begin or end of an
outage, and those in the configuration."""

from collections.abc import Iterator
from typing import Final

from dns_node.dns.wire.codes import NOERROR, SERVFAIL
from dns_node.dns.wire.names import ROOT
from dns_node.dns.wire.rrtypes import NS, SOA
from dns_node.resolver import ask_server
from dns_node.resolver.attempt import first_attempt
from dns_node.resolver.ignored_queries import query_kind
from dns_node.resolver.name_servers import NameServer
from dns_node.resolver.outage import LOOK_S, Outage
from dns_node.resolver.own_lookups import find_rrset
from dns_node.resolver.question import Outcome, Question, Replied
from dns_node.resolver.resolution import Resolution
from dns_node.resolver.resolution_state import ResolutionState, Subtask
from dns_node.resolver.resolver_state import ResolverState
from dns_node.resolver.server_sets import ServerSet

SERVERS_MAX: Final = 6
"""Root servers to ask at once, of both address families together."""
ASKED_BEFORE: Final = 2
CONFIGURED_S: Final = 2.5
"""How long to wait for configured servers: a forwarder may have to ask others."""


def probe_root_servers(resolver: ResolverState, now_s: float) -> Resolution | None:
    """Return the resolution that probes some root servers, None when no probe is due; its outcome
    carries no answer."""
    outage = resolver.outage
    if not outage.is_due(now_s) or not resolver.hints.servers:
        return None
    outage.begin_look()
    state = ResolutionState(resolver, Question(ROOT, NS), now_s, find_rrset, is_refresh=True)
    return Resolution(state, _probe(state, outage))


def probe_lost_servers(resolver: ResolverState, now_s: float) -> Iterator[Resolution]:
    """Yield the resolutions that probe the sets of servers which seem to be lost, or were."""
    for found in resolver.server_sets:
        # During an outage, the root servers are probed as above.
        if found.is_due(now_s) and not (found.is_root and resolver.outage.is_on(now_s)):
            found.begin_look()
            apex = found.delegation.apex
            question = Question(apex, NS if apex == ROOT else SOA)
            state = ResolutionState(resolver, question, now_s, find_rrset, is_refresh=True)
            yield Resolution(state, _probe_set(state, found))


def _probe(state: ResolutionState, outage: Outage) -> Subtask[Outcome]:
    state.until_s = state.now_s + LOOK_S
    has_reply: bool | None = None
    try:
        has_reply = yield from _ask_any(state, _some(state))
    finally:
        outage.end_look(state.now_s, has_reply=has_reply)
        if state.resolver.server_sets.root is not None:
            state.resolver.server_sets.root.end_look(state.now_s, has_reply=has_reply)
    return Outcome(NOERROR if has_reply else SERVFAIL)


def _probe_set(state: ResolutionState, found: ServerSet) -> Subtask[Outcome]:
    delegation = found.delegation
    servers = _some(state) if found.is_root else delegation.servers[:SERVERS_MAX]
    state.until_s = state.now_s + CONFIGURED_S
    has_reply: bool | None = None
    try:
        has_reply = yield from _ask_any(
            state, servers, is_rd=delegation.is_forwarder, is_tls=delegation.is_tls
        )
    finally:
        found.end_look(state.now_s, has_reply=has_reply)
    return Outcome(NOERROR if has_reply else SERVFAIL)


def _ask_any(
    state: ResolutionState, servers: list[NameServer], *, is_rd: bool = False, is_tls: bool = False
) -> Subtask[bool | None]:
    """Return whether any of *servers* replies, None if none could be asked."""
    question = state.question
    kind, asked, has_reply = query_kind(question.qtype), {}, None
    for known in servers:
        attempt = first_attempt(known, state.now_s, kind, is_rd=is_rd, is_cd=False, is_tls=is_tls)
        # As if asked before: an unknown server gets the full timeout too.
        number = ask_server.send_query(state, known, question, attempt, ASKED_BEFORE)
        asked[number] = known, attempt
    while asked:
        event = yield
        known, attempt = asked.pop(event.number)
        ask_server.process_event(state, known, question, attempt, event)
        if isinstance(event, Replied):
            return True
        if ask_server.was_sent(event):
            has_reply = False
    return has_reply


def _some(state: ResolutionState) -> list[NameServer]:
    """Return root servers at random, equally many of each address family if possible."""
    servers, chance = state.resolver.hints.servers, state.resolver.chance
    families: tuple[list[NameServer], list[NameServer]] = [], []
    for known in servers:
        families[":" in known.server.address].append(known)
    found: list[NameServer] = []
    while len(found) < SERVERS_MAX and any(families):
        found += [family.pop(chance(16) % len(family)) for family in families if family]
    return found
