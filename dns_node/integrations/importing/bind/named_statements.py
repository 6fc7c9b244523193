"""Classifies the statements of ``named.conf``, for BIND 9.11 to 9.20."""

from collections.abc import Iterable, Iterator
from typing import Final

from dns_node.diagnostics.errors import Problem
from dns_node.integrations.importing.bind.named_options import COUNTERPARTS, SOURCES
from dns_node.integrations.importing.bind.named_syntax import NO, YES, Statement
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.model.statements import (
    Imported,
    Irrelevant,
    Reported,
    StatementTable,
    check_statement,
)


def _imported(names: str) -> StatementTable:
    return dict.fromkeys(names.split(), Imported())


def _irrelevant(names: str) -> StatementTable:
    return dict.fromkeys(names.split(), Irrelevant())


def _reported(
    names: str,
    consequence: str,
    setting: str = "",
    unless: tuple[str, ...] = (),
    *,
    gap: Gap | None = None,
) -> StatementTable:
    hint = f"See the setting {setting}." if setting else ""
    return dict.fromkeys(names.split(), Reported(consequence, hint, unless, gap))


_NOT_ENFORCED: Final = tuple(
    f"{kind} {mode}".strip()
    for kind in ("", "primary", "master", "secondary", "slave", "response")
    for mode in ("warn", "ignore")
)
_SHIPPED_KEY_FILES: Final = (
    "/etc/bind.keys", "/etc/bind/bind.keys", "/etc/named.iscdlv.key", "/etc/named.root.key",
)  # fmt: skip
_SOURCES: Final[StatementTable] = dict.fromkeys(SOURCES, Imported())

_ZONE_OPTIONS: Final[StatementTable] = {
    **_SOURCES,
    **_imported("""
        allow-notify allow-query allow-query-on allow-transfer allow-update also-notify auto-dnssec
        dnssec-policy forward forwarders inline-signing key-directory masterfile-format notify
    """),
    # Checks when loading, storage, and the pace of transfers and signing.
    **_irrelevant("""
        check-dup-records check-integrity check-mx-cname check-sibling
        check-spf check-srv-cname check-svcb check-wildcard dnssec-loadkeys-interval
        ixfr-from-differences maintain-ixfr-base masterfile-style max-ixfr-log-size max-ixfr-ratio
        max-journal-size max-transfer-idle-in max-transfer-idle-out max-transfer-time-in
        max-transfer-time-out min-transfer-rate-in multi-master notify-defer notify-delay
        nsec3-test-zone request-expire request-ixfr request-ixfr-max-diffs sig-signing-nodes
        sig-signing-signatures sig-signing-type try-tcp-refresh zero-no-soa-ttl zone-statistics
    """),
    **_reported(
        "allow-update-forwarding", "updates of secondary zones are refused.", unless=("none", "")
    ),
    **_reported(
        "alt-transfer-source alt-transfer-source-v6 use-alt-transfer-source",
        "a failed transfer is not retried from this address.", unless=NO,
    ),
    **_reported(
        "check-mx check-names", "updates and zones are checked by the cluster's own rules.",
        unless=_NOT_ENFORCED,
    ),
    **_reported("dialup", "zones are refreshed and notified at any time.", unless=NO),
    **_reported(
        """dnskey-sig-validity dnssec-dnskey-kskonly dnssec-secure-to-insecure dnssec-update-mode
        sig-validity-interval update-check-ksk""",
        "zones are signed as docs/reference/signing.md describes.",
    ),
    **_reported("max-records-per-type", "the cluster's limit applies.", "limits.records_per_type"),
    **_reported("max-types-per-name", "the cluster's limit applies.", "limits.types_per_name"),
    **_reported("max-records", "zones may grow beyond this size.", unless=("0",)),
    **_reported(
        "max-refresh-time max-retry-time min-refresh-time min-retry-time",
        "secondary zones follow the timers in their SOA record.",
    ),
    **_reported("max-zone-ttl", "records with longer TTLs are accepted.", unless=("unlimited",)),
    **_reported(
        "notify-to-soa", "the server in the SOA record is not notified.", "transfers.notify", NO
    ),
    **_reported(
        "serial-update-method", "new serials may have another format.", unless=("increment",)
    ),
    **_reported("provide-zoneversion", "it does not control the EDNS option ZONEVERSION here."),
    **_reported(
        "log-report-channel send-report-channel",
        "resolvers send no error reports.", unless=(*NO, "."),
    ),
}  # fmt: skip
"""Options of a zone, which a view or ``options`` may set for all its zones."""

