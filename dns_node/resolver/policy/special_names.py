"""Special-use names and locally served zones, which are answered without any query.

These are localhost, invalid, test (RFC 6761), local (RFC 6762), onion (RFC 7686) and alt (RFC
9476); the reverse zones of private addresses (RFC 6303, RFC 7793); and home.arpa (RFC 8375),
resolver.arpa (RFC 9462) and default.service.arpa (RFC 9665) from the registry of locally served
zones. With DNS64, ipv4only.arpa is added (RFC 8880).

The configuration can exclude names from this treatment. A route at or below a special name, or
above a reverse zone, excludes the names that it covers.
"""

from collections.abc import Iterable
from typing import Final

from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets, RoutedDomains
from dns_node.resolver.question import Outcome, OwnedRRset, Question, Security
from dns_node.wire.codes import NOERROR, NXDOMAIN
from dns_node.wire.names import ROOT, ancestors, is_subdomain, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, ANY, DS, NS, PTR, SOA, A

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


class _Zone:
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
    configured servers. A route at or below a special name is resolved normally too. A route above
    special names takes over only the reverse zones among them, except those of the loopback
    addresses.
    """

    def __init__(
        self,
        *,
        without: Iterable[WireName] = (),
        routes: Iterable[WireName] = (),
        sets: DomainSets = NO_SETS,
        has_dns64: bool = False,
    ):
        zones = _zones(has_dns64)
        self.zones: dict[WireName, _Zone | None] = dict(zones)
        self.routes = RoutedDomains(frozenset(routes), sets)
        without = tuple(without)
        for suffix in without:
            if any(apex in zones for apex in ancestors(suffix)):
                self.zones[suffix] = None
        for apex in zones:
            trees = () if apex in _LOOPBACK_ZONES else _REVERSE_TREES.intersection(ancestors(apex))
            is_routed = any(self.routes.covers(apex, tree) for tree in trees)
            if is_routed or any(is_subdomain(apex, suffix) for suffix in without):
                self.zones[apex] = None

    def answer(self, question: Question) -> Outcome | None:
        """Return the answer to *question*, None for names that are not special."""
        zone = self._find(question.qname)
        return None if zone is None else zone.answer(question)

    def find_apex(self, question: Question) -> WireName | None:
        """Return the apex of the special-use zone that answers *question*, or None."""
        zone = self._find(question.qname)
        return zone.apex if zone and zone.answer(question) else None

    def _find(self, qname: WireName) -> _Zone | None:
        zones = self.zones
        for name in ancestors(qname):
            if name in zones:
                return None if self.routes.covers(qname, name) else zones[name]
        return None


def _zones(has_dns64: bool) -> dict[WireName, _Zone]:
    zones = [_absent(parse_name(text)) for text in _ABSENT]
    zones.append(_localhost())
    zones += [_empty(text) for text in _EMPTY]
    if has_dns64:
        zones += _ipv4only()
    return {zone.apex: zone for zone in zones}


def _absent(apex: WireName) -> _Zone:
    # The name does not exist in the root zone, whose SOA is sent.
    return _Zone(apex, {}, has_parent=False, soa_owner=ROOT)


def _apex_data(apex: WireName) -> Node:
    return {SOA: soa_of(apex).rdatas, NS: (apex,)}


def _localhost() -> _Zone:
    addresses: Node = {A: (bytes((127, 0, 0, 1)),), AAAA: (bytes(15) + b"\1",)}
    return _Zone(
        LOCALHOST, {LOCALHOST: addresses | _apex_data(LOCALHOST)}, addresses, has_parent=False
    )


def _empty(text: str) -> _Zone:
    apex = parse_name(text)
    data: Data = {apex: _apex_data(apex)}
    if text == _LOOPBACK_6:
        data[apex][PTR] = (LOCALHOST,)
    elif text == _LOOPBACK_4:
        _put(data, apex, parse_name("1.0.0.127.in-addr.arpa."), LOCALHOST)
    elif text == _RESOLVER_ARPA:
        return _Zone(apex, data, below={})  # NODATA for all names (RFC 9462 section 6.4)
    return _Zone(apex, data)


def _put(data: Data, apex: WireName, owner: WireName, target: WireName) -> None:
    """Add a PTR at *owner*, and the empty non-terminals above it."""
    data[owner] = {PTR: (target,)}
    for name in ancestors(owner):
        if is_subdomain(name, apex):
            data.setdefault(name, {})


def _ipv4only() -> list[_Zone]:
    found = [_Zone(IPV4ONLY, {IPV4ONLY: {A: _IPV4ONLY_ADDRESSES} | _apex_data(IPV4ONLY)})]
    for last in (170, 171):
        apex = parse_name(f"{last}.0.0.192.in-addr.arpa.")
        found.append(_Zone(apex, {apex: {PTR: (IPV4ONLY,)} | _apex_data(apex)}))
    return found
