"""Builds the chain of trust from a trust anchor to the keys of a zone (RFC 4035 section 5.2).

The keys of a zone are vouched for by DS records that its parent zone signed, so the search goes up,
one zone at a time, until it meets a zone whose status is known.  Below a zone that provably has no
DS, everything is insecure.
"""

from collections.abc import Iterable, Sequence
from itertools import takewhile

import msgspec

from dns_node.dns.dnssec.denial import Absence
from dns_node.dns.dnssec.keys import Algorithms, ZoneKey
from dns_node.dns.dnssec.records import DsRecord, MalformedRdataError, parse_ds, parse_signature
from dns_node.resolver.budget import Budget
from dns_node.resolver.question import ExtendedError, OwnedRRset, Question, Security
from dns_node.resolver.responsibility import PUBLIC_TRUST, Trust
from dns_node.resolver.trace import RawLine
from dns_node.resolver.validator.anchors import Anchors, NegativeAnchors
from dns_node.resolver.validator.claim import Claim, Validating, Wanted
from dns_node.resolver.validator.ds_selection import choose_ds, matching_keys
from dns_node.resolver.validator.proofs import Proofs, collect, signer_of, signer_of_proofs
from dns_node.resolver.validator.signature import Checked, check_rrset, describe_error
from dns_node.resolver.validator.zone_status import (
    FAILURE_TTL_S_MAX,
    INSECURE_TTL_S_MAX,
    TTL_S_MAX,
    ZoneStatus,
    ZoneStatusCache,
)
from dns_node.wire.edns_codes import (
    DNSKEY_MISSING,
    DNSSEC_BOGUS,
    NEGATIVE_TRUST_ANCHOR,
    NSEC_MISSING,
    RRSIGS_MISSING,
    UNSUPPORTED_NSEC3_ITERATIONS_VALUE,
)
from dns_node.wire.names import ROOT, ancestors, is_subdomain, name_text, parent
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME, DNSKEY, DS, NSEC, NSEC3

RENEW_AFTER_S = 30.0
"""Minimum interval between re-evaluations of a zone's status. These happen when its records don't
match its cached keys, for example after a key rollover."""

ATTEMPTS_MAX = 3
"""Maximum number of attempts to get valid DS and DNSKEY records for a zone."""

NSECS_MAX = 8

NAMES_NOTED_MAX = 4
"""Maximum number of names that are checked for an insecure delegation when a response contains NSEC
or NSEC3 records that were not asked for."""

_NO_DS = "the proof that it has no DS"


class _SignedDsRecords(msgspec.Struct, frozen=True, gc=False):
    """The DS records of a zone, signed by its parent zone."""

    records: tuple[DsRecord, ...]
    ttl_s: int


class ValidatorState(msgspec.Struct):
    """The state that all validations of one worker share."""

    algorithms: Algorithms
    anchors: Anchors
    negative_anchors: NegativeAnchors
    zone_statuses: ZoneStatusCache
    failure_ttl_s: float
    anchors_changed: bool = False
    ignores_dates: bool = False

    def observe(self, dnskeys: OwnedRRset, revoked: Sequence[ZoneKey], now_s: float) -> None:
        """Update the trust anchors from the RRset *dnskeys*, which was verified with one of them at
        *now_s*. *revoked* are the keys whose revocation was verified too."""
        zone, keys = dnskeys.owner, [ZoneKey(rdata) for rdata in dnskeys.rrset.rdatas]
        signatures = [parse_signature(rdata) for rdata in dnskeys.rrset.signatures]
        signed_by = [(each.tag, each.algorithm) for each in signatures]
        signature = signatures[0]
        left_s = (signature.expiration - int(now_s)) & 0xFFFFFFFF
        ttl_s = signature.original_ttl_s
        self.anchors_changed |= self.anchors.observe(
            zone, keys, revoked, ttl_s, left_s, now_s, signed_by
        )


