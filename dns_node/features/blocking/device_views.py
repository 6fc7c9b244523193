"""Finds the view and the own rules of a device, and puts a device into a view."""

import re
import unicodedata
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass
from functools import cache
from itertools import chain, count
from typing import Any, Final

from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.device_rules import DeviceRules
from dns_node.config.devices_section import Devices, Sender, parse_address, parse_mac
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.schema import Settings
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.dns.answer.views import Views
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.store.rows import StoreSnapshot
from dns_node.system.lan import Neighbour, read_neighbours

CLIENTS_NOTED: Final = 5
_CLIENT_KEYS: Final = ("devices", "networks", "countries", "continents", "keys")


@dataclass(frozen=True, slots=True)
class PlacedDevice:
    """A device and its *view*, which either lists it (*is_listed*) or has its network. Unless
    *is_certain*, the device may also be in another view, depending on its address. *rules* is its
    item of `device_rules`."""

    name: str
    identifiers: frozenset[str]
    view: ViewSection | None
    is_listed: bool
    is_certain: bool
    rules: DeviceRules | None


class DeviceLocator:
    """Finds devices in *settings*. *neighbours* replaces the kernel's neighbour table."""

    def __init__(
        self, settings: Settings, neighbours: Callable[[], Iterable[Neighbour]] | None = None
    ):
        self._devices = Devices(settings.devices)
        self._views = Views(
            settings.views, devices=self._devices, device_rules=settings.device_rules
        )
        read = neighbours or read_neighbours
        self._neighbours = cache(lambda: list(read()))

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
        device = self.place(name)
        if parse_address(name) and not (device.rules or device.is_listed):
            return self._known_by_mac(name) or device
        return device

    def _known_by_mac(self, address: str) -> PlacedDevice | None:
        """Return the device that now has *address*, if the settings list its MAC address."""
        with suppress(OSError):
            for each in self._neighbours():
                if each.address == address and each.mac:
                    device = self.place(self.name_of(each.mac))
                    if device.name != each.mac or device.rules or device.is_listed:
                        return device
        return None

    def name_of(self, text: str) -> str:
        """Return the name of the device that *text* refers to, or else *text* in canonical form."""
        known = self._devices.named(text)
        return known.name if known else parse_address(text) or parse_mac(text) or text

    def place(self, name: str) -> PlacedDevice:
        """Like `locate`, for a reference that is stored in the settings. Never raises."""
        views, identifiers = self._views, self._devices.identifiers_of(name)
        number = views.find_rules(Sender.parse(identifiers[0])) if identifiers else None
        rules = None if number is None else views.device_rules[number]
        if listing := next(filter(None, map(views.by_identifier.get, identifiers)), None):
            return PlacedDevice(
                name, frozenset(identifiers), views.section(listing), True, True, rules
            )
        has_networks = any(view.networks for view in views.sections)
        names = list(map(views.name_of, self._addresses(identifiers))) if has_networks else [""]
        catch_all = (view.name for view in views.sections if "any" in view.networks)
        view = views.section(next(filter(None, names or catch_all), ""))
        is_by_place = any(each.countries or each.continents for each in views.sections)
        is_certain = bool(names) and len(set(names) - {""}) < 2 and not is_by_place
        return PlacedDevice(name, frozenset(identifiers), view, False, is_certain, rules)

    def _addresses(self, identifiers: tuple[str, ...]) -> list[str]:
        """Return the IP addresses among *identifiers*, or else those of its MAC addresses."""
        addresses = list(filter(parse_address, identifiers))
        if not addresses and any(map(parse_mac, identifiers)):
            with suppress(OSError):
                return sorted(
                    each.address for each in self._neighbours() if each.mac in identifiers
                )
        return addresses


def view_name_for(label: str) -> str:
    """Return *label*, such as "Zoë's iPad", in the form of a view's name; '' if nothing is left."""
    letters = unicodedata.normalize("NFKD", label.casefold()).encode("ascii", "ignore").decode()
    return "-".join(re.findall("[a-z0-9_-]+", letters.replace("'", ""))).lstrip("-")[:63]


def give_view(
    draft: SettingsDraft, device: PlacedDevice, wanted: str | None
) -> tuple[str, list[PutInOverlay]]:
    """Make a view list *device*: the *wanted* one, else the one that does, else a new one. Return
    its name, and the operations that give a new view its records. Raises ActionError."""
    draft.require_stored(VIEWS)
    views = {view.name: view for view in draft.settings.views}
    listing = device.view.name if device.view and device.is_listed else None
    stem = view_name_for(device.name)[:59] or "device"
    free = (each for each in chain([stem], (f"{stem}-{n}" for n in count(2))) if each not in views)
    name, records = wanted or listing or next(free), []
    if name not in views:
        records = _make_view(draft, device, name)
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
    clients = (item for key in _CLIENT_KEYS if name in views for item in getattr(views[name], key))
    if others := _without(draft, device, list(clients)):
        shown = ", ".join(others[:CLIENTS_NOTED]) + " and others" * (len(others) > CLIENTS_NOTED)
        draft.notes.append(
            Message.warning(
                "view_shared",
                "the view {view} is shared, so this also applies to {clients}",
                Hint(". For this device only, UNDO this and add the word alone", page="."),
                view=name,
                clients=shown,
            ).replace(fallback="the device's view is shared, so this also applies to other clients")
        )
    return name, records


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


def _make_view(draft: SettingsDraft, device: PlacedDevice, name: str) -> list[PutInOverlay]:
    """Add the view *name*, with all that the present view of *device* has except its clients."""
    source = device.view.name if device.view else None
    stored: dict[str, Any] = next((each for each in draft[VIEWS] if each["name"] == source), {})
    kept = {key: deepcopy(value) for key, value in stored.items() if key not in _CLIENT_KEYS}
    draft[VIEWS] = [*draft[VIEWS], kept | {"name": name}]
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
    if source is None:
        return []
    draft.notes.append(
        Message.note(
            "view_copied",
            "it is a copy of the view {view}, and won't follow later changes there",
            view=source,
        )
    )
    if any(each.view == source for each in draft.settings.local_names):
        draft.require_stored(LOCAL_NAMES)
        own = [each for each in draft[LOCAL_NAMES] if each.get("view") == source]
        draft[LOCAL_NAMES] = [*draft[LOCAL_NAMES], *(each | {"view": name} for each in own)]
    return list(_copy_records(draft.snapshot, source, name))


def _copy_records(snapshot: StoreSnapshot, source: str, name: str) -> Iterator[PutInOverlay]:
    for apex, header in snapshot.zones():
        if overlay := header.overlay(source):
            rows = snapshot.walk(overlay.zone_id)
            rrsets = ((owner, each.rrtype, each) for owner, node in rows for each in node.values())
            yield PutInOverlay(apex, name, tuple(rrsets))
