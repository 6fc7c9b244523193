"""Answers from local names, which come before all other policy.

Local names are not a zone, so a question that they don't answer is resolved. The native core falls
back for every name that `LocalNames.covers`, and then serves the reply from its message cache.
"""

import dataclasses
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from functools import lru_cache
from typing import Final

from msgspec.structs import replace

from dns_node.config.list_changes import ListIndex
from dns_node.config.local_names import (
    ABSENT,
    CACHED_ENTRIES_MAX,
    DEFAULT_TTL_S,
    PASS,
    LocalNameSection,
)
from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets, RoutedDomains
from dns_node.resolver.policy.compact_denial import is_compact_nxdomain
from dns_node.resolver.policy.decision import Answered, Decision, Resolve, is_bogus
from dns_node.resolver.policy.special_names import SpecialNames
from dns_node.resolver.question import ExtendedError, Outcome, OwnedRRset, Question, Security
from dns_node.resolver.responsibility import Source
from dns_node.wire.codes import NOERROR, NXDOMAIN, SERVFAIL
from dns_node.wire.edns_codes import OTHER_ERROR
from dns_node.wire.names import ROOT, ancestors, is_wildcard, parent, parse_name, reverse_name
from dns_node.wire.private_domains import PRIVATE_DOMAINS, RESERVED_DOMAINS
from dns_node.wire.rdata import make_rrset, parse_rdata, parse_type
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, CNAME, DNSKEY, DS, HTTPS, NS, PTR, SOA, SVCB, A

ALIASES_MAX: Final = 12

_PASS: Final = -1
_ABSENT: Final = -2
_PSEUDO_TYPES: Final = {PASS: _PASS, ABSENT: _ABSENT}
_ADDRESS_TYPES: Final = (A, AAAA, CNAME, HTTPS, SVCB)
"""The types that can lead a client to an address. A local address hides their public records."""
_APEX_TYPES: Final = (SOA, NS, DS, DNSKEY)
_CHALLENGE: Final = b"\x0f_acme-challenge"
_PRIVATE_DOMAINS: Final = frozenset(map(parse_name, PRIVATE_DOMAINS - RESERVED_DOMAINS))

_NO_DATA: Final = Outcome(NOERROR, security=Security.INSECURE, ttl_s=DEFAULT_TTL_S)
_LOOP: Final = Outcome(SERVFAIL, errors=(ExtendedError(OTHER_ERROR, "too many local aliases"),))

_Node = dict[int, RRset]
_Steps = Generator[Resolve, Outcome, Decision]


