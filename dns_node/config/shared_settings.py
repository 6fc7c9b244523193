"""Configuration keys that can also be set once for the whole cluster.

Their values are rows of the replicated store, like those in `cluster_settings`, but the state
machine does not read them. A key in a node's configuration file overrides the cluster-wide value on
that node.
"""

import dataclasses
import json
from collections.abc import Callable, Iterator, Mapping
from functools import cache, lru_cache, partial
from typing import Any

from dns_node.config.cluster_settings import (
    LARGE,
    PRIVATE,
    QUIET,
    SETTINGS,
    ClusterSetting,
    parse_stored,
)
from dns_node.config.implied_modes import IMPLIED_MODES, implied_by_file
from dns_node.config.key_documents import document_of
from dns_node.config.recursion_default import stored_or_own_default
from dns_node.config.reverse_records import REVERSE_RECORDS
from dns_node.config.schema import General, Settings
from dns_node.config.setting_secrets import with_hashed_references
from dns_node.config.typed_values import UNREADABLE, ParseContext, refuse_invalid_utf8
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.suggestions import nearest

_NODE_LOCAL_KEYS = (
    "zone_files", "zone_dir", "cluster", "http", "recursion.root_hints",
    "logging.query_log", "logging.syslog", "logging.dnstap", "access.recursion_default",
    "recursion.trust_anchors", "recursion.policy.zones", "recursion.shared_cache",
    "limits.disk_reserve_mib", "geo_database", "kerberos",
    "encrypted_dns.certificate", "encrypted_dns.key",
    "backups.directory", "backends.directory", "backends.rndc", "backends.nsd_control",
)  # fmt: skip
"""Keys that can't be set cluster-wide, because they may name files or are specific to one node."""


def _live_settings(section: Any, path: str = "") -> Iterator[ClusterSetting]:
    for field in dataclasses.fields(section):
        here, about = f"{path}{field.name}", field.metadata
        if here in _NODE_LOCAL_KEYS:
            continue
        if about["default"] == {} and dataclasses.is_dataclass(field.type):
            yield from _live_settings(field.type, f"{here}.")
        elif about["is_live"]:
            describe = partial(document_of, section, field)
            yield ClusterSetting(here, about["shape"], describe, about["default"], about["since"])


LIVE = {setting.name: setting for setting in _live_settings(General)}
"""The configuration keys that can be set cluster-wide, by name."""

_HIDDEN = "the reason is not shown, because the value may be secret."

ALL = SETTINGS | {each.name: each for each in (QUIET, REVERSE_RECORDS)} | LIVE
"""Everything that can be set for the whole cluster."""


def node_local_keys(
    section: Any = General, path: str = ""
) -> Iterator[tuple[str, Callable[[], str]]]:
    """Yield each key outside `nodes` that can't be set cluster-wide: its JSON path, and a function
    that returns its documentation."""
    for field in dataclasses.fields(section):
        here, about = f"{path}{field.name}", field.metadata
        if here in ALL:
            continue
        if about["default"] == {} and dataclasses.is_dataclass(field.type):
            yield from node_local_keys(field.type, f"{here}.")
        else:
            yield here, partial(document_of, section, field)


def find_setting(name: str) -> ClusterSetting:
    """Return the setting called *name*; for an unknown name, raise InputError with the most similar
    one."""
    setting = ALL.get(name.lower())
    if setting is not None:
        return setting
    near = nearest(name, ALL, 0.5)
    hint = f"Did you mean {near}?" if near else Hint("SETTINGS all lists them.")
    raise InputError([Problem(name[:80], "is not a cluster setting.", hint)])


def is_in_file(settings: Settings, name: str) -> bool:
    """Return whether the configuration file sets the key *name*, one of its subkeys, or an
    enclosing section as a single value."""
    return _is_among(name, settings.given)


@lru_cache(maxsize=2 * len(LIVE))  # `in_force` asks for all names in turn.
def _is_among(name: str, keys: tuple[str, ...]) -> bool:
    return any(f"{name}.".startswith(f"{key}.") or key.startswith(f"{name}.") for key in keys)


