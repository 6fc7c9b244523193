"""The class of each setting and each kind of zone metadata in PowerDNS 4 and 5.

The API lists every setting, whether or not `pdns.conf` has it. So a default whose loss does no harm
counts as equivalent.
"""

from typing import Final

from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.model.statements import (
    Imported,
    Irrelevant,
    Reported,
    StatementTable,
)
from dns_node.integrations.powerdns.support import REFUSED, TABLE, Row

OFF: Final = ("no", "off")
"""The values that turn a switch off. PowerDNS reads all others as on, even ``false``."""
_ON: Final = ("yes", "on", "true", "")
_UNSET: Final = ("",)
_EVERYBODY: Final = ("0.0.0.0/0,::/0",)


def _each(names: str, kind: Imported | Irrelevant | Reported) -> StatementTable:
    return dict.fromkeys(names.split(), kind)


_SOURCE: Final = Reported(
    "the system chooses the source address.",
    "Set nodes.ID.source_addresses.",
    ("", "0.0.0.0", "::", "0.0.0.0 ::"),
)
_SOA_EDIT: Final = Reported(
    "the serial continues from the one that PowerDNS serves, and rises with each change.",
    equivalent=("", "none"),
)
_AXFR_SCRIPT: Final = Reported("incoming transfers are stored unfiltered.", "", ("", "none"))
_CDS: Final = Reported(
    "the cluster manages the CDS and CDNSKEY records of zones that it signs.", equivalent=_UNSET
)
_GSS: Final = Reported(
    "the rights of Kerberos clients are not imported.", "See docs/guides/kerberos.md.", OFF
)

