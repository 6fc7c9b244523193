"""Reads and writes the switches of single zones in the setting `reverse_records`."""

from collections.abc import Iterable
from typing import Final

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.reverse_records import REVERSE_RECORDS, compose_followed_zones
from dns_node.store.entry_lists import MARK
from dns_node.store.item_edits import ItemEdit
from dns_node.store.rows import StoreSnapshot
from dns_node.store.setting_entries import entry_name, with_entry
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

SETTING: Final = REVERSE_RECORDS.name


def put_switch(
    snapshot: StoreSnapshot, apex: WireName, networks: Iterable[object] | None
) -> PutSetting:
    """Return the operation that turns the zone at *apex* on for *networks*, or off if they are
    None. Raises InputError if the zone or a network is invalid."""
    listed = None if networks is None else compose_followed_zones({apex: networks})
    value = with_entry(snapshot.setting(SETTING), entry_name(apex), listed and listed[1:-1])
    return PutSetting(SETTING, value, (ItemEdit(SETTING, name_text(apex), name_text(apex)),))


def switches_are(snapshot: StoreSnapshot) -> SettingIs:
    """Return the condition that all zones are switched as in *snapshot*."""
    return SettingIs(SETTING + MARK, snapshot.setting(SETTING + MARK))
