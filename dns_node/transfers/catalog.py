"""Catalog zones (RFC 9432): lists of zones in the form of a zone."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from hashlib import sha256
from typing import Final

from dns_node.wire.names import ROOT, parent
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import PTR, TXT

VERSION: Final = b"\x07version"
ZONES: Final = b"\x05zones"
COO: Final = b"\x03coo"
VERSION_2: Final = b"\x012"
LABEL_DIGITS: Final = 32
TWICE: Final = "it lists a zone twice"


class CatalogError(ValueError):
    """The zone is not a usable catalog (section 5.1); the message gives the reason."""


@dataclass(frozen=True, slots=True)
class Member:
    """A zone in a catalog: its unique *label* (section 4.1), and the catalog that may take it over
    (the *coo* property, section 4.3.1)."""

    label: bytes
    coo: WireName | None = None


Catalogs = Mapping[WireName, Mapping[WireName, Member]]
"""The members of each catalog, by their zones."""
ReadNode = Callable[[WireName], Node | None]


def read_members(
    catalog: WireName, nodes: Iterable[tuple[WireName, Node]]
) -> dict[WireName, Member]:
    """Return the zones that the *catalog* with these *nodes* lists; raises CatalogError."""
    by_owner, members = dict(nodes), dict[WireName, Member]()
    for label in dict.fromkeys(member_label(catalog, owner) for owner in by_owner):
        if found := label and read_member(catalog, label, by_owner.get):
            if found[0] in members:
                raise CatalogError(TWICE)
            members[found[0]] = found[1]
    check_version(catalog, by_owner.get)
    return members


def check_version(catalog: WireName, read: ReadNode) -> None:
    """Raise CatalogError unless the *catalog* has the supported schema version."""
    version = (read(VERSION + catalog) or {}).get(TXT)
    if version is None or version.rdatas != (VERSION_2,):
        raise CatalogError("it does not declare schema version 2")


def member_label(catalog: WireName, owner: WireName) -> bytes:
    """Return the label of the member that the name *owner* in *catalog* describes, or b''."""
    for name in (owner, owner.removeprefix(COO)):
        if name != ROOT and parent(name) == ZONES + catalog:
            return name[1 : 1 + name[0]]
    return b""


def read_member(catalog: WireName, label: bytes, read: ReadNode) -> tuple[WireName, Member] | None:
    """Return the zone that *catalog* lists under *label*, if any; raises CatalogError."""
    owner = bytes((len(label),)) + label + ZONES + catalog
    if (pointer := (read(owner) or {}).get(PTR)) is None:
        return None
    zone, coo = _only_name(pointer, "a member"), (read(COO + owner) or {}).get(PTR)
    member = Member(label, None if coo is None else _only_name(coo, "a coo property"))
    return None if zone in (catalog, ROOT) else (zone, member)


def _only_name(rrset: RRset, what: str) -> WireName:
    if len(rrset.rdatas) != 1:
        raise CatalogError(f"{what} has several PTR records")
    return rrset.rdatas[0]


def member_owner(catalog: WireName, member: WireName) -> WireName:
    """Return the owner name of the PTR record that lists *member* in our own *catalog*."""
    label = sha256(member).hexdigest()[:LABEL_DIGITS].encode()
    return bytes((len(label),)) + label + ZONES + catalog


def assign_catalogs(
    listed: Iterable[WireName], catalogs: Catalogs, owners: Mapping[WireName, WireName]
) -> Iterator[tuple[WireName, WireName]]:
    """Yield (zone, catalog that owns it) for each member zone of *catalogs*.

    Individually configured zones (*listed*) are skipped.  A zone in several catalogs stays with its
    current catalog in *owners*, or else is assigned to the first (section 5.2), unless a coo
    property transfers it to another catalog (section 4.3.1).
    """
    taken = set(listed)
    for catalog, members in catalogs.items():
        for zone in members:
            if zone not in taken:
                taken.add(zone)
                owner = owners.get(zone, catalog)
                holder = owner if zone in catalogs.get(owner, ()) else catalog
                yield zone, _follow_coo(zone, holder, catalogs)


def _follow_coo(zone: WireName, holder: WireName, catalogs: Catalogs) -> WireName:
    """Follow the coo (change of ownership) properties of *zone* from the catalog *holder*, and
    return the final catalog.  If they form a loop, return *holder*."""
    chain = [holder]
    while (coo := catalogs[chain[-1]][zone].coo) is not None and zone in catalogs.get(coo, ()):
        if coo == chain[-1]:
            break
        if coo in chain:
            return holder
        chain.append(coo)
    return chain[-1]
