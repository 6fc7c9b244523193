"""Verifies the signatures and the NSEC or NSEC3 records of single names in a signed zone (RFC 4035
section 2, RFC 5155 section 7.1).

A name takes a few lookups, however large its zone is. Only the chain that answers are made from is
checked, because a signer may be building or removing another one.
"""

from collections.abc import Collection, Iterator
from functools import lru_cache, partial
from itertools import islice, takewhile
from typing import Final

from dns_node.dns.dnssec.keys import ZoneKey
from dns_node.dns.dnssec.nsec3 import (
    LIST_BIT,
    encode_hash,
    find_parameters,
    hash_name,
    list_name,
    parse_parameters,
)
from dns_node.dns.dnssec.records import (
    MalformedRdataError,
    Nsec,
    Nsec3,
    Signature,
    parse_nsec,
    parse_nsec3,
)
from dns_node.dns.dnssec.signing import compose_types, name_of, signer_of
from dns_node.dns.dnssec.validity import Period, parse_period
from dns_node.dns.zone.node_row import owner_key
from dns_node.dns.zone.snapshot import NodeReader
from dns_node.features.dnssec.validity_faults import BadRecords, Cause, overlap
from dns_node.resolver.question import OwnedRRset
from dns_node.resolver.validator.signature import parse_signatures, signed_data
from dns_node.resolver.validator.whole_zone import CHECKS_MAX
from dns_node.wire.dnssec_codes import ALGORITHMS, SHA1_ALGORITHMS
from dns_node.wire.names import (
    NAME_OCTETS_MAX,
    ancestors,
    is_subdomain,
    is_wildcard,
    labels,
    parent,
)
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import DNAME, DNSKEY, DS, NS, NSEC, NSEC3, RRSIG, SOA

_VERIFIABLE: Final = ALGORITHMS | SHA1_ALGORITHMS
"""Signatures of other algorithms only have to exist. Validators ignore them."""
_BIND_SIGNING_STATE: Final = 65_534
"""The type in which BIND notes its progress with a key: algorithm, tag, removal, completion."""
_HASH_LABEL_OCTETS: Final = 33
_NODES_CACHED: Final = 128
_NAME_CHECKS_MAX: Final = 256
"""Maximum number of verifications for one name, since other work waits for them."""


class BadRecordsError(Exception):
    """A check has found a *fault*."""

    def __init__(self, owner: WireName, rrtype: int, cause: Cause):
        self.fault = BadRecords(owner, rrtype, cause)


