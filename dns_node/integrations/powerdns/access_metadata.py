"""The PowerDNS metadata for transfers, NOTIFY and updates.

It shows the zone's access list together with the rules that name the zone. New values go into the
access list, and a removed value is taken out of both.
"""

from collections.abc import Mapping, Sequence
from ipaddress import ip_address
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.secondary_servers import parse_secondary
from dns_node.config.spellings import unmatched_network_hint
from dns_node.diagnostics.refusal_codes import Code
from dns_node.integrations.powerdns.named_grants import (
    NamedGrant,
    NamedGrants,
    read_network,
    server_text,
)
from dns_node.integrations.powerdns.replies import parse_id
from dns_node.integrations.powerdns.secondaries import is_awaited
from dns_node.integrations.powerdns.tsig_keys import find_key_name, key_id
from dns_node.service.access.zone_access import NO_ACCESS, ZoneAccess, existing_keys, read_access
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.requests.request import Edits
from dns_node.store.reader import LmdbReader
from dns_node.store.setting_entries import access_name
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.rrset import WireName

FIELDS: Final = {
    "ALLOW-AXFR-FROM": "transfer_from",
    "TSIG-ALLOW-AXFR": "transfer_keys",
    "ALLOW-DNSUPDATE-FROM": "update_from",
    "TSIG-ALLOW-DNSUPDATE": "update_keys",
    "ALSO-NOTIFY": "notify",
}
"""The field of `ZoneAccess` for each kind of metadata."""
VALUES_MAX: Final = 200
_UPDATE_FIELDS: Final = ("update_from", "update_keys")


class AccessMetadata:
    """The metadata in `FIELDS` of the zone at *apex*, for the account of *call*."""

    def __init__(self, call: Call, snapshot: LmdbReader, apex: WireName):
        self._call, self._snapshot, self._apex = call, snapshot, apex
        self._access, self._rules = read_access(snapshot, apex), NamedGrants(call, snapshot, apex)
        self._may_read = call.may(Need("read"))
        self._grants = list(self._rules) if self._may_read else []

    def show(self, kind: str) -> list[str]:
        """Return the values of *kind* in force; none if the account may not read settings."""
        field = FIELDS[kind]
        spellings = self._access.spellings.get(field, {})
        values = self._values(field) if self._may_read else ()
        return [spellings.get(each, each) for each in values if not self._is_denied(field, each)]

    def _listed(self, field: str) -> Sequence[str]:
        stored = getattr(self._access, field)
        return existing_keys(self._snapshot, stored) if isinstance(stored, Mapping) else stored

    def _values(self, field: str) -> list[str]:
        if field == "update_keys" and self._allows_unsigned_updates():
            return []  # Listed keys would say that updates need one of them.
        named = (value for each in self._grants for value in each.values.get(field, ()))
        return list(dict.fromkeys((*self._listed(field), *named)))

    def _allows_unsigned_updates(self) -> bool:
        is_listed = bool(self._access.update_from) and not self._access.update_keys
        return is_listed or any(not g.key and "update_from" in g.values for g in self._grants)

    def _is_denied(self, field: str, value: str) -> bool:
        verb, _, part = field.partition("_")
        if part == "keys":
            return self._rules.is_denied(verb, key=value)
        is_unsigned = verb == "transfer" or (verb == "update" and not self._values("update_keys"))
        return is_unsigned and self._rules.is_denied(verb, network=value)

    def replace(self, kind: str, texts: Sequence[str]) -> Edits:
        """Return the edits that give *kind* the values *texts*. Raises ActionError."""
        field = FIELDS[kind]
        granted = Need("update" if field in _UPDATE_FIELDS else "transfer", plain(self._apex))
        for need in (Need("read"), Need("settings"), Need("accounts"), granted):
            self._call.require(need)
        wanted = {self._parse(kind, text): text for text in texts}
        access, removed = self._access, self._find_outdated(field, set(wanted))
        if removed and field in _UPDATE_FIELDS:
            for each in _UPDATE_FIELDS:
                access = self._with_values(access, each, self._values(each))
            access = replace(access, needs_update_key=bool(access.update_keys))
        # A copy of a value would lack the restrictions of its rule, and outlive that rule.
        named = {v for g in self._grants if g not in removed for v in g.values.get(field, ())}
        own = [each for each in wanted if each not in named or each in self._listed(field)]
        if removed or own != list(self._listed(field)) or not wanted:
            access = self._with_values(access, field, own)
        if access.needs_update_key and not access.update_keys:
            access = replace(access, update_from=(), needs_update_key=False)
        spellings = {**access.spellings, field: {v: t for v, t in wanted.items() if v != t}}
        access = replace(access, spellings={name: s for name, s in spellings.items() if s})
        return self._store(access, self._rules.remove(removed))

    def _store(self, access: ZoneAccess, others: Edits) -> Edits:
        if access == self._access:
            return others
        name = access_name(self._apex)
        value = None if access == NO_ACCESS else msgspec.json.encode(access).decode()
        return Edits(
            (*others.operations, PutSetting(name, value)),
            (*others.preconditions, SettingIs(name, self._snapshot.setting(name))),
        )

    def _with_values(self, access: ZoneAccess, field: str, values: Sequence[str]) -> ZoneAccess:
        if not field.endswith("_keys"):
            return replace(access, **{field: tuple(values)})
        keys = {name: row.identity for name in values if (row := self._snapshot.account(name))}
        return replace(access, **{field: keys})

    def _find_outdated(self, field: str, wanted: set[str]) -> list[NamedGrant]:
        """Return the grants that contradict the *wanted* values. Raises ActionError if the access
        list can't take their place."""
        found = [each for each in self._grants if field in each.values]
        if field not in _UPDATE_FIELDS:
            found = [each for each in found if not wanted.issuperset(each.values[field])]
        elif wanted and wanted == set(self._values(field)):
            return []
        for each in found:
            if not each.is_editable or (field in _UPDATE_FIELDS and not self._is_uniform(each)):
                where = f"the account {each.key}" if each.key else f"the setting {each.setting}"
                what = f'This metadata depends on "{each.text[:200]}" in {where}.'
                raise ActionError.of(Code.INVALID, what, "Change or remove it there.")
        return found

    def _is_uniform(self, grant: NamedGrant) -> bool:
        """Return whether *grant* and the access list ask the same of all update clients, so that
        one list of networks and one of keys can replace them."""
        access, networks = self._access, set(grant.values["update_from"])
        others = [(set(g.values["update_from"]), bool(g.key))
                  for g in self._grants if "update_from" in g.values]  # fmt: skip
        if access.update_from or access.update_keys:
            others.append((set(access.update_from), bool(access.update_keys)))
        return all(each == (networks, bool(grant.key)) for each in others)

    def _parse(self, kind: str, text: str) -> str:
        field = FIELDS[kind]
        if field.endswith("_keys"):
            value = find_key_name(self._call, self._snapshot, text)
        else:
            value = _parse_server(text) if field == "notify" else _parse_network(kind, text)
        if self._is_denied(field, value):
            what = f"{kind}: {value} would have no effect, because a deny rule comes first."
            raise ActionError.of(Code.INVALID, what, "See the key's account, or transfers.rules.")
        return value


