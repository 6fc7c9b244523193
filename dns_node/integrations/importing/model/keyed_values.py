"""Table-driven conversion of JSON and YAML configurations, used for dns-go and scloud-dns."""

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from dns_node.diagnostics.errors import Problem

_DURATION: Final = re.compile(r"(\d+(?:\.\d+)?)(ms|s|m|h)")
_UNITS_S: Final = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}

Rows = Mapping[str, tuple[str, Callable[[Any], Any]] | str]
"""A conversion table, keyed by the dotted path of the other server's setting. Each value is either
the path of our setting and a conversion function, or a message that explains why the setting is not
imported ('' to ignore it silently)."""


def convert_settings(
    document: Mapping[str, Any], rows: Rows, where: str
) -> tuple[dict[str, Any], list[Problem]]:
    """Convert *document* using the table *rows*. Return our equivalent settings, and a problem for
    each key that was not imported, including keys missing from the table."""
    settings: dict[str, Any] = {}
    left: list[Problem] = []
    for path, value in _leaves(document, rows):
        row = rows.get(path, "it has no counterpart.")
        if isinstance(row, str):
            if row:
                left.append(Problem(where, f"{path}: {row}"))
            continue
        place, convert = row
        try:
            found = convert(value)
        except AttributeError, TypeError, ValueError:
            left.append(Problem(where, f"{path}: its value can't be read."))
            continue
        if found is not None:
            put(settings, place, found)
    return settings, left


def put(settings: dict[str, Any], path: str, value: Any) -> None:
    """Store *value* in the nested dict *settings* under the dotted *path*."""
    *sections, key = path.split(".")
    for section in sections:
        settings = settings.setdefault(section, {})
    settings[key] = value


def _leaves(value: Mapping[str, Any], rows: Rows, above: str = "") -> Iterator[tuple[str, Any]]:
    for key, part in value.items():
        path = f"{above}{key}"
        if isinstance(part, Mapping) and path not in rows:
            yield from _leaves(part, rows, f"{path}.")
        elif part not in (None, ""):
            yield path, part


def seconds(value: Any) -> int:
    """Return a time such as ``90s`` or ``1h30m`` in whole seconds; a number is in seconds."""
    if isinstance(value, int | float):
        return int(value)
    parts = _DURATION.findall(value)
    if not parts or "".join(map("".join, parts)) != value:
        raise ValueError(value)
    return int(sum(float(number) * _UNITS_S[unit] for number, unit in parts))


def place(value: str) -> str:
    """Return a listen address in our format, expanding ``:53`` to ``0.0.0.0:53``."""
    return f"0.0.0.0{value}" if value.startswith(":") else value
