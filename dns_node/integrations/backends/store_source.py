"""The zones of this cluster for one backend, read from the node's store."""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from dns_node.config.patterns import matches
from dns_node.dns.answer.closest_zone import served_zone
from dns_node.dns.answer.internal_zones import is_internal
from dns_node.dns.answer.visibility import PUBLIC, ZoneVisibility
from dns_node.dns.zone.owner import is_root_copy
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.integrations.backends.ledger import Ledger
from dns_node.integrations.backends.zone_copy import ZoneCopy, copy_zone, version_of
from dns_node.service.changed_zones import ChangedZones
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

RECORDS_AT_ONCE: Final = 50_000


def is_selected(name: str, patterns: Sequence[str]) -> bool:
    """Return whether the zone *name* (with the final dot) matches one of *patterns* (without
    it)."""
    plain = name.removesuffix(".").lower()
    return any(matches(pattern.removesuffix(".").lower(), plain) for pattern in patterns)


class StoreSource:
    """Reads the zones that match *patterns* from the store in *data_directory*. Not thread-safe.

    A backend answers all clients, so private zones and a copy of the root zone are excluded. So are
    internal zones, unless a pattern is their exact name; *internal* names those from the settings.
    """

    def __init__(self, data_directory: Path, patterns: Sequence[str], internal: Sequence[str] = ()):
        """Open the store; raises StoreError."""
        self._reader = LmdbReader(data_directory)
        self._patterns, self._views = patterns, CurrentViews(data_directory)
        self._internal = frozenset(map(parse_name, internal))
        self._visibility = ZoneVisibility()
        self._changes = ChangedZones()
        self._ledger: Ledger | None = None
        self.revision = -1
        self.cluster = self._reader.cluster_uuid()
        self._reader.reset()

    def follow(self, ledger: Ledger) -> None:
        """Update *ledger* with the zones that have changed since the last call. Raises
        StoreError."""
        if self._reader.reopen() or ledger is not self._ledger:
            self._ledger = ledger
            self._changes = ChangedZones(lambda: map(parse_name, ledger.wanted))
        try:
            visibility = self._views.read(self._reader)
            self._changes.add(sorted(visibility.private ^ self._visibility.private))
            self._visibility = visibility
            # The ledger must be complete, because the backend loses the zones that it lacks.
            while (zones := self._changes.next_zones(self._reader)) or self._changes.has_more:
                for apex in zones:
                    self._want(ledger, apex)
                self._changes.finish()
            self.revision, self.cluster = self._changes.revision, self._reader.cluster_uuid()
        finally:
            self._reader.reset()

    def _want(self, ledger: Ledger, apex: WireName) -> None:
        if is_selected(name := name_text(apex), self._patterns):
            header = served_zone(self._reader, apex) if self._visibility.is_visible(apex) else None
            is_wanted = header is not None and not self._is_withheld(apex, header)
            ledger.want(name, version_of(header) if header and is_wanted else None)

    def _is_withheld(self, apex: WireName, header: ZoneHeader) -> bool:
        if is_internal(apex, header, self._internal):
            exact = [each for each in self._patterns if "*" not in each]
            return not is_selected(name_text(apex), exact)
        return is_root_copy(apex, header)

    def read(self, names: Sequence[str]) -> list[ZoneCopy]:
        """Return the contents of the zones in *names* that still exist. Stops early after
        `RECORDS_AT_ONCE` records."""
        found = []
        records = 0
        self._reader.renew()
        try:
            public = self._views.read(self._reader).zones_for(self._reader, PUBLIC)
            for name in names:
                apex = parse_name(name)
                header = served_zone(public, apex)
                if header is None:
                    continue
                found.append((apex, header, list(public.walk(header.zone_id))))
                records += header.records
                if records > RECORDS_AT_ONCE:
                    break
        finally:
            self._reader.reset()
        # Format the text only after releasing the snapshot, because formatting is slow.
        return [copy_zone(*zone) for zone in found]
