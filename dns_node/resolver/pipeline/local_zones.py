"""Gives the resolver access to our own zones; each lookup reads the latest store revision."""

from itertools import islice
from typing import Final

from dns_node.dns.answer.lookup import look_up
from dns_node.dns.answer.pool_answer import ANYBODY, PoolClient
from dns_node.dns.answer.sections import Sections
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.resolver.pipeline.view_settings import DEFAULT_PARTITION, CachePartition
from dns_node.resolver.question import Question
from dns_node.store.layout import parse_zone
from dns_node.transports.answering import Answering
from dns_node.wire.codes import REFUSED
from dns_node.wire.rrtypes import NS

ZONES_MAX: Final = 2000
"""Maximum number of zones compared after a change; there may be a million in all."""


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

    def have_changed(self) -> bool:
        """Return whether one of the first `ZONES_MAX` zones was added, removed, suspended or
        resumed since the last call. Cached replies may then be wrong."""
        reader = self._answering.reader
        if reader is None:
            return False
        reader.renew()
        try:
            revision = reader.revision()
            if revision == self._revision:
                return False
            is_first, self._revision = self._revision < 0, revision
            rows = dict(islice(reader.rows_of("zones"), ZONES_MAX))
        finally:
            reader.reset()
        before, self._rows = self._rows, rows
        changed = {key: parse_zone(row) for key, row in rows.items() if row != before.get(key)}
        self._overlays.update(
            overlay.name for zone in changed.values() for overlay in zone.overlays
        )
        if rows.keys() != before.keys():
            return not is_first
        return any(
            zone.is_suspended != parse_zone(before[key]).is_suspended
            for key, zone in changed.items()
        )


class LocalZones:
    """Answers a resolver's questions from our own zones, as seen by the view *view_name*.
    *partition* selects the view-specific records and the zones to hide."""

    def __init__(
        self,
        answering: Answering,
        view_name: str = "",
        partition: CachePartition = DEFAULT_PARTITION,
    ):
        self._answering, self.view_name, self.partition = answering, view_name, partition
        self._hidden = frozenset(partition.hidden)

    def look_up(self, question: Question, asker: PoolClient) -> Sections | None:
        """Look up *question* in our own zones, with DNSSEC proofs. The result is an answer, an
        alias chain that leaves our zones, or a referral; None if the name is outside our zones.
        Pools select their members for *asker*."""
        reader = self._answering.reader
        if reader is None:
            return None
        reader.renew()
        try:
            snapshot: ZoneSnapshot = reader
            if self.partition.records_of or self._hidden:
                snapshot = OverlayReader(reader, self.partition.records_of, self._hidden)
            routes = self._answering.settings.routes_of(self.view_name)
            found = look_up(snapshot, question.qname, question.qtype, True, True, routes, asker)
            return None if found.rcode == REFUSED else found
        finally:
            reader.reset()

    def answers(self, question: Question) -> bool:
        """Return whether one of our own zones is authoritative for *question*."""
        found = self.look_up(question, ANYBODY)
        return found is not None and found.is_authoritative


def referral_only(sections: Sections) -> Sections | None:
    """Return *sections*, an answer from our own zones, reduced to its referral: the aliases in the
    answer section are dropped. Return None if there is no referral, because the name that remains
    to be resolved (`sections.onward`) is outside our zones."""
    _, authority, additional = sections.entries
    if not any(entry.rrset.rrtype == NS for entry in authority):
        return None
    found = Sections()
    found.onward, found.is_authoritative = sections.onward, False
    found.entries = ([], authority, additional)
    return found
