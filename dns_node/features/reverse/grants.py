"""Decides whether the accounts of a zone may get the PTR record of an address.

Anybody can put any address into their own zone. So the address must be in a network that was named
for the zone, or else everybody who can change the name must also be able to set the PTR record.
"""

from functools import cached_property
from ipaddress import ip_address

from dns_node.config.reverse_records import Networks
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import effective_value
from dns_node.service.access.rules import known_rules
from dns_node.service.access.zone_access import read_access
from dns_node.service.requests.tenants import Tenants
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.rrset import WireName


def writers_rules(snapshot: LmdbSnapshot, settings: Settings) -> frozenset[tuple[str, ...]]:
    """Return the rules of each account, and those of each client in `transfers.rules`."""
    keyless = effective_value(settings, "transfers.rules", snapshot.setting("transfers.rules"))
    by_client: dict[object, tuple[str, ...]] = {}
    denials: tuple[str, ...] = ()
    for rule in known_rules(tuple(keyless)):
        if rule.is_denial:
            denials += (rule.text,)
        else:
            client = rule.networks and rule.networks.texts
            by_client[client] = (*by_client.get(client, ()), *denials, rule.text)
    return frozenset((*by_client.values(), *(row.rules for _, row in snapshot.accounts())))


class AddressGrants:
    """The addresses that belong to the followed zones of *snapshot*."""

    def __init__(self, snapshot: LmdbSnapshot, settings: Settings):
        self._snapshot, self._settings = snapshot, settings

    def allow(self, apex: WireName, networks: Networks, name: WireName, address: bytes) -> bool:
        """Return whether *name*, in the zone at *apex* with *networks*, may get the PTR record of
        *address*, whoever has added it. A network /0 is not a grant."""
        parsed = ip_address(address)
        if any(each.prefixlen and parsed in each for each in networks):
            return True
        if read_access(self._snapshot, apex).update_networks:
            return False
        return self._tenants.is_trusted(apex, name, str(parsed))

    @cached_property
    def _tenants(self) -> Tenants:
        return Tenants(writers_rules(self._snapshot, self._settings))
