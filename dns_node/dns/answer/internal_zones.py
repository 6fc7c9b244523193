"""Recognizes *internal* zones: catalogs (RFC 9432 section 7) and policy zones.

They hold configuration, so they answer only clients that may transfer them. No alias leads into
them, and no catalog lists them. The native core leaves every lookup in such a zone to Python.
"""

from collections.abc import Container
from typing import Final

from dns_node.dns.zone.owner import BlockList, OwnCatalog, compose_owner
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.wire.rrset import WireName

InternalApexes = Container[WireName]
"""The apexes of the zones that the settings make internal (`config.internal_zones`)."""

_INTERNAL_OWNERS: Final = compose_owner(BlockList()), compose_owner(OwnCatalog())


def is_internal(apex: WireName, header: ZoneHeader, listed: InternalApexes) -> bool:
    """Return whether the zone at *apex* is internal. An uploaded list or a catalog that the cluster
    has produced stays internal when it is no longer used."""
    return header.origin in _INTERNAL_OWNERS or apex in listed
