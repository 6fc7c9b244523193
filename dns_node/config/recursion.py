"""`recursion`: how names outside the cluster's zones are resolved."""

import ipaddress
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from dns_node.config.recursion_policy import PolicySection, policy_shape
from dns_node.config.route_names import (
    SHORT_NAMES,
    SHORT_NAMES_KEY,
    is_set_name,
    set_key,
)
from dns_node.config.section import section_shape
from dns_node.config.server_hints import route_hint
from dns_node.config.shared_cache_section import SharedCacheSection
from dns_node.config.spellings import reverse_zones
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    boolean,
    choice,
    list_of,
    network,
    optional,
    plain_name,
    setting,
    shown_json,
    whole,
)
from dns_node.config.upstream import (
    Anchor,
    Hint,
    Upstream,
    anchors_file,
    bootstrap_server,
    domain_name,
    hints_file,
    upstream,
)
from dns_node.wire.codes import NOERROR, NXDOMAIN
from dns_node.wire.names import name_text
from dns_node.wire.transport import TLS, UDP, Transport

TTL_S_MAX = 604_800
"""One week: caches limit every TTL to this (RFC 8767 section 4)."""


def _suffix() -> Shape:
    """Return the parser for a domain name, or for a network that stands for its reverse zones."""
    name = plain_name(domain_name())

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and "/" in value and "%" not in value:
            with suppress(ValueError):
                return str(ipaddress.ip_network(value, strict=False))
        return name.read(value, path, reading)

    return Shape('a domain name, or a network like "192.168.1.0/24"', read)


def _route_suffix() -> Shape:
    inner = _suffix()

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if not (isinstance(value, str) and is_set_name(value.lower())):
            return inner.read(value, path, reading)
        return name_text(set_key(value.lower()))

    return Shape(inner.expected, read)


def _names_of(suffix: str) -> list[str]:
    """Return the domain names for *suffix*: the name itself, or the reverse zones of a network."""
    if suffix.endswith("."):
        return [suffix]
    return [f"{zone}." for zone in reverse_zones(ipaddress.ip_network(suffix))]


def _suffix_list() -> Shape:
    inner = list_of(_suffix())

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        if found is UNREADABLE:
            return found
        return tuple(name for suffix in found for name in _names_of(suffix))

    return replace(inner, read=read)


def _success_rcode() -> Shape:
    inner = whole(0, 23)

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        found = inner.read(value, path, reading)
        if found not in (UNREADABLE, NOERROR, NXDOMAIN):
            hint = "Write 0 (NOERROR), 3 (NXDOMAIN) or both."
            reading.warn(path, f"the rcode {found} never counts as a good answer.", hint)
        return found

    return Shape(inner.expected, read)


@dataclass(frozen=True, slots=True)
class RouteSection:
    """One of `recursion.routes`."""

    suffix: str = setting(_route_suffix())
    """The route applies to this name and all names below it, or to the reverse names of this
    network. `@NAME` stands for the domains of a set, and `@short-names` for names without a dot."""
    servers: tuple[Upstream, ...] = setting(list_of(upstream()), [])
    """The servers to ask. Only the kind `recursive` has none."""
    kind: str = setting(choice("forward", "stub", "recursive"), "forward")
    """`forward`: the servers are resolvers; `stub`: they are authoritative, and their delegations
    are followed; `recursive`: the node starts at the root servers."""
    tls: bool = setting(boolean(), False)
    """Use TLS (RFC 7858) for servers that are not URLs, by default on port 853."""
    validation: bool = setting(boolean(), True)
    """Whether answers are validated (DNSSEC)."""
    aliases: bool = setting(boolean(), False)
    """Whether ALIAS records in public zones may publish the addresses that these servers give.
    Everybody who can edit a public zone can then look up any name of the route."""

    @property
    def transport(self) -> Transport:
        """The transport that is tried first for queries to the route's servers."""
        return TLS if self.tls else UDP


def route_list() -> Shape:
    """Return the parser for a list of routes. A route for a network is read as one route for each
    reverse zone."""
    section = section_shape(RouteSection)

    def read_route(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str):
            what = f"expected an object, found {shown_json(value)}."
            return reading.refuse(path, what, route_hint(value))
        route = section.read(value, path, reading)
        return route if route is UNREADABLE else _check_kind(route, path, reading)

    inner = list_of(Shape(section.expected, read_route))

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        routes = inner.read(value, path, reading)
        return routes if routes is UNREADABLE else _by_reverse_zone(routes, path, reading)

    return replace(inner, read=read)


