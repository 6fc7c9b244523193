"""Builds a node's startup configuration (`Launch`) from the command line and the file."""

import os
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from dns_node.config.address import Address, parse_address
from dns_node.config.budget import Budget, read_budget
from dns_node.config.cached_settings import read_cached_settings
from dns_node.config.environment import FromEnvironment, read_environment, variables
from dns_node.config.image import image_name
from dns_node.config.image_clients import with_private_clients
from dns_node.config.load import (
    STANDALONE_DATA_DIR,
    embedded,
    is_node_id,
    load,
    parse_document,
    parse_settings,
)
from dns_node.config.nodes import NodeEntry, NodeSettings, ZoneFile, member_role
from dns_node.config.option_parser import JOINER_QUERY_LOC, JOINER_RAFT_LOC
from dns_node.config.own_keys import OverriddenKey, checksum
from dns_node.config.schema import Settings
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.secondary_section import SecondarySection
from dns_node.config.shared_settings import in_force, is_in_file
from dns_node.config.source_text import read_source
from dns_node.config.typed_values import ParseContext, Shape
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.utf8 import describe_invalid_utf8

EDGE_RAFT_LOC = Address("0.0.0.0", 0)
"""The default Raft address of an edge node. It stands for any port on the source address of the
node's outgoing connections. Its peers need not be able to connect to that address."""

EDGE_QUERY_LOC = "0.0.0.0:53"
"""The default DNS address of an edge whose cluster is on other machines."""

