"""Guards and warnings for views.

Records can be added only to a view that exists.  A change of the setting `views` can show private
zones to all clients or to none, move a TSIG key to another view, or leave records that no
client gets.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition, SettingIs
from dns_node.cluster.operations.overlays import Hide, InView, find_filled_views
from dns_node.cluster.operations.settings import changed_settings
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.devices_section import Devices
from dns_node.config.network_ranges import first_owners
from dns_node.config.private_zones import PRIVATE_PREFIX
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import in_force, is_in_file, read_shared
from dns_node.config.stored_views import (
    key_views,
    listed_zones,
    view_names,
)
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message, Severity
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.answer.views import Views
from dns_node.dns.answer.visibility import PUBLIC, ZoneVisibility, effective_visibility
from dns_node.features.views.nesting import pair_views
from dns_node.service.access.read_filter import edited_rrsets
from dns_node.service.access.rules import known_rules
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.changes.validation import (
    AcceptedChange,
    Occasion,
    PendingChange,
    RecordChange,
    Stage,
    guard,
    only_for,
    review,
    warning,
)
from dns_node.service.known_views import (
    find_renamed,
    find_visibility,
    has_own_records,
    unknown_view,
)
from dns_node.service.reports.answer import Refused
from dns_node.service.reports.consequences import Consequence, NewMistake
from dns_node.service.requests.mass_removal import HINT
from dns_node.service.requests.view_zones import search_view_zones
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ancestors, is_subdomain, name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS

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
    """Refuse an unforced change that makes private zones public or gives them to the clients of a
    removed view, that moves a TSIG key with update rights to another view, or that lists a zone
    whose names would stay public.

    For any other unforced change of `views`, return the precondition that the setting still has the
    value that was checked. Otherwise return None.
    """
    changed = changed_settings(change.edits.operations)
    is_concerned = any(name == VIEWS or name.startswith(PRIVATE_PREFIX) for name in changed)
    if not is_concerned or change.options.is_forced:
        return None
    stored = change.snapshot.setting(VIEWS)
    if problems := tuple(_find_exposure(change, changed.get(VIEWS, stored))):
        return Refused(Code.NEEDS_FORCE, problems)
    return SettingIs(VIEWS, stored)


def _find_exposure(change: PendingChange, after: str | None) -> Iterator[Problem]:
    snapshot, operations = change.snapshot, change.edits.operations
    if problem := _find_opened(snapshot, operations):
        yield problem
    renamed = find_renamed(snapshot, operations)
    if not change.edits.reason:
        yield from islice(_find_admitted(change, after, renamed), ZONES_NAMED)
    if change.is_direct and VIEWS in (changed := changed_settings(operations)):
        yield from islice(_find_left_public(change, changed), ZONES_NAMED)
    for moved in _find_moved_keys(snapshot, snapshot.setting(VIEWS), after, renamed):
        if moved.code == _UPDATE_KEY_MOVED:
            hint = "Keep it there, revoke its right to update first, or force the change."
            yield Problem(VIEWS, moved.replace(severity=Severity.ERROR, hint="."), hint)


def _find_left_public(
    change: PendingChange, changed: Mapping[str, str | None]
) -> Iterator[Problem]:
    """Yield a problem for each newly private zone whose names have records in a public zone. A
    delegation is exempt, because a signed parent needs it."""
    snapshot = change.snapshot
    visibility = effective_visibility(snapshot, change.settings, changed)
    for apex in sorted(_closed_zones(snapshot, changed) - _closed_zones(snapshot, {})):
        above = visibility.zones_for(snapshot, PUBLIC).enclosing_zone(apex)
        if above and NS not in (snapshot.node(above[1].zone_id, apex) or {}):
            for each in _find_public_records(snapshot, visibility, apex):
                if change.may_read(above[0]):
                    yield Problem(VIEWS, each.replace(severity=Severity.ERROR), HINT)


def _find_admitted(
    change: PendingChange, after: str | None, renamed: Mapping[str, str]
) -> Iterator[Problem]:
    """Yield a problem for each removed view whose clients would get more private zones."""
    snapshot, before = change.snapshot, change.snapshot.setting(VIEWS)
    gone = set(view_names(before)).difference(view_names(after), renamed)
    if not gone or not listed_zones(after):
        return
    devices = Devices(change.settings.devices)
    old, new = (Views(read_shared(VIEWS, each), devices=devices) for each in (before, after))
    for source, target in sorted(set(pair_views(old, new))):
        gained = new.private_zones_of(target) & old.hidden_from(source) if source in gone else ()
        if zones := sorted(name_text(apex) for apex in gained if snapshot.zone(apex)):
            what = Message.error(
                "private_zones_gained",
                "the clients of the view {source} would move to {view}, and get the private zones "
                "{zones:zone}",
                source=source,
                view=target,
                zones=tuple(zones),
            ).replace(fallback="the clients of the view would get private zones.")
            yield Problem(VIEWS, what, "If that is meant, force the change.")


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


def _closed_zones(snapshot: StoreSnapshot, changed: Mapping[str, str | None]) -> set[WireName]:
    """Return the private zones after the settings in *changed* have been written, except those of a
    view for all addresses."""
    visibility = effective_visibility(snapshot, None, changed)
    views = read_shared(VIEWS, changed.get(VIEWS, snapshot.setting(VIEWS)))
    for_all = (each.name for each in views if _is_for_everybody(each.networks))
    return set(visibility.private).difference(*map(visibility.private_zones_of, for_all))


def _is_for_everybody(networks: Sequence[str]) -> bool:
    """Return whether *networks* together contain all addresses of one family."""
    return any(owners == [0] for _, owners in first_owners([networks]).values())


def _find_opened(snapshot: StoreSnapshot, operations: Sequence[Operation]) -> Problem | None:
    opened = _closed_zones(snapshot, {}) - _closed_zones(snapshot, changed_settings(operations))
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
    return Problem(VIEWS, what, "If that is meant, force the change.")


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
    account, clients that lose private zones, zones that lose their last view, removed views that
    still have records, and names under new private zones that remain public."""
    snapshot, diffs = change.snapshot, change.history.settings if change.history else ()
    renamed = change.history.renames_in(VIEWS) if change.history else {}
    for diff in (each for each in diffs if each.key == VIEWS):
        yield from _find_moved_keys(snapshot, diff.before, diff.after, renamed)
        if listed_zones(diff.before) and not is_in_file(change.settings, VIEWS):
            yield from islice(
                _find_lost_zones(snapshot, change.settings, diff.before, diff.after), ZONES_NAMED
            )
        before, after = {e.key: e.before for e in diffs}, {e.key: e.after for e in diffs}
        old, new = (effective_visibility(snapshot, change.settings, e) for e in (before, after))
        yield from _find_unlisted(snapshot, new.unlisted() - old.unlisted())
        for apex in sorted(_closed_zones(snapshot, after) - _closed_zones(snapshot, before)):
            yield from _find_public_records(snapshot, new, apex)
            yield from islice(_find_public_children(snapshot, new.private, apex), ZONES_NAMED)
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
            if apexes := tuple(apex for apex, header in zones if has_own_records(header, name)):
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
    for source, target in sorted(set(pair_views(old, new))):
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


