"""Corrects the import of a zone file for the changes that its zone has had since the last import.

An `Import` applies the difference between the base and the file. Where the zone has changed too,
further operations of the same command turn its result into that of the merge (`conflicts`).
"""

from collections.abc import Iterator
from dataclasses import replace

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.metered_snapshot import TooMuchWorkError
from dns_node.cluster.operations.note_keys import conflict_prefix
from dns_node.cluster.operations.records import Replace
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.wording import add_line
from dns_node.cluster.operations.zone_files import Import
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.stored_messages import Note, StoredWarning
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.pool import parse_pool
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.zone_files.conflicts import (
    ADDRESSES,
    Conflict,
    differing,
    entered,
    merge_node,
    read_conflicts,
    with_types,
)
from dns_node.service.changes.validation import PendingChange, only_for, rewrite
from dns_node.service.requests.request import Edits
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import ALIAS, CNAME, SOA
from dns_node.wire.soa import soa_serial, with_serial
from dns_node.wire.spelling import spell_like


@rewrite
@only_for(Import, PublishRows)
def merge_files(change: PendingChange) -> Edits:
    """Return the edits with the corrections that merge a file into its zone, and with a note and a
    warning for each conflict. A file that replaces its zone ends the zone's conflicts."""
    snapshot, edits = change.snapshot, change.edits
    for load in edits.operations:
        if isinstance(load, Import | PublishRows) and load.mode == "replace":
            apex = load.source.origin if isinstance(load, Import) else load.apex
            if ended := [DeleteKey(key) for key, _ in snapshot.values(conflict_prefix(apex))]:
                edits = replace(edits, operations=(*edits.operations, Derived(), *ended))
        if not isinstance(load, Import) or load.mode not in ("update", "merge") or load.is_noted:
            continue
        apex, zone = load.source.origin, snapshot.zone(load.source.origin)
        if zone is None:
            continue
        remarks: list[str] = []
        try:
            operations: list[Operation] = [*_corrections(snapshot, load, zone, remarks)]
        except TooMuchWorkError as error:
            raise InputError([Problem("", str(error))]) from None
        if operations or remarks:
            operations.insert(0, Derived(tuple(remarks)))
        edits = replace(edits, operations=(*edits.operations, *operations))
        if not is_signed(snapshot.node(zone.zone_id, apex)):  # Signing adds its own condition.
            is_current = ZoneIs(apex, zone.zone_id, zone.serial)
            edits = replace(edits, preconditions=(*edits.preconditions, is_current))
    return edits


def _corrections(
    snapshot: StoreSnapshot, load: Import, header: ZoneHeader, remarks: list[str]
) -> Iterator[Operation]:
    """Yield the operations that turn the result of *load* into that of the merge, and that keep the
    notes of its conflicts. Adds the conflicts to *remarks*."""
    apex, path, owners = load.source.origin, load.source.path, load.changed_names()
    is_joined = load.mode == "merge"
    known = {} if is_joined else load.base_nodes(snapshot, owners)
    bases = {o: without_signing(known.get(o)) for o in owners}
    stored = {o: without_signing(snapshot.node(header.zone_id, o)) for o in owners}
    files, imported = load.applied_to(bases), load.applied_to(stored)
    held = {each.owner: each for _, each in read_conflicts(snapshot, apex) if each.path == path}
    for owner in owners:
        base, file, result = (
            bases[owner],
            without_signing(files[owner]),
            without_signing(imported[owner]),
        )
        zone = entered(stored[owner], base)
        if zone == base and owner not in held and ALIAS not in zone:
            continue
        is_stated = base.get(SOA) != file.get(SOA)
        if owner in held and not is_joined:
            base = held[owner].rebase(base)
        if SOA in file and SOA in zone:
            serial = soa_serial(file[SOA].rdatas[0]) if load.has_serial else 0
            result[SOA] = with_serial((file if is_stated else zone)[SOA], serial)
            base.setdefault(SOA, zone[SOA])  # UNDO takes the SOA record out of the base.
            for node in base, file, zone:
                node[SOA] = with_serial(node[SOA], serial)
        if _has_pool(snapshot, header, owner):  # The pool sets the TTL of its addresses.
            for rrtype in ADDRESSES & base.keys() & file.keys():
                file[rrtype] = file[rrtype].with_ttl(base[rrtype].ttl_s)
        merged, taken = merge_node(base, file, zone, is_joined=is_joined)
        if conflict := Conflict.of(path, owner, taken, file):
            for texts in conflict.describe(merged):
                add_line(remarks, StoredWarning.FILE_EDIT_HELD.line(*texts))
            if conflict != held.get(owner):
                yield PutKey(conflict.key(apex), msgspec.json.encode(conflict).decode())
        elif owner in held:
            yield DeleteKey(held[owner].key(apex))
        if ALIAS in zone and ALIAS in merged:  # The ALIAS record keeps its addresses.
            merged = with_types(merged, stored[owner], ADDRESSES)
            if ALIAS in file and differing(bases[owner], file) & ADDRESSES & file.keys():
                add_line(remarks, warning_line(Note.ALIAS_DECIDES.line(name_text(owner))))
        wrong = differing(merged, result)
        if ALIAS in zone and ALIAS not in merged and CNAME not in merged:
            wrong -= ADDRESSES  # They are removed with the ALIAS record.
        yield from (put_rrset(apex, owner, each, merged, result) for each in sorted(wrong))


def _has_pool(snapshot: StoreSnapshot, header: ZoneHeader, owner: WireName) -> bool:
    pools = header.overlay(POOLS)
    pool = parse_pool((pools and snapshot.node(pools.zone_id, owner) or {}).get(POOL))
    return pool is not None and not pool.paused


def put_rrset(
    apex: WireName, owner: WireName, rrtype: int, merged: Node, imported: Node
) -> Replace:
    """Return the operation that writes a *merged* RRset in the letter case of the import."""
    if rrtype not in merged:
        return Replace(owner, rrtype, None, (), apex=apex)
    rrset = spell_like(merged[rrtype], merged[rrtype], imported.get(rrtype))
    name = rrset.spelled_owner or owner
    return Replace.of(name, rrtype, rrset.ttl_s, rrset.written_rdatas, apex=apex)
