"""Finds the local names that clients don't get, and warns of changes that cause this."""

from collections.abc import Iterator, Sequence
from typing import Final

from dns_node.cluster.operations.command import Command
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.list_changes import changed_parts
from dns_node.config.local_names import ABSENT, LOCAL_NAMES, PASS, LocalNameSection
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.answer.visibility import PUBLIC
from dns_node.resolver.own_zones import find_own_data
from dns_node.resolver.question import Question
from dns_node.resolver.responsibility import Source, find_responsible
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.changes.validation import (
    AcceptedChange,
    Occasion,
    PendingChange,
    command_guard,
    warning,
)
from dns_node.service.known_views import visibility_in
from dns_node.service.reports.answer import Refused
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, ancestors, name_text, parse_name, reverse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import A

WARNINGS_MAX: Final = 5
_UNUSED: Final = "not all local names are in effect"
_INPUTS: Final = frozenset((LOCAL_NAMES, VIEWS, "access.recursion", "recursion.routes"))


class Obstacles:
    """Explains why local names have no effect with the zones in *snapshot* and the *settings*."""

    def __init__(self, snapshot: StoreSnapshot, settings: Settings):
        self._snapshot, self._settings = snapshot, settings
        self._views = {view.name: view for view in settings.views}
        self._visibility = visibility_in(snapshot, settings.views)

    def explain(self, entry: LocalNameSection) -> str:
        """Return why some or all clients don't get *entry*, and what to do; '' if they get it."""
        view = self._views.get(entry.view or PUBLIC)
        if entry.view and view is None:
            return f"there is no view {entry.view}. Add the view, or remove its local names."
        if view and not (view.recursion or (view.recursion is None and self._has_clients)):
            return (
                f"the view {view.name} may not use the resolver. "
                f"Set views.{view.name}.recursion to true."
            )
        if not self._settings.is_resolving:
            return "no client may use the resolver. List your network in access.recursion."
        views = [entry.view] if entry.view else [PUBLIC, *self._views]
        if reason := self.explain_precedence(entry, views):
            return reason
        reverse = reverse_name(entry.value or "") if entry.has_reverse_name else None
        if reverse and (zone := self._hiding_zone(parse_name(reverse), views)):
            return f"the zone {zone} answers the reverse lookup. Add the PTR record to that zone."
        return ""

    def explain_precedence(self, entry: LocalNameSection, views: Sequence[str]) -> str:
        """Return which zone or route answers in place of *entry* in any of *views*, or ''."""
        if entry.type != PASS and (zone := self._hiding_zone(parse_name(entry.name), views)):
            return f"the zone {zone} takes precedence. Add the record to that zone."
        domain = entry.name.removeprefix("*.") or "."
        if entry.type == ABSENT and any(parse_name(domain) in self._routed(one) for one in views):
            return f"the route for {domain} takes precedence. Remove that route."
        return ""

    def _routed(self, view_name: str) -> set[WireName]:
        routes, view = self._settings.recursion.routes, self._views.get(view_name)
        if view and view.routes is not None:
            routes = view.routes
        return {parse_name(one.suffix) for one in routes} - {ROOT}

    def has_same_inputs(self, other: Obstacles) -> bool:
        """Return whether *other*, which has the same zones, explains every entry alike."""
        return self._inputs() == other._inputs()

    def _inputs(self) -> object:
        settings = self._settings
        views = [
            (one.name, one.recursion, one.routes, one.zones, one.networks) for one in settings.views
        ]
        return views, settings.is_resolving, self._has_clients, settings.recursion.routes

    @property
    def _has_clients(self) -> bool:
        return bool(self._settings.access.recursion)

    def _hiding_zone(self, name: WireName, views: Sequence[str]) -> str:
        """Return the name of an own zone that answers for *name* in any of *views*."""
        if self._snapshot.enclosing_zone(name) is None:
            return ""
        for view_name in views:
            zones = self._visibility.zones_for(self._snapshot, view_name)
            question, routed = Question(name, A), self._routed(view_name)
            responsible = find_responsible(question, find_own_data(zones, question), routed)
            if responsible.source is Source.OWN_ZONE:
                return name_text(responsible.boundary)
        return ""


