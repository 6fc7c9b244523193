"""The command-line options that select a node."""

import argparse
import os
from dataclasses import replace

from dns_node.config.environment import own_variables
from dns_node.config.launch import Arguments


def add_node_options(parser: argparse.ArgumentParser) -> None:
    """Add -n, -c and --data-dir."""
    parser.add_argument("-n", "--node", metavar="ID", help="the node's id in the configuration")
    parser.add_argument("-c", "--config", metavar="FILE", help="the configuration file")
    given = os.environ.get
    parser.set_defaults(node=given("DNS_NODE_ID") or None, config=given("DNS_NODE_CONFIG") or None)
    parser.add_argument("--data-dir", metavar="DIR", help="overrides data_dir")


def node_arguments(options: argparse.Namespace) -> Arguments:
    """Build the node's `Arguments` from *options* and the environment."""
    return Arguments(
        node_id=options.node,
        config=options.config,
        data_dir=options.data_dir and os.path.abspath(options.data_dir),
        environment=own_variables(os.environ),
        home=home(),
    )


def member_arguments(options: argparse.Namespace) -> Arguments:
    """Like `node_arguments`, but also accept a node that joined and is not in a configuration
    file."""
    arguments = node_arguments(options)
    return arguments if arguments.node_id is None else replace(arguments, join="")


def home() -> str:
    """Return the base directory for data and zone files when there is no configuration file. The
    launcher sets it in DNS_NODE_HOME."""
    return os.environ.get("DNS_NODE_HOME", ".")
