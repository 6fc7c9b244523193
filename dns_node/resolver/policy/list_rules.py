"""The rule keys and actions that block list lines are parsed into."""

import ipaddress
import re
from typing import Final, NamedTuple

from dns_node.resolver.policy.rpz_rules import Action, ActionKind, RuleKey, Trigger, address_key
from dns_node.wire.names import NAME_OCTETS_MAX, ROOT, ParseError, is_wildcard, parse_name
from dns_node.wire.rrset import WireName

TTL_S: Final = 300
BLOCK: Final = Action(ActionKind.NXDOMAIN, TTL_S)
EXEMPT: Final = Action(ActionKind.PASSTHRU, TTL_S)
UNKNOWN: Final = "the line is in none of the known formats"
OTHER_ADDRESS: Final = "the line gives the name an address instead of blocking it"
_ADDRESS: Final = re.compile(r"\[?[0-9a-fA-F.:]+\]?(?:/[0-9]+)?")
_WILDCARD: Final = b"\1*"


class LeftOut(ValueError):
    """A line is skipped because it can't be enforced as intended. The message gives the reason."""


class Found(NamedTuple):
    """A parsed rule: apply *action* to *keys*."""

    keys: tuple[RuleKey, ...]
    action: Action = BLOCK


def keys_of(text: str, *, has_name: bool = True, has_below: bool = False) -> tuple[RuleKey, ...]:
    """Return the rule keys for the domain name *text*: the name itself if *has_name*, and its
    subdomains if *has_below*. Raises LeftOut if the name is invalid."""
    try:
        name = parse_name(text)
    except ParseError as error:
        raise LeftOut(str(error)) from None
    if name == ROOT and not has_below:
        raise LeftOut("the line has no name")
    has_below = has_below and not is_wildcard(name)
    if keys := keys_for(name, has_name=has_name and name != ROOT, has_below=has_below):
        return keys
    raise LeftOut("the name is too long")


def keys_for(
    name: WireName, *, has_name: bool = True, has_below: bool = False
) -> tuple[RuleKey, ...]:
    """Return the rule keys for *name*, in wire format: the name itself if *has_name*, and its
    subdomains if *has_below*."""
    trigger = bytes((Trigger.QNAME,))
    below = _WILDCARD + name
    has_below = has_below and len(below) <= NAME_OCTETS_MAX
    return (trigger + name,) * has_name + (trigger + below,) * has_below


def key_of_address(text: str) -> RuleKey | None:
    """Return the rule key that matches answers with an address in *text*, an IP address or network,
    or None if *text* is neither. Raises LeftOut for a prefix length of 0."""
    if not _ADDRESS.fullmatch(text):
        return None
    try:
        network = ipaddress.ip_network(text.strip("[]"), strict=False)
    except ValueError:
        return None
    if not network.prefixlen:
        raise LeftOut("a policy zone can't have a rule for all addresses")
    return address_key(Trigger.IP, network.prefixlen, network.network_address.packed)


def is_sink_address(text: str) -> bool | None:
    """Return whether *text* is an unspecified or loopback address, which lists use to mark blocked
    names. Return None if *text* is not an address."""
    if text in ("0.0.0.0", "127.0.0.1", "0"):
        return True
    try:
        address = ipaddress.ip_address(text.partition("%")[0])
    except ValueError:
        return None
    return address.is_unspecified or address.is_loopback
