"""Guards and warnings for views.

Records can be added only to a view that exists.  A change of the setting `views` can make private
zones public, move a TSIG key to another view, or leave records that no client gets.
"""

from collections.abc import Iterator, Sequence
from itertools import islice

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition, SettingIs
from dns_node.cluster.operations.overlays import Hide, InView, find_filled_views
from dns_node.cluster.operations.settings import changed_settings
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.devices_section import Devices, parse_address
from dns_node.config.network_ranges import first_owners
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import in_force, is_in_file, read_shared
from dns_node.config.stored_views import (
    key_views,
    listed_zones,
    private_zones,
    view_names,
)
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Message, Severity
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.answer.views import Views
from dns_node.dns.answer.visibility import PUBLIC, ZoneVisibility
from dns_node.service.access.rules import known_rules
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.changes.validation import (
    AcceptedChange,
    Occasion,
    PendingChange,
    Stage,
    guard,
    only_for,
    warning,
)
from dns_node.service.known_views import find_renamed, find_visibility, unknown_view
from dns_node.service.reports.answer import Refused
from dns_node.service.reports.consequences import Consequence
from dns_node.service.requests.view_zones import search_view_zones
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ancestors, is_subdomain, name_text
from dns_node.wire.rrset import WireName

ZONES_NAMED = 10
_UPDATE_KEY_MOVED = "update_key_moved"
_VIEW_HAS_RECORDS = "view_has_records"
_UPDATING = frozenset(("update", "apex", "all"))


@guard(Stage.NO_EFFECT)
@guard(Stage.EVERY_CHANGE, order=10)
@only_for(InView, Hide)
def check_views_exist(change: PendingChange) -> None:
    """Raise InputError if *change* has records for a view that does not exist."""
    snapshot, operations, settings = change.snapshot, change.edits.operations, change.settings
    wanted = dict.fromkeys(find_filled_views(operations))
    for each in operations:
        # The leftover records of a deleted view can still be removed.
        if isinstance(each, InView) and each.view_name not in wanted:
            zone = each.find_edited_zone(snapshot, set())
            if zone is None or zone[1].overlay(each.view_name) is None:
                wanted[each.view_name] = None
    if not wanted or wanted.keys() <= {each.name for each in settings.views}:
        return
    shared = {name: value for name, value in changed_settings(operations).items() if value}
    known = [each.name for each in in_force(settings, dict(snapshot.settings()) | shared).views]
    if missing := [name for name in wanted if name not in known]:
        raise InputError([unknown_view(name) for name in missing])


@guard(Stage.NOT_SMALL, order=30)
def check_exposure(change: PendingChange) -> Refused | Precondition | None:
    """Refuse an unforced change that makes private zones public, or that moves a TSIG key with
    update rights to another view.

    For any other unforced change of `views`, return the precondition that the setting still has the
    value that was checked. Otherwise return None.
    """
    changed = changed_settings(change.edits.operations)
    if VIEWS not in changed or change.options.is_forced:
        return None
    if problems := tuple(_find_exposure(change.snapshot, changed[VIEWS], change.edits.operations)):
        return Refused(Code.NEEDS_FORCE, problems)
    return SettingIs(VIEWS, change.snapshot.setting(VIEWS))


def _find_exposure(
    snapshot: StoreSnapshot, after: str | None, operations: Sequence[Operation]
) -> Iterator[Problem]:
    if problem := _find_opened(snapshot, after, operations):
        yield problem
    renamed = find_renamed(snapshot, operations)
    for moved in _find_moved_keys(snapshot, snapshot.setting(VIEWS), after, renamed):
        if moved.code == _UPDATE_KEY_MOVED:
            hint = "Keep it there, revoke its right to update first, or force the change."
            yield Problem(VIEWS, moved.replace(severity=Severity.ERROR, hint="."), hint)


