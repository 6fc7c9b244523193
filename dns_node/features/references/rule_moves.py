"""Compares what access rules allow in two zones, and rewrites rules for a split or a merge.

Rules are compared clause by clause, so a result holds for every address, time and principal. If
only several rules together cover another one, it counts as not covered.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from typing import Final

from dns_node.cluster.operations.needs import plain
from dns_node.config.patterns import matches
from dns_node.diagnostics.errors import InputError
from dns_node.features.references.changed_names import ZoneMove
from dns_node.service.access.principals import OWN_NAMES, OWN_POINTERS
from dns_node.service.access.rules import Rule, known_rules, parse_rule, plain_pattern
from dns_node.wire.rrset import WireName

_RECORD_VERBS: Final = ("read", "update", "transfer", "checks")
_ON: Final = r"(?i)([\s,]on[\s,]+)"


def is_widened(rules: Sequence[Rule], move: ZoneMove) -> bool:
    """Return whether *move* would end a denial in *rules*, or hand them records of the parent.

    Otherwise a rule for the target alone is a deliberate grant: accounts may get their rules before
    their zones exist, and whoever manages a zone manages its unused names.
    """
    if not (move.is_split and move.has_records):
        rules = [each for each in rules if each.is_denial or _is_on(each, move.source)]
    verbs = _RECORD_VERBS if move.is_split or move.has_records else ("update",)
    return allows_more(rules, move.target, move.source, move.child, verbs)


def allows_more(
    rules: Sequence[Rule], zone: WireName, other: WireName, domain: str,
    verbs: Collection[str] = _RECORD_VERBS,
) -> bool:  # fmt: skip
    """Return whether *rules* may allow something for the names of *domain* in *zone* that they
    don't allow in the zone *other*."""
    rules = [each for each in rules if _may_concern(each, domain)]
    return any(
        not any(
            _covers(known, grant) and _are_kept(known_denials, denials, grant)
            for known, known_denials in _grants(rules, other, verb)
        )
        for verb in verbs
        for grant, denials in _grants(rules, zone, verb)
    )


def _grants(rules: Sequence[Rule], zone: WireName, verb: str) -> Iterator[tuple[Rule, list[Rule]]]:
    """Yield each rule that allows *verb* in *zone*, with the denials that come before it."""
    denials: list[Rule] = []
    for rule in rules:
        if rule.verbs.isdisjoint((verb, "all")) or not _is_on(rule, zone):
            continue
        if rule.is_denial:
            denials = [*denials, rule]
        elif not any(_covers(each, rule) for each in denials):
            yield rule, denials


def _are_kept(denials: Sequence[Rule], others: Sequence[Rule], grant: Rule) -> bool:
    """Return whether *others* restrict *grant* at least as much as *denials* do."""
    return all(
        (denial.types and grant.types and set(denial.types).isdisjoint(grant.types))
        or any(_covers(each, denial) for each in others)
        for denial in denials
    )


def _covers(wide: Rule, narrow: Rule) -> bool:
    """Return whether *wide* matches whenever *narrow* does, apart from verbs and zones."""
    if narrow.principals and not wide.principals and not wide.is_denial:
        return False
    if wide.until_ms is not None and (narrow.until_ms is None or narrow.until_ms > wide.until_ms):
        return False
    pairs = zip(_clauses(wide), _clauses(narrow), strict=True)
    return all(not many or (few and set(few) <= set(many)) for many, few in pairs)


def _clauses(rule: Rule) -> tuple[Collection[object], ...]:
    networks = rule.networks.texts if rule.networks else ()
    return rule.names, rule.types, networks, rule.interfaces, rule.principals


def _is_on(rule: Rule, zone: WireName) -> bool:
    return not rule.zones or any(matches(each, plain(zone)) for each in rule.zones)


def _may_concern(rule: Rule, domain: str) -> bool:
    """Return whether *rule* may match a request for a name at or below *domain*."""
    if not rule.names or (rule.is_denial and rule.verbs & {"transfer", "all"}):
        return True  # The denial of one name prevents the transfer of all names.
    for name in map(plain_pattern, rule.names):
        _, star, end = name.rpartition("*")
        is_within = f".{end}".endswith(f".{domain}") or (star and f".{domain}".endswith(end))
        if is_within or (rule.principals and name in (*OWN_NAMES, OWN_POINTERS)):
            return True
    return False


def follow_move(text: str, move: ZoneMove) -> str:
    """Return the rule *text* after *move*. A split adds the child to a rule for the parent, and a
    merge takes it out again. Permissions pass only to an inherited zone."""
    rule, child = next(iter(known_rules((text,))), None), move.child
    if rule is None or not _is_on(rule, move.source) or re.search("[*;]", child):
        return text
    if move.is_split:
        is_inherited = move.is_inherited and rule.verbs & {*_RECORD_VERBS, "all"}
        is_due = (rule.is_denial or is_inherited) and _may_concern(rule, child)
        if not is_due or _is_on(rule, move.target):
            return text
        zones = (child, *rule.zones)
        new = re.sub(_ON, lambda on: f"{on[0]}{child}, ", text, count=1)
    elif _is_on(rule, move.target):
        zones = tuple(each for each in rule.zones if each != child)
        new = re.sub(rf"{_ON}((?:\S+, )*?){re.escape(child)}, ", r"\1\2", text, count=1)
    else:
        return text
    with suppress(InputError):  # Not every name can be written in a rule.
        if (found := parse_rule(new)).zones == zones and found.verbs == rule.verbs:
            return new
    return text
