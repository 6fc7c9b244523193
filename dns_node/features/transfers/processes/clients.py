"""Identifies the client of a DNS request, and its access rules."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from dns_node.cluster.operations.needs import plain
from dns_node.features.kerberos.negotiation import Negotiator
from dns_node.service.access.rules import Need, known_rules
from dns_node.service.requests.request import Actor, actor_of
from dns_node.store.reader import LmdbReader
from dns_node.wire.key_names import key_text
from dns_node.wire.rrset import WireName
from dns_node.wire.tsig import Key, Tsig, TsigKey

INTERFACE = "dns"
RULES = "transfers.rules"


@dataclass(frozen=True, slots=True)
class KeysAndRules:
    """The TSIG keys by name, and the rules for clients without a key; see `AccessPart`."""

    keys: dict[WireName, TsigKey] = field(default_factory=dict)
    rules: tuple[str, ...] = ()
    are_rules_stored: bool = False
    key_sources: Mapping[str, tuple[str, str]] = field(default_factory=dict)

    def keys_for(self, found: Tsig, negotiator: Negotiator, now_s: int) -> Mapping[WireName, Key]:
        """Return the keys among which that of the signature *found* has to be."""
        if not found.is_gss:
            return self.keys
        return negotiator.contexts if negotiator.contexts.find(found.key_name, now_s) else {}


def find_actor(
    snapshot: LmdbReader, key_name: WireName | None, address: str, rules: Sequence[str]
) -> Actor:
    """Return the actor for a request from *address*: the account of the TSIG key that signed it or,
    for an unsigned request, an anonymous client with the given *rules*."""
    if key_name is None:
        return Actor(INTERFACE, address, known_rules(tuple(rules)), address)
    name = key_text(key_name)
    account = snapshot.account(name)
    if account is None:
        return Actor(INTERFACE, name, (), address)
    return actor_of(name, account, INTERFACE, address)


def may_update_zone(actor: Actor, apex: WireName, now_ms: int) -> bool:
    """Return whether *actor* may change some records of the zone at *apex*."""
    zone = plain(apex)
    return any(actor.may_somewhere(Need(verb, zone), now_ms) for verb in ("update", "apex"))
