"""What every change of a pool must keep to, whichever door it comes from: also what UNDO would
bring back.  Pure."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.layers import PutInLayer
from dns_node.config.schema import Settings
from dns_node.control.pools.own_ports import describe_owned, find_known_owners
from dns_node.control.pools.stored import all_pools
from dns_node.control.pools.votes import target_of
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.wire.names import name_text
from dns_node.dns.wire.rrset import WireName
from dns_node.dns.zone.pool import Pool, adds_checks, parse_pool
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.store.lmdb_view import LmdbView

CHECKED_MAX: Final = 500
"""Members with a check, in all pools of the cluster; paused ones count."""
CHECKS_PER_S_MAX: Final = 50
POOLS_OF_ZONE_MAX: Final = 1000

Pools = dict[tuple[WireName, WireName], Pool | None]
"""By apex and owner."""


def check_pools(view: LmdbView, operations: Sequence[Operation], settings: Settings) -> None:
    """Return if the pools that *operations* store may be there; otherwise raise InputError."""
    written = {
        (each.apex, owner): rrset
        for each in operations
        if isinstance(each, PutInLayer) and each.layer == POOLS
        for owner, _, rrset in each.rrsets
    }
    if not any(written.values()):
        return
    before: Pools = {(each.apex, each.owner): each.pool for each in all_pools(view)}
    changed: Pools = {place: parse_pool(rrset) for place, rrset in written.items()}
    problems = list(_find_excess(before, before | changed))
    for place, pool in changed.items():
        name = name_text(place[1])
        if pool is None and written[place] is not None:
            problems.append(Problem(name, "this is no valid pool."))
        elif pool and pool.check and adds_checks(before.get(place), pool):
            targets = [target_of(pool, member.address) for member in pool.members]
            owners = find_known_owners(targets, settings, view.members())
            problems += (Problem(at, f"{describe_owned(node)}.") for at, node in owners.items())
    if problems:
        raise InputError(problems)


def _measure(pools: Iterable[Pool | None]) -> tuple[int, float]:
    """Return how many members have a check, and how many checks that makes per second."""
    found = [(len(each.members), each.check.interval_s) for each in pools if each and each.check]
    return sum(count for count, _ in found), round(sum(count / s for count, s in found), 6)


def _find_excess(before: Pools, after: Pools) -> Iterator[Problem]:
    """Yield the limits that a change exceeds; one that makes nothing worse exceeds none."""
    (old_count, old_rate), (count, rate) = _measure(before.values()), _measure(after.values())
    if count > max(old_count, CHECKED_MAX):
        what = f"all pools together may have {CHECKED_MAX} members with a check, not {count}."
        yield Problem("", what, "Let several names share a pool, with CNAME or ALIAS.")
    if rate > max(old_rate, CHECKS_PER_S_MAX):
        what = f"all pools together may take {CHECKS_PER_S_MAX} checks a second, not {rate:.1f}."
        yield Problem("", what, "Choose a longer interval.")
    for apex in {place[0] for place, pool in after.items() if pool and place not in before}:
        if sum(place[0] == apex for place, pool in after.items() if pool) > POOLS_OF_ZONE_MAX:
            yield Problem(name_text(apex), f"a zone may have {POOLS_OF_ZONE_MAX:,} pools.")
