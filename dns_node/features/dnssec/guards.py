"""Refuses changes after which validating resolvers would reject a zone, unless they are forced."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import takewhile

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.records import Add, Replace
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import PutSigned, RestoreZone
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import is_foreign, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.features.dnssec.hosted_parent import Cut, find_cut
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.changes.validation import PendingChange, Stage, guard, only_for
from dns_node.service.known_views import find_visibility
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.mass_removal import HINT
from dns_node.service.requests.request import Edits
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import ancestors, is_subdomain, name_text, parent
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import DNSKEY, DS, NS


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


@guard(Stage.EVERY_CHANGE)
@only_for(DS, Import, PublishRows)
def check_unsigned_children(change: PendingChange) -> Refused | None:
    """Refuse to leave a public zone without keys below a DS record of a signed zone here."""
    if change.options.is_forced or not change.can_force or not isinstance(change.request, Edits):
        return None
    snapshot = change.snapshot
    for cut, node in _find_secure_cuts(snapshot, change.edits.operations):
        if (
            DNSKEY not in (node or {})
            and is_signed(snapshot.node(cut.header.zone_id, cut.above))
            and cut.apex not in find_visibility(snapshot, change.settings).private
            and all(map(change.may_read, (cut.apex, cut.above)))
        ):
            what = Message.error(
                "unsigned_child",
                "{child:name} is not signed, so validating resolvers would reject it while "
                "{zone:name} has a DS record for it.",
                child=name_text(cut.apex),
                zone=name_text(cut.above),
            )
            return Refused(Code.NEEDS_FORCE, (Problem("", what, HINT),))
    return None


def _find_secure_cuts(
    snapshot: LmdbSnapshot, operations: Sequence[Operation]
) -> Iterator[tuple[Cut, Node | None]]:
    """Yield the place and the apex records of each zone that *operations* create below a DS
    record, or give its first DS record."""
    for each in operations:
        if isinstance(each, Add | Replace) and each.rrtype == DS and each.rdatas:
            header, cut = snapshot.zone(each.owner), find_cut(snapshot, each.owner)
            if header and cut and not cut.ds:
                yield cut, snapshot.node(header.zone_id, cut.apex)
    for new in find_named(operations):
        if (cut := find_cut(snapshot, new.apex)) and cut.ds and not snapshot.zone(new.apex):
            stage = snapshot.stage(new.stage) if new.stage else None
            node = {rrset.rrtype: rrset for owner, rrset in new.adds if owner == new.apex}
            yield cut, snapshot.node(stage.zone_id, new.apex) if stage else node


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