class LocalNames:
    """The local names of one view. *routes* are the suffixes that have configured servers."""

    def __init__(
        self,
        entries: tuple[LocalNameSection, ...] = (),
        routes: tuple[WireName, ...] = (),
        sets: DomainSets = NO_SETS,
    ):
        self._routes = RoutedDomains(frozenset(routes) - {ROOT}, sets)
        self.source = len(entries), entries, routes, sets
        entries = _without_hidden_pointers(entries)
        self._entries = _by_owner(entries)
        self._nodes: dict[WireName, _Node] = {}
        self._existing = _by_existing_name(entries)
        self.names = [*self._existing, *[_parse(each)[0] for each in entries if each.value is None]]
        """The names that have entries, and the names above them."""
        wildcards = [_parse(each)[0] for each in entries if each.name[0] == "*"]
        self.domains = frozenset(parent(name) for name in wildcards if is_wildcard(name))
        """The names directly above wildcards."""

    def covers(self, name: WireName) -> bool:
        """Return whether local names may affect an answer about *name*."""
        if name in self._existing or name in self._entries:
            return True
        return bool(self.domains) and not self.domains.isdisjoint(ancestors(name))

    def matches(self, name: WireName) -> Iterator[tuple[WireName, _Node]]:
        """Yield the owners and records that match *name*, closest first, up to any exception."""
        above = (each for each in ancestors(name) if each != name and each in self.domains)
        for owner in (name, *(b"\1*" + each for each in above)):
            node = self._node(owner)
            if _PASS in node:
                return
            # A wildcard must hide neither an ACME challenge nor its own target.
            is_target = CNAME in node and node[CNAME].rdatas[0] == name
            is_challenge = owner != name and _CHALLENGE in name and _ABSENT not in node
            if node and not is_target and not is_challenge:
                yield owner, node

    def _node(self, owner: WireName) -> _Node:
        if owner in self._entries and owner not in self._nodes:
            self._nodes[owner] = _build_nodes(self._entries[owner])[owner]
        return self._nodes.get(owner, {})

    def answer(
        self,
        question: Question,
        source_of: Callable[[Question], Source],
        special: SpecialNames,
        filtered: Callable[[], _Steps],
    ) -> _Steps:
        """Answer *question*. *source_of* says who would be responsible without local names. If the
        name has no local address or alias, and no local record of the type, *filtered* answers with
        the remaining policy."""
        aliases: list[OwnedRRset] = []
        outcome = self._look_up(question)
        while outcome and outcome.answer and outcome.answer[0].rrset.rrtype != question.qtype:
            if len(aliases) == ALIASES_MAX:
                return Answered(_LOOP)
            aliases += outcome.answer
            question = Question(aliases[-1].rrset.rdatas[0], question.qtype)
            if source_of(question) is Source.OWN_ZONE:
                return Answered(_after(aliases, (yield Resolve(question))))
            outcome = self._look_up(question)
        if outcome is not None:
            return Answered(_after(aliases, outcome))
        outcome = special.answer(question) if source_of(question) is Source.SPECIAL_NAME else None
        if outcome or aliases or self._has_address(question.qname):
            outcome = outcome or (yield Resolve(question))
            return Answered(_after(aliases, self._reconcile(question, outcome)))
        decision = yield from filtered()
        if isinstance(decision, Answered) and not decision.is_rewritten:
            return replace(decision, outcome=self._reconcile(question, decision.outcome))
        return decision

    def _look_up(self, question: Question) -> Outcome | None:
        """Return the local answer or alias for *question*, or None if it has to be resolved."""
        name, has_closer = question.qname, False
        for owner, node in self.matches(name):
            if _ABSENT in node:
                if self._routes.covers(name, parent(owner) if is_wildcard(owner) else owner):
                    return None
                rcode = NOERROR if has_closer or name in self._existing else NXDOMAIN
                return replace(_NO_DATA, rcode=rcode, ttl_s=node[_ABSENT].ttl_s)
            if CNAME in node and has_closer:
                continue
            if rrset := node.get(question.qtype) or node.get(CNAME):
                owned = OwnedRRset(name, rrset, Security.INSECURE)
                return Outcome(NOERROR, (owned,), (), Security.INSECURE, rrset.ttl_s)
            if (A in node or AAAA in node) and (
                question.qtype in _ADDRESS_TYPES or self._is_private(name)
            ):
                return _NO_DATA
            has_closer = True
        return None

    def resolves(self, name: WireName) -> bool:
        """Return whether *name* has a local address or alias, so that no rule can block it."""
        outcomes = (self._look_up(Question(name, qtype)) for qtype in (A, AAAA))
        return self.covers(name) and any(each and each.answer for each in outcomes)

    def _has_address(self, name: WireName) -> bool:
        return any(A in node or AAAA in node for _, node in self.matches(name))

    def _is_private(self, name: WireName) -> bool:
        """Return whether *name* is not on the Internet, and has no route either."""
        is_private = parent(name) == ROOT or not _PRIVATE_DOMAINS.isdisjoint(ancestors(name))
        return is_private and not self._routes.covers(name)

    def _reconcile(self, question: Question, outcome: Outcome) -> Outcome:
        """Return the resolved *outcome* without anything that contradicts the local names. A cache
        would apply NXDOMAIN or a CNAME to all types, and NXDOMAIN to the names below (RFC 8020)."""
        name = question.qname
        if outcome.rcode not in (NOERROR, NXDOMAIN) or is_bogus(outcome):
            return outcome
        empty = replace(_NO_DATA, ttl_s=outcome.ttl_s, is_stale=outcome.is_stale)
        if not outcome.answer:
            exists = name in self._existing or any(_ABSENT not in n for _, n in self.matches(name))
            if exists and (outcome.rcode == NXDOMAIN or is_compact_nxdomain(outcome)):
                soas = (each for each in outcome.authority if each.rrset.rrtype == SOA)
                return replace(empty, authority=tuple(soas))
        elif outcome.answer[0].rrset.rrtype != question.qtype and self._has_address(name):
            last = outcome.answer[-1].rrset
            if last.rrtype != question.qtype or last.rrtype in _APEX_TYPES:
                return empty
            ttl_s = min(each.rrset.ttl_s for each in outcome.answer)
            owned = OwnedRRset(name, RRset(last.rrtype, ttl_s, last.rdatas), Security.INSECURE)
            return replace(empty, answer=(owned,))
        return outcome


