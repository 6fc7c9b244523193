"""Puts a new view within the view that had its clients, and derives the records that views inherit.

`config.nested_views` derives the inherited settings.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from msgspec import structs

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.overlays import DeriveViews
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.devices_section import DEVICES, Devices, parse_address
from dns_node.config.network_ranges import first_owners
from dns_node.config.shared_settings import effective_value, read_shared
from dns_node.config.stored_json import compose_value
from dns_node.config.stored_views import view_nesting
from dns_node.config.views_section import CLIENT_KEYS
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.dns.answer.views import Views
from dns_node.service.changes.validation import (
    AcceptedChange,
    Occasion,
    PendingChange,
    only_for,
    rewrite,
    warning,
)
from dns_node.service.known_views import find_renamed
from dns_node.service.requests.request import Edits
from dns_node.service.requests.view_zones import search_view_zones


@rewrite
@only_for(PutSetting)
def place_new_views(change: PendingChange) -> Edits:
    """Return the edits, in which each view that inherits says so in its key `within`. Raises
    InputError if the clients of a new view come from unrelated views, or a view is missing."""
    operations, stored = list(change.edits.operations), change.snapshot.setting(VIEWS)
    for index, put in enumerate(operations):
        if isinstance(put, PutSetting) and put.name == VIEWS and put.value:
            views = json.loads(put.value)
            # An invalid value is refused later, with the reason.
            if len(read_shared(VIEWS, put.value)) == len(views) and _place(change, put, views):
                operations[index] = structs.replace(put, value=compose_value(views))
    if tuple(operations) == change.edits.operations:
        return change.edits
    conditions = (*change.edits.preconditions, SettingIs(VIEWS, stored))
    return replace(change.edits, operations=tuple(operations), preconditions=conditions)


def _place(change: PendingChange, put: PutSetting, views: list[dict[str, Any]]) -> bool:
    """Complete the *views* that *put* writes, and return whether any has changed."""
    renamed = find_renamed(change.snapshot, change.edits.operations)
    old = {
        renamed.get(each.name, each.name): each
        for each in read_shared(VIEWS, change.snapshot.setting(VIEWS))
    }
    restored = {each.after for each in put.edits or () if each.id}
    names, has_changed = {each["name"] for each in views}, False
    for view in views:
        before, outer = old.get(view["name"]), view.get("within")
        has_clients = any(map(view.get, CLIENT_KEYS))
        had_clients = before and any(getattr(before, key) for key in CLIENT_KEYS)
        if before and before.within and outer in (None, before.within):
            # A program that writes the whole list may not know of this key.
            is_implied = outer is None and put.edits is None
            if is_implied or (outer and change.options.is_forced):
                chain = view_nesting(change.snapshot.setting(VIEWS)).get(before.name, ())
                outer = next((n for n in reversed(chain) if renamed.get(n, n) in names), None)
        elif outer is None and old and has_clients and not had_clients:
            outer = None if view["name"] in restored else _find_outer(change, view["name"], renamed)
        if outer is False and has_clients:
            outer = None  # The choice has to be remembered only until the first client arrives.
        if outer and (outer := renamed.get(outer, outer)) not in names:
            text = "the view {view} lies within {outer}, and there would be no such view."
            what = Message.quoting(text, "a view is missing.", view=view["name"], outer=outer)
            raise InputError([Problem(VIEWS, what, "Change its key within, or force the change.")])
        if outer != view.get("within"):
            has_changed = True
            view.pop("within", None)
            view |= {"within": outer} if outer else {}
    return has_changed


def _find_outer(change: PendingChange, view_name: str, renamed: Mapping[str, str]) -> str | None:
    """Return the innermost view that has contained all the clients of *view_name*, if any."""
    snapshot, changed = change.snapshot, changed_settings(change.edits.operations)
    stored, devices = snapshot.setting(VIEWS), snapshot.setting(DEVICES)
    old, new = (
        Views(
            read_shared(VIEWS, views),
            devices=Devices(effective_value(change.settings, DEVICES, known)),
        )
        for views, known in ((stored, devices), (changed[VIEWS], changed.get(DEVICES, devices)))
    )
    sources = sorted({source for source, target in pair_views(old, new) if target == view_name})
    chains = [(*view_nesting(stored).get(each, ()), each) for each in sources]
    kept = {each.name for each in new.sections} - {view_name}
    chains = [tuple(n for n in chain if renamed.get(n, n) in kept) for chain in chains]
    common = [names[0] for names in zip(*chains, strict=False) if len(set(names)) == 1]
    if any(chains) and not common and not change.options.is_forced:
        what = Message.quoting(
            "only some clients of the view {view} come from the view {source}.",
            "only some clients of the new view come from another view.",
            view=view_name,
            source=max(chains)[-1],
        )
        hint = Hint(
            "Add within=VIEW to inherit from a view, or within=none.",
            page="Choose the view to inherit from, or none.",
        )
        raise InputError([Problem(VIEWS, what, hint)])
    return common[-1] if common else None


def pair_views(old: Views, new: Views) -> Iterator[tuple[str, str]]:
    """Yield the old and the new view of each address range, and of each device in a new view whose
    old view is known."""
    for views in (old, new):
        for size, (starts, _) in first_owners([each.networks for each in views.sections]).items():
            for start in starts:
                address = start.to_bytes(size)
                yield old.find(address)[0], new.find(address)[0]
    for identifier, target in new.by_identifier.items():
        if parse_address(identifier):
            yield old.name_of(identifier), target
        elif identifier in old.by_identifier:
            yield old.by_identifier[identifier], target


@rewrite
@only_for(PutSetting)
def derive_inherited_records(change: PendingChange) -> Edits:
    """Return the edits, with the operations that give the views the records that they inherit."""
    snapshot, edits = change.snapshot, change.edits
    stored = snapshot.setting(VIEWS)
    new = view_nesting(changed_settings(edits.operations).get(VIEWS, stored))
    outer = {each for _, chain in view_nesting(stored).items() ^ new.items() for each in chain}
    zones = filter(None, search_view_zones(snapshot)) if outer else ()
    more = [DeriveViews(apex) for apex, header in zones if any(map(header.overlay, outer))]
    if not more:
        return edits
    conditions = (*edits.preconditions, SettingIs(VIEWS, stored))
    return replace(
        edits, operations=(*edits.operations, Derived(), *more), preconditions=conditions
    )


@warning(Occasion.DRY_RUN)
@warning(Occasion.SETTINGS_CHANGED)
def note_inheritance(change: AcceptedChange) -> Iterator[Message]:
    """Yield a note for each view that begins to inherit."""
    for diff in change.history.settings if change.history else ():
        if diff.key == VIEWS and change.history:
            renamed = change.history.renames_in(VIEWS)
            known = {renamed.get(name, name) for name in view_nesting(diff.before)}
            for name, outer in view_nesting(diff.after).items():
                if name not in known:
                    yield Message.note(
                        "view_inherits_all",
                        "the view {view:word} inherits the records, private zones, upstreams and "
                        "rules of {outer}",
                        Hint(f"; to end that, write VIEW set {name} within none"),
                        view=name,
                        outer=outer[-1],
                    ).replace(fallback="the view inherits from the view that had its clients")
