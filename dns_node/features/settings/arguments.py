"""The kinds of console arguments that name a setting or give its value."""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Annotated, Any, Final

from dns_node.config.cluster_settings import DEFAULT, PRIVATE, VIEWS
from dns_node.config.nodes import NodeEntry
from dns_node.config.shared_settings import ALL, find_setting, node_local_keys
from dns_node.config.typed_values import UNREADABLE, ParseContext, Shape
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.suggestions import did_you_mean, nearest
from dns_node.features.devices.verbs import device_names
from dns_node.features.settings.list_edits import VIEW_KEYS, find_view, item_name
from dns_node.service.actions import foreign_terms
from dns_node.service.actions.arguments import TextRemainder, view_names, zone_names
from dns_node.service.actions.grammar import Completer, Completing, Remainder
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.settings_draft import stored_value
from dns_node.service.actions.tokens import raw_text

FILE_KEYS: Final = dict(node_local_keys()) | dict(node_local_keys(NodeEntry, "nodes.ID."))
"""The keys that only a configuration file can set, each with a function that describes it."""
_KEY_MAX: Final = 300
_ITEM_COMPLETERS: Final[dict[str, Completer]] = {"devices": device_names, "zones": zone_names}


@dataclass(frozen=True, slots=True)
class Target:
    """The *setting* that a line changes; for `views`, it may be only the *key* of one view."""

    setting: str
    view_name: str = ""
    key: str = ""

    def __str__(self) -> str:
        return f"{self.setting}.{self.view_name}.{self.key}" if self.key else self.setting

    @property
    def shape(self) -> Shape:
        """The type of the value."""
        found: Shape = VIEW_KEYS[self.key]["shape"] if self.key else ALL[self.setting].shape
        return found


def is_within(name: str, section: str) -> bool:
    """Return whether the key *name* is *section* or lies inside it."""
    return f"{name}.".startswith(f"{section}.")


def read_key(text: str) -> str:
    """Return the setting, section or file key that *text* names, or lies in. Raises InputError."""
    if "=" in text:
        raise bad_line('"=" is unexpected.', "Write: SETTINGS NAME VALUE")
    name = re.sub(r"^nodes\.[^.]+", "nodes.ID", text[:_KEY_MAX].lower().removesuffix("."))
    if name in ALL:
        return name
    known = (*ALL, *FILE_KEYS)
    if any(is_within(each, name) for each in known):
        return name
    if outer := [each for each in (VIEWS, *FILE_KEYS) if is_within(name, each)]:
        return outer[0]
    if meant := [each for each in known if each.endswith(f".{name}")]:
        raise bad_line(f'"{name}" is not a setting.', f"Did you mean {' or '.join(meant[:3])}?")
    if hint := foreign_terms.HINTS.get(text.lower()):
        raise bad_line(f'"{text}" is not a setting.', hint)
    near = nearest(name, known)
    if not near and "." not in name:
        hint = "SETTINGS all lists them. For the key-value store, see HELP KV."
        raise bad_line(f'"{name[:80]}" is not a setting.', hint)
    if near in FILE_KEYS:
        raise bad_line(f'"{name[:80]}" is not a setting.', f"Did you mean {near}?")
    return find_setting(text).name


def read_target(text: str) -> Target:
    """Return the setting, or the ``views.NAME.KEY``, in *text*. Raises InputError."""
    name = read_key(text)
    if name in FILE_KEYS:
        hint = "Change it in the node's configuration file, then RELOAD."
        raise bad_line(f"{name} is not a cluster setting.", hint)
    if name not in ALL:
        raise bad_line(f"{name} is a section, not a setting.", f"SETTINGS {name} lists its keys.")
    if not text.lower().startswith(f"{VIEWS}."):
        return Target(name)
    view_name, _, key = text.lower().removeprefix(f"{VIEWS}.").partition(".")
    if not key:
        raise bad_line(f"{text[:80]} names no key of a view.", "Write VIEW set NAME KEY VALUE.")
    return Target(VIEWS, view_name, read_view_key(key))


def read_view_key(text: str) -> str:
    """Return the key of a view in *text*. Raises InputError."""
    key = text.lower().replace("-", "_")
    if key not in VIEW_KEYS:
        hint = did_you_mean(key, VIEW_KEYS) or f"The keys are: {', '.join(VIEW_KEYS)}."
        raise bad_line(f'"{text[:80]}" is not a key of a view.', hint)
    return key


def read_as(shape: Shape, text: str) -> Any:
    """Return the word *text* as *shape* reads it. Raises InputError, also if it would have no
    effect."""
    reading = ParseContext("/")
    value = shape.read(text, "", reading)
    if problems := reading.problems or reading.warnings:
        raise InputError(problems[:1])
    return value


def key_names(context: Completing) -> Iterator[str]:
    """Complete the name of a setting or of a key of the configuration file."""
    yield from (*ALL, *FILE_KEYS)


def target_names(context: Completing) -> Iterator[str]:
    """Complete the name of a setting, or a ``views.NAME.KEY``."""
    yield from ALL
    if context.prefix.lower().startswith(f"{VIEWS}."):
        yield from (f"{VIEWS}.{name}.{key}" for name in view_names(context) for key in VIEW_KEYS)


def _target_of(context: Completing) -> Target | None:
    if "key" in context.values:
        return Target(VIEWS, context.values["name"], context.values["key"])
    try:
        return read_target(context.values["name"])
    except InputError:
        return None


def new_items(context: Completing) -> Iterator[str]:
    """Complete an item to add to a list."""
    if (target := _target_of(context)) and target.key in _ITEM_COMPLETERS:
        yield from _ITEM_COMPLETERS[target.key](context)


def complete_values(context: Completing) -> Iterator[str]:
    """Complete the value of a setting, or of the key of a view."""
    yield from new_items(context)
    if not context.words and (target := _target_of(context)):
        shape = target.shape
        yield from (*shape.choices, DEFAULT)
        for value in (True, False, None):
            if shape.read(value, "", ParseContext("/")) is not UNREADABLE:
                yield json.dumps(value)


def present_items(context: Completing) -> Iterator[str]:
    """Complete an item that a list has."""
    if (target := _target_of(context)) is None:
        return
    value = stored_value(context.snapshot, context.api.settings, target.setting)
    with suppress(InputError):
        if target.key:
            value = value[find_view(value, target.view_name)].get(target.key)
        if isinstance(value, list) and target.setting not in PRIVATE:
            yield from filter(None, map(item_name, value))


Value = Annotated[str, TextRemainder(raw_text, complete_values)]
NewItems = Annotated[str, Remainder(raw_text, new_items)]
PresentItems = Annotated[str, Remainder(raw_text, present_items)]
