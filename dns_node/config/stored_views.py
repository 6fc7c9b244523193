"""Parses the stored `views` setting leniently, so that an error in it never makes a private zone
public."""

from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from typing import Any, Final

from dns_node.config.stored_json import parse_value
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName

_EVERYBODY: Final = ("any", "0.0.0.0/0", "::/0")


def listed_zones(stored: str | None) -> frozenset[WireName]:
    """Return the apexes of the zones that any view lists in the JSON *stored*."""
    return frozenset(apex for view in _views(stored) for apex in _zones(view))


def private_zones(stored: str | None) -> frozenset[WireName]:
    """Return the apexes of the zones that are listed in a view, except those listed in a view that
    matches all addresses."""
    for_all = (v for v in _views(stored) if any(n in _EVERYBODY for n in texts_at(v, "networks")))
    return listed_zones(stored).difference(*map(_zones, for_all))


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
        found = parse_value(stored or "[]")
    except (ValueError, RecursionError):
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
