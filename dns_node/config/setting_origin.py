"""Finds the nodes' local overrides of cluster-wide settings, and the sources of these overrides."""

import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from dns_node.config.cluster_settings import PRIVATE, ClusterSetting
from dns_node.config.environment import PREFIX
from dns_node.config.launch import Launch
from dns_node.config.own_keys import OwnKeys, checksum
from dns_node.config.setting_secrets import Spelling, hashed_ids
from dns_node.config.shared_settings import LIVE, is_in_file, value_at
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.printable import printable

Origin = Literal["file", "environment", "option"]


@dataclass(frozen=True, slots=True)
class Override:
    """A local override of a setting. *value* is its JSON value without secrets; *place* names the
    file, variable or option that sets it."""

    value: Any
    origin: Origin
    place: str


def find_override(launch: Launch, setting: ClusterSetting) -> Override | None:
    """Return the node's local override of *setting*, or None if it uses the cluster-wide value."""
    settings, name = launch.settings, setting.name
    if name not in LIVE or not is_in_file(settings, name):
        return None
    path = name.split(".")
    value = value_at(settings, path)
    if not isinstance(value, int):  # Numbers and booleans may come from an option or a shorthand.
        value = _without_passwords(_written(settings.written, path, setting.default))
        value = Spelling(name, hashed_ids(settings.devices)).hidden(value)
    return Override(value, *_sources(name, config_path(launch))[_source_index(launch, name)])


@dataclass(frozen=True, slots=True)
class Overrides:
    """The local overrides of this node, which has *launch*, and of its connected *peers*, by id."""

    launch: Launch
    peers: Mapping[str, OwnKeys]

    def find_conflicts(self, name: str, values: Sequence[object]) -> Iterator[Problem]:
        """Yield a problem for each node that gives the key *name* none of the parsed *values*."""
        launch, key = self.launch, checksum(name)
        if is_in_file(launch.settings, name) and _own_value(launch, name) not in values:
            yield describe_own_override(launch, name)
        for node, own in sorted(self.peers.items()):
            for other_key, index, value in own.keys:
                if other_key == key and value not in map(checksum, values):
                    yield _describe(node, name, own.file, index)


def summarize_own_keys(launch: Launch) -> OwnKeys:
    """Return the overrides of *launch* for the other members. A witness follows no settings."""
    names = () if launch.node.is_witness else LIVE
    keys = tuple(
        (
            checksum(name),
            _source_index(launch, name),
            0 if name in PRIVATE else checksum(_own_value(launch, name)),
        )
        for name in names
        if is_in_file(launch.settings, name)
    )
    return OwnKeys(printable(config_path(launch))[-200:], keys) if keys else OwnKeys()


def describe_own_override(launch: Launch, name: str) -> Problem:
    """Return the problem that this node's configuration overrides the setting *name*."""
    return _describe(launch.node.id, name, config_path(launch), _source_index(launch, name))


def _describe(node: str, name: str, file: str, index: int) -> Problem:
    origin, place = _sources(name, file)[index]
    where = f"in {place or 'its configuration file'}" if origin == "file" else f"with {place}"
    then = "reload" if origin == "file" else "restart"
    advice = f"Change or remove it there, and {then} that node."
    hint = Hint(f"{advice} SETTINGS with --force stores a value anyway.", page=advice)
    return Problem("", f"node {node} sets {name} {where}, which takes precedence.", hint)


def _sources(name: str, file: str) -> list[tuple[Origin, str]]:
    """Return the origins and places that may set the key *name*. Members exchange their indexes."""
    variable = PREFIX + name.replace(".", "_").upper()
    variables = (variable, f"{variable}_FILE")
    return [("file", file), *(("environment", v) for v in variables), ("option", "--workers")]


def _source_index(launch: Launch, name: str) -> int:
    """Return the index in `_sources` of what sets the key *name* on this node."""
    arguments, sources = launch.arguments, _sources(name, "")
    if name == "workers" and arguments.workers is not None:
        return len(sources) - 1
    return next((at for at, (_, v) in enumerate(sources) if arguments.environment.get(v)), 0)


def _own_value(launch: Launch, name: str) -> object:
    return value_at(launch.settings, name.split("."))


def config_path(launch: Launch) -> str:
    """Return the absolute path of the node's configuration file; '' if it has none."""
    settings = launch.settings
    return settings.source and os.path.join(settings.base_dir, os.path.basename(settings.source))


def _written(document: Any, path: list[str], default: Any) -> Any:
    for part in path:
        if not isinstance(document, dict) or part not in document:
            return default
        document = document[part]
    return document


def _without_passwords(value: Any) -> Any:
    if isinstance(value, list):
        return list(map(_without_passwords, value))
    if isinstance(value, dict):
        return {key: _without_passwords(part) for key, part in value.items() if key != "password"}
    return value