class ChainOfTrust:
    """Establishes the keys and security status of the zones that one validation needs."""

    def __init__(
        self, state: ValidatorState, budget: Budget, now_s: float, trust: Trust = PUBLIC_TRUST
    ):
        self.state, self.budget, self.now_s = state, budget, now_s
        self._trust = trust
        # The DS in our own zone acts as a trust anchor, unless one is configured for that name.
        cut = trust.cut
        self._cut = cut if cut and cut != state.anchors.closest(cut) else None
        self.steps: list[RawLine] = []
        # Within one validation, results with a TTL of 0 are used too.
        self._found: dict[WireName, ZoneStatus] = {}
        # The zone whose last responses were bad; other servers may have better ones.
        self._suspect_zone: WireName | None = None

    def _verify(self, owned: OwnedRRset, zone: WireName, keys: Sequence[ZoneKey]) -> Checked:
        return check_rrset(owned, zone, keys, self.budget, self.now_s, self.state.ignores_dates)

    # The status of a zone.

    def status_of(
        self, zone: WireName, *, above: ZoneStatus | None = None, is_claimed: bool = False
    ) -> Validating[ZoneStatus]:
        """Determine the DNSSEC status of *zone*.

        *above* is the status of the zone that contains the parent name of *zone*, if known.
        *is_claimed* means that a server or a signature says that the zone exists. A cached proof
        that there is no such zone is then checked again, once it is RENEW_AFTER_S old.
        """
        anchor = self._anchor(zone)
        if isinstance(anchor, ZoneStatus):
            return anchor
        known = self.known(zone)
        if known is not None:
            is_doubtful = is_claimed and not known.is_cut
            if not is_doubtful or self.now_s - known.made_s < RENEW_AFTER_S:
                return known
        return (yield from self._determine_status(zone, anchor, above, is_fresh=known is not None))

    def _anchor(self, name: WireName) -> WireName | ZoneStatus:
        """Return the name of the closest trust anchor for *name*. If there is none, or a negative
        trust anchor is at least as close, return an INSECURE `ZoneStatus` instead."""
        anchor = self._closest_anchor(name)
        if anchor is None or (anchor == self._cut and self._trust.ds is None):
            return ZoneStatus(name, Security.INSECURE, self.now_s, self.now_s)
        negative = self.state.negative_anchors.closest(name, self.now_s)
        if negative is None or len(negative) < len(self.state.anchors.closest(name) or b""):
            return anchor
        error = ExtendedError(NEGATIVE_TRUST_ANCHOR, f"at {name_text(negative)}")
        return ZoneStatus(name, Security.INSECURE, self.now_s, self.now_s, error=error)

    def _closest_anchor(self, name: WireName) -> WireName | None:
        anchor, cut = self.state.anchors.closest(name), self._cut
        is_closer = cut is not None and len(cut) > len(anchor or b"") and is_subdomain(name, cut)
        return cut if is_closer else anchor

    def private_status(self, signer: WireName, name: WireName) -> Validating[ZoneStatus | None]:
        """Return the status of an insecure, private domain between *signer* and *name*, if there is
        one. The servers of a route may have signed a zone above its domain."""
        for domain in self._trust.may_be_private:
            if len(domain) > len(signer) and is_subdomain(name, domain):
                status = yield from self.status_of(domain)
                if status.security is Security.INSECURE:
                    return status
        return None

    def may_speak_for(self, zone: WireName, name: WireName) -> bool:
        """Return whether the records of *zone* count for *name*, which is at or below it. They
        don't if that would bypass a closer trust anchor, positive or negative."""
        negative = self.state.negative_anchors.closest(name, self.now_s)
        if negative is not None and len(negative) > len(zone):
            return False
        anchor = self._closest_anchor(name)
        return anchor is None or len(anchor) <= len(zone)

    def known(self, zone: WireName) -> ZoneStatus | None:
        """Return the known status of *zone*, None when it is unknown."""
        return self._found.get(zone) or self.state.zone_statuses.find(zone, self.now_s)

    def note_delegation(self, name: WireName, proofs: Proofs) -> bool:
        """Return whether *proofs* show an insecure delegation at or above *name*. If so, cache the
        delegated zone as INSECURE."""
        names = _between(proofs.zone, name)[:NAMES_NOTED_MAX]
        rounds = max((record.iterations + 1 for record in proofs.nsec3s), default=0)
        cost = rounds * len(names) * (len(names) + 3)
        if not proofs.owned or cost > self.budget.limits.nsec3_hashes_max - self.budget.hashes:
            # This is only an optimization, so leave the hash budget for the question itself.
            return False
        for below in names:
            known = self.known(below)
            if (known is not None and known.is_cut) or not self.may_speak_for(proofs.zone, below):
                return False
            proof = proofs.absence(below, DS, self.budget)
            if proof is not None and proof.is_insecure_cut:
                ttl_s = min(owned.rrset.ttl_s for owned in proofs.owned)
                self._store_status(self._insecure(below, ttl_s))
                return True
        return False

    def renew(self, status: ZoneStatus) -> Validating[ZoneStatus]:
        """Re-evaluate the status of a zone, unless *status* is less than RENEW_AFTER_S old."""
        anchor = self._closest_anchor(status.zone)
        if anchor is None or self.now_s - status.made_s < RENEW_AFTER_S:
            return status
        return (yield from self._determine_status(status.zone, anchor, None, is_fresh=True))

    def refresh_anchor(self, zone: WireName) -> Validating[None]:
        """Refresh the keys of *zone*, which has a trust anchor."""
        yield from self._determine_status(zone, zone, None, is_fresh=True)

    def enclosing(self, name: WireName, hint: WireName | None) -> Validating[ZoneStatus]:
        """Determine the status of the zone that contains *name*, when no signature identifies that
        zone.

        *hint* is a known zone at or above *name*. Every name from there down to *name* is checked
        for a zone cut, because unsigned data is acceptable only below a proven insecure delegation.
        """
        start = self._anchor(name)
        if isinstance(start, ZoneStatus):
            # No zone above is queried: a private suffix works even when the root servers can't be
            # reached.
            return start
        if hint is not None and is_subdomain(name, hint) and is_subdomain(hint, start):
            start = hint
        current = yield from self.status_of(start, is_claimed=True)
        for below in _between(start, name) if current.security is Security.SECURE else ():
            found = yield from self.status_of(below, above=current)
            if found.is_cut:
                current = found
            if current.security is not Security.SECURE:
                break
        return current

    def check(self, owned: OwnedRRset, status: ZoneStatus) -> Validating[Checked]:
        """Verify the signatures of *owned* with the keys of a SECURE zone."""
        if owned.security is Security.SECURE:
            return Checked(owned)
        checked = self._verify(owned, status.zone, status.keys)
        if checked.owned is None and checked.lacks_key:
            renewed = yield from self.renew(status)
            if renewed is not status and renewed.security is Security.SECURE:
                checked = self._verify(owned, status.zone, renewed.keys)
        return checked

    def check_proofs(
        self, authority: Iterable[OwnedRRset], status: ZoneStatus, wildcards: int = 0
    ) -> Validating[Proofs]:
        """Verify the NSEC and NSEC3 RRsets of *authority* that the zone signed. Each of the
        *wildcards* in the answer may add one to the usual limit."""
        left = {
            NSEC: NSECS_MAX + wildcards,
            NSEC3: self.budget.limits.nsec3_per_answer_max + wildcards,
        }
        good, failures = [], 0
        error: int | None = None
        for owned in authority:
            rrtype = owned.rrset.rrtype
            if left.get(rrtype) and not owned.rrset.signatures:
                error = error or RRSIGS_MISSING
            if not left.get(rrtype) or signer_of(owned, preferred=status.zone) != status.zone:
                continue
            left[rrtype] -= 1
            checked = yield from self.check(owned, status)
            # A record expanded from a wildcard says nothing about the place where it appears.
            if checked.owned is not None and checked.wildcard is None:
                good.append(checked.owned)
                continue
            failures, error = failures + 1, checked.error
            if failures >= self.budget.limits.failures_per_rrset_max:
                break
        return collect(status.zone, good, error)

    # Determining the status.

    def _determine_status(
        self, zone: WireName, anchor: WireName, above: ZoneStatus | None, *, is_fresh: bool
    ) -> Validating[ZoneStatus]:
        status: ZoneStatus | None = None
        found: ZoneStatus | _SignedDsRecords | None = None
        # First cached records, then keys from a server, then DS and keys from other servers.
        for attempt in range(ATTEMPTS_MAX):
            self._suspect_zone = None
            asks = is_fresh or attempt > 0
            if not isinstance(found, _SignedDsRecords) or attempt == ATTEMPTS_MAX - 1:
                found = yield from self._trusted_ds(zone, anchor, above, asks)
            if isinstance(found, ZoneStatus):
                made = found
            else:
                made = yield from self._keys(zone, found, zone == anchor != self._cut, asks)
            is_bad = self._suspect_zone == zone
            if is_bad or status is None or made.security is not Security.BOGUS or not made.is_cut:
                status = made
            if not is_bad:
                break
        assert status is not None
        self._suspect_zone = None
        self._store_status(status)
        return status

    def _store_status(self, status: ZoneStatus) -> None:
        error = status.error
        if error is None or error.code != NEGATIVE_TRUST_ANCHOR:
            self._found[status.zone] = status
            self.state.zone_statuses.put(status)
        how = status.security.name.lower() if status.is_cut else "no zone"
        if error is None:
            self.steps.append(("{name:found} is {how:public}", (status.zone, how)))
        else:
            self.steps.append(
                ("{name:found} is {how:public}: {why}", (status.zone, how, error.text))
            )

    def _trusted_ds(
        self, zone: WireName, anchor: WireName, above: ZoneStatus | None, is_fresh: bool
    ) -> Validating[ZoneStatus | _SignedDsRecords]:
        """Return the trust anchors or validated DS records that authenticate the keys of *zone*. If
        there are none, return the zone's resulting status instead."""
        if zone == self._cut and self._trust.ds is not None:
            return _parse_ds_records(self._trust.ds)
        if zone == anchor:
            records = self.state.anchors.ds_records(zone)
            return _SignedDsRecords(records, TTL_S_MAX)
        return (yield from self._ds_records(zone, above, is_fresh))

    def _ds_records(
        self, zone: WireName, above: ZoneStatus | None, is_fresh: bool
    ) -> Validating[ZoneStatus | _SignedDsRecords]:
        """Fetch and validate the DS records of *zone*, and return them. If there are no usable
        ones, return the resulting status of the zone instead."""
        asked = Question(zone, DS)
        claim = yield Wanted(asked, is_fresh)
        if claim is not None and (claim := claim.at(self.now_s)) is None:
            claim = yield Wanted(asked, True)
        if claim is None:
            # Below an unsigned delegation, the DS would make no difference.
            above = above or (yield from self.enclosing(parent(zone), None))
            if above.security is Security.INSECURE:
                return self._inherited(zone, above)
            text = "no server answers whether it has a DS"
            return self._bogus(zone, DNSSEC_BOGUS, text, is_unanswered=True)
        for owned in claim.answer:
            if owned.owner == zone and owned.rrset.rrtype in (DS, CNAME):
                signer = signer_of(owned, is_of_parent=owned.rrset.rrtype == DS)
                status = yield from self._parent_status(zone, signer, claim.zone, above)
                if status.security is not Security.SECURE:
                    return self._inherited(zone, status)
                return (yield from self._verify_ds(zone, owned, signer, status))
        signer = signer_of_proofs(claim.authority, zone, is_of_parent=True)
        status = yield from self._parent_status(zone, signer, claim.zone, above)
        if status.security is not Security.SECURE:
            return self._inherited(zone, status)
        if signer is None:
            return self._bogus(zone, RRSIGS_MISSING, describe_error(RRSIGS_MISSING, _NO_DS))
        return (yield from self._no_ds(zone, claim, status))

    def _parent_status(
        self,
        zone: WireName,
        signer: WireName | None,
        hint: WireName | None,
        above: ZoneStatus | None,
    ) -> Validating[ZoneStatus]:
        """Determine the status of the parent zone, which signs the DS of *zone*. The parent is
        *signer* if a signature names it, otherwise the zone that contains the parent name of
        *zone*."""
        if signer is not None and signer != zone and self.may_speak_for(signer, parent(zone)):
            return (yield from self.status_of(signer, is_claimed=True))
        if above is not None:
            return above
        return (yield from self.enclosing(parent(zone), hint))

    def _verify_ds(
        self, zone: WireName, owned: OwnedRRset, signer: WireName | None, status: ZoneStatus
    ) -> Validating[ZoneStatus | _SignedDsRecords]:
        if signer is None:
            return self._bogus(zone, RRSIGS_MISSING, describe_error(RRSIGS_MISSING, "its DS"))
        checked = yield from self.check(owned, status)
        is_alias = owned.rrset.rrtype == CNAME
        if checked.owned is None or (checked.wildcard is not None and not is_alias):
            return self._bogus(zone, checked.error, checked.describe("its DS"))
        if is_alias:
            return self._no_cut(zone, checked.owned.rrset.ttl_s)
        return _parse_ds_records(checked.owned.rrset)

    def _no_ds(self, zone: WireName, claim: Claim, status: ZoneStatus) -> Validating[ZoneStatus]:
        proofs = yield from self.check_proofs(claim.authority, status)
        proof = proofs.absence(zone, DS, self.budget)
        if proof is None:
            if proofs.error is not None:
                return self._bogus(zone, proofs.error, describe_error(proofs.error, _NO_DS))
            return self._bogus(zone, NSEC_MISSING, "nothing proves that it has no DS")
        ttl_s = min(owned.rrset.ttl_s for owned in proofs.owned)
        if proof.is_too_costly:
            error = ExtendedError(UNSUPPORTED_NSEC3_ITERATIONS_VALUE, name_text(status.zone))
            return self._insecure(zone, ttl_s, error)
        may_be_private = (
            zone in self._trust.may_be_private and self.state.anchors.closest(zone) == ROOT
        )
        if may_be_private and (proof.absence is Absence.NAME or proofs.are_compact_nxdomain):
            self.steps.append(("{name:found} is private: it does not exist publicly", (zone,)))
            return self._insecure(zone, ttl_s)
        if proof.is_insecure_cut:
            return self._insecure(zone, ttl_s)
        return self._no_cut(zone, ttl_s)

    def _keys(
        self, zone: WireName, ds_records: _SignedDsRecords, is_anchor: bool, is_fresh: bool
    ) -> Validating[ZoneStatus]:
        """Fetch the DNSKEY RRset of *zone*, authenticate it with *ds_records* (DS records or trust
        anchors), and return the zone's status."""
        limits, algorithms = self.budget.limits, self.state.algorithms
        chosen, code = choose_ds(ds_records.records, algorithms, limits.ds_max)
        if not chosen:
            return self._insecure(zone, ds_records.ttl_s, ExtendedError(code, name_text(zone)))
        claim = yield Wanted(Question(zone, DNSKEY), is_fresh)
        if claim is None:
            text = "no server returns its DNSKEY"
            return self._bogus(zone, DNSKEY_MISSING, text, is_unanswered=True)
        owned = next(
            (e for e in claim.answer if e.owner == zone and e.rrset.rrtype == DNSKEY), None
        )
        if owned is None:
            return self._bogus(zone, DNSKEY_MISSING, "it has no DNSKEY")
        keys = [ZoneKey(rdata) for rdata in owned.rrset.rdatas]
        entries, code = matching_keys(zone, keys, chosen, limits.keys_of_one_tag_max)
        if not entries:
            voucher = "the trust anchor" if is_anchor else "its DS"
            return self._bogus(zone, code, f"none of its keys matches {voucher}")
        if owned.security is Security.SECURE:
            checked = Checked(owned)
        else:
            checked = self._verify(owned, zone, entries)
        if checked.owned is None:
            return self._bogus(zone, checked.error, checked.describe("its DNSKEY"))
        if is_anchor and owned.security is not Security.SECURE:
            self._observe(zone, owned, keys, checked.owned)
        usable = tuple(k for k in keys if k.may_sign and k.algorithm in algorithms.signing)
        ttl_s = min(ds_records.ttl_s, checked.owned.rrset.ttl_s, TTL_S_MAX)
        return ZoneStatus(zone, Security.SECURE, self.now_s + ttl_s, self.now_s, usable)

    def _observe(
        self, zone: WireName, owned: OwnedRRset, keys: list[ZoneKey], checked: OwnedRRset
    ) -> None:
        """Update the trust anchors of *zone* from its newly validated DNSKEY RRset: track new keys
        and apply revocations (RFC 5011)."""
        revoked = [
            key
            for key in keys
            if key.is_revoked
            and self.state.anchors.is_anchor(zone, key)
            and self._verify(owned, zone, [key]).owned is not None
        ]
        self.state.observe(checked, revoked, self.now_s)

    # The resulting status.

    def _insecure(
        self, zone: WireName, ttl_s: float, error: ExtendedError | None = None
    ) -> ZoneStatus:
        expires_s = self.now_s + min(ttl_s, INSECURE_TTL_S_MAX)
        return ZoneStatus(zone, Security.INSECURE, expires_s, self.now_s, error=error)

    def _inherited(self, zone: WireName, above: ZoneStatus) -> ZoneStatus:
        expires_s = above.expires_s
        if above.security is Security.BOGUS:
            expires_s = min(expires_s, self.now_s + self._failure_ttl_s())
        return msgspec.structs.replace(above, zone=zone, is_cut=True, expires_s=expires_s)

    def _no_cut(self, zone: WireName, ttl_s: float) -> ZoneStatus:
        expires_s = self.now_s + min(ttl_s, INSECURE_TTL_S_MAX)
        error = ExtendedError(DNSSEC_BOGUS, f"{name_text(zone)} is not a zone")
        return ZoneStatus(zone, Security.BOGUS, expires_s, self.now_s, error=error, is_cut=False)

    def _bogus(
        self, zone: WireName, code: int, text: str, *, is_unanswered: bool = False
    ) -> ZoneStatus:
        self._suspect_zone = None if is_unanswered else zone
        expires_s = self.now_s + self._failure_ttl_s()
        error = ExtendedError(code, f"{name_text(zone)}: {text}")
        return ZoneStatus(zone, Security.BOGUS, expires_s, self.now_s, error=error)

    def _failure_ttl_s(self) -> float:
        return min(max(1.0, self.state.failure_ttl_s), FAILURE_TTL_S_MAX)


def _parse_ds_records(rrset: RRset) -> _SignedDsRecords:
    records = []
    for rdata in rrset.rdatas:
        try:
            records.append(parse_ds(rdata))
        except MalformedRdataError:
            continue
    return _SignedDsRecords(tuple(records), rrset.ttl_s)


def _between(apex: WireName, name: WireName) -> list[WireName]:
    """Return the names below *apex* down to *name*, the highest first."""
    return list(takewhile(apex.__ne__, ancestors(name)))[::-1]
