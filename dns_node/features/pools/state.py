"""The status of pools and their members, as shown to users on any node."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Literal

from msgspec import Struct

from dns_node.dns.zone.pool import Pool, PoolMember
from dns_node.dns.zone.pool_checks import State
from dns_node.features.pools.stored import StoredPool
from dns_node.features.pools.votes import Opinion, Report, Verdict, key_of, verdicts_on
from dns_node.service.actions.versions import version_of
from dns_node.wire.names import name_text

Reports = Mapping[str, Report | str]
"""Each node's report, or the reason why it sent none."""


class NodeOpinion(Struct, frozen=True):
    """The health of a pool member according to one *node*, unchanged since *since_ms* (Unix time).
    *reason* says why its checks fail.

    `unknown`: the node has run too few checks. `unable`: it can't run the check. `silent`: it has
    not reported. Nodes in the last two states don't vote."""

    node: str
    state: State | Literal["silent"]
    reason: str
    since_ms: int | None


class MemberState(Struct, frozen=True):
    """The state of a pool member, as decided by a majority of the checking *nodes*. *since_ms* is
    the Unix time at which that state began. *answered* says whether the member's address is
    currently served.

    The *state* is `unknown` if there is no majority verdict yet or no leader, and `unchecked` if
    the pool has no check or is paused.
    """

    address: str
    state: Literal["up", "down", "unknown", "paused", "unchecked"]
    answered: bool
    reason: str
    since_ms: int | None
    nodes: tuple[NodeOpinion, ...]


class PoolState(Struct, frozen=True):
    """The saved definition of the *pool* at *name*, the addresses currently served (*answered*),
    and the state of its *members*.  *problem* says why the addresses can't be published, if that is
    the case. *version* is that of the *pool*, for `If-Match`."""

    name: str
    zone: str
    pool: Pool
    answered: tuple[str, ...]
    members: tuple[MemberState, ...]
    problem: str
    version: str


class PoolStates:
    """This node's runtime state of the pools, which is not in the store.  `PoolMonitor` maintains
    it."""

    def __init__(self) -> None:
        self.pools: Sequence[StoredPool] = ()
        """The stored pools, refreshed every second; empty on non-voters."""
        self.verdicts: Mapping[str, Verdict] = {}
        self.is_evaluated = False
        """Whether the verdicts on the members are current, that is, a leader has confirmed them
        recently."""
        self.checks: dict[str, int] = {}
        """How many checks this node has made, by result."""


def describe_pools(pools: Sequence[StoredPool], reports: Reports) -> list[PoolState]:
    """Return the state of *pools* according to the voters' *reports*."""
    reported = (each.verdicts for each in reports.values() if isinstance(each, Report))
    verdicts = next(filter(None, reported), {})
    return [describe_pool(each, verdicts, reports) for each in pools]


def describe_pool(
    stored: StoredPool, verdicts: Mapping[str, Verdict], reports: Reports
) -> PoolState:
    """Return the API representation of a pool, with each member's health according to the majority
    (*verdicts*) and to each node (*reports*)."""
    pool, answered = stored.pool, stored.answered
    evaluated = verdicts_on(stored.name, pool, verdicts)

    def describe(member: PoolMember) -> MemberState:
        address, is_answered = member.address, member.address in answered
        if member.paused or not pool.checked:
            idle: Literal["paused", "unchecked"] = "paused" if member.paused else "unchecked"
            return MemberState(address, idle, is_answered, "", None, ())
        nodes = tuple(_find_opinions(key_of(stored.name, pool, address), reports))
        if (verdict := evaluated.get(address)) is None:
            return MemberState(address, "unknown", is_answered, "", None, nodes)
        state: Literal["up", "down"] = "up" if verdict.is_up else "down"
        return MemberState(address, state, is_answered, verdict.reason, verdict.since_ms, nodes)

    members = tuple(map(describe, pool.members))
    return PoolState(
        stored.name,
        name_text(stored.apex),
        pool,
        answered,
        members,
        stored.obstacle,
        version_of(pool),
    )


def _find_opinions(key: str, reports: Reports) -> Iterable[NodeOpinion]:
    for node, report in sorted(reports.items()):
        if isinstance(report, str):
            yield NodeOpinion(node, "silent", report, None)
        elif report.opinions is not None:
            opinion = report.opinions.get(key, Opinion())
            yield NodeOpinion(node, opinion.state, opinion.reason, opinion.since_ms or None)
