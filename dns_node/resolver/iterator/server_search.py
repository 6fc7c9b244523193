"""Finds more servers of a zone by looking up their addresses (RFC 1034 section 5.3.3, RFC 9471).

Limits apply to the names looked up per zone and question, and to the depth of delegations that need
other delegations (NXNSAttack, delegations that point to themselves).

A question joins a lookup that is under way by choosing the same name and the same server, so that
both share one query (`outgoing_queries`). No question waits for another question, so delegation
loops can't cause a deadlock, and one client's exhausted budget does not fail other clients.
"""

import math
from collections.abc import Iterator
from enum import IntEnum
from itertools import product
from typing import Final

from dns_node.resolver.cache.shared_entries import answer_keys
from dns_node.resolver.iterator.addresses import usable_addresses
from dns_node.resolver.iterator.lookup_result import from_cache
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.retry_order import similarity
from dns_node.resolver.question import Question
from dns_node.resolver.upstreams.address_table import Addresses
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.wire.names import ROOT, is_subdomain, parent
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, A

FAILED_S: Final = 5.0
"""Delay before a failed lookup is repeated."""

TIMEOUTS_MAX: Final = 3
"""Number of timeouts after which a lookup is postponed. Otherwise one dead hoster would use up the
question's time, although the zone's other name servers work."""

_TYPE_OF_SIZE: Final = {4: A, 16: AAAA}


class Effort(IntEnum):
    """Which lookups are worth making. Each level includes those before it."""

    MISSING = 0
    """Name servers without a reachable address."""
    GLUE = 1
    """Name servers in other zones of which only glue is known. It may be outdated."""
    OTHER_FAMILY = 2
    """The second address family of a name server."""
    POSTPONED = 3
    """Lookups that were interrupted after `TIMEOUTS_MAX` timeouts."""


def _are_siblings(one: WireName, other: WireName) -> bool:
    return ROOT not in (one, other) and parent(one) == parent(other)


