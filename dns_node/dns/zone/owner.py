"""The owner of a zone: the party that manages its contents.

A zone has one owner.  Others may edit its records where that makes sense, but they can't replace
the whole zone without saying that they mean to take it over.

Zone headers and log entries store the owner as a string, in fields named ``origin`` or ``path``.
Only `parse_owner`, `compose_owner` and `owner_prefix` know its format::

    /etc/zones/example.com.zone                      File
    secondary CATALOG|- [LABEL] [PRIMARY-SERIAL]     Secondary; always with the last space
    secondary - ?                                    Secondary, provisional
    directadmin ACCOUNT HOSTNAME|- USERNAME|-        Panel
    block-list                                       BlockList
    catalog                                          OwnCatalog
    console                                          Cluster
"""

from contextlib import suppress
from functools import lru_cache
from hashlib import sha256
from typing import Final, Protocol

import msgspec

from dns_node.diagnostics.messages import Message
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.wire.names import ROOT, name_text, parse_name
from dns_node.wire.rrset import WireName

SECONDARY: Final = "secondary"
"""Prefix of the owner string in the header of a secondary zone."""
DIRECTADMIN: Final = "directadmin"
"""Prefix of the owner string of a zone that DirectAdmin manages; also the name of its interface."""
PANEL_RULES_SINCE: Final = 17
"""From this schema on, DirectAdmin's zones may have the mistakes that BIND loads, and can be handed
over to another host name."""
_BLOCK_LIST: Final = "block-list"
_CATALOG: Final = "catalog"
_NONE: Final = "-"
_PROVISIONAL: Final = f"{SECONDARY} {_NONE} ?"


class Cluster(msgspec.Struct, frozen=True):
    """Owner of a zone that the cluster itself manages. *interface* says how the zone was created,
    for example ``console`` ('' if unknown)."""

    interface: str


class File(msgspec.Struct, frozen=True):
    """Owner of a zone that is loaded from the zone file at the absolute *path*."""

    path: str


class Secondary(msgspec.Struct, frozen=True, gc=False):
    """Owner of a secondary zone, which is transferred from primary servers.

    The zone is listed in *catalog* under *label* (empty before version 2 of the store's schema), or
    in the setting `transfers.secondaries` if *catalog* is None.  *primary_serial* is set only if
    the zone is signed here: such a zone has its own serials, because signatures are renewed even
    when the primary has no changes. A zone that *is_provisional* still has the records from before
    it became a secondary zone, so its next transfer replaces them whatever the serials are.
    """

    catalog: WireName | None = None
    label: bytes = b""
    primary_serial: int | None = None
    is_provisional: bool = False

    def with_primary_serial(self, serial: int | None) -> Secondary:
        """Return the same listing with *serial* as the primary's serial."""
        return Secondary(self.catalog, self.label, serial)


class Panel(msgspec.Struct, frozen=True):
    """Owner of a zone that a DirectAdmin server manages for its user *username* ('' if unknown).

    A server chooses its own *hostname* ('' if it sends none), so the name identifies the server
    only together with its *account* in this cluster.
    """

    account: str
    hostname: str
    username: str = ""


class BlockList(msgspec.Struct, frozen=True):
    """Owner of a policy zone that was uploaded as a list of names."""


class OwnCatalog(msgspec.Struct, frozen=True):
    """Owner of the cluster's own catalog zone, which a background task maintains."""


Owner = Cluster | File | Secondary | Panel | BlockList | OwnCatalog

RELEASED: Final = Cluster("transfers")
"""The owner of a former secondary zone."""
PROVISIONAL: Final = Secondary(is_provisional=True)
CONVERSION_SINCE: Final = 21
"""From this schema on, a zone can be handed over to primaries with its records, and back."""


class _Zone(Protocol):
    @property
    def origin(self) -> str: ...


_parse_catalog: Final = lru_cache(maxsize=16)(parse_name)
"""Cached, so that the members of a catalog share its name."""


@lru_cache(maxsize=512)  # Each member of a catalog has its own, and a change has hundreds.
def parse_owner(stored: str) -> Owner:
    """Return the owner that `compose_owner` encoded as *stored*.  Never raises."""
    if stored.startswith("/"):
        return File(stored)
    if stored == _PROVISIONAL:
        return PROVISIONAL
    first, *words = stored.split(" ")
    if first == SECONDARY and len(words) >= 2:
        catalog, *label, serial = words
        with suppress(ValueError):
            return Secondary(
                None if catalog == _NONE else _parse_catalog(catalog),
                bytes.fromhex("".join(label)),
                int(serial) if serial else None,
            )
    if first == DIRECTADMIN and len(words) == 3:
        return Panel(*("" if word == _NONE else word for word in words))
    if stored == _BLOCK_LIST:
        return BlockList()
    return OwnCatalog() if stored == _CATALOG else Cluster(stored)


