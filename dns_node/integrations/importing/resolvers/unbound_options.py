"""The class of each option in unbound.conf(5), up to version 1.23."""

from typing import Final

from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.model.statements import Reported
from dns_node.integrations.importing.resolvers.other_resolver import (
    OWN_ADDRESSES,
    OWN_LIMITS,
    compose_table,
)

_NO: Final = ("no",)
_YES: Final = ("yes",)

SWITCHES: Final = {
    "aggressive-nsec": "recursion.aggressive_nsec",
    "do-ip4": "recursion.ipv4",
    "do-ip6": "recursion.ipv6",
    "prefetch": "recursion.cache.prefetch",
    "qname-minimisation": "recursion.qname_minimisation",
    "use-caps-for-id": "recursion.mixed_case",
}
NUMBERS: Final = {
    "cache-min-ttl": "recursion.cache.ttl_min_s",
    "cache-max-ttl": "recursion.cache.ttl_max_s",
    "cache-max-negative-ttl": "recursion.cache.negative_ttl_max_s",
}
"""The options that correspond to one setting each."""

GAPS: Final = {
    "access-control": Gap.ADMITS_MORE,
    "local-zone": Gap.BLOCKS_LESS,
    "private-address": Gap.BLOCKS_LESS,
    "response-ip": Gap.BLOCKS_LESS,
}
"""The gap that each option leaves if its value can't be read."""

_IMPORTED: Final = """
    access-control dns64-prefix domain-insecure local-data local-data-ptr local-zone module-config
    private-address private-domain serve-expired serve-expired-ttl ssl-upstream tls-upstream
    val-permissive-mode response-ip"""
_IRRELEVANT: Final = """
    add-holddown answer-cookie auto-trust-anchor-file caps-exempt caps-whitelist
    chroot cookie-secret cookie-secret-file define-tag del-holddown delay-close deny-any directory
    disable-dnssec-lame-check disable-edns-do discard-timeout dns-error-reporting do-daemonize
    do-not-query-localhost ede ede-serve-expired edns-buffer-size edns-client-string-opcode
    edns-tcp-keepalive edns-tcp-keepalive-timeout extended-statistics fast-server-num
    fast-server-permil harden-algo-downgrade harden-below-nxdomain harden-dnssec-stripped
    harden-glue harden-large-queries harden-referral-path harden-short-bufsize
    harden-unknown-additional harden-unverified-glue hide-http-user-agent hide-trustanchor
    http-endpoint http-max-streams http-nodelay http-notls-downstream http-query-buffer-size
    http-response-buffer-size http-user-agent https-port incoming-num-tcp infra-cache-max-rtt
    infra-cache-min-rtt infra-cache-numhosts infra-cache-slabs infra-host-ttl infra-keep-probing
    interface-automatic interface-automatic-ports ip-dscp ip-freebind ip-ratelimit-backoff
    ip-ratelimit-cookie ip-ratelimit-factor ip-ratelimit-size ip-ratelimit-slabs ip-transparent
    ipsecmod-allow ipsecmod-hook ipsecmod-ignore-bogus ipsecmod-max-ttl ipsecmod-strict
    iter-scrub-cname iter-scrub-ns iter-scrub-promiscuous jostle-timeout keep-missing key-cache-size
    key-cache-slabs log-destaddr log-identity log-local-actions log-servfail log-tag-queryreply
    log-time-ascii log-time-iso logfile max-global-quota max-query-restarts max-reuse-tcp-queries
    max-sent-count max-udp-size minimal-responses msg-buffer-size msg-cache-size msg-cache-slabs
    neg-cache-size num-queries-per-thread num-threads outbound-msg-retry outgoing-num-tcp
    outgoing-port-avoid outgoing-port-permit outgoing-range outgoing-tcp-mss pad-queries
    pad-queries-block-size pad-responses pad-responses-block-size permit-small-holddown pidfile
    prefer-ip4 prefer-ip6 prefetch-key qname-minimisation-strict quic-port quic-size
    ratelimit-backoff ratelimit-factor ratelimit-size ratelimit-slabs root-key-sentinel
    rrset-cache-size rrset-cache-slabs rrset-roundrobin serve-expired-client-timeout
    serve-expired-reply-ttl serve-expired-ttl-reset shm-enable shm-key so-rcvbuf so-reuseport
    so-sndbuf sock-queue-timeout ssl-port ssl-service-pem statistics-cumulative
    statistics-inhibit-zero statistics-interval stream-wait-size target-fetch-policy
    tcp-auth-query-timeout tcp-idle-timeout tcp-mss tcp-reuse-timeout tls-additional-port
    tls-cert-bundle tls-ciphers tls-ciphersuites tls-port tls-service-pem tls-session-ticket-keys
    tls-system-cert tls-use-sni tls-win-cert trust-anchor-signaling udp-connect
    udp-upstream-without-downstream unknown-server-time-limit unwanted-reply-threshold use-syslog
    use-systemd username val-bogus-ttl val-clean-additional val-log-level val-max-restart
    val-nsec3-keysize-iterations val-sig-skew-max val-sig-skew-min verbosity zonemd-permissive-mode
    insecure-lan-zones"""

