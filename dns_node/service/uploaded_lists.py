"""Finds the uploaded block lists, which are stored as zones."""

from collections.abc import Mapping
from typing import Final

from dns_node.config.block_lists import is_zone
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import in_force
from dns_node.config.views_section import all_block_lists
from dns_node.dns.zone.owner import BlockList, owner_of
from dns_node.store.history import HistoryRow, ZoneDiff
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName

_ZONES_SEARCHED: Final = 200
"""Limits the time that `find_changed_lists` takes for a change of very many zones."""


def find_uploaded_lists(
    snapshot: LmdbSnapshot, settings: Settings, pending: Mapping[str, str | None] = {}
) -> set[WireName]:
    """Return the apexes of the uploaded lists that any clients have, switched on or off. *settings*
    are the node's own, and the *pending* values take the place of stored ones."""
    stored = {**dict(snapshot.settings()), **pending}
    current = in_force(settings, {name: text for name, text in stored.items() if text is not None})
    names = filter(is_zone, all_block_lists(current.recursion, current.groups))
    return {
        apex
        for apex in map(parse_name, names)
        if (header := snapshot.zone(apex)) and owner_of(header) == BlockList()
    }


def find_changed_lists(snapshot: LmdbSnapshot, row: HistoryRow) -> set[WireName]:
    """Return the apexes of the zones in *row* that were uploaded lists. The same name may have been
    that of a served zone at another time."""
    return {zone.apex for zone in row.zones[:_ZONES_SEARCHED] if _is_list(snapshot, zone)}


def _is_list(snapshot: LmdbSnapshot, zone: ZoneDiff) -> bool:
    zone_id, header = zone.zone_id_after or zone.zone_id_before, snapshot.zone(zone.apex)
    if header is None or header.zone_id != zone_id:
        dead = snapshot.dead_zone(zone_id)
        header = dead.header if dead else None
    return header is not None and owner_of(header) == BlockList()
