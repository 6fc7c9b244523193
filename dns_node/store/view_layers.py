"""Reads the differences that a view has from a zone, including those that it inherits."""

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.stored_views import view_nesting
from dns_node.dns.zone.snapshot import Overlay, ZoneHeader
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.rrset import Node, WireName


def layers_of(snapshot: StoreSnapshot, header: ZoneHeader, view_name: str) -> list[Overlay]:
    """Return the overlays whose edited rows apply to *view_name*, outermost first."""
    names = (*view_nesting(snapshot.setting(VIEWS)).get(view_name, ()), view_name)
    return [overlay for overlay in map(header.overlay, names) if overlay]


def differences_at(
    snapshot: StoreSnapshot, header: ZoneHeader, view_name: str, owner: WireName
) -> list[Node]:
    """Return the nodes to `merge` into the base zone's node at *owner*, one after the other."""
    layers = layers_of(snapshot, header, view_name)
    return [node for each in layers if (node := snapshot.node(each.zone_id, owner))]