def _find_unlisted(snapshot: StoreSnapshot, apexes: Iterable[WireName]) -> Iterator[Message]:
    """Yield a warning if there are zones at *apexes*, which are private and in no view."""
    if zones := sorted(name_text(apex) for apex in apexes if snapshot.zone(apex)):
        yield Message.warning(
            "private_zones_unlisted",
            "no view lists the private zones {zones}, so no client gets them",
            Hint("; list them in a view, or make them public with ZONE publish"),
            zones=", ".join(zones[:ZONES_NAMED]) + " and more" * (len(zones) > ZONES_NAMED),
        ).replace(fallback="no view lists some private zones, so no client gets them")


@warning(Occasion.ZONES_CHANGED)
def warn_of_public_names(change: AcceptedChange) -> Iterator[Message]:
    """Yield messages about the whole zones that *change* has loaded: those that are private without
    being listed, and those that publish names of a private zone."""
    snapshot, made = change.snapshot, change.command
    visibility = find_visibility(snapshot, change.settings)
    new = {zone.apex for zone in find_named(made.operations)}
    yield from _find_unlisted(snapshot, new & visibility.unlisted())
    for apex in sorted((new & visibility.private) - visibility.reserved - visibility.unlisted()):
        yield Message.note(
            "private_child",
            "the zone {child:name} is private, like {zone:name}",
            Hint(f"; ZONE publish {name_text(apex)} makes it public"),
            child=name_text(apex),
            zone=name_text(visibility.closest_reserved(apex) or apex),
        )
    loaded = new | {each.source.origin for each in made.operations if isinstance(each, Import)}
    for apex in sorted(visibility.reserved) if loaded else ():
        if snapshot.zone(apex) is None and not loaded.isdisjoint(ancestors(apex)):
            yield from _find_public_records(snapshot, visibility, apex)


def _find_public_children(
    snapshot: LmdbSnapshot, private: frozenset[WireName], apex: WireName
) -> Iterator[Message]:
    for child, _ in filter(None, snapshot.search_zones(b"", apex)):
        if not is_subdomain(child, apex):
            return
        if child not in private:
            yield Message.warning(
                "public_child",
                "the zone {child:name} is public, although {zone:name} is private. To make it "
                "private too, add it to the zones of the view.",
                child=name_text(child),
                zone=name_text(apex),
            )


def _find_public_records(
    snapshot: LmdbSnapshot, visibility: ZoneVisibility, apex: WireName
) -> Iterator[Message]:
    """Yield a warning if a public zone has records at or below the private zone at *apex*."""
    above = visibility.zones_for(snapshot, PUBLIC).enclosing_zone(apex)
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


@review
def warn_of_unlisted_zones(change: RecordChange) -> Iterator[NewMistake]:
    """Warn that the edited records of a private zone that no view lists are not served."""
    visibility = find_visibility(change.snapshot, change.settings)
    for zone in change.history.zones if visibility.private else ():
        is_unlisted = zone.apex in visibility.private and not visibility.views_listing(zone.apex)
        if is_unlisted and zone.zone_id_before == zone.zone_id_after and edited_rrsets(zone):
            name = name_text(zone.apex)
            hint = Hint(f"List it in a view, or run ZONE publish {name}", page="List it in a view.")
            yield NewMistake(zone.apex, f"The zone {name} is private, and no view lists it.", hint)
