"""The policy zones that are made from settings: allowed and blocked names, bedtimes, the canary
domains, and safe search."""

import io
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import filterfalse
from typing import Final

from dns_node.config.block_lists import LIFT_OWN_RULES, keeps_own_rules
from dns_node.config.device_rules import DeviceRules
from dns_node.config.schedules import Period
from dns_node.config.views_section import ViewSection
from dns_node.resolver.feeds.layers import Section
from dns_node.resolver.feeds.name_entries import (
    current_entries,
    current_texts,
    deciding_entries,
    parse_entry,
    texts_for,
    without_wildcard,
)
from dns_node.resolver.feeds.services import SERVICE_SUFFIX
from dns_node.resolver.policy.list_rules import BLOCK, TTL_S, keys_for
from dns_node.resolver.policy.name_lists import exempt, make_soa
from dns_node.resolver.policy.rpz_match import PolicyZone
from dns_node.resolver.policy.rpz_rules import Action, ActionKind, RuleKey, SkippedRules
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.safe_search import safe_search_aliases
from dns_node.resolver.policy.table_writer import TableWriter, make_table
from dns_node.wire.edns_codes import SYNTHESIZED
from dns_node.wire.names import ROOT, ancestors, is_wildcard, name_text, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME

ALLOWED: Final = parse_name("allowed-names.")
BLOCKED: Final = parse_name("blocked-names.")
LIFTING: Final = parse_name("lifting-exceptions.")
SCHEDULED: Final = parse_name("scheduled-names.")
BEDTIME: Final = parse_name("bedtime.")
CANARY: Final = parse_name("canary-domains.")
SAFE_SEARCH: Final = parse_name("safe-search.")

BLOCKED_TTL_S: Final = 10
"""How long a client may remember a block, and so how long a pause or an exception can take to reach
it."""

CANARY_DOMAINS: Final = ("use-application-dns.net", "mask.icloud.com", "mask-h2.icloud.com")
"""If the first name does not exist, Firefox does not turn on DNS over HTTPS by itself. If the other
two don't, Apple's devices tell the user that iCloud Private Relay is not available."""

_DESCRIPTIONS: Final = {
    BLOCKED: "an entry in blocked_names",
    parse_name("device-blocked-names."): "one of the device's blocked names",
    parse_name("device-scheduled-names."): "a name in the device's schedule",
    SCHEDULED: "a name in a schedule",
    BEDTIME: "the bedtime in the schedule",
    CANARY: "the setting canary_domains, which keeps browsers from bypassing the block lists",
    SAFE_SEARCH: "safe search",
}
KEPT_ENTRIES_MIN: Final = 64

MakeRules = Callable[[list[WireName]], Iterable[tuple[RuleKey, Action]]]


# Builds the rule tables for single names. A long list that has only grown keeps its table.
class _GrowingTable:
    """The `table` of the zone at *apex* for the entries `texts`."""

    table: Table

    def __init__(self, apex: WireName, exceptions: Sequence[WireName]):
        self.source = apex, exceptions
        self.texts: tuple[str, ...] = ()
        self._rules: dict[RuleKey, Action] = {}
        self._writer = TableWriter(apex, SkippedRules(), io.BytesIO())

    def extend_to(self, texts: tuple[str, ...], make_rules: MakeRules) -> bool:
        """Add the rules for the new entries at the end of *texts*. Return False, and change
        nothing, if any existing rule would have to change."""
        if texts[: len(self.texts)] != self.texts:
            return False
        rules = dict(make_rules([parse_entry(each).name for each in texts[len(self.texts) :]]))
        if any(self._rules.get(key, action) != action for key, action in rules.items()):
            return False
        if new := [each for each in rules.items() if each[0] not in self._rules]:
            self._writer.add(new)
            target = io.BytesIO()
            self._writer.finish(make_soa(1), target)
            self.table = Table(target.getvalue())
        self._rules |= rules
        self.texts = texts
        return True


_recent: Final = deque[_GrowingTable](maxlen=8)


def name_table(
    apex: WireName,
    texts: tuple[str, ...],
    make_rules: MakeRules,
    exceptions: Sequence[WireName] = (),
) -> Table:
    """Return the table for the entries *texts*, of which there must be at least one. *make_rules*
    returns the rules for some of their names, and may depend only on *apex* and *exceptions*."""
    for known in _recent:
        if known.source == (apex, exceptions) and known.extend_to(texts, make_rules):
            return known.table
    new = _GrowingTable(apex, exceptions)
    new.extend_to(texts, make_rules)
    if len(texts) >= KEPT_ENTRIES_MIN:
        _recent.appendleft(new)
    return new.table


