"""The topics and titles under which settings are shown to users.

A new key needs no entry here: it gets the topic of its section, and a title derived from its name.
"""

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class Topic:
    """A group of settings for one user task. *keys* lists its keys and sections, separated by
    spaces."""

    title: str
    keys: str


TOPICS: Final = (
    Topic(
        "Create zones and records",
        "default_ttl_s auto_zones zone_templates reverse_records round_robin",
    ),
    Topic("Choose who gets answers", "access views devices"),
    Topic("Resolve other names", "recursion local_names encrypted_dns"),
    Topic("Block and filter names", "recursion.policy device_rules"),
    Topic("Tune the cache", "recursion.cache"),
    Topic("Work with other servers", "transfers backends directadmin quiet"),
    Topic("Back up and monitor", "backups alarms zone_checks logging"),
    Topic("Let people log in", "openid"),
    Topic("Get a certificate", "acme"),
    Topic("Run the cluster", "workers members identity"),
    Topic("Withstand floods", "rate_limit cookies recursion.limits"),
    Topic("Set limits", "limits kv"),
)

SCREENS: Final = {
    "views": "views",
    "openid.provider": "access",
    "openid.groups": "access",
    "recursion.mode": "resolver",
    "recursion.upstreams": "resolver",
    "recursion.reserve_upstreams": "resolver",
    "recursion.routes": "resolver",
    "local_names": "resolver",
    "device_rules": "blocking",
    "recursion.policy.block_lists": "blocking",
    "recursion.policy.allow_lists": "blocking",
    "recursion.policy.allowed_names": "blocking",
    "recursion.policy.blocked_names": "blocking",
    "recursion.policy.paused_until": "blocking",
    "recursion.policy.blocked_services": "blocking",
    "recursion.policy.disabled_lists": "blocking",
    "recursion.policy.temporary_rules": "blocking",
}
"""The screen of the web interface on which each of these settings is edited."""