class NameVerifier:
    """Checks names of the zone at *apex* in one *snapshot*. The checks raise BadRecordsError."""

    def __init__(self, snapshot: NodeReader, apex: WireName, zone_id: int, now_s: int):
        self._snapshot, self._apex, self._zone_id, self._now_s = snapshot, apex, zone_id, now_s
        self._read = lru_cache(_NODES_CACHED)(partial(snapshot.node, zone_id))
        apex_node = self._node(apex)
        self._parameters = find_parameters(apex_node)
        self._keys: dict[bytes, list[ZoneKey]] = {}
        for key in map(ZoneKey, apex_node[DNSKEY].rdatas if DNSKEY in apex_node else ()):
            if key.may_sign:
                self._keys.setdefault(name_of(key.rdata), []).append(key)
        self._algorithms = _required_algorithms(apex_node, self._keys)
        self._checks_left = 0

    def check_signatures(self, owner: WireName) -> Period | None:
        """Verify the authoritative RRsets at *owner*, and return the period in which all of them
        validate; None if there are none."""
        node, period = self._node(owner), None
        self._checks_left = _NAME_CHECKS_MAX
        if owner == self._apex:
            period = self._check_keys(node)
        for rrtype in sorted(self._types(owner) | ({NSEC, NSEC3} & node.keys())):
            if rrtype != NS or owner == self._apex:
                period = overlap(period, self._check_rrset(owner, node[rrtype]))
        return period

    def check_chain(self, owner: WireName, previous: WireName | None = None) -> list[WireName]:
        """Check the NSEC or NSEC3 records of *owner*, which need not exist. *previous* is the last
        name before it that `is_member`, if known.

        Returns the owners of the NSEC3 records that were met. In a walk through a correct zone,
        each occurs twice: at its own place, and at the name that it stands for.
        """
        if self._parameters is None:
            self._check_nsec(owner, previous)
            return []
        return [*self._check_nsec3_link(owner), *self._check_nsec3s(owner, previous)]

    def is_member(self, owner: WireName) -> bool:
        """Return whether *owner* has authoritative data, or is a delegation."""
        return bool(self._types(owner))

    def visible_name(self, owner: WireName) -> WireName:
        """Return the delegation or DNAME that occludes *owner*, or else *owner*."""
        visible = owner
        while len(owner) > len(self._apex):
            node = self._node(owner := parent(owner))
            if DNAME in node or (NS in node and owner != self._apex):
                visible = owner
        return visible

    def _node(self, owner: WireName) -> Node:
        return self._read(owner) or {}

    def _types(self, owner: WireName) -> set[int]:
        """Return the types of the zone's own data at *owner*, without NSEC and NSEC3."""
        types = set(self._node(owner)) - {NSEC, NSEC3}
        if not types or self.visible_name(owner) != owner:
            return set()
        return types & {NS, DS} if NS in types and owner != self._apex else types

    def _check_keys(self, node: Node) -> Period | None:
        """Check that a KSK signs the DNSKEY records, if the zone has a KSK."""
        if DNSKEY not in node:
            raise BadRecordsError(self._apex, DNSKEY, Cause.MISSING)
        ksks = {name for name, keys in self._keys.items() if any(key.flags & 1 for key in keys)}
        if not ksks:
            return None
        valid = self._verify(self._apex, node[DNSKEY])
        if by_ksks := [each for each in valid if signer_of(each.rdata) in ksks]:
            return self._period(by_ksks)
        raise BadRecordsError(self._apex, DNSKEY, Cause.NO_KSK)

    def _check_rrset(self, owner: WireName, rrset: RRset) -> Period | None:
        valid = [each for each in self._verify(owner, rrset) if each.original_ttl_s == rrset.ttl_s]
        if not valid:
            raise BadRecordsError(owner, rrset.rrtype, Cause.WRONG_TTL)
        period: Period | None = self._period(valid)
        for algorithm in self._algorithms:
            if not (of_algorithm := [each for each in valid if each.algorithm == algorithm]):
                raise BadRecordsError(owner, rrset.rrtype, Cause.MISSING_ALGORITHM)
            period = overlap(period, self._period(of_algorithm))
        return period

    def _verify(self, owner: WireName, rrset: RRset) -> list[Signature]:
        """Return the correct signatures of *rrset*, whatever their dates; at least one."""
        owned, count = OwnedRRset(owner, rrset), len(labels(owner)) - is_wildcard(owner)
        candidates = (
            (signature, key)
            for signature in parse_signatures(owned)
            if signature.signer == self._apex
            for key in self._keys.get(signer_of(signature.rdata), ())
        )
        pairs = list(islice(candidates, CHECKS_MAX + 1))
        self._checks_left -= len(pairs)
        if not 0 < len(pairs) <= CHECKS_MAX or self._checks_left < 0:
            raise BadRecordsError(owner, rrset.rrtype, Cause.TOO_MANY if pairs else Cause.UNSIGNED)
        valid = [
            each
            for each, key in pairs
            if each.labels == count
            if key.algorithm not in _VERIFIABLE
            or key.verifies_signature(each.signature, signed_data(each, owned, count))
        ]
        if not valid:
            raise BadRecordsError(owner, rrset.rrtype, Cause.WRONG_SIGNATURE)
        return valid

    def _period(self, signatures: list[Signature]) -> Period:
        """Return the current or next period that *signatures* cover without a gap, or the last."""
        period, *later = sorted(parse_period(each.rdata, self._now_s) for each in signatures)
        for each in later:
            if each.inception_s <= period.expiration_s:
                period = Period(period.inception_s, max(period.expiration_s, each.expiration_s))
            elif period.expiration_s <= self._now_s:
                period = each
        return period

    def _nsec(self, owner: WireName) -> Nsec | None:
        if (rrset := self._node(owner).get(NSEC)) is None:
            return None
        if len(rrset.rdatas) > 1:
            raise BadRecordsError(owner, NSEC, Cause.MALFORMED)
        try:
            return parse_nsec(owner, rrset.rdatas[0])
        except MalformedRdataError:
            raise BadRecordsError(owner, NSEC, Cause.MALFORMED) from None

    def _check_nsec(self, owner: WireName, previous: WireName | None) -> None:
        types, record = self._types(owner), self._nsec(owner)
        if record is None and owner == self._apex:
            raise BadRecordsError(owner, NSEC, Cause.NO_CHAIN)
        if bool(types) != bool(record):
            raise BadRecordsError(owner, NSEC, Cause.MISSING if types else Cause.LEFT_OVER)
        if record is None:
            return
        if record.types != compose_types(types | {NSEC, RRSIG}):
            raise BadRecordsError(owner, NSEC, Cause.WRONG_TYPES)
        if not self._reaches_past(record, owner) or not self.is_member(record.next_name):
            raise BadRecordsError(owner, NSEC, Cause.WRONG_NEXT)
        if previous and (before := self._nsec(previous)) and self._reaches_past(before, owner):
            raise BadRecordsError(previous, NSEC, Cause.WRONG_NEXT)

    def _reaches_past(self, record: Nsec, name: WireName) -> bool:
        return record.next_name == self._apex or owner_key(record.next_name) > owner_key(name)

    def _nsec3(self, owner: WireName) -> Nsec3 | None:
        """Return the record of the zone's chain at the hashed name *owner*."""
        if len(owner) > NAME_OCTETS_MAX or (rrset := self._node(owner).get(NSEC3)) is None:
            return None
        rdatas = [each for each in rrset.rdatas if parse_parameters(each) == self._parameters]
        if len(rdatas) > 1 or parent(owner) != self._apex:
            raise BadRecordsError(owner, NSEC3, Cause.MALFORMED)
        try:
            return parse_nsec3(owner, rdatas[0]) if rdatas else None
        except MalformedRdataError:
            raise BadRecordsError(owner, NSEC3, Cause.MALFORMED) from None

    def _hashed(self, name: WireName) -> WireName:
        assert self._parameters is not None
        digest = hash_name(name, self._parameters.salt, self._parameters.iterations)
        return b"\x20" + encode_hash(digest) + self._apex

    def _neighbour(self, hashed: WireName, *, is_next: bool) -> WireName:
        """Return the NSEC3 owner after or before *hashed*, going round at the end of the chain."""
        assert self._parameters is not None
        chain = list_name(self._apex, self._parameters)
        step = self._snapshot.successor if is_next else self._snapshot.predecessor
        for label in (hashed[:_HASH_LABEL_OCTETS], b"" if is_next else b"\1w"):
            found = step(self._zone_id | LIST_BIT, label + chain)
            if found is not None and parent(found) == chain:
                return found[:_HASH_LABEL_OCTETS] + self._apex
        return hashed

    def _check_nsec3_link(self, owner: WireName) -> Iterator[WireName]:
        if record := self._nsec3(owner):
            following = self._neighbour(owner, is_next=True)
            if encode_hash(record.next_hash) != following[1:_HASH_LABEL_OCTETS]:
                raise BadRecordsError(owner, NSEC3, Cause.WRONG_NEXT)
            yield owner

    def _check_nsec3s(self, owner: WireName, previous: WireName | None) -> Iterator[WireName]:
        """Check the records for *owner* and for the empty non-terminals above it."""
        if not (types := self._types(owner)):
            if self._is_absent(owner) and self._nsec3(self._hashed(owner)):
                raise BadRecordsError(owner, NSEC3, Cause.LEFT_OVER)
            return
        may_opt_out, omitted = types == {NS}, None
        if not may_opt_out:
            types.add(RRSIG)
        above = () if owner == self._apex else ancestors(parent(owner))
        for name in (owner, *takewhile(lambda each: not self.is_member(each), above)):
            if (record := self._nsec3(hashed := self._hashed(name))) is None:
                if not may_opt_out:
                    raise BadRecordsError(name, NSEC3, Cause.MISSING)
                omitted = name
                continue
            if previous and is_subdomain(previous, name):
                break  # The remaining names were checked with *previous*.
            if record.types != compose_types(types if name == owner else set()):
                raise BadRecordsError(name, NSEC3, Cause.WRONG_TYPES)
            may_opt_out = False
            yield hashed
        if omitted:
            covering = self._nsec3(self._neighbour(self._hashed(omitted), is_next=False))
            if covering is None or not covering.is_opt_out:
                raise BadRecordsError(omitted, NSEC3, Cause.MISSING)

    def _is_absent(self, name: WireName) -> bool:
        if self._node(name):
            return False
        following = self._snapshot.successor(self._zone_id, name)
        return following is None or not is_subdomain(following, name)


def _required_algorithms(apex_node: Node, key_names: Collection[bytes]) -> set[int]:
    """Return the algorithms that must sign every RRset: those of the published keys that sign the
    DNSKEY or SOA records, except for keys that BIND is still signing the zone with."""
    rrsets = [apex_node[rrtype] for rrtype in (DNSKEY, SOA) if rrtype in apex_node]
    signers = {signer_of(each) for rrset in rrsets for each in rrset.signatures}
    states = apex_node[_BIND_SIGNING_STATE].rdatas if _BIND_SIGNING_STATE in apex_node else ()
    unfinished = {state[0] for state in states if state[4:] == b"\0"}
    return {name[0] for name in signers.intersection(key_names)} - unfinished
