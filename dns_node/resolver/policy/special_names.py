"""Special-use names and locally served zones, which are answered without any query.

These are localhost, invalid, test (RFC 6761), local (RFC 6762), onion (RFC 7686) and alt (RFC
9476); the reverse zones of private addresses (RFC 6303, RFC 7793); and home.arpa (RFC 8375),
resolver.arpa (RFC 9462) and default.service.arpa (RFC 9665) from the registry of locally served
zones. With DNS64, ipv4only.arpa is added (RFC 8880).

The configuration can exclude names from this treatment, and can add the names without a dot.
`find_responsible` decides whether a route or one of our zones comes first.
"""

from collections.abc import Iterable
from typing import Final

from dns_node.config.route_names import SHORT_NAMES_KEY
from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets, RoutedDomains
from dns_node.resolver.question import Outcome, OwnedRRset, Question, Security
from dns_node.wire.codes import NOERROR, NXDOMAIN
from dns_node.wire.names import ROOT, ancestors, is_subdomain, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, ANY, DS, HTTPS, NS, PTR, SOA, A

TTL_S: Final = 10_800
"""The TTL of all these records and negative answers (RFC 6303 section 3)."""


LOCALHOST: Final = parse_name("localhost.")
_ABSENT: Final = ("invalid.", "test.", "local.", "onion.", "alt.")
"""These names and everything below get NXDOMAIN."""

_RESOLVER_ARPA: Final = "resolver.arpa."
_LOOPBACK_4: Final = "127.in-addr.arpa."
_LOOPBACK_6: Final = "1." + "0." * 31 + "ip6.arpa."
_LOOPBACK_ZONES: Final = frozenset(map(parse_name, (_LOOPBACK_4, _LOOPBACK_6)))
_REVERSE_TREES: Final = frozenset(map(parse_name, ("in-addr.arpa.", "ip6.arpa.")))

_EMPTY: Final = (
    # RFC 6303 sections 4.1 to 4.6, in their order.
    "10.in-addr.arpa.",
    *(f"{number}.172.in-addr.arpa." for number in range(16, 32)),
    "168.192.in-addr.arpa.",
    "0.in-addr.arpa.",
    _LOOPBACK_4,
    "254.169.in-addr.arpa.",
    "2.0.192.in-addr.arpa.",
    "100.51.198.in-addr.arpa.",
    "113.0.203.in-addr.arpa.",
    "255.255.255.255.in-addr.arpa.",
    "0." * 32 + "ip6.arpa.",
    _LOOPBACK_6,
    "d.f.ip6.arpa.",
    *(f"{digit}.e.f.ip6.arpa." for digit in "89ab"),
    "8.b.d.0.1.0.0.2.ip6.arpa.",
    # RFC 7793: the shared address space.
    *(f"{number}.100.in-addr.arpa." for number in range(64, 128)),
    "home.arpa.",
    _RESOLVER_ARPA,
    "default.service.arpa.",
)

PRIVATE_USE_DOMAINS: Final = frozenset(
    parse_name(text)
    for text in (*_EMPTY, "corp.", "home.", "internal.", "lan.", "local.", "localdomain.", "test.")
)
"""The domains for which the Internet has no signed names."""

IPV4ONLY: Final = parse_name("ipv4only.arpa.")
_IPV4ONLY_ADDRESSES: Final = (bytes((192, 0, 0, 170)), bytes((192, 0, 0, 171)))

Node = dict[int, tuple[bytes, ...]]
Data = dict[WireName, Node]


def soa_of(apex: WireName) -> RRset:
    """Return the SOA of a locally served zone (RFC 6303 section 3)."""
    timers = (1, 3600, 1200, 604_800, TTL_S)
    contact = parse_name("nobody.invalid.")
    numbers = b"".join(number.to_bytes(4, "big") for number in timers)
    return RRset(SOA, TTL_S, (apex + contact + numbers,))


class SpecialZone:
    """One locally served zone. *data* holds the records by owner name. *below* holds the records
    for every other name in the zone, or is None if other names don't exist."""

    __slots__ = ("apex", "below", "data", "has_parent", "soa")

    def __init__(
        self,
        apex: WireName,
        data: Data,
        below: Node | None = None,
        *,
        has_parent: bool = True,
        soa_owner: WireName | None = None,
    ):
        self.apex, self.data, self.below, self.has_parent = apex, data, below, has_parent
        soa_owner = apex if soa_owner is None else soa_owner
        self.soa = OwnedRRset(soa_owner, soa_of(soa_owner), Security.INSECURE)

    def answer(self, question: Question) -> Outcome | None:
        """Return the answer to a question at or below the apex. Return None for the DS of the apex
        if there is a parent zone to answer that question."""
        qname, qtype = question.qname, question.qtype
        if qtype == DS and qname == self.apex and self.has_parent:
            return None
        node = self.data.get(qname, self.below)
        if node is None:
            return self._negative(NXDOMAIN)
        rdatas = node.get(qtype)
        if rdatas is None and qtype == ANY and node:
            qtype, rdatas = next(iter(node.items()))  # one is enough (RFC 8482 section 4.1)
        if rdatas is None:
            return self._negative(NOERROR)
        owned = OwnedRRset(qname, RRset(qtype, TTL_S, rdatas), Security.INSECURE)
        return Outcome(NOERROR, (owned,), (), Security.INSECURE, TTL_S)

    def _negative(self, rcode: int) -> Outcome:
        return Outcome(rcode, (), (self.soa,), Security.INSECURE, TTL_S)


