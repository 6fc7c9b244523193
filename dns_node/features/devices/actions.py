"""The actions that list devices, name them, and put them into views."""

import json
from collections.abc import Callable
from typing import Any

from msgspec import Struct, structs

from dns_node.config.cluster_settings import VIEWS, parse_setting
from dns_node.config.devices_section import CLIENT_LISTS, DEVICES, Devices, DeviceSection
from dns_node.config.setting_secrets import WITH_DEVICE_IDS
from dns_node.config.shared_settings import find_setting, in_force, read_shared
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.features.devices.takeover import take_over
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.settings_draft import SettingsDraft, edit_settings
from dns_node.service.actions.versions import check_version, version_of
from dns_node.service.known_views import view_names_hint
from dns_node.service.reports.answer import Answer
from dns_node.store.lmdb_snapshot import LmdbSnapshot


class Device(Struct):
    """A client with a name. *view* is the view that lists it, if any. The *ids* of a roaming device
    are hashes; to keep such an id in a change, send its hash."""

    name: str
    addresses: list[str]
    macs: list[str]
    ids: list[str]
    roaming: bool
    view: str | None


class DeviceList(Struct):
    """All devices that have been given a name, and their *versions* for `If-Match`, by name."""

    devices: list[Device]
    versions: dict[str, str] = {}


class DeviceChange(Struct, forbid_unknown_fields=True):
    """New values for a device; those that are left out or null stay as they are. *name* renames
    it. *view* moves it into that view, or if it is empty, out of its view. The device takes
    over the rules and the view of the IP addresses in *seen_at*, which are not stored."""

    name: str | None = None
    addresses: list[str] | None = None
    macs: list[str] | None = None
    ids: list[str] | None = None
    roaming: bool | None = None
    view: str | None = None
    seen_at: list[str] | None = None


@action("GET /v1/devices", DeviceList, right=Need("read"))
async def show_devices(call: Call) -> DeviceList:
    """List the devices that have been given a name, with their views."""
    with call.api.store.snapshot() as snapshot:
        devices = _list_devices(call, snapshot)
    return DeviceList(devices, {each.name: version_of(each) for each in devices})


def _list_devices(call: Call, snapshot: LmdbSnapshot) -> list[Device]:
    settings = in_force(call.api.settings, dict(snapshot.settings()))
    devices = Devices(settings.devices)
    views = devices.assign((view.name, view.devices) for view in settings.views)
    return [
        Device(
            each.name, list(each.addresses), list(each.macs), list(each.ids), each.roaming,
            next(filter(None, map(views.get, each.identifiers)), None),
        )
        for each in devices.sections
    ]  # fmt: skip


@action(right=Need("settings"))
async def add_device(call: Call[object, DeviceChange]) -> Answer:
    """Name a device, unless the name is taken."""
    return await _change(call, lambda draft: draft.put(call.body, is_new_only=True))


@action(
    "PUT /v1/devices/{device}",
    Changed,
    right=Need("settings"),
    query=ChangeOptions,
    body=DeviceChange,
    may_create=True,
    is_versioned=True,
)
async def put_device(call: Call[object, DeviceChange]) -> Answer:
    """Name a device, change it, or move it into a view."""
    return await _change(call, lambda draft: draft.put(call.body, is_new_only=call.is_new_only))


@action(
    "DELETE /v1/devices/{device}",
    Changed,
    right=Need("settings"),
    query=ChangeOptions,
    is_versioned=True,
)
async def delete_device(call: Call) -> Answer:
    """Remove a device, also from the view that lists it."""
    return await _change(call, _Draft.remove)


async def _change(call: Call, edit: Callable[[_Draft], None]) -> Answer:
    name = call.path["device"]

    def edit_device(values: SettingsDraft) -> None:
        if call.if_match is not None:
            devices, wanted = _list_devices(call, values.snapshot), name.strip().lower()
            versions = (version_of(each) for each in devices if each.name.lower() == wanted)
            check_version(call.if_match, f"The device {name[:64]}", next(versions, None))
        edit(_Draft(values, name))

    return await edit_settings(call, WITH_DEVICE_IDS, edit_device)


def _missing(name: str, known: list[str]) -> ActionError:
    what = f"There is no device {name[:64]}."
    return ActionError.of(
        Code.NOT_FOUND, what, did_you_mean(name, known) or Hint("DEVICE list shows them.")
    )


