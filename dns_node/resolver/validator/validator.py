"""The validator of one worker."""

from collections.abc import Generator, Iterable
from functools import lru_cache
from typing import Any, Final

import msgspec

from dns_node.diagnostics.messages import Message
from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets
from dns_node.dns.dnssec.keys import Algorithms, ZoneKey
from dns_node.dns.dnssec.records import DsRecord
from dns_node.resolver.budget import Budget
from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.cache.shared_memory import SharedState
from dns_node.resolver.cache.shared_store import Kind
from dns_node.resolver.question import OwnedRRset, Question, Security
from dns_node.resolver.responsibility import PUBLIC_TRUST, Trust
from dns_node.resolver.settings import ResolverSettings
from dns_node.resolver.table_sizes import table_sizes
from dns_node.resolver.trace import joined, trace_line
from dns_node.resolver.validator.aggressive_cache import AggressiveCache
from dns_node.resolver.validator.anchors import ROOT_ANCHORS, Anchors, NegativeAnchors, Row
from dns_node.resolver.validator.chain_of_trust import ChainOfTrust, ValidatorState
from dns_node.resolver.validator.claim import Claim, SynthesizedAnswer, ValidationResult, Wanted
from dns_node.resolver.validator.claim_validation import ClaimValidation
from dns_node.resolver.validator.proofs import signer_of
from dns_node.resolver.validator.zone_status import ZoneStatus, ZoneStatusCache
from dns_node.wire.names import ROOT, ancestors
from dns_node.wire.rrset import WireName

Validation = Generator[Wanted, Claim | None, ValidationResult]
"""A running validation: a generator that follows the protocol described in `validator.claim`."""

_LOADED_KEYS_MAX: Final = 1024
"""Maximum number of keys from the core's zone statuses that Python keeps ready for use."""