def _find_moved_keys(
    snapshot: StoreSnapshot, before: str | None, after: str | None, renamed: dict[str, str]
) -> Iterator[Message]:
    homes = key_views(after)
    for key, view_name in key_views(before).items():
        if homes.get(key) != renamed.get(view_name, view_name) and (
            account := snapshot.account(key)
        ):
            may_update = any(
                rule.verbs & _UPDATING for rule in known_rules(account.rules) if not rule.is_denial
            )
            text = "the key {key} leaves the view {view}: from then on it {effect}"
            effect = _describe_key_use(homes.get(key, ""), may_update)
            code = _UPDATE_KEY_MOVED if may_update else "key_moved"
            yield Message.warning(code, text, key=key, view=view_name, effect=effect)


def _describe_key_use(view_name: str, may_update: bool) -> str:
    does = "updates and queries" if may_update else "queries"
    if view_name:
        return f"{does} the view {view_name}"
    if may_update:
        return f"{does} the public base zones"
    return f"{does} the view that matches the client's address"


def _find_opened(
    snapshot: StoreSnapshot, after: str | None, operations: Sequence[Operation]
) -> Problem | None:
    opened = private_zones(snapshot.setting(VIEWS)) - private_zones(after)
    opened -= {each.apex for each in operations if isinstance(each, DropZone)}
    names = sorted(
        name_text(apex).rstrip(".") or "." for apex in opened if snapshot.zone(apex) is not None
    )
    if not names:
        return None
    more = f" and {len(names) - ZONES_NAMED} more" if len(names) > ZONES_NAMED else ""
    what = Message.error(
        "private_zones_opened",
        "this would make private zones public: {zones}{more:public}.",
        zones=", ".join(names[:ZONES_NAMED]),
        more=more,
    )
    return Problem(VIEWS, what, "List them in the zones of a view, or force the change.")


@warning(Occasion.DRY_RUN)
def preview_view_effects(change: AcceptedChange) -> Iterator[Consequence]:
    """Yield the warnings for a dry run of a change to `views`. Unlike `warn_of_view_effects`, this
    ignores the records of renamed views, which have not moved yet."""
    renamed = find_renamed(change.snapshot, change.command.operations)
    for each in warn_of_view_effects(change):
        if not (
            isinstance(each, Message)
            and each.code == _VIEW_HAS_RECORDS
            and each.values["view"] in renamed
        ):
            yield each


@warning(Occasion.SETTINGS_CHANGED, order=10)
def warn_of_view_effects(change: AcceptedChange) -> Iterator[Message]:
    """Yield warnings about a change of `views`: keys that leave their view, new keys without an
    account, clients that lose private zones, removed views that still have records, and names under
    new private zones that remain public."""
    snapshot, diffs = change.snapshot, change.history.settings if change.history else ()
    renamed = change.history.renames_in(VIEWS) if change.history else {}
    for diff in (each for each in diffs if each.key == VIEWS):
        yield from _find_moved_keys(snapshot, diff.before, diff.after, renamed)
        if listed_zones(diff.before) and not is_in_file(change.settings, VIEWS):
            yield from islice(
                _find_lost_zones(snapshot, change.settings, diff.before, diff.after), ZONES_NAMED
            )
        private = private_zones(diff.after)
        listed = listed_zones(diff.after)
        for apex in sorted(private - private_zones(diff.before)):
            yield from _find_public_records(snapshot, listed, apex)
            yield from islice(_find_public_children(snapshot, listed, apex), ZONES_NAMED)
        known = key_views(diff.before)
        for key, view_name in key_views(diff.after).items():
            if key not in known and snapshot.account(key) is None:
                yield Message.warning(
                    "unknown_key",
                    "the view {view:word} lists the key {key:word}, but there is no such account; "
                    "updates with a key that no view lists change the public base zones",
                    view=view_name,
                    key=key,
                )
        kept = view_names(diff.after)
        gone = [name for name in view_names(diff.before) if name not in kept]
        zones = list(filter(None, search_view_zones(snapshot))) if gone else []
        for name in gone:
            if apexes := tuple(apex for apex, header in zones if header.overlay(name)):
                yield Message.warning(
                    _VIEW_HAS_RECORDS,
                    "the view {view} is gone, but still has records in {zones:zone}; no "
                    "client gets them until it is back",
                    view=name,
                    zones=tuple(map(name_text, apexes)),
                ).replace(fallback="a view is gone, but still has records that no client gets")


