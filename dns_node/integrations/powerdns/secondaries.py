"""Maps the zone kinds Slave and Consumer onto the setting `transfers.secondaries`.

An entry makes the nodes connect to other servers and use a TSIG key, so changing it takes the right
`settings`, in addition to the rights to the zone.
"""

from collections.abc import Mapping
from functools import lru_cache
from operator import attrgetter
from typing import Any, Final, NoReturn

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.zone_files import Import, hand_over
from dns_node.config.cluster_settings import parse_setting
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.secondary_section import SecondarySection
from dns_node.config.shared_settings import find_setting, is_in_file, read_shared
from dns_node.config.stored_json import compose_value
from dns_node.config.upstream import Upstream
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import (
    RELEASED,
    Secondary,
    belonging,
    compose_owner,
    is_foreign,
    is_secondary,
    owner_of,
)
from dns_node.dns.zone.snapshot import SourceKey, ZoneHeader
from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.changes import joined
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.service.requests.request import Edits
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store.reader import LmdbReader
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

SECONDARY_KINDS: Final = ("Slave", "Consumer")
KEY_IDS: Final = "slave_tsig_key_ids"
AWAITED: Final = ZoneHeader(0, 0, 0, "primary", 0, 0, 0, 0, 0, 0, b"", compose_owner(Secondary()))
"""The header of a secondary zone before its first transfer. No stored zone has its id."""
CONVERTED_RECORDS_MAX: Final = 20_000
"""Maximum size of a zone that becomes a secondary zone, which rewrites it in one change."""

Entries = Mapping[str, SecondarySection]


def read_entries(call: Call, snapshot: LmdbReader) -> Entries:
    """Return the entries of the setting, by the names of their zones."""
    if is_in_file(call.api.settings, SECONDARIES):
        return {each.zone: each for each in call.api.settings.transfers.secondaries}
    return _parse_entries(snapshot.setting(SECONDARIES))


@lru_cache(maxsize=1)
def _parse_entries(text: str | None) -> Entries:
    entries = read_shared(SECONDARIES, text)
    return dict(zip(map(attrgetter("zone"), entries), entries, strict=True))


def is_awaited(call: Call, snapshot: LmdbReader, apex: WireName) -> bool:
    """Return whether *apex* is a secondary zone that has not been transferred yet."""
    entry = None if snapshot.zone(apex) else read_entries(call, snapshot).get(name_text(apex))
    return entry is not None and not entry.own_catalog


def describe_secondary(
    call: Call, entries: Entries, apex: WireName, header: ZoneHeader
) -> dict[str, Any]:
    """Return the kind, the primaries and the key of a secondary zone; {} for another zone."""
    owner = owner_of(header)
    if not isinstance(owner, Secondary):
        return {}
    entry = entries.get(name_text(owner.catalog or apex))
    kind = "Consumer" if entry and entry.catalog and not owner.catalog else "Slave"
    found: dict[str, Any] = {"kind": kind, "masters": [], KEY_IDS: []}
    if entry and call.may(Need("read", plain(apex))):
        found["masters"] = list(map(_primary_text, entry.primaries))
        if entry.key:
            found[KEY_IDS] = [replies.compose_id(f"{canonical_key_name(entry.key)}.")]
    if owner.catalog and call.may(Need("read", plain(owner.catalog))):
        found["catalog"] = name_text(owner.catalog)
    return found


def _primary_text(server: Upstream) -> str:
    return server.host if server.port in (0, 53) else str(server)


def plan_secondary(
    call: Call, snapshot: LmdbReader, apex: WireName, fields: Mapping[str, Any]
) -> Edits:
    """Return the change that makes *apex* a secondary zone with the *fields* `kind`, `masters` and
    `slave_tsig_key_ids`. Absent fields keep their values. Raises ActionError and InputError."""
    draft, header = _open_draft(call, snapshot, apex), snapshot.zone(apex)
    items, place = _find_item(draft, apex)
    entry = msgspec.json.decode(items[place][0]) if items[place] else {"zone": name_text(apex)}
    if entry.get("own_catalog"):
        _refuse(f"{name_text(apex)} lists secondary zones.", f"Change it in {SECONDARIES}.")
    if "kind" in fields:
        entry["catalog"] = fields["kind"] == "Consumer"
    if "masters" in fields:
        entry["primaries"] = fields["masters"]
    if KEY_IDS in fields:
        entry["key"] = _key_name(call, snapshot, fields[KEY_IDS])
    if not entry.get("primaries"):
        _refuse("A secondary zone needs the address of a primary in 'masters'.")
    if entry.get("catalog"):  # A catalog can create zones of any name.
        call.require(Need("create"))
    parse_setting(find_setting(SECONDARIES), compose_value([entry]))  # Refuses it more quickly.
    items[place] = [entry]
    draft[SECONDARIES] = items
    if header is None or is_secondary(header):
        return draft.edits()
    conversion = _conversion(call, snapshot, apex, header)
    return joined(draft.edits(), conversion)


