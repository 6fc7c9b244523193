"""Reads the ``config.yaml`` of the nameserver dns-go, and converts its address, resolver, cache and
log settings."""

from collections.abc import Mapping
from typing import Any, Final

from dns_node.integrations.importing.model.configuration import OtherConfiguration
from dns_node.integrations.importing.model.keyed_values import (
    Rows,
    convert_settings,
    place,
    seconds,
)

_SHARDS: Final = "the caches have no locks, so they need no shards."
_LOGIN: Final = "the first start prints a link for logging in; make accounts with ctl ACCOUNT."
_SHARED: Final = "recursion.shared_cache does the same."

_ROWS: Final[Rows] = {
    "mode": "nodes are equal: there are no control planes and workers.",
    "server.listen_address": ("query_loc", lambda value: [place(value)]),
    "server.num_workers": ("workers", int),
    "server.enable_tcp": "",  # always
    "server.pprof_address": "GET /v1/debug/profile takes its place.",
    "server.graceful_shutdown_timeout": "",
    "server.stats_report_interval": "",
    "cache.message_cache.max_size_mb": ("recursion.cache.messages_mib", int),
    "cache.message_cache.num_shards": _SHARDS,
    "cache.rrset_cache.max_size_mb": ("recursion.cache.rrsets_mib", int),
    "cache.rrset_cache.num_shards": _SHARDS,
    "cache.prefetch.enabled": ("recursion.cache.prefetch", bool),
    "cache.prefetch.threshold_hits": ("recursion.cache.prefetch_uses", int),
    "cache.prefetch.threshold_ttl_percent": (
        "recursion.cache.prefetch_percent",
        lambda value: round(value * 100 if value < 1 else value),
    ),
    "cache.min_ttl": ("recursion.cache.ttl_min_s", seconds),
    "cache.max_ttl": ("recursion.cache.ttl_max_s", seconds),
    "cache.negative_ttl": ("recursion.cache.negative_ttl_max_s", seconds),
    "cache.mode": _SHARED, "cache.shared_cache": _SHARED, "cache.invalidation": _SHARED,
    "resolver.mode": ("recursion.mode", str),
    "resolver.upstreams": ("recursion.upstreams", list),
    "resolver.root_hints_file": ("recursion.root_hints", str),
    "resolver.max_recursion_depth": "recursion.limits.queries takes its place.",
    "resolver.query_timeout": ("recursion.limits.time_ms", lambda value: seconds(value) * 1000),
    "resolver.enable_coalescing": "",  # always
    "resolver.parallel.num_parallel": ("recursion.parallel_upstreams", int),
    "resolver.parallel.fallback_to_recursive": ("recursion.fallback", bool),
    "resolver.parallel.success_rcodes": ("recursion.success_rcodes", list),
    "logging.level": ("logging.level", lambda value: "warning" if value == "warn" else value),
    "logging.format": ("logging.format", str),
    "logging.enable_query_log": (
        "logging.query_log", lambda value: "queries.log" if value else None,
    ),
    "api.enabled": "",
    "api.listen_address": ("http_loc", lambda value: place(value).replace("0.0.0.0", "127.0.0.1")),
    "api.cors_origins": "the page comes from the node itself.",
    "api.auth": _LOGIN,
    "control_plane": "every node takes changes.", "control": "every node takes changes.",
    "worker": "a node joins with a token: see ctl HELP MEMBER.",
    "high_availability": "the nodes elect their leader themselves.",
}  # fmt: skip


def read_dns_go(document: Mapping[str, Any], where: str) -> OtherConfiguration:
    """Convert the parsed dns-go configuration *document*, which was read from the file *where*."""
    settings, left = convert_settings(document, _ROWS, where)
    recursion = settings.get("recursion", {})
    if recursion.get("upstreams"):
        recursion.setdefault("mode", "forwarding")
    return OtherConfiguration(settings=settings, left=tuple(left))
