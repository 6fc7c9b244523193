"""The reasons why a zone does not validate, or soon will not, and their alarm texts. No I/O."""

from collections.abc import Collection, Container, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Final

from dns_node.cluster.operations.needs import secret_name
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.dns.dnssec.keys import Algorithms, ZoneKey
from dns_node.dns.dnssec.records import parse_ds
from dns_node.dns.dnssec.signing import name_of, signer_of, verifies
from dns_node.dns.dnssec.validity import Period, parse_period
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.dnssec.awaited_zones import is_awaited
from dns_node.features.dnssec.hosted_parent import find_cut
from dns_node.resolver.validator.ds_selection import choose_ds, matching_keys
from dns_node.service.keys.zone_keys import time_text
from dns_node.service.signing.zone_signing import is_signed_by, is_signed_with, unseal_keys
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import DNSKEY, SOA

WARNING_S: Final = 3 * 86_400
"""How far ahead of a signature's expiration the alarm is raised."""
_VALIDATED: Final = Algorithms.chosen(accepts_sha1=False)
_DS_HEAD_OCTETS: Final = 4
_CONSEQUENCE: Final = "so validating resolvers reject its answers."
SIGN_AGAIN: Final = "Sign the zone again with a higher serial, and load it."


class Cause(Enum):
    """The ways in which records of a signed zone can be wrong, with their descriptions."""

    UNSIGNED = "no key of the zone has signed {owner} {type}"
    WRONG_SIGNATURE = "the signature of {owner} {type} does not match the records"
    WRONG_TTL = "{owner} {type} was signed with a different TTL"
    MISSING_ALGORITHM = "{owner} {type} lacks a valid signature for one of the zone's algorithms"
    NO_KSK = "{owner} {type} has no valid signature by a key-signing key"
    TOO_MANY = "{owner} {type} has too many signatures, or keys with the same tag, to be verified"
    MISSING = "the {type} record for {owner} is missing"
    NO_CHAIN = "{owner} has neither an NSEC record nor a usable NSEC3PARAM record"
    MALFORMED = "the {type} record at {owner} is malformed, or is not the only one"
    WRONG_TYPES = "the {type} record for {owner} lists the wrong types"
    WRONG_NEXT = "the {type} record at {owner} does not point to the next name"
    LEFT_OVER = "the {type} record for {owner} stands for a name without authoritative data"
    NAMES_GONE = "several {type} records stand for names without authoritative data"


@dataclass(frozen=True, slots=True)
class BadRecords:
    """The records of *rrtype* at or for *owner* don't validate, because of *cause*."""

    owner: WireName
    rrtype: int
    cause: Cause = Cause.UNSIGNED

    def __str__(self) -> str:
        return self.cause.value.format(owner=name_text(self.owner), type=type_text(self.rrtype))


@dataclass(frozen=True, slots=True)
class OtherKeys:
    """The zone publishes a key of this cluster, but not the stored set, so it is not renewed."""


Fault = BadRecords | OtherKeys


def has_signatures(apex_node: Node) -> bool:
    """Return whether a zone is meant to be signed, even if its SOA has lost its signature."""
    return is_signed(apex_node) or (DNSKEY in apex_node and bool(apex_node[DNSKEY].signatures))


def published_ids(header: ZoneHeader) -> list[int]:
    """Return the ids of the rows that a zone serves: its own, and then those of its overlays."""
    return [header.zone_id, *(overlay.published_id for overlay in header.overlays)]


def period_of(node: Node, now_s: int) -> Period | None:
    """Return the period in which every signed RRset of *node* has a valid signature, or None if
    *node* has no signatures."""
    common = None
    for rrset in node.values():
        if periods := [parse_period(each, now_s) for each in rrset.signatures]:
            inceptions_s, expirations_s = zip(*periods, strict=True)
            common = overlap(common, Period(min(inceptions_s), max(expirations_s)))
    return common


def overlap(first: Period | None, second: Period | None) -> Period | None:
    """Return the time that lies in both periods. None stands for all time."""
    if first is None or second is None:
        return first or second
    return Period(
        max(first.inception_s, second.inception_s), min(first.expiration_s, second.expiration_s)
    )


def key_names(apex_node: Node) -> frozenset[bytes]:
    """Return the algorithm and key tag of each key that the zone with *apex_node* publishes."""
    return frozenset(map(name_of, apex_node[DNSKEY].rdatas if DNSKEY in apex_node else ()))


def check_signers(owner: WireName, node: Node, published: frozenset[bytes]) -> Fault | None:
    """Return a fault if an RRset of *node* has signatures, but none by the *published* keys."""
    for rrset in node.values():
        if rrset.signatures and published.isdisjoint(map(signer_of, rrset.signatures)):
            return BadRecords(owner, rrset.rrtype)
    return None


def check_apex(
    snapshot: LmdbReader, apex: WireName, header: ZoneHeader, keys: Mapping[str, bytes]
) -> Fault | None:
    """Compare the apex of a signed zone with the keys that are stored for it, and verify its
    signatures if the keys are the same. *keys* are the cluster keys."""
    node, name = snapshot.node(header.zone_id, apex) or {}, secret_name(apex)
    sealed = snapshot.secret(name)
    stored = None if sealed is None else unseal_keys(sealed, name, keys)
    if stored is None or not is_signed_with(node, stored):
        return None
    if not is_signed_by(node, stored):
        is_expected = is_secondary(header) or is_awaited(snapshot, apex)
        return None if is_expected else OtherKeys()
    published = list(map(ZoneKey, node[DNSKEY].rdatas))
    for rrset in (node[DNSKEY], node[SOA]):
        if not any(verifies(key, apex, rrset) for key in published):
            return BadRecords(apex, rrset.rrtype)
    return None


