"""Parses the parts that AdGuard's and Pi-hole's rules have in common: regular expressions, record
types, and the records of a rewritten answer."""

import re
from typing import Final

from dns_node.resolver.policy.list_rules import BLOCK, TTL_S, LeftOut, is_sink_address, keys_for
from dns_node.resolver.policy.pattern_syntax import PatternError, translate
from dns_node.resolver.policy.rpz_rules import Action, ActionKind, RuleKey, Trigger
from dns_node.wire.names import ROOT, ParseError, parse_name
from dns_node.wire.rdata import parse_rdata, parse_type
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import AAAA, ANY, TXT, A

_ONE_DOMAIN: Final = re.compile(
    r"(\^|\(\^\|\\\.\)|\(\\\.\|\^\))((?:[\w-]{1,63}\\\.)+(?!rpz-)[\w-]{1,63})\$", re.ASCII
)
_ADDRESSES: Final = re.compile(r"(?:\^|.*\)\??)[0-9]+\\\.[0-9]+\\\.(?:\\d|[^a-zA-Z])*\$")


def keys_of_expression(text: str, *, is_inverted: bool = False) -> tuple[RuleKey, ...]:
    """Return the keys for the regular expression *text*: those of a domain if it only spells one
    out. Raises LeftOut."""
    if _ADDRESSES.fullmatch(text):
        raise LeftOut("regular expressions for IP addresses are not supported")
    try:
        translate(text)
        if not is_inverted and (domain := _ONE_DOMAIN.fullmatch(text)):
            return keys_for(parse_name(domain[2].replace("\\", "")), has_below=domain[1] != "^")
    except (ParseError, PatternError) as error:
        raise LeftOut(f"the regular expression can't be used: {error}") from None
    return (bytes((Trigger.PATTERN,)) + text.encode(),)


def read_type(text: str) -> int:
    """Return the number of the record type *text*. Raises LeftOut."""
    try:
        return ANY if text.upper() == "ANY" else parse_type(text)
    except ParseError:
        raise LeftOut(f"the record type {text[:20]!r} is unknown") from None


def read_record(rrtype: int, text: str) -> Action:
    """Return the action that answers with one record. An unspecified or loopback address blocks.
    Raises LeftOut."""
    if rrtype in (A, AAAA) and is_sink_address(text):
        return BLOCK
    if rrtype == TXT:
        text = '"{}"'.format(text.replace("\\", "\\\\").replace('"', '\\"'))
    try:
        rrset = RRset(rrtype, TTL_S, (parse_rdata(rrtype, text, ROOT),))
    except ParseError as error:
        raise LeftOut(str(error)) from None
    return Action(ActionKind.DATA, TTL_S, (rrset,))
