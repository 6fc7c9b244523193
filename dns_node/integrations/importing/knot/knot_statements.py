"""The class of each section, statement and module in the reference manual of Knot DNS."""

from collections.abc import Mapping
from typing import Final

from dns_node.integrations.importing.model import keyed_reports as shared
from dns_node.integrations.importing.model.keyed_reports import OFF, classify
from dns_node.integrations.importing.model.statements import (
    Imported,
    Irrelevant,
    Reported,
    StatementTable,
)

QUERYACL: Final = "mod-queryacl"

_SERVER: Final = classify(
    (Imported(), "listen listen-tls listen-quic automatic-acl"),
    (
        Irrelevant(),
        "comment rundir user pidfile udp-workers tcp-workers background-workers async-start "
        "tcp-io-timeout tcp-remote-io-timeout tcp-reuseport tcp-fastopen quic-max-clients "
        "quic-outbuf-max-size quic-idle-close-timeout remote-pool-limit remote-pool-timeout "
        "remote-retry-delay socket-affinity dbus-init-delay tcp-handshake-timeout "
        "tcp-reply-timeout",
    ),
    (shared.IDENTITY, "identity version nsid"),
    (shared.TCP_LIMITS, "tcp-idle-timeout tcp-max-clients max-tcp-clients"),
    (shared.UDP_SIZE, "udp-max-payload udp-max-payload-ipv4 udp-max-payload-ipv6"),
    (shared.UDP_SIZE, "max-udp-payload max-ipv4-udp-payload max-ipv6-udp-payload"),
    (shared.CERTIFICATE, "key-file cert-file"),
    (shared.TRUST, "ca-file"),
    (shared.ROTATION, "answer-rotation"),
    (shared.PROXY, "proxy-allowlist"),
    (
        Reported("client subnets are ignored.", "Set access.client_subnet.", OFF),
        "edns-client-subnet",
    ),
    (Reported("no D-Bus signals are sent.", "See alarms.webhook.", OFF), "dbus-event"),
)
_ZONE: Final = classify(
    (
        Imported(),
        "storage file master notify acl module dnssec-signing zonefile-load zonefile-sync "
        "journal-content catalog-role catalog-template catalog-zone",
    ),
    (
        Irrelevant(),
        "comment semantic-checks journal-max-usage journal-max-depth adjust-threads "
        "max-journal-usage max-journal-depth ixfr-by-one ixfr-from-axfr ixfr-benevolent "
        "notify-delay update-delay",
    ),
    (
        Reported(
            "its signature lifetimes and rollover delays don't apply.",
            "See docs/reference/signing.md.",
        ),
        "dnssec-policy",
    ),
    (Reported("updates are not forwarded to this server.", "", ("",)), "ddns-master"),
    (Reported("the zone is not pinned to one primary.", "", OFF), "master-pin-tolerance"),
    (Reported("secondaries may use IXFR.", "", ("on", "true")), "provide-ixfr"),
    (Reported("records without a TTL may get another one.", "Add $TTL."), "default-ttl"),
    (Reported("records of these types in the file are imported too."), "zonefile-skip"),
    (shared.ZONE_SIZE, "zone-max-size max-zone-size"),
    (shared.VERIFICATION, "dnssec-validation zonemd-verify external-validation"),
    (Reported("DS records are not sent to the parent by updates.", "", ("",)), "ds-push"),
    (Reported("no ZONEMD record is added or removed.", "", OFF), "zonemd-generate"),
    (
        Reported("new serials don't follow this scheme.", "", ("increment",)),
        "serial-policy serial-modulo",
    ),
    (
        Reported("records are no longer generated from other zones.", is_loss=True),
        "reverse-generate include-from",
    ),
    (
        shared.TIMERS,
        "refresh-min-interval refresh-max-interval retry-min-interval retry-max-interval "
        "expire-min-interval expire-max-interval min-refresh-interval max-refresh-interval",
    ),
    (Reported("the cluster's catalog has no groups."), "catalog-group"),
    (Reported("requests to primaries don't carry this option."), "request-edns-option"),
    (shared.ANSWER_FORM, "disable-any"),
)
_REMOTE: Final = classify(
    (Imported(), "id address via key automatic-acl"),
    (Irrelevant(), "comment"),
    (
        Reported(
            "connections to this server are not encrypted, and no certificate is checked.",
            'For a primary, add "tls" to its entries in transfers.secondaries.',
            OFF,
        ),
        "tls quic cert-key cert-hostname",
    ),
    (Reported("NOTIFY is sent after transfers too.", "", OFF), "block-notify-after-transfer"),
    (Reported("requests to this server may use EDNS.", "", OFF), "no-edns"),
)
_ACL: Final = classify(
    (
        Imported(),
        "id address key remote action protocol deny cert-key cert-hostname update-type "
        "update-owner update-owner-match update-owner-name",
    ),
    (Irrelevant(), "comment"),
)
_DATABASE: Final = classify(
    (Imported(), "storage journal-db kasp-db"),
    (
        Irrelevant(),
        "comment journal-db-mode journal-db-max-size kasp-db-max-size timer-db timer-db-max-size "
        "timer-db-sync catalog-db-max-size max-journal-db-size max-kasp-db-size max-timer-db-size",
    ),
    (Reported("the member zones in this database are not read.", is_loss=True), "catalog-db"),
)
_ZONE_DATABASE: Final = Reported(
    "zones in Redis are neither read nor written.", "Import them by zone transfer.", ("-1",)
)
_ZONE_IN_DATABASE: Final = classify((_ZONE_DATABASE, "zone-db-input zone-db-output"))