def fits_ds(apex: WireName, apex_node: Node, records: Collection[bytes]) -> bool:
    """Return whether validators accept the zone with *apex_node* if its parent has the DS
    *records*: one of them refers to a key that signs the DNSKEY records, or none is usable."""
    parsed = (parse_ds(rdata) for rdata in records if len(rdata) > _DS_HEAD_OCTETS)
    usable, _ = choose_ds(parsed, _VALIDATED, len(records))
    if not usable:
        return True
    if not is_signed(apex_node) or DNSKEY not in apex_node:
        return False
    published = list(map(ZoneKey, apex_node[DNSKEY].rdatas))
    trusted, _ = matching_keys(apex, published, usable, len(published))
    signers = set(map(signer_of, apex_node[DNSKEY].signatures))
    return any(name_of(key.rdata) in signers for key in trusted)


def breaks_hosted_ds(
    snapshot: LmdbReader, apex: WireName, apex_node: Node, private: Container[WireName]
) -> bool:
    """Return whether a signed zone here has DS records for *apex* that don't fit its keys. Managed
    delegations have their own alarm, and a *private* zone may differ from the delegated one."""
    cut = None if apex in private else find_cut(snapshot, apex)
    if cut is None or cut.is_managed or not cut.ds:
        return False
    is_parent_signed = is_signed(snapshot.node(cut.header.zone_id, cut.above))
    return is_parent_signed and not fits_ds(apex, apex_node, cut.ds)


def describe_wrong_ds(apex: WireName, apex_node: Node) -> str:
    """Return the alarm text for a zone whose DS records don't fit its keys."""
    name = name_text(apex)
    if is_signed(apex_node):
        what = f"no DS record in the parent zone fits a key of {name}, {_CONSEQUENCE}"
        console = f"Give the parent zone the DS record that DNSSEC {name} shows."
        page = "Give the parent zone the DS record that the zone's DNSSEC tab shows."
    else:
        what = f"the parent zone has a DS record for the unsigned zone {name}, {_CONSEQUENCE}"
        console = f"Remove that record, or sign the zone again: DNSSEC {name} on"
        page = "Remove that record, or sign the zone again."
    return AlarmText(f"WRONG DS RECORD: {what} {console}", f"{what} {page}")


def describe_fault(apex: WireName, fault: Fault, *, is_ours: bool, is_transferred: bool) -> str:
    """Return the alarm text for *fault*. *is_ours* says whether this cluster signs the zone, and
    *is_transferred* whether it is a secondary zone."""
    name = name_text(apex)
    if isinstance(fault, OtherKeys):
        what = (
            f"{name} does not publish the keys that this cluster has stored for it, so its "
            "signatures are not renewed here."
        )
        return AlarmText(
            f"WRONG KEYS: {what} To sign it with the stored keys, write: DNSSEC {name} resign",
            f"{what} To use the stored keys, sign the zone afresh.",
        )
    what = f"validating resolvers may reject answers from {name} because {fault}."
    if not is_ours:
        hint = "Sign the zone again on its primary server." if is_transferred else SIGN_AGAIN
        return AlarmText.labelled("BAD SIGNATURES", f"{what} {hint}")
    return AlarmText(
        f"BAD SIGNATURES: {what} To repair that, write: DNSSEC {name} resign",
        f"{what} Sign the zone afresh.",
    )


def is_valid_at(period: Period, now_s: int) -> bool:
    """Return whether signatures with *period* are valid at *now_s*."""
    return period.inception_s <= now_s < period.expiration_s


def is_alarming(period: Period, now_s: int) -> bool:
    """Return whether signatures with *period* are invalid now, or will be within `WARNING_S`."""
    return period.inception_s > now_s or period.expiration_s - now_s < WARNING_S


def describe_period(
    apex: WireName, period: Period, now_s: int, *, is_ours: bool, may_change: bool
) -> str:
    """Return the alarm text for a zone whose *period* `is_alarming`. *may_change* says whether the
    cluster accepts changes."""
    name = name_text(apex)
    if period.inception_s > now_s:
        label, verb, time_s = "SIGNATURES NOT VALID YET", "begin", period.inception_s
    else:
        label, time_s = "SIGNATURES END", period.expiration_s
        verb = "end" if time_s > now_s else "ended"
    when = time_text(time_s * 1000).replace(" ", " at ", 1)
    what = (
        f"signatures of {name} {verb} on {when}, and validating resolvers can't resolve the zone "
        "without them."
    )
    if is_ours and not may_change:
        console = page = "The cluster renews them as soon as it accepts changes again."
    elif is_ours:
        advice = "The cluster renews them while it accepts changes. If this alarm stays,"
        console, page = f"{advice} write: DNSSEC {name} resign", f"{advice} sign the zone afresh."
    else:
        advice = "Check this node's clock, or sign the zone again with a later serial"
        console, page = f"{advice}, then RELOAD.", f"{advice} and load it."
    return AlarmText(f"{label}: {what} {console}", f"{what} {page}")
