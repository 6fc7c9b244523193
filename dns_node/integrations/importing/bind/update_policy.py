"""Converts BIND's ``update-policy`` into ordered grants."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.model.configuration import Grant, ProblemReporter
from dns_node.wire.key_names import canonical_key_name

_KERBEROS: Final = ("krb5-", "ms-")
"""The prefixes of the rule types that never match a request with an ordinary TSIG key."""


def read_update_policy(
    policy: Statement, zone: str, keys: Sequence[str], leave: ProblemReporter
) -> Iterator[Grant]:
    """Yield the grants in the *policy* of *zone* (named without the final dot). *keys* are the
    names of the server's TSIG keys. *leave* records the rules that can't be imported."""
    if policy.value.lower() == "local":
        leave(policy.where, "update-policy local: allow updates over the console, or with a key.")
    by_key: dict[str, list[Grant]] = {}
    for rule in policy.items:
        grants = list(_read_rule(rule, zone, keys, leave))
        for grant in grants:
            by_key.setdefault(grant.key, []).append(grant)
        if not grants:
            what = f"update-policy: {' '.join(rule.words)} has no counterpart among rules"
            if rule.name != "grant" and not _rule_type(rule).startswith(_KERBEROS):
                leave(rule.where, f"{what}, so the rules after it are left out too.")
                break
            leave(rule.where, f"{what}.")
    for grants in by_key.values():
        yield from _with_default_types(grants)


def _rule_type(rule: Statement) -> str:
    return rule.words[2].lower() if len(rule.words) > 2 else ""


def _read_rule(
    rule: Statement, zone: str, keys: Sequence[str], leave: ProblemReporter
) -> Iterator[Grant]:
    """Yield the grants for ``grant|deny identity ruletype [name] [types]``, with the record types
    as BIND writes them. Yield nothing if grants can't express the *rule*."""
    kind, words = _rule_type(rule), list(rule.words[3:])
    name = words.pop(0).lower().rstrip(".") or "." if words and kind != "zonesub" else ""
    types = tuple(word.upper().removesuffix("(0)") for word in words)
    limited = tuple(word.partition("(")[0] for word in types if "(" in word)
    unlimited = tuple(word for word in types if "(" not in word)
    if limited and rule.name == "grant":
        what = f"rules can't limit the number of records, so {', '.join(limited)} is denied."
        leave(rule.where, f"update-policy: {what}")
    for key in _matching_keys(canonical_key_name(rule.value), keys):
        if (names := _names_of(kind, name, key, zone)) is None:
            continue
        if limited:
            yield Grant("update", (), key, names, limited, is_denial=True)
        if unlimited or not limited:
            yield Grant("update", (), key, names, unlimited, is_denial=rule.name != "grant")


def _matching_keys(identity: str, keys: Sequence[str]) -> list[str]:
    if identity.partition(".")[0] == "*":
        return [key for key in keys if key.endswith(identity[1:])]
    return [identity] if identity else []


def _names_of(kind: str, name: str, key: str, zone: str) -> tuple[str, ...] | None:
    """Return the names that a rule of the type *kind* matches: () for the whole zone, or None if
    our patterns can't express them."""
    # In our patterns, every asterisk is a wildcard.
    is_literal = bool(name) and "*" not in name
    match kind:
        case "zonesub":
            return ()
        case "name" if is_literal:
            return (name,)
        case "subdomain" if is_literal:
            return () if name in (zone, ".") else (name, f"*.{name}")
        case "wildcard" if name.partition(".")[0] == "*" and name.count("*") == 1:
            return (name,)
        case "self":
            return (key,)
        case "selfsub":
            return (key, f"*.{key}")
        case "selfwild":
            return (f"*.{key}",)
    return None


def _with_default_types(grants: Sequence[Grant]) -> Iterator[Grant]:
    """Translate the types in the *grants* of one key. In BIND, a rule without types does not match
    NS records, so these are decided first, by the other rules."""
    if any(not grant.types for grant in grants):
        yield from (replace(one, types=("NS",)) for one in grants if {"NS", "ANY"} & {*one.types})
        yield Grant("update", key=grants[0].key, types=("NS",), is_denial=True)
    yield from (replace(one, types=()) if "ANY" in one.types else one for one in grants)
