"""Hands a Pi-hole's DHCP service to dnsmasq: its files, the routes to it, and the devices."""

import os
import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from ipaddress import IPv4Address, ip_address, ip_network
from itertools import count
from pathlib import Path
from typing import Any, Final

from dns_node.config.route_names import ROUTES, SHORT_NAMES
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import to_copy
from dns_node.integrations.importing.import_run import ImportRun
from dns_node.integrations.importing.model.clients import Addresses
from dns_node.integrations.importing.report import ImportFile
from dns_node.integrations.importing.resolvers.local_names import is_public
from dns_node.integrations.importing.resolvers.other_resolver import (
    DhcpServer,
    OtherResolver,
    is_address,
    reverse_suffixes,
)
from dns_node.system.lan import ConnectedNetwork, read_connected_networks
from dns_node.system.privileges import acting_as
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

PORT: Final = 5335
"""The port at which dnsmasq answers for the names of its clients."""
_HOW: Final = "--dhcp-host ADDRESS (on the web page, the address of the DHCP machine)"
_PLACES: Final = {"dhcp.conf": "/etc/dnsmasq.d", "dnsmasq.leases": "/var/lib/misc"}
_START: Final = f"""# Written by dns-node import.
# Leave port 53 to dns-node, and answer only the local networks, for the names of DHCP clients.
port={PORT}
local-service
no-resolv
no-hosts
local=/#/
# No client may take the names by which browsers find a proxy or a tunnel.
dhcp-name-match=set:reserved-name,wpad
dhcp-name-match=set:reserved-name,isatap
dhcp-name-match=set:reserved-name,localhost
dhcp-ignore-names=tag:reserved-name"""


def parse_dhcp_host(text: str) -> str:
    """Return the address *text* of dnsmasq's machine, or '' for the default. Raises InputError."""
    if not (text := text.strip()):
        return ""
    with suppress(ValueError):
        host = IPv4Address(text)
        if not (host.is_loopback or host.is_unspecified or host.is_multicast or host.is_reserved):
            return text
    what = f'"{text[:80]}" is not an IPv4 address at which all nodes can reach a machine.'
    raise InputError([Problem("The DHCP machine", what, "Give one such as 192.168.1.2.")])


