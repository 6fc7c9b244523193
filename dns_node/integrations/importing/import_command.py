"""``dns-node import``: imports the zones of another nameserver into the running node."""

import argparse
import os
from collections.abc import Collection
from dataclasses import replace
from typing import Final

from dns_node.config.address import Address, parse_address
from dns_node.config.launch import prepare
from dns_node.config.node_options import member_arguments
from dns_node.config.option_parser import add_node_options, new_parser
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import say_report
from dns_node.dns.zone.contents import read_text
from dns_node.integrations.directadmin import import_command as directadmin
from dns_node.integrations.importing.checklist import (
    Checklist,
    SwitchTask,
)
from dns_node.integrations.importing.dhcp_import import parse_dhcp_host
from dns_node.integrations.importing.identity import identify
from dns_node.integrations.importing.import_run import ImportRun
from dns_node.integrations.importing.import_steps import import_all
from dns_node.integrations.importing.model.configuration import (
    OtherConfiguration,
    ZoneProblem,
    read_apex,
)
from dns_node.integrations.importing.model.differences import Gap, gap_of
from dns_node.integrations.importing.node_client import RunningNode, query_address
from dns_node.integrations.importing.other_server import open_server
from dns_node.integrations.importing.powerdns.api import open_powerdns
from dns_node.integrations.importing.printed import node_words, with_node
from dns_node.integrations.importing.source import Source, open_configuration
from dns_node.integrations.importing.stock_zones import without_stock_zones
from dns_node.integrations.importing.transferred_zones import with_transfers
from dns_node.integrations.importing.verify.zones import Verification
from dns_node.interfaces.console.node_selection import with_running_node
from dns_node.system.privileges import service_user
from dns_node.system.running_nodes import running_nodes
from dns_node.system.world import World
from dns_node.transfers.client import Primary
from dns_node.transfers.tsig_key import BadKey, read_key
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

EXIT_NOT_ALL: Final = 1
"""Exit status if something was not imported, or ``--verify`` found differences."""
EXIT_NOT_VERIFIED: Final = 2
"""Exit status with ``--strict`` if nothing differs, but something could not be compared."""


def import_command(words: list[str], world: World) -> int:
    """Run ``dns-node import``; returns the exit status."""
    options = _parse_options(words)
    launch = prepare(member_arguments(_with_configuration(with_running_node(options))))
    node = launch.node
    if options.directdnsonly is not None:
        file = options.directdnsonly or None
        told = "\n".join(directadmin.import_gateway(node, file, world=world))
        say_report(with_node(told, node_words(options)))
        return 0
    if options.source is None:
        raise InputError([Problem("import", "SOURCE is missing.", "See dns-node import --help.")])
    there = None if options.verify is None else _address(options.verify, "--verify")
    server = None if options.transfer is None else _address(options.transfer, "--transfer")
    here = query_address(node)
    user = service_user(node.data_dir, launch.settings.user)
    running = RunningNode(
        world, node.data_dir, user, options.replace, options.force, options.dry_run
    )
    running.check_running()  # If it does not answer, say so before reading all zones.
    source = _open(options, world)
    if source.resolver and (options.zone or there or server or options.view):
        what = "a resolver is imported as a whole, without ZONE, --view, --transfer or --verify."
        raise InputError([Problem(options.source, what)])
    wanted = {read_apex(name, name) for name in options.zone}
    if not wanted:
        source = without_stock_zones(source, running.zone_names())
    found = _choose(source.configuration, wanted) if wanted else source.configuration
    if server is not None:
        source = with_transfers(source, found.zones, server, world)
    access = launch.settings.access
    result = ImportRun(running, here, source, _name_of(options), access.recursion, access.query)
    result.dhcp_host, result.is_saving_files = parse_dhcp_host(options.dhcp_host), True
    checklist = Checklist()
    with running.locked():
        for line in identify(result, options.server):
            say_report(line)
        for section in import_all(result, found, node.id, checklist):
            for line in section.lines:
                say_report(with_node(line, node_words(options)))
    status = EXIT_NOT_ALL if result.problems else 0
    if there is not None:
        verification = Verification(there, here, running, found, source)
        for line in verification.run():
            say_report(line)
        if verification.differences:
            checklist.add(SwitchTask.DIFFERENCES)
            status = EXIT_NOT_ALL
        if verification.gaps:
            checklist.add(SwitchTask.REVIEW)
            status = status or (EXIT_NOT_VERIFIED if options.strict else 0)
    elif not source.resolver:
        checklist.add(SwitchTask.VERIFY)
    say_report("Before you switch:")
    for line in checklist.lines():
        say_report(f"  {line}")
    return status


def _with_configuration(options: argparse.Namespace) -> argparse.Namespace:
    """Return *options* with the -n and -c of the node that runs in their ``--data-dir``."""
    for node in running_nodes() if options.data_dir and options.config is None else ():
        if node.data_dir == os.path.realpath(options.data_dir):
            own = {"node": options.node or node.id, "config": node.config or None}
            return argparse.Namespace(**vars(options) | own)
    return options


def _parse_options(words: list[str]) -> argparse.Namespace:
    parser = _new_parser()
    options = parser.parse_intermixed_args(words)
    if options.strict and options.verify is None:
        parser.error("--strict needs --verify.")
    if options.transfer is not None:
        if (options.source or "@").startswith(("@", "http://", "https://")):
            parser.error("--transfer needs a configuration file as SOURCE.")
        if options.key:
            parser.error("--transfer uses the keys in the configuration, not --key.")
    return options


