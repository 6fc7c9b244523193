"""Ordinary changes: those of a few keys, or of a few records in one unsigned zone.  Pure.

Nearly all changes are ordinary.  They create no zone, need no signatures and remove too little for
any guard, so `preparation.prepare_ordinary` only has to check rights and room.
"""

from typing import Final

from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.operation import ITEM_OCTETS, RECORDS_MIN
from dns_node.cluster.operations.records import ZONE_SINCE, Add, Remove, Replace
from dns_node.control.request import Edits, Options
from dns_node.control.signing.large_signing import CLOSING
from dns_node.dns.wire.rrset import WireName
from dns_node.dns.wire.rrtypes import ANY, DS
from dns_node.dns.zone.view import ZoneHeader
from dns_node.store.reader import LmdbReader

ITEMS_MAX: Final = 32
"""Operations and preconditions together."""
ROWS_OCTETS_MAX: Final = 32 * ITEM_OCTETS
"""Reading more rows to count their records would hold up the node."""

_REMOVED_LIMIT: Final = RECORDS_MIN // 2
"""As in `mass_removal.removes_little`."""
_OF_KEYS: Final = (PutKey, DeleteKey)
_OF_RECORDS: Final = (Add, Remove, Replace)


def is_ordinary(view: LmdbReader, edits: Edits, options: Options) -> bool:
    """Return whether *edits* are an ordinary change in the store that *view* shows."""
    if options.is_dry_run or edits.loss is not None or edits.large:
        return False
    if not 0 < len(edits.operations) <= ITEMS_MAX - len(edits.preconditions):
        return False
    zone, octets, removed = None, 0, 0
    for each in edits.operations:
        if isinstance(each, _OF_KEYS):
            continue
        if not isinstance(each, _OF_RECORDS) or each.rrtype in (ANY, DS) or each.may_clash:
            return False
        if each.zone is None:
            found = view.enclosing_zone(each.owner)
        else:
            found = each.find_edited_zone(view, set()) if view.meta().schema >= ZONE_SINCE else None
        if found is None:
            return False
        if zone is None:
            zone = found
            if not _is_plain(view, *zone):
                return False
        elif found[0] != zone[0]:
            return False
        if each.count_removed() and (row := view.node_row_octets(zone[1].zone_id, each.owner)):
            octets += row
            if octets > ROWS_OCTETS_MAX:
                return False
            rrset = (view.node(zone[1].zone_id, each.owner) or {}).get(each.rrtype)
            removed += len(rrset.rdatas) if rrset else 0
    return removed < _REMOVED_LIMIT and view.cluster_uuid() != ""


def _is_plain(view: LmdbReader, apex: WireName, header: ZoneHeader) -> bool:
    """Return whether the zone has neither layers nor keys, and no zone is about to get its signed
    rows: changes of that one have to wait."""
    return not (header.layers or view.secret(secret_name(apex)) is not None or view.stage(CLOSING))
