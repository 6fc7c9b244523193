"""The table of subcommands. Each is imported only when it runs, so that ``ctl`` starts quickly."""

from importlib import import_module
from typing import Final

from dns_node.cli.short_commands import only_prints
from dns_node.system.gc_pauses import without_collection
from dns_node.system.world import World

COMMANDS: Final = {
    "": ("dns_node.processes.node_start", "run_command"),
    "ctl": ("dns_node.cli.ctl_command", "run"),
    "health": ("dns_node.cli.health_check", "health_command"),
    "check": ("dns_node.cli.check_command", "check_command"),
    "key": ("dns_node.cli.backup_commands", "key_command"),
    "backup": ("dns_node.cli.backup_commands", "backup_command"),
    "restore": ("dns_node.cli.backup_commands", "restore_command"),
    "recover": ("dns_node.cli.backup_commands", "recover_command"),
    "resolver": ("dns_node.cli.resolver_command", "resolver_command"),
    "import": ("dns_node.integrations.importing.import_command", "import_command"),
    "import-keys": ("dns_node.integrations.importing.signing_keys", "import_keys"),
    "query": ("dns_node.cli.query.run", "run"),
    "completion": ("dns_node.cli.shell_completion", "run"),
}
"""The module and the function of each subcommand; '' is ``dns-node`` itself. A function takes the
arguments and the world, and returns the exit status."""


def run_subcommand(world: World, name: str, words: list[str]) -> int:
    """Run the subcommand *name* with the arguments *words*; return the exit status."""
    if not name and only_prints(words):
        from dns_node.processes.command_line import node_parser

        node_parser().parse_args(words)  # This exits, without the preparations for a node.
    module, function = COMMANDS[name]
    with without_collection():
        run = getattr(import_module(module), function)
    return int(run(words, world))
