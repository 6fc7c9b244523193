"""The subcommands for backups and disaster recovery: ``backup``, ``restore``, ``recover`` and
``key``."""

import argparse
import shlex
import sys
from pathlib import Path

from dns_node.config.launch import prepare
from dns_node.config.node_options import member_arguments
from dns_node.config.option_parser import add_node_options, new_parser
from dns_node.config.typed_values import for_node
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.printable import say, say_report
from dns_node.interfaces.console.node_selection import (
    AmbiguousNodeError,
    select_data_dir,
    with_running_node,
)
from dns_node.system.world import World
lazy from dns_node.cli import key_command as keys
lazy from dns_node.cli.key_command import local_keys, read_exported
lazy from dns_node.features.backups import backup, restore
lazy from dns_node.features.backups.restore import FirstNode
lazy from dns_node.store.backup_file import read_tail

EXIT_NOT_CONFIRMED = 1
"""The exit status when ``recover`` ran without ``--yes`` and so did nothing."""


def backup_command(words: list[str], world: World) -> int:
    """Copy the records of a node into a file, or verify such a file; returns the exit status."""
    parser = new_parser(
        "dns-node backup",
        "Write a consistent backup of a running or stopped node to FILE;\n"
        "`dns-node backup verify FILE` checks whether a backup is intact and authentic.\n"
        "Exit status: 0 done, 78 failed.",
    )
    parser.add_argument("file", metavar="FILE", nargs="+", help="the backup; never overwritten")
    add_node_options(parser)
    parser.add_argument(
        "--unverified", action="store_true",
        help="back up even without the cluster key; secrets can't be restored then",
    )  # fmt: skip
    _add_key(parser)
    options = parser.parse_args(words)
    match options.file:
        case ["verify", file]:
            known = _named_keys(options)
            lines = backup.verify(file, _node_keys(options, file) if known is None else known)
        case ["verify"] | [_, _, *_]:
            parser.error("expected FILE, or verify FILE")
        case [file]:
            launch = prepare(member_arguments(with_running_node(options)))
            node, user = launch.node, launch.settings.user
            lines = backup.back_up(
                node.data_dir, node.id, file, options.unverified, user, world=world,
                reserve_mib=launch.settings.limits.disk_reserve_mib,
            )  # fmt: skip
    say_report("\n".join(lines))
    return 0


def restore_command(words: list[str], world: World) -> int:
    """Start a new cluster with the records of a backup; returns the exit status."""
    parser = new_parser(
        "dns-node restore",
        "Start a new cluster in an empty data directory, with the records of a backup.\n"
        "A backup from after the first `dns-node key export` needs --key.\n"
        "Exit status: 0 done, 78 failed.",
    )
    _add_key(parser)
    parser.add_argument(
        "--unverified", action="store_true",
        help="restore only zones and the key-value store, without authenticating the backup",
    )  # fmt: skip
    parser.add_argument(
        "--force", action="store_true",
        help="restore even if accounts, DNSSEC keys or damaged data are lost",
    )  # fmt: skip
    parser.add_argument("file", metavar="FILE", help="the backup")
    add_node_options(parser)
    parser.add_argument(
        "--as-of", metavar="REVISION|TIME",
        help="an earlier revision, or a time such as 2026-11-21T04:30:00Z or 'yesterday 18:00'",
    )  # fmt: skip
    _add_serial_gap(parser)
    options = parser.parse_args(words)
    if options.key is not None and options.unverified:
        what = "choose --key FILE (from `dns-node key export`) to verify it and restore everything,"
        hint = "or --unverified to restore only zones and the key-value store."
        raise InputError([Problem("restore", what, hint)])
    first_node, keys = _first_node(options), _named_keys(options)
    lines = restore.restore(
        options.file, first_node, options.as_of, keys, world=world,
        is_unverified=options.unverified, is_forced=options.force,
    )  # fmt: skip
    say_report("\n".join(lines))
    return 0


