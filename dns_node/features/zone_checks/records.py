"""Checks the records that refer to other names: aliases, delegations, MX, SRV, SPF and DMARC."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final

from dns_node.features.zone_checks.contents import NAMES_MAX, RRSETS_MAX, Contents, is_followed
from dns_node.features.zone_checks.dmarc import check_dmarc, is_meant_as_dmarc, is_policy_name
from dns_node.features.zone_checks.findings import (
    Finding,
    FindingKind,
    UncheckedError,
    finding,
    host_text,
)
from dns_node.features.zone_checks.internet import gather
from dns_node.features.zone_checks.lookups import BaseLookups
from dns_node.features.zone_checks.spelling import (
    check_final_dot,
    check_spelling,
    subject_of,
    targets_of,
    with_final_dot_hint,
)
from dns_node.features.zone_checks.spf import check_spf, is_meant_as_spf
from dns_node.service.slices import Slices
from dns_node.wire.names import ROOT, is_subdomain, labels, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, CNAME, DNAME, MX, NS, PTR, SRV, TXT, A

CONCURRENCY: Final = 8
TARGETS_MAX: Final = 50_000
"""Maximum number of records whose targets are looked up."""

_DANGLING: Final = {
    MX: FindingKind.MX_DANGLING,
    SRV: FindingKind.SRV_DANGLING,
    NS: FindingKind.NS_DANGLING,
    PTR: FindingKind.PTR_DANGLING,
}
_NULL_MX: Final = b"\0\0" + ROOT
_REVERSE: Final = (parse_name("in-addr.arpa."), parse_name("ip6.arpa."))
_PROOF_DOMAINS: Final = tuple(map(parse_name, (
    "acm-validations.aws.", "comodoca.com.", "sectigo.com.", "dcv.digicert.com.",
    "dv.googlehosted.com.", "domainverify.googlehosted.com.", "verify.bing.com.",
    "zmverify.zoho.com.", "verify.squarespace.com.",
)))  # fmt: skip
"""An alias into one of these domains proves ownership by itself; its target need not exist."""
_PROOF_MX: Final = parse_name("msv1.invalid.")
"""Microsoft 365 accepts an MX record that points below this name as proof of ownership."""


async def check_records(
    reactor: Any, apex: WireName, contents: Contents, lookups: BaseLookups
) -> list[Finding]:
    """Return the findings for the *contents* of the zone at *apex*."""
    results: dict[int, list[Finding]] = {}
    waiting, slices, targets = enumerate(contents.rrsets), Slices(reactor), 0

    async def work() -> None:
        nonlocal targets
        for number, (owner, rrset) in waiting:
            targets += len(rrset.rdatas)
            if targets > TARGETS_MAX:
                return
            await slices.rest()
            results[number] = await check_rrset(apex, owner, rrset, lookups)

    await gather(work() for _ in range(CONCURRENCY))
    findings = [each for number in sorted(results) for each in results[number]]
    if not contents.is_whole or targets > TARGETS_MAX:
        reason = (
            f"a check reads at most {NAMES_MAX:,} names, and follows at most {TARGETS_MAX:,} "
            f"records in {RRSETS_MAX:,} record sets"
        )
        error = UncheckedError(reason, "Check the other records with a tool for zone files.")
        what = "The rest of the zone"
        findings.append(error.as_finding(FindingKind.RECORD_UNCHECKED, "targets", apex, what))
    return findings


async def check_rrset(
    apex: WireName, owner: WireName, rrset: RRset, lookups: BaseLookups
) -> list[Finding]:
    """Return the findings for the *rrset* at *owner* in the zone at *apex*."""

    async def look_up(name: WireName, rrtype: int) -> Sequence[bytes]:
        return (await lookups.follow(name, rrtype)).rdatas

    findings, follows = list(check_spelling(apex, owner, rrset)), is_followed(apex, owner, rrset)
    texts: Sequence[bytes] = rrset.rdatas if rrset.rrtype == TXT else ()
    if any(map(is_meant_as_spf, texts)):
        findings += await check_spf(owner, texts, look_up)
    if rrset.rrtype == CNAME and is_policy_name(owner):
        with suppress(UncheckedError):  # The check of the target reports it.
            texts = await look_up(owner, TXT)
    if any(is_meant_as_dmarc(owner, each) for each in texts):
        findings += await check_dmarc(apex, owner, texts, look_up)
    for target in targets_of(rrset):
        found = await _check_target(apex, owner, rrset, target, lookups) if follows else []
        findings += found or check_final_dot(apex, owner, rrset.rrtype, target)
    return findings


async def _check_target(
    apex: WireName, owner: WireName, rrset: RRset, target: WireName, lookups: BaseLookups
) -> list[Finding]:
    rrtype = rrset.rrtype
    if target == ROOT:  # There is no such service (RFC 2782, RFC 7505).
        return _check_null_mx(owner, rrset) if rrtype == MX else []
    if rrtype == MX and is_subdomain(target, _PROOF_MX):
        return []
    if rrtype == NS and is_subdomain(target, owner):
        return _check_glue(apex, owner, target, lookups)
    check = _check_alias if rrtype in (CNAME, DNAME) else check_host
    try:
        return await check(apex, owner, rrtype, target, lookups)
    except UncheckedError as error:
        kind = FindingKind.RECORD_UNCHECKED
        return [error.as_finding(kind, "targets", owner, subject_of(owner, rrtype))]


def _check_glue(
    apex: WireName, cut: WireName, server: WireName, lookups: BaseLookups
) -> list[Finding]:
    """Check a name *server* within the delegated zone, which resolvers find only by its glue."""
    if not {A, AAAA}.isdisjoint(lookups.node_at(apex, server)):
        return []
    name = host_text(server)
    text = f"The delegation of {host_text(cut)} has no address (glue) for its name server {name}."
    hint = f"Add an A or AAAA record for {name} to the zone {host_text(apex)}."
    return [finding(FindingKind.CHILD_GLUE_MISSING, "targets", cut, text, hint)]


def _check_null_mx(owner: WireName, rrset: RRset) -> list[Finding]:
    if rrset.rdatas == (_NULL_MX,):
        return []
    text = f"The null MX record of {host_text(owner)} must stand alone, with preference 0."
    hint = 'If the name accepts no mail, keep only "MX 0 ."; otherwise remove the null MX record.'
    return [finding(FindingKind.NULL_MX_INVALID, "targets", owner, text, hint)]


async def _check_alias(
    apex: WireName, owner: WireName, rrtype: int, target: WireName, lookups: BaseLookups
) -> list[Finding]:
    # An ACME challenge exists only for a moment, and a classless reverse delegation (RFC 2317) has
    # aliases for unused addresses too.
    is_challenge = any(label.startswith(b"_acme-challenge") for label in labels(owner)[:2])
    if is_challenge or any(is_subdomain(owner, each) for each in _REVERSE):
        return []
    if any(is_subdomain(target, each) for each in _PROOF_DOMAINS):
        return []
    is_selector = b"_domainkey" in labels(owner)[1:]
    found = await lookups.follow(target, TXT if is_selector or is_policy_name(owner) else A)
    if found.exists:
        return []
    if is_selector and not found.is_loop and not is_subdomain(target, apex):
        text = f"{subject_of(owner, rrtype)} points to {host_text(target)}, which has no DKIM key."
        hint = "Keep it while you use that mail service: a spare selector gets its key later."
        return [finding(FindingKind.ALIAS_UNUSED, "targets", owner, text, hint)]
    why = found.why_empty
    if found.alias is not None and not found.is_loop:
        why = "is an alias of a name that does not exist"
    text = f"{subject_of(owner, rrtype)} points to {host_text(target)}, which {why}."
    hint = "Correct the target, or remove the record: whoever gets the target controls this name."
    hint = with_final_dot_hint(hint, target, apex)
    return [finding(FindingKind.ALIAS_DANGLING, "targets", owner, text, hint)]


async def check_host(
    apex: WireName, owner: WireName, rrtype: int, target: WireName, lookups: BaseLookups
) -> list[Finding]:
    """Check that a record's *target* has an address. Raises UncheckedError."""
    found = await lookups.any_address(target)
    points = f"{subject_of(owner, rrtype)} points to {host_text(target)}"
    if not found.rdatas:
        kind = _DANGLING.get(rrtype, FindingKind.ALIAS_DANGLING)
        hint = "Point it to a host name that has an A or AAAA record, or add such a record."
        hint = with_final_dot_hint(hint, target, apex)
        return [finding(kind, "targets", owner, f"{points}, which {found.why_empty}.", hint)]
    if found.alias is not None and rrtype != ALIAS:
        text = f"{points}, which is an alias. Not all programs follow it."
        hint = f"Point it to {host_text(found.alias)} instead."
        return [finding(FindingKind.TARGET_IS_ALIAS, "targets", owner, text, hint)]
    return []