def describe_zone(name: str) -> str | None:
    """Return words that complete "blocked by" for the generated policy zone *name*, or None if it
    is another zone."""
    label, _, rest = name.partition(".")
    if rest == name_text(BLOCKED):
        return f"{_DESCRIPTIONS[BLOCKED]} in the view {label}"
    if rest == name_text(SCHEDULED):
        return f"a name in the schedule of the view {label}"
    if rest == SERVICE_SUFFIX:
        return f"the rules for the service {label}"
    return next((words for apex, words in _DESCRIPTIONS.items() if name_text(apex) == name), None)


def apex_for(section: Section, kind: WireName) -> WireName:
    """Return the name of the generated zone of *kind* for *section*. All devices use the same
    names, so that those with equal rules get equal replies, and can share them."""
    if isinstance(section, ViewSection):
        return parse_name(section.name)[:-1] + kind
    if isinstance(section, DeviceRules):
        return parse_name(f"device-{name_text(kind)}")
    return kind


def zones_of_names(section: Section, now_s: float) -> dict[WireName, PolicyZone]:
    """Return the zones for the entries of *section* that have not ended at *now_s*, by their kind
    and in the order of their precedence. The closest entry decides for a name."""
    texts = current_texts(section.allowed_names, now_s)
    lifting = tuple([one for one in texts if LIFT_OWN_RULES in one and not keeps_own_rules(one)])
    limited = tuple(filterfalse(set(lifting).__contains__, texts)) if lifting else texts
    zones = {}
    if blocked := current_texts(section.blocked_names, now_s):
        allowed = current_entries(texts, now_s)
        contested = texts_for(section.blocked_names, [each.name for each in allowed])
        decided = deciding_entries(current_entries(contested, now_s), allowed)
        exceptions = [each.name for each in allowed if not decided[each.name]]
        rules = partial(_blocking_rules, allowed=exceptions)
        zones[BLOCKED] = _zone_of(
            name_table(apex_for(section, BLOCKED), blocked, rules, exceptions)
        )
        # The next two zones say how far each of the repeated exceptions reaches.
        zones[BLOCKED].keeps_higher_layers = bool(limited)
    if lifting:
        zones[LIFTING] = _zone_of(name_table(apex_for(section, LIFTING), lifting, exempt))
    if limited:
        zones[ALLOWED] = _zone_of(name_table(apex_for(section, ALLOWED), limited, exempt))
        zones[ALLOWED].keeps_higher_layers = True
    return zones


def zone_of_periods(section: Section, periods: Iterable[Period], now_s: float) -> PolicyZone | None:
    """Return the zone for the single names that the *periods* of *section* block, if any."""
    names = [one.name for each in periods for one in current_entries(each.blocked_names, now_s)]
    return _zone(apex_for(section, SCHEDULED), _blocking_rules(names, [])) if names else None


def _blocking_rules(
    blocked: list[WireName], allowed: list[WireName]
) -> Iterable[tuple[RuleKey, Action]]:
    """Return the rules for the *blocked* names. The first zone that matches decides, so they repeat
    the exceptions for the *allowed* names at or below them."""
    covered = set(map(without_wildcard, blocked))
    rules = {key: BLOCK for name in blocked for key in keys_for(name, has_below=True)}
    rules.update(exempt(name for name in allowed if not covered.isdisjoint(ancestors(name))))
    # A blocked ``*.name`` is closer to the names below than an allowed ``name``.
    wildcards = set(filter(is_wildcard, blocked)).difference(allowed)
    rules.update((key, BLOCK) for name in wildcards for key in keys_for(name))
    return rules.items()


def bedtime_zone() -> PolicyZone:
    """Return a zone that blocks every name."""
    return _zone(BEDTIME, ((key, BLOCK) for key in keys_for(ROOT, has_name=False, has_below=True)))


def canary_zone() -> PolicyZone:
    """Return a zone that blocks the `CANARY_DOMAINS`."""
    keys = (key for name in CANARY_DOMAINS for key in keys_for(parse_name(name)))
    return _zone(CANARY, ((key, BLOCK) for key in keys))


def safe_search_zone() -> PolicyZone:
    """Return a zone that makes the names of search engines aliases of their filtering servers."""
    rules = (
        (key, Action(ActionKind.DATA, TTL_S, (RRset(CNAME, TTL_S, (parse_name(target),)),)))
        for name, target in safe_search_aliases()
        for key in keys_for(parse_name(name))
    )
    zone = _zone(SAFE_SEARCH, rules, TTL_S)
    zone.data_error = SYNTHESIZED  # The site still works, so this must not count as blocked.
    return zone


def _zone_of(table: Table) -> PolicyZone:
    return PolicyZone(table.header.apex, table, ttl_max_s=BLOCKED_TTL_S)


def _zone(
    apex: WireName, rules: Iterable[tuple[RuleKey, Action]], ttl_max_s: int = BLOCKED_TTL_S
) -> PolicyZone:
    return PolicyZone(apex, Table(make_table(apex, make_soa(1), rules)), ttl_max_s=ttl_max_s)
