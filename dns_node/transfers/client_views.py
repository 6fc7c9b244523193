"""Views in updates and transfers: which view a dynamic update changes, and whether a change may
have moved a secondary server to another view."""

from collections.abc import Sequence
from typing import Final

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.shared_settings import read_shared
from dns_node.config.views_section import ViewSection
from dns_node.dns.answer.views import Views
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.history import HistoryRow
from dns_node.wire.rrset import WireName

INTERFACE: Final = "views"
"""The source recorded in the change history for the automatic serial increase that follows when
clients are reassigned to other views."""


def choose_updated_view(
    views: Views, apex: WireName, header: ZoneHeader, address: str, key_name: WireName | None
) -> str:
    """Return the view in which an update from *address*, signed with *key_name* if any, changes the
    zone at *apex*; '' for the base zone."""
    view_name = views.records_for(address, key_name, may_update=True)
    if header.overlay(view_name) is None and view_name in views.views_listing(apex):
        return ""  # A private zone is the same for all views that list it.
    return view_name


def has_views(header: ZoneHeader) -> bool:
    """Return whether the zone with *header* has an overlay for any view."""
    return any(overlay.name != POOLS for overlay in header.overlays)


def find_clients(sections: Sequence[ViewSection]) -> list[object]:
    """Return the settings that assign clients to views, as a comparable value."""
    return [
        (each.name, each.networks, each.countries, each.continents, each.keys) for each in sections
    ]


def moves_clients(row: HistoryRow) -> bool:
    """Return whether the change in *row* may have moved any client to a different view."""
    return row.interface == INTERFACE or any(
        find_clients(read_shared(each.key, each.before))
        != find_clients(read_shared(each.key, each.after))
        for each in row.setting_changes()
        if each.key == VIEWS
    )
