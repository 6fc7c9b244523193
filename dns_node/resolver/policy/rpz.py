"""Response policy zones: selects the rule that rewrites an answer, and applies it.

At most one rule applies to an answer, and PASSTHRU counts as a rule. If several rules match,
precedence is decided in this order:

1. the earliest name in the alias chain;
2. the order of the policy zones;
3. the trigger: client IP, QNAME, response IP, NSDNAME, NSIP;
4. an exact name before the closest wildcard, then the smallest name server name;
5. the longest address prefix, then the smallest address.

An exception in a zone that `keeps_higher_layers` does not end the search. It only cancels the later
blocks of its own layer and the lower ones.

A rule that matches the question itself applies without resolving it, unless an earlier policy zone
has rules that depend on the answer, or the client set DO and signed data is configured to pass
unchanged.
"""

import struct
from collections.abc import Callable, Generator, Iterable, Mapping
from typing import Final

import msgspec

from dns_node.resolver.policy.decision import (
    Answered,
    Decision,
    Dropped,
    PolicyRequest,
    Resolve,
    Truncated,
    ZoneServers,
    is_bogus,
)
from dns_node.resolver.policy.rpz_match import (
    BlockedAnswer,
    Hit,
    PolicyZone,
    find_address,
    has_client_filter,
    make_hit,
    matches_of_question,
    matches_of_servers,
)
from dns_node.resolver.policy.rpz_rules import ActionKind, Trigger, redirect, rule_text
from dns_node.resolver.question import ExtendedError, Outcome, OwnedRRset, Question, Security
from dns_node.wire.codes import NOERROR, NXDOMAIN, SERVFAIL
from dns_node.wire.edns_codes import BLOCKED
from dns_node.wire.names import ROOT, NameParseError, ancestors, parent, parse_name
from dns_node.wire.netblock import address_octets
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, CNAME, NS, SOA, A

LOOKUPS_MAX: Final = 4
"""Maximum number of extra lookups per question for the name servers and addresses that NSDNAME and
NSIP rules need."""

NEGATIVE_TTL_S: Final = 10
"""How long clients may cache that a name is blocked: short, so that they soon notice a pause or an
exception."""

_SOA_NAMES: Final = parse_name("localhost.") + parse_name("nobody.invalid.")

Steps = Generator[Resolve, Outcome, Decision]
FindNameServers = Callable[[WireName], tuple[ZoneServers, ...]]


class _Chain(msgspec.Struct, frozen=True, gc=False):
    """An answer's alias chain, prepared for rule matching. *starts* gives, for each of *names*, the
    index of its first RRset in the answer. *addresses* are the A and AAAA data."""

    names: tuple[WireName, ...]
    starts: tuple[int, ...]
    addresses: tuple[bytes, ...]


class _Selection:
    """Takes the matching rules in the order of their precedence, until one decides."""

    def __init__(self, layers: Mapping[PolicyZone, int]):
        self._layers = layers
        self._lifted = -1
        """The highest layer whose blocks an exception has lifted."""
        self.exception: Hit | None = None
        """The first such exception. It applies if no later rule decides."""

    def decides(self, hit: Hit) -> bool:
        """Return whether *hit*, the next matching rule, is the one that applies."""
        if not hit.zone.is_applied:
            return False
        layer = self._layers.get(hit.zone, 0)
        if hit.action.kind is not ActionKind.PASSTHRU:
            return layer > self._lifted
        if hit.zone.keeps_higher_layers:
            self._lifted = max(self._lifted, layer)
            self.exception = self.exception or hit
        return not hit.zone.keeps_higher_layers


