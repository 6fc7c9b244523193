"""The man page dns-node(8), made from the argument parsers of the command and its subcommands."""

import argparse
import contextlib
import io
import os
import re
from collections.abc import Iterator
from unittest import mock

from argparse_manpage.manpage import Manpage

from dns_node.cli.subcommands import COMMANDS, run_subcommand
from dns_node.processes.command_line import node_parser
from dns_node.system.world import World

SECTIONS = {
    "environment": r"""Every configuration key has a variable:
.BR DNS_NODE_ ,
followed by the key in capitals, with an underscore for each dot.
.BR DNS_NODE_ID ", " DNS_NODE_CONFIG " and " DNS_NODE_JOIN
stand for the options
.BR \-n ", " \-c " and " \-\-join .""",
    "signals": """.TP
.BR SIGTERM ", " SIGINT
Stop the node, which remains a member of its cluster.
.TP
.B SIGHUP
Reload the configuration and the zone files.
.TP
.B SIGUSR2
Switch to the installed version and to changed DNS addresses, without losing a query.""",
    "files": r""".TP
.I /etc/dns\-node/dns\-config.json
The configuration of the service.
.TP
.I /etc/dns\-node/node.env
The environment of the service.
.TP
.I /var/lib/dns\-node
The data of the service.
.TP
.I /usr/share/doc/dns\-node/examples/dns\-config.sample.json
A sample configuration with comments.""",
    "see also": """A running node serves the manual beside its web page, by default at
.IR http://127.0.0.1:8080/manual/index.html .""",
}


def man_page() -> Iterator[str]:
    """Yield the lines of the page in roff."""
    # Where argparse breaks a long line depends on the version of Python.
    with mock.patch.dict(os.environ, COLUMNS="1000"):
        parser = node_parser()
        overview, parser.epilog = parser.epilog or "", None
        usage = parser.format_usage().removeprefix("usage: ").strip()
        parser.usage = usage  # Otherwise the subcommands would follow the options of a node.
        commands = parser.add_subparsers(title="subcommands in detail")
        for name in filter(None, COMMANDS):
            original = _parser_of(name)
            commands.add_parser(
                name,
                usage=original.format_usage().removeprefix("usage: ").strip(),
                description=original.description,
                parents=[original],
                add_help=False,
                formatter_class=parser.formatter_class,
            )
        parser.description = f"{parser.description}\n.PP\n{_unfilled(overview)}"
        page = Manpage(parser, format="single-commands-section")
    page.section, page.manual, page.date = 8, "System Administration", ""
    page.description = "nameserver cluster and resolver"
    for heading, text in SECTIONS.items():
        page.add_section(heading, "=", text)
    yield r".\" Made by scripts/generate from the argument parsers and scripts/lib/man_page.py."
    in_ascii = re.sub(r"[^\0-\x7f]", lambda found: rf"\[u{ord(found[0]):04X}]", str(page))
    yield from in_ascii.splitlines()


def _parser_of(subcommand: str) -> argparse.ArgumentParser:
    """Return the parser behind the --help of *subcommand*, or one made from its help text."""
    with (
        mock.patch.object(
            argparse.ArgumentParser, "format_help", autospec=True, return_value=""
        ) as format_help,
        contextlib.redirect_stdout(io.StringIO()) as printed,
        contextlib.suppress(SystemExit),
    ):
        run_subcommand(World(), subcommand, ["--help"])
    if format_help.called:
        return format_help.call_args.args[0]
    usage, _, text = printed.getvalue().removeprefix("usage: ").partition("\n\n")
    return argparse.ArgumentParser(usage=usage, description=_unfilled(text), add_help=False)


def _unfilled(text: str) -> str:
    """Return roff that keeps the lines and columns of *text*."""
    return f".nf\n{text.strip()}\n.fi"