_SERVER_OPTIONS: Final[StatementTable] = {
    **_irrelevant("provide-ixfr request-nsid request-sit request-zoneversion"),
    **_reported(
        "edns-udp-size max-udp-size", "UDP messages have up to 1232 octets.", unless=("1232",)
    ),
    **_reported(
        "query-source query-source-v6", "the resolver may send from another address and port.",
        unless=("*", "address *", "address * port *", "* port *", "port *"),
    ),
    **_reported(
        "transfer-format", "transfers have many records per message.", unless=("many-answers",)
    ),
}  # fmt: skip
"""Options of a remote server, which a view or ``options`` may set for all servers."""

_VIEW_OPTIONS: Final[StatementTable] = {
    **_ZONE_OPTIONS,
    **_SERVER_OPTIONS,
    **_imported("""
        allow-new-zones allow-query-cache allow-query-cache-on allow-recursion allow-recursion-on
        dnssec-validation new-zones-directory recursion response-policy rrset-order validate-except
        dns64
    """),
    # Tuning, obsolete options, and details of features that are reported themselves.
    **_irrelevant("""
        acache-cleaning-interval acache-enable additional-from-auth additional-from-cache
        allow-v6-synthesis attach-cache cleaning-interval dns64-contact dns64-server
        dnsrps-options dnssec-lookaside fetch-glue fetch-quota-params
        filter-aaaa glue-cache ipv4only-contact ipv4only-server lame-ttl lmdb-mapsize
        max-acache-size min-roots minimal-any minimal-responses nta-lifetime nta-recheck
        preferred-glue queryport-pool-ports queryport-pool-updateinterval resolver-nonbackoff-tries
        resolver-retry-interval rfc2308-type1 root-key-sentinel sig0key-checks-limit
        sig0message-checks-limit stale-answer-client-timeout stale-answer-ttl stale-refresh-time
        suppress-initial-notify topology trust-anchor-telemetry
        use-queryport-pool v6-bias zero-no-soa-ttl-cache
    """),
    **_reported(
        "allow-proxy allow-proxy-on", "PROXY headers are refused.", "access.proxy", ("none",)
    ),
    **_reported("auth-nxdomain", "only authoritative answers have the AA flag.", unless=NO),
    **_reported("cache-file", "the records in this file are not loaded."),
    **_reported("empty-contact empty-server", "built-in empty zones have their own SOA record."),
    **_reported(
        "catalog-zones", "the member zones are missing.", "transfers.secondaries.N.catalog"
    ),
    **_reported(
        """clients-per-query fetches-per-server fetches-per-zone max-clients-per-query
        max-query-count max-query-restarts max-recursion-depth max-recursion-queries
        max-validation-failures-per-fetch max-validations-per-fetch recursive-clients
        resolver-query-timeout""",
        "the resolver has its own limits.", "recursion.limits",
    ),
    **_reported(
        "deny-answer-addresses deny-answer-aliases", "these answers are not filtered.",
        "recursion.policy.rebinding_protection", gap=Gap.BLOCKS_LESS,
    ),
    **_reported(
        """disable-algorithms disable-ds-digests dnssec-accept-expired dnssec-must-be-secure
        max-rsa-exponent-size""",
        "the standard rules of DNSSEC validation apply.", unless=NO,
    ),
    **_reported(
        "disable-empty-zone empty-zones-enable",
        "private reverse zones need a route to be resolved.", "recursion.routes", YES,
    ),
    **_reported(
        "ipv4only-enable resolver-use-dns64",
        "no IPv6 addresses are synthesized.", "recursion.policy.dns64", NO,
    ),
    **_reported("dnsrps-enable", "the policy service blocks nothing.", "recursion.policy", NO,
        gap=Gap.BLOCKS_LESS),
    **_reported("dnssec-enable", "clients that ask for signatures get them.", unless=YES),
    **_reported("dnstap", "messages are not logged.", "logging.dnstap"),
    **_reported("dual-stack-servers", "these servers are not asked.", "recursion.upstreams"),
    **_reported("filter-aaaa-on-v4 filter-aaaa-on-v6", "AAAA records are answered.", unless=NO,
        gap=Gap.BLOCKS_LESS),
    **_reported("max-cache-size", "the caches have their default size.", "recursion.cache"),
    **_reported(
        "message-compression no-case-compress",
        "names are compressed in the same way for all clients.", unless=(*YES, "none"),
    ),
    **_reported("min-ncache-ttl", "negative answers may expire sooner.", unless=("0",)),
    **_reported(
        "nocookie-udp-size nosit-udp-size require-server-cookie",
        "clients without a cookie get full answers, up to the rate limit.", "rate_limit", NO,
    ),
    **_reported("nxdomain-redirect", "names that don't exist get NXDOMAIN."),
    **_reported("rate-limit", "the default limits apply.", "rate_limit"),
    **_reported("response-padding", "these clients may get other padding, or none."),
    **_reported("root-delegation-only", "all answers of top-level domains are accepted."),
    **_reported("sortlist", "records may be answered in another order."),
    **_reported(
        "stale-answer-enable stale-cache-enable",
        "expired answers are served during outages.", "recursion.cache.stale_max_s", YES,
    ),
}  # fmt: skip
"""Options of a view, which ``options`` may set for all views."""