class Rpz:
    """The policy zones of one resolver, in order.

    *breaks_dnssec*: signed answers are rewritten even for clients that requested signatures, which
    may then consider them bogus. *layers* has the layer of each zone; the default is the lowest.
    """

    def __init__(
        self,
        zones: Iterable[PolicyZone],
        find_name_servers: FindNameServers,
        *,
        breaks_dnssec: bool = True,
        layers: Mapping[PolicyZone, int] | None = None,
    ):
        self._layers = layers or {}
        self.zones = tuple(zones)
        self._find_name_servers, self._breaks_dnssec = find_name_servers, breaks_dnssec

    def has_client_rule(self, address: str) -> bool:
        """Return whether a client IP rule matches *address*."""
        octets = address_octets(address)
        return any(
            zone.table is not None and find_address(zone.table, Trigger.CLIENT_IP, (octets,))
            for zone in self.zones
        )

    @property
    def depends_on_client(self) -> bool:
        """Whether any policy zone has client IP rules."""
        return any(zone.table is not None and zone.table.has_clients for zone in self.zones)

    def steps(self, request: PolicyRequest) -> Steps:
        """Resolve the question of *request* and apply the matching rule, if any."""
        decision = yield from self._decide(request)
        if isinstance(decision, Answered) and self._is_personal(request.question, decision.outcome):
            return msgspec.structs.replace(decision, is_shared=False)
        return decision

    def _is_personal(self, question: Question, outcome: Outcome) -> bool:
        """Return whether a filter may give other clients another answer than *outcome*."""
        return any(
            has_client_filter(zone.table, name)
            for zone in self.zones
            if zone.table is not None and zone.table.header.has_client_filters
            for name in _chain_of(question, outcome).names
        )

    def _decide(self, request: PolicyRequest) -> Steps:
        keeps_signed = request.is_do and not self._breaks_dnssec
        hit, is_final = self.match_question(request)
        if hit is None or not is_final or keeps_signed:
            outcome = yield Resolve(request.question)
            # With CD the client gets bogus data instead of SERVFAIL, so the rules must apply to it.
            fails = is_bogus(outcome) and not request.is_cd
            if fails or (keeps_signed and _is_signed(outcome)):
                return Answered(outcome)
            chain = _chain_of(request.question, outcome)
            hit = yield from self._match_answer(request, chain)
            if hit is None or hit.action.kind is ActionKind.PASSTHRU:
                return self._passed(request, hit, outcome)
            prefix = outcome.answer[: chain.starts[hit.position]]
            name = chain.names[hit.position]
        else:
            if hit.action.kind is ActionKind.PASSTHRU:
                return self._passed(request, hit, (yield Resolve(request.question)))
            prefix, name = (), request.question.qname
        return (yield from _apply(request, hit, name, prefix))

    def _passed(self, request: PolicyRequest, hit: Hit | None, outcome: Outcome) -> Answered:
        if hit is None:
            return Answered(outcome)
        return Answered(outcome, not _is_client_rule(hit), _record_hit(request, hit))

    def match_question(self, request: PolicyRequest) -> tuple[Hit | None, bool]:
        """Match rules against the question, before resolving it. Return the matching rule, if any,
        and whether it is final: no rule that depends on the answer can override it."""
        is_final = True
        selection = _Selection(self._layers)
        for zone in self.zones:
            for hit in matches_of_question(zone, request, 0, request.question.qname):
                if selection.decides(hit):
                    return hit, is_final
            if zone.is_applied and zone.may_need_answer():
                is_final = False
        return None, False

    def _match_answer(
        self, request: PolicyRequest, chain: _Chain
    ) -> Generator[Resolve, Outcome, Hit | None]:
        """Return the rule that applies to the resolved alias *chain*, or None."""
        last = len(chain.names) - 1
        budget = [LOOKUPS_MAX]
        selection = _Selection(self._layers)
        for position, name in enumerate(chain.names):
            servers: tuple[ZoneServers, ...] | None = None
            for zone in self.zones:
                table = zone.table
                if table is None:
                    continue
                hits = list(matches_of_question(zone, request, position, name))
                if position == last and (found := find_address(table, Trigger.IP, chain.addresses)):
                    hits.append(make_hit(zone, *found, position))
                if table.has_servers and not hits:
                    if servers is None:
                        servers = yield from self._servers_of(name, budget)
                    hits += matches_of_servers(zone, servers, position)
                    if table.has_server_addresses and not hits:
                        servers = yield from _with_addresses(servers, budget)
                        hits += matches_of_servers(zone, servers, position)
                for hit in hits:
                    if selection.decides(hit):
                        return hit
                    if not zone.is_applied:
                        _count(request, hit)
        return selection.exception

    def _servers_of(
        self, name: WireName, budget: list[int]
    ) -> Generator[Resolve, Outcome, tuple[ZoneServers, ...]]:
        """Return the name servers of the zones that contain *name*, for NSDNAME and NSIP rules.

        They are looked up if none are known, which happens when they expired before the answer did
        or a forwarder was asked. ``budget[0]`` is the number of lookups left.
        """
        # Root and TLD servers are shared by all domains, so rules don't apply to them.
        known = tuple(found for found in self._find_name_servers(name) if _is_below_tld(found.zone))
        if known:
            return known
        for apex in ancestors(name):
            if not _is_below_tld(apex) or not budget[0]:
                break
            budget[0] -= 1
            outcome = yield Resolve(Question(apex, NS))
            names = tuple(
                rdata
                for owned in outcome.answer
                if owned.rrset.rrtype == NS and owned.owner == apex
                for rdata in owned.rrset.rdatas
            )
            if names:
                return (ZoneServers(apex, frozenset(names), frozenset(), names),)
        return ()