def _new_parser() -> argparse.ArgumentParser:
    parser = new_parser(
        "dns-node import",
        "Take over the zones of another nameserver into a running node. SOURCE is the\n"
        "configuration of BIND, NSD, Knot DNS, dns-go or scloud-dns, the API of PowerDNS\n"
        "(http://127.0.0.1:8081), or any server that allows transfers (@192.0.2.53).\n"
        "It can also be a resolver: a Teleporter archive of Pi-hole, AdGuardHome.yaml,\n"
        "dnsmasq.conf, /etc/config/dhcp of OpenWrt, unbound.conf or a hosts file.\n"
        "Exit status: 0 done, 1 something was not imported or is answered differently,\n"
        "2 with --strict: not everything was verified, 78 not done.",
    )
    parser.add_argument(
        "source", metavar="SOURCE", nargs="?", help="for example /etc/bind/named.conf"
    )
    parser.add_argument("zone", metavar="ZONE", nargs="*", help="import only these zones")
    add_node_options(parser)
    parser.add_argument(
        "--dry-run", action="store_true", help="say what would happen, change nothing"
    )
    parser.add_argument(
        "--replace", action="store_true",
        help="overwrite zones that already exist here with different contents",
    )  # fmt: skip
    parser.add_argument(
        "--server", metavar="NAME", default="",
        help="your name for the old server; a later import with this name updates this one",
    )  # fmt: skip
    parser.add_argument(
        "--force", action="store_true", help="allow destructive changes, and accept losses"
    )
    parser.add_argument(
        "--verify", metavar="HOST:PORT",
        help="then compare the answers and rights of both servers, for each kind of client",
    )  # fmt: skip
    parser.add_argument(
        "--strict", action="store_true", help="with --verify: fail unless everything was compared"
    )
    parser.add_argument(
        "--transfer", metavar="HOST:PORT",
        help="take the records of each view from the running server instead of its zone files",
    )  # fmt: skip
    parser.add_argument(
        "--key", metavar="FILE", help="a TSIG key from tsig-keygen, or the API key of PowerDNS"
    )
    parser.add_argument(
        "--catalog", metavar="ZONE", action="append", default=[],
        help="with @HOST: import all zones in this catalog zone",
    )  # fmt: skip
    parser.add_argument(
        "--view", metavar="NAME", help="with BIND: import only this view, for all clients"
    )
    parser.add_argument(
        "--dhcp-host", metavar="ADDRESS", default="",
        help="with Pi-hole: the machine whose dnsmasq takes over DHCP (default: this one)",
    )  # fmt: skip
    parser.add_argument(
        "--root", metavar="DIR", default="",
        help="root directory of the other server's files: its chroot, or a copy",
    )  # fmt: skip
    parser.add_argument(
        "--directdnsonly", metavar="APP.YML", nargs="?", const="",
        help="take over credentials, settings and zones of a directdnsonly gateway instead",
    )  # fmt: skip
    return parser


def _open(options: argparse.Namespace, world: World) -> Source:
    source: str = options.source
    if source.startswith(("http://", "https://")):
        return open_powerdns(source, read_text(options.key).strip() if options.key else "", world)
    if not source.startswith("@"):
        needs_files = options.transfer is None
        return open_configuration(source, options.root, options.view, needs_files=needs_files)
    try:
        key = read_key(options.key) if options.key else None
    except BadKey as error:
        raise InputError([Problem("--key", f"{error}.")]) from None
    if not options.zone and not options.catalog:
        hint = "Add their names, or --catalog ZONE."
        raise InputError([Problem(source, "the zones of a server can't be listed over DNS.", hint)])
    place = _address(source[1:], source)
    primary = Primary(place.host, place.port)
    found = open_server(primary, key, options.catalog, options.zone, world=world)
    options.zone = []
    return found


def _name_of(options: argparse.Namespace) -> str:
    """Return the location of the old server."""
    source: str = options.source
    if source.startswith(("@", "http://", "https://")):
        return source.rstrip("/")
    return os.path.abspath(source)


def _address(text: str, where: str) -> Address:
    """Parse the IP address and optional port in *text*; the default port is 53. Raises InputError
    with the location *where* if *text* is invalid."""
    for one in (text, f"{text}:53", f"[{text}]:53"):
        try:
            return parse_address(one)
        except ValueError:
            continue
    raise InputError([Problem(where, f'"{text}" is not an IP address, with or without a port.')])


def _choose(found: OtherConfiguration, wanted: Collection[WireName]) -> OtherConfiguration:
    """Return *found* restricted to the *wanted* zones; raises InputError if one is missing."""
    zones = tuple(zone for zone in found.zones if zone.apex in wanted)
    left = tuple(one for one in found.left if isinstance(one, ZoneProblem) and one.apex in wanted)
    if missing := [*set(wanted) - {zone.apex for zone in zones}]:
        why = [Problem(name_text(apex), "there is no such zone to import.") for apex in missing]
        raise InputError([*left, *why])
    general = (one for one in found.left if not isinstance(one, ZoneProblem))
    left_open = (one for one in general if gap_of(one) is Gap.ADMITS_MORE)
    return replace(found, zones=zones, settings={}, left=(*left, *left_open))
