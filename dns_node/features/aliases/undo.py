"""Lets UNDO revert an ALIAS record whose addresses have followed their target since."""

from dataclasses import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import KeyIs, Precondition, RRsetIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.note_keys import record_key
from dns_node.cluster.operations.note_values import disabled_in, text_of
from dns_node.cluster.operations.records import Replace
from dns_node.features.aliases.addresses import ADDRESS_TYPES, ZoneName, addresses_in
from dns_node.service.changes.validation import PendingChange, rewrite
from dns_node.service.requests.request import Edits
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.rrset import Node
from dns_node.wire.rrtypes import ALIAS


@rewrite
def leave_addresses_out_of_undo(change: PendingChange) -> Edits:
    """Return the edits of an UNDO without conditions on the addresses of the ALIAS records that it
    reverts, and without their marks, which are derived again. A name that loses its ALIAS record
    gets the addresses back that this record took over."""
    edits, snapshot = change.edits, change.snapshot
    if not edits.preconditions or not (reverted := _find_reverted(edits)):
        return edits
    keys = {record_key(*name, rrtype): name for name in reverted for rrtype in ADDRESS_TYPES}
    marks = _find_bare_marks(edits).intersection(keys)

    def is_kept(part: Operation | Precondition) -> bool:
        if isinstance(part, PutKey | DeleteKey | KeyIs):
            return part.key not in marks
        if not isinstance(part, Replace | RRsetIs) or part.rrtype not in ADDRESS_TYPES:
            return True
        if part.apex is None or (name := ZoneName(part.apex, part.owner)) not in reverted:
            return True
        if isinstance(part, RRsetIs):
            return ALIAS not in name.read(snapshot)
        need = Need("update", plain(name.apex), plain(name.owner), part.rrtype)
        return change.actor.may(need, change.now_ms)

    taken_over = sorted({keys[key] for key in marks if not reverted[keys[key]].rdatas})
    restored = (
        each for name in taken_over for each in name.replacements({}, _before_alias(snapshot, name))
    )
    return replace(
        edits,
        operations=tuple(filter(is_kept, (*restored, *edits.operations))),
        preconditions=tuple(filter(is_kept, edits.preconditions)),
    )


def _find_reverted(edits: Edits) -> dict[ZoneName, Replace]:
    """Return the operations that put an earlier ALIAS RRset back, by name."""
    conditions = (each for each in edits.preconditions if isinstance(each, RRsetIs))
    checked = {(each.apex, each.owner) for each in conditions if each.rrtype == ALIAS}
    return {
        ZoneName(each.apex, each.owner): each
        for each in edits.operations
        if isinstance(each, Replace) and each.rrtype == ALIAS and each.apex
        if (each.apex, each.owner) in checked
    }


def _find_bare_marks(edits: Edits) -> set[str]:
    """Return the keys of the reverted notes whose comments and disabled records did not change."""
    earlier = {each.key: each.value for each in edits.operations if isinstance(each, PutKey)}
    return {
        each.key
        for each in edits.preconditions
        if isinstance(each, KeyIs)
        and all(read(each.value) == read(earlier.get(each.key)) for read in (text_of, disabled_in))
    }


def _before_alias(snapshot: LmdbSnapshot, name: ZoneName) -> Node:
    """Return the addresses that *name* had before it got its ALIAS record."""
    node = dict(name.read(snapshot))
    for revision in range(snapshot.revision(), 0, -1):
        if (row := snapshot.history(revision)) is None:
            break
        if row.is_expired and row.about(name.apex):
            break
        diffs = (each for zone in row.zones if zone.apex == name.apex for each in zone.diff)
        for each in diffs:
            if each.owner == name.owner:
                node.pop(each.rrtype, None)
                node |= {each.rrtype: each.before} if each.before else {}
        if ALIAS not in node:
            return addresses_in(node)
    return {}