class SpecialNames:
    """Answers questions about special-use names and locally served zones, for one resolver.

    Names at and below those in *without* are resolved normally instead. *routes* are suffixes with
    configured servers. A route above special names takes over only the reverse zones among them,
    except those of the loopback addresses. With *has_short_names*, names without a dot have no
    addresses, unless they have a route.
    """

    def __init__(
        self,
        *,
        without: Iterable[WireName] = (),
        routes: Iterable[WireName] = (),
        sets: DomainSets = NO_SETS,
        has_dns64: bool = False,
        has_short_names: bool = False,
    ):
        zones = _zones(has_dns64)
        self.zones: dict[WireName, SpecialZone | None] = dict(zones)
        routed = RoutedDomains(frozenset(routes), sets)
        is_routed = SHORT_NAMES_KEY in routed.keys
        self.short_names = _absent(ROOT) if has_short_names and not is_routed else None
        without = tuple(without)
        for suffix in without:
            if any(apex in zones for apex in ancestors(suffix)):
                self.zones[suffix] = None
        for apex in zones:
            trees = () if apex in _LOOPBACK_ZONES else _REVERSE_TREES.intersection(ancestors(apex))
            is_routed = any(routed.covers(apex, tree) for tree in trees)
            if is_routed or any(is_subdomain(apex, suffix) for suffix in without):
                self.zones[apex] = None

    def answer(self, question: Question) -> Outcome | None:
        """Return the answer to *question*, None for names that are not special."""
        zone = self._find(question)
        return None if zone is None else zone.answer(question)

    def find_apex(self, question: Question) -> WireName | None:
        """Return the special-use domain that has an answer to *question*, or None."""
        zone = self._find(question)
        if zone is None or zone.answer(question) is None:
            return None
        return question.qname if zone is self.short_names else zone.apex

    def _find(self, question: Question) -> SpecialZone | None:
        names = ancestors(question.qname)
        apex = next(filter(self.zones.__contains__, names), None)
        zone = None if apex is None else self.zones[apex]
        is_short = len(names) == 2 and question.qtype in (A, AAAA, HTTPS)
        return self.short_names if zone is None and is_short else zone


def _zones(has_dns64: bool) -> dict[WireName, SpecialZone]:
    zones = [_absent(parse_name(text)) for text in _ABSENT]
    zones.append(_localhost())
    zones += [_empty(text) for text in _EMPTY]
    if has_dns64:
        zones += _ipv4only()
    return {zone.apex: zone for zone in zones}


def _absent(apex: WireName) -> SpecialZone:
    # The name does not exist in the root zone, whose SOA is sent.
    return SpecialZone(apex, {}, has_parent=False, soa_owner=ROOT)


def _apex_data(apex: WireName) -> Node:
    return {SOA: soa_of(apex).rdatas, NS: (apex,)}


def _localhost() -> SpecialZone:
    addresses: Node = {A: (bytes((127, 0, 0, 1)),), AAAA: (bytes(15) + b"\1",)}
    return SpecialZone(
        LOCALHOST, {LOCALHOST: addresses | _apex_data(LOCALHOST)}, addresses, has_parent=False
    )


def _empty(text: str) -> SpecialZone:
    apex = parse_name(text)
    data: Data = {apex: _apex_data(apex)}
    if text == _LOOPBACK_6:
        data[apex][PTR] = (LOCALHOST,)
    elif text == _LOOPBACK_4:
        _put(data, apex, parse_name("1.0.0.127.in-addr.arpa."), LOCALHOST)
    elif text == _RESOLVER_ARPA:
        return SpecialZone(apex, data, below={})  # NODATA for all names (RFC 9462 section 6.4)
    return SpecialZone(apex, data)


def _put(data: Data, apex: WireName, owner: WireName, target: WireName) -> None:
    """Add a PTR at *owner*, and the empty non-terminals above it."""
    data[owner] = {PTR: (target,)}
    for name in ancestors(owner):
        if is_subdomain(name, apex):
            data.setdefault(name, {})


def _ipv4only() -> list[SpecialZone]:
    found = [SpecialZone(IPV4ONLY, {IPV4ONLY: {A: _IPV4ONLY_ADDRESSES} | _apex_data(IPV4ONLY)})]
    for last in (170, 171):
        apex = parse_name(f"{last}.0.0.192.in-addr.arpa.")
        found.append(SpecialZone(apex, {apex: {PTR: (IPV4ONLY,)} | _apex_data(apex)}))
    return found
