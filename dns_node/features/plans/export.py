"""Composes the files of a folder from the stored zones."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from hashlib import sha256
from typing import Final
from urllib.parse import quote

from msgspec import Struct

from dns_node.config.schema import Settings
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.owner import is_foreign, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.dns.zone.zone_text import ColumnFormat
from dns_node.features.plans.authors import Place, find_client_records
from dns_node.features.plans.folder import ignore_line
from dns_node.features.plans.maintained import Maintainer, find_maintainer
from dns_node.features.plans.scheduled import ScheduledSets
from dns_node.features.plans.view_files import view_lines
from dns_node.features.records.export_remarks import remark_on_export
from dns_node.features.records.row_text import ZoneFileFormat
from dns_node.features.records.zone_records import ZoneRecords
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.known_views import view_overlays
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.system.zone_folders import SUFFIX, VIEWS
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import SOA

PAGE_RECORDS: Final = 100_000
"""A page ends after the zone with which it has this many records."""

_ZONE_RECORDS: Final = 10
"""The work for a zone apart from its records, in records."""

_NAME_CHARACTERS_MAX: Final = 200


class ZoneFiles(Struct):
    """A page of a folder of zone files, as of *revision*. *files* has their texts by relative path.
    *left_out* names the zones that another server or program manages, or that the account may
    read only in part. *next* is the `after` of the following page."""

    revision: int
    files: dict[str, str] = {}
    left_out: list[str] = []
    next: str | None = None


def export_page(
    snapshot: LmdbSnapshot,
    settings: Settings,
    keys: Mapping[str, bytes],
    shown: ReadFilter,
    after: WireName | None,
) -> ZoneFiles:
    """Return the files of the readable zones that follow *after*. *keys* are the cluster keys."""
    page, zones, records = ZoneFiles(snapshot.revision()), dict[WireName, ZoneHeader](), 0
    for apex, header in filter(None, snapshot.search_zones(b"", after)):
        if not shown.may_read_in_zone(apex):
            continue
        records += _ZONE_RECORDS
        if is_foreign(owner_of(header)) or not shown.may_read_zone(apex):
            page.left_out.append(name_text(apex))
        else:
            zones[apex] = header
            records += header.records
        if records >= PAGE_RECORDS:
            page.next = name_text(apex)
            break
    of_clients, scheduled = find_client_records(snapshot, zones), ScheduledSets(snapshot, settings)
    for apex, header in zones.items():
        zone = _ZoneExport(snapshot, apex, header, of_clients, scheduled)
        name = _file_name(apex)
        page.files[name] = "".join(zone.base_text(settings, keys))
        for overlay in view_overlays(header):
            if text := zone.view_text(overlay.name, overlay.zone_id):
                page.files[f"{VIEWS}/{overlay.name}/{name}"] = text
    return page


def _file_name(apex: WireName) -> str:
    name = quote(name_text(apex)[:-1], safe="") or "@"
    return (name if len(name) <= _NAME_CHARACTERS_MAX else sha256(apex).hexdigest()) + SUFFIX


def _present(node: Mapping[int, RRset | None]) -> Node:
    return {rrtype: rrset for rrtype, rrset in node.items() if rrset}


class _ZoneExport:
    """Formats the zone at *apex*, without the records *of_clients* and other maintained ones."""

    def __init__(
        self,
        snapshot: LmdbSnapshot,
        apex: WireName,
        header: ZoneHeader,
        of_clients: set[Place],
        scheduled: ScheduledSets,
    ):
        self._snapshot, self._apex, self._header = snapshot, apex, header
        self._of_clients, self._scheduled = of_clients, scheduled
        self._top = snapshot.node(header.zone_id, apex) or {}
        self._columns = ColumnFormat(self._top[SOA].spelled_owner or apex)
        self._left_out: set[Maintainer] = set()
        self._ignored: dict[str, list[str]] = defaultdict(list)
        """By view, the lines that protect records after the history has forgotten their author."""

    def base_text(self, settings: Settings, keys: Mapping[str, bytes]) -> Iterator[str]:
        """Yield the parts of the zone's file."""
        snapshot, apex, header = self._snapshot, self._apex, self._header
        is_signed_here = is_ours(snapshot, apex, header, keys)
        is_whole = is_signed(self._top) and not is_signed_here
        records = ZoneRecords(snapshot, apex, header)
        form = ZoneFileFormat(self._columns, records.comment_on)
        yield f"{self._columns.first_line}\n"
        for owner, node in self._walk("", header.zone_id):
            node = without_signing(node) if is_signed_here else node
            yield from form.pieces(owner, node if is_whole else self._entered("", owner, node))
        yield from (f"{line}\n" for line in remark_on_export(snapshot, settings, records) if line)
        for each in (each for each in Maintainer if each in self._left_out):
            yield f"; not in this file: {each.value}\n"
        yield from (f"{line}\n" for line in self._ignored[""])

    def view_text(self, view: str, zone_id: int) -> str:
        """Return the file of *view*, whose rows have *zone_id*; '' if it needs none."""
        lines = [
            line
            for owner, node in self._walk(view, zone_id)
            for line in view_lines(owner, self._entered(view, owner, node), self._columns)
        ]
        lines += self._ignored[view]
        return "\n".join([self._columns.first_line, *lines, ""]) if lines else ""

    def _walk(self, view: str, zone_id: int) -> Iterator[tuple[WireName, Node]]:
        """Yield the stored nodes, without lowered TTLs and temporary changes."""
        lasting = self._scheduled.lasting_nodes(self._apex, view)
        for owner, node in self._snapshot.walk(zone_id):
            yield owner, _present({**node, **lasting.pop(owner)}) if owner in lasting else node
        yield from ((owner, _present(node)) for owner, node in lasting.items())

    def _entered(self, view: str, owner: WireName, node: Node) -> Node:
        """Return the RRsets of *node* that people maintain."""
        kept = {}
        for rrtype, rrset in node.items():
            place = Place(self._apex, view, owner, rrtype)
            maintainer = find_maintainer(self._snapshot, self._header, place, node, node)
            if maintainer is None and place in self._of_clients:
                maintainer = Maintainer.CLIENT
                self._ignored[view].append(ignore_line(owner, rrtype))
            if maintainer is None:
                kept[rrtype] = rrset
            else:
                self._left_out.add(maintainer)
        return kept
