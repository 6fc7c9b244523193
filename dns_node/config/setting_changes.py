"""Describes the change of a cluster setting in words, with the titles of the settings page."""

import json
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, Final

from dns_node.config.cluster_settings import PRIVATE, VIEWS
from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.devices_section import DEVICES
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.route_names import DOMAIN_SETS
from dns_node.config.rule_changes import (
    ITEMS_MAX,
    RULE_KEYS,
    SUSPENSIONS,
    Addition,
    describe_local_names,
    describe_rule_change,
    name_in_words,
    period_in_words,
    time_in_words,
)
from dns_node.config.setting_topics import title_of, unit_of
from dns_node.config.shared_settings import ALL
from dns_node.diagnostics.printable import first_few

POLICY: Final = "recursion.policy."
NAMED_BY: Final = {VIEWS: "name", DEVICES: "name", DEVICE_RULES: "device"}
"""The lists whose items can be renamed, each with the key that names an item."""
TEXT_MAX: Final = 200

_NAMING_KEYS: Final = ("name", "suffix", "zone", "hostname")
"""Keys that identify an object in a list; the first one that the object has is used."""
_SECRET_KEYS: Final = ("password",)
_USER_DEFINED_KEYS: Final = ("zone_templates", "members.sites", "openid.groups")
"""Settings whose keys are user-defined names, which are shown unchanged."""
_UNREADABLE: Final = (ValueError, TypeError, KeyError, AttributeError)
"""The errors from a stored value that does not have the form which this release expects."""


class _Suspension(str):
    """A phrase that says which rule is suspended, and until when."""


def describe_setting_change(
    name: str,
    before: str | None,
    after: str | None,
    renamed: dict[str, str] | None = None,
    *,
    is_for_page: bool = False,
) -> Iterator[str]:
    """Yield one or more sentences that describe the change of the setting *name* from the JSON
    *before* to the JSON *after*. None means the default. Times appear as they are
    stored, or with *is_for_page*, in words. *renamed* maps old names of its items to new ones."""
    title = title_of(name)
    sentences: list[str] = []
    if name not in PRIVATE:
        default = json.dumps(ALL[name].default) if name in ALL else "null"
        old, new = _parse(before or default), _parse(after or default)
        with suppress(*_UNREADABLE):
            if sentences := list(_describe_entries(name, old, new, renamed or {}, is_for_page)):
                yield from sentences
                return
        sentences += _compare(title, name, old, new)
        if before == after and new and isinstance(new, list):  # The history has the moved entries.
            sentences.append(f"{title}: changed the order")
    if after is None and not sentences:
        yield f"{title}: back to the default"
    elif after is None and isinstance(new, str | int | float):  # The sentence ends with *new*.
        yield f"{sentences[0]} (the default)"
    else:
        yield from sentences or [f"{title}: changed"]


def _describe_entries(
    name: str, old: Any, new: Any, renamed: dict[str, str], is_for_page: bool
) -> Iterator[str]:
    """Yield the sentences for a setting that holds rules, devices or local names; else nothing."""
    if name == LOCAL_NAMES:
        yield from describe_local_names(old, new)
    elif name == DOMAIN_SETS:
        for verb, sets in (("removed", old), ("added", new)):
            for each, domains in (sets or {}).items():
                yield f"Domain set {each}: {verb} {first_few(domains, ITEMS_MAX)}"
    elif (key := name.removeprefix(POLICY)) in RULE_KEYS:
        yield from describe_rule_change("All clients", key, old, new, is_for_page=is_for_page)
    elif name in NAMED_BY:
        key = NAMED_BY[name]
        for one in (each[key] for each in old if each[key] in renamed):
            yield f"{title_of(name)}: renamed {one} to {renamed[one]}"
        old = [each | {key: renamed.get(each[key], each[key])} for each in old]
        yield from _describe_named(name, old, new, is_for_page)


def _describe_named(name: str, old: list[Any], new: list[Any], is_for_page: bool) -> Iterator[str]:
    """Yield the sentences for one of the lists in `NAMED_BY`."""
    key = NAMED_BY[name]
    before, after = ({each[key]: each for each in items} for items in (old, new))
    edited = list(before | after)
    if name in (VIEWS, DEVICES):  # In contrast, a device's first rule adds nothing but that rule.
        edited = [owner for owner in after if owner in before]
        kept = {owner: {key: owner} for owner in edited}
        outlines = [list((side | kept).values()) for side in (before, after)]
        if is_for_page:
            outlines = _in_words(name, outlines)
        yield from _compare_lists(title_of(name), name, *outlines)
    for owner in edited:
        was, now = (side.get(owner, {key: owner}) for side in (before, after))
        subject = f"View {owner}" if name == VIEWS else owner
        for part in was | now:
            values = was.get(part), now.get(part)
            if part in RULE_KEYS:
                yield from describe_rule_change(subject, part, *values, is_for_page=is_for_page)
            else:
                yield from _compare(f"{subject}, {_label(part)}", part, *values)


