"""Finds mistakes in the names of a record set that show without a lookup: invalid host names, and
names that lacked their final dot in a zone file."""

import re
from collections.abc import Iterator
from typing import Final

from dns_node.dns.zone.final_dots import is_doubled, looks_absolute
from dns_node.features.zone_checks.findings import Finding, FindingKind, finding, host_text
from dns_node.wire.names import (
    end_of_name,
    is_subdomain,
    is_wildcard,
    labels,
    lower,
    parse_name,
    relative_text,
)
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, CNAME, DNAME, HTTPS, MX, NS, PTR, SOA, SRV, SVCB, A

TARGET_AT: Final = {
    NS: 0, CNAME: 0, SOA: 0, PTR: 0, DNAME: 0, ALIAS: 0, MX: 2, SVCB: 2, HTTPS: 2, SRV: 6,
}  # fmt: skip
_HOST_LABEL: Final = re.compile(rb"(?!-)[a-z0-9-]+(?<!-)")
"""RFC 952, with the leading digits of RFC 1123 section 2.1."""
_HOST_RULE: Final = "Use only letters, digits and hyphens, with no hyphen at either end of a label."
_SPF_LABELS: Final = frozenset({b"_spf", b"_spf_verify", b"_spf_rate"})
"""Labels of the names that SPF's `exists` looks up (RFC 7208 section 5.7 and appendix D)."""
_REVERSE: Final = (parse_name("in-addr.arpa."), parse_name("ip6.arpa."))


def targets_of(rrset: RRset) -> list[WireName]:
    """Return the different names that the records of *rrset* point to."""
    if rrset.rrtype not in TARGET_AT:
        return []
    return list(dict.fromkeys(target_in(rrset.rrtype, rdata) for rdata in rrset.rdatas))


def target_in(rrtype: int, rdata: bytes) -> WireName:
    """Return the name that a record points to; *rrtype* must be in `TARGET_AT`."""
    start = TARGET_AT[rrtype]
    return lower(rdata[start : end_of_name(rdata, start)])


def subject_of(owner: WireName, rrtype: int) -> str:
    """Return the subject of a sentence about a record."""
    return f"The {type_text(rrtype)} record of {host_text(owner)}"


def is_misspelled(apex: WireName, owner: WireName, rrset: RRset) -> bool:
    """Return whether `check_spelling` or `check_final_dot` finds anything in *rrset*."""
    return any(check_spelling(apex, owner, rrset)) or any(
        check_final_dot(apex, owner, rrset.rrtype, target) for target in targets_of(rrset)
    )


def check_spelling(apex: WireName, owner: WireName, rrset: RRset) -> Iterator[Finding]:
    """Yield the findings for the *owner* of *rrset*, and for targets that must be host names."""
    rrtype, kind = rrset.rrtype, FindingKind.INVALID_HOST_NAME
    if _repeats_zone(owner, apex):
        text = f"The name {host_text(owner)} has the zone's name twice."
        hint = f'A final dot is probably missing: move its records to "{_meant(owner, apex)}".'
        yield finding(FindingKind.FINAL_DOT_MISSING, "targets", owner, text, hint)
    if rrtype in (A, AAAA, MX) and not _is_valid_owner(owner, rrtype):
        text = f"{host_text(owner)} has an address or an MX record, but is not a valid host name."
        hint = f"Rename it, because some programs reject it. {_HOST_RULE}"
        yield finding(kind, "targets", owner, text, hint)
    for target in _host_targets(owner, rrset):
        if not _are_host_labels(labels(target)):
            points = f"{subject_of(owner, rrtype)} points to {host_text(target)}"
            hint = f"Rename the host, because some programs reject its name. {_HOST_RULE}"
            yield finding(
                kind, "targets", owner, f"{points}, which is not a valid host name.", hint
            )


def _are_host_labels(parts: tuple[bytes, ...]) -> bool:
    return all(map(_HOST_LABEL.fullmatch, parts))


def _is_valid_owner(owner: WireName, rrtype: int) -> bool:
    parts = labels(owner)
    if rrtype == A and not _SPF_LABELS.isdisjoint(parts):
        return True
    if rrtype != MX and parts[:2] == (b"gc", b"_msdcs"):  # Active Directory's global catalog.
        return _are_host_labels(parts[2:])
    return _are_host_labels(parts[1:] if is_wildcard(owner) else parts)


def _host_targets(owner: WireName, rrset: RRset) -> list[WireName]:
    """Return those targets of *rrset* that must be host names."""
    rrtype = rrset.rrtype
    if rrtype in (SVCB, HTTPS):  # Priority 0 makes the record an alias (RFC 9460 section 2.4.2).
        return [target_in(rrtype, rdata) for rdata in rrset.rdatas if any(rdata[:2])]
    is_host = rrtype in (NS, MX, SRV, SOA) or (rrtype == PTR and is_address(owner))
    return targets_of(rrset) if is_host else []


def is_address(owner: WireName) -> bool:
    """Return whether *owner* is in a reverse zone, and not for DNS-SD (RFC 6763 section 11)."""
    return any(is_subdomain(owner, each) for each in _REVERSE) and b"_dns-sd" not in labels(owner)


def check_final_dot(
    apex: WireName, owner: WireName, rrtype: int, target: WireName
) -> list[Finding]:
    """Return a finding if *target* lacked its final dot, even if a wildcard makes it exist."""
    is_in_reverse_zone = rrtype == PTR and is_address(owner) and _may_lack_dot(target, apex)
    if not (is_in_reverse_zone or _repeats_zone(target, apex)):
        return []
    text = f"{subject_of(owner, rrtype)} points to {host_text(target)}."
    return [finding(FindingKind.FINAL_DOT_MISSING, "targets", owner, text, _add_dot(target, apex))]


def with_final_dot_hint(hint: str, target: WireName, apex: WireName) -> str:
    """Return the *hint* for a *target* that leads nowhere, changed if the target may have lacked
    its final dot."""
    if _repeats_zone(target, apex):
        return _add_dot(target, apex)
    if _may_lack_dot(target, apex):
        return f'{hint} If you meant "{_meant(target, apex)}", its final dot was missing.'
    return hint


def _add_dot(target: WireName, apex: WireName) -> str:
    return f'A final dot is probably missing: point the record to "{_meant(target, apex)}".'


def _repeats_zone(name: WireName, apex: WireName) -> bool:
    # In a top-level domain, a name such as net.net is ordinary.
    return is_doubled(name, apex) and len(labels(apex)) > 1


def _may_lack_dot(name: WireName, apex: WireName) -> bool:
    return is_subdomain(name, apex) and looks_absolute(relative_text(name, apex))


def _meant(name: WireName, apex: WireName) -> str:
    return f"{relative_text(name, apex)}."
