"""The policy zones that are made from settings: allowed and blocked names, bedtimes, the canary
domains, and safe search."""

from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from typing import Final

from dns_node.config.block_lists import parse_allowed_name
from dns_node.config.recursion_policy import PolicySection
from dns_node.config.schedules import Period
from dns_node.config.views_section import ViewSection
from dns_node.resolver.feeds.services import SERVICE_SUFFIX
from dns_node.resolver.policy.list_rules import BLOCK, TTL_S, keys_for
from dns_node.resolver.policy.name_lists import exempt, make_soa
from dns_node.resolver.policy.rpz_match import PolicyZone
from dns_node.resolver.policy.rpz_rules import Action, ActionKind, RuleKey
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.safe_search import safe_search_aliases
from dns_node.resolver.policy.table_writer import make_table
from dns_node.wire.names import ROOT, ancestors, is_wildcard, name_text, parent, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME

ALLOWED: Final = parse_name("allowed-names.")
BLOCKED: Final = parse_name("blocked-names.")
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
    BEDTIME: "the bedtime in the view's schedule",
    CANARY: "the setting canary_domains, which keeps browsers from bypassing the block lists",
    SAFE_SEARCH: "safe search",
}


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


@lru_cache(maxsize=8)
def parse_entries(entries: tuple[str, ...]) -> tuple[tuple[WireName, float], ...]:
    """Return the name and the expiry of each entry of `allowed_names` or `blocked_names`."""
    return tuple(map(parse_allowed_name, entries))


def without_wildcard(name: WireName) -> WireName:
    """Return *name* without a leading ``*`` label."""
    return parent(name) if is_wildcard(name) else name


def zones_of_names(
    section: PolicySection | ViewSection,
    now_s: float,
    is_paused: bool,
    known: Mapping[WireName, PolicyZone],
) -> Iterator[PolicyZone]:
    """Yield the zones for the allowed and blocked names of *section* that have not expired at
    *now_s*; those in *known* are not built again. The closest entry decides for a name. If a name
    has both kinds, it is allowed."""
    prefix = parse_name(section.name)[:-1] if isinstance(section, ViewSection) else b""
    allowed = _current(section.allowed_names, now_s)
    if not is_paused and (blocked := _current(section.blocked_names, now_s)):
        apex = prefix + BLOCKED
        yield known.get(apex) or _zone(apex, _blocking_rules(blocked, allowed))
    if allowed:
        apex = prefix + ALLOWED
        yield known.get(apex) or _zone(apex, exempt(allowed))


def zones_of_periods(
    view: ViewSection, periods: Iterable[Period], now_s: float
) -> Iterator[PolicyZone]:
    """Yield the zone for the single names that the *periods* of *view* block, if there are any."""
    if names := [name for each in periods for name in _current(each.blocked_names, now_s)]:
        yield _zone(parse_name(view.name)[:-1] + SCHEDULED, _blocking_rules(names, []))


def _current(entries: tuple[str, ...], now_s: float) -> list[WireName]:
    return [name for name, until_s in parse_entries(entries) if until_s > now_s]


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
    return _zone(SAFE_SEARCH, rules, TTL_S)


def _zone(
    apex: WireName, rules: Iterable[tuple[RuleKey, Action]], ttl_max_s: int = BLOCKED_TTL_S
) -> PolicyZone:
    return PolicyZone(apex, Table(make_table(apex, make_soa(1), rules)), ttl_max_s=ttl_max_s)
