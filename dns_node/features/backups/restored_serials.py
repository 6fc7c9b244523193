"""Keeps zone files and SOA records from taking a serial back that a restore has raised.

This is decided when a change is prepared, because the effect of an operation must be the same in
all releases.
"""

from dataclasses import replace

from msgspec import structs

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.records import Add, Replace
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zone_files import Import
from dns_node.diagnostics.stored_messages import StoredWarning
from dns_node.features.backups.secondaries_ahead import REASON
from dns_node.service.changes.validation import PendingChange, only_for, rewrite
from dns_node.service.requests.request import Edits
from dns_node.service.signing.restored_zones import would_go_back
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import SOA_OCTETS_MIN, soa_serial, without_serial


@rewrite
@only_for(SOA, Import, PublishRows)
def ignore_earlier_serials(change: PendingChange) -> Edits:
    """Return the edits without the serials that `would_go_back`. Their zones count on from their
    own serials instead, and the reply warns of that."""
    snapshot, edits = change.snapshot, change.edits
    if change.actor.is_node and edits.reason == REASON:
        return edits  # A secondary server is known to have that serial already.
    operations: list[Operation] = []
    remarks: list[str] = []
    for operation in edits.operations:
        found = _find_soa(change, operation)
        if found is None:
            operations.append(operation)
            continue
        apex, soa = found
        serial = soa_serial(soa.rdatas[0])
        if not would_go_back(snapshot, apex, serial, change.now_ms):
            operations.append(operation)
            continue
        operations += _without_serial(operation, apex, without_serial(soa))
        remarks.append(StoredWarning.SERIAL_IGNORED.line(serial, name_text(apex)))
    if not remarks:
        return edits
    operations.append(Derived(tuple(remarks)))
    return replace(edits, operations=tuple(operations))


def _find_soa(change: PendingChange, operation: Operation) -> tuple[WireName, RRset] | None:
    """Return the apex and the SOA record whose serial *operation* asks for. Return None if it asks
    for none, or if a signature or a primary server determines the serial."""
    snapshot = change.snapshot
    match operation:
        case Add(rrtype=rrtype) | Replace(rrtype=rrtype) if rrtype == SOA:
            apex = operation.owner
            soa: RRset | None = RRset(SOA, 0, operation.rdatas, (), b"", operation.spelled_rdatas)
        case Import(mode="new" | "replace" | "merge" | "update"):
            apex = operation.source.origin
            soa = _added_soa(operation) or _imported_soa(snapshot, operation)
        case PublishRows(mode="new" | "replace", apex=apex):
            header, stage = snapshot.zone(apex), snapshot.stage(operation.stage)
            if stage is None or (header and is_ours(snapshot, apex, header, change.keys)):
                return None  # `large_zones` chooses the serial when it signs the rows.
            soa = (snapshot.node(stage.zone_id, apex) or {}).get(SOA)
        case _:
            return None
    if soa is None or soa.signatures or len(soa.rdatas) != 1 or len(soa.rdatas[0]) < SOA_OCTETS_MIN:
        return None
    return apex, soa


def _added_soa(load: Import) -> RRset | None:
    apex = load.source.origin
    return next((each for owner, each in load.adds if (owner, each.rrtype) == (apex, SOA)), None)


def _imported_soa(snapshot: LmdbSnapshot, load: Import) -> RRset | None:
    """Return the SOA record in the last import of the file, which an update does not repeat."""
    apex, has_base = load.source.origin, load.mode == "update" and load.has_serial
    return load.base_nodes(snapshot, [apex])[apex].get(SOA) if has_base else None


def _without_serial(operation: Operation, apex: WireName, soa: RRset) -> list[Operation]:
    """Return operations that do what *operation* does, but write *soa*, which has no serial."""
    if isinstance(operation, Add | Replace):
        return [structs.replace(operation, rdatas=soa.rdatas, spelled_rdatas=soa.spelled_rdatas)]
    assert isinstance(operation, Import | PublishRows)
    load = structs.replace(operation, has_serial=False)
    if isinstance(load, Import) and _added_soa(load) is None:
        return [load]
    # The store remembers the file as it is, so its SOA record is overwritten in a second step.
    owner = soa.spelled_owner or apex
    return [load, Replace.of(owner, SOA, soa.ttl_s, soa.written_rdatas, apex=apex)]
