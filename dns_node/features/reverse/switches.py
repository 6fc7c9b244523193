"""Reads and writes the switches of single zones in the setting `reverse_records`."""

from collections.abc import Collection, Iterable
from typing import Final

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.well_formed import is_id
from dns_node.config.reverse_records import REVERSE_RECORDS, compose_followed_zones
from dns_node.store.rows import StoreSnapshot
from dns_node.store.setting_entries import ENTRIES_SINCE, entry_name, with_entry
from dns_node.wire.rrset import WireName

SETTING: Final = REVERSE_RECORDS.name
ENTRIES_CHECKED_MAX: Final = 16
"""For more zones than this, one precondition on the whole setting is cheaper."""


def put_switch(
    snapshot: StoreSnapshot, apex: WireName, networks: Iterable[object] | None
) -> PutSetting:
    """Return the operation that turns the zone at *apex* on for *networks*, or off if they are
    None. Raises InputError if the zone or a network is invalid."""
    listed = None if networks is None else compose_followed_zones({apex: networks})
    name, entry = entry_name(apex), listed and listed[1:-1]
    if _has_entries(snapshot, [name]):
        return PutSetting(name, entry)
    return PutSetting(SETTING, with_entry(snapshot.setting(SETTING), name, entry))


def switches_are(snapshot: StoreSnapshot, apexes: Collection[WireName]) -> list[SettingIs]:
    """Return the conditions under which the zones at *apexes* are switched as in *snapshot*."""
    names = list(map(entry_name, apexes))
    if len(names) > ENTRIES_CHECKED_MAX or not _has_entries(snapshot, names):
        names = [SETTING]
    return [SettingIs(name, snapshot.setting(name)) for name in names]


def _has_entries(snapshot: StoreSnapshot, names: Iterable[str]) -> bool:
    return snapshot.meta().schema >= ENTRIES_SINCE and all(map(is_id, names))