class Validator:
    """The DNSSEC validator of one worker. It holds the trust anchors, the security status of zones,
    and the cached proofs of non-existence.

    Times are Unix times. If ``settings.validates`` is false, every result is INDETERMINATE and no
    records are requested.

    With the module *native*, statuses and proofs are kept in the core's validator, `self.native`.
    """

    def __init__(
        self,
        settings: ResolverSettings,
        native: Any = None,
        shared: SharedState | None = None,
        invalidations: Invalidations | None = None,
        sets: DomainSets = NO_SETS,
    ):
        self.settings = settings
        self.native: Any = None
        workers = shared.workers if shared else 1
        sizes = table_sizes(settings.cache, is_native=native is not None, workers=workers)
        table = (
            shared.table(Kind.ZONE_STATUS, native, invalidations=invalidations) if shared else None
        )
        if native is None or not settings.validates:
            zone_statuses = ZoneStatusCache(sizes.zone_statuses, table, invalidations)
            self._aggressive_cache = AggressiveCache(settings, sizes.proofs, invalidations)
        else:
            encoded = msgspec.json.encode(settings)
            checked = invalidations and invalidations.for_module(native)
            self.native = native.Validator(
                encoded, sizes.zone_statuses, sizes.proofs, table, checked
            )
            zone_statuses = self.native.zone_statuses(lru_cache(_LOADED_KEYS_MAX)(ZoneKey))
            self._aggressive_cache = self.native.aggressive_cache()
        self.negative_anchors = NegativeAnchors(settings.negative_anchors, self.native, sets)
        self._state = ValidatorState(
            Algorithms.chosen(settings.accepts_sha1),
            Anchors(settings.trust_anchors or ROOT_ANCHORS, self.native),
            self.negative_anchors,
            zone_statuses,
            settings.cache.failure_ttl_s,
            ignores_dates=settings.ignores_dates,
        )

    @property
    def anchors(self) -> Anchors:
        """The current trust anchors."""
        self._apply_observations()
        return self._state.anchors

    def _apply_observations(self) -> None:
        """Update the trust anchors from the DNSKEY RRsets that the core has verified. These contain
        no revoked keys, because the core leaves revocations to Python."""
        if self.native is not None:
            for dnskeys, seen_s in self.native.take_observations():
                self._state.observe(dnskeys, (), seen_s)

    def validate(
        self, claim: Claim, budget: Budget, now_s: float, trust: Trust = PUBLIC_TRUST
    ) -> Validation:
        """Validate the response *claim*. This generator yields a request for each DS or DNSKEY
        RRset that it needs, and returns the result."""
        if not self.settings.validates:
            return ValidationResult(
                Security.INDETERMINATE, claim.answer, claim.authority, rcode=claim.rcode
            )
        self._apply_observations()
        chain = ChainOfTrust(self._state, budget, now_s, trust)
        validation = ClaimValidation(chain, claim)
        validated = yield from validation.result()
        if self.settings.synthesizes and validated.security is Security.SECURE:
            self._learn(validation, validated, now_s)
        return validated

    def _learn(
        self, validation: ClaimValidation, validated: ValidationResult, now_s: float
    ) -> None:
        def signed_by(zone: WireName) -> list[OwnedRRset]:
            # An alias chain may bring proofs from several zones, and none may speak for another.
            return [each for each in validated.authority if signer_of(each, preferred=zone) == zone]

        for zone, wildcard, owned in validation.wildcards:
            self._aggressive_cache.learn(zone, signed_by(zone), [(wildcard, owned)], now_s)
        if (apex := validated.denial_zone) is not None:
            self._aggressive_cache.learn(apex, signed_by(apex), (), now_s)

    def synthesize(
        self, question: Question, now_s: float, boundary: WireName = ROOT
    ) -> SynthesizedAnswer | None:
        """Return the answer to *question* from cached proofs (RFC 8198), None when they prove
        nothing.

        Proofs from zones above *boundary* are ignored.
        """
        if self.negative_anchors.closest(question.qname, now_s) is not None:
            return None
        return self._aggressive_cache.synthesize(question, now_s, boundary)

    def cached_status(self, zone: WireName, now_s: float) -> ZoneStatus | None:
        """Return the cached status of *zone*, or None."""
        return self._state.zone_statuses.find(zone, now_s)

    def is_validated_from(self, zone: WireName, name: WireName, now_s: float) -> bool:
        """Return whether the chain of trust for *name* begins at or above its ancestor *zone*."""
        anchor = self.anchors.closest(name)
        is_exempt = self.negative_anchors.closest(name, now_s) is not None
        return anchor is not None and len(anchor) <= len(zone) and not is_exempt

    def explain(
        self, name: WireName, now_s: float, trust: Trust = PUBLIC_TRUST
    ) -> tuple[Message, ...]:
        """Return the known status of the zones at and above *name*, from the top down, as lines for
        `WHY`."""
        if not self.settings.validates:
            return (trace_line("validation is off"),)
        anchor = self.anchors.closest(name)
        if trust.cut is not None and len(trust.cut) > len(anchor or b""):
            anchor = trust.cut
            if trust.ds is None:
                return (
                    trace_line("not validated: our own zone has no DS for {name:found}", anchor),
                )
            lines = [trace_line("validated with our own zone's DS for {name:found}", anchor)]
        elif anchor is None:
            return (trace_line("there is no trust anchor at or above {name:found}", name),)
        else:
            tags = _tags(self.anchors.ds_records(anchor))
            lines = [trace_line("trust anchor {name:found}: {tags:public}", anchor, tags)]
        negative = self.negative_anchors.closest(name, now_s)
        for zone in reversed(tuple(ancestors(name))):
            if zone == negative:
                lines.append(trace_line("negative trust anchor {name:found}", zone))
            status = self.cached_status(zone, now_s)
            if status is None or len(zone) < len(anchor):
                continue
            left_s = int(status.expires_s - now_s)
            if not status.is_cut:
                lines.append(
                    trace_line("{name:found} is not a zone, for {left:number} s more", zone, left_s)
                )
                continue
            keys = f", {_tags(status.keys)}" if status.keys else ""
            how = status.security.name.lower()
            line = trace_line("{name:found} is {how:word}{keys:public}", zone, how, keys)
            if status.error is not None:
                line = joined(line, trace_line(", {why}", status.error.text))
            lines.append(joined(line, trace_line(", for {left:number} s more", left_s)))
        return tuple(lines)

    def refresh_anchors(self, budget: Budget, now_s: float) -> Generator[Wanted, Claim | None]:
        """Refresh the keys of the trust anchors that are due (RFC 5011 section 2.3).

        Call this at least every hour; it does nothing when none is due.
        """
        for zone in self.anchors.due(now_s):
            # Schedule a retry first. A successful refresh replaces it with the regular interval.
            self.anchors.failed(zone, now_s)
            chain = ChainOfTrust(self._state, budget, now_s)
            yield from chain.refresh_anchor(zone)

    def anchor_rows(self) -> tuple[Row, ...]:
        """Return the state of the trust anchors that has to survive a restart."""
        rows = self.anchors.rows()
        self._state.anchors_changed = False
        return rows

    @property
    def has_changed_anchors(self) -> bool:
        """Whether the persistent trust anchor state has changed since the last call of
        `anchor_rows`."""
        self._apply_observations()
        return self._state.anchors_changed

    def load_anchor_rows(self, rows: Iterable[Row]) -> None:
        """Restore the state of the trust anchors from an earlier run."""
        self.anchors.load(rows)

    def forget_bogus(self, zone: WireName, now_s: float) -> None:
        """Remove the cached status of *zone* if it is BOGUS, so that the zone is validated again.
        Called when a new referral arrives or the servers have recovered."""
        status = self.cached_status(zone, now_s)
        if status is not None and status.security is Security.BOGUS:
            self._state.zone_statuses.forget(zone)

    def sweep(self, now_s: float, entries_max: int) -> int:
        """Check up to *entries_max* entries of each cache and remove the expired ones; return the
        number removed."""
        gone = self._aggressive_cache.sweep(now_s, entries_max)
        return gone + self._state.zone_statuses.sweep(now_s, entries_max)


def _tags(keys: Iterable[ZoneKey | DsRecord]) -> str:
    """Return the tags and algorithms of keys as text."""
    return ", ".join(f"key {key.tag} of algorithm {key.algorithm}" for key in keys)
