"""Incremental signing of a zone: maintains its signatures and NSEC chain (RFC 4035 section 2).

Only the names that a change affects are re-signed.  Deterministic, except for the signatures.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from functools import cached_property
from typing import Final, Protocol

from msgspec.structs import replace

from dns_node.dns.dnssec.signing import compose_types
from dns_node.dns.zone.node_row import owner_key
from dns_node.wire.names import is_subdomain, parent
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import (
    CDNSKEY,
    CDS,
    DNSKEY,
    DS,
    NS,
    NSEC,
    NSEC3,
    NSEC3PARAM,
    RRSIG,
    SOA,
    ZONEMD,
)
from dns_node.wire.soa import negative_ttl_s

OF_SIGNER: Final = frozenset({NSEC, NSEC3, NSEC3PARAM, DNSKEY, CDS, CDNSKEY, ZONEMD, RRSIG})
"""The record types that the zone's signer manages, rather than its users."""

_CACHED_MAX: Final = 10_000
"""Maximum number of unchanged nodes cached during signing.  A new delegation can occlude any number
of names, which all have to be read."""

Nodes = Mapping[WireName, Node]


class SignedRows(Protocol):
    """The part of the snapshot interface that signing needs."""

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*."""
        ...

    def successor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the first owner name after *owner*."""
        ...

    def predecessor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the last owner name before *owner*."""
        ...


class SignsRRsets(Protocol):
    """Makes signatures (`dnssec.signing.Signer`)."""

    apex: WireName

    def sign(self, owner: WireName, rrset: RRset, known: tuple[bytes, ...]) -> tuple[bytes, ...]:
        """Return the RRSIG rdatas for *rrset*.  Its existing signatures in *known* may be
        reused."""
        ...


def without_signing(node: Node | None) -> dict[int, RRset]:
    """Return the user-editable RRsets of *node*: no signatures and no types in `OF_SIGNER`."""
    return {
        rrtype: rrset.with_signatures(()) if rrset.signatures else rrset
        for rrtype, rrset in (node or {}).items()
        if rrtype not in OF_SIGNER
    }


def signals_of(node: Node) -> dict[int, RRset]:
    """Return the CDS and CDNSKEY records of *node*, without signatures."""
    found = (node[rrtype] for rrtype in (CDNSKEY, CDS) if rrtype in node)
    return {each.rrtype: RRset(each.rrtype, each.ttl_s, each.rdatas) for each in found}


def spell_owner_like(rrset: RRset, node: Node) -> RRset:
    """Return the signer-generated *rrset* with the owner name in the same letter case as in
    *node*."""
    owner = node[SOA if SOA in node else min(node)].spelled_owner
    return rrset if owner == rrset.spelled_owner else replace(rrset, spelled_owner=owner)


def find_nearest(
    start: bytes,
    step: Callable[[bytes], bytes | None],
    is_wanted: Callable[[bytes], bool],
    known: dict[bytes, bytes | None],
) -> bytes | None:
    """Apply *step* repeatedly from *start*, and return the first name that satisfies *is_wanted*;
    None if there is none.

    *known* caches the result for every name on the way, so that a change that occludes or removes
    many adjacent names visits each of them only once.
    """
    passed, name = [], start
    while name not in known:
        passed.append(name)
        found = step(name)
        if found is None or is_wanted(found):
            known[name] = found
        else:
            name = found
    known.update(dict.fromkeys(passed, known[name]))
    return known[name]


class SignedZone:
    """Computes the re-signed nodes of the zone *zone_id* after a change, using NSEC.

    *changed* holds the new unsigned nodes, which replace the stored ones.  *own* are the apex
    RRsets that the signer manages.  Below *signal_domains*, the signer also manages CDS and CDNSKEY
    records for other zones (bootstrapping signals, RFC 9615).  The stored signals at a changed name
    are kept, unless *signals* has replacements for that name.
    """

    def __init__(
        self,
        snapshot: SignedRows,
        zone_id: int,
        signer: SignsRRsets,
        changed: Nodes,
        own: Iterable[RRset],
        signal_domains: Collection[WireName] = (),
        signals: Nodes | None = None,
    ):
        self.snapshot, self.zone_id, self._signer = snapshot, zone_id, signer
        self._apex = signer.apex
        self._signal_domains, self._signals = signal_domains, signals or {}
        self._before: dict[WireName, Node] = {}
        self._cached_max = len(changed) + _CACHED_MAX
        self._changed = {owner: self._unsigned(owner, node) for owner, node in changed.items()}
        self._nodes = dict(self._changed)
        """The changed nodes, and a cache of the stored nodes that were read."""
        self._sorted = sorted(self._changed, key=owner_key)
        self._keys = list(map(owner_key, self._sorted))
        self._own = {rrset.rrtype: rrset for rrset in own}
        self._next: dict[WireName, WireName | None] = {}
        self._previous: dict[WireName, WireName | None] = {}

    def sign(self) -> dict[WireName, dict[int, RRset]]:
        """Return the signed RRsets of each affected name; a name without RRsets is deleted."""
        found: dict[WireName, dict[int, RRset]] = {}
        linked: dict[WireName, None] = {}
        for owner in dict.fromkeys(self.affected_names()):
            is_member, was_member = self.is_member(owner), NSEC in self.before(owner)
            if is_member:
                linked[owner] = None
            else:
                found[owner] = self._now(owner)
            if is_member != was_member:
                linked[self._previous_member(owner)] = None
        for owner in linked:
            types = compose_types(self.shown_types(owner) | {RRSIG, NSEC})
            # The next name stays in lower case: validators have disagreed on how it is signed
            # otherwise (RFC 6840 section 5.1).
            nsec = RRset(NSEC, self.negative_ttl_s, (self._next_member(owner) + types,))
            found[owner] = self.sign_records(owner)
            found[owner][NSEC] = self.sign_rrset(owner, spell_owner_like(nsec, found[owner]))
        return found

    def affected_names(self) -> Iterator[WireName]:
        """Yield the names that must be re-signed, possibly with duplicates: the changed names, and
        the names below a zone cut that was added or removed."""
        yield from self._changed
        yield from self._names_below_changed_cuts()

    def _names_below_changed_cuts(self) -> Iterator[WireName]:
        above = None
        for owner in self._sorted:
            if owner == self._apex or (above is not None and is_subdomain(owner, above)):
                continue
            if self._is_cut(owner) != (NS in self.before(owner)):
                yield from self.names_below(owner)
                above = owner

    # ---- names

    def before(self, owner: WireName) -> Node:
        """Return the RRsets at *owner* in the store."""
        if owner not in self._before:
            if len(self._before) > self._cached_max:
                self._before, self._nodes = {}, dict(self._changed)
            self._before[owner] = self.snapshot.node(self.zone_id, owner) or {}
        return self._before[owner]

    def _now(self, owner: WireName) -> dict[int, RRset]:
        if owner not in self._nodes:
            self._nodes[owner] = self._unsigned(owner, self.before(owner))
        return self._nodes[owner]

    def _unsigned(self, owner: WireName, node: Node) -> dict[int, RRset]:
        """Return the user-editable RRsets of *node*, plus the bootstrapping signals at *owner*."""
        found = without_signing(node)
        if owner in self._signals:
            found.update(self._signals[owner])
        elif self._signal_domains and self._may_have_signals(owner):
            found.update(signals_of(self.before(owner)))
        return found

    def _may_have_signals(self, owner: WireName) -> bool:
        return owner != self._apex and any(is_subdomain(owner, d) for d in self._signal_domains)

    def _is_cut(self, owner: WireName) -> bool:
        return owner != self._apex and NS in self._now(owner)

    def is_member(self, owner: WireName) -> bool:
        """Return whether *owner* belongs in the NSEC chain: it has records, and is not below a zone
        cut."""
        if owner == self._apex:
            return True
        return bool(self._now(owner)) and not self.is_hidden(owner)

    def is_hidden(self, owner: WireName) -> bool:
        """Return whether *owner* lies below a cut."""
        while len(owner) > len(self._apex):
            owner = parent(owner)
            if owner != self._apex and NS in self._now(owner):
                return True
        return False

    def names_below(self, owner: WireName) -> Iterator[WireName]:
        """Yield the names below *owner* that have records before or after the change."""
        name = self._following(owner)
        while name is not None and is_subdomain(name, owner):
            yield name
            name = self._following(name)

    def _following(self, owner: WireName) -> WireName | None:
        """Return the successor of *owner* among the stored and the changed names."""
        stored = self.snapshot.successor(self.zone_id, owner)
        at = bisect_right(self._keys, owner_key(owner))
        fresh = self._sorted[at] if at < len(self._sorted) else None
        if stored is None or fresh is None:
            return stored or fresh
        return min(stored, fresh, key=owner_key)

    def _next_member(self, owner: WireName) -> WireName:
        return find_nearest(owner, self._following, self.is_member, self._next) or self._apex

    def _previous_member(self, owner: WireName) -> WireName:
        if owner == self._apex:
            return owner
        return find_nearest(owner, self._preceding, self.is_member, self._previous) or self._apex

    def _preceding(self, owner: WireName) -> WireName | None:
        """Return the predecessor of *owner* among the stored and the changed names."""
        stored = self.snapshot.predecessor(self.zone_id, owner)
        at = bisect_left(self._keys, owner_key(owner)) - 1
        fresh = self._sorted[at] if at >= 0 else None
        if stored is None or fresh is None:
            return stored or fresh
        return max(stored, fresh, key=owner_key)

    # ---- records

    @cached_property
    def negative_ttl_s(self) -> int:
        """The TTL of NSEC and NSEC3 records (RFC 9077)."""
        return negative_ttl_s(self._now(self._apex)[SOA])

    def shown_types(self, owner: WireName) -> set[int]:
        """Return the types to list in the NSEC or NSEC3 record of *owner*; at a cut only NS and
        DS."""
        node = self._now(owner)
        if owner == self._apex:
            return set(node) | set(self._own)
        return {NS, DS} & set(node) if NS in node else set(node)

    def sign_records(self, owner: WireName) -> dict[int, RRset]:
        """Return the RRsets at *owner* with their signatures.  At a zone cut, only DS is signed."""
        node, is_cut = self._now(owner), self._is_cut(owner)
        if owner == self._apex:
            node = node | {rrtype: spell_owner_like(own, node) for rrtype, own in self._own.items()}
        return {
            rrtype: self.sign_rrset(owner, rrset) if not is_cut or rrtype == DS else rrset
            for rrtype, rrset in node.items()
        }

    def sign_rrset(self, owner: WireName, rrset: RRset) -> RRset:
        """Return *rrset* with signatures, reusing the stored ones if the RRset is unchanged."""
        known: tuple[bytes, ...] = ()
        before = self.before(owner).get(rrset.rrtype)
        if before is not None and (before.ttl_s, before.rdatas) == (rrset.ttl_s, rrset.rdatas):
            known = before.signatures
        return rrset.with_signatures(self._signer.sign(owner, rrset, known))
