"""The DNSSEC keys and settings with which another nameserver signs a zone."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Literal, Protocol

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.dnssec.signing import SigningKey
from dns_node.dns.zone.contents import ZoneContents
from dns_node.features.dnssec.key_files import FoundKey, parse_key_files
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NSEC3, NSEC3PARAM

Denial = Literal["nsec", "nsec3", "opt-out"]


Lifetimes = tuple[tuple[str, int], ...]
"""Pairs of a key role and its lifetime in seconds, which is 0 if it is unlimited."""


class ServerFiles(Protocol):
    """The old server's files, by the paths that the server uses."""

    def glob(self, pattern: str) -> Sequence[str]:
        """Return the paths that *pattern* matches."""

    def read_octets(self, path: str) -> bytes | None:
        """Return the contents of the file at *path*, or None if it does not exist."""

    def place(self, path: str) -> str:
        """Return the actual path of the file at *path*."""


@dataclass(frozen=True, slots=True)
class StoredKeys:
    """The *active* key pairs of a zone, and the rdatas of its *published* DNSKEY records.

    *denial* is None if only the zone's contents show the denial of existence. *serial* is that of
    the signed zone, or 0 if it is unknown.
    """

    active: tuple[SigningKey, ...] = field(repr=False)
    published: frozenset[bytes]
    denial: Denial | None = None
    serial: int = 0
    lifetimes: Lifetimes = ()


class NoKeysError(InputError):
    """The old server is configured to sign a zone, but its files have no keys or signatures."""


class KeyStore(Protocol):
    """The place where the old server keeps the keys of a zone."""

    def read(self, apex: WireName, files: ServerFiles, now_s: int) -> StoredKeys:
        """Return the keys of the zone at *apex* as of *now_s*. Raises InputError if a key that is
        in use can't be read, and NoKeysError if nothing shows that the zone was ever signed."""


def denial_of(contents: ZoneContents) -> Denial:
    """Return the denial of existence that the records in *contents* show."""
    if NSEC3PARAM not in contents.nodes[contents.origin]:
        return "nsec"
    chain = (node[NSEC3].rdatas[0] for node in contents.nodes.values() if NSEC3 in node)
    return "opt-out" if any(rdata[1] & 1 for rdata in chain) else "nsec3"


def parse_private_key(where: str, text: str) -> FoundKey:
    """Return the private key in *text*; raises InputError with the location *where*."""
    try:
        return parse_key_files(text)[0]
    except ValueError as error:
        raise InputError([Problem(where, f"{error}.")]) from None
