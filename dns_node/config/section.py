"""Sections: JSON objects that are read into dataclasses, key by key."""

import dataclasses
from collections.abc import Iterator, Mapping
from typing import Any

from dns_node.config.cluster_settings import SETTINGS
from dns_node.config.typed_values import (
    PROBLEMS_MAX,
    REQUIRED,
    UNREADABLE,
    ParseContext,
    Shape,
    shown_json,
)
from dns_node.diagnostics.suggestions import nearest


def read_section(section: type, value: Any, path: str, reading: ParseContext) -> Any:
    """Return *section* filled from the JSON object *value*, or UNREADABLE.

    Notes every unknown key, missing key and invalid value with its JSON path.  Missing keys get
    their defaults, which are read like values in the file.
    """
    if not isinstance(value, Mapping):
        return reading.refuse(path, f"expected an object, found {shown_json(value)}.")
    fields = {field.name: field for field in dataclasses.fields(section)}
    found = read_keys(fields, value, path, reading)
    return UNREADABLE if any(part is UNREADABLE for part in found.values()) else section(**found)


def read_keys(
    fields: Mapping[str, dataclasses.Field[Any]],
    value: Mapping[str, Any],
    path: str,
    reading: ParseContext,
) -> dict[str, Any]:
    """Return the parsed value, or UNREADABLE, of each key that *fields* declares with `setting`."""
    for name in [name for name in value if name not in fields][:PROBLEMS_MAX]:
        refuse_unknown_key(name, fields, path, reading)
    found: dict[str, Any] = {}
    for name, field in fields.items():
        raw = value[name] if name in value else field.metadata["default"]
        here = join_path(path, name)
        shape: Shape = field.metadata["shape"]
        if name in value:
            reading.require_schema(field.metadata["since"])
        if raw is REQUIRED:
            found[name] = reading.refuse(here, "is missing.", f"Expected {shape.expected}.")
        else:
            found[name] = shape.read(raw, here, reading)
    return found


def refuse_unknown_key(
    name: str, known: Mapping[str, Any], path: str, reading: ParseContext
) -> None:
    """Record an error for the unknown key *name*. The hint suggests the most similar *known* key,
    or the right place for the setting."""
    here = join_path(path, name)
    if here in SETTINGS:
        hint = f"Remove it here, and run this on the console of any node: SETTINGS {here} VALUE."
        reading.refuse(here, "is a setting of the whole cluster, not of one node.", hint)
        return
    near = nearest(name, known, 0.5)
    hint = f'Did you mean "{near}"?' if near else f"Valid keys: {', '.join(known)}."
    reading.refuse(here, "is not a configuration key.", hint)


def section_shape(section: type) -> Shape:
    """Return a parser that converts a JSON object to the dataclass *section*."""

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        return read_section(section, value, path, reading)

    return Shape("an object", read)


def join_path(path: str, name: str) -> str:
    """Return the JSON path of *name* inside *path*."""
    return f"{path}.{name}" if path else name


def leaves(section: Any, path: str = "") -> Iterator[tuple[str, Any, bool]]:
    """Yield (JSON path, value, whether a reload changes it live) for every key of a parsed section.
    Recurses into nested sections, but not into dictionaries, tuples or optional objects."""
    for field in dataclasses.fields(section):
        if not field.metadata:
            continue
        value = getattr(section, field.name)
        here = join_path(path, field.name)
        is_section = dataclasses.is_dataclass(value) and dataclasses.fields(value)[0].metadata
        if is_section and field.metadata["default"] is not None:
            yield from leaves(value, here)
        else:
            yield here, value, field.metadata["is_live"]
