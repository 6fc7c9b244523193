"""Turns a plan into the one change that carries it out."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import batched, groupby
from operator import attrgetter

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.comments import AT_ONCE_MAX, PutComments
from dns_node.cluster.operations.conditions import OverlayHas, RRsetIs, ZoneIs
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.records import Replace
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.owner import Cluster, compose_owner
from dns_node.dns.zone.snapshot import SourceKey, ZoneHeader
from dns_node.features.plans.comparison import APPLY_REASON, Plan, RRsetChange, require_fit
from dns_node.features.reverse.names import is_reverse
from dns_node.features.zone_files.one_revision import join_edits
from dns_node.service.changes.preparation import EDITS_MAX
from dns_node.service.requests.request import Edits
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import with_serial


def compose_edits(
    snapshot: LmdbSnapshot, plan: Plan, interface: str, keys: Mapping[str, bytes]
) -> Edits:
    """Return the change for *plan*, which was made from *snapshot*. It holds only while the records
    that it replaces are unchanged. New zones name *interface* as their source. *keys* are the
    cluster keys. Raises ActionError if the change is too large."""
    whole = plan.created | plan.deleted | plan.replaced
    in_views = {(each.zone, each.view) for each in plan.changes if each.view}
    single = sum(not each.view and each.zone not in whole for each in plan.changes)
    others = len(whole) + len(in_views) + len({each.place.apex for each in plan.comments})
    is_bulk = single + others > EDITS_MAX
    parts = []
    for (apex, view), group in groupby(plan.changes, attrgetter("zone", "view")):
        changes, header = list(group), snapshot.zone(apex)
        if view:
            parts += [] if apex in plan.deleted else [_change_view(apex, view, changes)]
        elif header is None:
            parts.append(_create(apex, changes, interface))
        elif apex in plan.deleted:
            parts.append(Edits((DropZone(apex),), (ZoneIs(apex, header.zone_id, header.serial),)))
        # In a file for a whole reverse zone, the PTR records would stop following their addresses.
        elif apex in plan.replaced or (is_bulk and len(changes) > 1 and not is_reverse(apex)):
            parts.append(_replace_zone(snapshot, apex, header, changes, keys))
        else:
            parts.append(_change_records(apex, header, changes))
    edits = join_edits([*parts, Edits(tuple(put_comments(plan)))], APPLY_REASON)
    require_fit(0, sum(each.count_items() - 1 for each in edits.operations), len(edits.operations))
    return edits


def _create(apex: WireName, changes: Sequence[RRsetChange], interface: str) -> Edits:
    source = SourceKey("", compose_owner(Cluster(interface)), apex)
    rrsets = tuple((each.name, each.new) for each in changes if each.new)
    return Edits((Import(source, "new", rrsets, (), b"", has_serial=True),), (ZoneIs(apex, None),))


def _change_records(apex: WireName, header: ZoneHeader, changes: Sequence[RRsetChange]) -> Edits:
    """Return an edit for each of the *changes*, so that only the rights to those are needed."""
    operations: list[Operation] = []
    for _, _, name, rrtype, _, new in changes:
        if new is None:
            operations.append(Replace(name, rrtype, None, (), zone=apex))
        else:
            new = with_serial(new, header.serial) if rrtype == SOA else new
            edit = Replace.of(new.spelled_owner or name, rrtype, new.ttl_s, new.written_rdatas)
            operations.append(edit.in_zone(apex))
    unchanged = (RRsetIs(apex, each.name, each.rrtype, each.old) for each in changes)
    return Edits(tuple(operations), (ZoneIs(apex, header.zone_id), *unchanged))


def _replace_zone(
    snapshot: LmdbSnapshot,
    apex: WireName,
    header: ZoneHeader,
    changes: Sequence[RRsetChange],
    keys: Mapping[str, bytes],
) -> Edits:
    """Return one edit for all *changes*, which writes the zone whole."""
    is_signed_here = is_ours(snapshot, apex, header, keys)
    rrsets = {
        (owner, rrtype): rrset
        for owner, node in snapshot.walk(header.zone_id)
        for rrtype, rrset in (without_signing(node) if is_signed_here else node).items()
    }
    changed = rrsets | {(each.name, each.rrtype): each.new for each in changes}
    adds = tuple((owner, rrset) for (owner, _), rrset in changed.items() if rrset)
    whole = Import(SourceKey("", header.origin, apex), "replace", adds, (), b"")
    return Edits((whole,), (ZoneIs(apex, header.zone_id, header.serial),))


def _change_view(apex: WireName, view: str, changes: Sequence[RRsetChange]) -> Edits:
    put = PutInOverlay(apex, view, tuple((each.name, each.rrtype, each.new) for each in changes))
    return Edits((put,), tuple(OverlayHas(apex, view, c.name, c.rrtype, c.old) for c in changes))


def put_comments(plan: Plan) -> Iterator[PutComments]:
    """Yield the edits of the comments in *plan*."""
    for apex, group in groupby(plan.comments, lambda each: each.place.apex):
        comments = tuple((each.place.owner, each.place.rrtype, each.new) for each in group)
        for batch in batched(comments, AT_ONCE_MAX):
            yield PutComments(batch, apex, is_of_file=True)
