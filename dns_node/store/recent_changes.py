"""Tells background work whether the latest revisions can concern it, without reading them.

A *plain* change only edits records of existing zones, with their signatures, and none of the
`STRUCTURAL_TYPES`. All other changes are *structural*.
"""

from collections.abc import Callable
from operator import itemgetter
from typing import Final

from dns_node.dns.zone.pool_choices import POOL
from dns_node.store.history import HistoryRow, RRsetDiff, ZoneDiff
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ALIAS, CDNSKEY, CDS, DNAME, DNSKEY, DS, NS, NSEC3PARAM, SOA

STRUCTURAL_TYPES: Final = frozenset(
    (SOA, NS, DNAME, DS, DNSKEY, CDS, CDNSKEY, NSEC3PARAM, ALIAS, POOL)
)
ZONES_MAX: Final = 256
"""Maximum number of zones whose last plain change is remembered."""

ZoneFilter = Callable[[WireName], object]


class RecentChanges:
    """The revisions of the last changes that this process has written to one store.

    The writer notes each revision before its commit, and any thread may ask. A revision that was
    not noted counts as structural. One that was rolled back can only cause needless work.
    """

    def __init__(self) -> None:
        self._noted = self._structural = self._forgotten = -1
        self._zones: dict[WireName, int] = {}
        """The last plain change of each zone that has one after the revision `_forgotten`."""

    def note(self, row: HistoryRow) -> None:
        """Record the change that *row* describes."""
        revision = row.revision
        if revision > self._noted + 1 or not is_plain(row):
            self._structural = max(self._structural, revision)
        else:
            for zone in row.zones:
                if zone.apex not in self._zones or self._zones[zone.apex] < revision:
                    self._zones[zone.apex] = revision
            if len(self._zones) > ZONES_MAX:
                self._forgotten = max(self._noted, revision)
                self._zones = {}
        self._noted = max(self._noted, revision)

    def last(self, revision: int, is_watched: ZoneFilter | None = None) -> int:
        """Implement `LmdbSnapshot.last_change` for a snapshot at *revision*."""
        if revision > self._noted:
            return revision
        last = self._structural
        if is_watched is not None:
            # The writer raises `_forgotten` before it drops zones, so read in the opposite order.
            zones = sorted(self._zones.copy().items(), key=itemgetter(1), reverse=True)
            last = max(last, self._forgotten)
            last = next((at for apex, at in zones if at > last and is_watched(apex)), last)
        return min(last, revision)


def is_plain(row: HistoryRow) -> bool:
    """Return whether *row* describes a plain change."""
    has_only_zones = bool(row.zones) and not (row.keys or row.others or row.settings)
    return has_only_zones and all(map(_is_plain, row.zones))


def _is_plain(zone: ZoneDiff) -> bool:
    changes = zone.diff
    for overlay in zone.overlays:
        changes += overlay.edited
    for each in changes:
        if each.rrtype in STRUCTURAL_TYPES and not _is_signed_soa(each):
            return False
    return bool(changes) and zone.zone_id_before == zone.zone_id_after


def _is_signed_soa(change: RRsetDiff) -> bool:
    """Return whether *change* replaces a signed SOA, as every change of a signed zone does."""
    before, after = change.before, change.after
    return change.rrtype == SOA and bool(
        before and before.signatures and after and after.signatures
    )
