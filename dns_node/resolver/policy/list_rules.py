"""The rule keys and actions that block list lines are parsed into."""

import ipaddress
import re
from typing import Final, NamedTuple

from dns_node.resolver.policy.rpz_rules import Action, ActionKind, RuleKey, Trigger, address_key
from dns_node.resolver.policy.wide_rules import TOO_WIDE, is_too_wide
from dns_node.wire.names import NAME_OCTETS_MAX, ParseError, parse_name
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
    subdomains if *has_below*. Raises LeftOut if the name is invalid or would block too much."""
    try:
        name = parse_name(text)
    except ParseError as error:
        raise LeftOut(str(error)) from None
    if is_too_wide(name):
        raise LeftOut(TOO_WIDE)
    return keys_for(name, has_name=has_name, has_below=has_below)


def keys_for(
    name: WireName, *, has_name: bool = True, has_below: bool = False
) -> tuple[RuleKey, ...]:
    """Return the rule keys for *name*, in wire format: the name itself if *has_name*, and its
    subdomains if *has_below*. Unlike `keys_of`, this does not reject invalid or overly broad
    names."""
    trigger = bytes((Trigger.QNAME,))
    below = _WILDCARD + name
    has_below = has_below and len(below) <= NAME_OCTETS_MAX
    return (trigger + name,) * has_name + (trigger + below,) * has_below


def key_of_address(text: str) -> RuleKey | None:
    """Return the rule key that matches answers with an address in *text*, an IP address or network,
    or None if *text* is neither. Raises LeftOut if it is not global, or too large."""
    if not _ADDRESS.fullmatch(text):
        return None
    try:
        network = ipaddress.ip_network(text.strip("[]"), strict=False)
    except ValueError:
        return None
    if not network.is_global:
        raise LeftOut("not a public IP address")
    if network.prefixlen < network.max_prefixlen // 4:
        raise LeftOut(TOO_WIDE)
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
