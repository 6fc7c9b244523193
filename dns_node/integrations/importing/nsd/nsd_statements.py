"""The class of each statement in the manual page of ``nsd.conf``."""

from collections.abc import Mapping
from typing import Final

from dns_node.integrations.importing.model import keyed_reports as shared
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.model.keyed_reports import OFF, classify
from dns_node.integrations.importing.model.statements import (
    Imported,
    Irrelevant,
    Reported,
    StatementTable,
)

_SERVER: Final = classify(
    (
        Imported(),
        "ip-address interface port do-ip4 do-ip6 ip4-only ip6-only tls-port zonesdir zonelistfile",
    ),
    (
        Irrelevant(),
        "reuseport send-buffer-size receive-buffer-size debug-mode logfile "
        "log-only-syslog log-time-ascii log-time-iso verbosity server-count cpu-affinity "
        "xfrd-cpu-affinity tcp-mss outgoing-tcp-mss tcp-listen-queue xfrd-tcp-max "
        "xfrd-tcp-pipeline pidfile chroot username xfrdfile xfrdir xfrd-reload-timeout "
        "use-systemd reload-config zonefiles-write rrl-size "
        "xdp-program-path xdp-program-load xdp-bpffs-path xdp-force-copy metrics-interface "
        "metrics-port metrics-path",
    ),
    (
        Reported("listening on an address that is not up yet may fail.", "", OFF),
        "ip-transparent ip-freebind",
    ),
    (
        Reported("zones are read from their files, or transferred again.", "", ("",)),
        "database difffile",
    ),
    (
        Reported("zone files are imported even if NSD has not loaded their changes.", "", ("yes",)),
        "zonefiles-check",
    ),
    (Reported("updates are refused, not dropped.", "", OFF), "drop-updates"),
    (shared.IDENTITY, "identity version nsid hide-version hide-identity"),
    (shared.TCP_LIMITS, "tcp-count tcp-reject-overflow tcp-query-count tcp-timeout"),
    (shared.UDP_SIZE, "ipv4-edns-size ipv6-edns-size"),
    (shared.STATISTICS, "statistics zone-stats-file metrics-enable"),
    (shared.ROTATION, "round-robin"),
    (shared.ANSWER_FORM, "minimal-responses confine-to-zone refuse-any"),
    (
        shared.RATE_LIMIT,
        "rrl-ratelimit rrl-slip rrl-ipv4-prefix-length rrl-ipv6-prefix-length "
        "rrl-whitelist-ratelimit",
    ),
    (Reported("clients get cookies.", "Set cookies.enabled.", ("yes",)), "answer-cookie"),
    (
        Reported("the cluster has its own cookie secret, which other servers don't share."),
        "cookie-secret cookie-staging-secret cookie-secret-file",
    ),
    (shared.CERTIFICATE, "tls-service-key tls-service-pem tls-service-ocsp"),
    (shared.TRUST, "tls-cert-bundle"),
    (Reported("clients are not asked for certificates.", gap=Gap.ADMITS_MORE), "tls-auth-port"),
    (
        Reported(
            "client certificates can't be checked, so provide-xfr allows nothing.", "", ("no",)
        ),
        "tls-auth-xfr-only",
    ),
    (shared.PROXY, "proxy-protocol-port allow-proxy"),
    (shared.XDP, "xdp-interface"),
)
_ZONE: Final = classify(
    (
        Imported(),
        "name zonefile include-pattern allow-query allow-notify request-xfr notify provide-xfr "
        "outgoing-interface catalog catalog-member-pattern catalog-producer-zone",
    ),
    (
        Irrelevant(),
        "notify-retry store-ixfr ixfr-number ixfr-size create-ixfr verifier-feed-zone "
        "verifier-timeout",
    ),
    (Reported("AXFR is used if IXFR fails.", "", ("yes",)), "allow-axfr-fallback"),
    (shared.ZONE_SIZE, "size-limit-xfr"),
    (
        shared.TIMERS,
        "max-refresh-time min-refresh-time max-retry-time min-retry-time min-expire-time",
    ),
    (shared.STATISTICS, "zonestats"),
    (shared.RATE_LIMIT, "rrl-whitelist"),
    (
        Reported("the first primary that answers is used.", "", OFF),
        "multi-master-check multi-primary-check",
    ),
    (shared.VERIFICATION, "verify-zone verifier"),
)

TABLES: Final[Mapping[str, StatementTable]] = {
    "server": _SERVER,
    "zone": _ZONE,
    "pattern": _ZONE,
    "key": classify((Imported(), "name algorithm secret")),
    "tls-auth": classify(
        # Each entry that refers to the name is reported.
        (Irrelevant(), "name auth-domain-name client-key client-key-pw"),
        (Reported("the node shows no client certificate to primaries."), "client-cert"),
    ),
    "remote-control": classify(
        (
            Irrelevant(),
            "control-enable control-interface control-port server-key-file server-cert-file "
            "control-key-file control-cert-file",
        ),
    ),
    "verify": classify(
        (shared.VERIFICATION, "enable"),
        (
            Irrelevant(),
            "port ip-address interface verify-zones verifier verifier-count verifier-feed-zone "
            "verifier-timeout",
        ),
    ),
    "dnstap": classify(
        (shared.DNSTAP, "dnstap-enable"),
        (
            Irrelevant(),
            "dnstap-socket-path dnstap-ip dnstap-tls dnstap-tls-server-name dnstap-tls-cert-bundle "
            "dnstap-tls-client-key-file dnstap-tls-client-cert-file dnstap-send-identity "
            "dnstap-send-version dnstap-identity dnstap-version dnstap-log-auth-query-messages "
            "dnstap-log-auth-response-messages",
        ),
    ),
}
"""The statements of each section."""
