"""The state of one worker's resolver: settings, caches, and what it has learnt about servers."""

import math
from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import msgspec

from dns_node.config.route_names import SHORT_NAMES_KEY
from dns_node.dns.answer.access import Networks
from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets, RoutedDomains
from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.cache.native_rrset_cache import NativeRRsetCache
from dns_node.resolver.cache.rrset_cache import RRsetCache
from dns_node.resolver.cache.shared_memory import SharedState
from dns_node.resolver.cache.shared_store import Kind, SharedTable
from dns_node.resolver.own_zones import OwnData, OwnZones, no_zones
from dns_node.resolver.question import Question, Server
from dns_node.resolver.responsibility import Responsible, Source, find_responsible
from dns_node.resolver.settings import Mode, ResolverSettings
from dns_node.resolver.table_sizes import table_sizes
from dns_node.resolver.upstreams.address_table import AddressTable, address_text
from dns_node.resolver.upstreams.delegation import Delegation, Delegations
from dns_node.resolver.upstreams.downgrades import Downgrades
from dns_node.resolver.upstreams.name_servers import NameServer, NameServers
from dns_node.resolver.upstreams.outage import Outage
from dns_node.resolver.upstreams.result_history import ResultHistory
from dns_node.resolver.upstreams.root_hints import ROOT_HINTS
from dns_node.resolver.upstreams.server_sets import Finding, ServerSet, ServerSets
from dns_node.resolver.validator.validator import Validator
from dns_node.transports.native_core import plain
from dns_node.wire.names import ROOT, is_subdomain
from dns_node.wire.netblock import address_octets
from dns_node.wire.rrset import WireName
from dns_node.wire.transport import Transport

if TYPE_CHECKING:
    from dns_node import _native

RandomBits = Callable[[int], int]
"""``rng(bits)`` returns an unpredictable integer with that many bits (`secrets.randbits`)."""

IsOwn = Callable[[Server], bool]
"""Returns whether this node itself listens at the address and port of a server."""

OUTSTANDING_MAX = 256

SERVERS_WANTED: Final = 4
"""Number of addresses from which no more name servers of a zone are looked up in the background."""
INCOMPLETE_ZONES_MAX: Final = 8
FALLBACK_S: Final = 1.5
"""How long to wait for forwarders before falling back to recursion, so that the client still gets
an answer in time."""

RESERVE_S: Final = 1.0
"""How long to wait for upstreams that have a reserve before checking whether they work at all."""


class UpstreamCheck(NamedTuple):
    """The result of probing a forwarder with a name that no filter blocks (`upstream_filter`):
    whether it *refuses* the query, and whether its answer has DNSSEC signatures (*signs*). Valid
    until *until_s*."""

    refuses: bool
    signs: bool
    until_s: float


