"""Limits and validation for every change to a pool, from any interface, including UNDO."""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from operator import attrgetter
from typing import Final

from dns_node.cluster.operations.needs import CHECKS, Need
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.pool import Pool, adds_checks, parse_pool
from dns_node.dns.zone.pool_checks import PoolCheck
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.dns.zone.snapshot import Overlay
from dns_node.features.pools.own_ports import find_known_owners, own_port_problem
from dns_node.features.pools.stored import checked_pools
from dns_node.features.pools.votes import target_of
from dns_node.service.changes.validation import (
    PendingChange,
    Stage,
    guard,
)
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

CHECKED_MAX: Final = 500
"""Maximum number of health-checked members in all pools of the cluster, including paused ones."""
CHECKS_PER_S_MAX: Final = 50
POOLS_OF_ZONE_MAX: Final = 1000

_FEWER_MEMBERS: Final = "Let several names share a pool, with CNAME or ALIAS."
_FEWER_CHECKS: Final = "Choose a longer interval."

Pools = dict[tuple[WireName, WireName], Pool | None]
"""Pools keyed by (apex, owner)."""


@dataclass(frozen=True, slots=True)
class Load:
    """The number of health-checked *members*, and the checks per second that they cause."""

    members: int = 0
    checks_per_s: float = 0.0

    @classmethod
    def of(cls, pools: Iterable[Pool | None]) -> Load:
        """Return the total health check load of *pools*."""
        found = [
            (len(each.members), each.check.interval_s) for each in pools if each and each.check
        ]
        return cls(sum(n for n, _ in found), sum(n / interval_s for n, interval_s in found))

    def __add__(self, other: Load) -> Load:
        return Load(self.members + other.members, round(self.checks_per_s + other.checks_per_s, 6))

    def __sub__(self, other: Load) -> Load:
        return self + Load(-other.members, -other.checks_per_s)


@guard(Stage.NOT_SMALL, order=20)
def check_pools(change: PendingChange) -> None:
    """Raise InputError if a pool that *change* stores is invalid or exceeds a limit.  Other pools
    are read only if the change adds to the checks."""
    snapshot = change.snapshot
    written = {
        (each.apex, owner): rrset
        for each in change.edits.operations
        if isinstance(each, PutInOverlay) and each.overlay == POOLS
        for owner, _, rrset in each.rrsets
    }
    if not any(written.values()):
        return
    before: Pools = {place: _stored_pool(snapshot, *place) for place in written}
    changed: Pools = {place: parse_pool(rrset) for place, rrset in written.items()}
    problems = list(_find_full_zones(snapshot, before, changed))
    is_unlimited = change.actor.may(Need(CHECKS), change.now_ms)
    problems += _find_excess(snapshot, before, changed, is_unlimited=is_unlimited)
    for place, pool in changed.items():
        name = name_text(place[1])
        if pool is None and written[place] is not None:
            problems.append(Problem(name, "this is not a valid pool."))
        elif pool and pool.check and adds_checks(before[place], pool):
            targets = [target_of(pool, member.address) for member in pool.members]
            owners = find_known_owners(targets, change.settings, snapshot.members())
            problems += (own_port_problem(at, node) for at, node in owners.items())
    if problems:
        raise InputError(problems)


def _overlay_of(snapshot: LmdbSnapshot, apex: WireName) -> Overlay | None:
    header = snapshot.zone(apex)
    return None if header is None else header.overlay(POOLS)


def _stored_pool(snapshot: LmdbSnapshot, apex: WireName, owner: WireName) -> Pool | None:
    overlay = _overlay_of(snapshot, apex)
    row = None if overlay is None else snapshot.node(overlay.zone_id, owner)
    return parse_pool(row.get(POOL)) if row else None


def _find_full_zones(snapshot: LmdbSnapshot, before: Pools, after: Pools) -> Iterator[Problem]:
    growth: Counter[WireName] = Counter()
    for place, pool in after.items():
        growth[place[0]] += bool(pool) - bool(before[place])
    for apex, count in (+growth).items():
        overlay = _overlay_of(snapshot, apex)
        if count + (overlay.edited.names if overlay else 0) > POOLS_OF_ZONE_MAX:
            what = f"a zone may have at most {POOLS_OF_ZONE_MAX:,} pools."
            yield Problem(name_text(apex), what, _FEWER_MEMBERS)


def _find_excess(
    snapshot: LmdbSnapshot, before: Pools, after: Pools, *, is_unlimited: bool
) -> Iterator[Problem]:
    """Yield a problem for each health check limit that the change exceeds. A change that adds no
    load always passes.

    Unless *is_unlimited* is true, the changed zones may use at most half of the capacity that the
    other zones leave free, so that some always remains. This is enforced by counting the load of
    the changed zones twice.
    """
    growth = Load.of(after.values()) - Load.of(before.values())
    if growth.members <= 0 and growth.checks_per_s <= 0:
        return
    apexes, checked = {apex for apex, _ in after}, list(checked_pools(snapshot))
    total = Load.of(pool for _, pool in checked) + growth
    own = Load.of(pool for apex, pool in checked if apex in apexes) + growth
    for measure, limit, unit, hint in (
        (attrgetter("members"), CHECKED_MAX, "members with a check", _FEWER_MEMBERS),
        (attrgetter("checks_per_s"), CHECKS_PER_S_MAX, "checks a second", _FEWER_CHECKS),
    ):
        if measure(growth) <= 0:
            continue
        if measure(total) > limit:
            what = f"all pools together may have {limit} {unit}, not {measure(total):g}."
            yield Problem("", what, hint)
        elif not is_unlimited and measure(total + own) > limit:
            what = (
                f"all pools together may have {limit} {unit}, and one zone half of what the others "
                f"leave: {(limit - measure(total - own)) / 2:g}, not {measure(own):g}."
            )
            yield Problem(
                "", what, f"{hint} An account with {CHECKS} on all zones can use the rest."
            )


def describe_full_load(pools: Iterable[Pool]) -> str:
    """Return an alarm message if *pools* leave no capacity for another member with the default
    check; otherwise ''."""
    load = Load.of(pools)
    more = load + Load(1, 1 / PoolCheck().interval_s)
    if more.members <= CHECKED_MAX and more.checks_per_s <= CHECKS_PER_S_MAX:
        return ""
    what = (
        f"the checks of pools are at their limit, so no more can be added: {load.members} of "
        f"{CHECKED_MAX} members, {load.checks_per_s:.1f} of {CHECKS_PER_S_MAX} checks a second. "
        "Choose longer intervals, or let several names share a pool"
    )
    return AlarmText(f"{what}; POOL list shows them.", what)
