"""The zones of this cluster for one backend, read from the node's store."""

from collections.abc import Sequence
from itertools import islice
from pathlib import Path
from typing import Final

from dns_node.config.patterns import matches
from dns_node.dns.answer.closest_zone import served_zone
from dns_node.dns.answer.visibility import PUBLIC, ZoneVisibility
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.integrations.backends.ledger import Ledger
from dns_node.integrations.backends.zone_copy import ZoneCopy, copy_zone, version_of
from dns_node.store.history import parse_outline
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import compose_u64
from dns_node.store.suspension import parse_suspensions
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

REVISIONS_MAX: Final = 1000
"""Maximum number of missed revisions to read from the history; beyond that, all zones are
compared."""

RECORDS_AT_ONCE: Final = 50_000


def is_selected(name: str, patterns: Sequence[str]) -> bool:
    """Return whether the zone *name* (with the final dot) matches one of *patterns* (without
    it)."""
    plain = name.removesuffix(".").lower()
    return any(matches(pattern.removesuffix(".").lower(), plain) for pattern in patterns)


class StoreSource:
    """Reads the zones that match *patterns* from the store in *data_directory*. Zones that are
    private to views are excluded, because a backend answers all clients. Not thread-safe."""

    def __init__(self, data_directory: Path, patterns: Sequence[str]):
        """Open the store; raises StoreError."""
        self._reader = LmdbReader(data_directory)
        self._patterns, self._views = patterns, CurrentViews(data_directory)
        self._visibility = ZoneVisibility()
        self.revision = -1
        self.cluster = self._reader.cluster_uuid()
        self._reader.reset()

    def follow(self, ledger: Ledger) -> None:
        """Update *ledger* with the zones that have changed since the last call. Raises
        StoreError."""
        is_replaced = self._reader.reopen()
        try:
            revision, visibility = self._reader.revision(), self._views.read(self._reader)
            is_all_new = is_replaced or visibility.private != self._visibility.private
            if revision == self.revision and not is_all_new:
                return
            changed = None if is_all_new else self._find_changed(revision)
            if changed is None:
                ledger.want_only({
                    name: version_of(header)
                    for apex, header in visibility.zones_for(self._reader, PUBLIC).zones()
                    if is_selected(name := name_text(apex), self._patterns)
                    and not header.is_suspended
                })  # fmt: skip
                self._visibility = visibility
            else:
                for apex in changed:
                    self._want(ledger, apex)
            self.revision, self.cluster = revision, self._reader.cluster_uuid()
        finally:
            self._reader.reset()

    def _want(self, ledger: Ledger, apex: WireName) -> None:
        name = name_text(apex)
        if is_selected(name, self._patterns) and self._visibility.is_visible(apex):
            header = served_zone(self._reader, apex)
            ledger.want(name, None if header is None else version_of(header))

    def _find_changed(self, revision: int) -> set[WireName] | None:
        """Return the apexes of the zones that changed after the last revision read, up to
        *revision*. Return None if the history can't tell, or if more than `REVISIONS_MAX` revisions
        were missed."""
        missed = revision - self.revision
        if self.revision < 0 or not 0 < missed <= REVISIONS_MAX:
            return None
        if self._reader.history(self.revision + 1) is None:
            return None
        rows = self._reader.rows_of("history", compose_u64(self.revision + 1))
        changed: set[WireName] = set()
        for _, value in islice(rows, missed):
            changed.update(zone.apex for zone in parse_outline(value).zones)
            changed.update(parse_suspensions(value))
        return changed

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