def _parse_network(kind: str, text: str) -> str:
    sign = "!" if text.startswith("!") and FIELDS[kind] == "update_from" else ""
    network = None if "%" in text else read_network(text.removeprefix(sign))
    if network is None or unmatched_network_hint(network):
        what = f"{kind}: '{text[:80]}' is not an address or network of clients."
        raise ActionError.of(Code.INVALID, what, "Write one in each value, such as 192.0.2.0/24.")
    return sign + network


def _parse_server(text: str) -> str:
    server = parse_secondary(text) if len(text.split()) == 1 else None
    if server is None or (ip := ip_address(server.address)).is_unspecified or ip.is_multicast:
        what = f"ALSO-NOTIFY: '{text[:80]}' is not the address of a server."
        raise ActionError.of(Code.INVALID, what, "Write 192.0.2.53 or 192.0.2.53:5300.")
    return server_text(server)


def check_texts(name: str, given: Any) -> list[str]:
    """Return the JSON member *name* if it is a short list of strings. Raises ActionError if not."""
    if not isinstance(given, list) or not all(isinstance(each, str) for each in given):
        raise ActionError.of(Code.INVALID, f"{name} must be an array of strings")
    if len(given) > VALUES_MAX:
        raise ActionError.of(Code.INVALID, f"{name} can have {VALUES_MAX} values at most")
    return given


def master_key_ids(call: Call, snapshot: LmdbReader, apex: WireName) -> list[str]:
    """Return `master_tsig_key_ids` of the zone at *apex*."""
    names = AccessMetadata(call, snapshot, apex).show("TSIG-ALLOW-AXFR")
    return [key_id(canonical_key_name(name)) for name in names]


def master_key_edits(call: Call, snapshot: LmdbReader, apex: WireName, ids: Any) -> Edits:
    """Return the edits that set `master_tsig_key_ids` of the zone at *apex*. Raises ActionError.

    Clients send back what they have read, and an empty list for a new zone. Neither is a change.
    """
    names = [canonical_key_name(parse_id(e)) for e in check_texts("master_tsig_key_ids", ids)]
    is_default = not (names or snapshot.zone(apex) or is_awaited(call, snapshot, apex))
    if is_default or list(map(key_id, names)) == master_key_ids(call, snapshot, apex):
        return Edits(())
    return AccessMetadata(call, snapshot, apex).replace("TSIG-ALLOW-AXFR", [f"{n}." for n in names])
