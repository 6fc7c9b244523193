"""The class of each setting of Pi-hole: in ``pihole.toml`` of version 6, and in ``setupVars.conf``
and ``pihole-FTL.conf`` of version 5."""

from typing import Final

from dns_node.integrations.importing.model.statements import Reported
from dns_node.integrations.importing.resolvers.other_resolver import (
    ENCRYPTED_DNS,
    OWN_ADDRESSES,
    compose_table,
)

_IMPORTED: Final = """
    misc.privacylevel
    dns.upstreams dns.hosts dns.expandHosts dns.domain dns.domain.name dns.domain.local dns.dnssec
    dns.hostRecord dns.cnameRecords dns.revServers dns.queryLogging dns.ignoreLocalhost
    dns.blocking.active dns.specialDomains.mozillaCanary dns.specialDomains.iCloudPrivateRelay
    dns.cache.optimizer dhcp.active dhcp.start dhcp.end dhcp.netmask dhcp.hosts database.maxDBdays
    misc.etc_dnsmasq_d misc.dnsmasq_lines dns.blocking.mode dns.reply.blocking.IPv4
    dns.reply.blocking.IPv6 dns.reply.blocking.force4 dns.reply.blocking.force6 dns.domainNeeded
    dhcp.router dhcp.leaseTime dhcp.ipv6 dhcp.rapidCommit dhcp.ignoreUnknownClients"""
_IRRELEVANT: Final = """
    dns.blockESNI dns.showDNSSEC dns.analyzeOnlyAandAAAA dns.replyWhenBusy dns.blockTTL
    dns.interface dns.cache.size dns.cache.upstreamBlockedTTL dns.cache.rrtype dns.blocking.edns
    dns.specialDomains.designatedResolver dns.reply.host dns.rateLimit.interval dns.EDNS0ECS
    dhcp.multiDNS dhcp.logging ntp.ipv4.address ntp.ipv6 ntp.sync resolver database.DBimport
    database.DBinterval database.useWAL database.forceDisk database.network webserver files debug
    misc.nice misc.delay_startup misc.addr2line misc.extraLogging misc.readOnly misc.normalizeCPU
    misc.hide_dnsmasq_warn misc.hide_connection_error misc.check"""

KEYS: Final = compose_table(_IMPORTED, _IRRELEVANT, (
    ("dns.port", OWN_ADDRESSES),
    ("API_EXCLUDE_CLIENTS", Reported(
        "these clients appear in the top lists.",
        "Add them to logging.ignored_clients or logging.uncounted_clients.", ("",))),
    ("dns.doh dns.dot dns.dohReverseProxy", ENCRYPTED_DNS),
    ("dns.upstreamCA", Reported("upstreams need a certificate that the system trusts.", "", ("",))),
    ("dns.listeningMode", Reported(
        "only local networks may ask.", "Add others to access.recursion and access.query.",
        ("local",))),
    ("dns.CNAMEdeepInspect", Reported("aliases of blocked names are blocked too.", "", ("true",))),
    ("dns.piholePTR", Reported(
        "the name pi.hole does not exist here.", "", ("pi.hole", "none"))),
    ("dns.bogusPriv", Reported(
        "reverse lookups of private addresses don't go to the upstreams.",
        "Add a route for your network.", ("true",))),
    ("dns.localise", Reported(
        "a name with several addresses is answered with all of them.", "", ("false",))),
    ("dns.rateLimit.count", Reported(
        "the limits of dns-node apply.", "See recursion.limits.", ("0", "1000"))),
    ("ntp.ipv4.active", Reported("dns-node is not a time server.", "", ("false",))),
))  # fmt: skip

OLD_NAMES: Final = {
    "DNSSEC": "dns.dnssec",
    "QUERY_LOGGING": "dns.queryLogging",
    "BLOCKING_ENABLED": "dns.blocking.active",
    "DNSMASQ_LISTENING": "dns.listeningMode",
    "DNS_FQDN_REQUIRED": "dns.domainNeeded",
    "DNS_BOGUS_PRIV": "dns.bogusPriv",
    "HOSTRECORD": "dns.hostRecord",
    "PIHOLE_DOMAIN": "dns.domain.name",
    "DHCP_ACTIVE": "dhcp.active",
    "DHCP_START": "dhcp.start",
    "DHCP_END": "dhcp.end",
    "DHCP_ROUTER": "dhcp.router",
    "DHCP_LEASETIME": "dhcp.leaseTime",
    "DHCP_IPv6": "dhcp.ipv6",
    "DHCP_rapid_commit": "dhcp.rapidCommit",
    "PIHOLE_INTERFACE": "dns.interface",
    "BLOCKINGMODE": "dns.blocking.mode",
    "BLOCK_IPV4": "dns.reply.blocking.IPv4",
    "BLOCK_IPV6": "dns.reply.blocking.IPv6",
    "CNAME_DEEP_INSPECT": "dns.CNAMEdeepInspect",
    "IGNORE_LOCALHOST": "dns.ignoreLocalhost",
    "PIHOLE_PTR": "dns.piholePTR",
    "MOZILLA_CANARY": "dns.specialDomains.mozillaCanary",
    "BLOCK_ICLOUD_PR": "dns.specialDomains.iCloudPrivateRelay",
    "RATE_LIMIT": "dns.rateLimit.count",
    "MAXDBDAYS": "database.maxDBdays",
    "API_EXCLUDE_CLIENTS": "API_EXCLUDE_CLIENTS",  # Unlike its successor, it leaves the log alone.
    "PRIVACYLEVEL": "misc.privacylevel",
}
"""The key of version 6 for each setting of version 5 that has an effect on answers or logs."""

OLD_IRRELEVANT: Final = (
    "IPV4_ADDRESS", "IPV6_ADDRESS", "INSTALL_WEB", "LIGHTTPD_", "WEB", "API_",
    "CACHE_SIZE", "TEMPERATURE", "ADMIN_EMAIL", "DHCP_", "GRAVITY", "BLOCK_ESNI", "EDNS0_ECS",
    "LOCAL_IPV", "REPLY_", "BLOCK_TTL", "MAXLOGAGE", "AAAA_QUERY_ANALYSIS", "ANALYZE_",
    "SHOW_DNSSEC", "SOCKET", "FTLPORT", "RESOLVE_IPV", "DELAY_STARTUP", "NICE", "MAXNETAGE",
    "NAMES_FROM_NETDB", "REFRESH_HOSTNAMES", "PARSE_ARP_CACHE", "CHECK_", "DB", "LOGFILE",
    "PIDFILE", "PORTFILE", "SETUPVARSFILE", "MACVENDORDB", "DEBUG_", "ADDR2LINE",
)  # fmt: skip
"""The beginnings of the other settings of version 5, which only concern Pi-hole itself."""
