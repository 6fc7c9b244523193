"""Applies an incoming AXFR or IXFR to the contents of a secondary zone."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping

from dns_node.transfers.parts import BadTransfer, Difference, Part, Unchanged, ZonePart
from dns_node.wire.messages import Record
from dns_node.wire.rdata import covered_type
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import RRSIG
from dns_node.wire.spelling import spell_like, spelled_rrset

Nodes = Mapping[WireName, Node]
Rows = tuple[tuple[WireName, RRset], ...]
_Key = tuple[WireName, int]


def build_zone(old: Nodes, parts: Iterable[Part]) -> Nodes:
    """Return the zone after applying the transfer *parts* to *old*, which is not modified.

    Raises BadTransfer if a difference does not match the old zone.  Exceptions from *parts*
    propagate.
    """
    zone: _ZoneBuilder | None = None
    for part in parts:
        match part:
            case Unchanged():
                return old
            case ZonePart(records):
                old = {} if zone is None else old
                zone = zone or _ZoneBuilder(lambda _: None)
                zone.add(records)
            case Difference():
                zone = zone or _ZoneBuilder(old.get)
                zone.apply(part)
    assert zone is not None, "a transfer has at least one part"
    nodes = dict(old)
    for owner, node in zone.finish().items():
        if node:
            nodes[owner] = node
        else:
            nodes.pop(owner, None)
    return nodes


def find_changes(
    find_node: Callable[[WireName], Node | None], parts: Iterable[Difference]
) -> tuple[Rows, Rows]:
    """Return the RRsets that the IXFR *parts* remove, and those they add or change, as (owner,
    RRset).

    *find_node* looks up a name in the zone before the transfer.  Raises BadTransfer if the
    differences don't match that zone.
    """
    zone = _ZoneBuilder(find_node)
    for part in parts:
        zone.apply(part)
    changed = zone.finish()
    return compare({owner: find_node(owner) or {} for owner in changed}, changed)


def compare(old: Nodes, new: Nodes) -> tuple[Rows, Rows]:
    """Return (removed, added), both as (owner, RRset): the RRsets of *old* that no longer exist in
    *new*, and the RRsets of *new* that are new or changed."""
    removed = tuple(
        (owner, rrset)
        for owner, node in old.items()
        for rrtype, rrset in node.items()
        if rrtype not in new.get(owner, {})
    )
    added = tuple(
        (owner, rrset)
        for owner, node in new.items()
        for rrtype, rrset in node.items()
        if old.get(owner, {}).get(rrtype) != rrset
    )
    return removed, added


class _ZoneBuilder:
    """Collects the nodes that a transfer changes.  *find_node* looks up names in the old zone."""

    def __init__(self, find_node: Callable[[WireName], Node | None]):
        self._find_node = find_node
        self._changed: dict[WireName, dict[int, RRset]] = {}
        # A signature may arrive before the records that it covers.
        self._incomplete: set[_Key] = set()

    def apply(self, part: Difference) -> None:
        """Apply one IXFR difference."""
        self.remove((part.old_soa, *part.removed))
        self.add((part.new_soa, *part.added))

    def add(self, records: Iterable[Record]) -> None:
        """Add *records*; their letter case replaces that of the zone."""
        for owner, new in _by_rrset(records):
            node = self._node(owner)
            old = node.get(new.rrtype)
            if old is not None:
                rdatas = _sorted({*old.rdatas, *new.rdatas})
                signatures = _sorted({*old.signatures, *new.signatures})
                both = RRset(new.rrtype, min(new.ttl_s, old.ttl_s), rdatas, signatures)
                new = spell_like(both, old, new if new.rdatas else None)
            self._put(node, owner, new)

    def remove(self, records: Iterable[Record]) -> None:
        """Remove *records*, whatever their letter case is."""
        for owner, gone in _by_rrset(records):
            node = self._node(owner)
            old = node.get(gone.rrtype)
            rdatas, signatures = set(gone.rdatas), set(gone.signatures)
            if old is None or not (
                rdatas.issubset(old.rdatas) and signatures.issubset(old.signatures)
            ):
                raise BadTransfer("a difference removes a record that the zone does not have")
            left = _sorted(set(old.rdatas) - rdatas), _sorted(set(old.signatures) - signatures)
            self._put(node, owner, spell_like(RRset(old.rrtype, old.ttl_s, *left), old))

    def finish(self) -> Nodes:
        """Return all nodes that the transfer touched.  An empty node means that the name is
        deleted."""
        for owner, rrtype in self._incomplete:
            # Drop signatures that cover no records.
            self._node(owner).pop(rrtype, None)
        return self._changed

    def _node(self, owner: WireName) -> dict[int, RRset]:
        node = self._changed.get(owner)
        if node is None:
            node = self._changed[owner] = dict(self._find_node(owner) or {})
        return node

    def _put(self, node: dict[int, RRset], owner: WireName, rrset: RRset) -> None:
        key = owner, rrset.rrtype
        if rrset.rdatas:
            self._incomplete.discard(key)
        elif rrset.signatures:
            self._incomplete.add(key)
        else:
            self._incomplete.discard(key)
            del node[rrset.rrtype]
            return
        node[rrset.rrtype] = rrset


def _by_rrset(records: Iterable[Record]) -> Iterator[tuple[WireName, RRset]]:
    """Group *records* into RRsets and yield (owner, RRset).  Each RRset gets the lowest TTL of its
    records and the owner case of the first, and may consist only of signatures."""
    found: defaultdict[_Key, list[Record]] = defaultdict(list)
    for record in records:
        rrtype = covered_type(record.rdata) if record.rrtype == RRSIG else record.rrtype
        found[record.owner, rrtype].append(record)
    for (owner, rrtype), group in found.items():
        data = [each for each in group if each.rrtype != RRSIG]
        spelled = (data[0].spelled_owner if data else b"") or owner
        rdatas = [each.spelled_rdata or each.rdata for each in data]
        signatures = [each.rdata for each in group if each.rrtype == RRSIG]
        ttl_s = min(each.ttl_s for each in group)
        yield owner, spelled_rrset(spelled, rrtype, ttl_s, rdatas, signatures)


def _sorted(rdatas: set[bytes]) -> tuple[bytes, ...]:
    return tuple(sorted(rdatas))
