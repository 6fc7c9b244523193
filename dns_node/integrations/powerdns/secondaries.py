"""Maps the zone kinds Slave and Consumer onto the setting `transfers.secondaries`.

An entry makes the nodes connect to other servers and use a TSIG key, so changing it takes the right
`settings`, in addition to the rights to the zone.
"""

from collections.abc import Mapping
from functools import lru_cache
from operator import attrgetter
from typing import Any, Final, NoReturn

from dns_node.cluster.operations.needs import plain
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.secondary_section import SecondarySection
from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.config.upstream import Upstream
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import (
    Secondary,
    belonging,
    owner_of,
)
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
from dns_node.features.transfers.primaries import (
    IN_FILE,
    plan_primaries,
    replace_entries,
    stored_entry,
)
from dns_node.features.transfers.promotion import plan_promotion
from dns_node.features.transfers.secondary_listing import AWAITED
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.changes import joined
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.requests.request import Edits
from dns_node.store.reader import LmdbReader
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

SECONDARY_KINDS: Final = ("Slave", "Consumer")
KEY_IDS: Final = "slave_tsig_key_ids"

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
    require_rights(call, apex)
    entry, changes = stored_entry(snapshot, apex), dict[str, Any]()
    if entry.get("own_catalog"):
        _refuse(f"{name_text(apex)} lists secondary zones.", f"Change it in {SECONDARIES}.")
    if "kind" in fields:
        changes["catalog"] = fields["kind"] == "Consumer"
    if "masters" in fields:
        changes["primaries"] = fields["masters"]
    if KEY_IDS in fields:
        changes["key"] = _key_name(call, snapshot, fields[KEY_IDS])
    if (entry | changes).get("catalog"):  # A catalog can create zones of any name.
        call.require(Need("create"))
    return plan_primaries(call, snapshot, apex, changes)


def plan_release(call: Call, snapshot: LmdbReader, apex: WireName) -> Edits:
    """Return the change that ends the transfers of the secondary zone at *apex*, and makes its
    records editable. Raises ActionError."""
    require_rights(call, apex)
    owner = owner_of(snapshot.zone(apex) or AWAITED)
    if isinstance(owner, Secondary) and owner.catalog:
        _refuse(belonging(apex, owner), "Change the catalog.")
    if is_in_file(call.api.settings, SECONDARIES):
        _refuse(IN_FILE, "Change the zone there.")
    if not (promotion := plan_promotion(snapshot, [apex])).operations:
        _refuse("A catalog with members, or a signed root zone, can't become a primary zone.")
    return joined(replace_entries(snapshot, call.api.settings, [apex]), promotion)


def require_rights(call: Call, apex: WireName) -> None:
    """Raise ActionError unless the account may change the entry for *apex*."""
    for need in (Need("settings"), Need("apex", plain(apex)), Need("update", plain(apex))):
        call.require(need)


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


def _refuse(what: str | Message, hint: str = "") -> NoReturn:
    raise ActionError.of(Code.INVALID, what, hint)
