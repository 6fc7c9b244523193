"""Plans how the records at and below a zone cut move from the parent zone into the child zone."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import chain, takewhile
from typing import Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import KeyIs, Precondition
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import parse_key, record_key
from dns_node.cluster.operations.note_values import content_of
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.record_notes import stored_record_notes
from dns_node.cluster.operations.records import Remove, Replace
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.check import ALLOWED_WITH_CNAME
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.pool import parse_pool
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.dnssec.hosted_parent import Cut
from dns_node.features.reverse.marks import is_only_mark, marked_name
from dns_node.service.known_views import view_notes
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, CNAME, DS, NS, PTR, A

MOVED_MAX: Final = 2000
"""Maximum number of RRsets and notes that one change moves. Each takes two operations."""
BASE: Final = ""
"""Stands for the base zone where the name of an overlay is expected."""

Place = tuple[str, WireName, int]
"""The overlay (or `BASE`), the owner and the type of an RRset."""


@dataclass(frozen=True, slots=True)
class Child:
    """The contents of a child zone before records move into it.

    Its records are stored under *zone_id* or, for a small new zone, given as *nodes*. *header* is
    None for a new zone. *is_editable* is false if it is managed or signed elsewhere.
    """

    snapshot: LmdbSnapshot
    apex: WireName
    header: ZoneHeader | None
    zone_id: int
    nodes: Mapping[WireName, Node]
    is_editable: bool

    def node(self, owner: WireName, overlay: str = BASE) -> Node:
        """Return the RRsets at *owner* in the base zone or in an *overlay*, without automatic PTR
        records."""
        if overlay == BASE:
            node = self.nodes.get(owner) or self.snapshot.node(self.zone_id, owner) or {}
            return _without_automatic(self.snapshot, self.apex, owner, node)
        found = self.header and self.header.overlay(overlay)
        return (found and self.snapshot.node(found.zone_id, owner)) or {}


@dataclass(slots=True)
class Move:
    """The *operations* that move records, and their *preconditions*. *moved* has the RRsets that
    arrive in the child zone, and *left* the places of those that it can't take."""

    operations: list[Operation] = field(default_factory=list)
    preconditions: list[Precondition] = field(default_factory=list)
    moved: dict[Place, RRset] = field(default_factory=dict)
    left: list[Place] = field(default_factory=list)
    has_addresses: bool = False
    """Whether address records other than glue leave the parent zone."""


def search_below(snapshot: LmdbSnapshot, cut: Cut) -> Iterator[tuple[Place, RRset]]:
    """Yield the parent's RRsets at and below *cut*, including those of views and pools, but not the
    delegation's NS and DS records, automatic PTR records, or what the signer added."""
    header, apex = cut.header, cut.apex
    has_signatures = is_signed(snapshot.node(header.zone_id, cut.above))
    tables = {BASE: header.zone_id} | {each.name: each.zone_id for each in header.overlays}
    for overlay, zone_id in tables.items():
        below = takewhile(lambda row: is_subdomain(row[0], apex), snapshot.walk(zone_id, apex))
        for owner, node in chain([(apex, snapshot.node(zone_id, apex) or {})], below):
            entered = (
                _without_automatic(snapshot, cut.above, owner, node) if overlay == BASE else node
            )
            for rrtype, rrset in (without_signing(entered) if has_signatures else entered).items():
                if not _is_delegation(cut, owner, rrtype):
                    yield (overlay, owner, rrtype), rrset


def _without_automatic(snapshot: LmdbSnapshot, apex: WireName, owner: WireName, node: Node) -> Node:
    """Return *node* without a PTR record that only follows an address. That record finds its new
    zone by itself, and gives way to records that somebody has set."""
    key = record_key(apex, owner, PTR) if PTR in node else None
    note = snapshot.value(key) if key else None
    if is_only_mark(note) and node[PTR].rdatas == (marked_name(note),):
        return {rrtype: rrset for rrtype, rrset in node.items() if rrtype != PTR}
    return node


