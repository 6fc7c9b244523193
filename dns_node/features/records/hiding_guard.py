"""Refuses the edits that would leave records without an answer, or a route without effect.

Zone files, UNDO and the protocols that have no `force` are accepted, as other servers accept them.
Their replies name what is hidden (`service/reports/unanswered.py`).
"""

from typing import Final

from dns_node.cluster.operations.command import Command, Operation
from dns_node.cluster.operations.evaluate import evaluate
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.records import Add, Replace
from dns_node.cluster.operations.settings import changed_settings
from dns_node.cluster.operations.zones import RestoreZone
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint, Message, Severity
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.find import names_below
from dns_node.dns.zone.owner import is_upload, owner_of
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.service.changes.derivation import NotQuickError
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.changes.hidden_records import find_hidden_records
from dns_node.service.changes.validation import PendingChange, Stage, command_guard, guard
from dns_node.service.known_views import find_visibility
from dns_node.service.reports.answer import Refused
from dns_node.service.reports.consequences import (
    Hiding,
    Obstacle,
    RecordsHidden,
    RecordsUnanswered,
    RouteShadowed,
    find_unseen,
)
from dns_node.service.reports.hiding_warnings import describe_hiding
from dns_node.service.reports.unanswered import find_hiding_ahead
from dns_node.service.requests.mass_removal import HINT
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import ROOT, is_subdomain
from dns_node.wire.rrtypes import DNAME, NS, PTR, SOA

_DELEGATE: Final = Hint(
    "DELEGATE creates the zone and moves them into it.",
    page="Delegate the zone, so that they move into it.",
)


@command_guard
def refuse_hiding_edits(change: PendingChange, command: Command) -> Refused | None:
    """Refuse unforced edits that add records which no client would get, or that hide records or a
    route."""
    if change.options.is_forced or not change.is_direct:
        return None
    snapshot, settings = change.snapshot, change.settings
    if not changed_settings(command.operations) and (
        unseen := next(find_unseen(snapshot, command, settings), None)
    ):
        return _refusal(unseen)
    operations = change.edits.operations
    if not any(_may_hide(change, each) for each in operations):
        return None
    if any(isinstance(each, RestoreZone) for each in operations):
        return None  # A deleted zone returns with its delegation, as after UNDO.
    if change.must_be_quick:
        raise NotQuickError
    history = evaluate(snapshot, command)[1].history
    found = find_hiding_ahead(snapshot, history, settings, change.options) if history else ()
    return next(
        (_refusal(*describe_hiding(each)) for each in found if _is_harmful(change, each)), None
    )


def _may_hide(change: PendingChange, operation: Operation) -> bool:
    """Return False if a few lookups show that *operation* neither hides nor is hidden."""
    snapshot: ZoneSnapshot = change.snapshot
    edit = operation.edit if isinstance(operation, InView) else operation
    if not isinstance(edit, Add | Replace):
        return False
    if isinstance(operation, InView):
        visibility = find_visibility(change.snapshot, change.settings)
        snapshot = visibility.zones_for(snapshot, operation.view_name)
    if (closest := snapshot.enclosing_zone(edit.owner)) is None:
        return change.settings.is_resolving  # The new zone may hide a route.
    apex, header = closest
    if edit.zone not in (None, apex) or edit.rrtype == DNAME:
        return True
    if edit.rrtype == NS and edit.owner != apex:
        following = snapshot.successor(header.zone_id, edit.owner) or ROOT
        others = (snapshot.node(header.zone_id, edit.owner) or {}).keys() - {NS}
        is_alone = len(change.edits.operations) == 1 and not header.overlays
        if others or is_subdomain(following, edit.owner) or not is_alone:
            return True
    if header.dnames:
        return True
    above = names_below(apex, edit.owner) if header.cuts else ()
    return any(NS in (snapshot.node(header.zone_id, name) or {}) for name in above)


def _is_harmful(change: PendingChange, found: Hiding) -> bool:
    """A route below a zone, and a zone below a route, are ways to share a domain."""
    if isinstance(found, RouteShadowed):
        return found.apex == found.suffix and change.may_read(found.apex)
    if isinstance(found, RecordsUnanswered):
        return found.obstacle is not Obstacle.ROUTE and change.may_read(found.apex)
    return False


@guard(Stage.NOT_SMALL)
def refuse_hiding_zones(change: PendingChange) -> Refused | None:
    """Refuse an unforced public zone that would take names with records from its parent, if it is
    empty, uploaded or made from a template."""
    if change.options.is_forced or not change.can_force:
        return None
    snapshot, operations = change.snapshot, change.edits.operations
    new = {
        zone.apex
        for zone in find_named(operations)
        if is_upload(owner_of(zone), zone.apex)
        or (zone.adds and all(rrset.rrtype in (SOA, NS) for _, rrset in zone.adds))
    }
    if not new:
        return None
    if not isinstance(snapshot, LmdbReader):
        raise NotQuickError  # The leader is deciding a batch of changes.
    for hidden in find_hidden_records(snapshot, operations):
        visibility = find_visibility(snapshot, change.settings)
        # Automatic PTR records move into the new zone by themselves.
        if (
            hidden.apex in new - visibility.reserved
            and hidden.rrtype != PTR
            and change.may_read(hidden.above)
        ):
            (message,) = describe_hiding(RecordsHidden((hidden,)))
            return _refusal(message.replace(template=f"{message.template}.", hint=_DELEGATE))
    return None


def _refusal(message: Message) -> Refused:
    what = message.replace(severity=Severity.ERROR)
    return Refused(Code.NEEDS_FORCE, (Problem("", what, HINT),))