class DhcpImport:
    """The move of the server *dhcp* of *found*: call `plan` before the settings are planned, and
    `finish` after they are stored."""

    def __init__(self, run: ImportRun, found: OtherResolver, dhcp: DhcpServer):
        self._run, self._found, self._dhcp = run, found, dhcp
        self._connected: list[ConnectedNetwork] = []
        with suppress(OSError):
            self._connected = [each for each in read_connected_networks() if each.address]
        self._networks = list(dict.fromkeys(map(self._network_of, dhcp.networks)))
        self._own = next((x.address for x in self._connected if self._is_served(x.address)), "")
        self._host = run.dhcp_host or self._routed_host() or self._own
        self._server = f"{self._host}:{PORT}"
        self._suffixes: list[str] = []
        self._nodes: list[str] = []
        self._files: list[ImportFile] = []

    def plan(self, node_id: str, hosted: set[WireName]) -> None:
        """Compose the files, and add the routes to the old resolver's, except for the *hosted*
        zones. Raises InputError."""
        found, dhcp = self._found, self._dhcp
        if not self._host:
            what = f"it is not moved, because this node has no address in {self._networks[0]}."
            hint = f"Import again with {_HOW}."
            found.leave("DHCP", what, hint)
            return
        if not self._is_served(self._host):
            what = f"{self._host} is not in the network of a DHCP range, {self._networks[0]}."
            raise InputError([Problem("The DHCP machine", what, f"Choose one with {_HOW}.")])
        # A node in a container knows only its inner address.
        self._nodes = list(dict.fromkeys(self._list_nodes(node_id))) or [self._host]
        lines = [_START, *self._route_domains(hosted)]
        for network in self._networks:
            for suffix in reverse_suffixes(network):
                self._route(suffix, hosted)
        self._report_replaced(SHORT_NAMES, found.short_name_servers)
        found.short_name_servers = [self._server]
        self._suffixes.append(SHORT_NAMES)
        lines += "# The nodes.", f"dhcp-option=option:dns-server,{','.join(self._nodes)}"
        lines += "# From Pi-hole.", *dict.fromkeys(dhcp.options), *self._ipv6_options()
        if not any(re.search(r"[=,] *(3|option:router) *(,|$)", each) for each in dhcp.options):
            what = "no router is set, so devices take dnsmasq's machine for the router."
            found.leave("DHCP", what, "Add dhcp-option=option:router,ADDRESS to the file.")
        self._files.append(ImportFile("dhcp.conf", "\n".join(lines) + "\n"))
        self._files += [ImportFile("dnsmasq.leases", dhcp.leases)] if dhcp.leases else []

    def finish(self, routes: Sequence[Mapping[str, Any]]) -> list[str]:
        """Hand over the files, and return the instructions. *routes* are those of the cluster."""
        run = self._run
        if not self._files:
            return []
        servers = {_key(each["suffix"]): list(each.get("servers", ())) for each in routes}
        if kept := [x for x in self._suffixes if servers.get(_key(x)) != [self._server]]:
            run.notes.append(
                f"the routes for {', '.join(kept[:8])} were set here and don't lead to "
                f"{self._server}, so DHCP clients may lack names. Add --replace to overwrite them."
            )
        lines = [
            f"DHCP moves to dnsmasq at {self._host}. To choose another machine, add {_HOW}.",
            f"  1. Make sure that the nodes will answer on port 53 of {', '.join(self._nodes)}. "
            "Devices get these as their DNS servers.",
            f"  2. Give {self._host} its address statically, and let the nodes reach port {PORT}.",
            "  3. Turn off DHCP in the Pi-hole. If it runs on that machine, stop it.",
            "  4. Put these files on that machine, and then install or restart dnsmasq:",
            *self._hand_over(),
        ]
        if self._dhcp.leases:
            return [*lines, "With the lease file, devices keep their addresses and names."]
        return [
            *lines,
            "The source has no leases. Devices keep their addresses, and those without a "
            "reservation have no name until they renew their leases.",
        ]

    def _hand_over(self) -> Iterator[str]:
        """Save the files or attach them to the report; yield the lines that say where they go."""
        run = self._run
        run.files += self._files
        for file in self._files:
            place = f"{_PLACES[file.name]}/{file.name}"
            if run.is_saving_files and not run.node.is_dry_run:
                try:
                    with acting_as(run.node.user):
                        path = _save(run.node.data_dir, run.name, file)
                    yield to_copy(f"       cp -i {shlex.quote(path)} {place}")
                except OSError as error:
                    what = f"it can't be saved in {run.node.data_dir}: {error.strerror}."
                    run.problems.append(Problem(file.name, what))
                continue
            yield f"       {place}"
            if run.is_saving_files and file is self._files[0]:
                yield from (f"         {line}" for line in file.text.splitlines())

    def _network_of(self, text: str) -> str:
        """Return the network of a range. Without a netmask, dnsmasq takes that of its interface."""
        if "/" in text:
            return text
        around = (x.network for x in self._connected if ip_address(text) in ip_network(x.network))
        return next(around, str(ip_network(f"{text}/24", strict=False)))

    def _is_served(self, address: str) -> bool:
        return ":" not in address and Addresses.of(address) <= Addresses.of(*self._networks)

    def _routed_host(self) -> str:
        """Return the machine to which the cluster already sends the queries for dnsmasq, or ''."""
        suffixes = {*self._dhcp.domains, SHORT_NAMES}
        for route in self._run.node.setting(ROUTES).value:
            for server in route.get("servers", ()) if _key(route["suffix"]) in suffixes else ():
                host = server.removesuffix(f":{PORT}")
                if host != server and is_address(host) and self._is_served(host):
                    return str(host)
        return ""

    def _list_nodes(self, node_id: str) -> Iterator[str]:
        """Yield the IPv4 address at which devices reach each node, and report the other nodes."""
        for member, host in sorted(self._run.node.serving_members().items()):
            if member == node_id:
                own = (self._run.here.host, host, self._own)
                served = (each for each in own if is_address(each) and self._is_served(each))
                host = next(served, host)  # noqa: PLW2901
            if is_address(host) and self._is_served(host):
                yield host
            else:
                what = f"devices don't get node {member}: {host} is outside their networks."
                hint = "If they can reach it, add its address and interface=NAME to the file."
                self._found.leave("DHCP", what, hint)

    def _route_domains(self, hosted: set[WireName]) -> Iterator[str]:
        """Route the domains of the clients. In a public domain that Pi-hole forwarded, dnsmasq must
        pass on the other names; yield the options for that. Public servers can't lead back here."""
        found = self._found
        upstreams = [x for x in found.upstreams if is_address(x) and ip_address(x).is_global]
        for domain in dict.fromkeys(self._dhcp.domains):
            name = parse_name(domain)
            if is_public(name) and name not in found.local_domains:
                if not upstreams or name in found.routes:
                    what = f"{domain} gets no route to dnsmasq, which would hide its other names."
                    command = to_copy(f"dns-node ctl ROUTE add {domain} {self._server}")
                    found.leave("DHCP", what, f"If it has none: {command}")
                    continue
                yield from (f"server=/{domain}/{each}" for each in upstreams)
            self._route(name, hosted, validation=False)

    def _route(self, suffix: WireName, hosted: set[WireName], **keys: bool) -> None:
        found, text = self._found, name_text(suffix)
        if suffix in hosted:
            found.leave("DHCP", f"{text} is a zone here, so it lacks the names of the leases.")
            return
        self._report_replaced(text, found.routes.get(suffix, {}).get("servers", ()))
        found.routes[suffix] = {"servers": [self._server], **keys}
        self._suffixes.append(text)

    def _report_replaced(self, suffix: str, servers: Sequence[str]) -> None:
        if servers:
            self._found.leave(suffix, f"dnsmasq is asked in place of {', '.join(servers)}.")

    def _ipv6_options(self) -> Iterator[str]:
        if interface := self._dhcp.ipv6_interface:
            own = (each.interface for each in self._connected if each.address == self._host)
            yield f"dhcp-range=::,constructor:{next(own, interface)},ra-names,ra-stateless,64"
            what = "over IPv6, devices get only the node on dnsmasq's machine, if there is one."
            hint = "Let it listen on IPv6, and check the interface after constructor: in the file."
            self._found.leave("DHCP", what, hint)
            if self._host in self._nodes:
                yield "dhcp-option=option6:dns-server,[::]"


def _key(suffix: str) -> str:
    return suffix.lower().removesuffix(".")


def _save(folder: str, source: str, file: ImportFile) -> str:
    """Return the path of a file in *folder* with the text of *file*. An existing file with another
    text is left alone. Raises OSError."""
    numbers = count(1)
    while True:
        number = next(numbers)
        path = Path(folder, f"{source}-{file.name}" + (f".{number}" if number > 1 else ""))
        if not os.path.lexists(path):
            with path.open("x", encoding="utf-8") as new:
                new.write(file.text)
        if path.is_file() and path.read_bytes() == file.text.encode():
            return os.path.abspath(path)
