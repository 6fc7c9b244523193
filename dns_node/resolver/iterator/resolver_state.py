"""The state of one worker's resolver: settings, caches, and what it has learnt about servers."""

import math
from collections.abc import Callable
from typing import Any, NamedTuple

from dns_node.dns.answer.access import Networks
from dns_node.dns.answer.sections import Sections
from dns_node.resolver.cache.rrset_cache import RRsetCache
from dns_node.resolver.cache.rrset_entry import RRsetKey
from dns_node.resolver.cache.shared_answers import SharedAnswers
from dns_node.resolver.question import Question, Server
from dns_node.resolver.settings import Mode, ResolverSettings
from dns_node.resolver.upstreams.delegation import Delegation, Delegations
from dns_node.resolver.upstreams.name_servers import NameServer, NameServers
from dns_node.resolver.upstreams.outage import Outage
from dns_node.resolver.upstreams.root_hints import ROOT_HINTS
from dns_node.resolver.upstreams.server_sets import ServerSets
from dns_node.resolver.validator.validator import Validator
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName
from dns_node.wire.transport import Transport

RandomBits = Callable[[int], int]
"""``rng(bits)`` returns an unpredictable integer with that many bits (`secrets.randbits`)."""

LocalData = Callable[[Question], Sections | None]
"""A function that answers a question from our own zones, with DNSSEC records, or returns None for
other names. The answer may be a referral, or an alias that leaves our zones."""

IsOwn = Callable[[Server], bool]
"""Returns whether this node itself listens at the address and port of a server."""

OUTSTANDING_MAX = 256


class UpstreamCheck(NamedTuple):
    """The result of probing a forwarder with a name that no filter blocks (`upstream_filter`):
    whether it *refuses* the query, and whether its answer has DNSSEC signatures (*signs*). Valid
    until *until_s*."""

    refuses: bool
    signs: bool
    until_s: float


class ResolverState:
    """The state shared by all resolutions of one worker. Times are Unix times in seconds.

    With *native*, the module of the native core, the state is kept in the core's tables.
    """

    def __init__(
        self,
        settings: ResolverSettings,
        rng: RandomBits,
        is_own: IsOwn = lambda _server: False,
        *,
        native: Any = None,
    ):
        self.settings = settings
        self.rng = rng
        self.is_own = is_own
        self.local_name_servers = Networks(settings.local_name_servers)
        self.cache = RRsetCache(
            settings.cache.rrsets_mib << 20,
            settings.cache,
            trusts_unproven_nxdomain=not settings.validates,
        )
        self.validator = Validator(settings) if settings.validates else None
        self.group = b""
        """The ID of the cache-sharing group (`recall.group_of`). Only resolvers in the same group
        exchange cache entries."""
        self.has_others = False
        """Whether there are other workers whose caches can be consulted
        (`resolver.iterator.recall`)."""
        self.learnt: set[RRsetKey] | None = None
        """The keys of new cache entries not yet published to other workers, or None if publishing
        is off."""
        self.shared_answers: SharedAnswers | None = None
        """The shared table with the latest answers of this node's workers, or None if this is the
        only worker."""
        self.overdue: set[tuple[Question, bool]] = set()
        """The (question, CD flag) pairs whose resolution is taking so long that further clients get
        a stale answer immediately (RFC 8767)."""
        self.name_servers: NameServers = native.NameServers() if native else NameServers()
        is_recursive = settings.mode is Mode.RECURSIVE or not settings.upstreams
        has_root = is_recursive or settings.falls_back
        self.outage = Outage(is_used=has_root)
        self.delegations: Delegations = native.Delegations() if native else Delegations()
        self.fallback: Delegations | None = None
        """The delegations used to fall back to recursion when the forwarders fail, or None if
        fallback is disabled."""
        self.upstream_checks: dict[tuple[WireName, NameServer], UpstreamCheck] = {}
        """Whether each forwarder recently refused or signed a test query, by suffix and server."""
        self.hint_addresses: dict[WireName, list[NameServer]] = {}
        self.outstanding_max = OUTSTANDING_MAX
        """Maximum number of questions waiting for the servers of one zone. It is a fraction of the
        overall limit, so that one zone can't block the others."""
        self.hints = self._hints()
        self._configure()
        root = self.hints if has_root else None
        self.server_sets = ServerSets(root, self.delegations.configured())

    def _hints(self) -> Delegation:
        settings, found = self.settings, self.hint_addresses
        for name, address in settings.hints or ROOT_HINTS:
            if settings.does_ipv6 if ":" in address else settings.does_ipv4:
                server = Server(address, settings.server_port)
                found.setdefault(name, []).append(self.name_servers.of(server))
        servers = [known for each in found.values() for known in each]
        return self.delegations.create(ROOT, tuple(found), servers, [], math.inf)

    def _configure(self) -> None:
        settings = self.settings
        if settings.mode is not Mode.RECURSIVE and settings.upstreams:
            in_parallel = settings.in_parallel if settings.mode is Mode.PARALLEL else 1
            root = self._configured(
                ROOT, settings.upstreams, is_forwarder=True, transport=settings.upstream_transport
            )
            root.in_parallel = in_parallel
            self.delegations.configure(root)
            if settings.falls_back:
                self.fallback = type(self.delegations)()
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
            apex, (), known, [], math.inf, is_forwarder=is_forwarder, transport=transport
        )