def _is_delegation(cut: Cut, owner: WireName, rrtype: int) -> bool:
    return owner == cut.apex and rrtype in (NS, DS)


def is_address_of(place: Place, servers: Collection[WireName]) -> bool:
    """Return whether *place* is that of an address of one of *servers* in the base zone."""
    return place[0] == BASE and place[1] in servers and place[2] in (A, AAAA)


def plan_move(
    snapshot: LmdbSnapshot, cut: Cut, child: Child, old_glue: Collection[WireName]
) -> Move:
    """Return the operations that move the parent's records at and below *cut* into *child*.

    No record of the child is overwritten: an RRset that conflicts with one stays in the parent. The
    addresses of the servers *old_glue* are copies of the child's, so they don't move. Raises
    InputError if there are too many records.
    """
    move, notes = Move(), dict(_search_notes(snapshot, cut))
    in_overlays: dict[str, list[tuple[WireName, int, RRset]]] = {}
    taken = {
        place for place, value in notes.items() if not _is_note_free(snapshot, cut, place, value)
    }
    for count, (place, rrset) in enumerate(search_below(snapshot, cut), len(notes) + 1):
        _check_count(cut, count)
        overlay, owner, rrtype = place
        if is_address_of(place, old_glue):
            notes.pop(place, None)
        elif (
            place in taken
            or not (_fits(child, place, rrset, move.left) or _is_from_same_pool(cut, child, place))
            or _is_held_by_alias(cut, child, place)
            or _is_held_by_pool(cut, child, place)
        ):
            move.left.append(place)
            notes.pop(place, None)
        elif overlay != BASE:
            move.has_addresses |= overlay != POOLS and rrtype in (A, AAAA)
            move.moved[place] = rrset
            in_overlays.setdefault(overlay, []).append((owner, rrtype, rrset))
        else:
            move.has_addresses |= rrtype in (A, AAAA) and not is_address_of(place, cut.servers)
            move.operations.append(Remove(owner, rrtype, zone=cut.above))
            if rrtype not in child.node(owner):
                move.moved[place] = rrset
                move.operations.append(put_rrset(cut.apex, owner, rrset))
    for overlay, rrsets in in_overlays.items():
        gone = tuple((owner, rrtype, None) for owner, rrtype, _ in rrsets)
        move.operations.append(PutInOverlay(cut.above, overlay, gone))
        move.operations.append(PutInOverlay(cut.apex, overlay, tuple(rrsets)))
    _check_count(cut, len(notes))
    for place, value in notes.items():
        if place in taken or not child.is_editable:
            move.left.append(place)
        else:
            _move_note(snapshot, cut, place, value, move)
    return move


def put_rrset(apex: WireName, owner: WireName, rrset: RRset) -> Replace:
    """Return the operation that writes *rrset* into the zone at *apex*, in its letter case."""
    written = rrset.spelled_owner or owner, rrset.rrtype, rrset.ttl_s, rrset.written_rdatas
    return Replace.of(*written).in_zone(apex)


def _check_count(cut: Cut, count: int) -> None:
    if count > MOVED_MAX:
        name = name_text(cut.apex)
        what = f"more than {MOVED_MAX:,} record sets and comments would have to move into {name}"
        hint = f"Load them from a zone file, and remove them from {name_text(cut.above)} first."
        raise InputError([Problem("", what, hint)])


def _fits(child: Child, place: Place, rrset: RRset, left: Collection[Place]) -> bool:
    """Return whether *child* has *rrset* at *place*, or can take it without losing anything.
    *left* are the places that did not fit so far."""
    overlay, owner, rrtype = place
    node = child.node(owner, overlay)
    if rrtype in node:
        return node[rrtype].rdatas == rrset.rdatas
    if not child.is_editable:
        return False
    if overlay == POOLS or rrtype == ALIAS:  # Both would overwrite the child's addresses.
        is_free = {A, AAAA, CNAME, ALIAS}.isdisjoint(child.node(owner))
        return is_free and not any((BASE, owner, each) in left for each in (A, AAAA))
    types = {*node, rrtype}
    return CNAME not in types or ALLOWED_WITH_CNAME.issuperset(types - {CNAME})