_OPTIONS: Final[StatementTable] = {
    **_VIEW_OPTIONS,
    **dict.fromkeys(COUNTERPARTS, Imported()),
    **_imported("blackhole directory https-port listen-on listen-on-v6 port tls-port"),
    # The process, its files and its sockets.
    **_irrelevant("""
        automatic-interface-scan cookie-algorithm coresize datasize
        deallocate-on-exit dnsrps-library dnstap-identity dnstap-output dnstap-version dump-file
        fake-iquery files flush-zones-on-shutdown fstrm-set-buffer-hint fstrm-set-flush-timeout
        fstrm-set-input-queue-size fstrm-set-output-notify-threshold fstrm-set-output-queue-model
        fstrm-set-output-queue-size fstrm-set-reopen-interval has-old-clients heartbeat-interval
        host-statistics host-statistics-max http-listener-clients http-port
        http-streams-per-connection interface-interval lock-file managed-keys-directory
        match-mapped-addresses memstatistics memstatistics-file multiple-cnames named-xfer
        notify-rate pid-file random-device recursing-file reserved-sockets reuseport secroots-file
        serial-queries serial-query-rate session-keyalg session-keyfile session-keyname
        sig0checks-quota sig0checks-quota-exempt stacksize startup-notify-rate statistics-file
        statistics-interval tcp-advertised-timeout tcp-initial-timeout tcp-keepalive-timeout
        tcp-listen-queue tcp-primaries-timeout tcp-receive-buffer tcp-send-buffer
        transfer-message-size transfers-in transfers-out transfers-per-ns treat-cr-as-space
        udp-receive-buffer udp-send-buffer update-quota use-id-pool use-ixfr
    """),
    **_reported(
        "avoid-v4-udp-ports avoid-v6-udp-ports use-v4-udp-ports use-v6-udp-ports",
        "the resolver may send from ports that your firewall blocks.",
    ),
    **_reported(
        "bindkeys-file", "only the keys of the public root zone are trusted.",
        "recursion.trust_anchors", _SHIPPED_KEY_FILES,
    ),
    **_reported("cookie-secret sit-secret", "cookies from other servers are not valid here."),
    **_reported("dscp", "packets are not marked."),
    **_reported("geoip-directory", "clients have no known country.", "geo_database", ("none",)),
    **_reported("geoip-use-ecs", "EDNS Client Subnet is ignored.", "access.client_subnet", NO),
    **_reported("hostname", "a node identifies itself by its id.", "identity.server_id"),
    **_reported("keep-response-order", "answers over TCP may be reordered.", unless=("none",)),
    **_reported("querylog responselog", "queries are not logged.", "logging.query_log", NO),
    **_reported("tkey-dhkey tkey-domain", "keys are negotiated only with Kerberos."),
    **_reported(
        "tkey-gssapi-credential", "a node accepts tickets for all keys in its keytab.",
        "kerberos.keytab",
    ),
}  # fmt: skip

