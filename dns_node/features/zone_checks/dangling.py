"""Finds the records that point to missing names in the cluster's own zones, without a query."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import Final

from msgspec import Struct

from dns_node.config.schema import Settings
from dns_node.dns.answer.visibility import ZoneVisibility
from dns_node.dns.zone import find
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.features.zone_checks.acknowledgements import read_acknowledged
from dns_node.features.zone_checks.contents import (
    NAMES_MAX,
    has_host_names,
    is_followed,
    is_served,
)
from dns_node.features.zone_checks.findings import Finding, FindingKind, UncheckedError, host_text
from dns_node.features.zone_checks.lookups import (
    BaseLookups,
    Found,
    found_in,
    run_at_once,
    zones_around,
)
from dns_node.features.zone_checks.records import check_host, check_rrset
from dns_node.features.zone_checks.spelling import is_address, is_misspelled, targets_of
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.known_views import find_visibility, view_overlays
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import ROOT, name_text, parent
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import ANY, NS, PTR

LISTED_MAX: Final = 10_000
_KINDS: Final = frozenset({
    FindingKind.ALIAS_DANGLING, FindingKind.MX_DANGLING, FindingKind.SRV_DANGLING,
    FindingKind.NS_DANGLING, FindingKind.PTR_DANGLING, FindingKind.CHILD_GLUE_MISSING,
    FindingKind.SPF_TARGET_MISSING,
})  # fmt: skip


class DanglingRecord(Struct):
    """A *finding* in a *zone*, or in the own records of a *view* there."""

    zone: str
    view: str | None
    finding: Finding


class DanglingRecords(Struct):
    """The first 10,000 dangling *records* in a number of *zones*; *count* covers all of them.

    *unchecked* is the number of record sets that point to a name outside the readable zones of the
    cluster. Acknowledged findings are left out.
    """

    records: list[DanglingRecord] = []
    count: int = 0
    zones: int = 0
    unchecked: int = 0


class HostedZone(BaseLookups):
    """Checks the zone at *apex* for the clients of a view ('': see `zones_around`). Only the names
    that *shown* passes are looked up; None passes all."""

    def __init__(
        self,
        snapshot: ZoneSnapshot,
        visibility: ZoneVisibility,
        shown: ReadFilter | None,
        apex: WireName,
        view_name: str = "",
    ):
        self._visibility, self._shown, self._apex = visibility, shown, apex
        self._zones = (
            visibility.zones_for(snapshot, view_name)
            if view_name
            else zones_around(snapshot, apex, visibility)
        )
        self.unchecked: set[tuple[WireName, int]] = set()
        """The record sets with a target that could not be looked up."""
        self._current = apex, 0

    def _may_read(self, apex: WireName, owner: WireName, rrtype: int = ANY) -> bool:
        return self._shown is None or self._shown.may_read(apex, owner, rrtype)

    async def step(self, name: WireName, rrtype: int, *, validates: bool) -> Found:
        """Look up *name*. Raises UncheckedError if no readable zone here answers for it."""
        zone, found = self._zones.enclosing_zone(name), None
        if zone and self._may_read(zone[0], name) and not zone[1].is_suspended:
            found = found_in(find.find(self._zones, *zone, name, rrtype), name)
            # A private zone that these clients don't see may have the name.
            private = self._visibility.closest_private(name)
            if private and len(private) > len(zone[0]) and self._may_read(private, name):
                found = None
        if found is None:
            self.unchecked.add(self._current)
            raise UncheckedError(f"{host_text(name)} is not in a zone here", "CHECK looks it up.")
        return found

    def node_at(self, apex: WireName, owner: WireName) -> Node:
        """Return the RRsets at *owner* in the zone at *apex*, also below a delegation."""
        header = self._zones.zone(apex)
        return (header and self._zones.node(header.zone_id, owner)) or {}

    def find_dangling(self, rrsets: Iterable[tuple[WireName, RRset]]) -> Iterator[Finding]:
        """Yield the findings for those *rrsets* of the zone that are served and readable."""
        apex, header = self._apex, self._zones.zone(self._apex)
        if header is None:  # The view does not see the zone.
            return
        for owner, rrset in rrsets:
            rrtype = rrset.rrtype
            is_host = (owner, rrtype) == (apex, NS) or (rrtype == PTR and is_address(owner))
            if not (is_host or is_followed(apex, owner, rrset)):
                continue
            # The NS records of a delegation belong to the zone above it.
            place = parent(owner) if rrtype == NS and owner != apex else owner
            if self._may_read(apex, owner, rrtype) and is_served(self._zones, apex, header, place):
                self._current = owner, rrtype
                check = self._check_hosts if is_host else partial(check_rrset, apex, lookups=self)
                yield from (
                    each for each in run_at_once(check(owner, rrset)) if each.kind in _KINDS
                )

    async def _check_hosts(self, owner: WireName, rrset: RRset) -> list[Finding]:
        findings = []
        for target in (each for each in targets_of(rrset) if each != ROOT):
            with suppress(UncheckedError):
                findings += await check_host(self._apex, owner, rrset.rrtype, target, self)
        return findings


def find_dangling_pointers(
    snapshot: LmdbSnapshot, visibility: ZoneVisibility, shown: ReadFilter | None, apex: WireName
) -> list[Finding]:
    """Return the findings for the PTR records of the zone at *apex*. Slow for a large zone."""
    header = snapshot.zone(apex)
    nodes = islice(snapshot.walk(header.zone_id), NAMES_MAX) if header else ()
    pointers = ((owner, node[PTR]) for owner, node in nodes if PTR in node)
    pointers = (each for each in pointers if not is_misspelled(apex, *each))  # Reported as such.
    return list(HostedZone(snapshot, visibility, shown, apex).find_dangling(pointers))


@action("GET /v1/dangling-records", DanglingRecords, right=Access.FILTERED, is_search=True)
async def list_dangling(call: Call) -> DanglingRecords:
    """List the records of all readable zones that point to a missing name in one of these zones.
    No other server is asked."""
    report = partial(_report, call.api.settings, call.read_filter())
    return await call.api.store.plan(call.actor.name, report)


def _report(settings: Settings, shown: ReadFilter, snapshot: LmdbSnapshot) -> DanglingRecords:
    report, visibility = DanglingRecords(), find_visibility(snapshot, settings)
    for apex, header in snapshot.zones():
        if header.is_suspended or not has_host_names(header) or not shown.may_read_in_zone(apex):
            continue
        report.zones += 1
        known = set(read_acknowledged(snapshot, apex))
        for view_name, zone_id in _record_sources(header):
            zone = HostedZone(snapshot, visibility, shown, apex, view_name)
            rows = snapshot.walk(zone_id)
            rrsets = ((owner, rrset) for owner, node in rows for rrset in node.values())
            for each in zone.find_dangling(rrsets):
                if each.id not in known:
                    known.add(each.id)
                    report.count += 1
                    if report.count <= LISTED_MAX:
                        record = DanglingRecord(name_text(apex), view_name or None, each)
                        report.records.append(record)
            report.unchecked += len(zone.unchecked)
    return report


def _record_sources(header: ZoneHeader) -> list[tuple[str, int]]:
    """Return the name and the zone id of the base zone ('') and of each view's own records."""
    return [("", header.zone_id), *((each.name, each.zone_id) for each in view_overlays(header))]