def _find_lost_zones(
    snapshot: StoreSnapshot, settings: Settings, before: str | None, after: str | None
) -> Iterator[Message]:
    """Yield a warning for each view that takes clients from a view with other private zones."""
    devices = Devices(settings.devices)
    old = Views(read_shared(VIEWS, before), devices=devices)
    new = Views(read_shared(VIEWS, after), devices=devices)
    for source, target in sorted(set(_pair_views(old, new))):
        if not target or source == target:
            continue
        lost = old.private_zones_of(source) & new.hidden_from(target)
        if zones := sorted(name_text(apex) for apex in lost if snapshot.zone(apex)):
            yield Message.warning(
                "private_zones_lost",
                "clients that move from the view {source} to {view} lose the private "
                "zones {zones:zone}; to keep them, add them to the zones of {view}",
                source=source,
                view=target,
                zones=tuple(zones),
            ).replace(fallback="clients that move to another view lose private zones")


def _pair_views(old: Views, new: Views) -> Iterator[tuple[str, str]]:
    """Yield the old and the new view of each address range, and of each device in a new view."""
    for views in (old, new):
        for size, (starts, _) in first_owners([each.networks for each in views.sections]).items():
            for start in starts:
                address = start.to_bytes(size)
                yield old.find(address)[0], new.find(address)[0]
    for identifier, target in new.by_identifier.items():
        if parse_address(identifier):
            yield old.name_of(identifier), target
        else:
            yield old.by_identifier.get(identifier, ""), target


@warning(Occasion.ZONES_CHANGED)
def warn_of_public_names(change: AcceptedChange) -> Iterator[Message]:
    """Yield warnings if the whole zones that *change* has loaded publish names that belong to a
    private zone."""
    snapshot, made = change.snapshot, change.command
    visibility = find_visibility(snapshot, change.settings)
    new = {zone.apex for zone in find_named(made.operations)}
    for apex in sorted(new - visibility.private):
        if above := visibility.closest_private(apex):
            yield _public_child(apex, above)
    loaded = new | {each.source.origin for each in made.operations if isinstance(each, Import)}
    for apex in sorted(visibility.private) if loaded else ():
        if snapshot.zone(apex) is None and not loaded.isdisjoint(ancestors(apex)):
            yield from _find_public_records(snapshot, visibility.private, apex)


def _find_public_children(
    snapshot: LmdbSnapshot, private: frozenset[WireName], apex: WireName
) -> Iterator[Message]:
    for child, _ in filter(None, snapshot.search_zones(b"", apex)):
        if not is_subdomain(child, apex):
            return
        if child not in private:
            yield _public_child(child, apex)


def _public_child(child: WireName, apex: WireName) -> Message:
    return Message.warning(
        "public_child",
        "the zone {child:name} is public, although {zone:name} is private. To make it private too, "
        "add it to the zones of the view.",
        child=name_text(child),
        zone=name_text(apex),
    )


def _find_public_records(
    snapshot: LmdbSnapshot, private: frozenset[WireName], apex: WireName
) -> Iterator[Message]:
    """Yield a warning if a public zone has records at or below the private zone at *apex*."""
    above = ZoneVisibility().hiding(private).zones_for(snapshot, PUBLIC).enclosing_zone(apex)
    if above is None:
        return
    zone_id = above[1].zone_id
    first = apex if snapshot.node(zone_id, apex) else snapshot.successor(zone_id, apex)
    if first is not None and is_subdomain(first, apex):
        yield Message.warning(
            "public_records",
            "the public zone {zone:name} has records at or below the private zone {private:name}, "
            "such as those of {owner:found} Everybody still gets them. If they are private, move "
            "them from {zone:name} into a zone {private:name}",
            zone=name_text(above[0]),
            private=name_text(apex),
            owner=name_text(first),
        )