def describe_path(path: str) -> str:
    """Return the titles of the setting and the keys that *path* leads to, without positions in
    lists; '' if it leads to no cluster setting."""
    parts = path.split(".")
    for length in range(len(parts), 0, -1):
        if (name := ".".join(parts[:length])) in ALL:
            keys = (_label(part) for part in parts[length:] if not part.isdigit())
            return ", ".join((title_of(name), *keys))
    return ""


def _in_words(key: str, value: Any) -> Any:
    """Return *value*, a value of *key*, with phrases in place of its times and periods."""
    match value:
        case list():
            return [_in_words(key, item) for item in value]
        case dict() if key == "schedule":
            return period_in_words(value)
        case dict():
            return {part: _in_words(part, item) for part, item in value.items()}
        case str() if key in SUSPENSIONS:
            return _Suspension(f"{SUSPENSIONS[key][0]} until {time_in_words(value)}")
        case str() if key in ("allowed_names", "blocked_names"):
            return name_in_words(value)
    return value


def _parse(stored: str) -> Any:
    """Parse the JSON *stored*, replacing any invalid UTF-8 that an earlier release accepted."""
    return json.loads(json.dumps(json.loads(stored), ensure_ascii=False).encode(errors="replace"))


def _compare(title: str, key: str, old: Any, new: Any) -> Iterator[str]:
    """Yield sentences that describe the change of *key* from *old* to *new*; *title* is its display
    name."""
    if old == new:
        return
    if key in _SECRET_KEYS:
        yield f"{title}: changed"
    elif isinstance(new, bool):
        yield f"{title}: turned {'on' if new else 'off'}"
    elif _are(list, old, new):
        yield from _compare_lists(title, key, old or [], new or [])
    elif _are(dict, old, new) and (key in _USER_DEFINED_KEYS or (old and new)):
        old, new = old or {}, new or {}
        for part in {**old, **new}:
            was, now = old.get(part), new.get(part)
            label = part if key in _USER_DEFINED_KEYS else _label(part)
            yield from _compare(f"{title}, {label}", part, was, now)
    elif old is None:
        yield f"{title}: set to {_shown(key, new)}"
    elif new is None:
        yield f"{title}: no longer set; it was {_shown(key, old)}"
    else:
        yield f"{title}: changed from {_shown(key, old)} to {_shown(key, new)}"


def _are(kind: type, *values: Any) -> bool:
    return all(value is None or isinstance(value, kind) for value in values)


def _compare_lists(title: str, key: str, old: list[Any], new: list[Any]) -> Iterator[str]:
    before, after = _by_identity(old), _by_identity(new)
    for kind, verb, ours, others in (
        (Addition, "added", after, before),
        (str, "removed", before, after),
    ):
        items = [item for identity, item in ours.items() if identity not in others]
        if any(isinstance(item, dict) for item in items):
            yield from (kind(f"{title}: {verb} {_shown(key, item)}") for item in items)
        elif items:
            yield kind(f"{title}: {verb} {_shown(key, items)}")
    kept = [identity for identity in after if identity in before]
    for identity in kept:
        yield from _compare(f"{title}, {identity[0]}", "", before[identity], after[identity])
    if kept != [identity for identity in before if identity in after]:
        yield f"{title}: changed the order"


def _by_identity(items: Sequence[Any]) -> dict[tuple[str, int], Any]:
    """Index *items* by (name or value, occurrence number), so that duplicates stay distinct."""
    found: dict[tuple[str, int], Any] = {}
    counts: dict[str, int] = {}
    for item in items:
        key = _naming_key(item)
        text = str(item[key]) if key else json.dumps(item, sort_keys=True)
        counts[text] = counts.get(text, 0) + 1
        found[text, counts[text]] = item
    return found


def _naming_key(item: Any) -> str | None:
    return next((k for k in _NAMING_KEYS if k in item), None) if isinstance(item, dict) else None


def _label(key: str) -> str:
    """Return the title of *key*, in the letter case for the middle of a sentence."""
    title = title_of(key) if key.strip("_.") == key != "" else key
    return title if title[1:2].isupper() else title[:1].lower() + title[1:]


def _labelled(key: str, value: Any) -> str:
    return value if isinstance(value, _Suspension) else f"{_label(key)}: {_shown(key, value)}"


def _shown(key: str, value: Any) -> str:
    """Format *value*, a value of *key*, for display."""
    match value:
        case bool():
            return "on" if value else "off"
        case None | "" | []:
            return "none"
        case int() | float():
            unit = unit_of(key).removesuffix("s") if value == 1 else unit_of(key)
            return f"{value:,} {unit}" if unit else str(value)
        case list():
            shown = ", ".join(_shown(key, item) for item in value[:ITEMS_MAX])
            more = len(value) - ITEMS_MAX
            return f"{shown} and {more:,} more" if more > 0 else shown
        case dict():
            naming = _naming_key(value)
            parts = (part for part in value if part != naming and part not in _SECRET_KEYS)
            details = "; ".join(_labelled(part, value[part]) for part in parts)
            if naming is None:
                return details or "none"
            return f"{value[naming]} ({details})" if details else str(value[naming])
    return value if len(value) <= TEXT_MAX else f"{value[:TEXT_MAX]}…"
