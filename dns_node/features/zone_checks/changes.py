"""Warns the author of a change about the mistakes that CHECK would newly find inside the zone.

The rules of CHECK run on the changed names and on the records that refer to them, before and after
the change. Those records are sought among a limited number of names: the ones above a changed
name, the service names, and the first ones of the zone. The zones that a bulk load creates are left
to CHECK and to the daily check.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import chain, islice, product
from typing import Final

from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.find import names_below
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.features.zone_checks.contents import has_host_names, is_followed
from dns_node.features.zone_checks.findings import Finding, UncheckedError
from dns_node.features.zone_checks.lookups import run_at_once, zones_around
from dns_node.features.zone_checks.name_servers import check_server_name
from dns_node.features.zone_checks.records import check_rrset
from dns_node.features.zone_checks.references import Part, index_of
from dns_node.features.zone_checks.spelling import is_misspelled, targets_of
from dns_node.features.zone_checks.versions import Rows, ZoneVersion
from dns_node.service.changes.validation import RecordChange, review
from dns_node.service.known_views import find_visibility
from dns_node.service.reports.consequences import NewMistake
from dns_node.service.reports.extent import ZoneContents
from dns_node.store.history import OverlayDiff, RRsetDiff, ZoneDiff
from dns_node.wire.names import is_wildcard, parent
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME, DNAME, NS, TXT

ZONES_MAX: Final = 20
RRSETS_MAX: Final = 2000
"""Maximum numbers of zones, and of changed RRsets in each, that are examined for one change."""
SEARCHED_MAX: Final = 250
SEARCHED_THOROUGHLY_MAX: Final = 20_000
"""Maximum number of a zone's first names that are searched for references to the changed names."""
PATTERNS_MAX: Final = 50


@review
def find_new_mistakes(change: RecordChange) -> Iterator[NewMistake]:
    """Yield the mistakes that *change* causes in its zones, and in the views that it edits."""
    zones = change.history.zones
    existing = tuple(zone for zone in zones if zone.zone_id_before)
    if len(zones) - len(existing) > ZONES_MAX and change.effects is None:
        zones = existing  # A bulk load, and not a dry run.
    for zone in zones[:ZONES_MAX]:
        header = change.snapshot.zone(zone.apex)
        is_foreign = header is not None and (is_secondary(header) or not has_host_names(header))
        if is_foreign or not zone.zone_id_after:
            continue
        has_wildcards = bool(header and header.wildcards)
        views = (each for each in zone.overlays if each.edited and each.name != POOLS)
        seen: set[Finding] = set()
        for view in (None, *views):
            for rrset, each in _find_in_zone(change, zone, view, has_wildcards):
                if each not in seen:
                    seen.add(each)
                    view_name = view.name if view else ""
                    pointing = rrset if each.part == "targets" or rrset[1] == NS else None
                    yield NewMistake(zone.apex, each.text, each.hint, view_name, pointing)


def _find_in_zone(
    change: RecordChange, zone: ZoneDiff, view: OverlayDiff | None, has_wildcards: bool
) -> Iterator[tuple[tuple[WireName, int], Finding]]:
    apex, diffs = zone.apex, view.edited[:RRSETS_MAX] if view else _differences(change, zone)
    owners = [each.owner for each in diffs if each.after and _is_examined(apex, each)]
    targets = [each.owner for each in diffs if _may_break_references(apex, each, has_wildcards)]
    if not owners and not targets:
        return
    before, after = None, version_of(change, zone, view, is_after=True)
    referring = _search_references(change, after, targets) if targets else ()
    # The name servers that a new zone gets from the settings have a warning of their own.
    skipped = (apex, NS) if zone.diff and not zone.zone_id_before else None
    for owner in dict.fromkeys(chain(owners, targets, islice(referring, RRSETS_MAX))):
        for rrtype in after.node_at(apex, owner):
            if (owner, rrtype) != skipped and (found := _mistakes(after, owner, rrtype)):
                before = before or version_of(change, zone, view, is_after=False)
                known = set(_mistakes(before, owner, rrtype))
                yield from (((owner, rrtype), each) for each in found if each not in known)


