"""Looks names up as the world sees them, and keeps internal names off the Internet.

The checked zone is read from the store, as for a client in no view. So is another zone of the
cluster if the Internet gets it from the same name servers; asking those servers could return the
records of this node's view. All other names are resolved.
"""

import abc
from collections.abc import Coroutine, Iterable
from dataclasses import dataclass
from typing import Any, Final, cast

from dns_node.config.schema import Settings
from dns_node.dns.answer.visibility import PUBLIC, ZoneVisibility
from dns_node.dns.zone import find
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.features.zone_checks.findings import UncheckedError, host_text
from dns_node.features.zone_checks.internet import Internet
from dns_node.resolver.policy.special_names import SpecialNames
from dns_node.resolver.question import Question
from dns_node.resolver.upstreams.address_table import address_text
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.known_views import find_visibility
from dns_node.service.slices import Slices
from dns_node.wire.codes import NXDOMAIN
from dns_node.wire.names import NAME_OCTETS_MAX, ROOT, ancestors, parse_name
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA, CNAME, NS, SOA, A

ALIASES_MAX: Final = 16


_SPECIAL: Final = SpecialNames()
_LOCAL: Final = frozenset(map(parse_name, ("internal.", "localdomain.", "255.in-addr.arpa.")))
_UNDELEGATED: Final = frozenset(
    map(parse_name, ("lan.", "home.", "corp.", "intranet.", "private."))
)
"""Top-level domains that private networks use by custom (RFC 6762 appendix G)."""


@dataclass(frozen=True, slots=True)
class Found:
    """The result of a lookup. *exists* says whether the last name of the alias chain exists.
    *alias* is the first alias target, and *is_loop* whether the chain never ends."""

    rdatas: tuple[bytes, ...] = ()
    exists: bool = True
    alias: WireName | None = None
    is_loop: bool = False

    @property
    def why_empty(self) -> str:
        """A predicate that says why an address lookup found nothing."""
        if self.is_loop:
            return "is an alias that never ends"
        if self.alias is not None:
            return "is an alias of a name without an address"
        return "has no address" if self.exists else "does not exist"


def is_special(name: WireName) -> bool:
    """Return whether *name* is reserved for local use, so that it can't exist on the Internet."""
    is_local = not (_LOCAL | _UNDELEGATED).isdisjoint(ancestors(name))
    return is_local or _SPECIAL.find_apex(Question(name, SOA)) is not None


def is_internal_zone(apex: WireName, visibility: ZoneVisibility) -> bool:
    """Return whether the zone at *apex* is not meant to be reached from the Internet."""
    return not visibility.is_visible(apex) or is_special(apex)


def zones_around(snapshot: ZoneSnapshot, apex: WireName, visible: ZoneVisibility) -> ZoneSnapshot:
    """Return *snapshot* for clients in no view; for a private zone, for the first of its views."""
    if visible.is_visible(apex):
        return visible.zones_for(snapshot, PUBLIC)
    views = visible.views_listing(apex)
    return visible.zones_for(snapshot, views[0]) if views else snapshot


def run_at_once[Result](check: Coroutine[object, None, Result]) -> Result:
    """Return the result of a *check* whose lookups never wait."""
    try:
        check.send(None)
    except StopIteration as end:
        return cast(Result, end.value)
    raise AssertionError("a lookup in the store does not wait")


class BaseLookups(abc.ABC):
    """The lookups that the rules for records need."""

    @abc.abstractmethod
    async def step(self, name: WireName, rrtype: int, *, validates: bool) -> Found:
        """Look up *name*, but don't follow an alias. Raises UncheckedError."""

    @abc.abstractmethod
    def node_at(self, apex: WireName, owner: WireName) -> Node:
        """Return the RRsets at *owner* in the zone at *apex*, also below a delegation."""

    async def follow(self, name: WireName, rrtype: int, *, validates: bool = True) -> Found:
        """Look up *name*, and follow its aliases. Raises UncheckedError."""
        chain = [name]
        while len(chain) <= ALIASES_MAX and chain[-1] not in chain[:-1]:
            found = await self.step(chain[-1], rrtype, validates=validates)
            if found.alias is None:
                return Found(found.rdatas, found.exists, chain[1] if chain[1:] else None)
            chain.append(found.alias)
        return Found(exists=False, alias=chain[1], is_loop=True)

    async def any_address(self, name: WireName) -> Found:
        """Return the A records of *name*, or else its AAAA records. Raises UncheckedError."""
        found = await self.follow(name, A)
        return await self.follow(name, AAAA) if found.exists and not found.rdatas else found

    async def addresses(self, name: WireName) -> tuple[list[str], Found]:
        """Return all addresses of the name server *name*, and the result for its A records. They
        are not validated, so that a bogus zone can be examined. Raises UncheckedError."""
        found = await self.follow(name, A, validates=False)
        more = await self.follow(name, AAAA, validates=False) if found.exists else found
        return list(map(address_text, found.rdatas + more.rdatas)), found


