"""Signs a large zone in independent parts.

The result equals that of one `sign` call for the whole zone (`nsec_chain`, `nsec3_chain`).  A part
consists of consecutive names and starts with a name that is not below a zone cut, so that no cut in
another part occludes any of its names.
"""

from collections.abc import Callable, Iterable, Iterator
from typing import Final

from dns_node.dns.dnssec.nsec3 import encode_hash, hash_name
from dns_node.dns.zone.nsec3_chain import Nsec3Zone
from dns_node.dns.zone.nsec_chain import Nodes, SignedZone, SignsRRsets
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import NSEC3

HASH_OCTETS: Final = 20

Signed = dict[WireName, dict[int, RRset]]


class MemoryRows:
    """An in-memory snapshot that contains only *nodes*, such as one part of a zone."""

    def __init__(self, nodes: Nodes):
        self._nodes = nodes

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*."""
        return self._nodes.get(owner)

    def successor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return None. The signer gets all names of the part as changed names, so there are no
        stored names to search."""
        return None

    def predecessor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return None: a part has no stored names to search."""
        return None


class _HashedPart(Nsec3Zone):
    """Signs one part of a zone that uses NSEC3."""

    def sign_names(self, owners: Iterable[WireName]) -> Signed:
        """Return the signed RRsets at *owners*; the NSEC3 chain is built separately."""
        return {
            owner: self.sign_records(owner) if self.is_member(owner) else self._now(owner)
            for owner in owners
        }

    def find_hashes(self, owners: Iterable[WireName]) -> Iterator[bytes]:
        """Yield an entry for each name that needs an NSEC3 record, among *owners* and their
        ancestors.

        An entry is the name's hash followed by its type bit maps. The bit maps are empty for an
        empty non-terminal, and for a name whose records are in another part.
        """
        for name in self._with_ancestors(dict.fromkeys(owners)):
            if self._exists(name):
                yield hash_name(name, b"", 0) + self._compose_types(name)


def split_zone[Row](
    rows: Iterable[Row], size: int, is_member: Callable[[Row], bool]
) -> Iterator[tuple[list[Row], Row | None]]:
    """Split the *rows* of a zone into parts of at least *size* rows (the last may be shorter).

    Yields (part, first row of the next part or None).  *is_member* returns whether a row belongs to
    the zone and is not below a cut; only such a row can start a new part.
    """
    part: list[Row] = []
    for row in rows:
        if len(part) >= size and is_member(row):
            yield part, row
            part = []
        part.append(row)
    if part:
        yield part, None


def sign_part(
    signer: SignsRRsets,
    own: Iterable[RRset],
    apex_node: Node,
    nodes: Nodes,
    following: tuple[WireName, Node] | None,
    *,
    is_hashed: bool,
    has_opt_out: bool = False,
) -> tuple[Signed, list[bytes]]:
    """Sign the *nodes* of one part.  Return them and, if *is_hashed* (NSEC3), their hash entries
    for `join_hashes`.

    *has_opt_out* is as in `Nsec3Zone`.  *following* is the first node of the next part, or None
    for the last part.  Existing signatures in *nodes* may be reused.
    """
    rows = MemoryRows({signer.apex: apex_node, **nodes})
    if is_hashed:
        part = _HashedPart(rows, 0, signer, nodes, own)
        part.has_opt_out = has_opt_out
        signed = part.sign_names(nodes)
        return {o: node for o, node in signed.items() if node}, list(part.find_hashes(nodes))
    changed = dict(nodes)
    if following is not None:
        changed[following[0]] = following[1]
    signed = SignedZone(rows, 0, signer, changed, own).sign()
    return {owner: signed[owner] for owner in nodes if signed.get(owner)}, []


def join_hashes(hashes: list[bytes]) -> list[bytes]:
    """Sort the hash entries that `sign_part` returned for all parts, and return one entry per name.
    Empties *hashes*."""
    hashes.sort()
    found: list[bytes] = []
    for entry in hashes:
        if found and found[-1][:HASH_OCTETS] == entry[:HASH_OCTETS]:
            found.pop()  # The part that has the records knows the types.
        found.append(entry)
    hashes.clear()
    return found


def sign_chain(
    signer: SignsRRsets,
    apex_node: Node,
    entries: Iterable[tuple[bytes, Node]],
    following: bytes,
    *,
    has_opt_out: bool = False,
) -> Signed:
    """Return the signed NSEC3 nodes for a run of *entries*.

    Each item pairs an entry from `join_hashes` with the existing node at that NSEC3 owner name.
    *following* is the entry that comes after the last one in the chain.
    """
    known, hashes = {}, []
    for entry, node in entries:
        owner = denial_owner(entry, signer.apex)
        known[owner] = node
        hashes.append((owner, entry))
    part = _HashedPart(MemoryRows({signer.apex: apex_node, **known}), 0, signer, {}, ())
    part.has_opt_out = has_opt_out
    found: Signed = {}
    for at, (owner, entry) in enumerate(hashes):
        after = hashes[at + 1][1] if at + 1 < len(hashes) else following
        rdata = part.compose_denial(after[:HASH_OCTETS], entry[HASH_OCTETS:])
        rrset = RRset(NSEC3, part.negative_ttl_s, (rdata,))
        # Keep other records at the hashed name, which in practice only an attacker creates.
        found[owner] = {**part.sign_records(owner), NSEC3: part.sign_rrset(owner, rrset)}
    return found


def denial_owner(entry: bytes, apex: WireName) -> WireName:
    """Return the NSEC3 owner name for *entry*, which starts with the hash of a name."""
    return b"\x20" + encode_hash(entry[:HASH_OCTETS]) + apex
