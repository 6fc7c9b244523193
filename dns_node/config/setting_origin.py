"""Finds a node's local override of a cluster-wide setting, and the source of that override."""

import os
from dataclasses import dataclass
from typing import Any, Literal

from dns_node.config.cluster_settings import ClusterSetting
from dns_node.config.environment import PREFIX
from dns_node.config.launch import Launch
from dns_node.config.setting_secrets import Spelling, hashed_ids
from dns_node.config.shared_settings import LIVE, is_in_file, value_at


@dataclass(frozen=True, slots=True)
class Override:
    """A local override of a setting. *value* is its JSON value without secrets; *place* names the
    file, variable or option that sets it."""

    value: Any
    origin: Literal["file", "environment", "option"]
    place: str


def find_override(launch: Launch, setting: ClusterSetting) -> Override | None:
    """Return the node's local override of *setting*, or None if it uses the cluster-wide value."""
    settings, arguments, name = launch.settings, launch.arguments, setting.name
    if name not in LIVE or not is_in_file(settings, name):
        return None
    path = name.split(".")
    value = value_at(settings, path)
    if not isinstance(value, int):  # Numbers and booleans may come from an option or a shorthand.
        value = _without_passwords(_written(settings.written, path, setting.default))
        value = Spelling(name, hashed_ids(settings.devices)).hidden(value)
    if name == "workers" and arguments.workers is not None:
        return Override(value, "option", "--workers")
    variable = PREFIX + "_".join(path).upper()
    for each in (variable, f"{variable}_FILE"):
        if arguments.environment.get(each):
            return Override(value, "environment", each)
    return Override(value, "file", config_path(launch))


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