def in_force(settings: Settings, shared: Mapping[str, str]) -> Settings:
    """Return *settings* with the cluster-wide values in *shared* (JSON by name) applied to all keys
    that the file does not set.

    Invalid parts of a value are skipped (see `find_unreadable`).
    """
    for name, setting in LIVE.items():
        if is_in_file(settings, name):
            continue
        value, _ = _read(setting, stored_or_own_default(settings, name, shared.get(name)))
        path = name.split(".")
        old = value_at(settings, path)
        # Even an equal long list is replaced, because identical entries are faster to compare.
        if value is not old and (name in LARGE or value != old):
            settings = _with_value(settings, path, value)
    return with_hashed_references(settings)


def with_implied_modes(settings: Settings) -> Settings:
    """Return the *settings* of a file with the modes that its lists imply."""
    for each in IMPLIED_MODES:
        if mode := implied_by_file(settings, each.mode_key):
            settings = _with_value(settings, each.mode_key.split("."), mode)
    return settings


def read_shared(name: str, text: str | None) -> Any:
    """Return the effective value of the key *name* for the stored JSON *text* (None: the default).
    Invalid parts are skipped."""
    return _read(LIVE[name], text)[0]


def preparse_large(stored: Callable[[str], str | None]) -> None:
    """Parse the large settings, whose JSON *stored* returns by name, so that other threads find the
    values in the cache of `parse_stored`."""
    for name in LARGE.keys() & LIVE.keys():
        read_shared(name, stored(name))


def effective_value(settings: Settings, name: str, text: str | None) -> Any:
    """Return the value of the key *name* from the configuration file, or else from its stored JSON
    *text*, behind which *settings* may lag."""
    if is_in_file(settings, name):
        return value_at(settings, name.split("."))
    return read_shared(name, stored_or_own_default(settings, name, text))


def find_unreadable(settings: Settings, shared: Mapping[str, str]) -> dict[str, str]:
    """Return {name: reason} for the cluster-wide values in *shared* that are partly or wholly
    invalid. Keys that the configuration file overrides are skipped."""
    found = {}
    for name, text in shared.items():
        if name in LIVE and not is_in_file(settings, name) and (why := _read(LIVE[name], text)[1]):
            found[name] = _HIDDEN if name in PRIVATE else why
    return found


def _read(setting: ClusterSetting, text: str | None) -> tuple[Any, str]:
    """Parse the stored JSON *text* (None: the default). Return the value, and the reason why parts
    of it were skipped ('' if none were).

    Any release may have written *text*, and an error in it must not affect the other settings. The
    valid items of a list are kept: replacing a long list of clients with the default might allow
    every client.
    """
    if text is None:
        return _default(setting.name), ""
    try:
        value, reading, _ = parse_stored(setting, text)
        if value is UNREADABLE:
            value = _read_valid_items(setting, text)
        why: str = AlarmText.of(*reading.problems, separator=" ")
    except Exception as error:
        value, why = UNREADABLE, f"{type(error).__name__}: {error}."
    return _default(setting.name) if value is UNREADABLE else value, why


@lru_cache(maxsize=len(LARGE))
def _read_valid_items(setting: ClusterSetting, text: str) -> Any:
    return _read_json(setting, _keep_valid_items(setting, json.loads(text)), ParseContext("/"))


@cache
def _default(name: str) -> Any:
    return LIVE[name].shape.read(LIVE[name].default, name, ParseContext("/"))


def _read_json(setting: ClusterSetting, raw: Any, reading: ParseContext) -> Any:
    if refuse_invalid_utf8(raw, setting.name, reading):
        return UNREADABLE
    return setting.shape.read(raw, setting.name, reading)


def _keep_valid_items(setting: ClusterSetting, raw: Any) -> Any:
    """Return the list or object *raw* without the items that can't be read."""

    def is_valid(part: Any) -> bool:
        return _read_json(setting, part, ParseContext("/")) is not UNREADABLE

    if isinstance(raw, list):
        return [item for item in raw if is_valid([item])]
    if isinstance(raw, dict):
        return {name: item for name, item in raw.items() if is_valid({name: item})}
    return raw


def value_at(section: Any, path: list[str]) -> Any:
    """Return the value at *path*, a list of nested key names, in the parsed *section*."""
    for part in path:
        section = getattr(section, part)
    return section


def _with_value(section: Any, path: list[str], value: Any) -> Any:
    name, *rest = path
    if rest:
        value = _with_value(getattr(section, name), rest, value)
    return dataclasses.replace(section, **{name: value})