def _is_below_tld(name: WireName) -> bool:
    return name != ROOT and parent(name) != ROOT


def _with_addresses(
    servers: tuple[ZoneServers, ...], budget: list[int]
) -> Generator[Resolve, Outcome, tuple[ZoneServers, ...]]:
    """Return *servers* with missing addresses looked up, at most `LOOKUPS_MAX` in total."""
    found = []
    for each in servers:
        addresses = set(each.addresses)
        for name in each.without_address:
            for rrtype in (A, AAAA):
                if budget[0]:
                    budget[0] -= 1
                    outcome = yield Resolve(Question(name, rrtype))
                    addresses.update(_addresses_in(outcome.answer))
        found.append(ZoneServers(each.zone, each.names, frozenset(addresses)))
    return tuple(found)


def _chain_of(question: Question, outcome: Outcome) -> _Chain:
    names, starts = [question.qname], [0]
    if question.qtype != CNAME:
        for number, owned in enumerate(outcome.answer):
            if owned.rrset.rrtype == CNAME and owned.owner == names[-1]:
                names.append(owned.rrset.rdatas[0])
                starts.append(number + 1)
    return _Chain(tuple(names), tuple(starts), _addresses_in(outcome.answer))


def _addresses_in(answer: Iterable[OwnedRRset]) -> tuple[bytes, ...]:
    return tuple(
        rdata
        for owned in answer
        if owned.rrset.rrtype in (A, AAAA)
        for rdata in owned.rrset.rdatas
    )  # fmt: skip


def _is_signed(outcome: Outcome) -> bool:
    return outcome.security is Security.SECURE or any(
        owned.rrset.signatures for owned in (*outcome.answer, *outcome.authority)
    )


def _is_client_rule(hit: Hit) -> bool:
    return hit.key[0] == Trigger.CLIENT_IP


def _count(request: PolicyRequest, hit: Hit) -> None:
    request.matches.append((hit.zone.apex, hit.action.kind))


def _record_hit(request: PolicyRequest, hit: Hit) -> str:
    """Add *hit* to the matches of *request*, and return the name of its rule."""
    _count(request, hit)
    return rule_text(hit.zone.apex, hit.key)


