"""Builds a node's `Arguments` from the command-line options that select it."""

import argparse
import os
from dataclasses import replace

from dns_node.config.environment import own_variables
from dns_node.config.launch import Arguments
from dns_node.config.option_parser import home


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
