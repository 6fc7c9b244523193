"""Selects the node that a command talks to.

Options and variables come first, then the default data directory, and then the only node that runs
on this machine. Reading the configuration is slow and may fail, so it is read only if no running
node was started with the same options.
"""

import os
import shlex
import stat
from argparse import Namespace
from collections.abc import Sequence
from typing import Final

from dns_node.config.image import image_name
from dns_node.config.option_parser import home
from dns_node.system.running_nodes import RunningNode, is_trusted, running_nodes
lazy from dns_node.cluster.members.join_options import for_ctl
lazy from dns_node.config.launch import data_dir_of
lazy from dns_node.config.node_options import node_arguments
lazy from dns_node.diagnostics.errors import InputError, Problem

DATA_DIR_VARIABLE: Final = "DNS_NODE_DATA_DIR"
_INDIRECT_VARIABLES: Final = ("DNS_NODE_DATA_DIR_FILE", "DNS_NODE_JOIN", "DNS_NODE_JOIN_FILE")
"""Variables that select a data directory in a way that only the configuration's reader knows."""


class AmbiguousNodeError(Exception):
    """The user has to say which node is meant; the text lists the choices."""


def select_data_dir(options: Namespace, running: Sequence[RunningNode] | None = None) -> str:
    """Return the data directory of the node that -n, -c and --data-dir in *options* select among
    the *running* nodes (default: this machine's). Raises AmbiguousNodeError or InputError."""
    if options.data_dir is not None:
        return str(os.path.abspath(options.data_dir))
    running = running_nodes() if running is None else running
    if node := _container_node(options, running):
        return node.data_dir
    if default := _default_data_dir(options, running):
        return default
    node = _find_running(options, running)
    return node.data_dir if node else _configured_data_dir(options, running)


def with_running_node(options: Namespace) -> Namespace:
    """Return *options* with the -n, -c and --data-dir of the running node that they select, for
    commands that need its configuration. Raises AmbiguousNodeError."""
    if options.data_dir is not None:
        return options
    running = running_nodes()
    node = _container_node(options, running)
    if not (node or _is_explicit(options) or _default_data_dir(options, running)):
        node = _find_running(options, running)
    if node is None:
        return options
    found = {"node": node.id, "config": node.config or None, "data_dir": node.data_dir}
    return Namespace(**vars(options) | found)


def describe_nodes(nodes: Sequence[RunningNode]) -> str:
    """Return a line for each node, with the options that select it."""
    return "\n".join(f"  -n {node.id} --data-dir {shlex.quote(node.data_dir)}" for node in nodes)


def _container_node(options: Namespace, running: Sequence[RunningNode]) -> RunningNode | None:
    """Return the only node of this container, unless *options* name another. Its id and data
    directory may be in the container's command line, which `docker exec` does not repeat."""
    if not image_name() or len(running) != 1:
        return None
    (node,) = running
    has_same_variable = node.data_dir_variable == os.environ.get(DATA_DIR_VARIABLE, "")
    has_same_file = options.config in (None, node.config, os.environ.get("DNS_NODE_CONFIG"))
    return node if options.node in (None, node.id) and has_same_variable and has_same_file else None


def _is_explicit(options: Namespace) -> bool:
    has_variable = any(map(os.environ.get, (DATA_DIR_VARIABLE, *_INDIRECT_VARIABLES)))
    return has_variable or None not in (options.node, options.config)


def _default_data_dir(options: Namespace, running: Sequence[RunningNode]) -> str | None:
    """Return the directory of a node without a configuration file, if it exists. It wins even if
    that node is stopped: a change that is meant for it must not reach another node."""
    if options.config is not None or _is_explicit(options):
        return None
    names = [] if options.node is None else [f"node-{options.node}"]
    names.append("alone" if options.node in (None, "0") else f"alone-{options.node}")
    paths = (os.path.abspath(os.path.join(home(), "data", name)) for name in names)
    path = next(filter(os.path.exists, paths), None)
    if path is None or "DNS_NODE_HOME" in os.environ or is_trusted(path):
        return path
    others = [node for node in running if node.data_dir != os.path.realpath(path)]
    if others or os.stat(home()).st_mode & stat.S_IWOTH:
        choices = describe_nodes([RunningNode(path, options.node or "0"), *others])
        raise AmbiguousNodeError(f"Another user controls {path}. Select a node:\n{choices}")
    return path


def _find_running(options: Namespace, running: Sequence[RunningNode]) -> RunningNode | None:
    found = _matching(options, running)
    if _is_explicit(options):
        found = [node for node in found if not node.has_data_dir_option]
        return found[0] if len(found) == 1 else None
    if len(found) > 1:
        hint = "Select one with -n, or with --data-dir if their ids are the same"
        raise AmbiguousNodeError(f"Several nodes are running. {hint}:\n{describe_nodes(found)}")
    return found[0] if found else None


def _matching(options: Namespace, running: Sequence[RunningNode]) -> list[RunningNode]:
    found = [node for node in running if options.node in (None, node.id)]
    if options.config is not None:
        found = [node for node in found if node.config == os.path.abspath(options.config)]
    if not _is_explicit(options):
        return found
    if None in (options.node, options.config) or os.environ.get(f"{DATA_DIR_VARIABLE}_FILE"):
        return []
    variable = os.environ.get(DATA_DIR_VARIABLE, "")
    return [node for node in found if node.data_dir_variable == variable]


def _configured_data_dir(options: Namespace, running: Sequence[RunningNode]) -> str:
    try:
        return data_dir_of(for_ctl(node_arguments(options)))
    except InputError as error:
        hint = "With --data-dir, a running node can be reached without its configuration."
        choices = f"{hint}\n{describe_nodes(running)}".rstrip()
        raise InputError([*error.problems, Problem("", choices)]) from None
