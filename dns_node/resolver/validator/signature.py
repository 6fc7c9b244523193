"""Verifies the signatures of one RRset (RFC 4035 section 5.3), with limits against KeyTrap.

Only plausible signatures are tried: those of the zone, within their validity period, for which the
zone has a key with the right tag and algorithm.  Limits apply to the signatures, the keys per
signature, the checks and the failures (`Limits.signatures_per_rrset_max`, `keys_of_one_tag_max`,
`checks_per_rrset_max`, `failures_per_rrset_max`).
"""

from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Final

import msgspec

from dns_node.dns.dnssec.keys import ZoneKey
from dns_node.dns.dnssec.records import MalformedRdataError, Signature, parse_signature
from dns_node.resolver.budget import Budget
from dns_node.resolver.failure_causes import time_text
from dns_node.resolver.question import OwnedRRset, Security
from dns_node.resolver.settings import Limits
from dns_node.wire.codes import IN
from dns_node.wire.edns_codes import (
    DNSKEY_MISSING,
    DNSSEC_BOGUS,
    RRSIGS_MISSING,
    SIGNATURE_EXPIRED,
    SIGNATURE_EXPIRED_BEFORE_VALID,
    SIGNATURE_NOT_YET_VALID,
)
from dns_node.wire.names import ancestors, is_subdomain, is_wildcard, labels
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY

_HALF: Final = 1 << 31
_MASK: Final = (1 << 32) - 1


class Checked(msgspec.Struct, frozen=True, gc=False):
    """The result of verifying an RRset's signatures. *owned* is the verified RRset, None when no
    signature is good; *error* then says why.

    *wildcard*: the RRset was expanded from this wildcard (RFC 4035 section 5.3.4).  *lacks_key*:
    the zone has no key for one of the signatures.  *limit_s*: when the signature expired, or when
    it becomes valid (Unix time), if that is the error.
    """

    owned: OwnedRRset | None
    wildcard: WireName | None = None
    error: int = DNSSEC_BOGUS
    lacks_key: bool = False
    limit_s: int | None = None

    def describe(self, what: str) -> str:
        """Return a sentence about the problem with the signature of the RRset *what*."""
        return describe_error(self.error, what, self.limit_s)


def describe_error(error: int, what: str, limit_s: int | None = None) -> str:
    """Return a sentence that says what the info code *error* means for the signature of *what*."""
    if error == RRSIGS_MISSING:
        return f"the signature of {what} is missing"
    limit = "" if limit_s is None else time_text(limit_s)
    if error == SIGNATURE_EXPIRED:
        problem = f"expired on {limit}" if limit else "has expired"
    elif error == SIGNATURE_NOT_YET_VALID:
        problem = "is not yet valid" + (f": it begins on {limit}" if limit else "")
    elif error == SIGNATURE_EXPIRED_BEFORE_VALID:
        problem = "expires before it becomes valid"
    elif error == DNSKEY_MISSING:
        problem = "was made with an unknown key"
    else:
        problem = "is wrong"
    return f"the signature of {what} {problem}"


_parse = lru_cache(maxsize=1024)(parse_signature)


def parse_signatures(owned: OwnedRRset) -> list[Signature]:
    """Return the well-formed signatures of *owned* that cover its type."""
    found = []
    for rdata in owned.rrset.signatures:
        try:
            signature = _parse(rdata)
        except MalformedRdataError:
            continue
        if signature.covered == owned.rrset.rrtype:
            found.append(signature)
    return found


def check_rrset(
    owned: OwnedRRset,
    zone: WireName,
    keys: Sequence[ZoneKey],
    budget: Budget,
    now_s: float,
    ignores_dates: bool = False,
) -> Checked:
    """Verify *owned* with *keys*, the valid keys of *zone*.

    Raises BudgetExceeded when the question may make no more checks.
    """
    limits = budget.limits
    owner_labels = _label_count(owned.owner)
    signatures = parse_signatures(owned)
    possible, error, lacks_key = _select_signatures(
        signatures, owned, zone, keys, owner_labels, None if ignores_dates else now_s, limits
    )
    checks = failures = 0
    for signature, candidates in possible[: limits.signatures_per_rrset_max]:
        data = signed_data(signature, owned, owner_labels)
        for key in candidates[: limits.keys_of_one_tag_max]:
            if checks >= limits.checks_per_rrset_max or failures >= limits.failures_per_rrset_max:
                return Checked(None, error=DNSSEC_BOGUS)
            is_good = key.remembers(signature.signature, data)
            if not is_good:
                budget.charge_check()
                checks += 1
                is_good = key.checks(signature.signature, data)
            if is_good:
                wildcard = None
                if signature.labels < owner_labels:
                    wildcard = wildcard_owner(owned.owner, signature.labels)
                kept = [
                    signature,
                    *_second_signature(signature, possible, owned, owner_labels, budget),
                ]
                return Checked(_secured(owned, kept, now_s, limits), wildcard)
            failures += 1
    limit_s = _limit_s(signatures, error, now_s, limits)
    return Checked(None, error=error, lacks_key=lacks_key and not possible, limit_s=limit_s)


def _limit_s(
    signatures: Iterable[Signature], error: int, now_s: float, limits: Limits
) -> int | None:
    """Return the Unix time at which a signature expired or becomes valid, if the extended error
    code *error* reports one of these cases; otherwise None."""
    now = int(now_s)
    for signature in signatures:
        if _validity_error(signature, now_s, limits) != error:
            continue
        if error == SIGNATURE_EXPIRED:
            return now - ((now - signature.expiration) & _MASK)
        if error == SIGNATURE_NOT_YET_VALID:
            return now + ((signature.inception - now) & _MASK)
    return None


