"""Reads configuration keys from environment variables, for containers.

A variable's name is `DNS_NODE_` followed by the key in upper case, with `_` for each dot:
`DNS_NODE_QUERY_LOC`, `DNS_NODE_LOGGING_LEVEL`. With the suffix `_FILE`, the variable names a file
that contains the value. An unknown variable is an error, like an unknown key in a file: otherwise a
misspelt access restriction would leave the server open to everybody.
"""

import dataclasses
import re
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Final

from dns_node.config.cluster_settings import SETTINGS
from dns_node.config.nodes import NodeEntry
from dns_node.config.schema import General
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    read_loosely,
    refuse_invalid_utf8,
)
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.suggestions import nearest
from dns_node.diagnostics.utf8 import decode_text_file

PREFIX: Final = "DNS_NODE_"
VALUE_CHARACTERS_MAX: Final = 64 * 1024

_OTHER_VARIABLES: Final = frozenset(PREFIX + name for name in (
    "AUTOMATION_TOKEN_FILE", "IMAGE", "PUBLISHED_AT", "RESYNC_S", "CA_FILE",
    "ADMIN_PASSWORD", "CONFIG", "DATA_PATH", "HOME", "ID", "INHERITED", "JOIN", "JOIN_TOKEN",
    "METRICS_EXEC", "PASSPHRASE", "PREPARE", "PYTHON", "SITE", "START", "TOKEN", "URL",
    "FUZZ_STORE", "SOURCES", "STALE_ROUNDS",
))  # fmt: skip
"""Known variables that are not configuration keys. The command line, scripts, clients and tests use
them."""

_KUBERNETES_VARIABLE: Final = re.compile(
    r"DNS_NODE(_\w+)?_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)"
)
_SERVICE_PORT: Final = re.compile(r"DNS_NODE(_\w+)?_PORT=(tcp|udp|sctp)://.*")
"""Matches the variables that Kubernetes sets in each container for services whose names begin with
``dns-node``."""


@dataclasses.dataclass(frozen=True, slots=True)
class FromEnvironment:
    """The node-specific and the general keys found in the environment, structured as in a
    configuration file."""

    node: dict[str, Any]
    general: dict[str, Any]


@cache
def variables() -> dict[str, tuple[tuple[str, ...], Shape]]:
    """Map each supported environment variable to the path and the parser of the key that it sets.
    The paths of per-node keys begin with ``nodes``."""
    found = {_variable(path): (path, shape) for path, shape in _keys(General, ())}
    own = {_variable(path): (("nodes", *path), shape) for path, shape in _keys(NodeEntry, ())}
    return found | own


def own_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables in *environment* that `read_environment` does not ignore: those that set
    configuration keys, and unknown ``DNS_NODE_*`` variables."""
    known = variables()
    return {
        name: text
        for name, text in environment.items()
        if name.removesuffix("_FILE") in known or _is_unknown(name, text)
    }


def _is_unknown(name: str, text: str) -> bool:
    """Return whether a non-empty variable has our prefix but an unknown name."""
    if not name.startswith(PREFIX) or not text:
        return False
    plain = name.removesuffix("_FILE")
    if plain in variables() or plain in _OTHER_VARIABLES or name in _OTHER_VARIABLES:
        return False
    return not (_KUBERNETES_VARIABLE.fullmatch(name) or _SERVICE_PORT.fullmatch(f"{name}={text}"))


def _refuse(name: str, reading: ParseContext) -> None:
    plain = name.removesuffix("_FILE")
    for setting in SETTINGS:
        if plain == _variable(tuple(setting.split("."))):
            hint = f"Run this on the console of any node: SETTINGS {setting} VALUE."
            reading.refuse(name, "is a setting of the whole cluster, not of one node.", hint)
            return
    near = nearest(plain, [*variables(), *_OTHER_VARIABLES], 0.5)
    hint = f"Did you mean {near}? " if near else ""
    reading.refuse(name, "is not a known variable.", f"{hint}Correct it, or remove it.")


def _variable(path: tuple[str, ...]) -> str:
    return PREFIX + "_".join(path).upper()


def _keys(section: Any, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Shape]]:
    for field in dataclasses.fields(section):
        here = (*path, field.name)
        if field.metadata["default"] == {} and dataclasses.is_dataclass(field.type):
            yield from _keys(field.type, here)
        else:
            yield here, field.metadata["shape"]


def read_environment(environment: Mapping[str, str], base_dir: str) -> FromEnvironment:
    """Return the configuration keys that are set in *environment*.

    Raises InputError that lists every problem with the name of its variable. Variables that
    Kubernetes sets, such as ``DNS_NODE_SERVICE_HOST``, are ignored.
    """
    found, reading = FromEnvironment({}, {}), ParseContext(base_dir)
    for name, text in environment.items():
        if _is_unknown(name, text):
            _refuse(name, reading)
    for name, (path, shape) in variables().items():
        text = environment.get(name) or _read_value_file(
            environment.get(f"{name}_FILE"), name, reading
        )
        if not text:
            continue
        value = read_loosely(text, shape)
        if (
            refuse_invalid_utf8(value, name, reading)
            or shape.read(value, name, reading) is UNREADABLE
        ):
            continue
        place = found.node if path[0] == "nodes" else found.general
        *sections, key = path[path[0] == "nodes" :]
        for section in sections:
            place = place.setdefault(section, {})
        place[key] = value
    if reading.problems:
        raise InputError(reading.problems)
    return found


def _read_value_file(file: str | None, name: str, reading: ParseContext) -> str:
    if not file:
        return ""
    try:
        with open(file, "rb") as opened:
            return decode_text_file(opened.read(VALUE_CHARACTERS_MAX), file).strip()
    except OSError as error:
        reading.refuse(f"{name}_FILE", f"{file} can't be read: {error}.")
        return ""