TITLES: Final = {
    "default_ttl_s": "TTL of new records",
    "reverse_records": "Zones whose addresses get PTR records",
    "round_robin": "Vary the order of addresses",
    "auto_zones.enabled": "Create missing zones",
    "auto_zones.name_servers": "Name servers of new zones",
    "auto_zones.rname": "Contact of new zones",
    "auto_zones.ttl_s": "TTL of SOA and NS",
    "auto_zones.negative_ttl_s": "TTL of negative answers",
    "auto_zones.refresh_s": "How often secondaries check",
    "auto_zones.retry_s": "How soon secondaries try again",
    "auto_zones.expire_s": "When secondaries give up",
    "access.query": "Clients that get answers",
    "access.recursion": "Clients that may use the resolver",
    "access.proxy": "Trusted proxies",
    "access.client_subnet": "Resolvers that may name their clients",
    "access.routers": "Routers that may name their clients",
    "access.kv": "Clients of the key-value store",
    "recursion.mode": "How names are resolved",
    "recursion.bootstrap": "Resolvers for the names of upstreams",
    "recursion.upstream_tls": "Encrypt queries to upstreams",
    "recursion.parallel_upstreams": "Upstreams asked at once",
    "recursion.fallback": "Fall back to the root servers",
    "recursion.success_rcodes": "Results that count as an answer",
    "recursion.routes": "Routes for certain domains",
    "recursion.local_name_servers": "Name servers on this machine",
    "recursion.ipv4": "Use IPv4",
    "recursion.ipv6": "Use IPv6",
    "recursion.qname_minimisation": "Minimise query names",
    "recursion.mixed_case": "Randomise upper and lower case",
    "recursion.cookies": "Send cookies to servers",
    "recursion.validation": "Validate DNSSEC",
    "recursion.aggressive_nsec": "Answer from cached NSEC records",
    "recursion.negative_trust_anchors": "Domains that are not validated",
    "encrypted_dns.name": "Name for encrypted DNS",
    "recursion.policy.special_names": "Answer special-use names locally",
    "recursion.policy.resolved_special_names": "Special-use names to resolve anyway",
    "recursion.policy.resolve_short_names": "Look up names without a dot on the Internet",
    "recursion.policy.private_networks": "Internal networks",
    "recursion.policy.private_names": "Names that may have internal addresses",
    "recursion.policy.dns64": "DNS64 prefixes",
    "recursion.policy.block_lists_refresh_s": "How often block lists are loaded",
    "recursion.policy.canary_domains": "Turn off Firefox's DoH and Private Relay",
    "recursion.policy.services_url": "Definitions of services",
    "recursion.policy.safe_search_youtube": "Safe search includes YouTube",
    "recursion.policy.filter_aaaa": "Hide IPv6 addresses",
    "recursion.policy.filter_aaaa_names": "Domains whose IPv6 addresses are hidden",
    "recursion.policy.pause_keeps_own_rules": "Devices keep their own rules during the pause",
    "recursion.policy.time_zone": "Time zone of schedules",
    "recursion.policy.rewrite_signed": "Also block signed answers",
    "recursion.cache.messages_mib": "Memory for replies",
    "recursion.cache.rrsets_mib": "Memory for records",
    "recursion.cache.ttl_min_s": "Shortest TTL",
    "recursion.cache.ttl_max_s": "Longest TTL",
    "recursion.cache.negative_ttl_max_s": "Longest TTL of negative answers",
    "recursion.cache.failure_ttl_s": "How long failures are cached",
    "recursion.cache.stale_max_s": "How long expired answers are kept",
    "recursion.cache.prefetch": "Refresh answers before they expire",
    "recursion.cache.prefetch_uses": "Uses before a refresh",
    "recursion.cache.prefetch_percent": "Remaining TTL at a refresh",
    "recursion.cache.persistent": "Keep the cache across restarts",
    "transfers.rules": "Transfers and updates without a key",
    "transfers.update_wait": "When updates are confirmed",
    "transfers.notify": "Secondary servers to notify",
    "transfers.notify_ns": "Notify the servers in NS records",
    "transfers.catalog": "Catalog zone",
    "transfers.secondaries": "Zones copied from other servers",
    "backends.servers": "Backends",
    "backends.check_every": "How often backends are compared",
    "directadmin.servers": "DirectAdmin servers",
    "directadmin.look_every_s": "How often DirectAdmin is checked",
    "directadmin.has_owner_check": "Tell DirectAdmin who owns a domain",
    "quiet": "Send nothing to other servers",
    "backups.every": "Time between backups",
    "backups.keep": "Backups to keep",
    "alarms.ignored_networks": "Networks that are refused on purpose",
    "alarms.webhook": "Webhook for alarms",
    "zone_checks.daily": "Check all zones daily",
    "zone_checks.ignored_zones": "Zones that are not checked daily",
    "zone_checks.allowed_networks": "Internal networks that checks may query",
    "logging.level": "Log level",
    "logging.keep_queries": "Keep a query log",
    "logging.query_log_days": "Days to keep queries",
    "logging.query_log_mib": "Disk space for queries",
    "logging.only_blocked": "Log only blocked queries",
    "logging.without_clients": "Don't record who asked",
    "logging.ignored_clients": "Clients that are not logged",
    "logging.ignored_names": "Names that are not logged",
    "logging.uncounted_clients": "Clients that are left out of the statistics",
    "logging.top_lists": "Keep top clients and names",
    "openid.provider": "Identity provider",
    "openid.groups": "Roles of its groups",
    "acme.names": "Names in the certificate",
    "acme.directory": "ACME directory",
    "acme.alias": "Alias for challenges",
    "workers": "Worker processes",
    "members.edge_absence_s_max": "When absent edges are forgotten",
    "identity.version": "Version shown to clients",
    "identity.server_id": "Server id shown to clients",
    "rate_limit.mode": "Response rate limiting",
    "rate_limit.answers_per_s": "Identical answers per second",
    "rate_limit.errors_per_s": "Errors per second",
    "rate_limit.octets_per_s": "Amplification per second",
    "rate_limit.slip": "Short answers over the limit",
    "rate_limit.ipv4_prefix": "IPv4 prefix length",
    "rate_limit.ipv6_prefix": "IPv6 prefix length",
    "rate_limit.exempt": "Networks without limits",
    "cookies.enabled": "Give clients cookies",
    "cookies.secret_age_max_d": "Lifetime of the cookie secret",
    "recursion.limits.questions": "Open questions per worker",
    "recursion.limits.questions_per_client": "Open questions per client",
    "recursion.limits.questions_per_known_client": "Open questions per verified client",
    "recursion.limits.questions_per_name": "Open questions per name",
    "recursion.limits.negative_answers_per_s": "Negative answers per client",
    "recursion.limits.discard_ms": "When an answer is too late",
    "recursion.limits.queries": "Queries per question",
    "recursion.limits.queries_per_alias": "Additional queries per alias",
    "recursion.limits.received_kib": "Data per question",
    "recursion.limits.time_ms": "Time per question",
    "limits.tcp_idle_s": "Idle time of TCP connections",
    "limits.mass_delete_percent": "Guard against mass deletion",
    "limits.zone_file_records": "Records per zone file",
    "limits.zone_file_mib": "Size of a zone file",
    "limits.zone_file_s": "Time to read a zone file",
    "kv.connections": "Key-value connections",
    "kv.idle_s": "Idle time of key-value connections",
    "kv.value_size_octets_max": "Size of a key and its value",
    "kv.size_max_mib": "Size of the key-value store",
    # The keys that only a node's own configuration can set.
    "data_dir": "Data directory",
    "zone_dir": "Directory for included zone files",
    "geo_database": "Database of locations",
    "access.recursion_default": "This node's default clients of the resolver",
    "limits.disk_reserve_mib": "Disk space to keep free",
    "recursion.shared_cache.servers": "Servers of the shared cache",
    "recursion.shared_cache.kind": "Kind of shared cache",
    "recursion.shared_cache.service": "Sentinel service of the shared cache",
    "recursion.shared_cache.username": "User of the shared cache",
    "recursion.shared_cache.password_file": "Password file of the shared cache",
    "recursion.shared_cache.tls": "Encrypt connections to the shared cache",
    "recursion.shared_cache.ca_file": "Certificate authorities of the shared cache",
    "recursion.shared_cache.wait_ms": "Longest wait for the shared cache",
    "recursion.policy.zones": "Response policy zones",
    "logging.format": "Log format",
    "logging.query_log": "Query log file",
    "logging.syslog": "Send queries to syslog",
    "logging.dnstap": "Socket of the dnstap collector",
    "cluster.command_timeout_s": "Time limit of a change",
    "cluster.log_size_max_mib": "Disk space for the Raft log",
    "cluster.log_age_max_h": "How long the Raft log is kept",
    "cluster.snapshot_rate_mib_s": "Speed of sending snapshots",
    "http.certificate": "Certificate for HTTPS",
    "http.key": "Private key for HTTPS",
    "http.proxies": "Trusted HTTP proxies",
    "http.public_url": "Public address of the web page",
    "http.dyndns_error_status": "HTTP errors for failed dyndns2 updates",
    "encrypted_dns.certificate": "Certificate for encrypted DNS",
    "encrypted_dns.key": "Private key for encrypted DNS",
    "history.age_max_h": "How long the history is kept",
    "history.rows_max": "Revisions to keep",
    "history.size_max_mib": "Disk space for the history",
    "backups.directory": "Directory for backups",
    "backends.directory": "Directory for the zone files of backends",
    "backends.rndc": "Command that controls BIND",
    "backends.nsd_control": "Command that controls NSD",
    "kerberos.keytab": "Kerberos keytab",
    "user": "System user of the node",
    "leave_on_stop": "Leave the cluster when stopped",
}
"""Titles for the keys whose names don't make a clear title."""

