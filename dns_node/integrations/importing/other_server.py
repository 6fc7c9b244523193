"""Reads zones from a running nameserver by zone transfer. The zones are either named individually
or listed in a catalog zone."""

from collections.abc import Iterable, Mapping

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.nodes import PlainNodes
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherConfiguration,
    read_apex,
)
from dns_node.integrations.importing.powerdns.lua_records import without_lua
from dns_node.integrations.importing.source import Source
from dns_node.system.world import World
from dns_node.transfers.catalog import CatalogError, read_members
from dns_node.transfers.client import Primary, TransferError, transfer
from dns_node.transfers.parts import BadTransfer
from dns_node.transfers.zone_copy import build_zone
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.tsig import TsigKey


def open_server(
    primary: Primary,
    key: TsigKey | None,
    catalogs: Iterable[str],
    names: Iterable[str],
    *,
    world: World,
) -> Source:
    """Return a source that transfers zones from the server *primary*: the zones in *names*, and the
    members of the catalog zones in *catalogs*. Raises InputError if a catalog can't be transferred
    or is invalid."""

    def read(zone: ConfiguredZone) -> ZoneContents:
        nodes = _transfer(primary, key, zone.apex, world)
        return without_lua(ZoneContents(zone.apex, nodes, has_serial=True))

    apexes = [read_apex(name, name) for name in names]
    for catalog in catalogs:
        apex = read_apex(catalog, "--catalog")
        apexes += find_members(apex, _transfer(primary, key, apex, world))
    zones = (ConfiguredZone(apex, name_text(apex), str(primary)) for apex in dict.fromkeys(apexes))
    return Source(OtherConfiguration(tuple(zones)), read, "transferred", has_unknown_view=True)


def find_members(catalog: WireName, nodes: Mapping[WireName, Node]) -> list[WireName]:
    """Return the member zones of a catalog zone (RFC 9432 section 4.1); raises InputError if it is
    not a valid catalog."""
    try:
        return sorted(read_members(catalog, nodes.items()))
    except CatalogError as error:
        what = f"it is not a catalog zone: {error}."
        raise InputError([Problem(name_text(catalog), what)]) from None


def _transfer(primary: Primary, key: TsigKey | None, apex: WireName, world: World) -> PlainNodes:
    """Transfer the zone at *apex* from *primary* by AXFR, and return its records. Raises InputError
    if the transfer fails."""
    try:
        return PlainNodes(build_zone({}, transfer(apex, primary, key, world=world)))
    except (TransferError, BadTransfer) as error:
        what = f"{primary} does not transfer the zone: {error}."
        hint = "Allow it there (allow-transfer, provide-xfr, acl), or give the key with --key."
        raise InputError([Problem(name_text(apex), what, hint)]) from None
