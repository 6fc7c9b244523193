"""The rule keys and actions that block list lines are parsed into."""

import ipaddress
from collections.abc import Iterable
from enum import IntEnum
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
_WILDCARD: Final = b"\1*"


class LeftOut(ValueError):
    """A line is skipped because it can't be enforced as intended. The message gives the reason."""


class Rank(IntEnum):
    """The priority of an ad blocker rule. A higher rank wins, even over a rule for a more specific
    name."""

    UNLESS_BLOCKED = 0
    PLAIN = 1
    EXCEPTION = 2
    IMPORTANT = 3
    IMPORTANT_EXCEPTION = 4


class Found(NamedTuple):
    """A parsed rule: apply *action* to *keys*. With *is_cancelled* (``$badfilter``), it instead
    disables an identical rule elsewhere in the list."""

    keys: tuple[RuleKey, ...]
    action: Action = BLOCK
    rank: Rank = Rank.PLAIN
    is_cancelled: bool = False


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
    """Return the rule key that matches answers containing the IP address *text*, or None if *text*
    is not an address. Raises LeftOut for an address that is not global."""
    try:
        address = ipaddress.ip_address(text.strip("[]"))
    except ValueError:
        return None
    if not address.is_global:
        raise LeftOut("not a public IP address")
    return address_key(Trigger.IP, address.max_prefixlen, address.packed)


def is_sink_address(text: str) -> bool | None:
    """Return whether *text* is an unspecified or loopback address, which lists use to mark blocked
    names. Return None if *text* is not an address."""
    try:
        address = ipaddress.ip_address(text.partition("%")[0])
    except ValueError:
        return None
    return address.is_unspecified or address.is_loopback


def is_below(key: RuleKey, names: Iterable[WireName]) -> bool:
    """Return whether the name of the QNAME rule *key*, ignoring a wildcard label, is at or below
    one of *names*."""
    name = key[1:].removeprefix(_WILDCARD)
    while name[0]:
        if name in names:
            return True
        name = name[name[0] + 1 :]
    return False
