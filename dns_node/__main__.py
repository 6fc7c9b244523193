"""The command line: ``dns-node`` and its subcommands.

Large modules are imported only when they are needed (`cli.short_commands`).
"""

import gc
import sys
from collections.abc import Sequence
from typing import TYPE_CHECKING

from dns_node.cli.short_commands import import_lazily, is_short
from dns_node.system.held_signals import hold_during_start

if TYPE_CHECKING:
    from dns_node.system.world import World

EXIT_CONFIGURATION = 78
"""The configuration, the data directory or an address can't be used (EX_CONFIG)."""

EXIT_UNAVAILABLE = 75
"""An address is missing or taken at the moment, and another try may succeed (EX_TEMPFAIL)."""


def main(words: Sequence[str] | None = None) -> int:
    """Run one command line (without the program's name); returns the exit status. Without
    *words*, it is that of this process, which ends afterwards."""
    is_whole_process = words is None
    if words is None:
        words = sys.argv[1:]
        if not words or words[0].startswith("-"):
            hold_during_start()  # Before the imports, which take time.
        if is_short(words):
            import_lazily()
    from dns_node.system.world import World

    world = World()
    world.may_fork = is_whole_process and words[:1] in (["backup"], ["restore"])
    try:
        return run(world, list(words))
    finally:
        if is_whole_process:
            gc.freeze()  # Python would search all objects for garbage before it exits.


def run(world: World, words: list[str]) -> int:
    """Run one command line in *world*."""
    from dns_node.cli.subcommands import COMMANDS, run_subcommand
    from dns_node.diagnostics.printable import flush_output, say, tolerate_encoding

    tolerate_encoding(sys.stdout)
    tolerate_encoding(sys.stderr)
    try:
        name = words[0] if words and words[0] in COMMANDS else ""
        return run_subcommand(world, name, words[1:] if name else words)
    except Exception as error:
        from dns_node.diagnostics.errors import DnsNodeError, UnavailableError
        from dns_node.interfaces.console.node_selection import AmbiguousNodeError

        if not isinstance(error, DnsNodeError | AmbiguousNodeError):
            raise
        say(error, sys.stderr)
        return EXIT_UNAVAILABLE if isinstance(error, UnavailableError) else EXIT_CONFIGURATION
    finally:
        flush_output()  # argparse leaves its help text in the buffer


if __name__ == "__main__":
    sys.exit(main())
