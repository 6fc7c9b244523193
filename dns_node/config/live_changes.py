"""Differences between two versions of the settings, which the node sends to its other processes."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import fields, is_dataclass
from typing import Any

from dns_node.config.list_changes import common_ends

Path = Sequence[Any]
"""Keys and list indexes. The last step may be a slice of a list, as (start, end)."""


def find_changes(old: Any, new: Any, path: Path = ()) -> Iterator[tuple[Path, Any]]:
    """Yield (path, value) for the parts of the section *new* that differ from *old*."""
    if old is new:
        return
    if is_dataclass(new) and type(old) is type(new):
        for name, value in _as_dict(new).items():
            yield from find_changes(getattr(old, name), value, (*path, name))
    elif type(old) is type(new) is tuple:
        head, tail = common_ends(old, new)
        if len(old) == len(new) == head + 1 + tail:
            yield from find_changes(old[head], new[head], (*path, head))
        elif head < max(len(old), len(new)):
            yield (*path, (head, len(old) - tail)), new[head : len(new) - tail]
    elif old != new:
        yield path, new


def with_changes(section: Any, changes: Iterable[tuple[Path, Any]]) -> Any:
    """Return *section*, a dataclass or its JSON form, with *changes* from `find_changes`. Changed
    dataclasses become dictionaries, and all other parts are shared with *section*."""
    for path, value in changes:
        section = _replaced(section, path, value)
    return section


def _replaced(whole: Any, path: Path, value: Any) -> Any:
    if not path:
        return value
    step, *rest = path
    if isinstance(step, str):
        parts = _as_dict(whole) if is_dataclass(whole) else whole
        return parts | {step: _replaced(parts.get(step), rest, value)}
    items = list(whole)
    if isinstance(step, int):
        items[step] = _replaced(items[step], rest, value)
    else:
        items[slice(*step)] = value
    return items


def _as_dict(section: Any) -> dict[str, Any]:
    return {each.name: getattr(section, each.name) for each in fields(section)}
