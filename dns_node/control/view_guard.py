"""What a change of the setting `views` does: it may make private zones public, lead keys to other
records, and leave records that no client gets.  Pure."""

from collections.abc import Iterable, Iterator, Sequence

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition, SettingIs
from dns_node.cluster.operations.settings import changed_settings
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.stored_views import key_views, private_zones, view_names
from dns_node.control.access.rules import known_rules
from dns_node.control.consequences import Consequence, KeyMoved, UnknownKey, ViewHasRecords
from dns_node.diagnostics.errors import Problem
from dns_node.dns.wire.names import name_text
from dns_node.store.history import KeyDiff
from dns_node.store.rows import StateView

ZONES_NAMED = 10
_UPDATING = frozenset(("update", "apex", "all"))


def find_exposure(view: StateView, operations: Sequence[Operation]) -> Iterator[Problem]:
    """Yield why *operations* need force: everybody could ask private zones, or the updates of a key
    would change other records."""
    changed = changed_settings(operations)
    if VIEWS not in changed:
        return
    if problem := _find_opened(view, changed[VIEWS], operations):
        yield problem
    for moved in _find_moved_keys(view, view.setting(VIEWS), changed[VIEWS]):
        if moved.may_update:
            cure = "Keep it there, take its right to update first, or force the change."
            yield Problem(VIEWS, f"{moved.effect}.", cure)


def _find_moved_keys(view: StateView, before: str | None, after: str | None) -> Iterator[KeyMoved]:
    homes = key_views(after)
    for key, view_name in key_views(before).items():
        if homes.get(key) != view_name and (account := view.account(key)):
            may_update = any(rule.verbs & _UPDATING for rule in known_rules(account.rules))
            yield KeyMoved(key, view_name, homes.get(key, ""), may_update)


def _find_opened(
    view: StateView, after: str | None, operations: Sequence[Operation]
) -> Problem | None:
    opened = private_zones(view.setting(VIEWS)) - private_zones(after)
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


def find_view_effects(view: StateView, changes: Iterable[KeyDiff]) -> Iterator[Consequence]:
    """Yield what to know of *changes* of settings: keys that leave their views, new ones without an
    account, and removed views that zones have records for."""
    for change in (each for each in changes if each.key == VIEWS):
        yield from _find_moved_keys(view, change.before, change.after)
        known = key_views(change.before)
        for key, view_name in key_views(change.after).items():
            if key not in known and view.account(key) is None:
                yield UnknownKey(key, view_name)
        kept = view_names(change.after)
        gone = [name for name in view_names(change.before) if name not in kept]
        layered = [zone for zone in view.zones() if zone[1].layers] if gone else []
        for name in gone:
            if apexes := tuple(apex for apex, header in layered if header.layer(name)):
                yield ViewHasRecords(name, apexes)
