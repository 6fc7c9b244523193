"""Validates each view's version of a zone with the same rules as a base zone.

When the state machine applies a command, it checks only the records that the command writes to a
view, and that behavior must stay the same across releases. This module checks the rest before the
command is proposed: errors that arise from combining the view's records with the base zone's,
whichever of them changes.
"""

from collections.abc import Iterable, Iterator, Mapping
from itertools import chain, takewhile
from typing import Final

from dns_node.cluster.operations.command import Command, Operation
from dns_node.cluster.operations.effects import OverlayChange, ZoneChange
from dns_node.cluster.operations.evaluate import evaluate
from dns_node.cluster.operations.overlay_changes import edited_layers
from dns_node.cluster.operations.overlays import Hide, InView, PutInOverlay
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import zone_limits
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zones import RestoreZone
from dns_node.diagnostics.errors import InputError, Problem, first_problems
from dns_node.diagnostics.stored_messages import in_view
from dns_node.dns.zone.check import ZoneFinding, ZoneLimits, check_node
from dns_node.dns.zone.differences import merge_all
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.service.changes.validation import PendingChange, command_guard
from dns_node.service.known_views import view_overlays
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ancestors, is_subdomain, name_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import DNAME, DS

PROBLEMS_MAX: Final = 20

_Nodes = Mapping[WireName, Node | None]


@command_guard
def check_view_versions(change: PendingChange, command: Command) -> None:
    """Raise InputError if *command* would make a zone invalid as some view sees it. Errors that
    existed before the command are ignored, so that they can be corrected."""
    snapshot, operations = change.snapshot, change.edits.operations
    if not any(_may_break_rules(snapshot, each) for each in operations):
        return
    problems = [
        Problem("", in_view(overlay.overlay.name, finding.message))
        for zone in evaluate(snapshot, command)[1].zones
        for overlay in zone.overlays
        if overlay.overlay.name != POOLS
        for finding in _find_new_errors(snapshot, zone, overlay)
    ]
    if problems:
        raise InputError(first_problems(problems, PROBLEMS_MAX))


def _may_break_rules(snapshot: StoreSnapshot, operation: Operation) -> bool:
    """Return whether *operation* could invalidate a view, so that its command has to be
    evaluated."""
    if isinstance(operation, InView | Hide | PutInOverlay):
        return True
    if isinstance(operation, Add | Replace):
        zone = operation.find_edited_zone(snapshot, set())
        return zone is not None and any(
            operation.rrtype == DNAME
            or each.edited.dnames
            or snapshot.node(each.zone_id, operation.owner)
            for each in view_overlays(zone[1])
        )
    new = operation.find_new_zone()
    zone = None if isinstance(operation, Remove) else operation.find_edited_zone(snapshot, set())
    apex = zone[0] if zone else new.apex if new else None
    if isinstance(operation, PublishRows | RestoreZone):
        apex = operation.apex
    header = None if apex is None else snapshot.zone(apex)
    return header is not None and bool(view_overlays(header))


def _find_new_errors(
    snapshot: StoreSnapshot, zone: ZoneChange, change: OverlayChange
) -> list[ZoneFinding]:
    """Return the validation errors that a pending change introduces in one view of a zone."""
    assert zone.rows is not None
    old, limits = snapshot.zone(zone.apex), zone_limits(snapshot)
    layers = {each.overlay.zone_id: each.edited for each in change.layers}
    after = _Version(snapshot, zone.apex, zone.rows.zone_id, zone.rows.changed, layers)
    owners: Iterable[WireName] = chain(zone.rows.changed, *layers.values())
    if old is None or old.zone_id != zone.rows.zone_id or change.is_whole:
        owners = edited_layers(snapshot, change, (), is_whole=True)
    found = after.find_errors(owners, limits)
    if not found or old is None:
        return found
    before = _Version(snapshot, zone.apex, old.zone_id, {}, dict.fromkeys(layers, {}))
    known = set(map(_kind_of, before.find_errors((each.owner for each in found), limits)))
    return [each for each in found if _kind_of(each) not in known]


def _kind_of(finding: ZoneFinding) -> tuple[WireName, int | str]:
    """Return a key for comparing errors that ignores the counts in limit violation messages."""
    is_limit = finding.is_over_limit or finding.is_oversized
    return finding.owner, int(finding.is_oversized) if is_limit else finding.text


class _Version:
    """The zone at *apex* as one view would see it after a pending change.

    The base zone is stored under *base_id*, and *changed* has its modified nodes. *layers* has the
    modified nodes of the view's inherited and own differences, by the ids of their rows.
    """

    def __init__(
        self,
        snapshot: StoreSnapshot,
        apex: WireName,
        base_id: int,
        changed: _Nodes,
        layers: Mapping[int, _Nodes],
    ):
        self._snapshot, self._apex, self._base_id = snapshot, apex, base_id
        self._changed, self._layers = changed, layers
        self._nodes: dict[WireName, Node] = {}

    def _read(self, zone_id: int, fresh: _Nodes, owner: WireName) -> Node:
        return (fresh[owner] if owner in fresh else self._snapshot.node(zone_id, owner)) or {}

    def _own(self, owner: WireName) -> list[Node]:
        return [node for layer in self._layers.items() if (node := self._read(*layer, owner))]

    def _node(self, owner: WireName) -> Node:
        if owner not in self._nodes:
            base = without_signing(self._read(self._base_id, self._changed, owner))
            self._nodes[owner] = merge_all(base, self._own(owner))
        return self._nodes[owner]

    def find_errors(self, owners: Iterable[WireName], limits: ZoneLimits) -> list[ZoneFinding]:
        """Return the errors at *owners*, and below their DNAME records. Errors in the base zone
        alone are not reported, because the state machine checks for them when it applies the
        command."""
        names = dict.fromkeys(owners)
        for dname in [owner for owner in names if DNAME in self._node(owner)]:
            names.update(dict.fromkeys(self._names_below(dname)))
        return [finding for owner in names for finding in self._check(owner, limits)]

    def _names_below(self, top: WireName) -> Iterator[WireName]:
        """Yield the existing and pending names below *top*, in the base zone and in the view."""
        pending = chain(self._changed, *self._layers.values())
        yield from (name for name in pending if is_subdomain(name, top))
        for zone_id in (self._base_id, *self._layers):
            name = self._snapshot.successor(zone_id, top)
            while name is not None and is_subdomain(name, top):
                yield name
                name = self._snapshot.successor(zone_id, name)

    def _check(self, owner: WireName, limits: ZoneLimits) -> Iterator[ZoneFinding]:
        node, own = self._node(owner), self._own(owner)
        if not node:
            return
        if own:
            findings = check_node(owner, node, owner == self._apex, limits)
            yield from (each for each in findings if not each.is_warning)
        if any(DS in each for each in own) and owner == self._apex:
            why = "a DS record belongs in the parent zone (RFC 4034 section 5)."
            yield ZoneFinding(owner, DS, f"{name_text(owner)} DS: {why}")
        for above in takewhile(lambda name: is_subdomain(name, self._apex), ancestors(owner)):
            if above != owner and DNAME in self._node(above) and (own or self._own(above)):
                text = (
                    f"{name_text(owner)} lies below the DNAME at {name_text(above)}, where no "
                    "records are allowed (RFC 6672 section 2.4). Remove one of them, or hide it "
                    "from the view."
                )
                yield ZoneFinding(owner, DNAME, text)
