"""The verb SETTINGS: the settings of the whole cluster, listed and changed.

Its output is valid input, so a list of the settings is also an export.
"""

import json
import re
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Annotated, Final

from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cluster_settings import (
    DEFAULT,
    PRIVATE,
    VIEWS,
    parse_setting,
    shown_value,
)
from dns_node.config.setting_origin import config_path, find_override
from dns_node.config.shared_settings import ALL
from dns_node.config.typed_values import read_loosely
from dns_node.diagnostics.errors import InputError
from dns_node.features.settings import actions
from dns_node.features.settings.arguments import (
    FILE_KEYS,
    NewItems,
    PresentItems,
    Target,
    Value,
    is_within,
    key_names,
    read_as,
    read_key,
    read_target,
    target_names,
)
from dns_node.features.settings.export import export_settings, setting_line
from dns_node.features.settings.list_edits import EditList, EditView
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.replies import VerbReply, reply_to
from dns_node.service.actions.results import Change, options_of
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.reading import SettingState
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import FORCE

GUARDED: Final = (*NAMES, FORCE)
"""The options of a change of a setting whose value can't end with the word ``force``."""
_LIST_EDIT: Final = re.compile(r"(add|remove)(?:\s+(.+))?", re.DOTALL | re.IGNORECASE)
NO_VIEW: Final = "none"
"""The value of `within` for a view that inherits nothing."""
_ECHO_CHARACTERS_MAX: Final = 200


def _read_name_before_keyword(text: str) -> str:
    """Reject a setting whose value is a text, so that it may begin with a word such as list."""
    try:
        shape = read_target(text).shape
        read_as(shape, "list")
    except InputError:
        read_key(text)  # The handler says why a section or a key of the file can't be changed.
        return text
    if not shape.is_list:
        raise bad_line(f"{text[:80]} is not a list.", f"Give only its value: {shape.expected}.")
    return text


def _is_guarded(name: str) -> bool:
    """Return whether ``force`` after a value of the key *name* is an option, and not a word."""
    if name not in ALL:
        return is_within(name, VIEWS)
    try:
        read_as(ALL[name].shape, f"use {FORCE}")
    except InputError:
        return True
    return False


def _read_name(text: str, *, is_guarded: bool = False) -> str:
    if _is_guarded(read_key(text)) != is_guarded:
        raise bad_line(f"{text[:80]} belongs to another form of SETTINGS.")
    return text


Key = Annotated[str, Kind("NAME", read_key, key_names)]
BeforeKeyword = Annotated[str, Kind("NAME", _read_name_before_keyword, target_names)]
Unguarded = Annotated[str, Kind("NAME", _read_name, target_names)]
Guarded = Annotated[str, Kind("NAME", partial(_read_name, is_guarded=True))]

SETTINGS: Final = Verb(
    "SETTINGS",
    "list or change the settings of the whole cluster",
    "A change applies on every node at once; HISTORY shows it, and UNDO reverses it. If a "
    "node's own configuration overrides the key, the change is refused; --force stores it anyway."
    "\n\n"
    "A value is a word, a number or JSON. Separate the items of a list with commas. For views, "
    "routes and devices, VIEW, ROUTE and DEVICE need no JSON.\n\n"
    "The list of changed settings is also an export: give its lines to the console of this or "
    "another cluster.",
    rank=360,
    topic=Topic.CLUSTER,
    is_collected=True,
)


@form(
    SETTINGS,
    "list",
    "list the settings that were changed",
    example="SETTINGS list",
    also=("",),
)
def list_changed() -> Invocation:
    wanted = actions.Selection(is_changed_only=True)
    return Invocation(
        export_settings, query=False, for_json=Invocation(actions.show_settings, body=wanted)
    )


@form(SETTINGS, "all", "list all settings", example="SETTINGS all", also=("list|show all",))
def list_all() -> Invocation:
    return Invocation(export_settings, query=True, for_json=Invocation(actions.show_settings))


@form(
    SETTINGS, "NAME", "explain a setting, or all settings of a section",
    example=("SETTINGS recursion.mode", "SETTINGS access"),
    also=("show|list NAME",),
)  # fmt: skip
def show_key(name: Key) -> Invocation:
    return Invocation(
        actions.show_settings,
        body=actions.Selection(name),
        render=partial(_render_key, name),
        is_text_only=not any(is_within(each, name) for each in ALL),
    )


@form(SETTINGS, "NAME show|list")
def show_named(name: BeforeKeyword) -> Invocation:
    return show_key(read_key(name))


