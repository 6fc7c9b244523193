"""Validates the settings imported from another nameserver, and lays them out as a fragment of the
dns-node configuration file."""

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import fields, replace
from typing import Any, Final

from dns_node.config.load import merged, parse_settings
from dns_node.config.nodes import NodeEntry
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.model.configuration import OtherConfiguration
from dns_node.integrations.importing.model.differences import Difference
from dns_node.integrations.importing.setting_gaps import gap_without

_OF_NODE: Final = frozenset(field.name for field in fields(NodeEntry))
_NEEDED: Final = {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:53"}
_FILE_SETTINGS: Final = ("recursion.root_hints", "recursion.trust_anchors")
"""The settings whose validation reads the file that they name."""


def in_file(settings: Mapping[str, Any], node_id: str) -> dict[str, Any]:
    """Return *settings* in the layout of the configuration file, with per-node keys under ``nodes``
    and *node_id*."""
    own = {name: value for name, value in settings.items() if name in _OF_NODE}
    general = {name: value for name, value in settings.items() if name not in _OF_NODE}
    return {**general, "nodes": {node_id: own}} if own else general


def with_valid_settings(found: OtherConfiguration, node_id: str) -> OtherConfiguration:
    """Return *found* without the settings that fail our validation; each of them is added to its
    problems."""
    settings, left = in_file(found.settings, node_id), list(found.left)
    while settings:
        try:
            parse_settings(merged({"nodes": {node_id: _NEEDED}}, settings))
            break
        except InputError as error:
            removed = [one for one in error.problems if _remove(settings, one.where.split("."))]
            left += (
                Difference(
                    one.where, f"not imported: {one.what}", one.hint, gap=gap_without(one.where)
                )
                for one in removed
            )
            if not removed:
                break
    own = settings.pop("nodes", {}).get(node_id, {})
    return replace(found, settings={**own, **settings}, left=tuple(left))


def without_file_settings(found: OtherConfiguration) -> OtherConfiguration:
    """Return *found* without the settings that would make the importer read a file of this machine;
    each of them is added to its problems."""
    settings = deepcopy(dict(found.settings))
    hint = "Copy the file to the node, and set this key in its configuration."
    left = [
        Problem(name, "not imported: it names a file.", hint)
        for name in _FILE_SETTINGS
        if _remove(settings, name.split("."))
    ]
    return replace(found, settings=settings, left=(*found.left, *left))


def _remove(settings: dict[str, Any], path: list[str]) -> bool:
    """Remove the key at *path*, or its first ancestor whose value is not a section; return whether
    anything was removed."""
    for key in path[:-1]:
        if not isinstance(settings.get(key), dict):
            path = [key]
            break
        settings = settings[key]
    return settings.pop(path[-1], None) is not None