class ServerSearch:
    """The search for the servers of *delegation*, for one question to them. *servers* are those
    found so far. *depth* counts the address lookups that this search is nested in. Addresses that
    are valid at *began_s* are used until the search ends."""

    def __init__(self, state: ResolutionState, delegation: Delegation, depth: int, began_s: float):
        self._state = state
        self._delegation = delegation
        self._depth = depth
        self.began_s = began_s
        self.servers = state.resolver.servers_of(delegation, began_s)

    def find_more(self, effort: Effort) -> Subtask[bool]:
        """Look up addresses until there is a new server, and return whether there is one. Raises
        BudgetExceeded."""
        state, known = self._state, len(self.servers)
        self._add_known_servers()
        while len(self.servers) == known and state.timeouts < state.timeouts_max:
            question = self._next_lookup(effort)
            if question is None:
                break
            yield from self._look_up(question)
            self._add_known_servers()
            if question in state.postponed and effort is not Effort.POSTPONED:
                break  # The known servers get another try first.
        return len(self.servers) > known

    def look_up_one(self) -> Subtask[None]:
        """Look up one name server that has no address yet. Raises BudgetExceeded."""
        if question := self._next_lookup(Effort.MISSING):
            yield from self._look_up(question)

    def _add_known_servers(self) -> None:
        servers = self._state.resolver.servers_of(self._delegation, self.began_s)
        self.servers = list(dict.fromkeys(self.servers + servers))

    def _next_lookup(self, effort: Effort) -> Question | None:
        """Return the most promising lookup that *effort* and the limits allow."""
        state, apex, limits = self._state, self._delegation.apex, self._state.budget.limits
        begun = {name for zone, name in state.address_lookups if zone == apex}
        known = begun.union(state.resolver.addresses_of(self._delegation, self.began_s).values())
        ranks = {
            question: (level, *self._rank(question, known))
            for name in self._delegation.names
            for question, level in self._lookups_of(name)
            if level <= effort
        }
        if not ranks:
            return None
        failed = sum(not self._found_addresses(name) for name in begun)
        if max(failed, len(begun) // 2) >= limits.address_lookups_per_cut_max:
            ranks = {question: rank for question, rank in ranks.items() if question.qname in begun}
        if not ranks or self._depth >= limits.depth_max:
            if ranks:
                state.step("too many delegations depend on other delegations")
            else:
                state.step("the limit of name server lookups is reached")
            state.is_limited = True
            return None
        for question in state.handover.lookups if state.handover else ():
            if question in ranks:  # The native core has begun it.
                return question
        # The names are sorted, so those of another provider tend to be at the other end.
        return min(reversed(ranks) if failed == 2 else ranks, key=lambda question: ranks[question])

    def _lookups_of(self, name: WireName) -> Iterator[tuple[Question, Effort]]:
        """Yield the lookups that may find new addresses of *name*, each with its level."""
        state, settings = self._state, self._state.resolver.settings
        glue = self._delegation.glue.get(name, ())
        if glue and is_subdomain(name, self._delegation.apex):
            return
        if any(each.qname == name and each.qtype in (A, AAAA) for each in state.in_progress):
            state.step("a delegation loop at {name:found}", name)
            return
        known = state.resolver.addresses.find(name, self.began_s)
        types = {_TYPE_OF_SIZE[len(rdata)] for rdata in (*glue, *self._found_addresses(name))}
        for rrtype, is_enabled in ((A, settings.does_ipv4), (AAAA, settings.does_ipv6)):
            question = Question(name, rrtype)
            is_known = rrtype in known and not known[rrtype].is_glue
            if not is_enabled or is_known or question in state.failed_lookups:
                continue
            if question in state.postponed:
                yield question, Effort.POSTPONED
            elif rrtype in types:
                yield question, Effort.GLUE
            elif all(map(self._is_unreachable, types)):
                yield question, Effort.MISSING
            else:
                yield question, Effort.OTHER_FAMILY

    def _found_addresses(self, name: WireName) -> list[bytes]:
        known = self._state.resolver.addresses.find(name, self.began_s)
        return [rdata for found in known.values() for rdata in found.rdatas]

    def _rank(self, question: Question, known: set[WireName]) -> tuple[float, ...]:
        """Return the sort key of a lookup within its level. It prefers other providers than those
        of the *known* names."""
        state, name = self._state, question.qname
        has_slow_hoster = any(_are_siblings(each.qname, name) for each in state.postponed)
        is_begun = (self._delegation.apex, name) in state.address_lookups
        is_unreachable = self._is_unreachable(question.qtype)
        prospects = (
            # The history never expires, so it has no say in the first lookup.
            state.resolver.history.rank(self._delegation.apex, name) if known else 0.0,
            similarity(name, known),
        )
        return has_slow_hoster, not is_begun, is_unreachable, question.qtype != A, *prospects

    def _is_unreachable(self, rrtype: int) -> bool:
        return self._state.resolver.name_servers.is_unreachable(rrtype == AAAA, self._state.now_s)

    def _look_up(self, question: Question) -> Subtask[None]:
        """Make one lookup, and store its result in the address table."""
        state, name, table = self._state, question.qname, self._state.resolver.addresses
        state.budget.charge_address_lookup()
        state.address_lookups.add((self._delegation.apex, name))
        accepts_glue = name not in self._delegation.glue and not table.find(name, state.now_s)
        outer_max = state.timeouts_max
        allowed = math.inf if question in state.postponed else TIMEOUTS_MAX
        own_max = state.timeouts_max = min(outer_max, state.timeouts + allowed)
        state.in_progress.append(question)
        found = None
        try:
            found = yield from state.find_addresses(state, question, self._depth + 1, accepts_glue)
        finally:
            state.in_progress.pop()
            state.timeouts_max = outer_max
            if found is None or not (found.rdatas or self._found_addresses(name)):
                state.resolver.history.note_failure(self._delegation.apex, name, state.now_s)
        found = found or self._stale_addresses(question)
        if found is None and state.timeouts >= own_max:
            state.postponed |= {Question(name, A), Question(name, AAAA)}
            return
        if found is None:
            self._note_failure(question)
            return
        known = table.find(name, state.now_s).get(question.qtype)
        if not found.rdatas and known is not None and known.is_glue:
            found = Addresses(known.rdatas, known.expires_s)  # Some names exist only as glue.
        if found.is_glue:
            self._store_glue(name, found)
        else:
            table.put(name, question.qtype, found)

    def _store_glue(self, name: WireName, found: Addresses) -> None:
        """Store the glue *found* of *name*, and the glue that the same referral has for the zone's
        other name servers."""
        state, glue = self._state, {name: found.rdatas}
        hoster = state.delegations.deepest(name, state.now_s)
        if hoster is not None and hoster.expires_s == found.expires_s:
            for other in state.resolver.unresolved_names(self._delegation, state.now_s):
                if _are_siblings(other, name) and other in hoster.glue:
                    glue[other] = hoster.glue[other]
        for owner, rrtype in product(glue, (A, AAAA)):
            rdatas = tuple(each for each in glue[owner] if _TYPE_OF_SIZE[len(each)] == rrtype)
            state.resolver.addresses.put(owner, rrtype, Addresses(rdatas, found.expires_s, True))

    def _stale_addresses(self, question: Question) -> Addresses | None:
        """Return the expired addresses, so that a zone outlives an outage of its hoster's zone (RFC
        8767 section 6). A name server inside the zone expires with the delegation."""
        state = self._state
        if is_subdomain(question.qname, self._delegation.apex):
            return None
        state.resolver.cache.read_shared(answer_keys(question), state.now_s)
        cached = from_cache(
            state.resolver.cache,
            question,
            state.now_s,
            needs_validated=False,
            allows_stale=True,
            boundary=state.responsible(question).boundary,
        )
        if cached is None or not (rdatas := usable_addresses(state, cached.answer)):
            return None
        return Addresses(rdatas, state.now_s + cached.ttl_s)

    def _note_failure(self, question: Question) -> None:
        """Keep this question, and for a while all others, from repeating a failed lookup."""
        state, name, table = self._state, question.qname, self._state.resolver.addresses
        # Servers that fail for A also fail for AAAA, but not the other way round.
        for rrtype in (question.qtype, AAAA):
            state.failed_lookups.add(Question(name, rrtype))
            # The limits of this question say nothing about the name, which other zones may need.
            is_cut_short = state.is_limited or state.now_s >= state.until_s
            if not is_cut_short and rrtype not in table.find(name, state.now_s):
                table.put(name, rrtype, Addresses((), state.now_s + FAILED_S))
