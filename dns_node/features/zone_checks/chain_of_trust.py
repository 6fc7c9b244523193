"""Checks the parent's DS records against the zone's keys, and the signatures of its servers."""

from collections.abc import Collection
from contextlib import suppress

from dns_node.dns.dnssec.keys import Algorithms, ZoneKey
from dns_node.dns.dnssec.records import DsRecord, MalformedRdataError, parse_ds
from dns_node.dns.zone.signed import is_signed
from dns_node.features.dnssec.signing_state import SigningState
from dns_node.features.zone_checks.findings import (
    Finding,
    FindingKind,
    finding,
    host_text,
)
from dns_node.features.zone_checks.parent_zone import Delegation
from dns_node.resolver.budget import Budget, BudgetExceeded
from dns_node.resolver.question import OwnedRRset
from dns_node.resolver.settings import Limits
from dns_node.resolver.validator.ds_selection import choose_ds, matching_keys
from dns_node.resolver.validator.signature import check_rrset, parse_signatures
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import CDS, DNSKEY, SOA


def usable_ds(rdatas: Collection[bytes]) -> list[DsRecord]:
    """Return the DS records that validators use."""
    records = []
    for rdata in sorted(rdatas):
        with suppress(MalformedRdataError):
            records.append(parse_ds(rdata))
    return choose_ds(records, Algorithms.chosen(accepts_sha1=True), Limits().ds_max)[0]


def _keys_of(node: Node) -> list[ZoneKey]:
    return list(map(ZoneKey, node[DNSKEY].rdatas)) if DNSKEY in node else []


def _entry_keys(apex: WireName, node: Node, ds: list[DsRecord]) -> list[ZoneKey]:
    """Return the keys in *node* that match one of the records *ds*, and sign the DNSKEY records."""
    keys, _ = matching_keys(apex, _keys_of(node), ds, Limits().keys_of_one_tag_max)
    signatures = parse_signatures(OwnedRRset(apex, node[DNSKEY])) if keys else []
    return [key for key in keys if any(each.tag == key.tag for each in signatures)]


def why_bogus(apex: WireName, node: Node, ds: list[DsRecord], now_s: float) -> str:
    """Return a clause that says why the DNSKEY and SOA records in *node* fail validation with the
    records *ds*, or '' if they are valid."""
    entry_keys = _entry_keys(apex, node, ds)
    if not entry_keys:
        return "none of its signing keys matches the parent's DS records"
    # Not every validator allows for clock skew.
    budget = Budget(Limits(inception_skew_s=0, expiration_skew_s=0), now_s)
    for rrtype, keys in ((DNSKEY, entry_keys), (SOA, _keys_of(node))):
        try:
            checked = check_rrset(OwnedRRset(apex, node[rrtype]), apex, keys, budget, now_s)
        except BudgetExceeded as error:
            return str(error)
        if checked.owned is None:
            return checked.describe(f"the {type_text(rrtype)} record")
    return ""


def matches_ds(apex: WireName, node: Node, ds: list[DsRecord]) -> bool:
    """Return whether the records *ds* lead to a key that signs the zone with the apex *node*."""
    return is_signed(node) and bool(_entry_keys(apex, node, ds))


def check_ds(
    apex: WireName,
    node: Node,
    signing: SigningState,
    delegation: Delegation,
    is_valid_outside: bool,
) -> list[Finding]:
    """Return the findings for the DS records of *delegation*. *node* is the apex of our zone.
    *is_valid_outside* means that all delegated name servers that answer pass validation."""
    zone, parent, place = host_text(apex), host_text(delegation.parent), delegation.place
    ours = signing.ds or "the DS record of the zone's key-signing key"

    def found(kind: FindingKind, text: str, hint: str) -> list[Finding]:
        return [finding(kind, "delegation", apex, text, hint)]

    if not delegation.ds:
        if not is_signed(node) or signing.is_ending:
            return []
        text = f"{zone} is signed, but {parent} has no DS record for it, so nobody validates it."
        if not delegation.is_signed:
            return found(
                FindingKind.DS_NOT_DUE, text, f"It can have none until {parent} is signed."
            )
        if signing.is_early:
            hint = "Wait until unsigned answers have expired; the DNSSEC status says how long."
            return found(FindingKind.DS_NOT_DUE, text, hint)
        return found(FindingKind.DS_MISSING, text, f"Add this {place}: {ours}")
    ds = usable_ds(delegation.ds)
    if not ds:
        text = f"Validators ignore the DS records of {zone}, whose algorithms they don't support."
        hint = f"Replace them {place} with: {ours}" if is_signed(node) else f"Remove them {place}."
        return found(FindingKind.DS_MISSING, text, hint)
    if not matches_ds(apex, node, ds):
        why = (
            "matches no key that signs the zone"
            if is_signed(node)
            else "exists, but the zone is unsigned"
        )
        text = f"The DS record of {zone} {why} here"
        if is_valid_outside:
            hint = (
                "Unless they sign the zone for you, change the DS record before you move it here."
            )
            text += ". Its name servers have other keys, which match."
            return found(FindingKind.SIGNED_ELSEWHERE, text, hint)
        hint = f"Replace it {place} with: {ours}" if is_signed(node) else f"Remove it {place}."
        return found(FindingKind.DS_MISMATCH, f"{text}, so validating resolvers fail.", hint)
    wanted = usable_ds(node[CDS].rdatas) if CDS in node else []
    keys = _keys_of(node)
    unused = [
        str(each.tag)
        for each in ds
        if each not in wanted and not any(key.matches(apex, each) for key in keys)
    ]
    if unused:
        text = f"{parent} also has DS records for keys that {zone} lacks: {', '.join(unused)}."
        return found(
            FindingKind.DS_UNUSED, text, f"If they are not spare keys, remove them {place}."
        )
    return []
