"""Reads the command line that starts a node, and the configuration that it names."""

import os
from argparse import ArgumentParser
from dataclasses import replace
from random import Random

from dns_node.cluster.members.join_options import (
    JOIN,
    TOKEN,
    check_alone,
    find_join,
    with_name,
    with_token,
)
from dns_node.config.address import places
from dns_node.config.child_arguments import private_parts
from dns_node.config.launch import Launch, prepare
from dns_node.config.node_options import node_arguments
from dns_node.config.option_parser import (
    JOINER_QUERY_LOC,
    JOINER_RAFT_LOC,
    SUBCOMMANDS,
    add_node_options,
    new_parser,
)
from dns_node.config.worker_count import slot_count, worker_count
from dns_node.processes.supervisor.private_files import PrivateFiles
from dns_node.system.launch import SupervisedNode
from dns_node.system.sockets import without_unavailable_ipv6
from dns_node.version import describe_version

_EXAMPLES = """examples:
  dns-node -z example.com.zone         serve a zone file on this machine
  dns-node -n 0 -c dns-config.json     start node 0 of a configured cluster
  dns-node ctl STATUS                  see whether the running node is healthy
  dns-node ctl ADD: www.example.com A 192.0.2.7"""


def node_parser() -> ArgumentParser:
    """Return the parser for the command line that starts a node."""
    parser = new_parser(
        "dns-node",
        "Run a nameserver and resolver, alone or as one node of a cluster. Without -c and\n"
        "--join, it answers on 127.0.0.1:10053, has its web page on http://127.0.0.1:8080,\n"
        "and serves the zone file of -z, or else, on loopback, zone-files/zf0.txt.",
    )
    parser.epilog = f"{_EXAMPLES}\n\n{SUBCOMMANDS}"
    add_node_options(parser)
    parser.add_argument(
        "-z", "--zone", metavar="ZONEFILE", action="append", default=[],
        help="a zone file that this node loads and manages; may be repeated",
    )  # fmt: skip
    parser.add_argument(
        "-s", "--silent", action="store_true", help="no start-up lines and no console prompt"
    )
    parser.add_argument(
        "--workers", metavar="N", type=int, help="the number of processes that answer queries"
    )
    joining = parser.add_argument_group("to join a cluster (MEMBER add prints the command)")
    joining.add_argument(
        "--join",
        metavar="HOST:PORT",
        help=f"a member's raft address: join its cluster, without -n as an edge; {JOIN.variable} "
        "may contain HOST:PORT/TOKEN",
    )
    joining.add_argument(
        "--token-file", metavar="FILE",
        help="with --join: the file whose first line is the join token that MEMBER add printed on "
             f"a member, - for standard input; else {TOKEN.variable} or a prompt",
    )  # fmt: skip
    joining.add_argument(
        "--found-or-join", nargs=2, metavar=("SECRET", "JOIN"), default=(),
        help="for Kubernetes: if no voter has data, found a cluster with the secret in the file "
             "SECRET; otherwise join it with HOST:PORT/TOKEN in the file JOIN",
    )  # fmt: skip
    joining.add_argument(
        "--raft-loc", metavar="HOST:PORT",
        help=f"where other nodes reach this one (default with --join: {JOINER_RAFT_LOC})",
    )  # fmt: skip
    parser.add_argument(
        "--query-loc", metavar="HOST:PORT", action="append", default=[],
        help=f"a DNS listen address; may be repeated (default with --join: {JOINER_QUERY_LOC})",
    )  # fmt: skip
    version = f"dns-node {describe_version()}"
    parser.add_argument(
        "--version", action="version", version=version, help="print the version and exit"
    )
    return parser


def read_launch(words: list[str], rng: Random) -> Launch:
    """Return the startup configuration for the command line *words*. Raises InputError."""
    parser, given = node_parser(), find_join()
    parser.set_defaults(join=given and given.member)
    options = parser.parse_args(words)
    if options.workers is not None and not 0 <= options.workers <= 256:
        parser.error("--workers: expected a whole number from 0 to 256 (0: one per usable core)")
    arguments = with_name(
        replace(
            node_arguments(options),
            zone_files=tuple(os.path.abspath(path) for path in options.zone),
            is_silent=options.silent,
            workers=options.workers,
            join=options.join,
            found_or_join=tuple(os.path.abspath(path) for path in options.found_or_join),
            raft_loc=options.raft_loc,
            query_loc=tuple(options.query_loc),
        ),
        rng,
    )
    token = given.token if given is not None and given.member == options.join else ""
    return with_token(check_alone(prepare(arguments)), options.token_file, token)


def describe_node(words: list[str], files: PrivateFiles, rng: Random) -> SupervisedNode:
    """Read the configuration for the command line *words*. Return what the supervisor may know, and
    write the rest into *files*. Raises InputError."""
    environment = dict(os.environ)
    launch = read_launch(words, rng)
    files.fill(words, environment, private_parts(launch))
    node, settings = launch.node, launch.settings
    return SupervisedNode(
        node=node.id,
        config=settings.source or None,
        data_dir=node.data_dir,
        addresses=places(node.query_loc),
        encrypted={name: places(found) for name, found in node.encrypted.items()},
        listeners={
            listener: without_unavailable_ipv6(places(found))
            for listener, found in node.listeners.items()
        },
        workers=worker_count(launch),
        workers_max=slot_count(launch),
        user=settings.user,
        log_format=settings.logging.format,
        log_level=settings.logging.level,
        log_time_zone=settings.logging.time_zone,
        advice=tuple(
            f"{settings.source}: {advice}".removeprefix(": ") for advice in settings.advice
        ),
    )
