"""The options that changes take on the console, and their values."""

import re
from collections.abc import Collection, Mapping
from typing import Any

from msgspec import structs

from dns_node.cluster.operations.command import OPERATION_ID_OCTETS
from dns_node.config.durations import parse_duration
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.utf8 import describe_invalid_utf8
from dns_node.service.requests.request import FORCE, NAME_ONLY, NO_OPTIONS, WAITS, Options

VIEW, ZONE = "view", "zone"
NAMES = ("wait", "if-revision", "dry-run", "reason", "operation")
ADDING = (*NAMES, FORCE, NAME_ONLY)
"""The options of verbs that add records."""
TIMES = ("at", "for", "until")
"""The options that say when a change of records begins and ends."""
DRY_RUN = "dry-run"
FLAGS = (DRY_RUN, FORCE, NAME_ONLY)
"""The options that take no value."""
_FIELDS = {
    "wait": "wait", "if-revision": "if_revision", "dry-run": "is_dry_run", "reason": "reason",
    "operation": "operation", FORCE: "is_forced", NAME_ONLY: "is_name_only",
    "at": "at", "for": "duration_s", "until": "until",
}  # fmt: skip
"""The field of `Options` that each option sets."""
REASON_OCTETS_MAX = 1000
REVISION_MAX = 2**63 - 1


def bad_line(what: str, hint: str | Hint | Message = "") -> InputError:
    """Return the error for a console line that can't be understood."""
    return InputError([Problem("", what, hint)])


def join_options(
    at_begin: Options,
    begin_names: Collection[str],
    at_commit: Options,
    commit_names: Collection[str],
) -> Options:
    """Merge the options given at BEGIN and at COMMIT of a transaction. Raises InputError if an
    option has conflicting values."""
    fields = {_FIELDS[name]: getattr(at_begin, _FIELDS[name]) for name in begin_names}
    for name in commit_names:
        value = getattr(at_commit, _FIELDS[name])
        if fields.setdefault(_FIELDS[name], value) != value:
            raise bad_line(f"BEGIN and COMMIT have different values for {name}.", "Give it once.")
    return structs.replace(NO_OPTIONS, **fields)


def options_from(values: Mapping[str, Any]) -> Options:
    """Return the `Options` that have *values*, which are given by the options' names."""
    if not values:
        return NO_OPTIONS
    return structs.replace(NO_OPTIONS, **{_FIELDS[name]: values[name] for name in values})


def read_option(name: str, value: str) -> str | int | bytes:
    """Parse and validate the *value* of the option *name*; options without a value give True."""
    match name:
        case "wait":
            if value.lower() not in WAITS:
                hint = "Use wait=node, wait=quorum or wait=all."
                raise bad_line(f'wait="{value}" is unknown.', hint)
            return value.lower()
        case "if-revision":
            if not value.isascii() or not value.isdigit() or len(value) > 19:
                raise bad_line(f'if-revision="{value[:40]}" is not a revision number.')
            return min(int(value), REVISION_MAX)
        case "operation":
            return _operation_id(value)
        case "at" | "until":
            return value
        case "for":
            if not (duration_s := parse_duration(value)):
                raise bad_line(f'for="{value[:40]}" is not a time like 30s, 5m or 1h30m.')
            return duration_s
        case "reason":
            return _reason(value)
    return True


def _operation_id(value: str) -> bytes:
    if not re.fullmatch(rf"[0-9a-fA-F]{{{2 * OPERATION_ID_OCTETS}}}", value):
        raise bad_line(f'operation="{value[:40]}" is not an operation id (32 hexadecimal digits).')
    return bytes.fromhex(value)


def _reason(value: str) -> str:
    if why := describe_invalid_utf8(value):
        raise bad_line(f"in the reason, {why}.")
    if len(value.encode()) > REASON_OCTETS_MAX:
        raise bad_line(f"the reason is longer than {REASON_OCTETS_MAX} octets.")
    return value
