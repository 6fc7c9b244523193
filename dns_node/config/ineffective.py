"""Finds settings that are valid but don't have the effect that their author expects.

There are two kinds. A `Shape` reports a single ineffective value with `ParseContext.warn`; such a
value is refused when it is newly set. A section reports unmet dependencies between its keys with a
``find_ineffective`` method; keys are set one at a time, so only those that are no sensible first
step are refused, as `NeedsForce`. In a configuration file, or once stored, both kinds are warnings.
"""

import dataclasses
from collections import Counter
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Final, get_args, get_type_hints

from dns_node.config.cluster_settings import RECURSION, parse_stored
from dns_node.config.recursion_default import find_unconfirmed
from dns_node.config.schema import Settings
from dns_node.config.section import join_path
from dns_node.config.shared_settings import LIVE, in_force, is_in_file
from dns_node.diagnostics.errors import NeedsForce, Problem

_CHECKED_TOGETHER: Final = frozenset(
    ("access", "devices", "device_rules", "logging", "recursion", "views")
)
"""The sections that `Settings.find_ineffective` compares with each other."""
_MAY_HARM: Final = (
    "views", "logging.", "recursion.bootstrap", "recursion.ipv", "recursion.mode",
    "recursion.reserve_upstreams", "recursion.routes", "recursion.upstream",
)  # fmt: skip
"""The prefixes of the keys that `find_caused_harm` examines."""


def find_ineffective(settings: Settings, shared: Mapping[str, str]) -> list[Problem]:
    """Return all warnings about the effective *settings*, which include the cluster-wide values in
    *shared* (JSON by setting name)."""
    stored = (
        warning
        for name, text in shared.items()
        if name in LIVE and not is_in_file(settings, name)
        for warning in _value_warnings(name, text)
    )
    unconfirmed = find_unconfirmed(settings, shared.get(RECURSION))
    return [*settings.warnings, *stored, *unconfirmed, *find_unmet_dependencies(settings)]


def find_new_warnings(name: str, before: str | None, after: str) -> list[Problem]:
    """Return the warnings that changing the setting *name* from *before* to *after* introduces.
    Existing warnings are left out, so that an old item in a list does not block changes to other
    items."""
    old = Counter(each.what for each in _value_warnings(name, before)) if before else Counter()
    new = []
    for warning in _value_warnings(name, after):
        old[warning.what] -= 1
        if old[warning.what] < 0:
            new.append(warning)
    return new


def find_caused_warnings(
    settings: Settings, shared: Mapping[str, str], previous: Mapping[str, str | None]
) -> list[Problem]:
    """Return the warnings about dependencies between keys that a change of cluster-wide settings
    has newly caused.

    *shared* holds the cluster-wide values after the change, and *previous* the earlier values of
    the changed settings (both as JSON by setting name).
    """
    before = {name: text for name, text in {**shared, **previous}.items() if text is not None}
    sections = sorted({name.partition(".")[0] for name in previous if name in LIVE})

    def find(values: Mapping[str, str]) -> Iterator[Problem]:
        found = in_force(settings, values)
        if not _CHECKED_TOGETHER.isdisjoint(sections):
            yield from found.find_ineffective()
        for name in sections:
            yield from _find_within(getattr(found, name), name)

    known = {each.what for each in find(before)}
    return [each for each in find(shared) if each.what not in known]


def find_caused_harm(
    settings: Settings, shared: Mapping[str, str], previous: Mapping[str, str | None]
) -> list[Problem]:
    """Return those of `find_caused_warnings` for which a change has to be forced."""
    if not any(name.startswith(_MAY_HARM) for name in previous):
        return []
    found = find_caused_warnings(settings, shared, previous)
    return [each for each in found if isinstance(each, NeedsForce)]


def find_unmet_dependencies(section: Any, path: str = "") -> Iterator[Problem]:
    """Yield the problems reported by the ``find_ineffective`` methods of *section* and its
    subsections. Each method reports keys relative to its own section; *path* is prepended."""
    if hasattr(section, "find_ineffective"):
        for problem in section.find_ineffective():
            yield Problem(join_path(path, problem.where), problem.what, problem.hint)
    for field in dataclasses.fields(section):
        if field.metadata:
            yield from _find_within(getattr(section, field.name), join_path(path, field.name))


def _find_within(value: Any, path: str) -> Iterator[Problem]:
    """Yield the unmet dependencies in the *value* of a key, which may be a list of sections."""
    if dataclasses.is_dataclass(value):
        yield from find_unmet_dependencies(value, path)
    elif isinstance(value, tuple) and value and _may_have_dependencies(value[0].__class__):
        for number, item in enumerate(value):
            yield from find_unmet_dependencies(item, f"{path}.{number}")


@cache
def _may_have_dependencies(kind: Any) -> bool:
    """Return whether the type *kind*, or any type within it, has a ``find_ineffective`` method."""
    parts = get_args(kind)
    if dataclasses.is_dataclass(kind):
        parts = tuple(get_type_hints(kind).values())
    return hasattr(kind, "find_ineffective") or any(map(_may_have_dependencies, parts))


def _value_warnings(name: str, text: str) -> tuple[Problem, ...]:
    try:
        reading = parse_stored(LIVE[name], text).findings
    except Exception:
        return ()  # Any release may have written the value; `find_unreadable` reports it.
    return tuple(reading.warnings)
