"""Finds the view and the own rules of a device, and puts a device into a view."""

import re
import unicodedata
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import cached_property
from operator import attrgetter
from typing import Final

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.device_rules import DeviceRules
from dns_node.config.devices_section import Devices, Sender, parse_address, parse_mac
from dns_node.config.schema import Settings
from dns_node.config.views_section import CLIENT_KEYS, ViewSection
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.dns.answer.views import Views
from dns_node.features.devices.seen_addresses import current_macs
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.system.lan import Neighbour

CLIENTS_NOTED: Final = 5


@dataclass(frozen=True, slots=True)
class PlacedDevice:
    """A device and its *view*, which either lists it (*is_listed*) or has its network. Unless
    *is_certain*, other rules may apply to it, depending on its address.

    *rules* is the item of `device_rules` that edits change, and *applied* the item that its queries
    get. They differ if the same client is also known as another device.
    """

    name: str
    identifiers: frozenset[str]
    view: ViewSection | None
    is_listed: bool
    is_certain: bool
    rules: DeviceRules | None
    applied: DeviceRules | None


class DeviceLocator:
    """Finds devices in *settings*. *neighbours* replaces the kernel's neighbour table."""

    def __init__(
        self, settings: Settings, neighbours: Callable[[], Iterable[Neighbour]] | None = None
    ):
        self._devices = Devices(settings.devices)
        self._views = Views(
            settings.views, devices=self._devices, device_rules=settings.device_rules
        )
        self._neighbours = neighbours
        self._has_routers = bool(settings.access.routers)

    @cached_property
    def macs(self) -> dict[str, str]:
        """The neighbour table. Like the workers, this reads it only if a MAC address is listed."""
        references = {each.device for each in self._views.device_rules}
        references -= {each.name for each in self._devices.sections}
        has_macs = any(map(attrgetter("macs"), self._devices.sections))
        if has_macs or any(map(parse_mac, references.union(self._views.by_identifier))):
            return current_macs(self._neighbours)
        return {}

    def locate(self, text: str) -> PlacedDevice:
        """Return the device with the name, address or id *text*. Raises ActionError."""
        name = self.name_of(text)
        if name == text and not self._devices.named(name) and self._views.has_id(text.lower()):
            name = text.lower()
        elif not (self._devices.named(name) or parse_address(name) or parse_mac(name)):
            near = did_you_mean(text, [each.name for each in self._devices.sections])
            advice = Hint(
                "Give its address, or name it first with DEVICE add NAME ADDRESS.",
                page="Give its address, or name it first.",
            )
            hint = Message.private(near or advice, advice.page)
            raise ActionError.of(Code.NOT_FOUND, f"There is no device {text[:64]}.", hint)
        device = self.place(name, parse_address(text))
        if parse_address(name) and name in self.macs and not (device.rules or device.is_listed):
            by_mac = self.place(self.name_of(self.macs[name]), name)
            if not parse_mac(by_mac.name) or by_mac.rules or by_mac.is_listed:
                return by_mac
        return device

    def name_of(self, text: str) -> str:
        """Return the name of the device that *text* refers to, or else *text* in canonical form."""
        known = self._devices.named(text)
        return known.name if known else parse_address(text) or parse_mac(text) or text

    def place(self, name: str, address: str = "") -> PlacedDevice:
        """Like `locate`, for a reference that is stored in the settings, at one *address* or at any
        of its addresses. Never raises."""
        views, identifiers = self._views, self._devices.identifiers_of(name)
        macs = self.macs or (current_macs(self._neighbours) if parse_mac(name) else {})
        senders = views.senders_of(address or self.name_of(name), macs)
        first, *others = map(views.rules_of, senders)
        view = views.section(first.view_name)
        is_listed = first.view_name in map(views.by_identifier.get, identifiers)
        if is_listed:  # An id counts only at addresses that have the view's private zones anyway.
            is_known = not (senders[0].device_id and view and view.zones)
        else:
            has_networks = any(each.networks for each in views.sections)
            is_known = not views.is_by_place and bool(senders[0].address or not has_networks)
        is_certain = is_known and all(each == first for each in others)
        rules = views.rules_of(Sender.parse(identifiers[0])).own if identifiers else None
        if rules is None and self._devices.named(name):
            # A first rule of its own would hide those of its address, so edits continue these.
            inherited = (each.own for each in (first, *others) if each.own)
            rules = next(
                (one for one in inherited if parse_address(self.name_of(one.device))), None
            )
        return PlacedDevice(
            name, frozenset(identifiers), view, is_listed, is_certain, rules, first.own
        )

    def hidden_rules(self) -> dict[str, tuple[DeviceRules, str]]:
        """Return the rules of each address that are hidden by those of the MAC address seen there,
        with the name of that device."""
        hidden = {}
        for address, mac in self.macs.items():
            rules = self._views.rules_of(Sender(address)).own
            if rules and rules is not self._views.rules_of(Sender(address, mac)).own:
                hidden[address] = rules, self.name_of(mac)
        return hidden

    def possible_names(self, device: PlacedDevice) -> list[str]:
        """Return devices whose rules may hide those of *device*, if that is a bare address. These
        have an id or a MAC address that the node can't relate to any address."""
        if not parse_address(device.name) or not (device.rules or device.is_listed):
            return []
        may_be_routed = self._has_routers and device.name not in self.macs
        seen = set(self.macs.values())
        unplaced = (
            self.place(each.name)
            for each in self._devices.sections
            if not each.addresses and seen.isdisjoint(each.macs) and (each.ids or may_be_routed)
        )
        return [each.name for each in unplaced if each.rules or each.is_listed][:CLIENTS_NOTED]


