"""The comments at the end of an exported zone, which say what a zone file can't hold."""

from collections.abc import Iterator

from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.note_keys import (
    acknowledgement_key,
    delegation_prefix,
    ttls_key,
    zone_key,
)
from dns_node.cluster.operations.record_notes import search_record_notes
from dns_node.config.schema import Settings
from dns_node.dns.zone.owner import is_foreign, owner_of
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.record_line import rrset_lines
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.records.zone_records import ZoneRecords
from dns_node.service.known_views import find_visibility, view_notes, view_overlays
from dns_node.store.rows import KEY_OCTETS_MAX, StoreSnapshot
from dns_node.store.setting_entries import access_name


def remark_on_export(
    snapshot: StoreSnapshot, settings: Settings, zone: ZoneRecords
) -> Iterator[str | None]:
    """Yield a comment for everything that is stored about *zone*, and that loading its records
    does not bring back. Yield None now and then, so that the caller can pause."""
    for found in zone.disabled_rrsets():
        yield None
        for line in rrset_lines(*found) if found else ():
            yield f"; disabled, not loaded with this file: {line}"
    yield from remark_on_overlays(zone.header, has_view_names=not zone.view_name)
    for what, is_stored in _find_other_data(snapshot, settings, zone).items():
        if is_stored:
            yield f"; not in this file: {what}"


def remark_on_overlays(header: ZoneHeader, *, has_view_names: bool = True) -> Iterator[str]:
    """Yield comments about the views and pools that override records of the zone."""
    if has_view_names and (overlays := view_overlays(header)):
        yield f"; views that differ from these records: {', '.join(each.name for each in overlays)}"
    if header.overlay(POOLS):
        yield "; pools decide on some of these addresses"


def _find_other_data(
    snapshot: StoreSnapshot, settings: Settings, zone: ZoneRecords
) -> dict[str, object]:
    """Return a description of each kind of data, with a true value if *zone* has such data."""

    def has_keys(prefix: str) -> bool:
        return len(prefix) <= KEY_OCTETS_MAX and any(snapshot.values(prefix))

    apex, header = zone.apex, zone.header
    base_notes = search_record_notes(snapshot, apex) if zone.view_name else ()
    return {
        "that the zone is suspended": header.is_suspended,
        "that the zone is private to some views": apex
        in find_visibility(snapshot, settings).private,
        "that another server or program manages the zone": is_foreign(owner_of(header)),
        "the TTLs from before they were lowered": snapshot.value(ttls_key(apex)),
        "the zone's DNSSEC keys": snapshot.secret(secret_name(apex)),
        "the zone's access list": snapshot.setting(access_name(apex)),
        "which delegations the cluster manages": has_keys(delegation_prefix(apex)),
        "the acknowledged findings of CHECK": has_keys(acknowledgement_key(apex)),
        "the attributes of the PowerDNS API": snapshot.value(zone_key(apex, zone.view_name)),
        "the comments and disabled records of views": view_notes(snapshot, apex),
        "the comments and disabled records of the base zone": any(base_notes),
    }
