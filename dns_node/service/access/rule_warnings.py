"""Finds parts of valid rules that can never match a request."""

from collections.abc import Collection, Iterable, Iterator
from itertools import takewhile
from typing import Final

from dns_node.config.spellings import pattern_hint, unmatched_network_hint
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.service.access.principals import OWN_NAMES, OWN_POINTERS
from dns_node.service.access.rules import Rule, known_rules, plain_pattern
from dns_node.wire.names import reverse_name
from dns_node.wire.rrtypes import ANY

_WHOLE_ZONE: Final = ("names", "types")
_WHOLE_CLUSTER: Final = ("on", "names", "types")
_INAPPLICABLE_CLAUSES: Final = {
    **dict.fromkeys(("create", "drop", "transfer", "notify"), _WHOLE_ZONE),
    **dict.fromkeys(("resolver", "settings", "exceptions", "members", "accounts"), _WHOLE_CLUSTER),
    "pause": _WHOLE_CLUSTER,
    "keys": ("on", "types"),
    "checks": ("types",),
}
"""For each verb of a permission rule, the clauses that can't restrict it. A rule that combines them
never allows that verb."""


def find_rule_warnings(texts: Iterable[str], where: str = "") -> list[Problem]:
    """Return the parts of the rules in *texts* that have no effect.  Invalid rules are skipped."""
    return [
        Problem(where, f'in the rule "{rule.text[:80]}", {what}', hint)
        for rule in known_rules(tuple(texts))
        for what, hint in (*_check_parts(rule), *_check_names(rule))
    ]


def check_new_rules(texts: Iterable[str], old: Collection[str]) -> None:
    """Raise InputError if a rule in *texts* has a clause with no effect. Rules in *old* are
    exempt."""
    texts = tuple(texts)
    problems = find_rule_warnings(text for text in texts if text not in old)
    if problems := problems + find_late_denials(texts):
        raise InputError(problems)


def find_late_denials(texts: Iterable[str], where: str = "") -> list[Problem]:
    """Return a problem for each denial in *texts* that no allowing rule follows, so that it has no
    effect."""
    last = takewhile(lambda rule: rule.is_denial, reversed(known_rules(tuple(texts))))
    hint = "The first rule that matches decides. Put it before the rule that it restricts."
    return [Problem(where, f'the rule "{rule.text[:80]}" has no effect.', hint) for rule in last]


def _check_parts(rule: Rule) -> Iterator[tuple[str, str]]:
    given = {"on": rule.zones, "names": rule.names, "types": rule.types}
    for verb in sorted(rule.verbs):
        if part := next(
            (each for each in _INAPPLICABLE_CLAUSES.get(verb, ()) if given[each]), None
        ):
            hint = f'Put {verb} in a rule of its own, without "{part}".'
            effect = "always denied" if rule.is_denial else "never allowed"
            yield f'{verb} is {effect}, because it can\'t be limited by "{part}".', hint
    if rule.principals and rule.interfaces and "dns" not in rule.interfaces:
        yield "principals never use these interfaces.", 'Leave out "through".'
    if ANY in rule.types:
        yield "ANY does not stand for all types.", 'For all types, leave out "types".'
    for text in rule.networks.texts if rule.networks else ():
        if text != "any" and (hint := unmatched_network_hint(text)):
            yield f"{text} matches no client.", hint


def _check_names(rule: Rule) -> Iterator[tuple[str, str]]:
    unfit = [(zone, hint) for zone in rule.zones if (hint := pattern_hint(zone))]
    for zone, hint in unfit:
        is_client = zone != rule.zones[0] and reverse_name(zone.partition("/")[0])
        yield (
            f"{zone} matches no zone.",
            f'For clients, write "from {zone}".' if is_client else hint,
        )
    for word in (zone for zone in rule.zones if "@" in zone and not pattern_hint(zone)):
        yield f"{word} is taken for a zone.", 'Write "principals" before it, without a comma.'
    if unfit or (not rule.zones and rule.verbs & {"keys", "all"}):
        return  # The names may be keys, which can be any text.
    for name in rule.names:
        if rule.principals and name.lower() in (*OWN_NAMES, OWN_POINTERS):
            continue
        plain = plain_pattern(name)
        if rule.zones and not any(_may_contain(zone, plain) for zone in rule.zones):
            whole = rule.zones[0] if name == "@" else f"{name.rstrip('.')}.{rule.zones[0]}"
            hint = f'Write the whole name, such as "{whole}".'
            hint = hint if name == "@" else pattern_hint(name) or hint
            yield f"{name} is in none of the zones.", hint
        elif hint := pattern_hint(name):
            yield f"{name} matches no name.", hint


def _may_contain(zone: str, name: str) -> bool:
    """Return whether a zone that matches the pattern *zone* can have a name that matches *name*."""
    zone_end, name_end = zone.rpartition("*")[2], name.rpartition("*")[2]
    return (
        zone == "." or name_end.endswith(zone_end) or ("*" in name and zone_end.endswith(name_end))
    )
