"""Detects overly broad rules, which only the operator may create: rules for the root, for a widely
used top-level domain, or for another public suffix (``co.uk``).

One such line in a third-party list, whether accidental or malicious, would block a large part of
the DNS for all clients.
"""

import ipaddress
import re
from collections.abc import Sequence
from functools import cache
from typing import Final, NamedTuple

from publicsuffixlist import PSLFILE, PublicSuffixList, encode_idn

from dns_node.resolver.policy.list_rules import LeftOut
from dns_node.resolver.policy.pattern_syntax import PatternError, PatternSet, translate
from dns_node.resolver.policy.rpz_rules import RuleKey, Trigger
from dns_node.wire.names import ROOT, labels, parse_name
from dns_node.wire.rrset import WireName

TOO_WIDE: Final = "the rule is very broad; if the list is your own, upload it with wide_rules"
_NAME_TRIGGERS: Final = (Trigger.QNAME, Trigger.NSDNAME)
_WILDCARD: Final = b"\1*"
_PROTECTED_TLDS: Final = frozenset(
    {"aero", "app", "arpa", "asia", "biz", "cat", "cloud", "com", "coop", "dev", "edu", "gov",
     "info", "int", "jobs", "mil", "mobi", "museum", "name", "net", "onion", "org", "post", "pro",
     "tel", "travel"}
)  # fmt: skip
"""Top-level domains that no list may block, in addition to the country codes. Other TLDs, such as
``bid``, may be blocked entirely, because published lists do so."""
_CANARY_NAMES: Final = tuple(
    f"{name}.{suffix}"
    for name in ("www.q7x-unlisted-9a", "q7xunlisted")
    for suffix in (
        "com",
        "net",
        "org",
        "info",
        "de",
        "fr",
        "co.uk",
        "com.au",
        "lan",
        "in-addr.arpa",
    )
)
"""Canary names. A pattern that matches one of them is considered too broad."""


class _Registries(NamedTuple):
    """The ICANN section of the Public Suffix List.

    - *top*: the top-level domains.
    - *above*: the parents of all multi-label suffixes.
    - *texts*: the suffixes as text without the final dot, each also with a wildcard label.
    - *wildcard_end*: matches the end of a name below a wildcard rule, such as ``*.ck``.
    """

    suffixes: PublicSuffixList
    top: frozenset[WireName]
    above: frozenset[WireName]
    texts: frozenset[str]
    wildcard_end: re.Pattern[str]


def is_too_wide(name: WireName) -> bool:
    """Return whether a rule for *name*, which may be a wildcard, is so broad that only the operator
    may create it. Suffixes of hosting providers (``github.io``) are allowed, because lists do block
    whole platforms."""
    plain = name.removeprefix(_WILDCARD)
    if plain == ROOT:
        return True
    known, above = _registries(), plain[plain[0] + 1 :]
    if above == ROOT:
        text = plain[1:-1].decode("latin-1")
        is_protected = len(text) == 2 or text.startswith("xn--") or text in _PROTECTED_TLDS
        return is_protected or plain not in known.top
    if above not in known.above:
        return False  # Fast path that avoids the slower library call.
    # The library would mistake a dot inside a label for a separator.
    text = b".".join(part.replace(b".", b"?") for part in labels(plain)).decode("latin-1")
    return known.suffixes.is_public(text)


def find_too_wide(names: Sequence[str]) -> set[str]:
    """Return the *names* that a block list may not block because they are public suffixes. The
    names must be in lower case, without escapes or a final dot, and have at least two labels, not
    counting a wildcard label."""
    known = _registries()
    suspects = known.texts.intersection(names)
    if known.wildcard_end.search("\n".join(names)):
        suspects = suspects.union(filter(known.wildcard_end.search, names))
    return {name for name in suspects if is_too_wide(parse_name(name))}


def _is_pattern_too_wide(pattern: str, *, is_inverted: bool = False) -> bool:
    """Return whether the regular expression *pattern* is so broad that it matches made-up names
    which no list would block. With *is_inverted*, the rule is for the names that it does not match.
    Raises PatternError."""
    found = PatternSet([translate(pattern)])
    return any(bool(found.find_all(name.encode())) != is_inverted for name in _CANARY_NAMES)


def is_top_level_domain(label: str) -> bool:
    """Return whether *label* is a top-level domain in the Public Suffix List."""
    return (
        label.isascii()
        and bytes((len(label),)) + label.lower().encode() + ROOT in _registries().top
    )


def check_name_width(key: RuleKey, *, is_inverted: bool = False) -> None:
    """Raise LeftOut if *key* is a name or a pattern that is too broad."""
    if key[0] in _NAME_TRIGGERS and is_too_wide(key[1:]):
        raise LeftOut(TOO_WIDE)
    if key[0] == Trigger.PATTERN:
        try:
            if _is_pattern_too_wide(key[1:].decode(), is_inverted=is_inverted):
                raise LeftOut(TOO_WIDE)
        except PatternError as error:
            raise LeftOut(f"the regular expression can't be used: {error}") from None


def check_address_width(key: RuleKey, *, may_be_private: bool) -> None:
    """Raise LeftOut if *key* is for clients, or for a network that is too large or private."""
    if key[0] == Trigger.CLIENT_IP:
        raise LeftOut(TOO_WIDE)
    if key[0] in (Trigger.IP, Trigger.NSIP):
        network = ipaddress.ip_network((key[2:], key[1]))
        if not (may_be_private or network.is_global):
            raise LeftOut("not a public IP address")
        if network.prefixlen < network.max_prefixlen // 4:
            raise LeftOut(TOO_WIDE)


@cache
def _registries() -> _Registries:
    with open(PSLFILE, encoding="utf-8") as file:
        text = file.read().partition("===END ICANN DOMAINS===")[0]
    lines = [line.split()[0] for line in text.splitlines() if line.strip() and line[:2] != "//"]
    encoded = [line if line.isascii() else encode_idn(line) for line in lines]
    rules = [line.removeprefix("!") for line in encoded]
    plain = {rule.removeprefix("*.") for rule in rules}
    wildcards = "|".join(re.escape(rule[2:]) for rule in rules if rule.startswith("*."))
    return _Registries(
        PublicSuffixList({*lines, *encoded}, accept_encoded_idn=False),
        frozenset(map(parse_name, {rule.rpartition(".")[2] for rule in rules})),
        frozenset(map(parse_name, {rule.partition(".")[2] for rule in rules if "." in rule})),
        frozenset((*plain, *(f"*.{rule}" for rule in plain))),
        re.compile(rf"\.(?:{wildcards})$", re.MULTILINE),
    )
