"""Incremental signing of a zone with NSEC3 (RFC 5155), which hinders zone enumeration.  Names are
hashed without salt and without extra iterations (RFC 9276)."""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final

from dns_node.dns.dnssec.nsec3 import (
    LIST_BIT,
    Parameters,
    encode_hash,
    hash_name,
    list_name,
    parse_parameters,
)
from dns_node.dns.dnssec.records import parse_nsec3
from dns_node.dns.dnssec.signing import compose_types
from dns_node.dns.zone.nsec_chain import SignedZone, find_nearest
from dns_node.wire.names import ancestors
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import DS, NS, NSEC3, NSEC3PARAM, RRSIG

PARAMETERS: Final = Parameters(0, b"")
PARAMETERS_RRSET: Final = RRset(NSEC3PARAM, 0, (b"\1\0\0\0\0",))
"""The NSEC3PARAM RRset at the apex, which marks the chain as complete."""

LABELS_MAX: Final = 32
"""Maximum average number of NSEC3 records that a change may add per new name; enough for IPv6
reverse names.  Each ancestor of a name needs its own record, which every node must sign and
store."""
FREE_NAMES: Final = 5000
"""Number of NSEC3 records that one change may always add, regardless of `LABELS_MAX`."""

_HASH_OCTETS: Final = 20
_LABEL_OCTETS: Final = 33
_LAST: Final = b"\x01w"
"""A label that sorts after every hash."""


