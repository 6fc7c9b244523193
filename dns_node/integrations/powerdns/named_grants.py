"""Reads the rules and NOTIFY entries that name a zone as PowerDNS metadata, and removes the zone
from them. They come from the console or an import. Rules with patterns, or for all zones, are like
the server settings of PowerDNS, which its metadata does not show either."""

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from ipaddress import ip_network
from typing import Final

from msgspec import structs

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import AccountIs, Precondition, SettingIs
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.secrets import PutAccount
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.secondary_servers import PORT, SecondaryServer, parse_secondary
from dns_node.config.shared_settings import effective_value, is_in_file
from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
from dns_node.service.access.rules import (
    NO_RIGHT,
    TRANSFER_OVER_TLS,
    Rule,
    known_rules,
    plain_pattern,
)
from dns_node.service.actions.endpoint import Call
from dns_node.service.requests.request import Actor, Edits
from dns_node.store.reader import LmdbReader
from dns_node.wire.rrset import WireName

_RULES: Final = "transfers.rules"
_NOTIFY: Final = "transfers.notify"
_ANYWHERE: Final = ("0.0.0.0/0", "::/0")
_SIMPLE: Final = re.compile(r"(allow \w+ on )([^\s,]+(?:, ?[^\s,]+)*)( from [\da-fA-F:./, ]+|)")


@dataclass(frozen=True, slots=True)
class NamedGrant:
    """The rule or entry *text* in the account *key*, or else in *setting*. *values* is its meaning,
    by field of `ZoneAccess`. It *is_editable* if it says no more than that, and is in no file."""

    key: str
    setting: str
    text: str
    values: Mapping[str, tuple[str, ...]]
    is_editable: bool


def server_text(server: SecondaryServer) -> str:
    """Return the address of *server*, with its port unless that is 53."""
    host = f"[{server.address}]" if ":" in server.address else server.address
    return server.address if server.port == PORT else f"{host}:{server.port}"


def read_network(text: str) -> str | None:
    """Return the address or network *text* in canonical form, or None if it is invalid."""
    try:
        network = ip_network(text, strict=False)
    except ValueError:
        return None
    return str(network.network_address if network.num_addresses == 1 else network)


class NamedGrants:
    """The rules and entries in *snapshot* that name the zone at *apex*."""

    def __init__(self, call: Call, snapshot: LmdbReader, apex: WireName):
        self._api, self._snapshot, self._zone = call.api, snapshot, plain(apex)
        self._now_ms = call.api.store.now_ms()

    def __iter__(self) -> Iterator[NamedGrant]:
        yield from self._in_rules("")
        for name, sealed in tsig_accounts(self._snapshot):
            found = list(self._in_rules(name))
            if found and open_key(self._snapshot, name, sealed, self._api.store.keys()):
                yield from found
        for text in self._texts("", _NOTIFY):
            if (server := parse_secondary(text)) and server.zones == self._zone:
                is_editable = not is_in_file(self._api.settings, _NOTIFY)
                yield NamedGrant("", _NOTIFY, text, {"notify": (server_text(server),)}, is_editable)

    def _texts(self, key: str, setting: str = _RULES) -> tuple[str, ...]:
        if key:
            return row.rules if (row := self._snapshot.account(key)) else ()
        return tuple(effective_value(self._api.settings, setting, self._snapshot.setting(setting)))

    def _in_rules(self, key: str) -> Iterator[NamedGrant]:
        for rule in known_rules(self._texts(key)):
            for verb in ("transfer", "update") if self._zone in rule.zones else ():
                if self._allows([replace(rule, networks=None)], verb):
                    yield self._grant(key, rule, verb)

    def _grant(self, key: str, rule: Rule, verb: str) -> NamedGrant:
        texts = rule.networks.texts if rule.networks else _ANYWHERE
        values: dict[str, tuple[str, ...]] = {f"{verb}_keys": (key,) if key else ()}
        if not key or verb == "update":
            values[f"{verb}_from"] = tuple(read_network(each) or each for each in texts)
        is_simple = rule.verbs == {verb} and _SIMPLE.fullmatch(rule.text) is not None
        is_stored = bool(key) or not is_in_file(self._api.settings, _RULES)
        return NamedGrant(key, _RULES, rule.text, values, is_simple and is_stored)

    def _allows(self, rules: Sequence[Rule], verb: str, address: str = "") -> bool:
        need = Need(verb, self._zone)
        if verb == "transfer":
            return Actor(TRANSFER_OVER_TLS, "", tuple(rules), address).may(need, self._now_ms)
        return Actor("dns", "", tuple(rules), address).may_somewhere(need, self._now_ms)

    def is_denied(self, verb: str, *, key: str = "", network: str = "") -> bool:
        """Return whether a deny rule takes *verb* from *key*, or from all unsigned clients in
        *network*, whatever the zone's access list says."""
        rules = (
            replace(rule, networks=None)
            for rule in known_rules(self._texts(key))
            if _is_decisive(rule, network)
        )
        return not self._allows([*rules, Rule(frozenset({verb}))], verb)

    def remove(self, grants: Sequence[NamedGrant]) -> Edits:
        """Return the edits that take the zone out of the editable *grants*."""
        operations: list[Operation] = []
        conditions: list[Precondition] = []
        for key, setting in dict.fromkeys((each.key, each.setting) for each in grants):
            gone = {each.text for each in grants if each.key == key}
            texts = (self._without_zone(t) if t in gone else t for t in self._texts(key, setting))
            kept = tuple(filter(None, texts))
            if key and (row := self._snapshot.account(key)):
                operations.append(PutAccount(key, structs.replace(row, rules=kept or (NO_RIGHT,))))
                conditions.append(AccountIs(key, row))
            else:
                operations.append(PutSetting(setting, json.dumps(kept, separators=(",", ":"))))
                conditions.append(SettingIs(setting, self._snapshot.setting(setting)))
        return Edits(tuple(operations), tuple(conditions))

    def _without_zone(self, text: str) -> str:
        if (rule := _SIMPLE.fullmatch(text)) is None:
            return ""  # A NOTIFY entry names only one zone.
        zones = [each for each in re.split(", ?", rule[2]) if plain_pattern(each) != self._zone]
        return f"{rule[1]}{', '.join(zones)}{rule[3]}" if zones else ""


def _is_decisive(rule: Rule, network: str) -> bool:
    """Return whether *rule* allows a part of *network* ('': all addresses), or denies all of it."""
    if rule.networks is None:
        return True
    if not (text := read_network(network)):
        return not rule.is_denial
    asked = ip_network(text)
    return any(
        each.overlaps(asked) and (not rule.is_denial or each.prefixlen <= asked.prefixlen)
        for each in map(ip_network, filter(None, map(read_network, rule.networks.texts)))
    )
