"""Finds the records of a parent zone that a new child zone would hide."""

from collections.abc import Iterator, Sequence
from typing import Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.note_keys import delegation_key
from dns_node.cluster.operations.operation import NewZone
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.reports.consequences import HiddenRecords
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import ROOT, ancestors, is_subdomain, parent
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import NS

NO_ROWS: Final = 0
"""A zone id that is never assigned, used to stand for an empty zone."""


def may_hide_records(snapshot: LmdbReader, operations: Sequence[Operation]) -> bool:
    """Return whether *operations* explicitly create a zone below an existing zone."""
    # Deduplicate: in a bulk import, most new zones share the same parent name.
    above = {parent(new.apex) for new in find_named(operations) if new.apex != ROOT}
    return any(snapshot.enclosing_zone(name) is not None for name in above)


def find_hidden_records(
    snapshot: LmdbReader, operations: Sequence[Operation]
) -> Iterator[HiddenRecords]:
    """For each zone that *operations* add to *snapshot*, yield the records of its parent zone that
    become hidden and are missing from the new zone."""
    written = {each.key for each in operations if isinstance(each, PutKey)}
    for new in find_named(operations):
        apex = new.apex
        if apex == ROOT or snapshot.zone(apex) is not None:
            continue
        found = snapshot.enclosing_zone(parent(apex))
        if found is None or _is_delegated(snapshot, *found, apex):
            continue
        above, header = found
        if delegation_key(above, apex) in written:
            continue  # The change moves the records; `unanswered` reports any that are left.
        stage = snapshot.stage(new.stage) if new.stage else None
        staged_id, nodes = stage.zone_id if stage else NO_ROWS, _nodes(new)
        records, example = 0, None
        for owner, node in snapshot.walk_differing(header.zone_id, staged_id, apex):
            there = nodes.get(owner) or snapshot.node(staged_id, owner) or {}
            for rrtype, rrset in without_signing(node).items():
                kept = there[rrtype].rdatas if rrtype in there else ()
                if lost := len(set(rrset.rdatas).difference(kept)):
                    records += lost
                    example = example or (owner, rrtype)
        if example is not None:
            yield HiddenRecords(apex, above, records, *example)


def _is_delegated(
    snapshot: LmdbReader, above: WireName, header: ZoneHeader, apex: WireName
) -> bool:
    """Return whether the zone *above* already has a delegation at or above *apex*."""
    if not header.cuts:
        return False
    below = (name for name in ancestors(apex) if name != above and is_subdomain(name, above))
    return any(NS in (snapshot.node(header.zone_id, name) or {}) for name in below)


def _nodes(new: NewZone) -> dict[WireName, Node]:
    """Return the initial RRsets of the *new* zone, by owner name."""
    nodes: dict[WireName, Node] = {}
    for owner, rrset in new.adds:
        nodes[owner] = {**nodes.get(owner, {}), rrset.rrtype: rrset}
    return nodes