def view_name_for(label: str) -> str:
    """Return *label*, such as "Zoë's iPad", in the form of a view's name; '' if nothing is left."""
    letters = unicodedata.normalize("NFKD", label.casefold()).encode("ascii", "ignore").decode()
    return "-".join(re.findall("[a-z0-9_-]+", letters.replace("'", ""))).lstrip("-")[:63]


def give_view(draft: SettingsDraft, device: PlacedDevice, name: str) -> None:
    """Make the view *name* list *device*, and create the view if it is new. Raises ActionError."""
    draft.require_stored(VIEWS)
    views = {view.name: view for view in draft.settings.views}
    listing = device.view.name if device.view and device.is_listed else None
    if name not in views:
        _make_view(draft, device, name)
    elif name != listing:
        draft.notes.append(
            Message.note(
                "device_moved",
                "{device} is now in the view {view:word}, and follows its rules",
                device=device.name,
                view=name,
            ).replace(fallback="the device is now in the view {view:word}, and follows its rules")
        )
    if name != listing:
        _move(draft, device, name)
    clients = (item for key in CLIENT_KEYS if name in views for item in getattr(views[name], key))
    if others := _without(draft, device, list(clients)):
        shown = ", ".join(others[:CLIENTS_NOTED]) + " and others" * (len(others) > CLIENTS_NOTED)
        draft.notes.append(
            Message.warning(
                "view_shared",
                "the view {view} is shared, so this also applies to {clients}",
                view=name,
                clients=shown,
            ).replace(fallback="the device's view is shared, so this also applies to other clients")
        )


def _without(draft: SettingsDraft, device: PlacedDevice, items: list[str]) -> list[str]:
    """Return the *items* of a view's clients that don't stand for *device*."""
    devices = Devices(draft.settings.devices)
    return [
        item
        for item in items
        if device.identifiers.isdisjoint(
            devices.identifiers_of(parse_address(item) or parse_mac(item) or item)
        )
    ]


def _move(draft: SettingsDraft, device: PlacedDevice, name: str) -> None:
    for view in (views := draft[VIEWS]):
        if view["name"] == name:
            view["devices"] = [*view.get("devices", ()), device.name]
        elif "devices" in view:
            view["devices"] = _without(draft, device, view["devices"])
    draft[VIEWS] = views


def _make_view(draft: SettingsDraft, device: PlacedDevice, name: str) -> None:
    """Add the view *name*, within the present view of *device*."""
    outer = {"within": device.view.name} if device.view else {}
    draft[VIEWS] = [*draft[VIEWS], {"name": name, **outer}]
    draft.notes.append(
        Message.note(
            "view_created",
            "made the view {view} for {device}",
            view=name,
            device=device.name,
        ).replace(fallback="made a view for the device")
    )
    if not device.is_certain:
        draft.notes.append(
            Message.warning(
                "view_unknown",
                "this node can't tell which view {device} was in by its address. From now "
                "on, only the view {view} applies to it",
                Hint(f"; check it with VIEW show {name}", page="."),
                device=device.name,
                view=name,
            )
        )
