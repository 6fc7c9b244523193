"""The command ``dns-node check``, which checks a configuration or zone files without a node."""

import os
from argparse import Namespace
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from dns_node.cluster.members.join_options import JOIN, ROLE, for_ctl
from dns_node.config.environment import read_environment
from dns_node.config.ineffective import find_ineffective
from dns_node.config.launch import UNNAMED, Arguments, Launch, prepare
from dns_node.config.load import load
from dns_node.config.node_options import node_arguments
from dns_node.config.option_parser import add_node_options, new_parser
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.printable import counted, say_report
from dns_node.features.configuration.acceptance import accept_configuration
from dns_node.features.configuration.outputs import find_unwritable
from dns_node.features.configuration.overridden_edits import find_overridden_edits
from dns_node.system.privileges import acting_as, service_user
from dns_node.system.world import World
from dns_node.transports.certificate import certificate_warnings
lazy from dns_node.cli.zone_file_check import check_listed, check_paths
lazy from dns_node.cluster.members.identity import has_joined
lazy from dns_node.features.settings.validation import find_ineffective_rules


def check_command(words: list[str], world: World) -> int:
    """Check a configuration with its zone files, or other zone files; return the exit status."""
    parser = new_parser(
        "dns-node check",
        "Check a configuration with its zone files, or the given zone files and folders.\n"
        "List all mistakes, without starting anything.\n"
        "Exit status: 0 no mistakes, 78 mistakes.",
    )
    add_node_options(parser)
    parser.add_argument("paths", nargs="*", metavar="PATH", help="a zone file, or a folder of them")
    options = parser.parse_intermixed_args(words)
    if options.config is None and not options.paths:
        parser.error("-c FILE or a PATH is required")
    if options.config is not None:
        _check_configuration(options)
    if options.paths:
        zones, warnings = check_paths(options.paths)
        for line in (*map(warning_line, warnings), _verdict(len(warnings), counted(zones, "zone"))):
            say_report(line)
    return 0


def _verdict(warnings: int, checked: str) -> str:
    verdict = f"no mistakes, {counted(warnings, 'warning')}" if warnings else "good"
    return f"{verdict}, {checked}."


def _check_configuration(options: Namespace) -> None:
    """Print the warnings about the configuration and its zone files; raises InputError."""
    settings, data_dirs, edits = _read_configuration(options)
    problems = [*accept_configuration(settings), *edits, *_check_outputs(settings, data_dirs)]
    settings = in_force(settings, {})
    problems += find_ineffective(settings, {})
    if settings.transfers.rules or settings.openid.groups:
        problems += find_ineffective_rules(settings)
    if listed := {settings.node(name).zone_files for name in data_dirs} - {()}:
        is_here = any(map(os.path.isdir, data_dirs.values()))
        problems += check_listed(sorted(listed, key=repr), settings, is_here=is_here)
    warnings = [*settings.advice, *map(str, problems), *certificate_warnings(settings)]
    for line in (*warnings, _verdict(len(warnings), counted(len(settings.nodes), "node"))):
        say_report(f"{options.config}: {line}")


def _read_configuration(options: Namespace) -> tuple[Settings, dict[str, str], list[Problem]]:
    """Return the settings, the data directories by node, and the edits that a variable overrides.
    They are those of the selected node, or else of all nodes in the file. Raises InputError."""
    arguments = node_arguments(options)
    if os.environ.get(JOIN.variable) or os.environ.get(f"{JOIN.variable}_FILE"):
        arguments = replace(for_ctl(arguments), join="")
        if options.node is None and arguments.node_id == UNNAMED:
            arguments = replace(arguments, environment={ROLE: "edge", **arguments.environment})
    elif arguments.node_id is None:
        variables = read_environment(os.environ, os.getcwd())
        settings = load(options.config, above=variables.general)
        if not variables.node or len(settings.nodes) > 1:
            return settings, {name: settings.node(name).data_dir for name in settings.nodes}, []
        arguments = replace(arguments, node_id=next(iter(settings.nodes)))
    launch = _prepare_member(arguments)
    with acting_as(service_user(launch.node.data_dir, None)):
        edits = find_overridden_edits(launch)
    return launch.settings, {launch.node.id: launch.node.data_dir}, edits


def _check_outputs(settings: Settings, data_dirs: dict[str, str]) -> list[Problem]:
    """Raise InputError if a node with data on this machine can't write one of its outputs. Without
    such a node, the file may be meant for another machine, so return the problems as warnings."""
    own = {node: path for node, path in data_dirs.items() if os.access(path, os.W_OK)}
    problems: dict[Problem, None] = {}
    for node, data_dir in (own or data_dirs).items():
        with acting_as(service_user(data_dir, settings.user) if own else None):
            problems |= dict.fromkeys(find_unwritable(settings, node))
    if own and problems:
        raise InputError(list(problems))
    return list(problems)


def _prepare_member(arguments: Arguments) -> Launch:
    """Like `prepare`, but the file need not list a node whose data shows that it has joined."""
    try:
        return prepare(arguments)
    except InputError:
        with suppress(InputError, OSError):
            launch = prepare(replace(arguments, join=""))
            if has_joined(Path(launch.node.data_dir)):
                return launch
        raise
