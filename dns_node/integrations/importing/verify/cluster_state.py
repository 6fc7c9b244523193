"""Reads the views, rules, pools and records that the cluster has stored."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import dropwhile
from typing import Final

import msgspec

from dns_node.cluster.operations.needs import Need, plain
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.patterns import matches
from dns_node.config.shared_settings import read_shared
from dns_node.diagnostics.errors import InputError
from dns_node.dns.answer.views import Views
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.integrations.importing.model.clients import EVERYBODY, Addresses
from dns_node.integrations.importing.node_client import RunningNode
from dns_node.integrations.importing.rights import SETTING
from dns_node.integrations.importing.verify.local_clients import Client
from dns_node.service.access.rules import Rule, known_rules
from dns_node.service.requests.request import Actor
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import parse_master_rdata, parse_type
from dns_node.wire.rrset import RRset, WireName

_LOCATION: Final = re.compile(r" place=\S+,\S+")


class _Shown(msgspec.Struct, frozen=True):
    name: str
    type: str
    records: list[str]
    ttl: int = 0
    state: str = ""


@dataclass(frozen=True, slots=True)
class _Reader(RunningNode):
    def rrsets(self, zone: str, view: str) -> list[_Shown]:
        line = f"SHOW zone={zone} {zone} AXFR" + (f" view={view}" if view else "")
        return self._get(line, "rrsets", list[_Shown])

    def pool(self, name: str) -> list[str]:
        return self._get(f"POOL {name}", "lines", list[str])


class ClusterState:
    """The state of the cluster as *node* has it. The constructor and the methods raise InputError
    if the node does not answer."""

    def __init__(self, node: RunningNode):
        self._reader = _Reader(node.world, node.data_dir, node.user)
        self.views = Views(
            read_shared(VIEWS, msgspec.json.encode(node.setting(VIEWS).value).decode())
        )
        self.view_addresses = [addresses_of(each.networks) for each in self.views.sections]
        texts = {"": node.setting(SETTING).value, **node.accounts()}
        self._rules = {key: known_rules(tuple(each)) for key, each in texts.items()}

    def rules_about(self, verb: str, apex: WireName) -> Iterator[tuple[str, Rule]]:
        """Yield each rule about *verb* in the zone at *apex*, with its account ('' for none)."""
        for key, rules in self._rules.items():
            for rule in rules:
                is_for_zone = any(matches(each, plain(apex)) for each in rule.zones or ("*",))
                if is_for_zone and rule.verbs & {verb, "all"}:
                    yield key, rule

    def allows(self, client: Client, need: Need) -> bool:
        """Return whether the rules give *client* the permission *need* over plain DNS."""
        rules = self._rules.get(client.key_name, ())
        return Actor("dns", "", rules, client.address).may(
            need, int(self._reader.world.clock.time() * 1000)
        )

    def pool(self, owner: WireName) -> set[str]:
        """Return the options and each active member of the pool at *owner*, in console syntax and
        without locations. The set is empty if there is no pool."""
        try:
            lines = self._reader.pool(name_text(owner))
        except InputError:
            return set()
        options, *members = dropwhile(lambda line: not line.startswith("check="), lines)
        states = (line.partition(": ") for line in members if not line.startswith(" "))
        active = (member for member, _, state in states if not state.startswith("paused"))
        return {options, *(_LOCATION.sub("", member) for member in active)}

    def records(self, apex: WireName, view: str) -> dict[WireName, dict[int, RRset]]:
        """Return the zone at *apex* as the clients of *view* get it, without DNSSEC records."""
        nodes: dict[WireName, dict[int, RRset]] = {}
        for shown in self._reader.rrsets(name_text(apex), view):
            if shown.state != "hidden" and (rrtype := parse_type(shown.type)) not in OF_SIGNER:
                rdatas = tuple(sorted(parse_master_rdata(rrtype, text) for text in shown.records))
                rrset = RRset(rrtype, shown.ttl, rdatas)
                nodes.setdefault(parse_name(shown.name), {})[rrtype] = rrset
        return nodes


def addresses_of(networks: tuple[str, ...]) -> Addresses:
    """Return the addresses in the *networks* of a setting or a rule."""
    return EVERYBODY if "any" in networks else Addresses.of(*networks)
