"""Our handling of each request, parameter, field and metadata kind of the PowerDNS API.

The API, `/api/docs` and the importer read `TABLE`. `scripts/generate` copies it into the manual.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Any, Final

from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import ProblemItem


class Support(Enum):
    """How a part of the API is treated."""

    APPLIED = "applied"
    STORED = "stored"
    """It is returned as it was written, and has no effect."""
    READ_ONLY = "read-only"
    """It is ignored in requests, as in PowerDNS."""
    REFUSED = "refused"


APPLIED, STORED, READ_ONLY, REFUSED = Support


@dataclass(frozen=True, slots=True)
class Row:
    """The *support* for the comma-separated names in *listed*, and the *difference* from PowerDNS.
    A name like ``kind=Producer`` stands for one value of a field. A refused metadata kind may
    have the *equivalent* values, which describe what dns-node always does."""

    listed: str
    support: Support
    difference: str = ""
    equivalent: tuple[str, ...] = ()

    @property
    def names(self) -> list[str]:
        """The names in the row."""
        return self.listed.split(", ")


_REQUESTS: Final = (
    Row("GET /servers, GET /servers/localhost", APPLIED, "The version is 5.1.0-dnsnode."),
    Row("GET config, GET statistics", APPLIED,
        "There are only the settings that clients read, and dns-node's own counters."),
    Row("GET search-data, GET zones, GET zones/{zone}/export", APPLIED),
    Row("POST zones", APPLIED, "A public suffix needs `?force=true`."),
    Row("GET PUT PATCH DELETE zones/{zone}", APPLIED,
        "Removing most of a zone needs `?force=true`. "
        "The records of a secondary zone can't be edited."),
    Row("PUT zones/{zone}/axfr-retrieve", APPLIED,
        "The reply waits for the transfer, and has status 422 if that fails."),
    Row("PUT zones/{zone}/notify", APPLIED,
        "Any account that sees the zone may ask. A quiet cluster sends nothing."),
    Row("PUT zones/{zone}/rectify, PUT cache/flush", APPLIED,
        "Every change does this by itself, so the request adds nothing."),
    Row("GET POST zones/{zone}/cryptokeys, GET PUT DELETE zones/{zone}/cryptokeys/{key}", APPLIED,
        "A change after which the zone would not validate is refused. A zone has up to 8 keys."),
    Row("GET POST zones/{zone}/metadata, GET PUT DELETE zones/{zone}/metadata/{kind}", APPLIED,
        "Reading an unknown kind gives an empty list. DELETE gives status 204."),
    Row("GET POST tsigkeys, GET PUT DELETE tsigkeys/{key}", APPLIED,
        "A key is an account. One that also has a token or a password can't be deleted here."),
    Row("GET views, GET POST views/{view}, DELETE views/{view}/{zone}, GET networks, "
        "GET PUT networks/{address}/{prefix}", APPLIED,
        "A [variant](#views) depends on its base zone and its view."),
    Row("GET autoprimaries", APPLIED, "The list is empty."),
    Row("POST autoprimaries, DELETE autoprimaries/{ip}/{nameserver}", REFUSED,
        "A NOTIFY creates no zone. Use a zone of the kind Consumer."),
    Row("GET DELETE tsigkeys/{key}/{algorithm}", REFUSED,
        "A name has only one key, so leave out the algorithm."),
    Row("GET backends/{backend}/storageversion, GET /error", REFUSED, "There is no counterpart."),
)  # fmt: skip

_PARAMETERS: Final = (
    Row("zone, dnssec, rrsets, record_count, include_disabled, q, max, "
        "object_type, statistic, domain, name, view", APPLIED),
    Row("rrset_name, rrset_type", APPLIED,
        "Unlike in PowerDNS 4.7, the reply has disabled records, and no comments of other names."),
    Row("includerings", APPLIED, "There are no rings."),
    Row("primary", REFUSED, "A zone is transferred only from its `masters`."),
)  # fmt: skip

_ZONE: Final = (
    Row("name", APPLIED),
    Row("nameservers", APPLIED, "A new zone without SOA or NS gets them from `auto_zones`."),
    Row("dnssec", APPLIED,
        "After `false`, the zone stays signed until no cache can have a DS record. "
        "`true` uses the former keys again."),
    Row("nsec3param", APPLIED, "It can be empty, `1 0 0 -` or `1 1 0 -` (RFC 9276)."),
    Row("master_tsig_key_ids", APPLIED),
    Row("kind", APPLIED, "Native and Master both send NOTIFY. An unknown kind is refused."),
    Row("masters", APPLIED, "A secondary zone needs at least one. Other zones only store them."),
    Row("slave_tsig_key_ids", APPLIED, "It takes one key, and only for a secondary zone."),
    Row("rrsets", APPLIED, "PUT accepts only the current records; change them with PATCH."),
    Row("account", STORED),
    Row("api_rectify", STORED, "Zones are always rectified."),
    Row("soa_edit, soa_edit_api", APPLIED,
        "They only choose between dates and Unix times as [serials](#serials). The `default` "
        "that octoDNS sends is returned as `DEFAULT`, so that DNSControl can read it."),
    Row("id, type, url, record_count", READ_ONLY),
    Row("serial, edited_serial", READ_ONLY, "A request that changes no record keeps the serial."),
    Row("notified_serial, last_check", READ_ONLY, "They are always 0."),
    Row("kind=Producer, catalog", REFUSED,
        "Only the catalog that `transfers.catalog` names is accepted. It lists the cluster's "
        "zones whatever their `catalog` says."),
    Row("nsec3narrow", REFUSED, "Zones are signed in advance, with a full NSEC3 chain."),
    Row("presigned", REFUSED, "Signatures in a transfer or a zone file are recognized without it."),
    Row("zone", APPLIED,
        "Only a new primary zone takes it. It is read like an uploaded zone file, so it needs "
        "an SOA record, and LUA records are left out."),
)  # fmt: skip

_METADATA_KINDS: Final = (
    Row("ALLOW-AXFR-FROM", APPLIED, "`AUTO-NS` is refused. Loopback addresses must be listed too."),
    Row("TSIG-ALLOW-AXFR, ALSO-NOTIFY", APPLIED,
        "Both can be changed. The first key signs NOTIFY only to the servers in `ALSO-NOTIFY`."),
    Row("ALLOW-DNSUPDATE-FROM, TSIG-ALLOW-DNSUPDATE", APPLIED,
        "They don't cover SOA and NS at the apex. Without listed keys, they allow only unsigned "
        "updates, and loopback addresses must be listed too. A listed key works from loopback."),
    Row("X-*", STORED),
    Row("AXFR-MASTER-TSIG, NSEC3PARAM, SOA-EDIT, SOA-EDIT-API, API-RECTIFY", REFUSED,
        "Change the zone's fields instead."),
    Row("IXFR, NOTIFY-DNSUPDATE, SLAVE-RENOTIFY", REFUSED, "This is always on.", ("1",)),
    Row("SOA-EDIT-DNSUPDATE", REFUSED, "Each change raises the serial.", ("DEFAULT", "INCREASE")),
    Row("PUBLISH-CDS", REFUSED, "The cluster publishes SHA-256 digests by itself.", ("2",)),
    Row("PUBLISH-CDNSKEY", REFUSED, "The cluster publishes these records by itself.", ("1",)),
    Row("PRESIGNED, CATALOG-HASH", REFUSED, "The cluster manages this by itself."),
    Row("GSS-ACCEPTOR-PRINCIPAL, GSS-ALLOW-AXFR-PRINCIPAL", REFUSED,
        "Kerberos clients get their rights from rules."),
    Row("AXFR-SOURCE", REFUSED, "Set `nodes.ID.source_addresses`."),
    Row("FORWARD-DNSUPDATE", REFUSED, "Updates are not forwarded. Send them to the primary."),
    Row("ENABLE-LUA-RECORDS, LUA-AXFR-SCRIPT", REFUSED, "No Lua code runs here."),
    Row("NSEC3NARROW, RFC1123-CONFORMANCE, SIGNALING-ZONE", REFUSED, "This is always off.", ("0",)),
)  # fmt: skip

TABLE: Final[Mapping[str, tuple[Row, ...]]] = {
    "Request": _REQUESTS,
    "Parameter": _PARAMETERS,
    "Zone": _ZONE,
    "RRSet": (
        Row("name", APPLIED, "Any valid name is accepted. International names become Punycode."),
        Row("type", APPLIED,
            "Only served records conflict with a CNAME, once the whole request is applied. Of "
            "nested delegations, the highest is served. A CNAME loop does not give SERVFAIL."),
        Row("ttl", APPLIED, "It is 0 to 2147483647. An RRset that has only comments keeps it."),
        Row("changetype, records", APPLIED,
            "A zone keeps its SOA and at least one [NS record](#zones-without-name-servers)."),
        Row("comments", STORED,
            "The nth comment stays with the nth record. Comments are deleted with their RRset."),
        Row("write_unchanged", REFUSED, "Records have no modification time to update."),
    ),
    "Record": (
        Row("content", APPLIED,
            "Any zone file syntax with absolute names is accepted. `auto` hints are refused. "
            "Hexadecimal digits keep their case."),
        Row("disabled", APPLIED, 'The values 0, 1, "true" and "false" are accepted too. '
            "A disabled SOA [suspends the zone](../guides/records.md#suspend-a-zone), whose "
            "`serial` does not become 0."),
        Row("modified_at", READ_ONLY, "It is not returned."),
    ),
    "Comment": (Row("content, account, modified_at", STORED, "An invalid time is replaced."),),
    "Cryptokey": (
        Row("keytype", APPLIED,
            "The default is `csk`. An inactive key may be a `zsk` or `ksk` instead of a `csk`. A "
            "KSK stays a `csk` until its ZSK is published."),
        Row("active, published", APPLIED,
            "The first key is active by default. Without an active key, none is published, "
            "and the keys outlast the deletion of their zone."),
        Row("privatekey, content", APPLIED, "Private keys are never returned."),
        Row("algorithm, bits", APPLIED,
            "The default is ECDSAP256SHA256, also for a ZSK. "
            "New keys can't use SHA-1. RSA has 1024 to 4096 bits."),
        Row("id, type, dnskey, flags, ds, cds", READ_ONLY,
            "The id is the key tag. Digests are SHA-256. CDS records need no metadata."),
    ),
    "TSIGKey": (
        Row("name", APPLIED, "It is shown in lower case, and can't be changed."),
        Row("algorithm", APPLIED, "An unknown algorithm gives status 422."),
        Row("key", APPLIED, "It has 10 to 512 octets, and is shown only if this API created it."),
        Row("id, type", READ_ONLY),
    ),
    "Autoprimary": (Row("ip, nameserver, account", REFUSED, "A NOTIFY creates no zone."),),
    "Metadata": (
        Row("kind, metadata", APPLIED,
            "Invalid addresses and unknown keys are refused. A deleted key is no longer listed."),
    ),
    "Metadata kind": _METADATA_KINDS,
}  # fmt: skip
"""The rows by section. Objects have the names of PowerDNS's API description."""

