"""The table of subcommands. Each is imported only when it runs, so that ``ctl`` starts quickly."""

from collections.abc import Callable
from functools import partial
from typing import Final

from dns_node.cli.short_commands import only_prints
from dns_node.system.gc_pauses import without_collection
from dns_node.system.world import World
lazy from dns_node.cli import (
    backup_commands,
    check_command,
    ctl_command,
    health_check,
    resolver_command,
    shell_completion,
)
lazy from dns_node.cli.query import run as query_command
lazy from dns_node.integrations.importing import import_command, signing_keys
lazy from dns_node.processes import node_start
lazy from dns_node.processes.command_line import node_parser

COMMANDS: Final[dict[str, Callable[[], Callable[[list[str], World], int]]]] = {
    "": lambda: node_start.run_command,
    "ctl": lambda: ctl_command.run,
    "health": lambda: health_check.health_command,
    "check": lambda: check_command.check_command,
    "key": lambda: backup_commands.key_command,
    "backup": lambda: backup_commands.backup_command,
    "restore": lambda: backup_commands.restore_command,
    "recover": lambda: backup_commands.recover_command,
    "resolver": lambda: resolver_command.resolver_command,
    "import": lambda: import_command.import_command,
    "import-keys": lambda: signing_keys.import_keys,
    "query": lambda: query_command.run,
    "completion": lambda: _complete,
}
"""Loads the function of each subcommand; '' is ``dns-node`` itself. That function takes the
arguments and the world, and returns the exit status."""


def run_subcommand(world: World, name: str, words: list[str]) -> int:
    """Run the subcommand *name* with the arguments *words*; return the exit status."""
    if not name and only_prints(words):
        node_parser().parse_args(words)  # This exits, without the preparations for a node.
    with without_collection():
        run = COMMANDS[name]()
    return run(words, world)


def _complete(words: list[str], world: World) -> int:
    subcommands = {name: partial(run_subcommand, world, name) for name in COMMANDS}
    return shell_completion.run(words, world, subcommands)