def plan_release(call: Call, snapshot: LmdbReader, apex: WireName) -> Edits:
    """Return the change that ends the transfers of the secondary zone at *apex*, and makes its
    records editable. Raises ActionError."""
    draft, header = _open_draft(call, snapshot, apex), snapshot.zone(apex)
    items, place = _find_item(draft, apex)
    del items[place]
    draft[SECONDARIES] = items
    operations: tuple[Operation, ...] = (hand_over(apex, RELEASED),) if header else ()
    condition = ZoneIs(apex, header.zone_id if header else None)
    return joined(draft.edits(), Edits(operations, (condition,)))


def _find_item(draft: SettingsDraft, apex: WireName) -> tuple[list[Any], slice]:
    """Return the unparsed entries, and the place of the one for *apex*: empty if there is none."""
    items, zone = draft.unparsed(SECONDARIES), name_text(apex)
    zones = list(_parse_entries(draft.snapshot.setting(SECONDARIES)))
    if len(zones) != len(items):  # The parser has skipped invalid entries.
        zones = [name_text(parse_name(each["zone"])) for each in draft[SECONDARIES]]
    at = zones.index(zone) if zone in zones else len(zones)
    return items, slice(at, at + 1)


def _open_draft(call: Call, snapshot: LmdbReader, apex: WireName) -> SettingsDraft:
    for need in (Need("settings"), Need("apex", plain(apex)), Need("update", plain(apex))):
        call.require(need)
    owner = owner_of(snapshot.zone(apex) or AWAITED)
    if isinstance(owner, Secondary) and owner.catalog:
        _refuse(belonging(apex, owner), "Change the catalog.")
    if is_in_file(call.api.settings, SECONDARIES):
        _refuse(f"The configuration file has {SECONDARIES}.", "Change the zone there.")
    return SettingsDraft(snapshot, call.api.settings)


def _key_name(call: Call, snapshot: LmdbReader, ids: list[str]) -> str | None:
    if len(ids) > 1:
        _refuse("A secondary zone has one TSIG key for all its primaries.")
    if not ids:
        return None
    call.require(Need("accounts"))
    name = canonical_key_name(replies.parse_id(ids[0]))
    sealed = dict(tsig_accounts(snapshot)).get(name)
    if not sealed or open_key(snapshot, name, sealed, call.api.store.keys()) is None:
        _refuse(f"A TSIG key with the name '{name[:300]}' does not exist")
    return name


def _conversion(call: Call, snapshot: LmdbReader, apex: WireName, header: ZoneHeader) -> Edits:
    """Return the change that hands a zone to its primaries. Its records are served until they are
    transferred."""
    call.require(Need("drop", plain(apex)))
    hint = "Delete the zone, and create it as a secondary zone."
    if is_foreign(owner_of(header)):
        _refuse(belonging(apex, owner_of(header)))
    if header.overlays or is_ours(snapshot, apex, header, call.api.store.keys()):
        _refuse("The zone would lose its signing keys, variants or pools.", hint)
    if header.records > CONVERTED_RECORDS_MAX:
        _refuse(f"The zone has more than {CONVERTED_RECORDS_MAX} records.", hint)
    nodes = snapshot.walk(header.zone_id)
    rows = tuple((owner, rrset) for owner, node in nodes for rrset in node.values())
    copy = Import(SourceKey("", AWAITED.origin, apex), "copy", rows, (), b"", True)
    return Edits((copy,), (ZoneIs(apex, header.zone_id, header.serial),))


def _refuse(what: str | Message, hint: str = "") -> NoReturn:
    raise ActionError.of(Code.INVALID, what, hint)