def _differences(change: RecordChange, zone: ZoneDiff) -> list[RRsetDiff]:
    diffs: Iterable[RRsetDiff] = zone.diff
    if zone.zone_id_before != zone.zone_id_after:
        contents = ZoneContents(change.snapshot, change.effects)
        diffs = contents.differences(zone.zone_id_before, zone.zone_id_after)
    return [each for each in islice(diffs, RRSETS_MAX) if not each.is_signer_generated]


def _is_examined(apex: WireName, diff: RRsetDiff) -> bool:
    assert diff.after is not None
    place = apex, diff.owner, diff.after
    return diff.rrtype == NS or is_followed(*place) or is_misspelled(*place)


def _may_break_references(apex: WireName, diff: RRsetDiff, has_wildcards: bool) -> bool:
    """Return whether *diff* can make a record wrong that points to its owner, or below it."""
    if diff.after is None or diff.rrtype in (CNAME, DNAME, HIDDEN):
        return True
    if diff.before is None and has_wildcards:  # A wildcard does not match a name that exists.
        return True
    sides = filter(None, (diff.before, diff.after))
    return diff.rrtype == TXT and any(is_followed(apex, diff.owner, each) for each in sides)


def version_of(
    change: RecordChange, zone: ZoneDiff, view: OverlayDiff | None, *, is_after: bool
) -> ZoneVersion:
    """Return *zone* as it is before or after *change*, perhaps with the records of a *view*."""
    snapshot = change.snapshot
    zone_id = zone.zone_id_after if is_after else zone.zone_id_before
    if zone.zone_id_before == zone.zone_id_after:
        base = Rows(snapshot, zone_id, {}).apply(zone.diff, is_after=is_after)
    else:
        base = Rows(snapshot, zone_id, ZoneContents(snapshot, change.effects).pending(zone_id))
    own = Rows(snapshot, view.zone_id, {}).apply(view.edited, is_after=is_after) if view else None

    def zones() -> ZoneSnapshot:
        return zones_around(snapshot, zone.apex, find_visibility(snapshot, change.settings))

    return ZoneVersion(zones, zone.apex, base, own)


def _search_references(
    change: RecordChange, zone: ZoneVersion, targets: Sequence[WireName]
) -> Iterator[WireName]:
    """Yield the names whose records may refer to one of *targets*, or to a name below it."""
    apex, snapshot = zone.apex, change.snapshot
    names = {parent(each) if is_wildcard(each) else each for each in targets}
    names = names if len(names) <= PATTERNS_MAX else {apex}
    most = SEARCHED_THOROUGHLY_MAX if change.is_thorough else SEARCHED_MAX
    for rows in zone.rows:
        first, services = index_of(Part(apex, rows.zone_id, most), snapshot, change.recent), None
        if first.is_full:
            part = Part(apex, rows.zone_id, SEARCHED_MAX, b"_")
            services = index_of(part, snapshot, change.recent)
        for is_text, name in product((False, True), sorted(names)):
            yield from first.find(name, is_text=is_text)
            if services is not None:
                yield from services.find(name, is_text=is_text)
        yield from rows.changed
    for target in targets:
        yield from names_below(apex, target)


def _mistakes(zone: ZoneVersion, owner: WireName, rrtype: int) -> list[Finding]:
    rrset = zone.node_at(zone.apex, owner).get(rrtype)
    # The NS records of a delegation belong to the zone above it.
    place = parent(owner) if rrtype == NS and owner != zone.apex else owner
    if rrset is None or not zone.is_served(place):
        return []
    return [each for each in run_at_once(_check(zone, owner, rrset)) if each.is_mistake]


async def _check(zone: ZoneVersion, owner: WireName, rrset: RRset) -> list[Finding]:
    findings = await check_rrset(zone.apex, owner, rrset, zone)
    for server in targets_of(rrset) if (owner, rrset.rrtype) == (zone.apex, NS) else ():
        with suppress(UncheckedError):
            findings += check_server_name(zone.apex, server, *await zone.addresses(server))
    return findings
