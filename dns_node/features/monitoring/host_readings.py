"""Reads kernel statistics for a node: dropped datagrams and disk space."""

import contextlib
import ipaddress
import os
import struct
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from dns_node.config.address import Address
from dns_node.config.nodes import NodeSettings

_TABLES: Final = ("/proc/self/net/udp", "/proc/self/net/udp6")


@dataclass(frozen=True, slots=True)
class HostReadings:
    """Kernel statistics about a node's sockets and disk.

    *udp_drops* counts the datagrams dropped because of full socket buffers, by listening address.
    The sizes refer to the data directory's file system, and are None if unknown."""

    udp_drops: Mapping[str, int] = field(default_factory=dict)
    disk_size_octets: int | None = None
    disk_free_octets: int | None = None


def parse_udp_drops(table: str) -> Counter[Address]:
    """Return how many datagrams were dropped at each local address in *table*, which has the form
    of /proc/net/udp or udp6.  Sockets with the same address are added up."""
    drops: Counter[Address] = Counter()
    for line in table.splitlines()[1:]:
        columns = line.split()
        host, _, port = columns[1].partition(":")
        drops[Address(_parse_host(host), int(port, 16))] += int(columns[-1])
    return drops


def _parse_host(digits: str) -> str:
    """Return the IP address in *digits*: its 32-bit words in hexadecimal, in host byte order."""
    words = [int(digits[at : at + 8], 16) for at in range(0, len(digits), 8)]
    return str(ipaddress.ip_address(struct.pack(f"={len(words)}I", *words)))


def read_host(node: NodeSettings) -> HostReadings:
    """Read the UDP drop counters and the disk space of *node*, omitting unavailable values."""
    drops: Counter[Address] = Counter()
    for table in _TABLES:
        with contextlib.suppress(OSError):
            drops.update(parse_udp_drops(Path(table).read_text(encoding="ascii")))
    here = {str(address): drops[address] for address in node.query_loc if address in drops}
    try:
        disk = os.statvfs(node.data_dir)
    except OSError:
        return HostReadings(here)
    return HostReadings(here, disk.f_blocks * disk.f_frsize, disk.f_bavail * disk.f_frsize)