TABLES: Final[Mapping[str, StatementTable]] = {
    "server": _SERVER,
    "database": _DATABASE
    | classify(
        (_ZONE_DATABASE, "zone-db-listen zone-db-tls zone-db-cert-key zone-db-cert-hostname")
    ),
    "key": classify((Imported(), "id algorithm secret"), (Irrelevant(), "comment")),
    "remote": _REMOTE,
    "remotes": classify((Imported(), "id remote"), (Irrelevant(), "comment")),
    "acl": _ACL,
    # Knot DNS 2 configures its databases in the default template.
    "template": _DATABASE | _ZONE | _ZONE_IN_DATABASE | classify((Imported(), "id global-module")),
    "zone": _ZONE | _ZONE_IN_DATABASE | classify((Imported(), "domain template")),
    QUERYACL: classify((Imported(), "id address interface"), (Irrelevant(), "comment")),
    "mod-geoip": classify(
        (Imported(), "id config-file ttl mode geodb-key"),
        (Irrelevant(), "comment dnssec policy"),
        (Reported("views use the node's own database.", "Set geo_database."), "geodb-file"),
    ),
}
"""The statements of each section."""

MODULES: Final = classify(
    (Imported(), QUERYACL),
    (Reported("the node's own rules for cookies apply.", "See cookies.enabled."), "mod-cookies"),
    (
        Reported(
            "the module is unreadable or in a secondary zone, so its records are missing.",
            is_loss=True,
        ),
        "mod-geoip",
    ),
    (shared.RATE_LIMIT, "mod-rrl"),
    (shared.DNSTAP, "mod-dnstap mod-probe"),
    (shared.STATISTICS, "mod-stats"),
    (Reported("queries are not forwarded.", "See recursion.routes."), "mod-dnsproxy"),
    (Reported("queries over UDP get full answers."), "mod-noudp"),
    (
        Reported(
            "the zone is unsigned here, and fails validation if its parent has a DS record.",
            is_loss=True,
        ),
        "mod-onlinesign",
    ),
    (
        Reported("the records that it generates are missing.", is_loss=True),
        "mod-synthrecord mod-whoami mod-authsignal",
    ),
)
"""The modules, which are reported for each zone that uses them."""

WHOLE_SECTIONS: Final = classify(
    (Irrelevant(), "module control log"),
    # These only take effect through a statement of a zone, which is reported.
    (Irrelevant(), " ".join(("keystore", "policy", "external", *MODULES))),
    (shared.STATISTICS, "statistics"),
    (shared.XDP, "xdp"),
    (
        Reported("these servers are not asked for DS records.", "See docs/reference/signing.md."),
        "submission",
    ),
    (Reported("DNSKEY records are not sent to other signers."), "dnskey-sync"),
)
"""The sections whose statements all have the same class."""
