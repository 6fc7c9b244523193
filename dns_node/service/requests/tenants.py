"""Decides which address records may name a client, or get a PTR record.

Anybody can put any address into their own zone. A record is therefore ignored if an account can
write it that could not also write the PTR record of the address. Kerberos principals are the
network's own hosts, so their rules don't count.
"""

from collections.abc import Iterable
from dataclasses import replace
from ipaddress import ip_address

from dns_node.cluster.operations.needs import Need, plain
from dns_node.service.access.rules import Rule, known_rules
from dns_node.service.requests.request import Actor
from dns_node.wire.names import ancestors, parse_name
from dns_node.wire.private_domains import LAN_ZONES
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, PTR, A


class Tenants:
    """The accounts whose rules are *rule_lists*, at any time and through any interface."""

    def __init__(self, rule_lists: frozenset[tuple[str, ...]]):
        self.rule_lists = rule_lists
        self._actors = [Actor("", rules=(*_widen(known_rules(each)),)) for each in rule_lists]
        self._by_zone: dict[str, list[Actor]] = {}

    def is_trusted(self, apex: WireName, owner: WireName, address: str) -> bool:
        """Return whether *owner* in the zone at *apex* may serve as the name of *address*."""
        zone, parsed = plain(apex), ip_address(address)
        if zone in LAN_ZONES:
            return True
        if zone not in self._by_zone:
            in_zone = Need("update", zone)
            self._by_zone[zone] = [each for each in self._actors if each.may_somewhere(in_zone, 0)]
        need = Need("update", zone, plain(owner), A if parsed.version == 4 else AAAA)
        writers = (each for each in self._by_zone[zone] if each.may(need, 0))
        return all(_may_point(each, parsed.reverse_pointer) for each in writers)


def _may_point(actor: Actor, reverse_name: str) -> bool:
    zones = ancestors(parse_name(reverse_name))
    return any(actor.may(Need("update", plain(each), reverse_name, PTR), 0) for each in zones)


def _widen(rules: Iterable[Rule]) -> Iterable[Rule]:
    """Yield *rules* as if each condition on the client or the time were in the account's favor."""
    for rule in rules:
        always = replace(rule, networks=None, until_ms=None, interfaces=())
        if not rule.is_denial or always == rule:
            yield always
