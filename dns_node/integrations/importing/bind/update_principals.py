"""Finds the Kerberos principals and the names that a rule of BIND's ``update-policy`` matches.

Where our rules can't say the same, a permission matches less than in BIND, and a denial more.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.service.access.principals import OWN_NAME, OWN_NAMES, is_principal, realm_of

KERBEROS_OPTIONS: Final = ("tkey-gssapi-keytab", "tkey-gssapi-credential")
"""BIND accepts no principal unless one of these options is set."""
_MACHINES: Final = {"krb5": "host/*", "ms": "*$"}
"""The prefixes of the rule types whose identity is a realm, and the principals that they match."""
_ESCAPE: Final = re.compile(r"\\(\d{3}|.)")


def rule_type(rule: Statement) -> str:
    """Return the third word of *rule*, such as ``subdomain``."""
    return rule.words[2].lower() if len(rule.words) > 2 else ""


def is_for_machines(rule: Statement) -> bool:
    """Return whether *rule* has one of the types ``krb5-…`` and ``ms-…``."""
    return rule_type(rule).partition("-")[0] in _MACHINES


def names_principal(rule: Statement) -> bool:
    """Return whether *rule* is written for Kerberos."""
    return is_for_machines(rule) or "@" in _identity(rule)


def find_realms(rules: Iterable[Statement]) -> list[str]:
    """Return the realms that *rules* name."""
    patterns = (pattern for rule in rules for pattern in principals_of(rule, ()))
    return sorted(set(map(realm_of, patterns)))


def principals_of(rule: Statement, realms: Sequence[str]) -> tuple[str, ...]:
    """Return the patterns for the principals that *rule* matches. An identity such as ``*`` matches
    in any realm; only *realms* are considered then."""
    found = dict.fromkeys(_find_patterns(rule, realms))
    return tuple(each for each in found if is_principal(each) and "*" not in realm_of(each))


def _find_patterns(rule: Statement, realms: Sequence[str]) -> Iterator[str]:
    identity, is_grant = _identity(rule), rule.name == "grant"
    if is_grant and re.search(r"\\(\.|046)", rule.value):
        return  # BIND splits a principal at every dot.
    if is_for_machines(rule):
        yield f"{_MACHINES[rule_type(rule).partition('-')[0]]}@{identity}"
        return
    # BIND compares the principal as a domain name, so * is special only as the whole first label.
    is_wildcard = identity.partition(".")[0] == "*"
    if is_grant and identity.count("*") > is_wildcard:
        return
    name, at, realm = identity.partition("@")
    if at:
        # BIND ignores case. Realms and computer accounts have capitals by convention.
        yield f"{name}@{realm.upper()}"
        yield from [f"{name.upper()}@{realm.upper()}"] if name.endswith("$") else ()
    elif is_wildcard:
        yield from (f"*@{each}" for each in realms if each.lower().endswith(identity[1:].lower()))


def _identity(rule: Statement) -> str:
    def unescape(match: re.Match[str]) -> str:
        return chr(int(match[1])) if len(match[1]) > 1 else match[1]

    return _ESCAPE.sub(unescape, rule.value).removesuffix(".")


def names_for_principals(rule: Statement, name: str, zone: str) -> tuple[str, ...] | None:
    """Return the names in *zone* that *rule*, whose name field is *name*, matches for a principal:
    () for the whole zone, or None for no name."""
    kind, is_denial = rule_type(rule), rule.name != "grant"
    if is_for_machines(rule):
        kind = kind.partition("-")[2]
        if kind in ("self", "selfsub"):
            return OWN_NAMES if kind == "selfsub" else (OWN_NAME,)
        if kind == "subdomain-self-rhs" and is_denial:
            kind = "subdomain"
    elif kind in ("self", "selfsub", "selfwild"):
        return None  # The name would be the principal itself, with its realm.
    parent = name.removeprefix("*").removeprefix(".") if kind == "wildcard" else name
    if kind == "zonesub":
        return ()
    if kind not in ("name", "subdomain", "wildcard") or "*" in parent or name in OWN_NAMES:
        return () if is_denial else None
    if kind == "wildcard" and name.partition(".")[0] != "*":
        return None  # BIND does not start with such a rule.
    if kind != "name" and _is_within(zone, parent) and (kind == "subdomain" or parent != zone):
        return ()
    if not _is_within(parent, zone):
        return None
    return (name, f"*.{name}") if kind == "subdomain" else (name,)


def _is_within(name: str, parent: str) -> bool:
    return parent in ("", ".") or f".{name}".endswith(f".{parent}")
