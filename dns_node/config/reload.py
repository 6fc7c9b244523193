"""The effects of a configuration reload: which keys take effect at once ("live" keys), and which
wait for a restart."""

import dataclasses
import json
from dataclasses import dataclass
from typing import Any

from dns_node.config.cluster_settings import PRIVATE
from dns_node.config.launch import Launch, prepare, with_secondaries
from dns_node.config.nodes import ZoneFile
from dns_node.config.schema import Settings
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.section import leaves
from dns_node.config.setting_secrets import hashed_ids, hide_in_setting
from dns_node.config.shared_settings import is_in_file

_SHOWN_CHARACTERS_MAX = 4000


@dataclass(frozen=True, slots=True)
class KeyDifference:
    """One changed key: its JSON path, and its old and new values as JSON text."""

    path: str
    before: str
    after: str

    def __str__(self) -> str:
        if any(self.path.endswith(name) for name in PRIVATE):
            return f"{self.path} has changed"
        if len(self.before) + len(self.after) > _SHOWN_CHARACTERS_MAX:
            return f"{self.path} has changed"
        return f"{self.path}: {self.before} -> {self.after}"


@dataclass(frozen=True, slots=True)
class Plan:
    """The keys that a reload changes at once (*live*), and those that wait for the next start
    (*restart*)."""

    live: tuple[KeyDifference, ...]
    restart: tuple[KeyDifference, ...]


def reread(launch: Launch) -> tuple[Launch, Plan]:
    """Reload the configuration file; return the updated *launch* and the changed keys.

    Only keys that can change live get their new values; the others keep the values with which the
    running processes were started. Raises InputError if the file is invalid; nothing changes then.
    """
    reloaded = prepare(launch.arguments)
    if not is_in_file(launch.settings, SECONDARIES):  # The copy of the settings may lack them.
        reloaded = with_secondaries(reloaded, launch.settings.transfers.secondaries)
    settings = _with_live_keys(launch.settings, reloaded.settings)
    entry = launch.settings.nodes[launch.node.id]
    zone_files = reloaded.settings.nodes[launch.node.id].zone_files
    nodes = {launch.node.id: dataclasses.replace(entry, zone_files=zone_files)}
    settings = dataclasses.replace(
        settings,
        nodes={**launch.settings.nodes, **nodes},
        given=reloaded.settings.given,
        warnings=reloaded.settings.warnings,
        written=reloaded.settings.written,
    )
    node = dataclasses.replace(
        launch.node, zone_files=reloaded.node.zone_files, server_id=reloaded.node.server_id
    )
    now = dataclasses.replace(launch, settings=settings, node=node, overridden=reloaded.overridden)
    return now, plan(launch.settings, reloaded.settings, launch.node.id)


def _with_live_keys(old: Any, new: Any) -> Any:
    """Return the section *old*, with values from *new* for all keys that need no restart."""
    changed = {}
    for field in dataclasses.fields(old):
        before, after = getattr(old, field.name), getattr(new, field.name)
        is_section = dataclasses.is_dataclass(before) and field.metadata.get("default") == {}
        if field.metadata.get("is_live") and not is_section:
            changed[field.name] = after
        elif dataclasses.is_dataclass(before) and dataclasses.is_dataclass(after):
            changed[field.name] = _with_live_keys(before, after)
    return dataclasses.replace(old, **changed)


def plan(
    old: Settings, new: Settings, node_id: str, shown_max: int = _SHOWN_CHARACTERS_MAX
) -> Plan:
    """Return the keys that differ between *old* and *new* for the node *node_id*, split into those
    that apply at once and those that need a restart. Values longer than *shown_max* are cut.

    The entries of other nodes don't matter: the cluster, not the file, knows the members'
    addresses.  If this node's entry was removed, the running node keeps its settings until it
    stops.
    """
    live: list[KeyDifference] = []
    restart: list[KeyDifference] = []
    before = {path: (value, is_live) for path, value, is_live in leaves(old)}
    before.update(_node_values(old, node_id))
    after = {path: (value, is_live) for path, value, is_live in leaves(new)}
    after.update(_node_values(new, node_id))
    for path in [*before, *(path for path in after if path not in before)]:
        old_value, is_live = before.get(path, (None, False))
        new_value, _ = after.get(path, (None, False))
        if old_value != new_value:
            hashes = hashed_ids((*old.devices, *new.devices))
            texts = (
                hide_in_setting(path, _beginning(each, shown_max), hashes)
                for each in (old_value, new_value)
            )
            difference = KeyDifference(path, *texts)
            (live if is_live else restart).append(difference)
    return Plan(tuple(live), tuple(restart))


def _node_values(settings: Settings, node_id: str) -> dict[str, tuple[object, bool]]:
    if node_id not in settings.nodes:
        return {}
    entry = leaves(settings.nodes[node_id], f"nodes.{node_id}")
    return {path: (value, is_live) for path, value, is_live in entry}


def _beginning(value: object, shown_max: int) -> str:
    """Return the JSON of *value*, or a beginning of it that is longer than *shown_max*."""
    text = ""
    for part in json.JSONEncoder(default=_to_json, ensure_ascii=False).iterencode(value):
        text += part
        if len(text) > shown_max:
            break
    return text


def _shown(value: object) -> str:
    return json.dumps(value, default=_to_json, ensure_ascii=False)


def _to_json(value: Any) -> Any:
    """Convert *value*, which `json` can't serialize, to its form in a configuration file, omitting
    keys that have their default."""
    if isinstance(value, ZoneFile) and value.origin is None:
        return value.file
    if not dataclasses.is_dataclass(value) or type(value).__str__ is not object.__str__:
        return str(value)
    found = {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    defaults = {
        field.name: _shown(field.metadata["default"])
        for field in dataclasses.fields(value)
        if "default" in field.metadata
    }
    return {
        name: part
        for name, part in found.items()
        if name not in defaults or _beginning(part, len(defaults[name])) != defaults[name]
    }
