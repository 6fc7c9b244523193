"""The verb SETTINGS: the settings of the whole cluster, listed and changed.

Its output is valid input, so a list of the settings is also an export.
"""

import json
import re
from collections.abc import Iterator
from typing import Any

import msgspec

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cluster_settings import parse_setting, shown_value
from dns_node.config.shared_settings import find_setting
from dns_node.config.typed_values import read_loosely, shown_json
from dns_node.control.answer import Refused
from dns_node.control.reading import SettingState, list_settings
from dns_node.control.request import Edits
from dns_node.doors.console import write_verbs
from dns_node.doors.console.conversation import Conversation
from dns_node.doors.console.options import bad_line
from dns_node.doors.console.replies import DONE, VerbReply, refused, reply_to
from dns_node.doors.console.requests import Change, EditList, Request, ShowSettings

USAGE = "SETTINGS [all | name [value | default | add item | remove item]]"
TRIES_MAX = 5
"""Others may change the list at the same time."""
_EDIT = re.compile(r"(add|remove)\s+(.+)", re.DOTALL | re.IGNORECASE)
_GUARDED = re.compile(
    r'\s*(?:(?:force|dry-run|[a-z-]+=(?:"[^"]*"|[^\s"]*))\s+){0,8}views\b', re.IGNORECASE
)
_LINE = re.compile(r"([^\s=]+)(?:\s*=\s*|\s+|$)(.*)", re.DOTALL)


def is_guarded(text: str) -> bool:
    """Return whether *text* is about `views`.  With other settings, ``force`` may be a value."""
    return _GUARDED.match(text) is not None


def read_settings(text: str, default_ttl_s: int) -> Change | EditList | ShowSettings:
    """Read nothing, ``name``, ``name value``, ``name=value``, or for a list ``name add item`` or
    ``name remove item``; InputError for a wrong one."""
    text = text.strip()
    if text.lower() in ("", "all"):
        return ShowSettings(None, is_all=bool(text))
    match = _LINE.fullmatch(text)
    if match is None:
        raise bad_line(f"it is written: {USAGE}.")
    setting = find_setting(match[1])
    if not match[2]:
        return ShowSettings(setting.name)
    if setting.shape.is_list and (edit := _EDIT.fullmatch(match[2])):
        items = read_loosely(edit[2], setting.shape)
        return EditList(setting.name, tuple(items), edit[1].lower() == "add")
    value = parse_setting(setting, match[2])
    return Change(PutSetting(setting.name, value), f"setting {setting.name}")


async def settings(talk: Conversation, request: Request) -> VerbReply:
    """List the settings, or change one."""
    value = request.value
    if isinstance(value, EditList):
        return _with_override(talk, value.name, await _edit(talk, request, value))
    if isinstance(value, Change) and isinstance(value.edit, PutSetting):
        return _with_override(talk, value.edit.name, await write_verbs.change(talk, request))
    assert isinstance(value, ShowSettings)
    if request.given:
        raise bad_line("SETTINGS without a value changes nothing and takes no options.")
    with talk.api.store.view() as view:
        found = list_settings(view, talk.api.settings, value.name)
    if value.name is not None:
        return VerbReply(tuple(_lines(found[0])))
    shown = [state for state in found if value.is_all or state.stored is not None]
    if not shown:
        return VerbReply(("# All settings have their defaults; SETTINGS all lists them.",))
    return VerbReply(tuple(map(_line, shown)))


def _with_override(talk: Conversation, name: str, reply: VerbReply) -> VerbReply:
    """Return *reply*, with a warning if the setting that was changed has no effect on this node."""
    if reply.exit_status != DONE:
        return reply
    with talk.api.store.view() as view:
        (state,) = list_settings(view, talk.api.settings, name)
    if not state.is_in_file:
        return reply
    what = f"warning: the configuration file of this node has {name} too, and counts here"
    return msgspec.structs.replace(reply, lines=(what, *reply.lines))


async def _edit(talk: Conversation, request: Request, edit: EditList) -> VerbReply:
    """Change a list as it is now, whoever else changes it at the same time."""
    setting, subject = find_setting(edit.name), f"setting {edit.name}"
    for tries_left in reversed(range(TRIES_MAX)):
        with talk.api.store.view() as view:
            stored = view.setting(edit.name)
        items = json.loads(shown_value(setting, stored)) or []
        known = {_plain(item) for item in items}
        if edit.is_added:
            after = items + [item for item in edit.items if _plain(item) not in known]
        else:
            if unknown := [item for item in edit.items if _plain(item) not in known]:
                return refused(subject, f"It has no item {shown_json(unknown[0])}.")
            gone = {_plain(item) for item in edit.items}
            after = [item for item in items if _plain(item) not in gone]
        change = PutSetting(edit.name, parse_setting(setting, json.dumps(after)))
        edits = Edits((change,), (SettingIs(edit.name, stored),))
        answer = await talk.api.store.change(talk.actor, edits, request.options)
        with talk.api.store.view() as view:
            is_same = view.setting(edit.name) == stored
        if not isinstance(answer, Refused) or is_same or not tries_left:
            break
    return reply_to(answer, subject, request.options)


def _plain(item: Any) -> str:
    """Return *item* so that two ways to write a name are the same."""
    is_name = isinstance(item, str) and "/" not in item
    return item.rstrip(".").lower() if is_name else json.dumps(item, sort_keys=True)


def _lines(state: SettingState) -> Iterator[str]:
    setting = state.setting
    default = shown_value(setting, None)
    yield f"# {setting.document}"
    yield f"# Expected: {setting.shape.expected}. Default: {default}."
    if state.is_in_file:
        yield "# This node's configuration file has the key too, and counts here."
    yield _line(state)


def _line(state: SettingState) -> str:
    return f"SETTINGS {state.setting.name} {shown_value(state.setting, state.stored)}"
