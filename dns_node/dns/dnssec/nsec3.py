"""The NSEC3 chains of signed zones: hashed names in order (RFC 5155).

The store keeps a sorted list of the hashes in each chain, so that one cursor move finds the record
that covers a hash.
"""

import hashlib
from functools import lru_cache
from typing import Final

import msgspec

from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import NSEC3, NSEC3PARAM

LIST_BIT: Final = 1 << 31
"""The list of a zone's NSEC3 hashes is stored under its zone id with this bit set."""

SHA1: Final = 1
_LETTERS: Final = b"0123456789abcdefghijklmnopqrstuv"


class Parameters(msgspec.Struct, frozen=True, gc=False):
    """The hash parameters of an NSEC3 chain.  The algorithm is always SHA-1."""

    iterations: int
    salt: bytes


def parse_parameters(rdata: bytes) -> Parameters | None:
    """Return the parameters in the rdata of an NSEC3 or NSEC3PARAM record; None when it is
    truncated or uses another hash algorithm than SHA-1."""
    if len(rdata) < 5 or rdata[0] != SHA1 or len(rdata) < 5 + rdata[4]:
        return None
    return Parameters(rdata[2] << 8 | rdata[3], rdata[5 : 5 + rdata[4]])


def find_parameters(apex_node: Node) -> Parameters | None:
    """Return the parameters of the NSEC3 chain that the zone is served with; None without NSEC3.

    An NSEC3PARAM record with no flags set marks its chain as complete (RFC 5155 section 4.1.2).  If
    there are several, the first is used.
    """
    rrset = apex_node.get(NSEC3PARAM)
    for rdata in rrset.rdatas if rrset is not None else ():
        parameters = parse_parameters(rdata)
        if parameters is not None and rdata[1] == 0:
            return parameters
    return None


def hash_name(name: WireName, salt: bytes, iterations: int) -> bytes:
    """Return the hash of *name* (RFC 5155 section 5)."""
    digest = hashlib.sha1(name + salt, usedforsecurity=False).digest()
    for _ in range(iterations):
        digest = hashlib.sha1(digest + salt, usedforsecurity=False).digest()
    return digest


def encode_hash(digest: bytes) -> bytes:
    """Return the first label, without its length, of the owner name of the NSEC3 record for
    *digest*: base32hex in lower case (RFC 4648 section 7)."""
    value = int.from_bytes(digest, "big")
    return bytes(_LETTERS[value >> shift & 31] for shift in range(155, -1, -5))


@lru_cache(maxsize=1024)
def list_name(apex: WireName, parameters: Parameters) -> WireName:
    """Return the synthetic name under which the store indexes the hashes of this NSEC3 chain."""
    fixed = parameters.iterations.to_bytes(2, "big") + bytes((len(parameters.salt),))
    digest = hashlib.sha1(fixed + parameters.salt + apex, usedforsecurity=False).digest()
    return b"\x20" + encode_hash(digest) + b"\0"


def listed_names(owner: WireName, node: Node | None) -> set[WireName]:
    """Return the keys of the NSEC3 records of *node* in the store's sorted hash lists: the hash
    label of *owner*, followed by the `list_name` of each record's chain."""
    rrset = node.get(NSEC3) if node else None
    if rrset is None or owner[0] != 32 or owner[1:33].strip(_LETTERS):
        return set()
    found = {parse_parameters(rdata) for rdata in rrset.rdatas}
    return {owner[:33] + list_name(owner[33:], each) for each in found if each is not None}
