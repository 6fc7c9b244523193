"""Reads the ``config.json`` of scloud-dns: zones, rights, addresses and resolver settings."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

from msgspec import structs

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import to_copy
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    Grant,
    OtherConfiguration,
    OtherServer,
    read_apex,
    read_network,
    read_server,
    zone_problem,
)
from dns_node.integrations.importing.model.differences import Difference, Gap
from dns_node.integrations.importing.model.keyed_values import Rows, convert_settings, place, put
from dns_node.integrations.importing.setting_gaps import addresses_of
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import name_text

_LOG: Final = "the log goes to standard error."

_ROWS: Final[Rows] = {
    "server.name": "", "server.version": "", "server.environment": "", "server.bind_port": "",
    "server.graceful_shutdown_timeout_secs": "", "server.enable_edns": "", "server.enable_tcp": "",
    "server.enable_dnssec": "", "server.max_udp_payload": "",
    "server.default_ttl": ("default_ttl_s", int),
    "server.max_concurrent_requests": ("recursion.limits.questions", int),
    "workers": "",  # one per processor core
    "logging.level": ("logging.level", lambda value: "warning" if value == "warn" else value),
    "logging.format": ("logging.format", str),
    "logging.file": _LOG, "logging.rotate": "", "logging.max_size_mb": "",
    "logging.live_print": "", "logging.dyn_ui": "",
    "metrics.enabled": "", "metrics.enable_health_endpoint": "",
    "metrics.prometheus_bind": ("metrics_loc", place),
    "metrics.health_bind": "metrics_loc answers health checks too.",
    "admin.enabled": "", "admin.enable_tls": "",
    "admin.bind": ("http_loc", place),
    "admin.auth_token":
        "make a token here: " + to_copy("dns-node ctl ACCOUNT add admin administrator"),
    "root_hints.file": ("recursion.root_hints", str),
    "cache._comments": "", "cache.enabled": "", "cache.eviction_policy": "",
    "cache.max_entries": "recursion.cache.rrsets_mib limits the cache by its size.",
    "cache.max_ttl_seconds": ("recursion.cache.ttl_max_s", int),
    "cache.negative_ttl_seconds": ("recursion.cache.negative_ttl_max_s", int),
    "recursion.enabled": "", "recursion.allowed_acl": "", "recursion.retry_interval_ms": "",
    "recursion.max_recursive_queries": ("recursion.limits.queries", int),
    "recursion.recursion_timeout_ms": ("recursion.limits.time_ms", int),
    "ratelimit": "rate_limit does the same, and is on by default.",
    "axfr": "", "tuning": "", "limits": "", "amplification_mitigation": "",
    "dnssec.enabled": "", "dnssec.default_algo": "", "dnssec.kasp_file": "",
    "dnssec.auto_sign": "to sign a zone: " + to_copy("dns-node ctl DNSSEC ZONE on"),
    "policy.deny_domains": "",
    "monitoring.enable_query_logging": "", "monitoring.log_query_qps": "",
    "monitoring.query_log_path": "logging.query_log does the same.",
}  # fmt: skip
_LISTS: Final = ("acl", "listener", "doh", "forwarder", "zone", "tsig_key", "view", "dynupdate")


def read_scloud_dns(document: Mapping[str, Any], where: str) -> OtherConfiguration:
    """Convert the parsed scloud-dns configuration *document*, which was read from the file *where*.
    Raises InputError."""
    plain = {name: part for name, part in document.items() if name not in _LISTS}
    settings, left = convert_settings(plain, _ROWS, where)
    try:
        return _Reader(document, where, settings, left).read()
    except (AttributeError, KeyError, TypeError) as error:
        what = f"this is not a valid configuration of scloud-dns: {error!r}."
        raise InputError([Problem(where, what)]) from None


@dataclass(slots=True)
class _Reader:
    document: Mapping[str, Any]
    where: str
    settings: dict[str, Any]
    left: list[Problem]
    acls: dict[str, tuple[str, ...]] = field(default_factory=dict)

    def read(self) -> OtherConfiguration:
        """Convert the whole scloud-dns configuration."""
        self.acls = {one["name"]: _networks(one["networks"]) for one in self._rows("acl")}
        self._read_listeners()
        self._read_resolver()
        zones = tuple(self._zones())
        for view in self._rows("view"):
            what = f"view {view['name']}: set it up yourself, see docs/guides/views.md."
            self.left.append(Difference(self.where, what, gap=Gap.ADMITS_MORE))
        if (self.document.get("policy") or {}).get("deny_domains"):
            what = "policy.deny_domains: add them to a block list: see docs/guides/blocking.md."
            self.left.append(Difference(self.where, what, gap=Gap.BLOCKS_LESS))
        keys = tuple(
            TsigKeyText(one["name"], one.get("algorithm", "hmac-sha256"), one["secret"])
            for one in self._rows("tsig_key")
        )
        return OtherConfiguration(zones, keys, self.settings, tuple(self.left))

    def _rows(self, name: str) -> Iterable[Mapping[str, Any]]:
        return self.document.get(name) or ()

    def _clients(self, acl: str | None) -> tuple[str, ...]:
        """Return the networks of the ACL named *acl*. If no ACL has that name, *acl* is itself read
        as a network."""
        if not acl:
            return ()
        return self.acls[acl] if acl in self.acls else _networks([acl])

    def _read_listeners(self) -> None:
        found: dict[str, list[str]] = {}
        port = self.document.get("server", {}).get("bind_port", 53)
        for one in self._rows("listener"):
            if one.get("acl") and not addresses_of(self._clients(one["acl"])).is_public:
                what = "the acl of a listener is not imported."
                self.left.append(
                    Difference(self.where, what, "See access.query.", gap=Gap.ADMITS_MORE)
                )
            key = "tls_loc" if one.get("enable_tls") else "query_loc"
            host = one["address"]
            address = f"[{host}]" if ":" in host else host
            found.setdefault(key, []).append(f"{address}:{one.get('port', port)}")
            if one.get("tls_cert_path"):
                put(self.settings, "encrypted_dns.certificate", one["tls_cert_path"])
                put(self.settings, "encrypted_dns.key", one["tls_key_path"])
        doh = self.document.get("doh") or {}
        if doh.get("enabled"):
            found["https_loc"] = [place(doh["bind"])]
        for key, places in found.items():
            # A wildcard includes the other addresses.
            wide = {each.rpartition(":")[2] for each in places if each.startswith("0.0.0.0:")}
            self.settings[key] = [
                each
                for each in dict.fromkeys(places)
                if each.startswith(("0.0.0.0:", "[")) or each.rpartition(":")[2] not in wide
            ]

    def _read_resolver(self) -> None:
        recursion = self.document.get("recursion") or {}
        clients = self._clients(recursion.get("allowed_acl"))
        if recursion and not recursion.get("enabled", True):
            put(self.settings, "access.recursion", [])
        elif clients:
            put(self.settings, "access.recursion", list(clients))
        if upstreams := [each for one in self._rows("forwarder") for each in one["addresses"]]:
            put(self.settings, "recursion.mode", "forwarding")
            put(self.settings, "recursion.upstreams", upstreams)

    # ---- zones

    def _zones(self) -> Iterator[ConfiguredZone]:
        routes = []
        updates = {str(one["zone"]).rstrip("."): one for one in self._rows("dynupdate")}
        for zone in self._rows("zone"):
            apex = read_apex(zone["name"], self.where)
            name, kind = name_text(apex), zone.get("type", "master")
            if kind in ("forward", "stub"):
                servers = zone.get("forwarders") or zone.get("masters") or []
                routes.append({"suffix": name, "servers": servers, "kind": kind})
                continue
            found = ConfiguredZone(
                apex, self.where,
                grants=tuple(self._grants(zone, updates.get(name.rstrip(".")))),
                notified=tuple(self._notified(zone)),
            )  # fmt: skip
            yield self._with_contents(found, zone, name, kind)
        if routes:
            put(self.settings, "recursion.routes", routes)

    def _with_contents(
        self, found: ConfiguredZone, zone: Mapping[str, Any], name: str, kind: str
    ) -> ConfiguredZone:
        if kind in ("slave", "secondary"):
            return replace(found, primaries=tuple(_servers(zone.get("masters", ()))))
        if "records" in zone:
            lines = "\n".join(map(_record, zone["records"]))
            text = f"$ORIGIN {name}\n{lines}\n"
            return replace(found, file=f"{self.where}: zone {name}", text=text)
        if not zone.get("file"):
            self.left.append(zone_problem(self.where, found.apex, "it has no zone file."))
        if zone.get("allow_query_acl"):
            what = "only some clients get answers there; here, all clients in access.query do."
            hint = "If others must not see it, list it in the zones of a view first."
            problem = zone_problem(self.where, found.apex, what, hint, gap=Gap.ADMITS_MORE)
            self.left.append(structs.replace(problem, is_exposing=True))
        return replace(found, file=zone.get("file", ""))

    def _grants(self, zone: Mapping[str, Any], update: Mapping[str, Any] | None) -> Iterator[Grant]:
        if networks := self._clients(zone.get("allow_transfer_acl")):
            yield Grant("transfer", networks, zone.get("axfr_tsig_key", ""))
        if networks := self._clients(zone.get("allow_update_acl")):
            yield Grant("update", networks)
        if update and update.get("allow", True):
            yield Grant("update", self._clients(update.get("acl")), update.get("tsig_key", ""))

    def _notified(self, zone: Mapping[str, Any]) -> Iterator[OtherServer]:
        for network in self._clients(zone.get("notify_acl")) if zone.get("notify") else ():
            if server := read_server(network):
                yield server


def _record(record: Mapping[str, Any]) -> str:
    parts = (
        record["name"], record.get("ttl", 3600), record.get("class", "IN"), record["type"],
        record.get("priority", ""), record["rdata"],
    )  # fmt: skip
    return " ".join(map(str, parts))


def _networks(texts: Iterable[str]) -> tuple[str, ...]:
    return tuple(found for text in texts if (found := read_network(text)))


def _servers(texts: Iterable[str]) -> Iterator[OtherServer]:
    for text in texts:
        has_port = text.count(":") == 1 or "]:" in text
        host, _, port = text.rpartition(":") if has_port else (text, "", "")
        if server := read_server(host.strip("[]"), port):
            yield server