def compose_owner(owner: Owner) -> str:
    """Return the stored form of *owner*."""
    match owner:
        case Secondary(catalog, label, serial, is_provisional):
            if is_provisional:
                return _PROVISIONAL
            listing = f"{SECONDARY} {_NONE if catalog is None else name_text(catalog)} "
            listing += f"{label.hex()} " if label else ""
            return listing if serial is None else f"{listing}{serial}"
        case Cluster(text) | File(text):
            return text
        case Panel():
            return owner_prefix(owner) + (owner.username or _NONE)
        case BlockList():
            return _BLOCK_LIST
        case OwnCatalog():
            return _CATALOG


def owner_prefix(owner: Owner) -> str:
    """Return the prefix by which the zones of *owner* are recognized in stored owner strings. For a
    DirectAdmin server it omits the user name, and so matches the zones of all users."""
    if isinstance(owner, Panel):
        return f"{DIRECTADMIN} {owner.account} {owner.hostname or _NONE} "
    return compose_owner(owner)


def owner_of(zone: _Zone) -> Owner:
    """Return the owner of *zone*, which is a stored zone's header or a zone that a command is
    changing."""
    return parse_owner(zone.origin)


def is_secondary(zone: _Zone) -> bool:
    """Return whether *zone* is transferred from primary servers."""
    return isinstance(owner_of(zone), Secondary)


def has_panel_rules(zone: _Zone, schema: int) -> bool:
    """Return whether the rules of `PANEL_RULES_SINCE` apply to *zone* in a store of *schema*."""
    return schema >= PANEL_RULES_SINCE and isinstance(owner_of(zone), Panel)


def is_root_copy(apex: WireName, zone: _Zone) -> bool:
    """Return whether *zone* is a secondary copy of the root zone (RFC 8806). New names are not
    added to it: they get zones of their own, just as on a node without the copy."""
    return apex == ROOT and is_secondary(zone)


def is_listed_as(zone: _Zone, listing: Secondary) -> bool:
    """Return whether *zone* is a secondary zone with the catalog and the label of *listing*."""
    if not isinstance(owner := owner_of(zone), Secondary):
        return False
    return owner.catalog == listing.catalog and owner.label == listing.label


def has_own_serials(owner: Owner) -> bool:
    """Return whether *owner* marks a secondary zone that is signed here, with its own serials."""
    return isinstance(owner, Secondary) and owner.primary_serial is not None


def primary_serial(header: ZoneHeader) -> int:
    """Return the serial that the secondary zone with this *header* had at its primary."""
    if isinstance(owner := owner_of(header), Secondary) and owner.primary_serial is not None:
        return owner.primary_serial
    return header.serial


def is_foreign(owner: Owner) -> bool:
    """Return whether *owner* is neither the cluster nor a file.

    Such an owner, for example a primary server, replaces its zones as a whole. A zone file may
    therefore take over one of its zones only on explicit request.
    """
    return not isinstance(owner, Cluster | File)


def describe_owner(owner: Owner) -> str:
    """Return a description of *owner* for messages, without any file path.  Stored command results
    contain this text, so it must be identical in all releases that share a Raft log."""
    match owner:
        case File():
            return "a zone file"
        case Secondary(None):
            return "its primary servers (transfers.secondaries)"
        case Secondary(bytes(catalog)):
            return f"its primary servers (catalog {name_text(catalog)})"
        case Panel(account, hostname):
            return f"the DirectAdmin server {hostname or 'without a host name'} (account {account})"
    return f"this cluster (made with {compose_owner(owner) or 'an earlier release'})"


def describe_owner_of(apex: WireName, owner: Owner) -> str:
    """Like `describe_owner`, for a message that is not stored. A zone that was created from a
    template or an upload has no file that a user could edit."""
    return "this cluster" if is_upload(owner, apex) else describe_owner(owner)


def anonymize_owner(description: str, *, keeps_host: bool = False) -> str:
    """Return a result of `describe_owner` without the names of servers, accounts and catalogs."""
    if description.startswith("the DirectAdmin server"):
        return description.partition(" (account ")[0] if keeps_host else "a DirectAdmin server"
    return description.partition(" (catalog ")[0]


def belonging(apex: WireName, owner: Owner) -> Message:
    """Return the sentence "The zone *apex* belongs to *owner*", for messages to users."""
    text = "The zone {zone:public} belongs to {source:owner}."
    return Message.quoting(text, zone=name_text(apex), source=describe_owner_of(apex, owner))


def upload_path(apex: WireName) -> str:
    """Return the path of an uploaded file for the zone at *apex*, within the data directory."""
    return f"uploads/{sha256(apex).hexdigest()[:32]}/zone"


def is_upload(owner: Owner, apex: WireName) -> bool:
    """Return whether the zone at *apex*, with this *owner*, was loaded from an upload."""
    return isinstance(owner, File) and owner.path.endswith(f"/{upload_path(apex)}")
