"""Converts the client groups of another resolver into views and rules of devices. No I/O.

A group with its own settings becomes a view. Its devices get these settings as their own rules
instead if there would be too many views, or if the view would have to copy the common schedule.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from ipaddress import ip_network
from typing import Final

from dns_node.config.block_lists import KEEP_OWN_RULES, LIFT_OWN_RULES
from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.view_checks import VIEWS_MAX
from dns_node.integrations.importing.model.clients import Addresses, Clients
from dns_node.integrations.importing.model.configuration import OtherView, view_name
from dns_node.integrations.importing.resolvers.group_lists import GroupLists
from dns_node.integrations.importing.resolvers.other_resolver import (
    ClientGroup,
    Keys,
    OtherResolver,
    Records,
    find_group,
)
from dns_node.wire.rrset import WireName

_OTHERS: Final = "others"
_VIEW_KEYS: Final = ("block_lists", "upstreams")
"""The imported keys that a view can have, but a device can't."""
_SPARE_VIEWS: Final = 2
"""The number of views that the import may need for private zones."""


@dataclass(frozen=True, slots=True)
class Destination:
    """The facts about the cluster that the plan depends on."""

    other_views: Sequence[Keys] = ()
    """The views that did not come from this source."""
    earlier_views: Mapping[str, Keys] = field(default_factory=dict)
    """The views that the last import made, by name."""
    edited_copies: Collection[str] = ()
    """The names of those views whose `block_lists` were edited afterwards."""
    ruled_devices: Collection[str] = ()
    """The names of the devices that got rules from the last import."""

    @property
    def room(self) -> int:
        """The number of views that the import may make for groups."""
        return VIEWS_MAX - _SPARE_VIEWS - len(self.other_views)

    def has_other_view(self, group: ClientGroup) -> bool:
        """Return whether one of the other views has clients of *group*."""
        addresses = Addresses.of(*group.networks, *group.device_addresses)
        names = {
            each.lower() for d in group.devices for each in (d.name, *d.addresses, *d.macs, *d.ids)
        }
        for view in self.other_views:
            networks = view.get("networks", ())
            if "any" in networks or addresses & Addresses.of(*networks):
                return True
            if any(each.lower() in names for each in view.get("devices", ())):
                return True
        return False


def fit_client_rules(found: OtherResolver, destination: Destination) -> None:
    """Return the rules for certain clients to the policy zone if their groups can't get views:
    there is no room, or the clients belong to other views."""
    groups = [g for g in found.groups if g.records or g.allowed_names or g.is_implied]
    # Devices with the same local names can share a view.
    needed = {str((g.networks, g.records)) for g in found.groups}
    if len(needed) < destination.room:
        groups = [each for each in groups if destination.has_other_view(each)]
    if not groups:
        return
    for group in groups:
        what = "without a view, a pause lifts its rewrites, and its exceptions lift only lists."
        found.leave(group.name, what, "Use LOCAL add and ALLOW add with the view that it is in.")
        group.records = {}
        group.allowed_names = []
        if group.is_implied:
            found.groups.remove(group)
    for filters in filter(None, (found.filters, *(each.filters for each in found.groups))):
        filters.rules.lines += filters.client_lines
        filters.client_lines = []