_GLOBAL_ONLY: Final[StatementTable] = {
    name: Reported(f"{setting} is the same for all views, zones and servers.")
    for name, (setting, _) in COUNTERPARTS.items()
}

_DEFINITIONS: Final[StatementTable] = {
    **_imported("acl key server zone"),
    **_reported("dlz dyndb", "the zones in this database are missing; import them by transfer."),
    **_reported("plugin", "answers are not changed by the plugin.", gap=Gap.BLOCKS_LESS),
    **_reported(
        "managed-keys trust-anchors trusted-keys",
        "only the keys of the public root zone are trusted.", "recursion.trust_anchors",
    ),
}  # fmt: skip
"""Statements that may be at the top level or in a view."""

_TEMPLATE: Final = _reported("template", "zones that use a template are left out.")

TOP_LEVEL: Final[StatementTable] = {
    **_DEFINITIONS,
    **_TEMPLATE,
    **_imported("dnssec-policy masters options parental-agents primaries remote-servers view"),
    **_irrelevant("controls logging"),
    **_reported("http", "DNS over HTTPS is answered at /dns-query."),
    **_reported("key-store", "the keys in this store are not read."),
    **_reported("lwres", "the lightweight resolver protocol is not answered."),
    **_reported("statistics-channels", "these statistics are not served.", "nodes.ID.metrics_loc"),
    **_reported("tls", "its certificates are not used.", "encrypted_dns"),
}

SECTIONS: Final[dict[str, StatementTable]] = {
    "options": _OPTIONS,
    "view": {
        **_VIEW_OPTIONS,
        **_GLOBAL_ONLY,
        **_DEFINITIONS,
        **_imported("match-clients match-destinations match-recursive-only"),
    },
    "zone": {
        **_ZONE_OPTIONS,
        **_GLOBAL_ONLY,
        **_TEMPLATE,
        **_imported("""
            database dlz file in-view journal masters primaries server-addresses type update-policy
        """),
        **_irrelevant("ixfr-base ixfr-tmp-file pubkey"),
        **_reported("checkds parental-agents", "it has no effect on key rollovers here."),
        **_reported("delegation-only", "all answers from this zone are accepted.", unless=NO),
        **_reported("server-names", "these servers are not asked.", "recursion.routes"),
    },
    "dnssec-policy": {
        **_imported("inline-signing keys nsec3param"),
        **_irrelevant("parent-registration-delay purge-keys signatures-jitter"),
        **_reported("max-zone-ttl", "records with longer TTLs are accepted."),
        **_reported("offline-ksk", "zones are signed only with private keys.", unless=NO),
        **_reported(
            """cdnskey cds-digest-types dnskey-ttl manual-mode parent-ds-ttl
            parent-propagation-delay publish-safety retire-safety signatures-refresh
            signatures-validity signatures-validity-dnskey zone-propagation-delay""",
            "zones are signed as docs/reference/signing.md describes.",
        ),
    },
    "server": {
        **_SERVER_OPTIONS,
        **_SOURCES,
        **_GLOBAL_ONLY,
        **_imported("keys"),
        **_irrelevant("""
            request-expire request-ixfr request-ixfr-max-diffs support-ixfr tcp-keepalive transfers
        """),
        **_reported("bogus", "the resolver may ask this server.", unless=NO),
        **_reported("edns", "this server is asked with EDNS.", unless=YES),
        **_reported(
            "edns-version padding require-cookie tcp-only",
            "this server is asked like any other.", unless=NO,
        ),
    },
}  # fmt: skip


def check_statements(
    statements: Iterable[Statement], table: StatementTable = TOP_LEVEL
) -> Iterator[Problem]:
    """Yield a report for each statement that matters but is not imported, in all sections."""
    for one in statements:
        words = (*one.words[1:], *(" ".join(item.words) or "{}" for item in one.items))
        if problem := check_statement(table, one.where, one.name, " ".join(words)):
            yield problem
        elif one.name in SECTIONS:
            yield from check_statements(one.items, SECTIONS[one.name])
