"""Settings that the Raft state machine reads when it applies a command, and that must therefore be
the same on all nodes. Each has an entry in `SETTINGS`.

Their values are rows of the replicated store. They are changed like records, with history and UNDO,
and take effect on every node at once. No I/O: the console, the HTTP API and the state machine all
use these functions.
"""

import json
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, lru_cache
from typing import Any, NamedTuple

import msgspec

from dns_node.config.repeated_keys import find_repeated_key
from dns_node.config.route_names import ROUTES, SETS_SINCE
from dns_node.config.secondary_list import SECONDARIES, SECONDARY_ROWS_SINCE, SecondariesParser
from dns_node.config.stored_json import GrowingListDecoder, compose_value
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    boolean,
    first_problems,
    read_loosely,
    refuse_invalid_utf8,
    whole,
)
from dns_node.diagnostics.errors import InputError, Problem

DEFAULT = "default"
"""The word that resets a setting to its default."""
VALUE_CHARACTERS_MAX = 60_000

RECURSION = "access.recursion"
CONFIRMED = " "
"""Ends each stored value of `access.recursion`, unless a release up to 1.2 wrote it: see
`recursion_default`. It is whitespace, so that those releases can still read the JSON."""

VIEWS = "views"
LARGE = {
    VIEWS: 3,
    "recursion.policy.allowed_names": 6,
    "recursion.policy.blocked_names": 6,
    "devices": 7,
    "reverse_records": 9,
    "local_names": 9,
    "device_rules": 11,
    ROUTES: SETS_SINCE,
    SECONDARIES: SECONDARY_ROWS_SINCE,
}
"""The settings that may be large, each with the first store schema that allows it."""
LARGE_OCTETS_MAX = 1 << 20
"""Maximum stored size of a large setting: enough for 20,000 networks of any length. The state
machine checks this limit, so changing it requires a new store schema."""
_LARGER_MIB = {"devices": 2, "device_rules": 2, "local_names": 2, SECONDARIES: 12}
"""The settings that may be larger once their entries are rows."""
_SIZE_HINTS = {
    VIEWS: "Merge networks that are neighbours.",
    ROUTES: "Put domains with the same servers into a domain set.",
    SECONDARIES: "List the zones in a catalog.",
}
LARGE_TEXT_MAX = 4 * LARGE_OCTETS_MAX
"""Maximum length of a large setting as the user enters it, including whitespace."""


@dataclass(frozen=True, slots=True, eq=False)
class ClusterSetting:
    """The declaration of one cluster-wide setting; *describe* returns its documentation, and
    *default* is a JSON value.

    *since* is the store schema that introduced the setting. If the state machine reads a setting, a
    release may change its type or its default only together with the schema.
    """

    name: str
    shape: Shape
    describe: Callable[[], str]
    default: Any
    since: int = 1


RECORDS_PER_TYPE = ClusterSetting(
    "limits.records_per_type",
    whole(1, 5000),
    lambda: (
        "The maximum number of records of one type at one name. The records must also fit "
        "into one DNS "
        "message of 64 KiB."
    ),
    5000,
)
TYPES_PER_NAME = ClusterSetting(
    "limits.types_per_name",
    whole(1, 1000),
    lambda: "The maximum number of record types at one name.",
    100,
)

SETTINGS = {setting.name: setting for setting in (RECORDS_PER_TYPE, TYPES_PER_NAME)}

QUIET = ClusterSetting(
    "quiet",
    boolean(),
    lambda: (
        "Send no NOTIFY, no zones to backends and no alarms to a webhook. A restore from a backup "
        "turns this on. Turn it off when the cluster replaces the old one."
    ),
    False,
)
"""The setting that suppresses all messages to other servers. The state machine does not read it. It
can't be set in a configuration file, so that a single change turns it off on all nodes."""

PRIVATE = ("alarms.webhook",)
"""Settings whose values may contain a secret: the history and the log don't show them."""


class ParsedValue(NamedTuple):
    """The parsed *value* of a setting, or UNREADABLE, and the parser's *findings*.
    *is_stored_form* says whether its text can be stored as it is."""

    value: Any
    findings: ParseContext
    is_stored_form: bool


def parse_stored(setting: ClusterSetting, text: str) -> ParsedValue:
    """Parse the JSON *text* of *setting*. Raises ValueError or RecursionError if it is not JSON.
    The result is shared, because each change needs the same values many times."""
    return _cached_parser(setting)(text)


@cache
def _cached_parser(setting: ClusterSetting) -> Callable[[str], ParsedValue]:
    decoder, secondaries = GrowingListDecoder(), SecondariesParser(setting.shape)

    @lru_cache(maxsize=2 if setting.name == SECONDARIES else 4)
    def parse(text: str) -> ParsedValue:
        reading = ParseContext("/", schema=setting.since)
        if setting.name == SECONDARIES:
            with suppress(ValueError, msgspec.DecodeError):
                return ParsedValue(secondaries.parse(text), reading, True)
        try:
            raw, is_compact = decoder.decode(text)
        except ValueError, msgspec.DecodeError:  # This decoder accepts only valid UTF-8.
            raw, is_compact = json.loads(text), False
            if refuse_invalid_utf8(raw, setting.name, reading):
                return ParsedValue(UNREADABLE, reading, False)
        value = setting.shape.read(raw, setting.name, reading)
        is_final = not (reading.problems or reading.stored_forms or raw == setting.default)
        return ParsedValue(value, reading, is_final and is_compact)

    return parse


