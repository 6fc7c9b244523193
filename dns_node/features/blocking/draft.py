"""Edits of the blocking settings, which are decided on their current values."""

from collections.abc import Callable
from typing import Any, Final, TypeVar

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.recursion_policy import PolicySection
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import LIVE, find_setting, in_force
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import ViewOptions
from dns_node.service.actions.results import options_of
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.service.changes.answer import Answer
from dns_node.service.changes.request import Edits
from dns_node.service.changes.resources import Resource
from dns_node.store.rows import StoreSnapshot

Body = TypeVar("Body")

POLICY: Final = "recursion.policy"
_RESOURCES: Final = tuple(
    Resource.setting(name) for name in LIVE if name == VIEWS or name.startswith(f"{POLICY}.")
)


class Draft(SettingsDraft):
    """The blocking settings of *snapshot* while they are being edited at the Unix time *now_s*.

    A key belongs to a view, or with the view name None, to `recursion.policy`. The attributes
    `policy` and `views` hold the values in force before the edit. The reply shows `notes`.
    Hints name other entries only if the caller *may_read* the settings.
    """

    def __init__(
        self, snapshot: StoreSnapshot, settings: Settings, now_s: float, *, may_read: bool
    ):
        super().__init__(snapshot, in_force(settings, dict(snapshot.settings())))
        self.now_s, self.may_read = now_s, may_read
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
    call: Call[ViewOptions, Body], edit: Callable[[Draft, str | None, Body], None]
) -> Answer:
    """Make the change that *edit* drafts for the view and the body of *call*. It runs after this
    node has caught up, with the settings locked."""
    store = call.api.store

    async def plan() -> Edits:
        draft = Draft(
            store.shared_snapshot(),
            call.api.settings,
            store.now_ms() / 1000,
            may_read=call.read_filter().may_read_all,
        )
        edit(draft, call.query.view, call.body)
        return draft.edits()

    return await store.change_as_planned(call.actor, _RESOURCES, plan, options_of(call, call.query))
