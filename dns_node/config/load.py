"""Read a configuration file into `Settings`, and report all of its problems at once."""

import dataclasses
import os
import re
import shlex
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

lazy from ruamel.yaml.error import MarkedYAMLError, YAMLError

from dns_node.config.address import parse_address
from dns_node.config.cluster_settings import RECURSION
from dns_node.config.consistency import check_consistency, find_tcp_listener
from dns_node.config.nodes import NodeEntry
from dns_node.config.other_programs import DIRECTDNSONLY, name_by_keys, name_by_text
from dns_node.config.sample_files import is_sample
from dns_node.config.schema import General, Settings
from dns_node.config.section import read_section, refuse_unknown_key
from dns_node.config.setting_secrets import with_hashed_references
from dns_node.config.shared_settings import with_implied_modes
from dns_node.config.source_text import parse_json, read_source
from dns_node.config.typed_values import UNREADABLE, ParseContext, refuse_invalid_utf8, shown_json
from dns_node.diagnostics.errors import InputError, Problem
lazy from dns_node.config.yaml_text import load_yaml

_NODE_ID = re.compile(r"[A-Za-z0-9_-]{1,32}\Z")

STANDALONE_DATA_DIR: Final = "data/alone"
"""The data directory of a node that runs without a configuration file. It differs from data/node-0,
which belongs to node 0 of dns-config.json, because a single-node cluster can't become part of that
three-node cluster."""

ALONE: Final = {
    "raft_loc": "127.0.0.1:4321",
    "query_loc": ["127.0.0.1:10053", "[::1]:10053"],
    "kv_loc": ["127.0.0.1:8300", "[::1]:8300"],
    "http_loc": "127.0.0.1:8080",
    "data_dir": STANDALONE_DATA_DIR,
}
"""Default settings of a single-node cluster that runs without a configuration file."""

_BUILT_IN_SERVICES: Final = {"kv_loc": "the key-value protocol", "http_loc": "the web page"}

SAMPLE: Final = "zone-files/zf0.txt"
"""The sample zone file. A node without a configuration file loads it if it exists, no other zone
file is given, and only this machine can reach the node."""


def load(
    path: str, *, may_lack_nodes: bool = False, above: Mapping[str, Any] | None = None
) -> Settings:
    """Return the settings in the configuration file *path*. Relative paths in the file are resolved
    against its directory.

    Raises InputError with every problem: with ``file:line:column`` for invalid JSON, otherwise with
    the JSON path of each key. With *may_lack_nodes* (for a joining node), the list of nodes may be
    missing. The keys in *above* override those in the file.
    """
    text = read_source(path)
    try:
        value = parse_document(path, text)
    except InputError:
        _refuse_foreign(path, name_by_text(text))
        raise
    _refuse_foreign(path, name_by_keys(value))
    return parse_settings(
        merged(value, above or {}) if isinstance(value, dict) else value,
        base_dir=os.path.dirname(os.path.abspath(path)),
        source=path,
        may_lack_nodes=may_lack_nodes,
    )


def _refuse_foreign(path: str, program: str) -> None:
    """Raise InputError if the file at *path* belongs to another *program*."""
    if not program:
        return
    words = "import --directdnsonly" if program == DIRECTDNSONLY else "import"
    hint = f"Start the node without it, then import it: dns-node {words} {shlex.quote(path)}"
    raise InputError([Problem(path, f"this is the configuration of {program}.", hint)])


def merged(below: Mapping[str, Any], above: Mapping[str, Any]) -> dict[str, Any]:
    """Merge two nested mappings recursively; the values in *above* override those in *below*."""
    both = {
        name: merged(below[name], value)
        if isinstance(value, dict) and isinstance(below.get(name), dict)
        else value
        for name, value in above.items()
    }
    return {**below, **both}


def embedded(
    base_dir: str,
    own: Mapping[str, Any] | None = None,
    general: Mapping[str, Any] | None = None,
    node_id: str = "0",
) -> Settings:
    """Return the settings that apply without a configuration file: a cluster of one node, with its
    data in ``data/alone`` and its zone in ``zone-files/zf0.txt`` below *base_dir*.

    *own* overrides keys of the node's entry, and *general* sets top-level keys. Raises InputError
    if a value is invalid.
    """
    sample = [SAMPLE] if os.path.exists(os.path.join(base_dir, SAMPLE)) else []
    entry = {**ALONE, "zone_files": sample, **(own or {})}

    def parse_without(keys: Iterable[str]) -> Settings:
        nodes = {node_id: {**entry, **{key: [] for key in keys}}}
        return parse_settings({**(general or {}), "nodes": nodes}, base_dir=base_dir)

    # Turn off a built-in listener if it conflicts with an address that the user chose.
    built_in = [key for key in _BUILT_IN_SERVICES if key not in (own or {})]
    unfinished = parse_without(built_in)
    chosen = unfinished.nodes[node_id]
    is_public = unfinished.node(node_id).is_reachable or not chosen.raft_loc.is_loopback
    if is_public and "zone_files" not in (own or {}) and is_sample(os.path.join(base_dir, SAMPLE)):
        entry["zone_files"] = []
    advice = {}
    for key in built_in:
        texts = ALONE[key]
        places = [parse_address(text) for text in ([texts] if isinstance(texts, str) else texts)]
        if conflicting_key := find_tcp_listener(chosen, places):
            advice[key] = (
                f"port {places[0].port} is taken by {conflicting_key}, so "
                f"{_BUILT_IN_SERVICES[key]} is off. To enable it, set "
                f"DNS_NODE_{key.upper()}=127.0.0.1:{places[0].port + 100}."
            )
    settings = parse_without(advice)
    return dataclasses.replace(settings, advice=(*settings.advice, *advice.values()))


