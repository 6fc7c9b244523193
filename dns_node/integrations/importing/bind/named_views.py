"""Converts BIND's views and ``allow-query`` into one base zone per name, with variants for
views."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from dns_node.diagnostics.printable import counted
from dns_node.integrations.importing.bind.named_clients import MatchLists
from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.clients import EVERYBODY, NOBODY, Addresses, Clients
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherConfiguration,
    OtherView,
    ProblemReporter,
    Version,
)
from dns_node.integrations.importing.model.versions import join_versions, within
from dns_node.integrations.importing.model.view_keys import place_keys
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

_NO: Final = ("no", "false", "0")
_RESOLVING: Final = ("allow-recursion", "allow-query-cache", "allow-query")
"""The options that control access to recursion in BIND, in order of precedence."""


@dataclass(frozen=True, slots=True)
class NamedView:
    """A BIND view, read as if it were the whole configuration. *name* is '' for the catch-all view.

    *asking* holds the ``allow-query`` of each zone that has its own. *is_public* marks a view that
    only exists to give certain keys and locations the contents of the catch-all view.
    """

    name: str
    where: str
    clients: Clients
    options: Mapping[str, Statement]
    asking: Mapping[WireName, Statement]
    found: OtherConfiguration
    is_public: bool = False


def join_views(
    base: NamedView, views: Sequence[NamedView], lists: MatchLists
) -> OtherConfiguration:
    """Merge *views* and the catch-all view *base* into one configuration. Problems are reported
    through `lists.leave`."""
    everything = (base, *views)
    general = _find_general(everything, lists)
    versions: dict[WireName, list[Version]] = {}
    for view in everything:
        for zone in view.found.zones:
            among = _find_among(view, zone, general, lists)
            version = Version(view.name, within(zone, view.clients) if view.name else zone, among)
            versions.setdefault(zone.apex, []).append(version)
    if views:
        views, versions = _with_keys(views, versions, lists.leave)
    zones = tuple(join_versions(each, lists.leave) for each in versions.values())
    settings = {key: _copy(value) for key, value in base.found.settings.items()}
    if general is None and "query" in settings.get("access", ()):
        settings["access"]["query"] = ["any"]
    for view in views:
        _note_missing(view, zones, lists.leave)
    others = _resolving(base, views, settings, lists) if views else ()
    keys = {canonical_key_name(key.name): key for view in everything for key in view.found.keys}
    return OtherConfiguration(zones, tuple(keys.values()), settings, views=tuple(others))


def _with_keys(
    views: Sequence[NamedView], versions: dict[WireName, list[Version]], leave: ProblemReporter
) -> tuple[list[NamedView], dict[WireName, list[Version]]]:
    """Assign each TSIG key to at most one view. Return *views* with their keys, and *versions* with
    the grants that remain valid. Views left without clients are dropped."""
    listed = {key: view.name for view in views for key in view.clients.keys}
    public = next((view.name for view in views if view.is_public), "")
    homes, versions = place_keys(versions, listed, public, leave)
    found = []
    for view in views:
        keys = tuple(key for key, home in homes.items() if home == view.name)
        if clients := replace(view.clients, keys=keys):
            found.append(replace(view, clients=clients))
    names = {"", *(view.name for view in found)}
    return found, {apex: [v for v in each if v.view in names] for apex, each in versions.items()}


def _copy(value: Any) -> Any:
    return dict(value) if isinstance(value, dict) else value


def _lists_of(view: NamedView) -> Iterator[Statement | None]:
    yield view.options.get("allow-query")
    yield from view.asking.values()


def _find_general(views: Sequence[NamedView], lists: MatchLists) -> Addresses | None:
    """Return the addresses that BIND's global ``allow-query`` admits, if our setting `access.query`
    can replace it. Return None if it can't, because the list has exceptions or some zone allows
    additional clients."""
    stated = views[0].options.get("allow-query")
    if stated is None or "query" not in views[0].found.settings.get("access", ()):
        return None
    general = lists.allowed(stated.items)
    for view in views:
        reach = EVERYBODY if view.clients.has_places else view.clients.addresses
        for one in _lists_of(view):
            if not (lists.allowed(one.items) if one else EVERYBODY) & reach <= general:
                return None
    return general


def _find_among(
    view: NamedView, zone: ConfiguredZone, general: Addresses | None, lists: MatchLists
) -> Addresses | None:
    """Return the addresses from which clients of *view* may query *zone*, or None if the zone needs
    no restriction of its own. *general* are the addresses that `access.query` admits."""
    stated = view.asking.get(zone.apex) or view.options.get("allow-query")
    if stated is None:
        return None
    allowed, clients = lists.allowed(stated.items), view.clients
    if allowed == (general or EVERYBODY):
        return None
    if allowed.is_public:
        what = "allow-query keeps a few clients out; here they get answers too."
        lists.leave(stated.where, what, zone.apex)
        return None
    by_key = clients.keys and all(
        lists.allowed(stated.items, ("key", key)) == EVERYBODY for key in clients.keys
    )
    if clients.addresses <= allowed and not clients.has_places and (clients.addresses or by_key):
        return None
    if any(not lists.allowed(stated.items, mark) <= allowed for mark in list(lists.marks)):
        what = "keys and places in allow-query have no counterpart; only its addresses may ask."
        lists.leave(stated.where, what, zone.apex)
    return allowed


def _note_missing(view: NamedView, zones: Sequence[ConfiguredZone], leave: ProblemReporter) -> None:
    own = {zone.apex for zone in view.found.zones}
    if missing := [zone for zone in zones if not zone.is_private and zone.apex not in own]:
        some = f"{counted(len(missing), 'public zone')}, such as {name_text(missing[0].apex)}"
        what = "Here its clients get answers from these zones too."
        leave(view.where, f'view "{view.name}" lacks {some} {what}')


# ---- resolving


def _resolving(
    base: NamedView, views: Sequence[NamedView], settings: dict[str, Any], lists: MatchLists
) -> Iterator[OtherView]:
    """Convert *views* to `OtherView` objects, each with the recursion settings in which it differs
    from the catch-all view *base*. If only some clients of a view may use recursion, their
    addresses are added to `access.recursion` in *settings*."""
    general = settings.get("recursion", {})
    resolving = None
    for view in views:
        own, clients = view.found.settings.get("recursion", {}), view.clients
        allowed = _resolved_for(view, lists)
        reach = EVERYBODY if clients.has_places or not clients.addresses else clients.addresses
        values: dict[str, Any] = {}
        if not allowed or reach <= allowed:
            values["recursion"] = bool(allowed)
        else:
            resolving = _resolved_for(base, lists) if resolving is None else resolving
            resolving = (resolving - clients.addresses) | (allowed & reach)
        if allowed:
            values |= _own_resolving(view, own, general, lists.leave)
            values |= _block_lists(view, base, lists.leave)
        yield OtherView(view.name, view.where, clients, values)
    if resolving is not None:
        settings.setdefault("access", {})["recursion"] = resolving.networks()


def _resolved_for(view: NamedView, lists: MatchLists) -> Addresses:
    if "recursion" in view.options and view.options["recursion"].value.lower() in _NO:
        return NOBODY
    stated = next((view.options[name] for name in _RESOLVING if name in view.options), None)
    return lists.resolved_by_default(view.where) if stated is None else lists.allowed(stated.items)


def _own_resolving(
    view: NamedView, own: Mapping[str, Any], general: Mapping[str, Any], leave: ProblemReporter
) -> dict[str, Any]:
    for key in ("fallback", "validation", "negative_trust_anchors"):
        if own.get(key) != general.get(key) and (key != "fallback" or "upstreams" in own):
            wanted = f"it needs {own.get(key, 'the default')}".lower()
            what = f"recursion.{key} is the same for all views here; {wanted}."
            leave(view.where, f'view "{view.name}": {what}')
    keys = ("upstreams", "routes")
    return {key: own.get(key, []) for key in keys if own.get(key) != general.get(key)}


def _block_lists(view: NamedView, base: NamedView, leave: ProblemReporter) -> dict[str, Any]:
    """Return the `block_lists` setting for the response policy zones of *view*, or {} if it needs
    none."""
    stated = view.options.get("response-policy")
    if stated is None:
        return {"block_lists": []} if "response-policy" in base.options else {}
    names = []
    for zone in stated.items:
        options = [word.lower() for word in zone.words[2:]]
        action = options[options.index("policy") + 1 :][:1] if "policy" in options else []
        if action not in ([], ["given"], ["nxdomain"]):
            what = f"policy {action[0]} has no counterpart in a view, so the zone blocks nothing."
            leave(zone.where, f"response-policy {zone.value}: {what}")
        else:
            names.append(zone.value.lower())
    return {"block_lists": names}