def _apply(
    request: PolicyRequest, hit: Hit, name: WireName, prefix: tuple[OwnedRRset, ...]
) -> Steps:
    """Carry out the action of the rule *hit*, which matched *name*, and return the decision.
    *prefix* holds the aliases that lead from the query name to *name*."""
    action, question, client = hit.action, request.question, request.client
    rule = _record_hit(request, hit)
    is_shared = not _is_client_rule(hit)
    match action.kind:
        case ActionKind.DROP:
            return Dropped(rule, hit.zone.apex)
        case ActionKind.TCP_ONLY:
            if client is None or client.transport.is_address_proven:
                return Answered((yield Resolve(question)), False, rule)
            return Truncated(rule)
        case ActionKind.NXDOMAIN if hit.zone.blocked_answer is not None:
            blocked = _blocked(hit, hit.zone.blocked_answer, Question(name, question.qtype), prefix)
            return Answered(blocked, is_shared, rule, True)
        case ActionKind.NXDOMAIN | ActionKind.NODATA:
            rcode = NXDOMAIN if action.kind is ActionKind.NXDOMAIN else NOERROR
            return Answered(_rewritten(hit, rcode, prefix, denied=name), is_shared, rule, True)
    ttl_s = min(action.ttl_s, hit.zone.ttl_max_s)
    alias = next((rrset for rrset in action.rrsets if rrset.rrtype == CNAME), None)
    if alias is None:
        data = tuple(
            OwnedRRset(name, rrset.with_ttl(ttl_s), Security.INSECURE)
            for rrset in action.rrsets
            if rrset.rrtype == question.qtype
        )
        local = _rewritten(hit, NOERROR, (*prefix, *data), denied=None if data else name)
        return Answered(local, is_shared, rule, True)
    try:
        target = redirect(alias.rdatas[0], name)
    except NameParseError:
        return Answered(_rewritten(hit, NXDOMAIN, prefix, denied=name), is_shared, rule, True)
    is_wild = target != alias.rdatas[0]
    rrset = RRset(CNAME, ttl_s, (target,)) if is_wild else alias.with_ttl(ttl_s)
    owned = OwnedRRset(name, rrset, Security.INSECURE)
    if question.qtype == CNAME:
        return Answered(_rewritten(hit, NOERROR, (*prefix, owned)), is_shared, rule, True)
    outcome = yield Resolve(Question(target, question.qtype))
    if is_bogus(outcome) or any(one.owner == name for one in outcome.answer):
        security = min(outcome.security, Security.INSECURE)
        failed = Outcome(SERVFAIL, errors=outcome.errors, security=security)
        return Answered(failed, False, rule)
    whole = _rewritten(hit, outcome.rcode, (*prefix, owned, *outcome.answer), outcome)
    return Answered(whole, is_shared, rule, True)


def _blocked(
    hit: Hit, answer: BlockedAnswer, question: Question, prefix: tuple[OwnedRRset, ...]
) -> Outcome:
    """Return the outcome that gives *answer* to the blocked *question*, after the aliases in
    *prefix*."""
    for rrset in answer.rrsets:
        if rrset.rrtype == question.qtype:
            owned = OwnedRRset(question.qname, rrset, Security.INSECURE)
            return _rewritten(hit, NOERROR, (*prefix, owned))
    return _rewritten(hit, answer.rcode, prefix, denied=question.qname)


def negative_soa(name: WireName, ttl_s: int) -> OwnedRRset:
    """Return the SOA that lets clients cache a negative answer about *name* (RFC 2308 section 5).

    Its owner is *name* itself. Caches discard an SOA that is not at or above the name, and one
    above it would take the place of a real SOA there: dnsmasq answers SOA queries with it.
    """
    rdata = _SOA_NAMES + struct.pack("!5I", 1, 3600, 1200, 604_800, ttl_s)
    return OwnedRRset(name, RRset(SOA, ttl_s, (rdata,)), Security.INSECURE)


def _rewritten(
    hit: Hit,
    rcode: int,
    answer: tuple[OwnedRRset, ...],
    onward: Outcome | None = None,
    *,
    denied: WireName | None = None,
) -> Outcome:
    """Return the outcome that the rule *hit* makes. *denied* is the name that a negative answer is
    about, and *onward* the outcome for the target of a redirection."""
    zone, table = hit.zone, hit.zone.table
    ttl_s = min(
        [zone.ttl_max_s, hit.action.ttl_s, *(owned.rrset.ttl_s for owned in answer)]
        + ([] if onward is None else [onward.ttl_s])
    )
    is_data = hit.action.kind is ActionKind.DATA
    error = ExtendedError(zone.data_error if is_data else BLOCKED, "by policy")
    additional = (
        () if table is None else (OwnedRRset(zone.apex, table.header.soa, Security.INSECURE),)
    )
    authority = () if onward is None else onward.authority
    if denied is not None:
        authority = (negative_soa(denied, min(ttl_s, NEGATIVE_TTL_S)),)
    return Outcome(
        rcode,
        answer,
        authority,
        Security.INSECURE,
        ttl_s,
        (error, *(() if onward is None else onward.errors)),
        onward is not None and onward.is_stale,
        () if onward is None else onward.steps,
        additional,
    )
