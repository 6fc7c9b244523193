"""The clients as which this machine can appear: its own addresses, with or without a TSIG key."""

import socket
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import ip_network
from typing import Final

from dns_node.config.address import Address
from dns_node.config.patterns import matches
from dns_node.integrations.importing.model.clients import EVERYBODY, Addresses
from dns_node.integrations.importing.model.configuration import ConfiguredZone, OtherConfiguration
from dns_node.integrations.importing.model.interfaces import list_interfaces
from dns_node.service.access.rules import plain_pattern
from dns_node.system.local_addresses import socket_address
from dns_node.system.world import World
from dns_node.transfers.client import Primary, TransferError, transfer
from dns_node.transfers.parts import BadTransfer
from dns_node.transfers.tsig_key import BadKey
from dns_node.transfers.zone_copy import build_zone
from dns_node.transports.source_addresses import Sources
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.tsig import TsigKey

_LOOPBACK: Final = Addresses.of("127.0.0.0/8") - Addresses.of("127.0.0.0", "127.255.255.255")


@dataclass(frozen=True, slots=True)
class Client:
    """A client that sends from *address* ('' lets the system choose), and signs with *key*."""

    address: str = ""
    key: TsigKey | None = None

    def __str__(self) -> str:
        address = self.address or "this machine"
        return f"{address} with key {name_text(self.key.name)}" if self.key else address

    @property
    def key_name(self) -> str:
        """The canonical name of the key, or '' if there is none."""
        return canonical_key_name(name_text(self.key.name)) if self.key else ""


def usable_keys(configuration: OtherConfiguration) -> dict[str, TsigKey]:
    """Return the keys in *configuration* with which requests can be signed, by canonical name."""
    keys = {}
    for key in configuration.keys:
        with suppress(BadKey):
            keys[canonical_key_name(key.name)] = key.parse()
    return keys


def is_granted(
    zone: ConfiguredZone,
    verb: str,
    client: Client,
    name: str | None = None,
    rrtype: int | None = None,
) -> bool:
    """Return whether the imported grants of *zone* allow *client* the operation *verb* without TLS.
    An update changes the type *rrtype* at *name*, which has no final dot."""
    address = Addresses.of(client.address) if client.address else EVERYBODY
    for grant in zone.grants:
        if (grant.verb, canonical_key_name(grant.key)) != (verb, client.key_name):
            continue
        has_address = not grant.networks or address <= Addresses.of(*grant.networks)
        has_name = not name or any(matches(plain_pattern(n), name) for n in grant.names or ("*",))
        has_type = not rrtype or not grant.types or type_text(rrtype) in map(str.upper, grant.types)
        if has_address and has_name and has_type and not grant.needs_tls:
            return not grant.is_denial
    return False


def transfer_as(
    client: Client, server: Address, apex: WireName, world: World
) -> Mapping[WireName, Node]:
    """Return the zone at *apex* as *server* transfers it to *client*; raises TransferError."""
    primary = Primary(server.host, server.port, sources=_FixedSource(client.address))
    try:
        return build_zone({}, transfer(apex, primary, client.key, world=world))
    except BadTransfer as error:
        raise TransferError(str(error)) from None


class _FixedSource(Sources):
    """Always sends from *address*, even between a loopback address and another local one."""

    def __init__(self, address: str):
        super().__init__()
        self._address = address

    def candidates(self, peer: str) -> list[str]:
        """Return the only source address."""
        return [self._address]


def is_local(host: str) -> bool:
    """Return whether the IP address *host* belongs to this machine."""
    own = Addresses.of(*(each.partition("/")[0] for each in list_interfaces() or ()))
    return Addresses.of(host.partition("%")[0]) <= own | _LOOPBACK


def partition(sets: Iterable[Addresses]) -> list[Addresses]:
    """Split all addresses into parts that are entirely inside or outside each of *sets*."""
    parts = [EVERYBODY]
    for each in dict.fromkeys(sets):
        parts = [half for part in parts for half in (part & each, part - each) if half]
    return parts


class LocalAddresses:
    """The source addresses from which this machine reaches all of the *servers*."""

    def __init__(self, servers: Sequence[Address]):
        self._servers = servers
        own = (each.partition("/")[0] for each in list_interfaces() or ())
        self._own = list(filter(self._has_route, own))

    def find(self, wanted: Addresses) -> str | None:
        """Return a source address among *wanted*, or None if this machine has none."""
        if wanted == EVERYBODY:
            return ""
        for address in self._own:
            if Addresses.of(address) <= wanted:
                return address
        loopback = (str(ip_network(each)[0]) for each in (wanted & _LOOPBACK).networks()[:1])
        return next(filter(self._has_route, loopback), None)

    def _has_route(self, source: str) -> bool:
        family = socket.AF_INET6 if ":" in source else socket.AF_INET
        try:
            for server in self._servers:
                with socket.socket(family, socket.SOCK_DGRAM) as probe:
                    probe.bind((source, 0))
                    probe.connect(socket_address(server.host, server.port))  # Sends nothing.
        except OSError, TypeError:
            return False
        return True