class _Draft:
    """The settings in *values* while the device called *name* is being edited."""

    def __init__(self, values: SettingsDraft, name: str):
        self._values, self._name = values, name.strip()
        values.require_stored(DEVICES)
        self._before = Devices(read_shared(DEVICES, values.snapshot.setting(DEVICES)))
        self._device = self._before.with_name(name)
        items = values.unparsed(DEVICES)
        is_new = self._device is None and len(self._before.sections) == len(items)
        stored = [] if is_new else values[DEVICES]
        self._items = stored or items
        entries = (each for each in stored if self._is_its_name(each["name"]))
        self._entry: dict[str, Any] | None = next(entries, None)

    def put(self, change: DeviceChange, *, is_new_only: bool) -> None:
        """Apply *change*, and create the device if it is new. Raises ActionError."""
        if self._entry is not None and is_new_only:
            what = f"There is a device {self._name} already."
            raise ActionError.of(
                Code.PRECONDITION_FAILED, what, "Change it, or choose another name."
            )
        if self._entry is None:
            if change.name is not None and not self._is_its_name(change.name):
                raise _missing(self._name, [])
            if not (change.addresses or change.macs or change.ids):
                hint = "A new one needs an address, a MAC address or an id."
                raise InputError([Problem("", f"There is no device {self._name[:64]}.", hint)])
            self._items.append(entry := {"name": self._name})
        else:
            entry = self._entry
        for key, value in structs.asdict(change).items():
            if value is None or key in ("view", "seen_at"):
                continue
            if value or key == "name":
                entry[key] = value
            else:
                entry.pop(key, None)
        text = parse_setting(find_setting(DEVICES), json.dumps([entry]))
        device: DeviceSection = read_shared(DEVICES, text)[0]
        if self._device is not None:
            self._values.state_rename(DEVICES, self._device.name, device.name)
        if change.view is not None:
            self._move(device, change.view.lower())
        elif self._device is not None:
            self._follow(device)
        seen_at, keeps_view = change.seen_at or (), change.view is not None
        take_over(self._values, device, self._device, seen_at=seen_at, keeps_view=keeps_view)
        if device != self._device or not self._values.has_edits:
            self._values[DEVICES] = self._items

    def remove(self) -> None:
        """Remove the device. Raises ActionError."""
        if self._device is None:
            raise _missing(self._name, [])
        self._items.remove(self._entry)
        self._values[DEVICES] = self._items
        for setting in CLIENT_LISTS:
            self._replace_name(setting, [*self._device.addresses, *self._device.macs])
        if not self._values.is_in_file(VIEWS):
            self._move(self._device, "")

    def _move(self, device: DeviceSection, view_name: str) -> None:
        """List *device* in the view *view_name* and in no other view."""
        self._values.require_stored(VIEWS)
        views, after = self._values[VIEWS], Devices([device])
        if view_name and all(view["name"] != view_name for view in views):
            hint = view_names_hint(view["name"] for view in views)
            raise ActionError.of(Code.NOT_FOUND, f"There is no view {view_name[:63]}.", hint)
        for view in views:
            items = view.get("devices", [])
            its = [each for each in items if self._is_listed_by(each) or after.named(each)]
            wanted = [device.name] if view["name"] == view_name else []
            if its != wanted:
                view["devices"] = [each for each in items if each not in its] + wanted
                self._values[VIEWS] = views

    def _follow(self, device: DeviceSection) -> None:
        """Keep the changed *device* in its view, which may list a former name or identifier."""
        after = Devices([device])
        views = self._values.settings.views if self._values.is_in_file(VIEWS) else None
        for view in read_shared(VIEWS, json.dumps(self._values[VIEWS])) if views is None else views:
            if items := list(filter(self._is_listed_by, view.devices)):
                if not all(map(after.named, items)):
                    self._move(device, view.name)
                return

    def _replace_name(self, setting: str, replacements: list[str]) -> None:
        """Keep the device in the list *setting* when it loses its name."""
        items = self._values[setting]
        others = [each for each in items if not self._is_its_name(each)]
        if others != items:
            self._values[setting] = others + [each for each in replacements if each not in others]

    def _is_listed_by(self, item: str) -> bool:
        return self._device is not None and self._before.named(item) is self._device

    def _is_its_name(self, name: str) -> bool:
        return name.strip().lower() == self._name.lower()