def _owners(entry: LocalNameSection) -> Iterable[WireName]:
    owner, _, reverse_owner = _parse(entry)
    return (owner, reverse_owner) if reverse_owner else (owner,)


def _existing_names(entry: LocalNameSection) -> Iterable[WireName]:
    owners = () if entry.type in _PSEUDO_TYPES else _owners(entry)
    return {name for owner in owners for name in ancestors(owner)} - {ROOT}


def _without_hidden_pointers(entries: tuple[LocalNameSection, ...]) -> tuple[LocalNameSection, ...]:
    """Return *entries* without the PTR records whose names have a PASS or NXDOMAIN entry."""
    hidden = {each.name for each in entries if each.value is None and each.name.endswith(".arpa.")}
    if not (owners := set(map(parse_name, hidden))):
        return entries
    return tuple(
        dataclasses.replace(each, reverse=False) if _parse(each)[2] in owners else each
        for each in entries
    )


_by_owner: Final = ListIndex(_owners)
_by_existing_name: Final = ListIndex(_existing_names)
_recent: Final = deque[LocalNames](maxlen=8)


def build_local_names(
    entries: tuple[LocalNameSection, ...], routes: tuple[WireName, ...], sets: DomainSets = NO_SETS
) -> LocalNames:
    """Return the `LocalNames` of *entries*. Views and successive policies share the result."""
    if _recent and _recent[0].source[-1] != sets:
        _recent.clear()  # They would keep the old index in memory.
    for each in _recent:  # Comparing is faster than hashing, because most entries are identical.
        if each.source == (len(entries), entries, routes, sets):
            return each
    _recent.appendleft(LocalNames(entries, routes, sets))
    return _recent[0]


def _after(aliases: list[OwnedRRset], outcome: Outcome) -> Outcome:
    """Return *outcome* with the local *aliases* that lead to it."""
    if not aliases or outcome.rcode not in (NOERROR, NXDOMAIN):
        return outcome
    return replace(
        outcome,
        answer=(*aliases, *outcome.answer),
        security=min(outcome.security, Security.INSECURE),
        ttl_s=min(outcome.ttl_s, *(each.rrset.ttl_s for each in aliases)),
    )


def _build_nodes(entries: Iterable[LocalNameSection]) -> dict[WireName, _Node]:
    """Return the records of *entries* by owner, with a PTR record for each address."""
    nodes: dict[WireName, _Node] = {}
    pointers: dict[WireName, _Node] = {}
    for owner, rrset, reverse_owner in map(_parse, entries):
        if reverse_owner:
            pointers.setdefault(reverse_owner, {PTR: RRset(PTR, rrset.ttl_s, (owner,))})
        node = nodes.setdefault(owner, {})
        if other := node.get(rrset.rrtype):
            ttl_s = min(other.ttl_s, rrset.ttl_s)
            node[rrset.rrtype] = make_rrset(rrset.rrtype, ttl_s, other.rdatas + rrset.rdatas)
        else:
            node[rrset.rrtype] = rrset
    return pointers | nodes


@lru_cache(maxsize=CACHED_ENTRIES_MAX)
def _parse(entry: LocalNameSection) -> tuple[WireName, RRset, WireName | None]:
    """Return the owner and the record of *entry*, and the owner of its PTR record, if any."""
    assert entry.type is not None, "a parsed entry has a type"
    owner = parse_name(entry.name)
    if entry.value is None:
        return owner, RRset(_PSEUDO_TYPES[entry.type], entry.ttl_s, ()), None
    rrtype = parse_type(entry.type)
    rrset = RRset(rrtype, entry.ttl_s, (parse_rdata(rrtype, entry.value),))
    reverse = reverse_name(entry.value) if entry.has_reverse_name else None
    return owner, rrset, parse_name(reverse) if reverse else None