UNITS: Final = {
    "s": "seconds", "ms": "milliseconds", "h": "hours", "d": "days", "mib": "MiB", "kib": "KiB",
    "octets": "octets", "percent": "%",
}  # fmt: skip
_ABBREVIATIONS: Final = {"dns", "id", "tcp", "tls", "ttl", "udp", "url"}


def find_topic(name: str) -> tuple[int, int, str]:
    """Return (topic index, rank within the topic, topic title) for the setting *name*. A section
    that no topic lists becomes its own topic, after the others."""
    parts = name.split(".")
    for length in range(len(parts), 0, -1):
        key = ".".join(parts[:length])
        for place, topic in enumerate(TOPICS):
            if key in (keys := topic.keys.split()):
                return place, keys.index(key), topic.title
    return len(TOPICS), 0, title_of(parts[0])


def title_of(name: str) -> str:
    """Return the display title for *name*, which is a setting or a key of a list entry."""
    if name in TITLES:
        return TITLES[name]
    if " " in name:  # The setting of one zone.
        setting, _, zone = name.partition(" ")
        return f"{title_of(setting)} of {zone}"
    words = name.rpartition(".")[2].split("_")
    if len(words) > 1 and words[-1] == _unit_word(name) and unit_of(name):
        words.pop()
    text = " ".join(word.upper() if word in _ABBREVIATIONS else word for word in words)
    return text[:1].upper() + text[1:] or name


def unit_of(name: str) -> str:
    """Return the unit given by the suffix of the setting *name*, such as "seconds" for ``_s``; ''
    if there is none."""
    return UNITS.get(_unit_word(name), "")


def _unit_word(name: str) -> str:
    plain = name.removesuffix("_max").removesuffix("_min")
    return "" if plain.endswith("_per_s") else plain.rpartition("_")[2]
