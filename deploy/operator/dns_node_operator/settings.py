"""From the fields of a DNSConfig to the settings of a cluster.  Pure."""

from collections.abc import Iterator, Mapping
from typing import Any

SETTINGS = {
    "server.numWorkers": "workers",
    "cache.messageCache.maxSizeMB": "recursion.cache.messages_mib",
    "cache.rrsetCache.maxSizeMB": "recursion.cache.rrsets_mib",
    "cache.prefetch.enabled": "recursion.cache.prefetch",
    "cache.prefetch.thresholdHits": "recursion.cache.prefetch_uses",
    "cache.prefetch.thresholdTTLPercent": "recursion.cache.prefetch_percent",
    "cache.minTTLSeconds": "recursion.cache.ttl_min_s",
    "cache.maxTTLSeconds": "recursion.cache.ttl_max_s",
    "cache.negativeTTLSeconds": "recursion.cache.negative_ttl_max_s",
    "resolver.mode": "recursion.mode",
    "resolver.upstreams": "recursion.upstreams",
    "resolver.parallel.numParallel": "recursion.parallel_upstreams",
    "resolver.parallel.fallbackToRecursive": "recursion.fallback",
    "resolver.parallel.successRcodes": "recursion.success_rcodes",
}
"""The setting for each field of the spec."""

REPLACED = {
    "server.enableTCP": "DNS over TCP is always on",
    "server.pprofAddress": "GET /v1/debug/profile takes its place",
    "server.gracefulShutdownTimeoutSeconds": "terminationGracePeriodSeconds takes its place",
    "server.statsReportIntervalSeconds": "the metrics take its place",
    "cache.messageCache.numShards": "the caches have no locks",
    "cache.rrsetCache.numShards": "the caches have no locks",
    "resolver.rootHintsFile": "recursion.root_hints in the configuration file takes its place",
    "resolver.maxRecursionDepth": "recursion.limits.queries takes its place",
    "resolver.queryTimeoutSeconds": "recursion.limits.time_ms takes its place",
    "resolver.enableCoalescing": "equal questions always share one resolution",
    "logging": "DNS_NODE_LOGGING_LEVEL in the pods takes its place",
    "api": "the HTTP interface is always on, and has accounts of its own",
    "controlPlane": "every voter takes changes",
    "worker": "workers join with a token",
}
"""Fields without a setting, and what there is instead."""


UNKNOWN = {"settings": {}, "differences": [], "workersReady": 0, "workersTotal": 0}
"""The state of a cluster that has not got the settings of a DNSConfig yet."""


def read_settings(spec: Mapping[str, Any]) -> dict[str, Any]:
    """Return {setting: value} of a DNSConfig."""
    found = {}
    for path, setting in SETTINGS.items():
        value = _find(spec, path)
        if value is not None:
            found[setting] = value
    if found.get("recursion.upstreams") and "recursion.mode" not in found:
        found["recursion.mode"] = "forwarding"
    return found


def find_replaced(spec: Mapping[str, Any]) -> Iterator[str]:
    """Yield a sentence for each field of a DNSConfig that has no setting."""
    for path, instead in REPLACED.items():
        if _find(spec, path) is not None:
            yield f"spec.{path}: {instead}"


def find_unknown(section: Mapping[str, Any], prefix: str = "") -> Iterator[str]:
    """Yield a sentence for each unknown field of a DNSConfig; its schema accepts all fields."""
    known = {*SETTINGS, *REPLACED, "cluster", "server.listenAddress"}
    for key, value in section.items():
        path = prefix + key
        if path in known:
            continue
        if isinstance(value, Mapping):
            yield from find_unknown(value, f"{path}.")
        else:
            yield f"spec.{path}: this field is unknown and has no effect"


def read_port(spec: Mapping[str, Any]) -> int | None:
    """Return the port in ``server.listenAddress``, None when there is none."""
    address = _find(spec, "server.listenAddress")
    port = str(address or "").rpartition(":")[2]
    return int(port) if port.isascii() and port.isdigit() and 0 < int(port) < 65_536 else None


def find_differences(
    wanted: Mapping[str, Any], there: Mapping[str, Any], fixed: Mapping[str, bool]
) -> list[str]:
    """Return a sentence for each setting that doesn't have the value *wanted*.  *fixed* names those
    for which the pods have a value of their own, whatever the cluster says."""
    found = []
    for name, value in sorted(wanted.items()):
        if fixed.get(name):
            found.append(f"{name} is not set: the pods' own configuration decides it")
        elif there.get(name) != value:
            found.append(f"{name} is {there.get(name)!r} and not {value!r}")
    return found


def _find(spec: Mapping[str, Any], path: str) -> Any:
    value: Any = spec
    for key in path.split("."):
        value = value.get(key) if isinstance(value, Mapping) else None
    return value