class Lookups(BaseLookups):
    """The lookups of one check of the zone at *apex*. *internet* is None if that zone is internal;
    then only its own names are found."""

    def __init__(
        self,
        reactor: Any,
        store: ReplicatedStore,
        settings: Settings,
        apex: WireName,
        internet: Internet | None,
    ):
        self._store, self._settings, self._apex, self._internet = store, settings, apex, internet
        routes = [*settings.recursion.routes]
        routes += [route for view in settings.views for route in view.routes or ()]
        self._routed = {parse_name(route.suffix) for route in routes} - {ROOT}
        self._is_served_here = {apex: True}
        self._published = set(ancestors(apex))
        self._slices = Slices(reactor)

    async def step(self, name: WireName, rrtype: int, *, validates: bool) -> Found:
        """Look up *name*, but don't follow an alias. Raises UncheckedError."""
        await self._slices.rest()
        apex, is_hidden = self._place_of(name)
        if apex is not None and await self.is_served_here(apex):
            found = self._read(apex, name, rrtype)
            if found is not None:
                return found
        if self._internet is None:
            reason = f"{host_text(name)} is outside this internal zone"
            raise UncheckedError(reason, "Look it up from a client of the zone.")
        if is_special(name):
            return Found(exists=False)
        if is_hidden and name not in self._published:
            reason = f"{host_text(name)} is an internal name, which is not sent to other servers"
            raise UncheckedError(reason, "Make sure that the name also exists on the Internet.")
        outcome = await self._internet.resolve(name, rrtype, validates=validates)
        rrsets = {each.rrset.rrtype: each.rrset for each in outcome.answer if each.owner == name}
        if CNAME in rrsets:
            return Found(alias=rrsets[CNAME].rdatas[0])
        return Found(rrsets[rrtype].rdatas if rrtype in rrsets else (), outcome.rcode != NXDOMAIN)

    async def is_served_here(self, apex: WireName) -> bool:
        """Return whether the zone at *apex* is a public zone of the cluster, and shares a name
        server with the zone of that name on the Internet. Raises UncheckedError."""
        if apex not in self._is_served_here:
            ours = self.node_at(apex, apex).get(NS)
            if ours is None or self._internet is None or is_special(apex):
                return False
            outcome = await self._internet.resolve(apex, NS, validates=False)
            theirs = (each.rrset.rdatas for each in outcome.answer if each.owner == apex)
            self._is_served_here[apex] = not set(ours.rdatas).isdisjoint(next(theirs, ()))
        return self._is_served_here[apex]

    def allow(self, names: Iterable[WireName]) -> None:
        """Let *names* be resolved even if a private zone or a route covers them, because the
        Internet knows them already."""
        self._published.update(names)

    def node_at(self, apex: WireName, owner: WireName) -> Node:
        """Return the RRsets at *owner* in the cluster's zone at *apex*, also below a delegation."""
        with self._store.snapshot() as snapshot:
            zones = zones_around(snapshot, self._apex, find_visibility(snapshot, self._settings))
            header = zones.zone(apex)
            return dict(header and zones.node(header.zone_id, owner) or {})

    def _place_of(self, name: WireName) -> tuple[WireName | None, bool]:
        """Return the apex of the cluster's closest visible zone for *name*, and whether a private
        zone or a route is closer."""
        with self._store.snapshot() as snapshot:
            visibility = find_visibility(snapshot, self._settings)
            zone = zones_around(snapshot, self._apex, visibility).enclosing_zone(name)
            is_private = visibility.is_private_name(snapshot, name)
        apex = zone[0] if zone else None
        above = (each for each in ancestors(name) if len(each) > len(apex or ROOT))
        return apex, is_private or not self._routed.isdisjoint(above)

    def _read(self, apex: WireName, name: WireName, rrtype: int) -> Found | None:
        """Return the answer of the cluster's zone at *apex*, or None if it delegates *name*."""
        with self._store.snapshot() as snapshot:
            zones = zones_around(snapshot, self._apex, find_visibility(snapshot, self._settings))
            header = zones.zone(apex)
            result = find.find(zones, apex, header, name, rrtype) if header else None
        return found_in(result, name)


def found_in(result: find.FindResult | None, name: WireName) -> Found | None:
    """Return what a zone's *result* says about *name*, or None if the zone has no answer."""
    match result:
        case find.Match(rrset):
            return Found(rrset.rdatas)
        case find.Alias(target=target):
            return Found(alias=target)
        case find.DNameFound(owner=owner, target=target):
            alias = name[: -len(owner)] + target
            return Found(alias=alias) if len(alias) <= NAME_OCTETS_MAX else Found(exists=False)
        case find.NoData():
            return Found()
        case find.NxDomain():
            return Found(exists=False)
    return None