def _check_kind(route: RouteSection, path: str, reading: ParseContext) -> Any:
    """Return *route*, or UNREADABLE if its other keys don't fit its kind."""
    if route.kind != "forward" and route.suffix == name_text(SHORT_NAMES_KEY):
        return reading.refuse(f"{path}.kind", f"{SHORT_NAMES} can only be forwarded.")
    if route.kind == "recursive":
        if route.servers or route.tls:
            return reading.refuse(
                path, "a route of the kind recursive has neither servers nor TLS."
            )
    elif not route.servers:
        hint = "List at least one server, or choose the kind recursive."
        return reading.refuse(f"{path}.servers", "is missing.", hint)
    return route


def _by_reverse_zone(
    routes: tuple[RouteSection, ...], path: str, reading: ParseContext
) -> tuple[RouteSection, ...]:
    """Expand *routes* to one route per domain name, replacing networks with their reverse zones. If
    two networks share a reverse zone, the route of the smaller network wins."""
    chosen: dict[str, tuple[int, RouteSection]] = {}
    seen: set[tuple[str, ...]] = set()
    for number, route in enumerate(routes):
        names = tuple(_names_of(route.suffix))
        if names in seen:
            what = f"{shown_json(route.suffix)} has several routes, and only the last one is used."
            reading.warn(f"{path}.{number}", what, "List all of its servers in one route.")
        seen.add(names)
        for name in names:
            if name not in chosen or len(names) <= chosen[name][0]:
                chosen[name] = (
                    len(names),
                    route if name == route.suffix else replace(route, suffix=name),
                )
    return tuple(route for _, route in chosen.values())


@dataclass(frozen=True, slots=True)
class QuestionLimitsSection:
    """`recursion.limits`: the resources that clients' questions may use."""

    questions: int = setting(whole(1, 60_000), 512)
    """Questions that one worker resolves at once."""
    questions_per_client: int = setting(whole(1, 60_000), 200)
    """Questions from one client that the node resolves at once, over all workers."""
    questions_per_known_client: int = setting(whole(1, 60_000), 2000)
    """Questions resolved at once for a client that has proved its address with TCP or a cookie."""
    questions_per_name: int = setting(whole(1, 60_000), 100)
    """Questions about one name and type that the node resolves at once, over all workers."""
    negative_answers_per_s: int = setting(whole(1, 1_000_000), 5000)
    """Negative answers and failures that one client may cause per second in one zone. Above that,
    it gets only cached answers for the zone. Of these, 100 or 2 %, whichever is more, may be
    failures."""
    discard_ms: int = setting(whole(100, 60_000, "milliseconds"), 1900)
    """A slower answer over UDP is cached but not sent, since the client has retried or asked
    elsewhere by then."""
    queries: int = setting(whole(4, 200), 50)
    """How many queries the resolver may send for one question."""
    queries_per_alias: int | None = setting(optional(whole(0, 20)), None)
    """Additional queries for each alias (CNAME) that a question follows. The default is 6, or 0 if
    you have changed `queries`."""
    received_kib: int = setting(whole(4, 1024, "KiB"), 64)
    """How much data the resolver may receive for one question."""
    time_ms: int = setting(whole(500, 60_000, "milliseconds"), 6000)
    """How long resolving one question may take."""


@dataclass(frozen=True, slots=True)
class Cache:
    """`recursion.cache`: the caches of a node."""

    messages_mib: int = setting(whole(1, 1_048_576, "MiB"), 32)
    """Size of the cache of whole replies, which is divided among the workers. On the Python data
    path, it also holds replies from zones."""
    rrsets_mib: int = setting(whole(1, 1_048_576, "MiB"), 64)
    """Size of the cache of RRsets, which all workers share."""
    ttl_min_s: int = setting(whole(0, 300, "seconds"), 0)
    """Shorter TTLs are raised to this value."""
    ttl_max_s: int = setting(whole(1, TTL_S_MAX, "seconds"), 86_400)
    """Longer TTLs are lowered to this value."""
    negative_ttl_max_s: int = setting(whole(1, 86_400, "seconds"), 3600)
    """The longest time to cache that a name or type does not exist (RFC 2308)."""
    failure_ttl_s: int = setting(whole(1, 300, "seconds"), 5)
    """How long the resolver waits before it retries a failed question (RFC 9520)."""
    stale_max_s: int = setting(whole(0, 259_200, "seconds"), 86_400)
    """How long expired answers may be served while no server can be reached (RFC 8767). 0 turns
    this off."""
    prefetch: bool = setting(boolean(), True)
    """Refresh answers in use before they expire, so that clients don't wait."""
    prefetch_uses: int = setting(whole(1, 1_000_000), 1)
    """A cached answer is refreshed only after this many uses."""
    prefetch_percent: int = setting(whole(1, 90, "percent"), 10)
    """An answer is refreshed if it is used with at most this share of its TTL left."""
    persistent: bool = setting(boolean(), True)
    """Save the cache in the data directory when the node stops, for the next start."""


