"""The class of each key in ``AdGuardHome.yaml``, up to schema version 34."""

from dataclasses import replace
from typing import Final

from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.model.statements import Reported
from dns_node.integrations.importing.resolvers.other_resolver import (
    ENCRYPTED_DNS,
    NO_DHCP,
    NO_PRIVACY,
    OWN_ADDRESSES,
    compose_table,
)

_OFF: Final = ("false",)
_NO_SERVICE: Final = Reported(
    "AdGuard's online service is not asked, so these sites are not blocked.",
    "Subscribe to a list of such sites, or use an upstream that filters.",
    _OFF,
    gap=Gap.BLOCKS_LESS,
)
_IMPORTED: Final = """
    dns.bind_host dns.bind_hosts dns.upstream_dns dns.upstream_dns_file dns.bootstrap_dns
    dns.fallback_dns dns.aaaa_disabled
    dns.upstream_mode dns.all_servers dns.allowed_clients dns.disallowed_clients dns.blocked_hosts
    dns.cache_ttl_min dns.cache_ttl_max dns.bogus_nxdomain dns.enable_dnssec dns.local_ptr_upstreams
    dns.use_private_ptr_resolvers dns.private_networks dns.use_dns64 dns.dns64_prefixes
    filters whitelist_filters user_rules clients.persistent
    filtering.rewrites filtering.rewrites_enabled filtering.filtering_enabled
    filtering.filters_update_interval filtering.safe_search filtering.safesearch_enabled
    filtering.blocked_services querylog.enabled querylog.interval querylog.ignored
    querylog.ignored_enabled dhcp.dhcpv4 filtering.blocking_mode filtering.blocking_ipv4
    filtering.blocking_ipv6 dns.anonymize_client_ip"""
_IRRELEVANT: Final = """
    http bind_host bind_port beta_bind_port users auth_attempts block_auth_min http_proxy language
    theme debug_pprof web_session_ttl log log_file log_max_backups log_max_size log_max_age
    log_compress log_localtime verbose os rlimit_nofile schema_version
    statistics.dir_path statistics.interval statistics.ignored_enabled
    dns.statistics_interval dns.ratelimit_subnet_len_ipv4 dns.ratelimit_subnet_len_ipv6
    dns.ratelimit_whitelist dns.refuse_any dns.fastest_timeout dns.cache_enabled dns.cache_size
    dns.cache_optimistic dns.cache_optimistic_answer_ttl dns.cache_optimistic_max_age
    dns.max_goroutines dns.handle_ddr dns.bootstrap_prefer_ipv6 dns.upstream_timeout
    dns.serve_http3 dns.use_http3_upstreams dns.pending_requests dns.resolve_clients
    dns.edns_client_subnet.custom_ip dns.edns_client_subnet.use_custom dns.local_domain_name
    tls.server_name tls.force_https tls.port_https tls.port_dns_over_tls tls.port_dns_over_quic
    tls.port_dnscrypt tls.dnscrypt_config_file tls.allow_unencrypted_doh tls.certificate_chain
    tls.private_key tls.certificate_path tls.private_key_path tls.strict_sni_check
    tls.override_tls_ciphers querylog.dir_path querylog.size_memory querylog.file_enabled
    dhcp.interface_name dhcp.local_domain_name dhcp.dhcpv6
    filtering.protection_disabled_until filtering.parental_block_host
    filtering.safebrowsing_block_host filtering.safe_fs_patterns filtering.max_http_size
    filtering.safebrowsing_cache_size filtering.safesearch_cache_size filtering.parental_cache_size
    filtering.cache_time filtering.blocked_response_ttl clients.runtime_sources"""

KEYS: Final = compose_table(_IMPORTED, _IRRELEVANT, (
    ("dns.port", OWN_ADDRESSES),
    ("tls.enabled", ENCRYPTED_DNS),
    ("dhcp.enabled", NO_DHCP),
    ("statistics.ignored", NO_PRIVACY),
    ("statistics.enabled", replace(NO_PRIVACY, equivalent=("true",))),
    ("filtering.parental_enabled filtering.safebrowsing_enabled", _NO_SERVICE),
    ("filtering.protection_enabled", Reported("blocking is on here.", "", ("true",))),
    ("dns.ratelimit", Reported(
        "the limits of dns-node apply.", "See recursion.limits.", ("0", "20"))),
    ("dns.fastest_addr", Reported("answers have all addresses, not the fastest.", "", _OFF)),
    ("dns.edns_client_subnet.enabled", Reported("upstreams are not told who asks.", "", _OFF)),
    ("dns.ipset dns.ipset_file", Reported("dns-node does not change the firewall.")),
    ("dns.serve_plain_dns", Reported("the node answers unencrypted queries too.", "", ("true",))),
    ("dns.trusted_proxies", Reported(
        "no proxy is trusted.", "See docs/guides/proxies.md.",
        ("['127.0.0.0/8', '::1/128']", "['127.0.0.1/32', '::1/128']"))),
    ("dns.hostsfile_enabled", Reported(
        "the names in the old machine's hosts file are missing.", "Import /etc/hosts too.", _OFF)),
))  # fmt: skip

CLIENT_KEYS: Final = compose_table(
    """name ids use_global_settings filtering_enabled safe_search safesearch_enabled upstreams
    use_global_blocked_services blocked_services ignore_querylog ignore_statistics""",
    "uid tags upstreams_cache_enabled upstreams_cache_size",
    (("parental_enabled safebrowsing_enabled", _NO_SERVICE),),
)
