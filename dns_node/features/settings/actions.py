"""Actions on the settings of the whole cluster."""

import json
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import msgspec
from msgspec import Raw, Struct

from dns_node.config.cluster_settings import PRIVATE, VIEWS, shown_value
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.setting_origin import find_override
from dns_node.config.shared_settings import find_setting
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.records.edits import EditReader
from dns_node.features.settings.arguments import is_within
from dns_node.features.settings.list_edits import (
    FOLLOWED,
    TRANSFER_RULES,
    Edited,
    EditList,
    EditView,
    add_rules,
    edit_list,
    edit_view,
    edit_views,
    find_view,
    is_replacement,
)
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.messages import Changed, ChangeOptions, SetSetting
from dns_node.service.actions.results import Change, Result, submit, submit_change
from dns_node.service.actions.settings_draft import SettingsDraft, edit_settings, stored_value
from dns_node.service.node import NodeApi
from dns_node.service.reading import SettingState, list_settings
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.requests.request import Edits
from dns_node.store.rows import VALUE_OCTETS_MAX, StoreSnapshot

HIDDEN = "(hidden)"
"""Shown instead of a secret value to accounts that may not change settings."""


class Setting(Struct):
    """A cluster-wide setting.  *overridden*: the configuration file of the responding node sets its
    own value, which takes precedence on that node."""

    name: str
    value: Any
    default: Any
    description: str
    overridden: bool = False


class Settings(Struct):
    """All settings of the cluster."""

    settings: list[Setting]


class NewValue(Struct, forbid_unknown_fields=True):
    """The new value of a setting; null restores its default."""

    value: Raw


@dataclass(frozen=True, slots=True)
class Selection:
    """Selects the settings to list: the setting or section *name*, or all if it is None.
    *is_changed_only* omits settings that have their default value."""

    name: str | None = None
    is_changed_only: bool = False


@dataclass(frozen=True, slots=True)
class SettingList(Result):
    """The stored *states* of settings. With *is_changed_only*, settings that have their default
    value are left out. Secret values are hidden unless the account *may_see_all*."""

    states: list[SettingState]
    is_changed_only: bool
    may_see_all: bool

    def document(self) -> Settings:
        """Return the settings with their values."""
        found = (describe_setting(state, self.may_see_all) for state in self.states)
        return Settings([
            each for each in found if not self.is_changed_only or each.value != each.default
        ])  # fmt: skip


@action("GET /v1/settings", Settings, right=Need("read"))
async def show_settings(call: Call[object, Selection | None]) -> SettingList:
    """List the settings of the whole cluster."""
    wanted = call.body or Selection()
    with call.api.store.snapshot() as snapshot:
        found = list_settings(snapshot, call.api.settings)
    if wanted.name is not None:
        found = [each for each in found if is_within(each.setting.name, wanted.name)]
    return SettingList(found, wanted.is_changed_only, call.may(Need("settings")))


def describe_setting(state: SettingState, may_see_all: bool) -> Setting:
    """Return the JSON representation of a setting.  A secret value is hidden unless the account
    *may_see_all*."""
    setting = state.setting
    text = shown_value(setting, state.stored)
    value: Any = Raw(text)
    if setting.name != SECONDARIES or len(text) <= VALUE_OCTETS_MAX:
        value = _parse_for_reply(text)
    if setting.name in PRIVATE and value is not None and not may_see_all:
        value = HIDDEN
    return Setting(setting.name, value, setting.default, setting.describe(), state.is_in_file)


def _parse_for_reply(text: str) -> Any:
    try:
        return msgspec.json.decode(text)
    except msgspec.DecodeError, UnicodeError:
        # An earlier release could store text that is not UTF-8, which no reply can hold.
        repaired = json.dumps(json.loads(text), ensure_ascii=False).encode("utf-8", "replace")
        return json.loads(repaired)


