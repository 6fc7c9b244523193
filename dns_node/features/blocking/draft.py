"""Edits of the blocking settings, which are decided on their current values."""

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any, Final, TypeVar

from dns_node.config.cluster_settings import VIEWS, parse_setting
from dns_node.config.devices_section import DEVICES
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.recursion_policy import PolicySection
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import LIVE, find_setting, in_force, read_shared
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking.device_views import give_view, locate_device, view_name_for
from dns_node.features.blocking.requests import ClientOptions
from dns_node.resolver.feeds.policy_tables import policy_directory
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.results import options_of
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.service.changes.answer import Answer
from dns_node.service.changes.request import Edits
from dns_node.service.changes.resources import Resource
from dns_node.store.rows import StoreSnapshot

Body = TypeVar("Body")

POLICY: Final = "recursion.policy"
_RESOURCES: Final = tuple(
    Resource.setting(name)
    for name in LIVE
    if name in (VIEWS, DEVICES, LOCAL_NAMES) or name.startswith(f"{POLICY}.")
)


class Draft(SettingsDraft):
    """The blocking settings of *snapshot* while they are being edited at the Unix time *now_s*.

    A key belongs to a view, or with the view name None, to `recursion.policy`. The attributes
    `policy` and `views` hold the values in force before the edit. The reply shows `notes`.
    Hints name other entries only if the caller *may_read* the settings. *directory* has this
    node's downloads.
    """

    def __init__(
        self,
        snapshot: StoreSnapshot,
        settings: Settings,
        now_s: float,
        directory: Path,
        *,
        may_read: bool,
    ):
        super().__init__(snapshot, in_force(settings, dict(snapshot.settings())))
        self.now_s, self.may_read = now_s, may_read
        self.directory = directory
        self.policy: PolicySection = self.settings.recursion.policy
        self.views: tuple[ViewSection, ...] = self.settings.views

    def view(self, view_name: str) -> ViewSection:
        """Return the view *view_name* as it was before the edit. Raises ActionError."""
        for view in self.views:
            if view.name == view_name:
                return view
        names = ", ".join(view.name for view in self.views) or "none"
        what = f"There is no view {view_name[:63]}."
        raise ActionError.of(Code.NOT_FOUND, what, f"The setting views has {names}.")

    def get(self, view_name: str | None, key: str) -> Any:
        """Return the JSON value of *key*; None if the view does not set it. Raises ActionError."""
        if view_name is None:
            return self._value(f"{POLICY}.{key}")
        return self._stored_view(view_name).get(key)

    def set(self, view_name: str | None, key: str, value: Any) -> None:
        """Set *key* to the JSON *value*; None restores its default. Raises ActionError."""
        if view_name is None:
            self._value(name := f"{POLICY}.{key}")
            self[name] = find_setting(name).default if value is None else value
            return
        view = self._stored_view(view_name)
        if value is None:
            view.pop(key, None)
        else:
            view[key] = value
        self[VIEWS] = self[VIEWS]  # The view was changed in place.

    def _stored_view(self, view_name: str) -> dict[str, Any]:
        self.view(view_name)
        found: dict[str, Any] = next(one for one in self._value(VIEWS) if one["name"] == view_name)
        return found

    def _value(self, name: str) -> Any:
        self.require_stored(name)
        return self[name]


async def change_blocking(
    call: Call[ClientOptions, Body], edit: Callable[[Draft, str | None, Body], None]
) -> Answer:
    """Make the change that *edit* drafts for the clients and body of *call*. It runs after this
    node has caught up, with the settings locked."""
    store = call.api.store
    may_read = call.read_filter().may_read_all
    directory = policy_directory(Path(call.api.launch.node.data_dir))

    async def plan() -> Edits:
        view_name, device = call.query.view and read_view_name(call.query.view), None
        if call.query.device is not None:
            device = locate_device(current_settings(call), call.query.device, may_read=may_read)
        snapshot, now_s = store.shared_snapshot(), store.now_ms() / 1000
        draft = Draft(snapshot, call.api.settings, now_s, directory, may_read=may_read)
        if device is None:
            edit(draft, view_name, call.body)
            return draft.edits()
        view_name, records = give_view(draft, device, view_name, may_read=may_read)
        before = json.dumps(draft[VIEWS])
        draft.views = read_shared(VIEWS, parse_setting(find_setting(VIEWS), before))
        edit(draft, view_name, call.body)
        if not (device.is_listed or call.query.view) and json.dumps(draft[VIEWS]) == before:
            raise ActionError.of(Code.CONFLICT, f"This changes nothing for {device.name}.")
        edits = draft.edits()
        return replace(edits, operations=(*edits.operations, *records))

    return await store.change_as_planned(call.actor, _RESOURCES, plan, options_of(call, call.query))


def current_settings(call: Call[Any, Any]) -> Settings:
    """Return the settings that are in force according to the store."""
    with call.api.store.snapshot() as snapshot:
        return in_force(call.api.settings, dict(snapshot.settings()))


def read_view_name(label: str) -> str:
    """Return the name of the view that is written as *label*. Raises ActionError."""
    if name := view_name_for(label):
        return name
    raise ActionError.of(Code.INVALID, "The name of a view needs letters from a to z, or digits.")
