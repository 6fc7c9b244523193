"""Parses the stored `views` setting leniently, so that an error in it never makes a private zone
public."""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from typing import Any

from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName

Nesting = Mapping[str, tuple[str, ...]]
"""For each view that lies within another, the views from which it inherits, outermost first."""


def listed_zones(stored: str | None) -> frozenset[WireName]:
    """Return the apexes of the zones that any view lists in the JSON *stored*."""
    return frozenset(apex for view in _views(stored) for apex in _zones(view))


@lru_cache(maxsize=4)
def view_nesting(stored: str | None) -> Nesting:
    """Return the nesting of the views in the JSON *stored*. The state machine calls this."""
    pairs = ((view.get("name"), view.get("within")) for view in _views(stored))
    return nesting_of({name: outer for name, outer in pairs if isinstance(name, str)})


def nesting_of(within: Mapping[str, object]) -> Nesting:
    """Return the nesting, given the value of `within` for each view. A chain of views ends before
    an unknown view, or a loop."""
    found = {}
    for name in within:
        chain = [name]
        while isinstance(outer := within[chain[0]], str) and outer in within and outer not in chain:
            chain.insert(0, outer)
        if len(chain) > 1:
            found[name] = tuple(chain[:-1])
    return found


def inherited_value(views: Sequence[Any], view_name: str, key: str) -> Any:
    """Return the JSON value of *key* in the closest of the *views* around *view_name* that sets it;
    None if there is none."""
    by_name = {each.get("name"): each for each in views if isinstance(each, dict)}
    nesting = nesting_of({str(name): each.get("within") for name, each in by_name.items()})
    values = (by_name[name].get(key) for name in reversed(nesting.get(view_name, ())))
    return next((each for each in values if each is not None), None)


def view_names(stored: str | None) -> list[str]:
    """Return the names of the views in the JSON *stored*."""
    return [view["name"] for view in _views(stored) if isinstance(view.get("name"), str)]


def key_views(stored: str | None) -> dict[str, str]:
    """Return {TSIG key name: view name} for the views in the JSON *stored*."""
    found: dict[str, str] = {}
    for view in _views(stored):
        for key in texts_at(view, "keys"):
            found.setdefault(canonical_key_name(key), str(view.get("name")))
    return found


@lru_cache(maxsize=4)
def _views(stored: str | None) -> list[dict[str, Any]]:
    try:
        found = json.loads(stored or "[]")
    except ValueError, RecursionError:
        return []
    return [each for each in found if isinstance(each, dict)] if isinstance(found, list) else []


def texts_at(view: dict[str, Any], key: str) -> list[str]:
    """Return the strings at *key*, which may hold a list or a single value."""
    found = view.get(key)
    items = found if isinstance(found, list) else [found]
    return [each for each in items if isinstance(each, str)]


def _zones(view: dict[str, Any]) -> Iterator[WireName]:
    for text in texts_at(view, "zones"):
        with suppress(ValueError):
            yield parse_name(text)