UNNAMED = "edge"
"""Placeholder for the id of an edge node that has none yet, for example in `data_dir`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Arguments:
    """The values from the command line; None or empty for options that were not given."""

    node_id: str | None = None
    config: str | None = None
    zone_files: tuple[str, ...] = ()
    is_silent: bool = False
    data_dir: str | None = None
    workers: int | None = None
    join: str | None = None
    found_or_join: tuple[str, ...] = ()
    """The file with the founding secret, and the file with an address and a join token."""
    raft_loc: str | None = None
    query_loc: tuple[str, ...] = ()
    environment: Mapping[str, str] = field(default_factory=dict)
    """Environment variables that set configuration keys; they override the file."""
    home: str = "."
    """The directory that contains ``data`` and ``zone-files`` when no configuration is named."""


@dataclass(frozen=True, slots=True)
class JoinOptions:
    """The options for joining a cluster: a member's Raft address, and the join token ('' if this
    data directory already belongs to a cluster)."""

    member: str
    token: str = ""


@dataclass(frozen=True, slots=True)
class Launch:
    """Everything that the supervisor needs to run one node.  *node* includes the overrides from the
    command line; *arguments* is kept so that a reload can repeat the same steps."""

    settings: Settings
    node: NodeSettings
    join: JoinOptions | None
    arguments: Arguments
    budget: Budget = field(default_factory=read_budget)
    overridden: tuple[OverriddenKey, ...] = ()
    """The keys whose values in the configuration file yield to variables and options."""

    @property
    def roles(self) -> dict[str, str]:
        """The membership role of each configured node and of this node, by id."""
        found = {name: member_role(entry.role) for name, entry in self.settings.nodes.items()}
        return {**found, self.node.id: member_role(self.node.role)}

    @property
    def is_silent(self) -> bool:
        """Whether the console prints no prompt, banner and start-up lines (``-s``)."""
        return self.arguments.is_silent


def prepare(arguments: Arguments) -> Launch:
    """Build a node's startup configuration from its command line *arguments*.  Raises InputError
    with every problem in the command line and in the configuration file."""
    if arguments.node_id is None and arguments.config is not None and image_name():
        arguments = replace(arguments, node_id="0")
    settings = _settings(arguments)
    node_id = arguments.node_id if arguments.node_id is not None else "0"
    is_listed = node_id in settings.nodes
    if not is_listed:
        entry = _joining_entry(arguments, settings)
        settings = replace(settings, nodes={**settings.nodes, node_id: entry})
        if (
            image_name()
            and arguments.join
            and entry.query_loc == (parse_address(JOINER_QUERY_LOC),)
        ):
            advice = "other machines can't query this node. Set DNS_NODE_QUERY_LOC=0.0.0.0:53."
            settings = replace(settings, advice=(*settings.advice, advice))
    elif arguments.config is not None and _addresses(arguments):
        hint = "Leave out --raft-loc and --query-loc, or change the file."
        if image_name():
            hint = "Set DNS_NODE_RAFT_LOC and DNS_NODE_QUERY_LOC in place of the options."
        raise _refusal(f"--node {node_id}", "its addresses are in the configuration already.", hint)
    node = _override(settings.node(node_id), arguments)
    if arguments.workers is not None:
        given = (*settings.given, "workers")  # so that the cluster-wide setting doesn't override it
        settings = replace(settings, workers=arguments.workers, given=given)
    if arguments.join:
        place = f"nodes.{node_id}.raft_loc" if is_listed else "--raft-loc"
        _check_reachable(node.raft_loc, parse_address(arguments.join, may_be_name=True), place)
    # A relative path can inherit non-UTF-8 octets from its base directory.
    if why := describe_invalid_utf8(node.data_dir):
        raise _refusal(f"data directory {node.data_dir}", f"{why}.", "Use another one.")
    join = JoinOptions(arguments.join) if arguments.join is not None else None
    settings = with_private_clients(settings, node.data_dir, arguments.environment)
    launch = Launch(
        settings, node, join, arguments, overridden=tuple(_overridden(arguments, node_id))
    )
    shared = read_cached_settings(node.data_dir)
    return with_shared(launch, shared) if shared else launch


def with_shared(launch: Launch, shared: Mapping[str, str]) -> Launch:
    """Return *launch* with the cluster-wide settings in *shared* applied."""
    settings = in_force(launch.settings, shared)
    server_id = settings.node(launch.node.id).server_id
    return replace(launch, settings=settings, node=replace(launch.node, server_id=server_id))


def with_secondaries(launch: Launch, entries: tuple[SecondarySection, ...]) -> Launch:
    """Return *launch* with *entries* as its secondary zones, unless its file lists them."""
    if is_in_file(launch.settings, SECONDARIES):
        return launch
    transfers = replace(launch.settings.transfers, secondaries=entries)
    return replace(launch, settings=replace(launch.settings, transfers=transfers))


def data_dir_of(arguments: Arguments) -> str:
    """Return the data directory of the node that *arguments* select, where ``ctl`` finds the
    control socket. Raises InputError if the configuration is needed and is invalid."""
    if arguments.data_dir is not None:
        return os.path.abspath(arguments.data_dir)
    if arguments.node_id is None:
        return prepare(arguments).node.data_dir
    # A node that joined is not in the configuration file, but has a default directory.
    return prepare(replace(arguments, join="")).node.data_dir


def _settings(arguments: Arguments) -> Settings:
    if arguments.node_id is not None and not is_node_id(arguments.node_id):
        raise _refusal("--node", "a node id must be 1 to 32 ASCII letters, digits, _ or -.")
    if arguments.join:
        _check_address("--join", arguments.join)
    if arguments.config is not None:
        if arguments.node_id is None:
            raise _refusal("--config", "does not say which node to run.", "Add -n ID.")
        return _load(arguments, arguments.config, arguments.node_id)
    if data_dir := _standalone_data_dir(arguments):
        given = _read_environment(arguments)
        # Skip the sample zone file: the user's files may contain the same zone.
        files: dict[str, Any] = {"zone_files": []} if arguments.zone_files else {}
        own = {"data_dir": data_dir, **files, **given.node, **_addresses(arguments)}
        home = os.path.abspath(arguments.home)
        return embedded(home, own, given.general, arguments.node_id or "0")
    if arguments.node_id is None:
        raise _refusal("--join", "the new node has no id.", "Add -n ID.")
    if arguments.join is None:
        raise _refusal(
            "--node", "does not say where the node's settings are.",
            "Add -c FILE. For a node that is not in a configuration file, repeat --join "
            "HOST:PORT and the addresses that it joined with; no token is needed.",
        )  # fmt: skip
    general = _read_environment(arguments).general
    return parse_settings(general, base_dir=os.path.abspath(arguments.home), may_lack_nodes=True)


def _standalone_data_dir(arguments: Arguments) -> str:
    """Return the data directory of the single-node cluster that *arguments* refer to; '' if the
    node has a configuration file or has joined a cluster."""
    node_id = arguments.node_id
    if arguments.config is not None or arguments.join:
        return ""
    if node_id is None:
        return STANDALONE_DATA_DIR if arguments.join is None else ""
    found = STANDALONE_DATA_DIR if node_id == "0" else f"{STANDALONE_DATA_DIR}-{node_id}"
    if arguments.data_dir is None and os.path.exists(f"{arguments.home}/data/node-{node_id}"):
        return ""
    is_there = os.path.exists(os.path.join(arguments.home, found))
    return found if arguments.join is None or is_there else ""


def _load(arguments: Arguments, config: str, node_id: str) -> Settings:
    """Return the settings in the file *config* and in the environment."""
    given, may_lack_nodes = _read_environment(arguments), arguments.join is not None
    settings = load(config, may_lack_nodes=may_lack_nodes, above=given.general)
    if not given.node or node_id not in settings.nodes:
        return settings
    above = {**given.general, "nodes": {node_id: given.node}}
    return load(config, may_lack_nodes=may_lack_nodes, above=above)


def _overridden(arguments: Arguments, node_id: str) -> Iterator[OverriddenKey]:
    """Yield the keys that the variables and options set for a node with a configuration file."""
    if arguments.config is None or not (arguments.environment or arguments.workers is not None):
        return
    given, file = _read_environment(arguments), arguments.config
    options = {} if arguments.workers is None else {"workers": arguments.workers}
    above = {**given.general, **options, "nodes": {node_id: given.node}}
    below = parse_document(file, read_source(file))

    def checksum_in(document: Any, path: tuple[str, ...], shape: Shape) -> int:
        """Return the checksum of the value at *path*, or 0 if there is none."""
        for part in path:
            if not isinstance(document, dict) or part not in document:
                return 0
            document = document[part]
        reading = ParseContext(os.path.dirname(os.path.abspath(file)))
        value = shape.read(document, "", reading)
        return checksum(document if reading.problems else value)

    for variable, (path, shape) in variables().items():
        if path[0] == "nodes":
            path = ("nodes", node_id, *path[1:])
        if value := checksum_in(above, path, shape):
            key = ".".join(path)
            place = f"--{key}" if key in options else variable
            yield OverriddenKey(key, place, checksum_in(below, path, shape), value)


def _read_environment(arguments: Arguments) -> FromEnvironment:
    return read_environment(arguments.environment, os.path.abspath(arguments.home))


def _joining_entry(arguments: Arguments, settings: Settings) -> NodeEntry:
    """Build the entry of a joining node that the configuration does not list, from the command line
    and the environment."""
    node_id = arguments.node_id
    if arguments.join is None:
        known = ", ".join(settings.nodes)
        raise _refusal(
            f"--node {node_id}", f"{arguments.config} has no such node; it has {known}.",
            "Use one of those, or --join HOST:PORT for a new node.",
        )  # fmt: skip
    given = {**_read_environment(arguments).node, **_addresses(arguments)}
    is_edge = given.get("role") == "edge"
    is_local = not arguments.join or parse_address(arguments.join, may_be_name=True).is_loopback
    query_loc = EDGE_QUERY_LOC if is_edge and not is_local else JOINER_QUERY_LOC
    # Apply the same checks as for a node in a file.
    entry = {"raft_loc": JOINER_RAFT_LOC, "query_loc": query_loc, **given}
    alone = parse_settings({"nodes": {node_id: entry}}).nodes[str(node_id)]
    return replace(alone, raft_loc=EDGE_RAFT_LOC) if is_edge and "raft_loc" not in given else alone


def _addresses(arguments: Arguments) -> dict[str, Any]:
    """Return the Raft and DNS addresses on the command line, keyed as in an entry of `nodes`."""
    named = {"raft_loc": arguments.raft_loc, "query_loc": list(arguments.query_loc)}
    return {key: value for key, value in named.items() if value}


def _check_reachable(own: Address, member: Address, place: str) -> None:
    """Raise InputError if this node's Raft address *own* is a loopback address and the address of
    the existing *member* is not. The node would join and get a vote, but the other nodes could
    never connect to it."""
    if own.is_loopback and not member.is_loopback:
        hint = f"Use an address of this machine, for example 192.0.2.4:{own.port}."
        if image_name():
            hint = "Set DNS_NODE_RAFT_LOC to the address and port of the container's host."
        raise _refusal(place, f"the cluster at {member} cannot reach this node at {own}.", hint)


def _override(node: NodeSettings, arguments: Arguments) -> NodeSettings:
    files = tuple(ZoneFile(os.path.abspath(path), None) for path in arguments.zone_files)
    node = replace(node, zone_files=node.zone_files + files)
    if arguments.data_dir is not None:
        node = replace(node, data_dir=os.path.abspath(arguments.data_dir))
    return node


def _check_address(option: str, text: str) -> None:
    try:
        parse_address(text, may_be_name=True)
    except ValueError as error:
        raise _refusal(option, f"{error}.", 'Expected "HOST:PORT" of a member.') from None


def _refusal(where: str, what: str, hint: str = "") -> InputError:
    return InputError([Problem(where, what, hint)])
