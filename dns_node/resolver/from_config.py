"""Converts the configuration section `recursion` into resolver settings."""

from dataclasses import fields, replace
from functools import lru_cache
from typing import Any, Final

import dns.name

from dns_node.config.recursion import Cache, QuestionLimitsSection, RecursionSection, RouteSection
from dns_node.config.route_names import SHORT_NAMES_KEY, is_set_key
from dns_node.config.section import read_section
from dns_node.config.typed_values import ParseContext
from dns_node.config.upstream import DNS_PORT as DNS_PORT
from dns_node.config.upstream import SCHEMES, Upstream
from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets
from dns_node.dns.dnssec.records import parse_ds
from dns_node.resolver.policy.special_names import PRIVATE_USE_DOMAINS
from dns_node.resolver.question import Server, UrlServer
from dns_node.resolver.settings import CacheSettings, Limits, Mode, ResolverSettings, Route
from dns_node.resolver.upstreams.root_hints import ROOT_HINTS
from dns_node.resolver.validator.anchors import ROOT_ANCHORS, Anchors
from dns_node.wire.names import ROOT, ancestors, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.transport import Transport

_CACHE_KEYS: Final = {field.name for field in fields(Cache)} - {
    "prefetch_uses", "prefetch_percent", "persistent",
}  # fmt: skip
"""The settings that affect cache contents; changing one of them empties the caches."""


def read(value: dict[str, Any]) -> RecursionSection:
    """Parse the `recursion` section *value*, which must already have been validated."""
    section: RecursionSection = read_section(
        RecursionSection, value, "recursion", ParseContext("/")
    )
    assert isinstance(section, RecursionSection)
    return section


def trust_anchors(section: RecursionSection) -> tuple[tuple[WireName, int, bytes], ...]:
    """Return the configured trust anchors as (owner, type, rdata)."""
    return tuple(
        (wire_name(anchor.owner), anchor.rrtype, bytes.fromhex(anchor.rdata))
        for anchor in section.trust_anchors or ()
    )


def resolver_settings(section: RecursionSection, sets: DomainSets = NO_SETS) -> ResolverSettings:
    """Return the settings of a worker's resolver."""
    limits, cache = section.limits, section.cache
    hints = section.root_hints
    routes = tuple(_route(each, sets) for each in section.routes)
    anchors = Anchors(trust_anchors(section) or ROOT_ANCHORS)
    unvalidated = (
        each.suffix for each in routes if each.skips_validation or _is_private(each, anchors)
    )
    return ResolverSettings(
        mode=Mode(section.mode),
        upstreams=_servers(section.upstreams, section.upstream_transport),
        reserve_upstreams=_servers(section.reserve_upstreams, section.upstream_transport),
        upstream_transport=section.upstream_transport,
        in_parallel=section.parallel_upstreams,
        falls_back=section.fallback,
        success_rcodes=section.success_rcodes,
        hints=ROOT_HINTS
        if hints is None
        else tuple((wire_name(hint.name), hint.address) for hint in hints),
        routes=routes,
        local_name_servers=section.local_name_servers,
        does_ipv4=section.ipv4,
        does_ipv6=section.ipv6,
        minimises_qname=section.qname_minimisation,
        mixes_case=section.mixed_case,
        has_cookies=section.cookies,
        validates=section.validation,
        synthesizes=section.aggressive_nsec,
        trust_anchors=trust_anchors(section),
        negative_anchors=(*map(wire_name, section.negative_trust_anchors), *unvalidated),
        limits=Limits(
            queries_max=limits.queries,
            queries_per_alias=_queries_per_alias(limits),
            octets_max=limits.received_kib << 10,
            time_max_s=limits.time_ms / 1000,
        ),
        cache=CacheSettings(
            **{name: getattr(cache, name) for name in _CACHE_KEYS},
        ),
    )


def _is_private(route: Route, anchors: Anchors) -> bool:
    """Return whether *route* is known to be private without a proof from the Internet, which may be
    down. That is not known under a private root, or under another trust anchor."""
    if route.suffix == SHORT_NAMES_KEY:
        return True
    return (
        bool(route.servers)
        and not PRIVATE_USE_DOMAINS.isdisjoint(ancestors(route.suffix))
        and anchors.closest(route.suffix) == ROOT
        and any(parse_ds(rdata) in anchors.ds_records(ROOT) for _, _, rdata in ROOT_ANCHORS)
    )


def _route(route: RouteSection, sets: DomainSets) -> Route:
    key = parse_name(route.suffix)
    return Route(
        key,
        _servers(route.servers, route.transport),
        route.kind == "stub",
        route.transport,
        skips_validation=not route.validation,
        sets_version=sets.version if is_set_key(key) else b"",
    )


def _queries_per_alias(limits: QuestionLimitsSection) -> int:
    if limits.queries_per_alias is not None:
        return limits.queries_per_alias
    # A limit that an operator has chosen holds for the whole question.
    default = Limits()
    return default.queries_per_alias if limits.queries == default.queries_max else 0


def bootstrap_settings(section: RecursionSection) -> ResolverSettings:
    """Return the settings for resolving the host names of servers, which use no server that has a
    host name itself. Without `recursion.bootstrap`, they have no upstreams, and fall back to the
    root servers.

    Answers are not validated: a certificate proves more, and validation would fail wherever the
    bootstrap servers strip signatures.
    """
    routes = [
        replace(route, servers=servers)
        for route in (() if section.bootstrap else section.routes)
        if (servers := tuple(one for one in route.servers if not one.is_named))
    ]
    return resolver_settings(
        replace(
            section,
            mode="forwarding",
            upstreams=section.bootstrap,
            reserve_upstreams=(),
            upstream_tls=False,
            fallback=not section.bootstrap,
            routes=tuple(routes),
            validation=False,
        )
    )


def wire_name(text: str) -> WireName:
    """Return the wire form of a name of the configuration."""
    octets: WireName = dns.name.from_text(text).canonicalize().to_wire() or b""
    return octets


@lru_cache  # Many routes have the same servers.
def _servers(upstreams: tuple[Upstream, ...], transport: Transport) -> tuple[Server, ...]:
    return tuple(_server(one, one.port_for(transport)) for one in upstreams)


def _server(upstream: Upstream, port: int) -> Server:
    host, scheme = upstream.host, upstream.scheme
    if not scheme:
        return Server(host, port, upstream.tls_name)
    tls_name = (upstream.tls_name or host.partition("%")[0]) if SCHEMES[scheme].alpn else ""
    return UrlServer(host, port, tls_name, url=str(upstream), scheme=scheme, path=upstream.path)