class ResolverState:
    """The state shared by all resolutions of one worker. Times are Unix times in seconds.

    With *native*, the module of the native core, the state is kept in the core's tables. With
    *shared*, the other workers of the node use and extend it too. *cache* is the RRset cache of
    a resolver that this one replaces. *on_reserve* is told of each switch to or from the reserve.
    *own_zones* looks names up in our own zones.
    """

    def __init__(
        self,
        settings: ResolverSettings,
        rng: RandomBits,
        is_own: IsOwn = lambda _server: False,
        *,
        native: Any = None,
        shared: SharedState | None = None,
        invalidations: Invalidations | None = None,
        cache: RRsetCache | None = None,
        on_reserve: Callable[[bool], None] = lambda _is_used: None,
        sets: DomainSets = NO_SETS,
        own_zones: OwnZones = no_zones,
    ):
        workers = shared.workers if shared else 1
        sizes = table_sizes(settings.cache, is_native=native is not None, workers=workers)
        self.shared = shared
        self._native = native
        self._on_reserve = on_reserve
        self.invalidations = invalidations or Invalidations()
        checked = self.invalidations.for_module(native)
        table = self.shared_table
        self.settings = settings
        self.domain_sets = sets
        self.own_zones = own_zones
        self.bad_copies: dict[WireName, tuple[float, str]] = {}
        """When and why each of our copies of public zones last failed validation."""
        self._routes = RoutedDomains(frozenset(route.suffix for route in settings.routes), sets)
        self.rng = rng
        self.is_own = is_own
        self.local_name_servers = Networks(settings.local_name_servers)
        make_cache = partial(NativeRRsetCache, native) if native else RRsetCache
        if cache is None:
            cache = make_cache(
                sizes.rrsets,
                settings.cache,
                trusts_unproven_nxdomain=not settings.validates,
                shared=table(Kind.RRSET),
                invalidations=self.invalidations,
            )
        self.cache: RRsetCache = cache
        self.validator = (
            Validator(settings, native, shared, self.invalidations, sets)
            if settings.validates
            else None
        )
        self.group = b""
        """The ID of the cache-sharing group (`recall.group_of`). Only resolvers in the same group
        exchange cache entries."""
        self.has_others = False
        """Whether the cache in Redis can be consulted (`resolver.iterator.recall`)."""
        self.overdue: set[tuple[Question, bool]] = set()
        """The (question, CD flag) pairs whose resolution is taking so long that further clients get
        a stale answer immediately (RFC 8767)."""
        make_servers = native.NameServers if native else NameServers
        self.name_servers: NameServers = make_servers(sizes.servers, table(Kind.SERVER))
        make_addresses = native.AddressTable if native else AddressTable
        self.addresses: AddressTable = make_addresses(sizes.addresses, table(Kind.ADDRESS), checked)
        is_recursive = settings.mode is Mode.RECURSIVE or not settings.upstreams
        has_root = is_recursive or settings.falls_back
        self.outage = Outage(is_used=has_root)
        make_delegations = native.Delegations if native else Delegations
        self.recursive: Delegations | None = None
        """The delegations for the routes of the kind `recursive`, or None if there are none."""
        if recursive := [route.suffix for route in settings.routes if not route.servers]:
            self.recursive = make_delegations(
                sizes.delegations, table(Kind.DELEGATION, b"recursive"), checked
            )
        self._recursive_routes = RoutedDomains(frozenset(recursive), sets)
        self.delegations: Delegations = make_delegations(
            sizes.delegations, table(Kind.DELEGATION), checked, sets, self.recursive
        )
        self.fallback: Delegations | None = None
        """The delegations used to fall back to recursion when the forwarders fail, or None if
        fallback is disabled."""
        if settings.falls_back and not is_recursive:
            self.fallback = make_delegations(
                sizes.delegations,
                table(Kind.DELEGATION, b"fallback"),
                checked,
                sets,
                self.recursive,
            )
        self.upstream_checks: dict[tuple[WireName, NameServer], UpstreamCheck] = {}
        """Whether each forwarder recently refused or signed a test query, by suffix and server."""
        self.history = ResultHistory(
            shared.table(Kind.SERVER, None, b"history", self.invalidations) if shared else None
        )
        self.downgrades = Downgrades()
        self._incomplete_zones: set[WireName] = set()
        self.hint_addresses: dict[WireName, tuple[bytes, ...]] = {}
        self.outstanding_max = OUTSTANDING_MAX
        """Maximum number of questions waiting for the servers of one zone. It is a fraction of the
        overall limit, so that one zone can't block the others."""
        self.hints = self._hints()
        self._configure()
        root = self.hints if has_root or recursive else None
        root_route = recursive[0] if recursive and not has_root else ROOT
        self.server_sets = ServerSets(
            root, self.delegations.configured(), self._reserve(), root_route
        )
        self.core = self._make_core(native) if native else None
        """The native core's side of this resolver, or None without a core."""

    def shared_table(self, kind: Kind, variant: bytes = b"") -> SharedTable | None:
        """Return this resolver's table of *kind* in shared memory, or None if it shares nothing."""
        return (
            self.shared.table(kind, self._native, variant, self.invalidations)
            if self.shared
            else None
        )

    def _make_core(self, native: Any) -> _native.Resolver:
        settings, is_own, strategy_s = self.settings, self.is_own, self.settings.limits.time_max_s
        if self.fallback is not None:
            strategy_s = min(strategy_s / 2, FALLBACK_S)
        if self.server_sets.with_reserve is not None:
            strategy_s = min(strategy_s, RESERVE_S)
        assert isinstance(self.cache, NativeRRsetCache), "the caches are in the core"
        core: _native.Resolver = native.Resolver(
            settings=msgspec.json.encode(settings),
            cache=self.cache.native,
            name_servers=self.name_servers,
            delegations=self.delegations,
            addresses=self.addresses,
            validator=self.validator and self.validator.native,
            hints=list(self.hint_addresses.items()),
            local_name_servers=plain(settings.local_name_servers),
            is_own=lambda address, port: is_own(Server(address, port)),
            strategy_s=strategy_s,
            rng_key=self.rng(128).to_bytes(16, "big"),
            shared_queries=self.shared and self.shared.queries,
        )
        return core

    def sync_core(self, now_s: float) -> bool:
        """Tell the native core whether it may ask servers, and add its answers to the health of
        the server sets. Return whether there were new answers."""
        if self.core is None:
            return False
        refuses = any(
            each.refuses and each.until_s > now_s for each in self.upstream_checks.values()
        )
        is_degraded = refuses or self.outage.is_on(now_s)
        self.core.configure(self.outstanding_max, self.has_others, is_degraded)
        answered = self.core.take_answered()
        for question, at_s in answered:
            if found := self.server_set_for(question):
                found.note_answer(question, at_s)
        return bool(answered)

    def responsible(self, question: Question, own: OwnData | None) -> Responsible:
        """Return who is responsible for *question*, for which our zones have *own*."""
        return find_responsible(
            question, own, self._routes, recursive_routes=self._recursive_routes
        )

    def route_key(self, question: Question) -> WireName:
        """Return the key of the route for *question*, or the root if it has none."""
        if not self._routes:
            return ROOT
        responsible = self.responsible(question, None)
        if responsible.source is Source.SHORT_NAMES_ROUTE:
            return SHORT_NAMES_KEY
        return self.domain_sets.route_of(responsible.route, self._routes.keys) or ROOT

    def server_set_for(self, question: Question) -> ServerSet | None:
        """Return the servers on which *question* depends."""
        return self.server_sets.of_route(self.route_key(question))

    def select_upstreams(self) -> None:
        """Send questions, also those of the native core, to the reserve upstreams if the upstreams
        are replaced, and otherwise to the upstreams."""
        if (upstreams := self.server_sets.with_reserve) is None:
            return
        assert upstreams.reserve is not None, "they have a reserve"
        if upstreams.reserve.is_lost and not upstreams.is_lost:
            upstreams.reserve.conclude(0.0, Finding())  # It is no longer probed.
        if upstreams.reserve.is_down:
            # When the line comes back, the upstreams must get the first questions.
            upstreams.is_replaced = False
        delegation = upstreams.active.delegation
        if delegation != self.delegations.find(ROOT, 0.0):
            delegation.note_answer()
            delegation.load.forget_failures()
            self.delegations.configure(delegation)
            self._on_reserve(upstreams.active.is_reserve)

    def forget_servers(self) -> None:
        """End all verdicts about servers that are kept outside the caches and shared memory."""
        self.name_servers.forget_verdicts()
        self.history.clear()
        self.downgrades.clear()
        self.upstream_checks.clear()
        self.outage.clear()
        for server_set in list(self.server_sets):
            server_set.forget_failures()
            server_set.conclude(0.0, Finding())
        self.select_upstreams()

    def count_asking(self, question: Question, number: int) -> None:
        """Add *number* to the resolutions in Python that are asking servers about *question*. While
        there are any, the native core does not ask."""
        if self.core is not None:
            self.core.count_asking(question, number)

    def server_at(self, rdata: bytes) -> Server:
        """Return the name server at an address of 4 or 16 octets."""
        return Server(address_text(rdata), self.settings.server_port)

    def servers_at(self, rdatas: Iterable[bytes]) -> list[NameServer]:
        """Return the state of the name servers at the addresses *rdatas*, without duplicates."""
        return [self.name_servers.of(self.server_at(rdata)) for rdata in dict.fromkeys(rdatas)]

    def addresses_of(self, delegation: Delegation, now_s: float) -> dict[bytes, WireName]:
        """Return the unexpired addresses of the servers of *delegation*, with their names."""
        glue = delegation.glue
        addresses: dict[bytes, WireName] = {}
        for name in delegation.names:
            for rdata in glue.get(name, ()):
                addresses[rdata] = name
            # Only the parent zone decides where a name server inside the zone is.
            if name not in glue or not is_subdomain(name, delegation.apex):
                for found in self.addresses.find(name, now_s).values():
                    addresses |= dict.fromkeys(found.rdatas, name)
        return addresses

    def servers_of(self, delegation: Delegation, now_s: float) -> list[NameServer]:
        """Return the servers of *delegation* whose addresses are known and have not expired."""
        servers = self.servers_at(self.addresses_of(delegation, now_s))
        if delegation.servers:
            servers = list(dict.fromkeys((*delegation.servers, *servers)))
        for server in servers:
            server.read_shared()
        return servers

    def unresolved_names(self, delegation: Delegation, now_s: float) -> tuple[WireName, ...]:
        """Return the name servers of *delegation* that have neither glue nor a current lookup."""
        glue, find = delegation.glue, self.addresses.find
        names = [name for name in delegation.names if name not in glue and not find(name, now_s)]
        return tuple(names)

    def note_few_servers(self, delegation: Delegation, known: int, now_s: float) -> None:
        """Remember a zone that has answered, if only a few of its addresses were *known* and more
        can be looked up. If none was known, the zone may never be asked again."""
        has_room = len(self._incomplete_zones) < INCOMPLETE_ZONES_MAX
        if has_room and 0 < known < SERVERS_WANTED and self.unresolved_names(delegation, now_s):
            self._incomplete_zones.add(delegation.apex)

    def take_incomplete_zones(self) -> set[WireName]:
        """Return and forget the zones of `note_few_servers`, and those of the native core."""
        zones, self._incomplete_zones = self._incomplete_zones, set()
        return zones if self.core is None else zones | self.core.take_incomplete_zones()

    def has_other_servers(
        self, delegation: Delegation, servers: frozenset[NameServer], now_s: float
    ) -> bool:
        """Return whether *delegation* has, or may have, a server that is not among *servers*."""
        is_complete = not self.unresolved_names(delegation, now_s)
        return not (is_complete and servers.issuperset(self.servers_of(delegation, now_s)))

    def _hints(self) -> Delegation:
        settings, found = self.settings, self.hint_addresses
        for name, address in settings.hints or ROOT_HINTS:
            if settings.does_ipv6 if ":" in address else settings.does_ipv4:
                found[name] = (*found.get(name, ()), address_octets(address))
        servers = self.servers_at(rdata for rdatas in found.values() for rdata in rdatas)
        return self.delegations.create(ROOT, (), servers, math.inf)

    def _configure(self) -> None:
        settings = self.settings
        if settings.mode is not Mode.RECURSIVE and settings.upstreams:
            self.delegations.configure(self._upstreams(settings.upstreams))
        for route in settings.routes:
            made = self._configured(
                route.suffix,
                route.servers,
                is_forwarder=not route.is_stub,
                transport=route.transport,
            )
            for known in made.servers:
                known.is_private = True
            for delegations in (self.delegations, self.fallback):
                if delegations is not None:
                    delegations.configure(made)

    def _reserve(self) -> Delegation | None:
        settings = self.settings
        if settings.mode is Mode.RECURSIVE or any(one.suffix == ROOT for one in settings.routes):
            return None
        servers = settings.reserve_upstreams
        return self._upstreams(servers) if settings.upstreams and servers else None

    def _upstreams(self, servers: tuple[Server, ...]) -> Delegation:
        settings = self.settings
        root = self._configured(
            ROOT, servers, is_forwarder=True, transport=settings.upstream_transport
        )
        root.in_parallel = settings.in_parallel if settings.mode is Mode.PARALLEL else 1
        return root

    def _configured(
        self,
        apex: WireName,
        servers: tuple[Server, ...],
        *,
        is_forwarder: bool,
        transport: Transport,
    ) -> Delegation:
        settings = self.settings
        usable = [
            server
            for server in servers
            if server.is_named
            or (settings.does_ipv6 if ":" in server.address else settings.does_ipv4)
            and not (is_forwarder and self.is_own(server))
        ]
        # If no server is usable, try them all; the configuration check warns about this.
        known = [self.name_servers.of(server) for server in usable or servers]
        return self.delegations.create(
            apex, (), known, math.inf, is_forwarder=is_forwarder, transport=transport
        )