def key_command(words: list[str], world: World) -> int:
    """Export or import the cluster key; returns the exit status."""
    parser = new_parser(
        "dns-node key",
        "Export the cluster key, so that secrets survive the loss of every node. `export` writes\n"
        "it to a new FILE (-: standard output), encrypted with a passphrase; `import` returns it\n"
        "to a node when the cluster has lost it.\n"
        "Exit status: 0 done, 78 failed.",
    )
    parser.add_argument("action", choices=("export", "import"))
    parser.add_argument(
        "file",
        metavar="FILE",
        help="the exported key; `import` also takes a backup that contains the key",
    )
    add_node_options(parser)
    _add_passphrase(parser)
    options = parser.parse_args(words)
    launch = prepare(member_arguments(with_running_node(options)))
    node, passed = launch.node, (options.file, options.passphrase_file, launch.settings.user)
    if options.action == "import":
        lines = keys.import_keys(node.data_dir, *passed)
    else:
        lines = keys.export(world, node.data_dir, node.id, *passed)
    say("\n".join(lines), stream=sys.stderr if options.file == "-" else sys.stdout)
    return 0


def recover_command(words: list[str], world: World) -> int:
    """Start a new cluster from this stopped node's data after a majority of the voters is lost;
    return the exit status."""
    parser = new_parser(
        "dns-node recover",
        "The last resort when a majority of the voters is lost, or no member has sound data:\n"
        "start a new cluster with all that is sound in the data of this stopped node.\n"
        "Without --yes, only explain the consequences and do nothing.\n"
        "Exit status: 0 done, 1 nothing was done, 78 not possible.",
    )
    add_node_options(parser)
    parser.add_argument("--force-new-cluster", action="store_true", required=True)
    parser.add_argument("--yes", action="store_true", help="start the new cluster")
    _add_serial_gap(parser)
    options = parser.parse_args(words)
    lines, is_done = restore.recover(_first_node(options), options.yes, world=world)
    say_report("\n".join(lines))
    return 0 if is_done else EXIT_NOT_CONFIRMED


def _first_node(options: argparse.Namespace) -> FirstNode:
    launch = prepare(member_arguments(options))
    node = launch.node
    if node.role == "edge":
        what = "is an edge, and a new cluster begins with a voter."
        raise InputError([Problem(f"node {node.id}", what, "Change its role first.")])
    raft_loc, user = str(node.raft_loc), launch.settings.user
    given = (("-n", options.node), ("-c", options.config), ("--data-dir", options.data_dir))
    words = "".join(f" {name} {shlex.quote(value)}" for name, value in given if value)
    named = launch.settings.backups.directory
    backups = named and for_node(named, node.id)
    return FirstNode(node.id, node.data_dir, raft_loc, user, options.serial_gap, words, backups)


def _add_key(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--key", metavar="FILE", help="the key file from `dns-node key export`")
    _add_passphrase(parser)


def _add_passphrase(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--passphrase-file", metavar="FILE",
        help="a file whose first line is the passphrase (-: standard input; default: the variable "
             "DNS_NODE_PASSPHRASE, or else a prompt)",
    )  # fmt: skip


def _named_keys(options: argparse.Namespace) -> dict[str, bytes] | None:
    """Return the keys in the exported key file given with ``--key``, or None without that option.
    Raises InputError if the file can't be read or decrypted."""
    if options.key is None:
        return None
    return read_exported(options.key, options.passphrase_file)


def _node_keys(options: argparse.Namespace, file: str) -> dict[str, bytes] | None:
    """Return the keys of the node that is to authenticate the backup *file*, if there is one. A
    node that the user has not named may belong to another cluster, so it must have the right key.
    """
    try:
        keys = local_keys(select_data_dir(options))
        is_named = with_running_node(options) is options
        if keys is None or is_named or read_tail(Path(file)).manifest.key in keys:
            return keys
        why = "The backup was not made with a key of the node that runs on this machine."
    except AmbiguousNodeError as error:
        why = str(error)
    say(warning_line(f"no node's key is used. {why}"), stream=sys.stderr)
    return None


def _add_serial_gap(parser: argparse.ArgumentParser) -> None:
    """Add ``--serial-gap``, the amount by which a new cluster raises the serial of every zone."""
    parser.add_argument(
        "--serial-gap", metavar="N", type=int,
        help="how much to raise every zone's serial above the last one known here "
             "(default: 1000 per second since then, at least a million)",
    )  # fmt: skip