@form(
    SETTINGS, "NAME VALUE", "change a setting; the value default resets it",
    example=("SETTINGS default_ttl_s 600", "SETTINGS default_ttl_s default"),
    also=("set NAME VALUE",), writes=GUARDED,
)  # fmt: skip
def set_value(name: Guarded, value: Value) -> Invocation:
    target, value = read_target(name), value.strip().removeprefix("=").lstrip()
    if not value:
        raise bad_line("the value is missing.", f"Expected {target.shape.expected}.")
    if target.shape.is_list and (edit := _LIST_EDIT.fullmatch(value)):  # As in set NAME add ITEMS.
        if edit[2] is None:
            raise bad_line(f"{edit[1]} needs an item.", f"Expected {target.shape.expected}.")
        return _edit(target, read_list_edit(target, edit[2], is_added=edit[1].lower() == "add"))
    bare = find_bare_items(target, value, f"SETTINGS {target}")
    if target.key:
        return _edit(target, read_view_value(target, value), bare)
    _refuse_view_names(target, bare.items if bare else ())
    put = PutSetting(target.setting, parse_setting(ALL[target.setting], value))
    path, change = {"name": target.setting}, Change(put, f"setting {target}")
    return Invocation(actions.change_setting, path, bare, change, render=_render_change)


@form(SETTINGS, "NAME VALUE", also=("set NAME VALUE",), writes=NAMES)
def set_text(name: Unguarded, value: Value) -> Invocation:
    return set_value(name, value)


@form(
    SETTINGS, "NAME add ITEMS", "add to a setting that is a list",
    example="SETTINGS access.recursion add 192.0.2.0/24", also=("add NAME ITEMS",), writes=GUARDED,
)  # fmt: skip
def add_items(name: BeforeKeyword, items: NewItems) -> Invocation:
    target = read_target(name)
    return _edit(target, read_list_edit(target, items, is_added=True))


@form(
    SETTINGS, "NAME remove ITEMS", "remove from a setting that is a list",
    example="SETTINGS access.recursion remove 192.0.2.0/24",
    also=("NAME delete|del|rm ITEMS", "remove NAME ITEMS"), writes=GUARDED,
)  # fmt: skip
def remove_items(name: BeforeKeyword, items: PresentItems) -> Invocation:
    target = read_target(name)
    return _edit(target, read_list_edit(target, items, is_added=False))


def read_list_edit(target: Target, text: str, *, is_added: bool) -> EditList | EditView:
    """Return the edit that adds or removes the items in *text*. Raises InputError."""
    if not target.shape.is_list:
        hint = f"Give only its value: {target.shape.expected}."
        raise bad_line(f"{target.key or target} is not a list.", hint)
    items = tuple(read_loosely(text, target.shape) or ())
    _refuse_view_names(target, items if is_added else ())
    edit = EditList(target.key or target.setting, items, is_added)
    return EditView(target.view_name, target.key, edit) if target.key else edit


def read_view_value(target: Target, text: str) -> EditView:
    """Return the edit that gives one key of a view the value in *text*."""
    value = None if text.lower() == DEFAULT else read_loosely(text, target.shape)
    if target.key == "within" and text.lower() == NO_VIEW:
        value = False
    return EditView(target.view_name, target.key, value)


def find_bare_items(target: Target, text: str, command: str) -> actions.BareItems | None:
    """Return the items in *text*, which follows *command*, if it is a list without brackets."""
    if not target.shape.is_list or text.startswith("[") or text.lower() == DEFAULT:
        return None
    shown = text if len(text) <= _ECHO_CHARACTERS_MAX and "@" not in text else "ITEMS"
    return actions.BareItems(read_loosely(text, target.shape) or [], f"{command} add {shown}")


def _refuse_view_names(target: Target, items: Sequence[object]) -> None:
    first = items[0] if items and target == Target(VIEWS) else None
    if isinstance(first, str) and first[:1].isalnum():
        hint = f"To create a view, write: VIEW add {first[:80]}"
        raise bad_line("the items of the setting views are JSON objects.", hint)


def _edit(
    target: Target, edit: EditList | EditView, bare: actions.BareItems | None = None
) -> Invocation:
    path, subject = {"name": target.setting}, f"setting {target.setting}"
    return Invocation(
        actions.edit_setting, path, bare, edit, subject, _render_change, is_text_only=True
    )


def _render_key(name: str, found: actions.SettingList, call: Call) -> Iterator[str]:
    for state in found.states:
        yield from _lines(state, call)
    file_keys = [each for each in FILE_KEYS if is_within(each, name)]
    if file_keys:
        file = config_path(call.api.launch) or "this node has none"
        yield f"# Only in the configuration file ({file}):"
        yield from (f"# {key}: {FILE_KEYS[key]()}" for key in file_keys)
        yield "# After you change the file, RELOAD applies it or says that it takes a restart."


def _render_change(answer: Answer, call: Call) -> VerbReply:
    return reply_to(answer, f"setting {call.path['name']}", options_of(call))


def _lines(state: SettingState, call: Call) -> Iterator[str]:
    setting = state.setting
    default = shown_value(setting, None)
    yield f"# {setting.describe()}"
    yield f"# Expected: {setting.shape.expected}. Default: {default}."
    if state.is_in_file:
        own = find_override(call.api.launch, setting)
        place = own.place if own and own.origin != "file" else "This node's configuration file"
        end = f": {json.dumps(own.value)}" if own and setting.name not in PRIVATE else "."
        yield f"# {place} sets the key too, and takes precedence here{end}"
    yield setting_line(state, call)
