"""The parser for ``dns-node`` and its subcommands, with one exit status for usage errors."""

import argparse
import os
import sys
from typing import NoReturn

from dns_node.diagnostics.printable import say

EXIT_USAGE = 64
"""The command line is invalid (EX_USAGE of sysexits(3)).  ``ctl`` uses 0 to 3 for outcomes, so
scripts can tell a typing error from an answer."""

JOINER_RAFT_LOC = "127.0.0.1:4324"
"""The default Raft address of a joining node that no configuration file lists. Its port follows
those of the three nodes in the sample configuration."""

JOINER_QUERY_LOC = "127.0.0.1:10083"
"""The default DNS address of a joining node that no configuration file lists."""

SUBCOMMANDS = (
    "subcommands:\n"
    "  dns-node ctl [VERB...]               run console verbs on the running node\n"
    "  dns-node health                      check whether the node answers DNS\n"
    "  dns-node check -c FILE               check a configuration and list all mistakes\n"
    "  dns-node key export FILE             export the cluster key, to restore secrets\n"
    "  dns-node backup FILE                 back up a node, which may be running\n"
    "  dns-node restore FILE -n ID -c FILE  start a new cluster from a backup\n"
    "  dns-node recover ...                 last resort: start a new cluster from one node\n"
    "  dns-node import SOURCE               move from BIND, NSD, Knot DNS, PowerDNS,\n"
    "                                       Pi-hole, AdGuard Home, dnsmasq or Unbound\n"
    "  dns-node import-keys ZONE FILE...    sign a zone with the keys of another nameserver\n"
    "  dns-node query [@SERVER] NAME [TYPE] query a server and show the reply\n"
    "  dns-node completion bash|zsh|fish    print the completion script of a shell\n"
    "Each has its own --help. If several nodes are running, select one with -n ID."
)
"""The subcommands in ``dns-node --help``. It leaves out ``resolver``, which is for tests."""


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        self.print_usage(sys.stderr)
        say(f"{self.prog}: {message}", sys.stderr)
        self.exit(EXIT_USAGE)


def new_parser(prog: str, description: str) -> argparse.ArgumentParser:
    """Return a parser without options; errors end the process with `EXIT_USAGE`."""
    # Without a width, argparse imports shutil to find one, which slows down every call of `ctl`.
    columns = os.environ.get("COLUMNS", "")
    width = (int(columns) if columns.isdecimal() else 80) - 2
    return _Parser(
        prog=prog,
        description=description,
        allow_abbrev=False,
        formatter_class=lambda prog: argparse.RawDescriptionHelpFormatter(prog, width=width),
        color=os.isatty(1),  # Colours take a slow import.
    )


def add_node_options(parser: argparse.ArgumentParser) -> None:
    """Add -n, -c and --data-dir."""
    parser.add_argument("-n", "--node", metavar="ID", help="the node's id in the configuration")
    parser.add_argument("-c", "--config", metavar="FILE", help="the configuration file")
    given = os.environ.get
    parser.set_defaults(node=given("DNS_NODE_ID") or None, config=given("DNS_NODE_CONFIG") or None)
    parser.add_argument("--data-dir", metavar="DIR", help="where the node keeps its data")


def home() -> str:
    """Return the base directory for data and zone files when there is no configuration file. The
    launcher sets it in DNS_NODE_HOME."""
    return os.environ.get("DNS_NODE_HOME", ".")
