"""Lists the known views: the configured ones, and removed ones that still have records in zones."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.note_keys import is_view, zone_key
from dns_node.cluster.operations.settings import find_item_edits
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import in_force
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.dns.answer.visibility import ZoneVisibility, effective_visibility, stored_privacy
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import Overlay, ZoneHeader
from dns_node.service.requests.view_zones import search_view_zones
from dns_node.service.slices import in_slices
from dns_node.store.item_edits import renames
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import KEY_OCTETS_MAX, StoreSnapshot
from dns_node.wire.rrset import WireName


@dataclass(frozen=True, slots=True)
class ViewSummary:
    """One view. *section* is its configuration, or None if it is no longer configured. *zones* maps
    each zone to the number of names at which the view differs from it."""

    name: str
    section: ViewSection | None
    zones: dict[WireName, int] = field(default_factory=dict)


def find_sections(snapshot: StoreSnapshot, settings: Settings) -> Sequence[ViewSection]:
    """Return the configured views, preferring *snapshot* because *settings* may lag slightly
    behind."""
    stored = snapshot.setting("views")
    return settings.views if stored is None else in_force(settings, {"views": stored}).views


def view_overlays(header: ZoneHeader) -> list[Overlay]:
    """Return the overlays that hold per-view records for the zone with *header*: all its overlays
    except the one for pools."""
    return [overlay for overlay in header.overlays if overlay.name != POOLS]


def has_own_records(header: ZoneHeader, view_name: str) -> bool:
    """Return whether the view *view_name* has differences in the zone that it does not inherit."""
    overlay = header.overlay(view_name)
    return overlay is not None and overlay.edited.names > 0


def view_notes(snapshot: StoreSnapshot, apex: WireName) -> dict[str, list[str]]:
    """Return the store keys under which views keep comments and disabled records for the zone at
    *apex*, by view. A view can have these without differing from the zone."""
    found: dict[str, list[str]] = {}
    prefix = f"{zone_key(apex)}."
    for key, _ in snapshot.values(prefix) if len(prefix) <= KEY_OCTETS_MAX else ():
        view_name, _, records = key.removeprefix(prefix).partition(" ")
        if records and is_view(view_name):
            found.setdefault(view_name, []).append(key)
    return found


def find_visibility(snapshot: StoreSnapshot, settings: Settings) -> ZoneVisibility:
    """Return which zones are visible to which views, according to *snapshot* and *settings*."""
    return effective_visibility(snapshot, settings)


def visibility_in(snapshot: StoreSnapshot, sections: Sequence[ViewSection]) -> ZoneVisibility:
    """Like `find_visibility`, for the views in *sections*."""
    return ZoneVisibility(sections).hiding(stored_privacy(snapshot))


def find_private(snapshot: StoreSnapshot, settings: Settings) -> dict[WireName, list[str]]:
    """Return the private zones, each with the names of the views that can see it."""
    visibility = find_visibility(snapshot, settings)
    return {apex: visibility.views_listing(apex) for apex in visibility.private}


def check_view(
    sections: Sequence[ViewSection], view_name: str, header: ZoneHeader | None = None
) -> None:
    """Raise InputError unless the view *view_name* is in *sections* or has records in the zone with
    *header*."""
    known = [each.name for each in sections]
    left = [overlay.name for overlay in view_overlays(header)] if header else []
    if view_name not in (*known, *left):
        raise InputError([unknown_view(view_name)])


def unknown_view(view_name: str) -> Problem:
    """Return the problem that a view does not exist. It does not list the other views, because not
    every account may know them."""
    name = view_name[:80]
    hint = Hint(f"VIEW add {name} NETWORK creates it, and VIEW list shows the views.")
    return Problem("", f"there is no view {name}.", hint)


def view_names_hint(names: Iterable[str]) -> Message:
    """Return the hint that lists the *names* of all views, for accounts that may read them."""
    return Message.quoting("The setting views has {views}.", views=", ".join(names) or "none")


async def list_views(snapshot: LmdbSnapshot, settings: Settings, reactor: Any) -> list[ViewSummary]:
    """Return the configured views in order, then removed views that still have data in zones."""
    found = {each.name: ViewSummary(each.name, each) for each in find_sections(snapshot, settings)}
    async for apex, header in in_slices(search_view_zones(snapshot), reactor):
        for overlay in (each for each in view_overlays(header) if each.edited.names):
            summary = found.setdefault(overlay.name, ViewSummary(overlay.name, None))
            summary.zones[apex] = overlay.edited.names
        for name in view_notes(snapshot, apex):
            summary = found.setdefault(name, ViewSummary(name, None))
            if summary.section is None:  # Nothing else would show what is left of this view.
                summary.zones.setdefault(apex, 0)
    return list(found.values())


def find_renamed(snapshot: StoreSnapshot, operations: Sequence[Operation]) -> dict[str, str]:
    """Return the new names of the views that *operations* rename, by their old names."""
    return renames(find_item_edits(snapshot, operations, VIEWS))