class Nsec3Zone(SignedZone):
    """A signed zone that uses NSEC3.  With *has_opt_out*, delegations without a DS record get no
    NSEC3 record (RFC 5155 section 6)."""

    has_opt_out = False

    def sign(self) -> dict[WireName, dict[int, RRset]]:
        """Return the signed RRsets of each affected name; a name without RRsets is deleted."""
        affected = dict.fromkeys(super().affected_names())
        links = self._link(affected)
        return {owner: self._compose(owner, links) for owner in affected | dict.fromkeys(links)}

    def _compose(
        self, owner: WireName, links: dict[WireName, dict[int, RRset]]
    ) -> dict[int, RRset]:
        """Return the signed node at *owner*: its records, plus an NSEC3 record if *owner* is also
        the hash of a name.  In practice only an attacker creates a name that has both."""
        node = self.sign_records(owner) if self.is_member(owner) else self._now(owner)
        if owner in links:
            return node | links[owner]
        link = self.before(owner).get(NSEC3)
        if link is None or parse_parameters(link.rdatas[0]) != PARAMETERS:
            return node
        return {**node, NSEC3: self.sign_rrset(owner, link)}

    def _link(self, affected: dict[WireName, None]) -> dict[WireName, dict[int, RRset]]:
        """Update the chain; return the nodes of the NSEC3 records that are added, changed or
        removed."""
        self._list = list_name(self._apex, PARAMETERS)
        present: dict[bytes, bytes] = {}
        self._removed: dict[bytes, None] = {}
        self._added: list[bytes] = []
        for name in self._with_ancestors(affected):
            label = b"\x20" + encode_hash(hash_name(name, b"", 0))
            was_there = NSEC3 in self.before(label + self._apex)
            if self._exists(name):
                present[label] = self._compose_types(name)
                if not was_there:
                    insort(self._added, label)
            elif was_there:
                self._removed[label] = None
        written = dict.fromkeys(present)
        written.update(
            (self._previous_hash(label), None) for label in (*self._added, *self._removed)
        )
        found: dict[WireName, dict[int, RRset]] = {
            label + self._apex: {} for label in self._removed
        }
        for label in written:
            owner = label + self._apex
            types = present.get(label)
            if types is None:
                types = parse_nsec3(owner, self.before(owner)[NSEC3].rdatas[0]).types
            rdata = self.compose_denial(_read_hash(self._next_hash(label)), types)
            rrset = RRset(NSEC3, self.negative_ttl_s, (rdata,))
            found[owner] = {NSEC3: self.sign_rrset(owner, rrset)}
        return found

    def affected_names(self) -> Iterator[WireName]:
        """Yield the names that must be re-signed, including the ancestors of changed names."""
        return self._with_ancestors(super().affected_names())

    def has_too_many_labels(self, owners: Iterable[WireName]) -> bool:
        """Return whether the new names in *owners* and their ancestors need more NSEC3 records than
        one change may add."""
        fresh = [owner for owner in owners if not self.before(owner)]
        names_max = max(FREE_NAMES, LABELS_MAX * len(fresh))
        return next(islice(self._with_ancestors(fresh), names_max, None), None) is not None

    def _with_ancestors(self, owners: Iterable[WireName]) -> Iterator[WireName]:
        """Yield *owners* and their ancestors up to the apex, each once.  A change can turn an
        ancestor into an empty non-terminal, or remove it."""
        found: set[WireName] = set()
        for owner in owners:
            for name in ancestors(owner):
                if name in found:
                    break
                found.add(name)
                yield name
                if name == self._apex:
                    break

    def compose_denial(self, following: bytes, types: bytes) -> bytes:
        """Return NSEC3 rdata with the next hash *following* and the type bit maps *types* (RFC 5155
        section 3.2)."""
        return bytes((1, self.has_opt_out, 0, 0, 0, _HASH_OCTETS)) + following + types

    def _exists(self, name: WireName) -> bool:
        """Return whether *name* needs an NSEC3 record after the change."""
        if self.is_hidden(name):
            return False  # All names below it are occluded too.
        return self._needs_nsec3(name) or any(map(self._needs_nsec3, self.names_below(name)))

    def _needs_nsec3(self, name: WireName) -> bool:
        if not self.is_member(name):
            return False
        return not self.has_opt_out or self.shown_types(name) != {NS}

    def _compose_types(self, name: WireName) -> bytes:
        if not self.is_member(name):
            return b""  # An empty non-terminal.
        types = self.shown_types(name)
        is_signed = name == self._apex or NS not in types or DS in types
        return compose_types(types | {RRSIG} if is_signed else types)

    # ---- the order of the hashes

    def _next_hash(self, label: bytes) -> bytes:
        """Return the hash after *label* in the updated chain, wrapping around at the end."""
        stored = self._stored_after(label)
        at = bisect_right(self._added, label)
        fresh = self._added[at] if at < len(self._added) else None
        later = [each for each in (stored, fresh) if each is not None]
        if later:
            return min(later)
        first = self._stored_after(b"")
        return min(each for each in (first, *self._added[:1]) if each is not None)

    def _stored_after(self, label: bytes) -> bytes | None:
        return find_nearest(label, self._following_hash, self._stays, self._next)

    def _following_hash(self, label: bytes) -> bytes | None:
        found = self.snapshot.successor(self.zone_id | LIST_BIT, label + self._list)
        return self._label_of(found)

    def _previous_hash(self, label: bytes) -> bytes:
        """Return the hash before *label*; the first one comes after the last."""
        stored = self._stored_before(label)
        at = bisect_left(self._added, label) - 1
        fresh = self._added[at] if at >= 0 else None
        earlier = [each for each in (stored, fresh) if each is not None]
        if earlier:
            return max(earlier)
        last = self._stored_before(_LAST)
        return max(each for each in (last, *self._added[-1:]) if each is not None)

    def _stored_before(self, label: bytes) -> bytes | None:
        return find_nearest(label, self._preceding_hash, self._stays, self._previous)

    def _preceding_hash(self, label: bytes) -> bytes | None:
        found = self.snapshot.predecessor(self.zone_id | LIST_BIT, label + self._list)
        return self._label_of(found)

    def _label_of(self, found: WireName | None) -> bytes | None:
        """Return the hash label of *found*, a key in the store's sorted lists of NSEC3 hashes.
        Return None if the key does not belong to this chain."""
        is_hash = found is not None and found[_LABEL_OCTETS:] == self._list
        return found[:_LABEL_OCTETS] if found is not None and is_hash else None

    def _stays(self, label: bytes) -> bool:
        return label not in self._removed


class OptOutZone(Nsec3Zone):
    """A signed zone that uses NSEC3 with opt-out."""

    has_opt_out = True


def _read_hash(label: bytes) -> bytes:
    """Decode the base32hex *label*, which starts with its length octet, to the binary hash."""
    return int(label[1:], 32).to_bytes(_HASH_OCTETS, "big")