def _pool_of(cut: Cut, child: Child, place: Place) -> RRset | None:
    """Return the parent's stored pool that maintains the addresses at *place*, if there is one."""
    overlay, owner, rrtype = place
    pools = cut.header.overlay(POOLS)
    stored = (child.snapshot.node(pools.zone_id, owner) or {}).get(POOL) if pools else None
    pool = parse_pool(stored)
    members = pool.members if pool and not pool.paused else ()
    is_maintained = any(each.rrtype == rrtype and each.view == overlay for each in members)
    return stored if is_maintained else None


def _is_from_same_pool(cut: Cut, child: Child, place: Place) -> bool:
    """Return whether both zones have the addresses at *place* from equal pools. The addresses may
    differ, because only the child's follow the health checks."""
    pool = _pool_of(cut, child, place)
    return child.is_editable and pool is not None and pool == child.node(place[1], POOLS).get(POOL)


def _is_held_by_pool(cut: Cut, child: Child, place: Place) -> bool:
    """Return whether the addresses at *place* belong to a pool that must stay in the parent."""
    pool = _pool_of(cut, child, place)
    return pool is not None and not _fits(child, (POOLS, place[1], POOL), pool, ())


def _is_held_by_alias(cut: Cut, child: Child, place: Place) -> bool:
    """Return whether the addresses at *place* must stay in the parent: they belong to an ALIAS
    record that stays, or an ALIAS record of *child* would discard them."""
    overlay, owner, rrtype = place
    if overlay != BASE or rrtype not in (A, AAAA):
        return False
    alias = (child.snapshot.node(cut.header.zone_id, owner) or {}).get(ALIAS)
    if alias is None:
        return ALIAS in child.node(owner)
    return not _fits(child, (BASE, owner, ALIAS), alias, ())


def _search_notes(snapshot: LmdbSnapshot, cut: Cut) -> Iterator[tuple[Place, str]]:
    """Yield the parent's comments and disabled records at and below *cut*."""
    for view_name in (BASE, *view_notes(snapshot, cut.above)):
        for key, value in stored_record_notes(snapshot, cut.above, view_name):
            _, owner, rrtype = parse_key(key) or (None, None, None)
            if owner is None or rrtype is None or _is_delegation(cut, owner, rrtype):
                continue
            # In a view, the mark says that the record is hidden automatically, so it moves along.
            is_automatic = view_name == BASE and rrtype == PTR and is_only_mark(value)
            if is_subdomain(owner, cut.apex) and not is_automatic:
                yield (view_name, owner, rrtype), value


def _note_key(apex: WireName, place: Place) -> str | None:
    view_name, owner, rrtype = place
    return record_key(apex, owner, rrtype, view_name)


def _is_note_free(snapshot: LmdbSnapshot, cut: Cut, place: Place, value: str) -> bool:
    """Return whether the child zone can have the note *value* at *place* without losing one."""
    key = _note_key(cut.apex, place)
    if key is None:
        return False
    there = snapshot.value(key)
    return is_only_mark(there) or content_of(there) in (content_of(None), content_of(value))


def _move_note(snapshot: LmdbSnapshot, cut: Cut, place: Place, value: str, move: Move) -> None:
    old, new = _note_key(cut.above, place), _note_key(cut.apex, place)
    assert old is not None and new is not None, "the note is free, and the old key is shorter"
    move.operations.append(DeleteKey(old))
    move.preconditions += (KeyIs(old, value), KeyIs(new, snapshot.value(new)))
    if snapshot.value(new) != value:
        move.operations.append(PutKey(new, value))