@warning(Occasion.DRY_RUN)
@warning(Occasion.SETTINGS_CHANGED)
def warn_of_unused_names(change: AcceptedChange) -> Iterator[Message]:
    """Yield warnings about the local names that a change of settings leaves without effect."""
    diffs = change.history.settings if change.history else ()
    changed = _INPUTS.intersection(each.key for each in diffs)
    if not changed:
        return

    def settings_with(values: dict[str, str | None]) -> Settings:
        stored = {**dict(change.snapshot.settings()), **values}
        return in_force(change.settings, {key: text for key, text in stored.items() if text})

    before = settings_with({each.key: each.before for each in diffs})
    after = settings_with({each.key: each.after for each in diffs})
    old, new = Obstacles(change.snapshot, before), Obstacles(change.snapshot, after)
    replaced, entries = before.local_names, after.local_names
    if old.has_same_inputs(new):
        replaced, entries = map(tuple, changed_parts(replaced, entries))
    known = set(replaced)
    yield from _warnings({
        reason
        for each in entries
        if (reason := new.explain(each)) and not (each in known and reason == old.explain(each))
    })  # fmt: skip


@command_guard
def refuse_hiding_records(change: PendingChange, command: Command) -> Refused | None:
    """Refuse unforced records whose automatic zone would hide other local names."""
    apexes = {zone.apex for zone in command.candidates}
    if not apexes or change.options.is_forced or not change.is_direct or not change.may_read():
        return None
    stored = {key: text for key in _INPUTS if (text := change.snapshot.setting(key))}
    settings = in_force(change.settings, stored)
    added = {name for each in command.operations for name in each.find_added_names()}
    for entry in _possibly_within(apexes, settings.local_names):
        name = parse_name(entry.name)
        is_hidden = entry.value and name not in added and not apexes.isdisjoint(ancestors(name))
        if is_hidden and not Obstacles(change.snapshot, settings).explain(entry):
            what = f"this would create a zone that hides the local name {name_text(name)}"
            return Refused.because(Code.NEEDS_FORCE, f"{what} Add a local name, or use force.")
    return None


@warning(Occasion.ZONES_CHANGED)
def warn_of_hiding_zones(change: AcceptedChange) -> Iterator[Message]:
    """Yield warnings about the local names in the zones that a change creates."""
    apexes = {zone.apex for zone in change.command.candidates}
    apexes.update(zone.apex for zone in find_named(change.command.operations))
    if not apexes or not (change.settings.local_names or change.snapshot.setting(LOCAL_NAMES)):
        return
    settings = in_force(change.settings, dict(change.snapshot.settings()))
    entries = _possibly_within(apexes, settings.local_names)
    inside = (each for each in entries if not apexes.isdisjoint(_domains_of(each)))
    yield from _warnings(set(map(Obstacles(change.snapshot, settings).explain, inside)) - {""})


def _possibly_within(
    apexes: set[WireName], entries: Sequence[LocalNameSection]
) -> Sequence[LocalNameSection]:
    """Return the *entries* whose name or reverse name may lie in one of the zones at *apexes*.
    This is much quicker than parsing all names."""
    top_labels = {_top_label(name_text(apex)) for apex in apexes}
    if top_labels & {"", "arpa"}:
        return entries
    return [each for each in entries if _top_label(each.name) in top_labels]


def _top_label(name: str) -> str:
    return name.removesuffix(".").rpartition(".")[2].lower()


def _domains_of(entry: LocalNameSection) -> Iterator[WireName]:
    """Yield the name of *entry*, its reverse name, and all names above them."""
    yield from ancestors(parse_name(entry.name))
    if entry.has_reverse_name and (reverse := reverse_name(entry.value or "")):
        yield from ancestors(parse_name(reverse))


def _warnings(reasons: set[str]) -> Iterator[Message]:
    """Yield a warning for each reason."""
    for reason in sorted(reasons)[:WARNINGS_MAX]:
        yield Message.warning(
            "local_names_unused", _UNUSED + ", because {reason}", reason=reason
        ).replace(fallback=_UNUSED)
