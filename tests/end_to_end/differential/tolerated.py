"""The differences from PowerDNS that remain. Each names the row of the table that explains it."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from fnmatch import fnmatchcase
from functools import reduce
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, urlsplit

from tests.end_to_end.differential.sequences import APEX, LENIENT_CONTENTS, ZONE, Request


@dataclass(frozen=True)
class Difference:
    """Two values at *path* in the replies to *question*, after the requests in *history*. A missing
    value is None. *zone* is the zone of the last request, as PowerDNS showed it before."""

    history: tuple[Request, ...]
    question: tuple[Any, ...]
    path: tuple[str, ...]
    theirs: Any
    ours: Any
    their_error: str
    our_error: str
    zone: dict[str, Any]
    their_reply: dict[str, Any]
    our_reply: dict[str, Any]

    @property
    def request(self) -> Request:
        """The last request."""
        return self.history[-1]

    def is_at(self, *patterns: str) -> bool:
        """Return whether the path, joined with slashes, matches one of the glob *patterns*."""
        return any(fnmatchcase("/".join(self.path), pattern) for pattern in patterns)

    @property
    def is_refused(self) -> bool:
        """Whether only the node found the request invalid."""
        return self.is_at("reply/status") and self.ours == 422

    @property
    def is_stricter(self) -> bool:
        """Whether the node refused a request that PowerDNS accepted."""
        return self.is_refused and self.theirs < 300

    def is_accepted_despite(self, *errors: str) -> bool:
        """Return whether the node accepted a request that PowerDNS refused with one of *errors*."""
        is_accepted = self.is_at("reply/status") and self.ours < 300
        return is_accepted and any(error in self.their_error for error in errors)

    def __str__(self) -> str:
        return "\n".join((
            *map(str, self.history),
            f"{'/'.join(self.path)} differs for {' '.join(map(str, self.question))}",
            f"  PowerDNS: {self.theirs} {self.their_error}",
            f"  dns-node: {self.ours} {self.our_error}",
        ))  # fmt: skip


Predicate = Callable[[Difference], bool]


class Tolerance(NamedTuple):
    """Tolerates what *matches*. If it *diverges*, the servers have different states afterwards."""

    row: str
    matches: Predicate
    diverges: bool


TOLERANCES: list[Tolerance] = []


def find_tolerance(difference: Difference) -> Tolerance | None:
    """Return the tolerance for *difference*, or None if it is a fault."""
    return next((each for each in TOLERANCES if each.matches(difference)), None)


def _row(row: str, *, diverges: bool = False) -> Callable[[Predicate], Predicate]:
    def register(matches: Predicate) -> Predicate:
        TOLERANCES.append(Tolerance(row, matches, diverges))
        return matches

    return register


@_row("Zone.serial")
def _serials(found: Difference) -> bool:
    return found.is_at("*/serial", "*/edited_serial") and None not in (found.theirs, found.ours)


@_row("Zone.notified_serial")
def _notified_serial(found: Difference) -> bool:
    return found.is_at("*/notified_serial", "*/last_check") and found.ours == 0


@_row("Request.GET /servers")
def _version(found: Difference) -> bool:
    return found.is_at("reply/*/version") and found.ours is not None


@_row("Zone.nameservers", diverges=True)
def _default_apex_records(found: Difference) -> bool:
    if found.is_at("reply/body/rrsets/* NS"):
        return found.request.fields.get("nameservers") == [] and found.theirs is None
    return found.is_at("reply/body/rrsets/* SOA/records/a.misconfigured.*")


@_row("RRSet.name", diverges=True)
def _international_names(found: Difference) -> bool:
    is_ascii = all(str(each["name"]).isascii() for each in found.request.rrsets)
    return not is_ascii and found.is_accepted_despite("unsupported characters")


@_row("RRSet.type", diverges=True)
def _conflicts_with_records_that_are_not_served(found: Difference) -> bool:
    if not found.is_accepted_despite("Conflicts with", "CNAME has more than one"):
        return False
    served = {key: count for key, count in _served_after(found).items() if count}
    aliases = {name for name, rrtype in served if rrtype == "CNAME"}
    return sum(count for (name, _), count in served.items() if name in aliases) == len(aliases)


def _served_after(found: Difference) -> dict[tuple[str, str], int]:
    """Return how many enabled records each name and type would have after the last request."""
    records = {
        (each["name"], each["type"]): each["records"].values()
        for each in found.zone["rrsets"].values()
    }
    for each in found.request.rrsets:
        if each["changetype"] == "DELETE":
            records[each["name"].lower(), each["type"]] = []
        elif each["records"] is not None:
            records[each["name"].lower(), each["type"]] = each["records"]
    return {key: sum(not each.get("disabled") for each in records[key]) for key in records}


@_row("RRSet.type")
def _nested_delegations(found: Difference) -> bool:
    if not found.is_at("dns/authority/* NS"):
        return False
    lower = "".join(found.their_reply["authority"]).removesuffix(" NS")
    higher = lower.partition(".")[2]
    return higher != APEX and bool(_served_after(found).get((higher, "NS")))


@_row("RRSet.type")
def _cname_loops(found: Difference) -> bool:
    if not found.is_at("dns/*") or found.their_reply["rcode"] != "SERVFAIL":
        return False
    chain = found.our_reply["answer"]
    targets = {f"{target} CNAME" for each in chain.values() for target in each["records"]}
    return bool(targets) and targets <= set(chain)


@_row("RRSet.ttl")
def _ttl_without_records(found: Difference) -> bool:
    if not found.is_at("*/body/rrsets/*/ttl"):
        return False
    return not found.our_reply["body"]["rrsets"][found.path[3]]["records"]


@_row("RRSet.changetype", diverges=True)
def _apex_records_stay(found: Difference) -> bool:
    if not found.is_stricter or found.request[:2] != ("PATCH", ZONE):
        return False
    return not all(_served_after(found)[APEX, each] for each in ("SOA", "NS"))


def _sends(found: Difference, field: str, *values: Any) -> bool:
    """Return whether *field* has one of *values* anywhere in the last request."""
    return any(f'"{field}": {json.dumps(value)}' in str(found.request) for value in values)


@_row("Record.content", diverges=True)
def _zone_file_syntax(found: Difference) -> bool:
    return found.is_accepted_despite(*(content for _, content in LENIENT_CONTENTS), "non-hostname")


@_row("Record.content", diverges=True)
def _hexadecimal_digits_keep_their_case(found: Difference) -> bool:
    return found.is_at("zone/* SSHFP/records/*") and _sends(
        found, "content", found.path[-1].upper()
    )


@_row("Record.disabled", diverges=True)
def _other_forms_of_booleans(found: Difference) -> bool:
    return found.is_accepted_despite("'disabled'") and _sends(found, "disabled", 0, 1, "true")


@_row("Comment.modified_at", diverges=True)
def _invalid_times(found: Difference) -> bool:
    return found.is_accepted_despite("Server Error") and _sends(found, "modified_at", "today")


@_row("Parameter.rrset_name")
def _filtered_zones(found: Difference) -> bool:
    query = dict(parse_qsl(urlsplit(found.request.target).query))
    if "rrset_name" not in query or not found.is_at("reply/body/rrsets/*"):
        return False
    name, rrtype = found.path[3].split()[:2]
    if (name, rrtype) != (query["rrset_name"].lower(), query.get("rrset_type", rrtype)):
        return found.ours is None
    # The node must agree with what PowerDNS shows without a filter.
    return found.ours == reduce(
        lambda value, key: (value or {}).get(key), found.path[2:], found.zone
    )


@_row("Cryptokey.privatekey")
def _private_keys_stay_secret(found: Difference) -> bool:
    return found.is_at("reply/body/privatekey") and found.ours is None


@_row("Cryptokey.ds")
def _digests(found: Difference) -> bool:
    return found.is_at("*/ds/[14]") or (found.is_at("*/cds") and found.theirs is None)


_KEYS = "Request.GET POST zones/{zone}/cryptokeys"


@_row(_KEYS, diverges=True)
def _zones_stay_valid(found: Difference) -> bool:
    reasons = "but no signatures", "no published key would sign", "at most 8 keys"
    return found.is_stricter and any(reason in found.our_error for reason in reasons)


@_row("Cryptokey.algorithm", diverges=True)
def _default_algorithm_of_a_zsk(found: Difference) -> bool:
    return found.is_accepted_despite("Creating an algorithm -1")


@_row("Cryptokey.active", diverges=True)
def _first_key_is_active(found: Difference) -> bool:
    return (
        found.is_at("reply/body/active")
        and _sends(found, "active", None)
        and not found.zone.get("dnssec", False)
    )


@_row("Cryptokey.published")
def _unsigned_zones_publish_no_keys(found: Difference) -> bool:
    return found.is_at("signing/published") and not found.ours and not found.their_reply["SOA"]


@_row("Cryptokey.keytype")
def _roles_of_keys_that_are_not_in_use(found: Difference) -> bool:
    if not found.is_at("*/keytype", "*/ds"):
        return False
    key = reduce(dict.get, found.path[1:-1], found.our_reply)
    return not key["active"] and (key["flags"], key["keytype"]) in ((256, "zsk"), (257, "ksk"))


@_row("Zone.dnssec", diverges=True)
def _signing_ends_only_without_a_ds_record(found: Difference) -> bool:
    return found.is_stricter and _sends(found, "dnssec", False) and found.zone.get("dnssec", False)


def _refused(row: str, field: str, *values: Any) -> None:
    """Tolerate that the node refuses requests in which *field* has one of *values*."""
    _row(row, diverges=True)(lambda found: found.is_refused and _sends(found, field, *values))


_refused("Zone.nsec3param", "nsec3param", "1 0 1 ab", "none")
_refused("RRSet.ttl", "ttl", -1, "soon")
_refused("Record.content", "content", "1 . ipv4hint=auto")
_refused("Zone.kind", "kind", "nonsense")
_refused("Zone.catalog", "catalog", "catalog.test.")
_refused("TSIGKey.algorithm", "algorithm", "none")


@_row("Zone.masters", diverges=True)
def _primary_zones_only_store_masters(found: Difference) -> bool:
    if found.request.fields.get("kind", found.zone["kind"]) == "Slave":
        return False
    is_retrieval = found.is_stricter and found.request.target.endswith("/axfr-retrieve")
    return is_retrieval or found.is_accepted_despite("is not an IP address")


@_row("Request.PUT zones/{zone}/axfr-retrieve")
def _retrieval_is_awaited(found: Difference) -> bool:
    return found.is_at("reply/body/result") and found.request.target.endswith("/axfr-retrieve")


@_row("Request.GET PUT PATCH DELETE zones/{zone}", diverges=True)
def _secondary_zones_are_read_only(found: Difference) -> bool:
    return found.is_stricter and found.request.method == "PATCH" and found.zone["kind"] == "Slave"


@_row("TSIGKey.name", diverges=True)
def _keys_keep_their_names(found: Difference) -> bool:
    name, target = found.request.fields.get("name"), found.request.target
    is_renamed = "/tsigkeys/" in target and name is not None and not target.endswith(f"/{name}.")
    return is_renamed and found.is_refused


_METADATA = "Request.GET POST zones/{zone}/metadata"


@_row(_METADATA)
def _status_of_deleting_metadata(found: Difference) -> bool:
    is_deletion = found.request.method == "DELETE" and "/metadata/" in found.request.target
    return is_deletion and (found.theirs, found.ours) == (200, 204)


@_row(_METADATA)
def _any_kind_can_be_read(found: Difference) -> bool:
    return found.request.method == "GET" and found.is_accepted_despite("Unsupported metadata kind")


@_row("Metadata kind.TSIG-ALLOW-AXFR", diverges=True)
def _transfer_keys_can_be_set_as_metadata(found: Difference) -> bool:
    return found.is_accepted_despite("Unsupported metadata kind 'TSIG-ALLOW-AXFR'")


@_row("Metadata.metadata", diverges=True)
def _only_existing_keys_are_listed(found: Difference) -> bool:
    deletions = (each.target for each in found.history if each.method == "DELETE")
    names = [target.split("/")[-1][:-1] for target in deletions if "/tsigkeys/" in target]
    if found.is_stricter:
        return any(name in names for name in found.request.fields.get("metadata") or ())
    is_listing = found.is_at("zone/body/master_tsig_key_ids/*", "access/metadata/TSIG-*")
    return is_listing and found.ours is None and any(name in found.theirs for name in names)


@_row("Metadata kind.TSIG-ALLOW-DNSUPDATE")
def _signed_updates_need_a_listed_key(found: Difference) -> bool:
    if not found.is_at("access/update/* *"):
        return False
    listed = found.their_reply["metadata"].get("TSIG-ALLOW-DNSUPDATE", ())
    # A listed key works from loopback, as with the default of allow-dnsupdate-from in PowerDNS.
    return found.path[-1].split()[1] in listed if found.ours else not listed
