"""Refuses changes after which validating resolvers would reject a zone, unless they are forced."""

from collections.abc import Iterable, Iterator
from itertools import takewhile

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import PutSigned, RestoreZone
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import is_foreign, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.service.changes.validation import PendingChange, Stage, guard, only_for
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.mass_removal import HINT
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import ancestors, is_subdomain, name_text, parent
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import DNSKEY, NS


@guard(Stage.NOT_SMALL)
@only_for(PutSigned)
def check_children(change: PendingChange) -> Refused | None:
    """Refuse to sign a zone that does not delegate a zone below it. Its NSEC records would prove
    that the child does not exist."""
    for each in () if change.options.is_forced else change.edits.operations:
        if isinstance(each, PutSigned) and (child := find_undelegated(change.snapshot, each.apex)):
            name = name_text(child)
            what = Message.error(
                "child_not_delegated",
                "{zone:name} does not delegate the zone {child:found}, whose answers validating "
                "resolvers would then reject. First add the delegation, which everybody can see.",
                Hint(
                    f"DELEGATE {name} does that; for a private zone, add its NS records.", page=""
                ),
                zone=name_text(each.apex),
                child=name,
            )
            return Refused(Code.NEEDS_FORCE, (Problem("", what, HINT),))
    return None


def find_undelegated(snapshot: LmdbSnapshot, apex: WireName) -> WireName | None:
    """If the zone at *apex* is unsigned, return the first of its child zones here that it does not
    delegate. An import from a server that signs on the fly has only the DNSKEY records; its zone
    counts as signed, because the parent has its DS record."""
    header = snapshot.zone(apex)
    if header is None or DNSKEY in (snapshot.node(header.zone_id, apex) or {}):
        return None
    zones = (child for child, _ in filter(None, snapshot.search_zones(b"", apex)))
    for child in takewhile(lambda child: is_subdomain(child, apex), zones):
        above = None if child == apex else snapshot.enclosing_zone(parent(child))
        between = takewhile(lambda name: name != apex, ancestors(child))
        is_delegated = any(NS in (snapshot.node(header.zone_id, name) or {}) for name in between)
        if above is not None and above[0] == apex and not is_delegated:
            return child
    return None


@guard(Stage.NOT_SMALL)
@only_for(Import, PublishRows, RestoreZone)
def check_lost_signatures(change: PendingChange) -> Refused | None:
    """Refuse to replace a zone that was signed elsewhere with unsigned contents. A primary server
    or a panel decides that itself."""
    snapshot = change.snapshot
    operations = () if change.options.is_forced else change.edits.operations
    for apex, node in _find_replacements(snapshot, operations):
        header = snapshot.zone(apex)
        if header is None or is_signed(node) or is_foreign(owner_of(header)):
            continue
        was_signed = is_signed(snapshot.node(header.zone_id, apex))
        if was_signed and not is_ours(snapshot, apex, header, change.keys):
            what = Message.error(
                "signatures_lost",
                "{zone:name} was signed elsewhere, and the new contents have no signatures. "
                "Validating resolvers reject them while the parent zone or a cache has a DS "
                "record.",
                zone=name_text(apex),
            )
            return Refused(Code.NEEDS_FORCE, (Problem("", what, HINT),))
    return None


def _find_replacements(
    snapshot: LmdbSnapshot, operations: Iterable[Operation]
) -> Iterator[tuple[WireName, Node | None]]:
    """Yield the apex of each zone that *operations* replace as a whole, and its new records."""
    for each in operations:
        if isinstance(each, RestoreZone):
            yield each.apex, snapshot.node(each.zone_id, each.apex)
        elif isinstance(each, Import) and each.mode == "replace":
            apex = each.source.origin
            yield apex, {rrset.rrtype: rrset for owner, rrset in each.adds if owner == apex}
        elif isinstance(each, PublishRows) and each.mode in ("new", "replace"):
            stage = snapshot.stage(each.stage)
            yield each.apex, snapshot.node(stage.zone_id, each.apex) if stage else None
