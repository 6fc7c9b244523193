"""Finalize a zone's overlays: validate the command's edits, and derive the rows to publish.

An overlay holds a view's differences from the zone, or the zone's pools. Its *published rows* are
the rows that queries are answered from, derived from the rows that users edit. For an unsigned
zone, they are derived during apply. For a signed zone, the command supplies them (`PutPublished`).

The published rows of a view that lies within others are derived from their edited rows too. So it
has an overlay wherever they have one.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from itertools import chain
from typing import Final

from dns_node.cluster.operations.draft import Draft, DraftZone
from dns_node.cluster.operations.effects import OverlayChange
from dns_node.cluster.operations.settings import pending_nesting, zone_limits
from dns_node.diagnostics.stored_messages import Note, Prefix, Reason, StoredWarning
from dns_node.dns.zone.check import check_node
from dns_node.dns.zone.differences import merge, merge_all, own_records
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.overlay import published_row
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.pool_choices import POOL_INTERFACE, POOLS, compose_choices
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import Overlay, ZoneSnapshot
from dns_node.store.history import OverlayDiff, rrset_diffs
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, CNAME, DNAME, SOA, A

OVERLAYS_MAX: Final = 65
"""Maximum number of overlays per zone: 64 for views and one for pools."""
NAMES_MAX: Final = 20_000
"""Maximum number of names in all overlays of a zone together, including inherited ones.  A single
command must derive them all when the zone is reloaded or gets a new key."""

Nodes = Mapping[WireName, Node]


def find_overlay_edits(draft: Draft, zone: DraftZone) -> dict[str, Nodes]:
    """Validate and return the command's changes to the views and pools of *zone*, by overlay name.
    An invalid change rejects the command."""
    found: dict[str, Nodes] = {}
    heirs = Counter(chain.from_iterable(pending_nesting(draft).values()))
    names = sum(each.edited.names * (1 + heirs[each.name]) for each in zone.overlays)
    growth = 0
    for name, nodes in zone.overlay_nodes.items():
        overlay, changed = zone.overlay(name), {}
        for owner, node in nodes.items():
            before = (overlay and draft.snapshot.node(overlay.zone_id, owner)) or {}
            if node != before:
                changed[owner] = node
                growth += (bool(node) - bool(before)) * (1 + heirs[name])
                if name != POOLS and own_records(node):
                    _check(draft, zone, name, owner, node)
        if changed:
            found[name] = changed
    apex = name_text(zone.apex)
    if (growth > 0 or zone.has_new_nesting) and names + growth > NAMES_MAX:
        draft.refuse(Reason.VIEWS_TOO_LARGE.line(apex, f"{NAMES_MAX:,}"))
    if len({*found, *(overlay.name for overlay in zone.overlays)}) > OVERLAYS_MAX:
        draft.refuse(Reason.TOO_MANY_VIEWS.line(apex, OVERLAYS_MAX - 1))
    return found


def _check(draft: Draft, zone: DraftZone, name: str, owner: WireName, own: Node) -> None:
    node = merge(without_signing(draft.node(zone, owner)), own)
    for finding in check_node(owner, node, owner == zone.apex, zone_limits(draft)):
        if not finding.is_warning and (finding.rrtype in own or SOA in node):
            draft.refuse(Prefix.VIEW.line(name, finding.text))
    below = draft.snapshot.successor(zone.zone_id, owner) if DNAME in own else None
    if below is not None and is_subdomain(below, owner):
        draft.refuse(
            Prefix.VIEW.line(
                name, Reason.BELOW_DNAME_OF_VIEW.line(name_text(below), name_text(owner))
            )
        )


def check_may_have_overlays(draft: Draft, zone: DraftZone) -> None:
    """Reject the command if *zone* is a secondary or externally signed zone, which can't have
    per-view records or pools."""
    name = name_text(zone.apex)
    if is_secondary(zone):
        why = "copied from another server"
    elif zone.signed_rows is None and is_signed(draft.node(zone, zone.apex)):
        why = "signed elsewhere"
    else:
        return
    if zone.overlays:
        draft.refuse(Reason.HAS_OVERLAYS.line(name, why))
    else:
        draft.refuse(Reason.NO_OVERLAYS.line(name, why))


def change_overlays(
    draft: Draft, store: ZoneSnapshot, zone: DraftZone, edits: Mapping[str, Nodes], changed: Nodes
) -> tuple[list[OverlayChange], tuple[OverlayDiff, ...]]:
    """Return the writes and the history entries for the views and pools of *zone*.

    They follow from the overlays' own *edits* and from the nodes *changed* in the base zone,
    including its new SOA.  *store* has no read limit, because the overlays may have to be read in
    full.
    """
    _note_overruled(draft, store, zone, changed)
    changes, diffs = _begin_changes(draft, zone, edits), []
    for change in changes:
        overlay, name, edited = change.overlay, change.overlay.name, change.edited
        if zone.signed_rows is not None:
            rows: Nodes = zone.signed_rows.get(name, {})
        else:
            rows = _derive(store, zone, change, changed)
        published = change.published = {
            owner: row
            for owner, row in rows.items()
            if row != (store.node(overlay.published_id, owner) or {})
        }
        if name != POOLS and zone.published is not None and overlay in zone.published.overlays:
            _note_missed(draft, store, zone, overlay, edited, changed)
        if edited or published:
            own = rrset_diffs(edited, _nodes_at(store, overlay.zone_id, edited))
            derived = rrset_diffs(published, _nodes_at(store, overlay.published_id, published))
            diffs.append(OverlayDiff(name, overlay.zone_id, own, derived))
    return changes, tuple(diffs)


def _begin_changes(
    draft: Draft, zone: DraftZone, edits: Mapping[str, Nodes]
) -> list[OverlayChange]:
    """Return a change without published rows for each overlay that *zone* has or needs."""
    nesting, names = pending_nesting(draft), {*edits, *(each.name for each in zone.overlays)}
    names |= {name for name, outer in nesting.items() if not names.isdisjoint(outer)}
    changes = {}
    for name in sorted(names):
        overlay = zone.overlay(name)
        is_whole = zone.has_new_nesting or (overlay is None and name in nesting)
        if overlay is None:
            overlay = Overlay(name, draft.new_zone_id())
            draft.new_zone_id()  # Reserve the id for the published rows.
        changes[name] = OverlayChange(overlay, edits.get(name, {}), {}, is_whole=is_whole)
    for name, change in changes.items():
        change.outer = [changes[each] for each in nesting.get(name, ()) if each in changes]
    return list(changes.values())


def _note_missed(
    draft: Draft,
    store: ZoneSnapshot,
    zone: DraftZone,
    overlay: Overlay,
    edited: Nodes,
    changed: Nodes,
) -> None:
    """Tell the user if the view of *overlay* will not see a change to the base zone, because it
    overrides or hides the affected records. *changed* holds the changed nodes of the base zone.
    Names in *edited*, which the command also changes in the view, are skipped."""
    assert zone.published is not None
    stored = (
        dict(store.walk(overlay.zone_id))
        if zone.is_new
        else _nodes_at(store, overlay.zone_id, changed)
    )
    missed = []
    for owner, own in stored.items():
        if not own or owner in edited:
            continue
        old = without_signing(store.node(zone.published.zone_id, owner))
        new = without_signing(changed.get(owner, store.node(zone.zone_id, owner)))
        shared = {*merge(old, own), *merge(new, own)}.difference(own)
        types = {*old, *new} - shared
        missed += [(owner, t) for t in sorted(types) if old.get(t) != new.get(t)]
    if missed:
        more = f" and {len(missed) - 1} more" if len(missed) > 1 else ""
        draft.note(
            Note.VIEW_MISSES.line(
                overlay.name, name_text(missed[0][0]), type_text(missed[0][1]) + more
            )
        )


def _note_overruled(draft: Draft, store: ZoneSnapshot, zone: DraftZone, changed: Nodes) -> None:
    """Warn if the command has changed the addresses at a pool's name, which the pool will
    overwrite, or has added a CNAME or ALIAS there. *changed* holds the changed nodes of the base
    zone."""
    overlay, before = zone.overlay(POOLS), zone.published
    if overlay is None or before is None or draft.interface == POOL_INTERFACE:
        return
    owners = [owner for owner, _ in store.walk(overlay.zone_id)] if zone.is_new else changed
    for owner in owners:
        if owner in zone.overlay_nodes.get(POOLS, ()) or not store.node(overlay.zone_id, owner):
            continue
        old = store.node(before.zone_id, owner) or {}
        new = changed[owner] if owner in changed else store.node(zone.zone_id, owner) or {}
        if any(rrtype in new and rrtype not in old for rrtype in (CNAME, ALIAS)):
            what = "which can't work beside a CNAME or ALIAS record"
        elif _addresses(old) != _addresses(new):
            what = "which puts its own addresses back unless it is paused"
        else:
            continue
        draft.note(StoredWarning.POOL_OVERRULES.line(name_text(owner), what))


def _addresses(node: Node) -> list[tuple[int, tuple[bytes, ...]]]:
    return [(node[rrtype].ttl_s, node[rrtype].rdatas) for rrtype in (A, AAAA) if rrtype in node]


def _nodes_at(
    store: ZoneSnapshot, zone_id: int, owners: Iterable[WireName]
) -> dict[WireName, Node]:
    return {owner: store.node(zone_id, owner) or {} for owner in owners}


def stays(store: ZoneSnapshot, change: OverlayChange) -> bool:
    """Return whether the view or the pools still have records after *change*."""

    def count_names(layer: OverlayChange) -> int:
        before = _nodes_at(store, layer.overlay.zone_id, layer.edited)
        growth = sum(bool(node) - bool(before[owner]) for owner, node in layer.edited.items())
        return layer.overlay.edited.names + growth

    return any(map(count_names, change.layers))


def edited_layers(
    store: ZoneSnapshot, change: OverlayChange, owners: Iterable[WireName], *, is_whole: bool
) -> dict[WireName, list[Node]]:
    """Return the edited nodes that apply after *change*, outermost first: at *owners*, at the names
    that the command edits, and with *is_whole* at all others."""
    found: dict[WireName, list[Node]] = {owner: [] for owner in owners}
    for layer in change.layers:
        found |= {owner: [] for owner in layer.edited}
        found |= {owner: [] for owner, _ in store.walk(layer.overlay.zone_id)} if is_whole else {}
    for layer in change.layers:
        for owner, nodes in found.items():
            if node := layer.edited.get(owner, store.node(layer.overlay.zone_id, owner)):
                nodes.append(node)
    return found


def _derive(store: ZoneSnapshot, zone: DraftZone, change: OverlayChange, changed: Nodes) -> Nodes:
    """Recompute the served records of a view or of the pools, for the names that have changed."""
    is_whole = change.is_whole or zone.is_new or is_signed(zone.originals.get(zone.apex))
    outdated = (owner for owner, _ in store.walk(change.overlay.published_id)) if is_whole else ()
    is_kept = stays(store, change)
    rows: dict[WireName, Node] = {}
    affected = edited_layers(store, change, (*changed, *outdated), is_whole=is_whole)
    for owner, layers in affected.items():
        if not layers and (owner != zone.apex or not is_kept):
            rows[owner] = {}
            continue
        base = changed[owner] if owner in changed else store.node(zone.zone_id, owner) or {}
        if change.overlay.name == POOLS:
            rows[owner] = compose_choices(base, layers[0] if layers else {})
        else:
            rows[owner] = published_row(base, merge_all(base, layers))
    return rows
