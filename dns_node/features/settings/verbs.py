"""The verb SETTINGS: the settings of the whole cluster, listed and changed.

Its output is valid input, so a list of the settings is also an export.
"""

import re
from collections.abc import Iterable, Iterator

from msgspec.structs import replace

from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cluster_settings import VIEWS, parse_setting, shown_value
from dns_node.config.shared_settings import find_setting, is_in_file
from dns_node.features.settings import actions
from dns_node.features.settings.list_edits import read_list_edit, read_view_edit
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.replies import DONE, VerbReply, reply_to
from dns_node.service.actions.results import Change, options_of
from dns_node.service.actions.verb import Invocation, Verb, verb
from dns_node.service.changes.answer import Answer
from dns_node.service.changes.request import FORCE
from dns_node.service.reading import SettingState

USAGE = "SETTINGS [all | name [value | default | add item | remove item]]"
_GUARDED = re.compile(
    r'\s*(?:(?:force|dry-run|[a-z-]+=(?:"[^"]*"|[^\s"]*))\s+){0,8}views\b', re.IGNORECASE
)
_LINE = re.compile(r"([^\s=]+)(?:\s*=\s*|\s+|$)(.*)", re.DOTALL)


def is_guarded(text: str) -> bool:
    """Return whether *text* changes `views`, the only setting for which ``force`` is an option.
    For other settings, ``force`` may be a value."""
    return _GUARDED.match(text) is not None


@verb(Verb(
    USAGE, "list or change the settings of the whole cluster",
    "Without a name it lists those that were changed. That is also an export: give its\n"
    "lines to the console of this or another cluster. Nearly all keys of the configuration\n"
    "that change live can be set, and apply on every node at once; HISTORY shows it, UNDO\n"
    "reverses it. On a node whose file has the key, the file wins. A change of views\n"
    "that makes a private zone public, or moves a key that may update, needs force.\n"
    "For one view: SETTINGS views remove NAME, or SETTINGS views.NAME.KEY and a value.",
    rank=360, is_write=True, options=(*NAMES, FORCE), may_force=is_guarded, is_collected=True,
))  # fmt: skip
def read_settings(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of SETTINGS. Raises InputError if they are invalid.

    No argument lists the changed settings, ``all`` lists every setting, and ``name`` shows one.
    ``name value`` or ``name=value`` changes a setting; ``name add item`` and ``name remove item``
    edit a list. A key of a view is named ``views.name.key``.
    """
    text = text.strip()
    if text.lower() in ("", "all"):
        return _show(actions.Selection(is_changed_only=not text))
    match = _LINE.fullmatch(text)
    if match is None:
        raise bad_line(f"usage: {USAGE}.")
    is_of_view = match[1].lower().startswith(f"{VIEWS}.")
    setting = find_setting(VIEWS if is_of_view else match[1])
    if not match[2]:
        return _show(actions.Selection(setting.name))
    path, subject = {"name": setting.name}, f"setting {setting.name}"
    edit = (
        read_view_edit(match[1], match[2])
        if is_of_view
        else read_list_edit(setting.name, setting.shape, match[2])
    )
    if edit is not None:
        return Invocation(
            actions.edit_setting, path, body=edit, render=_render_change, is_text_only=True
        )
    change = Change(PutSetting(setting.name, parse_setting(setting, match[2])), subject)
    return Invocation(actions.change_setting, path, body=change, render=_render_change)


def _show(wanted: actions.Selection) -> Invocation:
    return Invocation(
        actions.show_settings,
        body=wanted,
        render=_render_list,
        read_only_form="SETTINGS without a value",
    )


def _render_list(found: actions.SettingList, call: Call) -> Iterable[str]:
    if call.body.name is not None:
        return _lines(found.states[0])
    shown = [each for each in found.states if not found.is_changed_only or each.stored is not None]
    return list(map(_line, shown)) or [
        "# All settings have their defaults; SETTINGS all lists them."
    ]


def _render_change(answer: Answer, call: Call) -> VerbReply:
    """Return the console reply to a change of a setting, with a warning if this node's
    configuration file overrides that setting."""
    name = call.path["name"]
    reply = reply_to(answer, f"setting {name}", options_of(call))
    if reply.exit_status != DONE or not is_in_file(call.api.settings, name):
        return reply
    what = f"warning: the configuration file of this node has {name} too, and takes precedence here"
    return replace(reply, lines=(what, *reply.lines))


def _lines(state: SettingState) -> Iterator[str]:
    setting = state.setting
    default = shown_value(setting, None)
    yield f"# {setting.document}"
    yield f"# Expected: {setting.shape.expected}. Default: {default}."
    if state.is_in_file:
        yield "# This node's configuration file has the key too, and takes precedence here."
    yield _line(state)


def _line(state: SettingState) -> str:
    return f"SETTINGS {state.setting.name} {shown_value(state.setting, state.stored)}"
