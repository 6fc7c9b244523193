"""Edits of the blocking settings, which are decided on their current values."""

import json
from collections.abc import Callable
from typing import Any, Final, TypeVar

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cluster_settings import VIEWS, parse_setting, shown_value
from dns_node.config.recursion_policy import PolicySection
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import LIVE, find_setting, in_force, is_in_file
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import ViewOptions
from dns_node.service.actions.results import options_of
from dns_node.service.changes.answer import Answer
from dns_node.service.changes.request import Edits
from dns_node.service.changes.resources import Resource
from dns_node.store.rows import StoreSnapshot

Body = TypeVar("Body")

POLICY: Final = "recursion.policy"
_RESOURCES: Final = tuple(
    Resource.setting(name) for name in LIVE if name == VIEWS or name.startswith(f"{POLICY}.")
)


class Draft:
    """The blocking settings of *snapshot* while they are being edited at the Unix time *now_s*.

    A key belongs to a view, or with the view name None, to `recursion.policy`. The attributes
    `policy` and `views` hold the values in force before the edit. The reply shows `notes`.
    """

    def __init__(self, snapshot: StoreSnapshot, settings: Settings, now_s: float):
        self.snapshot, self.now_s = snapshot, now_s
        self.notes: list[str] = []
        self._settings = in_force(settings, dict(snapshot.settings()))
        self.policy: PolicySection = self._settings.recursion.policy
        self.views: tuple[ViewSection, ...] = self._settings.views
        self._values: dict[str, Any] = {}
        self._written: set[str] = set()

    def view(self, view_name: str) -> ViewSection:
        """Return the view *view_name* as it was before the edit. Raises ActionError."""
        for view in self.views:
            if view.name == view_name:
                return view
        names = ", ".join(view.name for view in self.views) or "none"
        what = f"There is no view {view_name[:63]}."
        raise ActionError.of(Code.NOT_FOUND, what, f"The setting views has {names}.")

    def is_in_file(self, name: str) -> bool:
        """Return whether this node's configuration file overrides the setting *name*."""
        return is_in_file(self._settings, name)

    def get(self, view_name: str | None, key: str) -> Any:
        """Return the JSON value of *key*; None if the view does not set it. Raises ActionError."""
        if view_name is None:
            return self._value(f"{POLICY}.{key}")
        return self._stored_view(view_name).get(key)

    def set(self, view_name: str | None, key: str, value: Any) -> None:
        """Set *key* to the JSON *value*; None restores its default. Raises ActionError."""
        if view_name is None:
            self._value(name := f"{POLICY}.{key}")
            self._values[name] = find_setting(name).default if value is None else value
            self._written.add(name)
            return
        view = self._stored_view(view_name)
        if value is None:
            view.pop(key, None)
        else:
            view[key] = value
        self._written.add(VIEWS)

    def edits(self) -> Edits:
        """Return the change, on condition that all settings that were read are still the same.
        Raises InputError for an invalid value."""
        operations = tuple(
            PutSetting(name, parse_setting(find_setting(name), json.dumps(self._values[name])))
            for name in sorted(self._written)
        )
        conditions = tuple(SettingIs(name, self.snapshot.setting(name)) for name in self._values)
        return Edits(operations, conditions, notes=tuple(self.notes))

    def _stored_view(self, view_name: str) -> dict[str, Any]:
        self.view(view_name)
        found: dict[str, Any] = next(one for one in self._value(VIEWS) if one["name"] == view_name)
        return found

    def _value(self, name: str) -> Any:
        if self.is_in_file(name):
            what = f"The configuration file of this node has {name}, and takes precedence."
            raise ActionError.of(Code.CONFLICT, what, "Change it there, or remove it from there.")
        if name not in self._values:
            stored = self.snapshot.setting(name)
            self._values[name] = json.loads(shown_value(find_setting(name), stored))
        return self._values[name]


async def change_blocking(
    call: Call[ViewOptions, Body], edit: Callable[[Draft, str | None, Body], None]
) -> Answer:
    """Make the change that *edit* drafts for the view and the body of *call*. It runs after this
    node has caught up, with the settings locked."""
    store = call.api.store

    async def plan() -> Edits:
        draft = Draft(store.shared_snapshot(), call.api.settings, store.now_ms() / 1000)
        edit(draft, call.query.view, call.body)
        return draft.edits()

    return await store.change_as_planned(call.actor, _RESOURCES, plan, options_of(call, call.query))