@dataclass(frozen=True, slots=True)
class RecursionSection:
    """`recursion`: how names are resolved for the clients in `access.recursion`."""

    mode: str = setting(choice("recursive", "forwarding", "parallel"), "recursive")
    """`recursive` starts at the root servers, `forwarding` asks the best upstream, and `parallel`
    asks several and takes the first good answer."""
    upstreams: tuple[Upstream, ...] = setting(list_of(upstream()), [])
    """The resolvers for the modes `forwarding` and `parallel`: IP addresses, or URLs with `https`,
    `tls`, `quic`, `tcp` or `udp`. Setting them turns forwarding on."""
    reserve_upstreams: tuple[Upstream, ...] = setting(list_of(upstream()), [])
    """Resolvers that are asked only while all upstreams fail. Routes, and views with their own
    upstreams, don't use them."""
    bootstrap: tuple[Upstream, ...] = setting(list_of(bootstrap_server()), [])
    """These resolvers look up the host names in upstreams and routes. Without any, the node asks
    the machine's other resolvers, then the root servers."""
    upstream_tls: bool = setting(boolean(), False)
    """Use TLS (RFC 7858) for upstreams that are not URLs, by default on port 853. Those with a name
    after `#`, or with port 853, always use it."""
    parallel_upstreams: int = setting(whole(1, 16), 3)
    """How many upstreams the mode `parallel` asks at once."""
    fallback: bool = setting(boolean(), False)
    """Resolve from the root when no upstream answers within 1.5 seconds. These queries are not
    encrypted, and bypass an upstream's filter."""
    success_rcodes: tuple[int, ...] = setting(list_of(_success_rcode(), least=1), [0, 3])
    """The rcodes that count as a good answer in the mode `parallel`: 0 (NOERROR), 3 (NXDOMAIN) or
    both."""
    routes: tuple[RouteSection, ...] = setting(route_list(), [])
    """Send the queries for certain domains to other servers."""
    published_names: tuple[str, ...] = setting(list_of(domain_name()), [])
    """Single names whose addresses ALIAS records in public zones may publish, although their route
    does not have `aliases`."""
    root_hints: tuple[Hint, ...] | None = setting(optional(hints_file()), None)
    """The root servers to start with. The default is the public root servers."""
    local_name_servers: tuple[str, ...] = setting(list_of(network()), [])
    """Addresses of this machine, such as 127.53.0.0/24, that delegations may lead to. Otherwise the
    resolver skips name servers at loopback and link-local addresses, and at the node's own
    addresses. Servers in `upstreams`, `routes` and `root_hints` need no entry here."""
    ipv4: bool = setting(boolean(), True)
    """Query other servers over IPv4."""
    ipv6: bool = setting(boolean(), True)
    """Query other servers over IPv6."""
    qname_minimisation: bool = setting(boolean(), True)
    """Tell each server only as much of a name as it needs (RFC 9156)."""
    mixed_case: bool = setting(boolean(), True)
    """Send names in random upper and lower case, which the reply must repeat. This makes forgery
    harder."""
    cookies: bool = setting(boolean(), True)
    """Send DNS cookies (RFC 7873), which make forged replies harder."""
    validation: bool = setting(boolean(), True)
    """Check DNSSEC signatures, and reject forged answers."""
    aggressive_nsec: bool = setting(boolean(), True)
    """Use validated NSEC and NSEC3 records in the cache to answer other questions that they cover
    (RFC 8198)."""
    trust_anchors: tuple[Anchor, ...] | None = setting(optional(anchors_file()), None)
    """The trust anchors for validation. The default is the anchors of the DNS root zone."""
    negative_trust_anchors: tuple[str, ...] = setting(_suffix_list(), [])
    """Answers for these names and all names below them, or for the reverse names of these networks,
    are not validated (RFC 7646)."""
    time_servers: tuple[str, ...] = setting(
        list_of(plain_name(domain_name())), ["pool.ntp.org", "ntp.ubuntu.com"]
    )
    """Time servers whose names are resolved even if the dates of signatures or certificates seem
    wrong, so that the machine can set its clock. An entry includes all names below it. The servers
    in the machine's NTP configuration need no entry."""
    limits: QuestionLimitsSection = setting(section_shape(QuestionLimitsSection), {})
    """How much the questions of clients may cost."""
    cache: Cache = setting(section_shape(Cache), {})
    """The caches of the node."""
    shared_cache: SharedCacheSection = setting(section_shape(SharedCacheSection), {})
    """A cache that workers of all nodes share."""
    policy: PolicySection = setting(policy_shape(), {})
    """Names and addresses whose answers are changed."""

    @property
    def upstream_transport(self) -> Transport:
        """The transport that is tried first for queries to the upstreams."""
        return TLS if self.upstream_tls else UDP