def parse_settings(
    value: Any, *, base_dir: str = "/", source: str = "", may_lack_nodes: bool = False
) -> Settings:
    """Return the settings in *value*, a configuration that is already decoded from JSON. Raises
    InputError with every problem found."""
    reading = ParseContext(base_dir)
    if not isinstance(value, dict):
        raise InputError([Problem(source, f"expected an object, found {shown_json(value)}.")])
    if refuse_invalid_utf8(value, "", reading):
        raise InputError(_in_file(source, reading.problems))
    nodes = _read_nodes(value, reading, may_lack_nodes)
    general_keys = {name: part for name, part in value.items() if name != "nodes"}
    general = _read_general(general_keys, reading)
    if reading.problems:
        raise InputError(_in_file(source, reading.problems))
    settings = Settings(
        **{field.name: getattr(general, field.name) for field in dataclasses.fields(General)},
        nodes=nodes,
        source=source,
        base_dir=base_dir,
        advice=(),
        given=tuple(_paths(general_keys)),
        warnings=tuple(reading.warnings),
        written=general_keys,
    )
    clients = settings.access.recursion_default
    if clients is not None and RECURSION not in settings.given:
        access = dataclasses.replace(settings.access, recursion=clients)
        settings = dataclasses.replace(settings, access=access)
    settings = with_hashed_references(with_implied_modes(settings))
    problems, advice = check_consistency(settings)
    if problems:
        raise InputError(_in_file(source, problems))
    return dataclasses.replace(settings, advice=tuple(advice))


def _paths(value: Mapping[str, Any], path: str = "") -> Iterator[str]:
    for name, part in value.items():
        if isinstance(part, dict):
            yield from _paths(part, f"{path}{name}.")
        else:
            yield f"{path}{name}"


def _read_general(value: dict[str, Any], reading: ParseContext) -> Any:
    # "nodes" is a key of the file but not of General; list it, so that "node" gets the right
    # suggestion.
    known = {field.name: field for field in dataclasses.fields(General)}
    unknown = [name for name in value if name not in known]
    for name in unknown:
        refuse_unknown_key(name, {**known, "nodes": None}, "", reading)
    known_keys = {name: part for name, part in value.items() if name in known}
    return read_section(General, known_keys, "", reading)


def _read_nodes(
    value: dict[str, Any], reading: ParseContext, may_lack_nodes: bool
) -> dict[str, NodeEntry]:
    nodes = value.get("nodes", {} if may_lack_nodes else None)
    if not isinstance(nodes, dict) or not (nodes or may_lack_nodes):
        found = "nothing" if nodes is None else "none" if nodes == {} else shown_json(nodes)
        hint = 'For example {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}.'
        reading.refuse("nodes", f"expected an object with at least one node, found {found}.", hint)
        return {}
    entries = {}
    for node_id, raw in nodes.items():
        path = f"nodes.{node_id}"
        if not is_node_id(node_id):
            reading.refuse(path, "a node id must be 1 to 32 ASCII letters, digits, _ or -.")
        if isinstance(raw, dict) and raw.get("role") == "witness":
            raw = {"query_loc": [], **raw}
        entry = read_section(NodeEntry, raw, path, reading)
        if entry is not UNREADABLE:
            entries[node_id] = entry
    return entries


def is_node_id(text: str) -> bool:
    """Return whether *text* may be a node's id."""
    return _NODE_ID.match(text) is not None


def _in_file(source: str, problems: list[Problem]) -> list[Problem]:
    """Return the problems with the file's name in front of each JSON path."""
    if not source:
        return problems
    return [Problem(f"{source}: {one.where}", one.what, one.hint) for one in problems]


def read_yaml(path: str) -> Any:
    """Return the document in the YAML file at *path*; raises InputError."""
    return parse_yaml(path, read_source(path))


def parse_document(path: str, source_text: str) -> Any:
    """Parse *source_text* as YAML if *path* ends in .yaml or .yml, otherwise as JSON. Raises
    InputError."""
    is_yaml = path.lower().endswith((".yaml", ".yml"))
    return parse_yaml(path, source_text) if is_yaml else parse_json(path, source_text)


def parse_yaml(path: str, source_text: str) -> Any:
    """Return the YAML document in *source_text*; raises InputError."""
    try:
        return load_yaml(source_text)
    except MarkedYAMLError as error:
        mark = error.problem_mark
        where = f"{path}:{mark.line + 1}:{mark.column + 1}" if mark else path
        problem = Problem(where, f"this is not YAML: {error.problem or error.context}.")
    except (YAMLError, ValueError, RecursionError) as error:
        problem = Problem(path, f"this is not YAML: {' '.join(str(error).split())[:200]}.")
    raise InputError([problem])
