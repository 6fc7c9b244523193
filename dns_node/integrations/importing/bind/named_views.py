"""Converts BIND's views and ``allow-query`` into one base zone per name, with variants for
views."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, Final

from dns_node.diagnostics.printable import counted
from dns_node.integrations.importing.bind.match_lists import MatchLists
from dns_node.integrations.importing.bind.named_access import Access
from dns_node.integrations.importing.bind.named_clients import FROM_EVERYWHERE
from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.clients import (
    EVERYBODY,
    LOOPBACK,
    NOBODY,
    Addresses,
    Clients,
)
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    Grant,
    OtherConfiguration,
    OtherView,
    ProblemReporter,
    Version,
)
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.model.grant_networks import covered_addresses, restricted
from dns_node.integrations.importing.model.versions import join_versions
from dns_node.integrations.importing.model.view_keys import place_keys
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import ROOT, ancestors, name_text
from dns_node.wire.rrset import WireName

_RECURSION_OPTIONS: Final = (
    "recursion", "allow-recursion", "allow-recursion-on", "allow-query-cache",
    "allow-query-cache-on",
)  # fmt: skip


@dataclass(frozen=True)
class NamedView:
    """A BIND view, read as if it were the whole configuration. *name* is '' for the catch-all view.

    *statements* holds the ``zone`` statement of each zone. *is_public* marks a view that
    only exists to give certain keys and locations the contents of the catch-all view.
    """

    name: str
    where: str
    clients: Clients
    access: Access
    statements: Mapping[WireName, Statement]
    found: OtherConfiguration
    is_public: bool = False
    refused: Addresses = NOBODY
    """For the catch-all view, the addresses among its *clients* that get no view in BIND."""
    doubts: tuple[NamedView, ...] = ()
    """For the catch-all view, the earlier views to which some of its clients may belong."""

    @cached_property
    def apexes(self) -> frozenset[WireName]:
        """The zones whose records this view has."""
        return frozenset(zone.apex for zone in self.found.zones)

    def zone_access(self, zone: ConfiguredZone) -> Access:
        """Return the access control of *zone* in this view."""
        stated = self.statements.get(zone.apex)
        own = {one.name: one for one in stated.items} if stated else {}
        return replace(self.access, options={**self.access.options, **own})

    def resolves(self, apex: WireName) -> bool:
        """Return whether recursion in this view looks for the zone at *apex* on the Internet: the
        view has no zone of its own at or above *apex*, and no route."""
        for name in ancestors(apex):
            if stated := self.statements.get(name):
                kind = next((one.value.lower() for one in stated.items if one.name == "type"), "")
                if name != ROOT or kind not in ("hint", "forward", "mirror", "redirect"):
                    return False
        return True


def join_views(
    base: NamedView, views: Sequence[NamedView], lists: MatchLists
) -> OtherConfiguration:
    """Merge *views* and the catch-all view *base* into one configuration. Problems are reported
    through `lists.leave`."""
    everything = (base, *views)
    keys = {canonical_key_name(key.name): key for view in everything for key in view.found.keys}
    versions = _read_versions(everything, list(keys))
    for view in views:
        _hide_missing(view, versions, lists.leave)
    _limit_rights_by_place(views, versions, list(keys))
    if views:
        views, versions = _with_keys(views, versions, lists.leave)
    zones = tuple(join_versions(each, lists.leave) for each in versions.values())
    settings = {key: _copy(value) for key, value in base.found.settings.items()}
    if access := dict(_access_settings(base, views)):
        settings["access"] = settings.get("access", {}) | access
    others = _resolving(base, views, settings, lists) if views else ()
    dropped = base.access.blackholed()
    return OtherConfiguration(
        zones, tuple(keys.values()), settings, views=tuple(others), dropped=dropped
    )


def _with_keys(
    views: Sequence[NamedView],
    versions: dict[WireName, list[Version]],
    leave: ProblemReporter,
) -> tuple[list[NamedView], dict[WireName, list[Version]]]:
    """Assign each TSIG key to at most one view. Return *views* with their keys, and *versions* with
    the grants that remain valid. Views left without clients are dropped."""
    by_name = {view.name: view.clients for view in views}
    public = next((view.name for view in views if view.is_public), "")
    homes, versions = place_keys(versions, by_name, public, leave)
    found = []
    for view in views:
        keys = tuple(key for key, home in homes.items() if home == view.name)
        if clients := replace(view.clients, keys=keys):
            found.append(replace(view, clients=clients))
    names = {"", *(view.name for view in found)}
    return found, {apex: [v for v in each if v.view in names] for apex, each in versions.items()}


def _copy(value: Any) -> Any:
    return dict(value) if isinstance(value, dict) else value


def _read_versions(
    views: Sequence[NamedView], keys: Sequence[str]
) -> dict[WireName, list[Version]]:
    """Return the variants that each zone has in *views*, with their clients and rights."""
    found: dict[WireName, list[Version]] = {}
    for view in views:
        wanted = view.clients.addresses - view.access.unwanted()
        for zone in view.found.zones:
            access = view.zone_access(zone)
            among = _find_among(view, zone, access)
            granted = replace(zone, grants=tuple(access.grants(zone, keys)))
            versions = found.setdefault(zone.apex, [])
            versions.append(Version(view.name, granted, among))
            is_refusing = among is not None and not wanted <= among
            if is_refusing and not versions[0].view and versions[0].among is None:
                # The clients that this view refuses would get the zone if it were public.
                versions[0] = replace(versions[0], among=EVERYBODY)
    return found


def _find_among(view: NamedView, zone: ConfiguredZone, access: Access) -> Addresses | None:
    """Return the addresses from which clients of *view* may query *zone*, or None if all may."""
    clients, lists, allowed = view.clients, access.lists, access.querying()
    unwanted = access.unwanted()
    if not view.name:
        allowed -= view.refused
        for doubt in view.doubts:
            if unanswered := doubt.clients.addresses - unwanted - _answered_in(doubt, zone):
                allowed -= unanswered
                what = f"it is hidden from all who may belong to the view at {doubt.where}."
                lists.leave(zone.where, what, zone.apex)
    needed = _possible_addresses(clients) - unwanted
    if view.name:
        needed |= clients.addresses  # Blackholed clients must not get the view's own records.
    signed = (access.querying(key) | unwanted for key in clients.keys)
    if needed <= allowed and all(each == EVERYBODY for each in signed):
        return None
    stated = access.options.get("allow-query")
    if clients.keys or clients.has_places or (stated and lists.keys(stated.items)):
        what = "queries are restricted, so only the allowed addresses may ask, not keys or places."
        lists.leave(stated.where if stated else zone.where, what, zone.apex)
    return allowed


def _answered_in(view: NamedView, zone: ConfiguredZone) -> Addresses:
    """Return the addresses from which clients of *view* get answers for the public *zone*."""
    if zone.apex in view.apexes:
        return view.zone_access(zone).querying()
    return view.access.resolving(view.where) if view.resolves(zone.apex) else NOBODY


def _access_settings(
    base: NamedView, views: Sequence[NamedView]
) -> Iterator[tuple[str, list[str]]]:
    """Yield the keys and values of the setting `access`."""
    access = base.access

    def spell(addresses: Addresses, option: str) -> list[str]:
        written = access.options[option].items if option in access.options else ()
        return ["any"] if addresses == EVERYBODY else access.lists.spell(addresses, written)

    querying = access.querying()
    if "allow-query" in access.options or "blackhole" in access.options:
        for view in (base, *views):
            for each in (view.access, *map(view.zone_access, view.found.zones)):
                querying |= each.querying() & _possible_addresses(view.clients)
                for key in view.clients.keys:
                    querying |= each.querying(key)
        yield "query", spell(querying, "allow-query")
    if not access.options.keys().isdisjoint(_RECURSION_OPTIONS) or not LOOPBACK & querying:
        yield "recursion", spell(_resolved_without_view(base), "allow-recursion")
    elif (implied := _resolved_without_view(base)).is_public:
        what = "allow-query also opens BIND's resolver to the public. That is not imported"
        where = access.options["allow-query"].where if "allow-query" in access.options else ""
        access.lists.leave(where, f"{what}: add your networks to access.recursion.")
    elif not implied <= LOOPBACK:
        yield "recursion", spell(implied, "allow-query")


def _possible_addresses(clients: Clients) -> Addresses:
    """Return the addresses from which unsigned requests of *clients* can come."""
    return EVERYBODY if clients.has_places else clients.addresses


def _hide_missing(
    view: NamedView, versions: Mapping[WireName, list[Version]], leave: ProblemReporter
) -> None:
    """Make the public zones in *versions* private if *view* lacks them and BIND refuses some of its
    clients. Clients that can resolve a zone, or omit their key, already have its public records."""
    reach = _possible_addresses(view.clients) - view.access.unwanted()
    missing = [
        each
        for each in versions.values()
        if each[0].is_for_everybody and all(version.view != view.name for version in each)
    ]
    if not reach or not missing:
        return
    is_resolving = reach <= view.access.resolving(view.where)
    hidden = [each for each in missing if not (is_resolving and view.resolves(each[0].zone.apex))]
    for each in hidden:
        each[0] = replace(each[0], among=EVERYBODY)
    if hidden:
        some = f"{counted(len(hidden), 'public zone')}, such as {name_text(hidden[0][0].zone.apex)}"
        what = (
            "They become private zones of the other views, so backends and views that you add "
            "don't get them. To keep them public, add them to this view with in-view."
        )
        leave(view.where, f'view "{view.name}" lacks {some} {what}')


def _limit_rights_by_place(
    views: Sequence[NamedView], versions: Mapping[WireName, list[Version]], keys: Sequence[str]
) -> None:
    """Remove the rights in *versions* that a client would gain if it is in a country or continent
    of one of *views*. Rules know no places, so such a client would use them in its own view."""
    selecting = {key for view in views for key in view.clients.keys}
    earlier = NOBODY
    for view in views:
        earlier |= view.clients.addresses
        for each in versions.values() if view.clients.has_places else ():
            own = next((version.zone for version in each if version.view == view.name), None)
            if own is None and (each[0].view or each[0].among is not None):
                continue  # The zone does not exist for this view.
            stated: list[Grant] = []
            if own is not None:
                stated += replace(view.zone_access(own), reach=FROM_EVERYWHERE).grants(own, keys)
            for number, version in enumerate(each):
                kept: list[Grant] = []
                for grant in version.zone.grants:
                    is_safe = grant.is_denial or grant.verb == "notify" or grant.key in selecting
                    valid = EVERYBODY if is_safe else earlier | covered_addresses(grant, stated)
                    kept += restricted(grant, valid)
                if tuple(kept) != version.zone.grants:
                    each[number] = replace(version, zone=replace(version.zone, grants=tuple(kept)))
                    what = (
                        f"rights that the view {view.name} does not give are left out, since their "
                        "clients may be in its countries. Give them in that view too."
                    )
                    view.access.lists.leave(version.zone.where, what, version.zone.apex)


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
        allowed, reach = view.access.resolving(view.where), _possible_addresses(clients)
        signed = [view.access.resolving(view.where, key) for key in clients.keys]
        values: dict[str, Any] = {}
        if not allowed or (reach <= allowed and all(each == EVERYBODY for each in signed)):
            values["recursion"] = bool(allowed)
        else:
            resolving = _resolved_without_view(base) if resolving is None else resolving
            resolving = (resolving - clients.addresses) | (allowed & clients.addresses)
        if allowed:
            values |= _own_resolving(view, own, general, lists.leave)
            values |= _block_lists(view, base, lists.leave)
        yield OtherView(view.name, view.where, clients, values)
    if resolving is not None:
        settings.setdefault("access", {})["recursion"] = resolving.networks()


def _resolved_without_view(base: NamedView) -> Addresses:
    """Return the addresses that may use recursion in the catch-all view *base*."""
    access = base.access
    for option in _RECURSION_OPTIONS:
        if (stated := access.options.get(option)) and access.lists.keys(stated.items):
            access.lists.leave(stated.where, f"{option}: only its addresses count, not its keys.")
    where = access.options["recursion"].where if "recursion" in access.options else base.where
    return access.reaching() and access.reaching() & access.resolving(where)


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
    stated = view.access.options.get("response-policy")
    if stated is None:
        return {"block_lists": []} if "response-policy" in base.access.options else {}
    names = []
    for zone in stated.items:
        options = [word.lower() for word in zone.words[2:]]
        action = options[options.index("policy") + 1 :][:1] if "policy" in options else []
        if action not in ([], ["given"], ["nxdomain"]):
            what = f"policy {action[0]} has no counterpart in a view, so the zone blocks nothing."
            leave(zone.where, f"response-policy {zone.value}: {what}", gap=Gap.BLOCKS_LESS)
        else:
            names.append(zone.value.lower())
    return {"block_lists": names}
