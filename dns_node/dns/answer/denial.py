"""Adds denial-of-existence proofs to answers from signed zones, using NSEC (RFC 4035 section 3.1.3)
or NSEC3 (RFC 5155 section 7.2)."""

from collections.abc import Callable

from dns_node.dns.answer.sections import AUTHORITY, Sections
from dns_node.dns.dnssec.nsec3 import (
    LIST_BIT,
    Parameters,
    encode_hash,
    find_parameters,
    hash_name,
    list_name,
)
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.wire.names import NAME_OCTETS_MAX, parent
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import NSEC, NSEC3

HASH_OWNER_OCTETS = 33
"""Size of the first label of an NSEC3 owner name, including its length octet."""


class HashCollisionError(Exception):
    """A nonexistent name has the same NSEC3 hash as an existing one (RFC 5155 section 7.2.9)."""


class Prover:
    """Adds the denial proofs of one zone to the authority section, without duplicates.

    This base class is used for unsigned zones and adds nothing.
    """

    def __init__(self, snapshot: ZoneSnapshot, apex: WireName, zone_id: int, sections: Sections):
        self._snapshot, self._apex, self._zone_id, self._sections = (
            snapshot,
            apex,
            zone_id,
            sections,
        )

    def deny_types(self, name: WireName, node: Node | None) -> None:
        """Prove which types *name* has; *node* is None at an empty non-terminal."""

    def deny_name(self, name: WireName, closest_encloser: WireName) -> None:
        """Prove that neither *name* nor a wildcard that would match it exists."""

    def deny_wildcard_types(self, name: WireName, wildcard: WireName, node: Node | None) -> None:
        """Prove that *name* does not exist, and which types the matching *wildcard* has."""

    def permit_wildcard(self, name: WireName, wildcard: WireName) -> None:
        """Prove that no closer name than *wildcard* exists for *name*."""


class _NsecProver(Prover):
    def deny_types(self, name: WireName, node: Node | None) -> None:
        if node is not None and NSEC in node:
            self._sections.put(AUTHORITY, name, node[NSEC])
        else:
            self._put_covering(name)

    def deny_name(self, name: WireName, closest_encloser: WireName) -> None:
        self._put_covering(name)
        self._put_covering(b"\x01*" + closest_encloser)

    def deny_wildcard_types(self, name: WireName, wildcard: WireName, node: Node | None) -> None:
        self.deny_types(wildcard, node)
        self._put_covering(name)

    def permit_wildcard(self, name: WireName, wildcard: WireName) -> None:
        self._put_covering(name)

    def _put_covering(self, name: WireName) -> None:
        """Add the NSEC record that covers *name*, which is nonexistent or an empty non-terminal."""
        if len(name) > NAME_OCTETS_MAX:
            return
        preceding = self._snapshot.predecessor(self._zone_id, name)
        while preceding is not None:
            node = self._snapshot.node(self._zone_id, preceding)
            if node is not None and NSEC in node:
                self._sections.put(AUTHORITY, preceding, node[NSEC])
                return
            if len(preceding) <= len(self._apex):
                return
            # A name without NSEC is below a zone cut (glue), so the cut's NSEC covers it.
            preceding = parent(preceding)


class _Nsec3Prover(Prover):
    def __init__(
        self,
        snapshot: ZoneSnapshot,
        apex: WireName,
        zone_id: int,
        sections: Sections,
        parameters: Parameters,
    ):
        super().__init__(snapshot, apex, zone_id, sections)
        self._parameters = parameters
        self._list = list_name(apex, parameters)

    def deny_types(self, name: WireName, node: Node | None) -> None:
        if not self._put_matching(name) and len(name) > len(self._apex):
            # Opt-out omits unsigned delegations, and empty non-terminals that have only such
            # delegations below them (sections 7.2.4 and 7.2.7).
            self._put_closest_encloser(name, parent(name))

    def deny_name(self, name: WireName, closest_encloser: WireName) -> None:
        encloser = self._put_closest_encloser(name, closest_encloser)
        if len(encloser) <= 253:
            self._put_covering(b"\x01*" + encloser)

    def deny_wildcard_types(self, name: WireName, wildcard: WireName, node: Node | None) -> None:
        self._put_closest_encloser(name, parent(wildcard))
        self._put_matching(wildcard)

    def permit_wildcard(self, name: WireName, wildcard: WireName) -> None:
        self._deny_next_closer(name, parent(wildcard))

    def _put_closest_encloser(self, name: WireName, encloser: WireName) -> WireName:
        """Add the closest encloser proof (section 7.2.1) and return the closest provable encloser:
        *encloser*, or one of its ancestors if opt-out omitted *encloser*."""
        while not self._put_matching(encloser) and len(encloser) > len(self._apex):
            encloser = parent(encloser)
        self._deny_next_closer(name, encloser)
        return encloser

    def _deny_next_closer(self, name: WireName, encloser: WireName) -> None:
        while len(name) - name[0] - 1 > len(encloser):
            name = parent(name)
        if self._put_covering(name):
            raise HashCollisionError

    def _put_matching(self, name: WireName) -> bool:
        """Add the NSEC3 record that matches *name*; return whether one exists."""
        return self._put(b"\x20" + self._hash(name))

    def _put_covering(self, name: WireName) -> bool:
        """Add the NSEC3 record that covers or matches *name*; return True if it matches."""
        label = self._hash(name)
        lists, zone_id = self._snapshot.predecessor, self._zone_id | LIST_BIT
        # Find the last hash not above this one; if there is none, wrap around to the zone's last.
        found = lists(zone_id, b"\x21" + label + b"\0" + self._list)
        if found is None or found[HASH_OWNER_OCTETS:] != self._list:
            found = lists(zone_id, b"\x01w" + self._list)
        if found is None or found[HASH_OWNER_OCTETS:] != self._list:
            return False
        self._put(found[:HASH_OWNER_OCTETS])
        return found[1:HASH_OWNER_OCTETS] == label

    def _put(self, label: bytes) -> bool:
        owner = label + self._apex
        node = self._snapshot.node(self._zone_id, owner) if len(owner) <= NAME_OCTETS_MAX else None
        if node is None or NSEC3 not in node:
            return False
        self._sections.put(AUTHORITY, owner, node[NSEC3])
        return True

    def _hash(self, name: WireName) -> bytes:
        return encode_hash(hash_name(name, self._parameters.salt, self._parameters.iterations))


def prover_of(
    snapshot: ZoneSnapshot, apex: WireName, zone_id: int, node: Node, sections: Sections
) -> Prover:
    """Return the NSEC, NSEC3 or no-op prover for a zone, depending on the *node* at its *apex*."""
    parameters = find_parameters(node)
    if parameters is not None:
        return _Nsec3Prover(snapshot, apex, zone_id, sections, parameters)
    kind: Callable[..., Prover] = _NsecProver if NSEC in node else Prover
    return kind(snapshot, apex, zone_id, sections)