SETTINGS: Final[StatementTable] = {
    **_each(
        """allow-axfr-ips allow-dnsupdate-from also-notify disable-axfr dname-processing dnsupdate
        dnsupdate-require-tsig enable-lua-records expand-alias forward-dnsupdate launch
        local-address local-ipv6 local-port send-signed-notify version-string views""",
        Imported(),
    ),
    # The process and its logs.
    **_each(
        """chroot config config-dir config-name control-console daemon disable-syslog entropy-source
        guardian help ignore-unknown-settings include-dir list-modules load-modules
        local-address-nonexist-fail local-ipv6-nonexist-fail log-dns-details log-timestamp
        logging-facility logging-structured loglevel loglevel-show module-dir no-config
        non-local-bind query-logging rng security-poll-suffix setgid setuid socket-dir
        tcp-control-address tcp-control-port tcp-control-range tcp-control-secret traceback-handler
        version write-pid""",
        Irrelevant(),
    ),
    # The API, and its defaults for new zones and keys.
    **_each(
        """api api-key api-logfile api-readonly default-api-rectify default-catalog-zone
        default-ksk-algorithm default-ksk-algorithms default-ksk-size default-soa-content
        default-soa-edit-api default-soa-mail default-soa-name default-ttl default-zsk-algorithm
        default-zsk-algorithms default-zsk-size soa-expire-default soa-minimum-ttl
        soa-refresh-default soa-retry-default webserver webserver-address webserver-allow-from
        webserver-connection-timeout webserver-hash-plaintext-credentials webserver-loglevel
        webserver-max-bodysize webserver-password webserver-port webserver-print-arguments""",
        Irrelevant(),
    ),
    # Caches, threads, timers and internal limits.
    **_each(
        """8bit-dns any-to-tcp axfr-fetch-timeout cache-ttl consistent-backends disable-axfr-rectify
        distributor-threads dnsproxy-udp-port-range dnssec-key-cache-ttl
        do-ipv6-additional-processing domain-metadata-cache-ttl
        lua-consistent-hashes-cleanup-interval lua-consistent-hashes-expire-delay
        lua-health-checks-expire-delay lua-records-exec-limit max-cache-entries max-ent-entries
        max-generate-steps max-include-depth max-nsec3-iterations max-packet-cache-entries
        max-queue-length max-signature-cache-entries negquery-cache-ttl no-shuffle
        out-of-zone-additional-processing overload-queue-length prevent-self-notification
        query-cache-ttl queue-limit receiver-threads recursive-cache-ttl retrieval-threads reuseport
        secondary-check-signature-freshness signing-threads slave-cycle-interval tcp-fast-open
        upgrade-unknown-types xfr-cycle-interval zone-cache-refresh-interval
        zone-metadata-cache-ttl""",
        Irrelevant(),
    ),
    # Details of features whose main setting or metadata is reported.
    **_each(
        """allow-recursion allow-unsigned-autoprimary allow-unsigned-supermaster carbon-instance
        carbon-interval carbon-namespace carbon-ourname proxy-protocol-maximum-size""",
        Irrelevant(),
    ),
    # Features that need no switch here.
    **_each(
        """master outgoing-axfr-expand-alias primary secondary secondary-do-renotify slave
        slave-renotify""",
        Irrelevant(),
    ),
    **_each("default-publish-cdnskey default-publish-cds", _CDS),
    **_each("default-soa-edit default-soa-edit-signed", _SOA_EDIT),
    **_each("query-local-address query-local-address6", _SOURCE),
    **_each(
        "autosecondary supermaster superslave",
        Reported("a NOTIFY creates no zone.", "Add a catalog zone to transfers.secondaries.", OFF),
    ),
    **_each(
        "direct-dnskey direct-dnskey-signature",
        Reported("the cluster builds and signs the DNSKEY RRset of zones that it signs.", "", OFF),
    ),
    **_each(
        "experimental-lua-policy-script lua-global-include-dir lua-prequery-script",
        Reported("no Lua code runs here.", equivalent=_UNSET),
    ),
    **_each(
        "max-tcp-connection-duration max-tcp-transactions-per-conn",
        Reported("a TCP connection stays open while it is in use.", equivalent=("0",)),
    ),
    "allow-notify-from": Reported(
        "a zone's primaries may send NOTIFY.", equivalent=_EVERYBODY, gap=Gap.ADMITS_MORE
    ),
    "allow-unsigned-notify": Reported(
        "a zone's primaries may send NOTIFY.", equivalent=_ON, gap=Gap.ADMITS_MORE
    ),
    "axfr-lower-serial": Reported("a lower serial starts no transfer.", "Use RETRANSFER.", OFF),
    "carbon-server": Reported("no metrics are pushed.", "Scrape nodes.ID.metrics_loc.", _UNSET),
    "delay-notifications": Reported("NOTIFY is sent without this delay.", equivalent=("0",)),
    "disable-tcp": Reported("the nodes answer over TCP too.", equivalent=OFF),
    "edns-cookie-secret": Reported("the cluster has its own secret for cookies.", "", _UNSET),
    "edns-subnet-processing": Reported(
        "Client Subnet counts only from listed resolvers.",
        "List them in access.client_subnet.",
        OFF,
    ),
    "enable-gss-tsig": _GSS,
    "forward-notify": Reported("NOTIFY is not forwarded.", "See transfers.notify.", _UNSET),
    "log-dns-queries": Reported("queries are not logged.", "Set logging.query_log.", OFF),
    "lua-axfr-script": _AXFR_SCRIPT,
    "lua-dnsupdate-policy-script": Reported(
        "the script decides on all updates, so no client gets a right to update.",
        "Write its policy as rules of accounts.",
        _UNSET,
    ),
    "lua-health-checks-interval": Reported(
        "pools are checked every 5 s, unless their LUA record has an interval.", equivalent=("5",)
    ),
    "lua-records-insert-whitespace": Reported(
        "the strings of a LUA record are joined without spaces.", equivalent=OFF
    ),
    "max-tcp-connections": Reported("limits.tcp_connections applies.", equivalent=("20",)),
    "max-tcp-connections-per-client": Reported(
        "limits.tcp_connections_per_address applies.", equivalent=("0",)
    ),
    "only-notify": Reported(
        "all servers in the NS records are notified.",
        "Set transfers.notify_ns to false, and list the servers in transfers.notify.",
        _EVERYBODY,
    ),
    "protobuf-servers": Reported("queries are not exported.", "See logging.dnstap.", _UNSET),
    "proxy-protocol-from": Reported(
        "PROXY headers are not accepted.", "List the proxies in access.proxy.", _UNSET
    ),
    "recursor": Reported("the node resolves by itself.", "See recursion.upstreams.", ("", "no")),
    "resolve-across-zones": Reported("answers may follow a CNAME into another zone.", "", _ON),
    "resolver": Reported(
        "the node resolves ALIAS targets by itself.", "See recursion.upstreams.", ("", "no")
    ),
    "server-id": Reported("each node answers with its own id.", "See identity.server_id.", _UNSET),
    "svc-autohints": Reported("address hints are not filled in.", "Write the addresses.", OFF),
    "tcp-idle-timeout": Reported("limits.tcp_idle_s applies.", equivalent=("5",)),
    "trusted-notification-proxy": Reported(
        "its NOTIFY messages are refused.", "Add an allow notify rule to transfers.rules.", _UNSET
    ),
    "udp-truncation-threshold": Reported(
        "UDP replies have at most 1232 octets.", equivalent=("1232",)
    ),
    "workaround-11804": Reported("a transfer has many records in each message.", equivalent=OFF),
    "xfr-max-received-mbytes": Reported(
        "incoming transfers have the cluster's own limits.", equivalent=("100",)
    ),
}


def _class_of(row: Row) -> Imported | Reported:
    if row.support is not REFUSED:
        return Imported()
    consequence = row.difference[0].lower() + row.difference[1:]
    return Reported(consequence, equivalent=tuple(map(str.lower, row.equivalent)))


METADATA: Final[StatementTable] = {
    **{name.lower(): _class_of(row) for row in TABLE["Metadata kind"] for name in row.names},
    # The import treats these kinds differently from the API.
    **_each("api-rectify axfr-master-tsig enable-lua-records nsec3param", Imported()),
    **_each("catalog-hash ixfr notify-dnsupdate presigned slave-renotify", Irrelevant()),
    **_each("gss-acceptor-principal gss-allow-axfr-principal", _GSS),
    **_each("publish-cdnskey publish-cds", _CDS),
    "axfr-source": _SOURCE,
    "lua-axfr-script": _AXFR_SCRIPT,
    "soa-edit": _SOA_EDIT,
    "soa-edit-api": Reported("each change increases the serial.", "", ("", "default", "increase")),
}
