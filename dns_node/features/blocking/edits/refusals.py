"""Refuses invalid values, and says where an entry is that was looked for in the wrong place."""

from typing import Any, Final

from dns_node.config.block_lists import has_list
from dns_node.config.device_rules import DeviceRules
from dns_node.config.list_passwords import hide_secrets
from dns_node.config.typed_values import ParseContext, Shape
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.features.blocking.catalog import list_label
from dns_node.features.blocking.draft import Draft
from dns_node.resolver.feeds.layers import Section
from dns_node.service.actions.errors import ActionError

ALLOWED: Final = "allowed_names"
BLOCKED: Final = "blocked_names"
FILE_SUFFIXES: Final = (".txt", ".list", ".lst", ".hosts", ".conf", ".csv", ".json")
"""Endings of list files that are not top-level domains."""
NEEDS_GROUP: Final = "A schedule is for a device or a view. Add device=NAME or view=NAME."
_MISSING: Final = {
    BLOCKED: ("blocked names", "BLOCK list shows them by view. If a list blocks it, use ALLOW."),
    ALLOWED: ("allowed names", "ALLOW list shows them by view."),
    "block_lists": ("block lists", "LIST shows them by view."),
    "allow_lists": ("allow lists", "LIST shows them by view."),
    "schedule": ("periods", "BLOCKING shows them. For a period of a view, write view=NAME."),
}
"""For each key, the name of its items, and the hint for an item that is not there."""
_OPPOSITE: Final = {
    BLOCKED: ALLOWED,
    ALLOWED: BLOCKED,
    "block_lists": "allow_lists",
    "allow_lists": "block_lists",
}
_EXEMPTION: Final = {BLOCKED: "ALLOW add", "block_lists": "LIST disable"}
_REMOVAL: Final = {
    BLOCKED: "BLOCK remove {}",
    ALLOWED: "ALLOW remove {}",
    "block_lists": "LIST remove {}",
    "allow_lists": "LIST remove {} allow",
}


def read_value(shape: Shape, value: Any) -> Any:
    """Return the parsed *value*. Raises InputError."""
    reading = ParseContext("/")
    found = shape.read(value, "", reading)
    if reading.problems:
        raise InputError([Problem("", each.what, each.hint) for each in reading.problems])
    return found


def require(given: object, what: str) -> None:
    """Raise ActionError with the text *what* unless *given* is true."""
    if not given:
        raise ActionError.of(Code.INVALID, what)


def missing(draft: Draft, key: str, item: str) -> ActionError:
    """Return the error for an *item* that the target does not have in *key*."""
    noun, listing = _MISSING[key.removeprefix("extra_")]
    what = about_target(draft, f"{list_label(item)} is not among the {noun} of")
    place = "" if key == "schedule" else _locate(draft, key.removeprefix("extra_"), item)
    return ActionError.of(Code.NOT_FOUND, what, Message.private(place or Hint(listing)))


def about_target(draft: Draft, start: str) -> str | Message:
    """Return the sentence that begins with *start* and ends with the clients that are edited. The
    caller may know only an address, and not the name of its device or view."""
    if draft.is_common:
        return f"{start} {draft.label()}."
    text, fallback = "{start:public} {clients}.", "{start:public} these clients."
    return Message.quoting(text, fallback, start=start, clients=draft.label())


def _locate(draft: Draft, key: str, item: str) -> str | Hint:
    """Return a hint that says where *item* is, or which entry of *key* resembles it; or ''."""
    for kind in (key, _OPPOSITE[key]):
        for section in (*draft.outer, draft.target, draft.policy, *draft.settings.groups):
            if has_list(_entries(section, kind), item):
                line = _REMOVAL[kind].format(hide_secrets(item)) + _option_for(section)
                where = f"It is among the {_MISSING[kind][0]} of {draft.label(section)}"
                advice = f"{where}; {line} removes it there."
                is_in_force = section in (*draft.outer, *draft.layers.sections.values())
                if kind == key and kind in _EXEMPTION and is_in_force:
                    advice += f" To exempt {draft.label()}, use {_EXEMPTION[kind]}."
                return Hint(advice, page=f"{where}.")
    entries = _entries(draft.target, key)
    urls = [each for each in entries if "://" in each and item.rstrip(".") in each]
    return f"Did you mean {urls[0]}?" if len(urls) == 1 else did_you_mean(item, entries)


def _option_for(section: Section) -> str:
    if isinstance(section, DeviceRules):
        return f' device="{section.device}"'
    return f" view={section.name}" if isinstance(section, ViewSection) else ""


def _entries(section: Section, key: str) -> list[str]:
    """Return the names or lists of *key*, without their times and passwords."""
    entries = (*(getattr(section, key, None) or ()), *getattr(section, f"extra_{key}", ()))
    return [hide_secrets(each.partition(" ")[0]) for each in entries]
