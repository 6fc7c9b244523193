"""The access list of one zone: its clients for transfers and updates, and its NOTIFY targets.

Accounts and `transfers.rules` have room for a few hundred zone names, so panels get one row per
zone. Addresses and keys combine as in PowerDNS. The resulting rules come after a client's own
rules, whose denials therefore still apply.
"""

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from functools import lru_cache
from ipaddress import ip_network
from typing import Final, NamedTuple

import msgspec

from dns_node.cluster.operations.needs import plain
from dns_node.dns.answer.access import Networks
from dns_node.service.access.rules import Rule
from dns_node.store.rows import StoreSnapshot
from dns_node.store.setting_entries import access_name
from dns_node.wire.rrset import WireName

LOOPBACK: Final = ("127.0.0.0/8", "::1")
"""The networks that PowerDNS allows by default."""


class Permit(NamedTuple):
    """Allows or denies the clients that sign with *key* ('': unsigned) in *networks* (empty:
    anywhere). The first permit that matches decides."""

    key: str
    networks: tuple[str, ...] = ()
    is_denial: bool = False


def transfer_permits(networks: Collection[str], keys: Iterable[str]) -> list[Permit]:
    """Return the permits for transfers: a listed address or a listed key is enough."""
    return [*network_permits(networks), *map(Permit, filter(None, keys))]


def update_permits(networks: Collection[str], keys: Collection[str]) -> list[Permit]:
    """Return the permits for updates, which need a listed address, and a key if any is listed."""
    if not keys:
        return network_permits(networks)
    return [each for key in filter(None, keys) for each in network_permits(networks, key)]


def network_permits(networks: Iterable[str], key: str = "") -> list[Permit]:
    """Return the permits for *networks*, in which ``!`` denies and the longest prefix decides."""
    denies: dict[str, bool] = {}
    for text in networks:
        network = text.removeprefix("!")
        denies[network] = text.startswith("!") or denies.get(network, False)
    if denies and not any(denies.values()):
        return [Permit(key, tuple(denies))]
    ordered = sorted(denies, key=lambda network: -ip_network(network).prefixlen)
    return [Permit(key, (network,), denies[network]) for network in ordered]


class ZoneAccess(msgspec.Struct, frozen=True, omit_defaults=True):
    """The stored access list of a zone.

    Keys map an account's name to its identity, so a later account of that name inherits nothing. A
    deleted key stays in *update_keys*, because an empty list would allow unsigned updates.
    With *needs_update_key*, *update_from* came from the rules of keys, and is removed with them.
    *spellings* has, by field, the texts that the API client sent for networks and servers.
    """

    transfer_from: tuple[str, ...] = ()
    transfer_keys: Mapping[str, str] = {}
    update_from: tuple[str, ...] = ()
    update_keys: Mapping[str, str] = {}
    needs_update_key: bool = False
    notify: tuple[str, ...] = ()
    spellings: Mapping[str, Mapping[str, str]] = {}

    @property
    def update_networks(self) -> tuple[str, ...]:
        """The networks from which updates are accepted. A listed key also works from loopback."""
        return self.update_from + (LOOPBACK if self.update_keys else ())


NO_ACCESS: Final = ZoneAccess()


def read_access(snapshot: StoreSnapshot, apex: WireName) -> ZoneAccess:
    """Return the access list of the zone at *apex*."""
    return _parse(snapshot.setting(access_name(apex)))


def _parse(stored: str | None) -> ZoneAccess:
    with suppress(msgspec.MsgspecError):
        return msgspec.json.decode(stored, type=ZoneAccess) if stored else NO_ACCESS
    return NO_ACCESS


def existing_keys(snapshot: StoreSnapshot, keys: Mapping[str, str]) -> list[str]:
    """Return the names of the *keys* of an access list that were not deleted since."""
    return [name for name in keys if (row := snapshot.account(name)) and row.identity == keys[name]]


def zone_rules(snapshot: StoreSnapshot, apex: WireName, key: str) -> tuple[Rule, ...]:
    """Return the rules that the zone at *apex* has for the TSIG key *key* ('': unsigned)."""
    if (stored := snapshot.setting(access_name(apex))) is None:
        return ()
    account = snapshot.account(key) if key else None
    return _rules(stored, plain(apex), key, account.identity if account else None)


def listed_clients(snapshot: StoreSnapshot, apex: WireName) -> list[str]:
    """Return each key for which `zone_rules` may have rules, including ''."""
    access = read_access(snapshot, apex)
    return ["", *{**access.transfer_keys, **access.update_keys}]


@lru_cache(maxsize=1024)
def _rules(stored: str, zone: str, key: str, identity: str | None) -> tuple[Rule, ...]:
    access = _parse(stored)
    lists = (
        ("transfer", transfer_permits, access.transfer_from, access.transfer_keys),
        ("update", update_permits, access.update_networks, access.update_keys),
    )
    return tuple(
        Rule(
            frozenset({verb}),
            (zone,),
            networks=Networks(each.networks) if each.networks else None,
            is_denial=each.is_denial,
        )
        for verb, combine, networks, keys in lists
        for each in combine(networks, keys)
        if each.key == key and keys.get(key) == identity
    )