SERVER: Final = compose_table(" ".join((_IMPORTED, *SWITCHES, *NUMBERS)), _IRRELEVANT, (
    ("interface ip-address port", OWN_ADDRESSES),
    ("ip-ratelimit ratelimit ratelimit-below-domain ratelimit-for-domain tcp-connection-limit "
     "wait-limit wait-limit-cookie wait-limit-cookie-netblock wait-limit-netblock", OWN_LIMITS),
    ("access-control-tag access-control-tag-action access-control-tag-data access-control-view "
     "interface-tag interface-tag-action interface-tag-data interface-view local-zone-override "
     "local-zone-tag response-ip-tag",
     Reported("all clients get the same answers.", "See docs/guides/views.md.",
              gap=Gap.BLOCKS_LESS)),
    ("interface-action", Reported(
        "clients are admitted only by access-control.", "Check access.recursion.")),
    ("tls-service-key ssl-service-key", Reported(
        "clients can't use encrypted DNS yet.",
        'See "Encrypted DNS" in docs/guides/resolving.md.')),
    ("root-hints", Reported("the public root servers are used.", "See recursion.root_hints.")),
    ("trust-anchor trust-anchor-file trusted-keys-file", Reported(
        "only the root zone's anchors are trusted.", "See recursion.trust_anchors.")),
    ("hide-identity hide-version", Reported(
        "the node's own settings apply.", "See the section identity.", _NO)),
    ("identity version nsid", Reported(
        "the node's own settings apply.", "See the section identity.", ("",))),
    ("outgoing-interface", Reported("the system chooses the source address of queries.")),
    ("do-not-query-address", Reported("these servers may be asked.")),
    ("do-tcp do-udp", Reported("both UDP and TCP are used.", "", _YES)),
    ("tcp-upstream", Reported("servers are asked over UDP first.", "", _NO)),
    ("log-queries log-replies", Reported(
        "queries are not logged.", "See logging.keep_queries.", _NO)),
    ("unblock-lan-zones", Reported(
        "reverse lookups of private addresses are answered locally.",
        "Add a route for your network.", _NO)),
    ("ignore-cd-flag", Reported("clients can turn validation off with CD.", "", _NO)),
    ("val-override-date", Reported("signatures are checked against the clock.", "", ("0", ""))),
    ("serve-original-ttl", Reported("TTLs count down.", "", _NO)),
    ("cache-min-negative-ttl", Reported("negative answers keep their TTL.", "", ("0",))),
    ("dns64-ignore-aaaa dns64-synthall", Reported("existing AAAA records are answered.", "", _NO)),
    ("do-nat64 nat64-prefix", Reported("IPv4 servers are not asked through NAT64.", "", _NO)),
    ("ipsecmod-enabled", Reported("no IPsec hook is called.", "", _NO)),
    ("proxy-protocol-port", Reported("no proxy is trusted.", "See docs/guides/proxies.md.")),
    ("response-ip-data", Reported(
        "answers are not filtered by these addresses.", "See docs/guides/blocking.md.",
        gap=Gap.BLOCKS_LESS)),
    ("client-subnet-always-forward client-subnet-zone edns-client-string max-client-subnet-ipv4 "
     "max-client-subnet-ipv6 max-ecs-tree-size-ipv4 max-ecs-tree-size-ipv6 min-client-subnet-ipv4 "
     "min-client-subnet-ipv6 send-client-subnet", Reported("servers are not told who asks.")),
))  # fmt: skip

ROUTE: Final = compose_table(
    """name forward-addr forward-host forward-tls-upstream forward-ssl-upstream forward-first
    stub-addr stub-host stub-tls-upstream stub-ssl-upstream stub-first""",
    "stub-prime",
    (
        ("forward-no-cache stub-no-cache", Reported("the answers are cached.", "", _NO)),
        ("forward-tcp-upstream stub-tcp-upstream", Reported("UDP is tried first.", "", _NO)),
    ),
)

_AUTH_IMPORTED: Final = "name primary master url zonefile for-downstream for-upstream"
AUTH_ZONE: Final = compose_table(_AUTH_IMPORTED, "", (
    ("allow-notify", Reported("NOTIFY without a key is accepted only from the primaries.")),
    ("fallback-enabled", Reported("if the copy fails, the zone's servers are asked.", "", _YES)),
    ("zonemd-check zonemd-reject-absence", Reported(
        "a ZONEMD digest is checked if there is one, but its signature is not.", "", _NO)),
))  # fmt: skip

CLAUSES: Final = compose_table("server forward-zone stub-zone auth-zone", "remote-control", (
    ("rpz", Reported(
        "its names are not blocked.",
        "Add its URL or file to the block lists: docs/guides/blocking.md.",
        gap=Gap.BLOCKS_LESS)),
    ("view", Reported("its names are missing.", "See docs/guides/views.md.", gap=Gap.BLOCKS_LESS)),
    ("python dynlib", Reported("modules are not run.", gap=Gap.BLOCKS_LESS)),
    ("dnscrypt", Reported("clients can't use DNSCrypt.")),
    ("cachedb", Reported("the cache is not shared.", "See docs/guides/shared-cache.md.")),
    ("dnstap", Reported("no dnstap messages are sent.", "See logging.dnstap.")),
    ("ipset", Reported("dns-node does not change the firewall.")),
))  # fmt: skip