def _second_signature(
    good: Signature,
    possible: list[tuple[Signature, list[ZoneKey]]],
    owned: OwnedRRset,
    owner_labels: int,
    budget: Budget,
) -> list[Signature]:
    """Return a list with one more signature, made by a different key than *good*, or an empty list.

    A validating client may need it: the client may support a different algorithm, or its DS may
    refer to another of the keys that sign the DNSKEY RRset. The signature is verified here only for
    DNSKEY; otherwise that is left to the client.
    """
    for signature, candidates in possible:
        is_other = (signature.algorithm, signature.tag) != (good.algorithm, good.tag)
        if not is_other or signature.labels != good.labels:
            continue
        if owned.rrset.rrtype != DNSKEY:
            return [signature]
        data = signed_data(signature, owned, owner_labels)
        budget.charge_check()
        return [signature] if candidates[0].checks(signature.signature, data) else []
    return []


def _select_signatures(
    signatures: Iterable[Signature],
    owned: OwnedRRset,
    zone: WireName,
    keys: Sequence[ZoneKey],
    owner_labels: int,
    now_s: float | None,
    limits: Limits,
) -> tuple[list[tuple[Signature, list[ZoneKey]]], int, bool]:
    """Select the *signatures* that are worth verifying. Return three values: those signatures, each
    with the keys to try; the extended error code to report if none verifies; and whether a
    signature refers to a key that is not in *keys*. Without *now_s*, dates are ignored."""
    possible = []
    error, lacks_key = RRSIGS_MISSING, False
    zone_labels = len(ancestors(zone)) - 1
    is_inside = is_subdomain(owned.owner, zone)
    for signature in signatures:
        # Fewer labels than the zone has would make a wildcard above it (RFC 4035 section 5.3.1).
        is_fit = zone_labels <= signature.labels <= owner_labels
        if signature.signer != zone or not is_inside or not is_fit:
            if error is RRSIGS_MISSING:
                error = DNSSEC_BOGUS
            continue
        wrong_time = None if now_s is None else _validity_error(signature, now_s, limits)
        if wrong_time is not None:
            error = wrong_time
            continue
        candidates = [
            key for key in keys if key.tag == signature.tag and key.algorithm == signature.algorithm
        ]
        if candidates:
            possible.append((signature, candidates))
        else:
            lacks_key = True
            if error in (RRSIGS_MISSING, DNSSEC_BOGUS):
                error = DNSKEY_MISSING
    if possible:
        error = DNSSEC_BOGUS
        possible.sort(key=lambda each: each[0].algorithm)
    return possible, error, lacks_key


def _validity_error(signature: Signature, now_s: float, limits: Limits) -> int | None:
    """Return the extended error code if *signature* is not valid at *now_s*, otherwise None. Times
    are compared with serial number arithmetic (RFC 4034 section 3.1.5)."""
    now = int(now_s) & _MASK
    if (signature.expiration - signature.inception) & _MASK >= _HALF:
        return SIGNATURE_EXPIRED_BEFORE_VALID
    if (signature.expiration + limits.expiration_skew_s - now) & _MASK >= _HALF:
        return SIGNATURE_EXPIRED
    if (now + limits.inception_skew_s - signature.inception) & _MASK >= _HALF:
        return SIGNATURE_NOT_YET_VALID
    return None


def signed_data(signature: Signature, owned: OwnedRRset, owner_labels: int) -> bytes:
    """Return the octets that *signature* covers (RFC 4034 section 3.1.8.1)."""
    owner = owned.owner
    if signature.labels < owner_labels:
        owner = wildcard_owner(owner, signature.labels)
    fixed = owned.rrset.rrtype << 48 | IN << 32 | signature.original_ttl_s
    start = owner + fixed.to_bytes(8, "big")
    parts = [signature.head]
    for rdata in owned.rrset.rdatas:
        parts += (start, len(rdata).to_bytes(2, "big"), rdata)
    return b"".join(parts)


def wildcard_owner(owner: WireName, label_count: int) -> WireName:
    """Return the wildcard whose closest encloser is the last *label_count* labels of *owner*."""
    at = 0
    for _ in range(len(labels(owner)) - label_count):
        at += owner[at] + 1
    return b"\1*" + owner[at:]


def is_expanded(owned: OwnedRRset) -> bool:
    """Return whether the signatures of *owned*, which are not verified here, show that it was
    expanded from a wildcard (RFC 4035 section 5.3.4)."""
    return any(each.labels < _label_count(owned.owner) for each in parse_signatures(owned))


def _label_count(owner: WireName) -> int:
    """Return the number of labels, not counting the root and an asterisk (RFC 4034 section
    3.1.3)."""
    return len(labels(owner)) - is_wildcard(owner)


def _secured(
    owned: OwnedRRset, signatures: list[Signature], now_s: float, limits: Limits
) -> OwnedRRset:
    rrset = owned.rrset
    skew_s = limits.expiration_skew_s
    accepted_s = min((each.expiration + skew_s - int(now_s)) & _MASK for each in signatures)
    left_s = max(0, accepted_s - skew_s)
    ttl_s = min(rrset.ttl_s, signatures[0].original_ttl_s, left_s)
    rdatas = tuple(sorted(signature.rdata for signature in signatures))
    secured = msgspec.structs.replace(rrset, ttl_s=ttl_s, signatures=rdatas)
    return OwnedRRset(owned.owner, secured, Security.SECURE)
