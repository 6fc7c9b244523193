"""The settings of the resolver as plain values; `config.recursion` fills them."""

from dataclasses import dataclass
from enum import Enum

import msgspec

from dns_node.config.recursion import Cache
from dns_node.resolver.question import Server
from dns_node.wire.codes import NOERROR, NXDOMAIN
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import A
from dns_node.wire.transport import UDP, Transport


class Mode(Enum):
    """How to resolve names outside our own zones."""

    RECURSIVE = "recursive"
    FORWARDING = "forwarding"
    PARALLEL = "parallel"


class Route(msgspec.Struct, frozen=True):
    """A forwarded or stub zone: names at and below *suffix* are sent to *servers* in every mode.

    The servers of a stub zone (*is_stub*) are authoritative: they are asked without RD, and their
    referrals are followed.  Otherwise they are resolvers, asked with RD. Without servers, the names
    are resolved from the root down. If *suffix* is the key of a set, *sets_version* identifies its
    domains.
    """

    suffix: WireName
    servers: tuple[Server, ...]
    is_stub: bool = False
    transport: Transport = UDP
    skips_validation: bool = False
    sets_version: bytes = b""


class Limits(msgspec.Struct, frozen=True):
    """Limits on the total work that resolving one client question may cause."""

    queries_max: int = 50
    octets_max: int = 65_536
    time_max_s: float = 6.0
    restarts_max: int = 17
    depth_max: int = 7
    aliases_max: int = 16
    name_servers_max: int = 13
    addresses_per_name_server_max: int = 12
    address_lookups_per_cut_max: int = 4
    """Name servers of one zone whose lookups find nothing. Twice as many are looked up in all."""
    referrals_max: int = 30
    checks_max: int = 64
    checks_per_rrset_max: int = 16
    failures_per_rrset_max: int = 3
    signatures_per_rrset_max: int = 3
    ds_max: int = 16
    keys_of_one_tag_max: int = 2
    nsec3_iterations_max: int = 50
    nsec3_per_answer_max: int = 8
    nsec3_hashes_max: int = 4000
    """Enough for two proofs about a reverse name of IPv6 with `nsec3_iterations_max`."""
    queries_per_alias: int = 6
    """Each restart raises `queries_max` and `referrals_max` by this number."""
    inception_skew_s: int = 3600
    """How long before its inception a signature is accepted, because clocks differ."""
    expiration_skew_s: int = 300
    """The same after its expiration. This is shorter, because it extends the time for replays."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CacheSettings(Cache):
    """The cache settings of one worker: the `recursion.cache` section, plus values that are not
    configurable."""

    bare_negative_ttl_s: int = 0
    """How long to cache a negative answer without an SOA (RFC 2308 section 5: not at all)."""
    stale_ttl_s: int = 30
    stale_client_timeout_s: float = 1.8


class ResolverSettings(msgspec.Struct, frozen=True):
    """All settings of the resolver.

    - *upstreams*: the resolvers used in modes other than RECURSIVE. In PARALLEL mode, *in_parallel*
      of them are queried at once, until one replies with one of *success_rcodes*.
    - *reserve_upstreams*: the resolvers that replace *upstreams* while all of those fail.
    - *hints*: the names and addresses of the root servers.
    - *local_name_servers*: networks of this host that delegations are allowed to point to.
    - *trust_anchors*: DS or DNSKEY records as (owner, type, rdata). If empty, the built-in root
      anchors are used.
    - *accepts_sha1*: validate SHA-1 signatures instead of treating the zones as insecure (RFC
      9905).
    - *minimised_types*: the query types for minimised names (RFC 9156), tried in order until a
      server responds.
    - *synthesizes*: answer from cached proofs (RFC 8198).
    - *ignores_dates*: accept signatures outside their validity period. The native core does not.
    """

    mode: Mode = Mode.RECURSIVE
    upstreams: tuple[Server, ...] = ()
    upstream_transport: Transport = UDP
    in_parallel: int = 3
    falls_back: bool = False
    success_rcodes: tuple[int, ...] = (NOERROR, NXDOMAIN)
    hints: tuple[tuple[WireName, str], ...] = ()
    routes: tuple[Route, ...] = ()
    server_port: int = 53
    local_name_servers: tuple[str, ...] = ()
    does_ipv4: bool = True
    does_ipv6: bool = True
    minimises_qname: bool = True
    minimised_types: tuple[int, ...] = (A,)
    mixes_case: bool = True
    has_cookies: bool = True
    validates: bool = True
    accepts_sha1: bool = False
    synthesizes: bool = True
    trust_anchors: tuple[tuple[WireName, int, bytes], ...] = ()
    negative_anchors: tuple[WireName, ...] = ()
    limits: Limits = Limits()
    cache: CacheSettings = CacheSettings()
    reserve_upstreams: tuple[Server, ...] = ()
    ignores_dates: bool = False
