"""The clients as which this machine can appear: its own addresses, with or without a TSIG key."""

import socket
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from ipaddress import ip_network
from typing import Final

from dns_node.config.address import Address
from dns_node.integrations.importing.bind.interfaces import list_interfaces
from dns_node.integrations.importing.model.clients import EVERYBODY, Addresses
from dns_node.system.sockets import socket_address
from dns_node.wire.names import name_text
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
        except (OSError, TypeError):
            return False
        return True
