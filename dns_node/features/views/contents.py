"""Compute a view's differences from the base zone, given the complete records that it should
serve."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.overlay_changes import NAMES_MAX
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.stored_views import view_nesting
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.differences import differ, hidden_types, merge, own_records, with_hidden
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.service.requests.request import Edits
from dns_node.store.history import rrset_diffs
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import ALIAS, ANY, NS, SOA, ZONEMD
from dns_node.wire.spelling import without_spelling

Nodes = Mapping[WireName, Node]
_NOTHING: Final[Nodes] = frozendict()


def compare_view(
    apex: WireName,
    view_name: str,
    base: Iterable[tuple[WireName, Node]],
    wanted: Nodes,
    own: Nodes = _NOTHING,
) -> PutInOverlay:
    """Return the operation that makes the view *view_name* serve exactly the records in *wanted*.
    It has no RRsets if nothing changes.

    *base* has the nodes of the zone at *apex*, and *own* the view's current differences.  The SOA,
    ZONEMD and signatures in *wanted* are ignored; if it has no NS records at the apex, those of the
    base zone are used.  Raises InputError for an ALIAS that the base zone lacks, and if the
    differences exceed the per-zone limit.
    """
    fresh: dict[WireName, Node] = {}
    for owner, node in _with_new_names(base, wanted):
        found = _differ(without_signing(node), wanted.get(owner), own.get(owner, {}))
        if ALIAS in found:
            what = f"{name_text(owner)}: a view can't have ALIAS of its own."
            raise InputError([Problem("", what, "Use CNAME, or addresses.")])
        if found or owner in own:
            fresh[owner] = found
        if len(fresh) > NAMES_MAX + len(own):
            what = f"the view {view_name} would differ from {name_text(apex)} in too many names."
            raise InputError([Problem("", what, f"The limit is {NAMES_MAX:,}.")])
    for owner in own.keys() - fresh.keys():
        fresh[owner] = _differ({}, None, own[owner])
    changes = rrset_diffs(fresh, {owner: own.get(owner) for owner in fresh})
    return PutInOverlay(apex, view_name, tuple((c.owner, c.rrtype, c.after) for c in changes))


def _with_new_names(
    base: Iterable[tuple[WireName, Node]], wanted: Nodes
) -> Iterator[tuple[WireName, Node]]:
    """Yield the nodes of *base*, then an empty node for each name that only *wanted* has."""
    new = dict.fromkeys(wanted)
    for owner, node in base:
        new.pop(owner, None)
        yield owner, node
    yield from ((owner, {}) for owner in new)


def _differ(base: Node, given: Node | None, own: Node) -> Node:
    """Return the overrides with which a view serves the RRsets *given* instead of *base* at one
    name, keeping those of its current overrides (*own*) that still apply."""
    seen = merge(base, own)
    wanted = without_signing(given)
    for rrtype, rrset in wanted.items():
        is_alike = without_spelling(rrset) == without_spelling(base.get(rrtype))
        if is_alike and rrset != seen.get(rrtype):
            wanted[rrtype] = base[rrtype]  # Letter case alone makes no difference.
    if SOA in base:
        wanted.pop(ZONEMD, None)
        wanted = ({NS: base[NS]} if NS in base else {}) | wanted | {SOA: base[SOA]}
    if wanted == seen:
        return own
    kept = {t: rrset for t, rrset in own_records(own).items() if wanted.get(t) == rrset}
    return differ(base, wanted, with_hidden(kept, hidden_types(own) - {ANY}))


def fill_view(snapshot: StoreSnapshot, apex: WireName, view_name: str, wanted: Nodes) -> Edits:
    """Return the edits that make the view *view_name* serve exactly *wanted* in the zone at *apex*,
    provided that the zone is unchanged. Raises InputError, including when the zone does not
    exist."""
    header = _find_zone(snapshot, apex)
    own = _find_own(snapshot, header, view_name)
    outer = view_nesting(snapshot.setting(VIEWS)).get(view_name, ("",))[-1]
    below = OverlayReader(snapshot, outer)
    put = compare_view(apex, view_name, below.walk(_find_zone(below, apex).zone_id), wanted, own)
    return Edits((put,), (ZoneIs(apex, header.zone_id, header.serial),))


def empty_view(snapshot: ZoneSnapshot, apexes: Iterable[WireName], view_name: str) -> Edits:
    """Return the edits that remove all differences of the view *view_name* from the zones at
    *apexes*.  Raises InputError if one of the zones does not exist."""
    operations, conditions = [], []
    for apex in apexes:
        header = _find_zone(snapshot, apex)
        own = _find_own(snapshot, header, view_name)
        gone = tuple((owner, rrtype, None) for owner, node in own.items() for rrtype in node)
        operations.append(PutInOverlay(apex, view_name, gone))
        conditions.append(ZoneIs(apex, header.zone_id, header.serial))
    return Edits(tuple(operations), tuple(conditions))


def _find_own(snapshot: ZoneSnapshot, header: ZoneHeader, view_name: str) -> Nodes:
    overlay = header.overlay(view_name)
    return {} if overlay is None else dict(snapshot.walk(overlay.zone_id))


def _find_zone(snapshot: ZoneSnapshot, apex: WireName) -> ZoneHeader:
    header = snapshot.zone(apex)
    if header is None:
        what = f"there is no zone {name_text(apex)} to hold the view's records."
        raise InputError([Problem("", what, "Create the zone first.")])
    return header