class ClientLayers:
    """Plans the groups of *found*. After `plan`, the results are in *views*, *settings* (by dotted
    name), and *records* (the local names of each view)."""

    def __init__(self, found: OtherResolver, lists: GroupLists, destination: Destination):
        self._found = found
        self._lists = lists
        self._destination = destination
        self._groups = [replace(each, settings=dict(each.settings)) for each in found.groups]
        self._names = ["rules", "common"]
        self._general: Keys = {}
        """The keys for the common services, if the cluster's settings can't express them."""
        self._shared: list[ClientGroup] = []
        """Devices with their own rules, grouped by what they need from a view."""
        self.views: list[OtherView] = []
        self.settings: Keys = {}
        self.records: dict[str, dict[WireName, Records]] = {}

    def plan(self) -> None:
        """Work out the results."""
        self._assign_services()
        self._assign_allowed_names()
        needed = [
            (group, addresses)
            for group, addresses in zip(self._groups, self._owned_addresses(), strict=True)
            if (addresses or group.devices) and self._needs_layer(group)
        ]
        is_crowded = len(needed) > self._destination.room
        for group, addresses in needed:
            name = self._take_name(group.name)
            if self._gets_device_rules(group, is_crowded):
                self._add_device_rules(name, group)
            else:
                self._add_view(name, group, addresses)
        for group in self._shared:
            self._add_view(self._take_name(group.name), group, Addresses())

    def _assign_services(self) -> None:
        """Block the common services for all clients but those with their own. Only views and
        devices have schedules, so a common schedule needs a last view for all other clients."""
        general = self._found.services
        always = general.get("blocked_services", [])
        for group in self._groups:
            if group.services is not None:
                group.settings |= group.services
                own = group.services.get("blocked_services", ())
                if exempt := [each for each in always if each not in own]:
                    group.settings["exempt_services"] = exempt
        if always:
            self.settings["recursion.policy.blocked_services"] = always
        else:
            self._general = general
        others = ClientGroup(_OTHERS, networks=["0.0.0.0/0", "::/0"])
        is_named = any(view_name(group.name) == _OTHERS for group in self._groups)
        if self._general or (general and self._had_view(others) and not is_named):
            self._groups.append(others)
        if self._general:
            for group in self._groups:
                group.settings.pop("exempt_services", None)
                if group.services is None:
                    group.settings |= general

    def _assign_allowed_names(self) -> None:
        """Allow the common exceptions. They leave the rules of views and devices alone, such as a
        later bedtime, unless they have to lift services there."""
        for group in self._groups:
            if group.allowed_names:
                group.settings["allowed_names"] = list(dict.fromkeys(group.allowed_names))
        names = list(dict.fromkeys(self._found.allowed_names))
        has_own_services = self._general or any(group.services for group in self._groups)
        if not has_own_services:
            names = [f"{name} {KEEP_OWN_RULES}" for name in names]
        elif names:
            what = "exceptions become allowed names, so they also lift any bedtime that you add."
            self._found.leave("Rules", what)
            names = [f"{name} {LIFT_OWN_RULES}" for name in names]
        if names:
            self.settings["recursion.policy.allowed_names"] = names

    def _owned_addresses(self) -> list[Addresses]:
        """Return the addresses of each group. An address belongs to its most specific network."""
        owned = [Addresses()] * len(self._groups)
        entries = [(each, n) for n, group in enumerate(self._groups) for each in group.networks]
        taken = Addresses()
        for network, n in sorted(entries, key=lambda entry: -ip_network(entry[0]).prefixlen):
            owned[n] |= Addresses.of(network) - taken
            taken |= Addresses.of(network)
        return owned

    def _needs_layer(self, group: ClientGroup) -> bool:
        if group.filters is not None or group.settings or self._had_view(group):
            return True
        if group.networks and (group.records or self._general):
            return True
        return self._differs_from_network(group)

    def _differs_from_network(self, group: ClientGroup) -> bool:
        """Return whether a device of *group* would get something else by its address alone."""
        if not group.devices:
            return False
        default = ClientGroup("", settings=self._general)
        around = [find_group(self._groups, each) or default for each in group.device_addresses]
        if any(each.records != group.records for each in around or [default]):
            return True
        if any(device.macs or device.ids for device in group.devices):
            around = [default, *(each for each in self._groups if each.networks)]
        return any(each.filters is not None or each.settings != group.settings for each in around)

    def _had_view(self, group: ClientGroup) -> bool:
        """Return whether the last import made a view for *group*. Scripts may name that view."""
        stem = view_name(view_name(group.name)[:30])
        devices = {each.name for each in group.devices}
        for name, view in self._destination.earlier_views.items():
            has_device = not devices.isdisjoint(view.get("devices", ()))
            if name.startswith(stem) and (has_device or (name == stem and group.networks)):
                return True
        return False

    def _gets_device_rules(self, group: ClientGroup, is_crowded: bool) -> bool:
        destination = self._destination
        if group.networks or self._had_view(group):
            return False
        if is_crowded or any(each.name in destination.ruled_devices for each in group.devices):
            return True
        needs_view = group.filters is not None or "upstreams" in group.settings
        return bool(self._general) and group.services is None and not needs_view

    def _take_name(self, text: str) -> str:
        self._names.append(view_name(view_name(text)[:30], self._names))
        return self._names[-1]

    def _add_view(self, name: str, group: ClientGroup, addresses: Addresses) -> None:
        keys: Keys = {"devices": [each.name for each in group.devices]} if group.devices else {}
        if group.filters is not None and name in self._destination.edited_copies:
            what = f"the view {name} keeps its copy of the lists, since that was edited here."
            self._found.leave("Lists", what, "Add --replace to have it follow the common lists.")
            keys |= self._lists.copied_keys(name, group.filters)
        elif group.filters is not None:
            keys |= self._lists.layered_keys(name, group.filters)
        self.views.append(OtherView(name, "", Clients(addresses), keys | group.settings))
        self.records[name] = group.records

    def _add_device_rules(self, name: str, group: ClientGroup) -> None:
        devices = [each.name for each in group.devices]
        keys = dict(group.settings)
        if group.filters is not None:
            keys |= self._lists.layered_keys(name, group.filters, devices)
        inherited = self._general if group.services is None else {}
        of_view = {key: keys.pop(key) for key in (*_VIEW_KEYS, *inherited) if key in keys}
        if keys:
            rules = self.settings.setdefault(DEVICE_RULES, [])
            rules += ({"device": device, **keys} for device in devices)
        rest = ClientGroup("devices", None, [], list(group.devices), of_view, records=group.records)
        if not self._differs_from_network(rest):
            return
        for shared in self._shared:
            if (shared.settings, shared.records) == (rest.settings, rest.records):
                shared.devices += rest.devices
                return
        self._shared.append(rest)
