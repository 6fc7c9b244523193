"""Gives the resolver access to our own zones; each lookup reads the latest store revision."""

from itertools import islice
from typing import Final, NamedTuple

from dns_node.config.private_zones import Privacy
from dns_node.dns.answer.closest_zone import is_public_copy
from dns_node.dns.answer.pool_answer import ANYBODY, PoolClient
from dns_node.dns.answer.visibility import stored_privacy
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.resolver.own_zones import OwnData, find_own_data
from dns_node.resolver.pipeline.view_settings import DEFAULT_PARTITION, CachePartition
from dns_node.resolver.question import Question
from dns_node.store.layout import parse_zone, parse_zone_key
from dns_node.transports.answering import Answering
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName

ZONES_MAX: Final = 2000
"""Maximum number of zones compared after a change; there may be a million in all."""


class ZoneChanges(NamedTuple):
    """Whether a zone was added, removed, suspended or resumed (*has_other_zones*), and the apexes
    of the zones that have gained or lost delegations (*delegating*)."""

    has_other_zones: bool = False
    delegating: tuple[WireName, ...] = ()


class ZoneWatch:
    """Notices the changes of our own zones that matter to caches."""

    def __init__(self, answering: Answering):
        self._answering = answering
        self._revision = -1
        self._rows: dict[bytes, bytes] = {}
        """The first `ZONES_MAX` rows of the table `zones` at the last check."""
        self._overlays: set[str] = set()

    def with_records(self) -> set[str]:
        """Return the names of the views that have been seen to have their own (overlay) records in
        any zone. If there are too many zones to check, return all views."""
        names = {each.name for each in self._answering.settings.views.sections}
        return names if len(self._rows) >= ZONES_MAX else names & self._overlays

    def take_changes(self) -> ZoneChanges:
        """Return the changes among the first `ZONES_MAX` zones since the last call."""
        reader = self._answering.reader
        if reader is None:
            return ZoneChanges()
        reader.renew()
        try:
            revision = reader.revision()
            if revision == self._revision:
                return ZoneChanges()
            is_first, self._revision = self._revision < 0, revision
            before, self._rows = self._rows, dict(islice(reader.rows_of("zones"), ZONES_MAX))
            has_other_zones, delegating = False, []
            for key in {key for key, _ in before.items() ^ self._rows.items()}:
                old, new = (_served(rows.get(key)) for rows in (before, self._rows))
                if key in self._rows:
                    self._overlays.update(
                        each.name for each in parse_zone(self._rows[key]).overlays
                    )
                has_other_zones |= (old is None) != (new is None)
                apex = parse_zone_key(key)
                if _cuts(old) != _cuts(new) and not (
                    old and new and is_public_copy(reader, (apex, new))
                ):
                    delegating.append(apex)
        finally:
            reader.reset()
        return ZoneChanges() if is_first else ZoneChanges(has_other_zones, tuple(delegating))


def _served(row: bytes | None) -> ZoneHeader | None:
    header = None if row is None else parse_zone(row)
    return None if header is None or header.is_suspended else header


def _cuts(header: ZoneHeader | None) -> int:
    """Return the number of a zone's delegations in all views."""
    return (
        0 if header is None else header.cuts + sum(each.published.cuts for each in header.overlays)
    )


class LocalZones:
    """Our own zones for the resolver of the view *view_name*. *partition* selects the view-specific
    records and the zones to hide."""

    def __init__(
        self,
        answering: Answering,
        view_name: str = "",
        partition: CachePartition = DEFAULT_PARTITION,
    ):
        self._answering, self.view_name, self.partition = answering, view_name, partition
        self._hidden = frozenset(partition.hidden)
        self._source: tuple[Privacy, object] | None = None

    def look_up(self, question: Question, asker: PoolClient = ANYBODY) -> OwnData | None:
        """Return what our zones have for *question*. Pools select their members for *asker*."""
        reader = self._answering.reader
        if reader is None:
            return None
        reader.renew()
        try:
            if reader.enclosing_zone(question.qname) is None and reader.zone(ROOT) is None:
                return None  # Views only hide zones, so none of them has one for this name.
            self._follow(stored_privacy(reader))
            snapshot: ZoneSnapshot = reader
            if self.partition.records_of or self._hidden:
                snapshot = OverlayReader(reader, self.partition.records_of, self._hidden)
            settings = self._answering.settings
            return find_own_data(snapshot, question, asker, settings.expired, settings.internal)
        finally:
            reader.reset()

    def _follow(self, privacy: Privacy) -> None:
        """Also hide the zones that are private only according to the store. They are not part of
        the partition, so that a new zone below a private one does not empty the caches."""
        if (source := (privacy, self._answering.settings.views)) != self._source:
            self._source, views = source, self._answering.settings.views.hiding(privacy)
            hidden = views.private.intersection(self.partition.hidden)
            self._hidden = views.with_children(hidden) | views.unlisted()