def parse_setting(setting: ClusterSetting, text: str) -> str | None:
    """Validate *text* and return the value to store: JSON, or None for the default.

    Text that is not JSON is treated as a string or, where a list is expected, as comma-separated
    items. Raises InputError that describes the valid values.
    """
    is_large_list = setting.name in LARGE and len(text) <= large_text_max(setting.name)
    if is_large_list and text.startswith("[") and len(text) <= large_octets_max(setting.name):
        with suppress(ValueError, RecursionError):
            if parse_stored(setting, text).is_stored_form:
                return text
    if text.lower() == DEFAULT:
        return None
    raw = read_loosely(text, setting.shape)
    if setting.shape.is_list and text.startswith('["') and "]" not in text:
        raise InputError([Problem(setting.name, 'the list has no closing "]".')])
    if is_large_list:
        with suppress(RecursionError):
            check_size(setting.name, len(compose_value(raw)))
    if raw is False and _may_be_switched_off(setting):
        raw = None  # Over HTTP, null means the default, so false is used for "off".
    reading = ParseContext("/")
    most = large_text_max(setting.name) if setting.name in LARGE else VALUE_CHARACTERS_MAX
    if len(text) > most:
        reading.refuse(setting.name, f"the value is longer than {most} characters.")
    elif setting.name not in SETTINGS and (key := find_repeated_key(f"[{text}]")) is not None:
        reading.refuse(setting.name, f"the key {json.dumps(key[:80])} appears twice in one object.")
    elif setting.name in SETTINGS or not refuse_invalid_utf8(raw, setting.name, reading):
        # The state machine validates the settings in SETTINGS, so its errors for them must be the
        # same in every release.
        setting.shape.read(raw, setting.name, reading)
    if reading.problems:
        raise InputError(first_problems(reading.problems))
    if reading.stored_forms:
        raw = _with_stored_forms(raw, setting.name, reading)
    stored = json.dumps(raw, separators=(",", ":"))
    check_size(setting.name, len(stored))
    if setting.name == RECURSION:
        return stored + CONFIRMED  # Even the built-in default is stored: a node may have another.
    return None if raw == setting.default else stored


def _with_stored_forms(value: Any, path: str, reading: ParseContext) -> Any:
    """Return the JSON *value* at *path* with its durations in their canonical form."""
    if isinstance(value, dict):
        return {key: _with_stored_forms(value[key], f"{path}.{key}", reading) for key in value}
    if isinstance(value, list):
        return [_with_stored_forms(item, f"{path}.{at}", reading) for at, item in enumerate(value)]
    return reading.stored_forms.get(path, value)


def large_octets_max(name: str) -> int:
    """Return the maximum stored size of the large setting *name*."""
    return _LARGER_MIB.get(name, 1) * LARGE_OCTETS_MAX


def large_text_max(name: str) -> int:
    """Return the maximum length of the large setting *name* as the user enters it."""
    return max(LARGE_TEXT_MAX, large_octets_max(name) + LARGE_OCTETS_MAX)


def check_size(name: str, size_octets: int) -> None:
    """Raise InputError if a value of *size_octets* is too large for the setting *name*."""
    if size_octets > large_octets_max(name):
        what = f"the value takes more than {large_octets_max(name) >> 20} MiB."
        raise InputError([Problem(name, what, _SIZE_HINTS.get(name, ""))])


def is_large(name: str, schema: int) -> bool:
    """Return whether the setting *name* may be large in a store with *schema*."""
    return name in LARGE and schema >= LARGE[name]


def value_schema(setting: ClusterSetting, stored: str) -> int:
    """Return the oldest store schema whose releases all follow the valid JSON value *stored*."""
    return parse_stored(setting, stored).findings.schema


def _may_be_switched_off(setting: ClusterSetting) -> bool:
    """Return whether *setting* has a string as its default and also accepts null."""
    is_text = isinstance(setting.default, str)
    return is_text and setting.shape.read(None, setting.name, ParseContext("/")) is None


@cache
def _default(name: str) -> Any:
    return read_setting(SETTINGS[name], json.dumps(SETTINGS[name].default))


def read_setting(setting: ClusterSetting, stored: str | None) -> Any:
    """Parse the stored JSON value of *setting*; return its default if *stored* is None."""
    if stored is None:
        return _default(setting.name)
    return setting.shape.read(json.loads(stored), setting.name, ParseContext("/"))


def shown_value(setting: ClusterSetting, stored: str | None) -> str:
    """Return the current value in the form that `parse_setting` reads."""
    return json.dumps(setting.default) if stored is None else stored.removesuffix(CONFIRMED)
