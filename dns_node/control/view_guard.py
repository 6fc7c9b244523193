"""What a change of the setting `views` does to zones: it may make private ones public, and leave
records that no client gets.  Pure."""

from collections.abc import Iterable, Iterator, Sequence

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition, SettingIs
from dns_node.cluster.operations.settings import changed_settings
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.stored_views import private_zones, view_names
from dns_node.control.consequences import ViewHasRecords
from dns_node.diagnostics.errors import Problem
from dns_node.dns.wire.names import name_text
from dns_node.dns.zone.view import View
from dns_node.store.history import KeyDiff
from dns_node.store.rows import StateView

ZONES_NAMED = 10


def find_exposure(view: StateView, operations: Sequence[Operation]) -> Problem | None:
    """Return which private zones everybody could ask after *operations*; None if there are none."""
    changed = changed_settings(operations)
    if VIEWS not in changed:
        return None
    opened = private_zones(view.setting(VIEWS)) - private_zones(changed[VIEWS])
    opened -= {each.apex for each in operations if isinstance(each, DropZone)}
    names = sorted(
        name_text(apex).rstrip(".") or "." for apex in opened if view.zone(apex) is not None
    )
    if not names:
        return None
    more = f" and {len(names) - ZONES_NAMED} more" if len(names) > ZONES_NAMED else ""
    what = f"this would make private zones public: {', '.join(names[:ZONES_NAMED])}{more}."
    return Problem(VIEWS, what, "List them in the zones of a view, or force the change.")


def views_unchanged(view: StateView, operations: Sequence[Operation]) -> tuple[Precondition, ...]:
    """Return the condition under which `find_exposure` still holds when *operations* are made."""
    is_changed = VIEWS in changed_settings(operations)
    return (SettingIs(VIEWS, view.setting(VIEWS)),) if is_changed else ()


def find_left_records(view: View, changes: Iterable[KeyDiff]) -> Iterator[ViewHasRecords]:
    """Yield the views that *changes* of settings have removed, if zones have records for them."""
    for change in (each for each in changes if each.key == VIEWS):
        kept = view_names(change.after)
        gone = [name for name in view_names(change.before) if name not in kept]
        layered = [zone for zone in view.zones() if zone[1].layers] if gone else []
        for name in gone:
            if apexes := tuple(apex for apex, header in layered if header.layer(name)):
                yield ViewHasRecords(name, apexes)
