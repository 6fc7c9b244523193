"""Converts BIND's ``update-policy`` into ordered grants."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.bind.update_principals import (
    find_realms,
    is_for_machines,
    names_for_principals,
    names_principal,
    principals_of,
    rule_type,
)
from dns_node.integrations.importing.model.configuration import Grant, ProblemReporter, view_name
from dns_node.wire.key_names import canonical_key_name

PRINCIPALS_ACCOUNT: Final = "kerberos"
"""The account that gets the rules for principals, unless a TSIG key has this name."""


def read_update_policy(
    policy: Statement,
    zone: str,
    keys: Sequence[str],
    leave: ProblemReporter,
    *,
    has_kerberos: bool = False,
) -> Iterator[Grant]:
    """Yield the grants in the *policy* of *zone* (named without the final dot). *keys* are the
    names of the server's TSIG keys, and *has_kerberos* says whether it accepts principals. *leave*
    records the rules that can't be imported."""
    if policy.value.lower() == "local":
        leave(policy.where, "update-policy local: allow updates over the console, or with a key.")
    by_key: dict[str, list[Grant]] = {}
    account, realms = view_name(PRINCIPALS_ACCOUNT, keys), find_realms(policy.items)
    for rule in policy.items:
        of_keys = list(_grants_of_keys(rule, zone, keys))
        principals = principals_of(rule, realms) if has_kerberos else ()
        names = names_for_principals(rule, _split(rule)[0], zone) if principals else None
        subjects = of_keys.copy()
        if names is not None:
            subjects.append(Grant("update", (), account, names, principals=principals))
        for grant in _with_types(rule, subjects, leave):
            by_key.setdefault(grant.key, []).append(grant)
        what = f"update-policy: {' '.join(rule.words)}"
        if not of_keys and rule.name != "grant" and not _is_only_for_principals(rule, keys):
            what += " has no counterpart among rules, so the rules after it are left out too."
            leave(rule.where, what)
            break
        if not subjects and names_principal(rule) and not has_kerberos:
            leave(rule.where, f"{what} is left out: without tkey-gssapi-keytab, it has no effect.")
        elif not subjects:
            leave(rule.where, f"{what} has no counterpart among rules.")
    for grants in by_key.values():
        yield from _with_default_types(grants)


def _is_only_for_principals(rule: Statement, keys: Sequence[str]) -> bool:
    """Return whether *rule* never matches a request with one of the TSIG *keys*."""
    if is_for_machines(rule):
        return True
    matching = _matching_keys(canonical_key_name(rule.value), keys)
    # These types match whatever their identity is.
    is_open = rule_type(rule) in ("external", "tcp-self", "6to4-self")
    return names_principal(rule) and not is_open and set(matching).isdisjoint(keys)


def _split(rule: Statement) -> tuple[str, tuple[str, ...]]:
    """Return the name and the types in ``grant|deny identity ruletype [name] [types]``."""
    words = list(rule.words[3:])
    name = words.pop(0).lower().rstrip(".") or "." if words and rule_type(rule) != "zonesub" else ""
    return name, tuple(word.upper().removesuffix("(0)") for word in words)


def _grants_of_keys(rule: Statement, zone: str, keys: Sequence[str]) -> Iterator[Grant]:
    """Yield a grant without types for each key that *rule* matches. Yield nothing if grants can't
    express the *rule*."""
    if _is_only_for_principals(rule, keys):
        return
    for key in _matching_keys(canonical_key_name(rule.value), keys):
        if (names := _names_of(rule_type(rule), _split(rule)[0], key, zone)) is not None:
            yield Grant("update", (), key, names)


def _with_types(
    rule: Statement, subjects: Sequence[Grant], leave: ProblemReporter
) -> Iterator[Grant]:
    """Yield the grants of *rule* for *subjects*, with the record types as BIND writes them."""
    types = _split(rule)[1]
    limited = tuple(word.partition("(")[0] for word in types if "(" in word)
    unlimited = tuple(word for word in types if "(" not in word)
    if limited and rule.name == "grant":
        what = f"rules can't limit the number of records, so {', '.join(limited)} is denied."
        leave(rule.where, f"update-policy: {what}")
    for subject in subjects:
        if limited:
            yield replace(subject, types=limited, is_denial=True)
        if unlimited or not limited:
            yield replace(subject, types=unlimited, is_denial=rule.name != "grant")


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