_ROWS: Final = {
    (section, name.lower()): row
    for section, rows in TABLE.items()
    for row in rows
    for name in row.names
}


def find_row(section: str, name: str) -> Row | None:
    """Return the row for *name*, or None if PowerDNS does not know that name."""
    return _ROWS.get((section, "x-*" if name.startswith("X-") else name.lower()))


def refusals(section: str, fields: Any) -> Iterator[str]:
    """Yield a message for each refused member of the JSON object *fields*. Empty and false values
    pass, because clients send them for everything that they don't use."""
    for name, value in fields.items() if isinstance(fields, dict) else ():
        for subject in (name, f"{name}={value}") if isinstance(value, str) else (name,):
            if value and (row := find_row(section, subject)) and row.support is REFUSED:
                yield f"'{subject}' is not supported. {row.difference}"


def check_fields(section: str, fields: Any) -> None:
    """Raise ActionError if the JSON object *fields* has `refusals`."""
    if found := list(refusals(section, fields)):
        raise ActionError(Code.INVALID, *map(ProblemItem, found))


def requests() -> Iterator[tuple[str, str, Row]]:
    """Yield the method, the full path and the row of each request."""
    for row in _REQUESTS:
        for *methods, path in map(str.split, row.names):
            base = "/api/v1" if path.startswith("/") else "/api/v1/servers/localhost/"
            yield from ((method, base + path, row) for method in methods)