@action(
    "PUT /v1/settings/{name}",
    Changed,
    right=Access.BY_CHANGE,
    query=ChangeOptions,
    body=NewValue,
)
async def put_setting(call: Call[ChangeOptions, NewValue]) -> Answer:
    """Change a setting of the whole cluster."""
    edit = SetSetting(call.path["name"], call.body.value)
    operation = await EditReader(call.api.settings.default_ttl_s, call.api.reactor).operation(edit)
    return await submit(call, Edits((operation,)))


@dataclass(frozen=True, slots=True)
class BareItems:
    """The *items* of a whole list that was typed without brackets. The user may have meant
    *adding_line*."""

    items: list[Any]
    adding_line: str

    def warnings(self, before: object) -> list[Message]:
        """Return a warning if the items replace all of the list *before*."""
        if not isinstance(before, list) or not is_replacement(before, self.items):
            return []
        hint = f"The line that adds to it instead is: {self.adding_line}"
        return [
            Message.warning("list_replaced", "this replaces the whole list.", Hint(hint)).replace(
                is_detail=True
            )
        ]


@action(right=Access.BY_CHANGE)
async def change_setting(call: Call[BareItems | None, Change]) -> Answer:
    """Submit the setting `Change` in the call's body."""
    warnings = []
    if call.query is not None:
        with suppress(StoreError), call.api.store.snapshot() as snapshot:
            before = stored_value(snapshot, call.api.settings, call.path["name"])
            warnings = call.query.warnings(before)
    answer = await submit_change(call)
    return answer.with_notes(*warnings) if isinstance(answer, Done) else answer


@action(right=Need("settings"))
async def edit_setting(call: Call[BareItems | None, EditList | EditView]) -> Answer:
    """Edit part of a setting that is a list."""
    name = call.path["name"]
    return await change_list(call, name, lambda draft: apply_edit(call, draft, name))


async def change_list(call: Call, name: str, edit: Callable[[SettingsDraft], Edited]) -> Answer:
    """Give the setting *name* the list that *edit* returns. Its InputError becomes a refusal."""

    def assign(draft: SettingsDraft) -> Refused | None:
        try:
            draft[name], draft.notes = edit(draft)
        except InputError as error:
            return Refused(Code.CONFLICT, error.problems)
        return None

    return await edit_settings(call, (name,), assign)


def value_in_force(api: NodeApi, snapshot: StoreSnapshot, name: str) -> Any:
    """Return the JSON value that the setting *name* has on this node."""
    own = find_override(api.launch, find_setting(name))
    return stored_value(snapshot, api.settings, name) if own is None else own.value


def apply_edit(
    call: Call[BareItems | None, EditList | EditView], draft: SettingsDraft, name: str
) -> Edited:
    """Return the list setting *name* after the edit in the body of *call*. Raises InputError."""
    items, edit = draft[name] or [], call.body
    if isinstance(edit, EditView):
        followed = {
            key: value_in_force(call.api, draft.snapshot, other) for key, other in FOLLOWED.items()
        }
        if draft.is_in_file(FOLLOWED["block_lists"]):
            followed["block_lists"] = list(draft.settings.recursion.policy.block_lists)
        after, notes = edit_view(items, edit, followed)
        if edit.key == "name":
            draft.state_rename(VIEWS, edit.view_name.lower(), str(edit.value))
        before = (followed | items[find_view(items, edit.view_name)]).get(edit.key)
        return after, notes + (call.query.warnings(before) if call.query else [])
    if name == VIEWS:
        return edit_views(items, edit)
    if name == TRANSFER_RULES and edit.is_added:
        return add_rules(items, edit.items)
    after = edit_list(items, edit)
    if edit.is_added and "any" in items:
        hint = f"To allow only the others, write: SETTINGS {name} remove any"
        return after, [
            Message.warning(
                "list_has_any",
                '{setting:word} has "any", which includes every address.',
                Hint(hint),
                setting=name,
            )
        ]
    return after, []
