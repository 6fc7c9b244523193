"""Builds the alarm texts for pools with failing members, checks or address updates."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.printable import first_few
from dns_node.features.pools.stored import StoredPool
from dns_node.features.pools.votes import Opinion, Verdict, find_dead_families, key_of, verdicts_on
from dns_node.service.alarms import QUICK_RECHECK_S, AlarmKind, Audience, Place, Subject, Urgency

NAMED_MAX: Final = 5

DOWN: Final = AlarmKind(
    "pool {} down",
    place=Place("pool"),
    ended="pool {}: no checked member is down",
    group="pools down",
    recheck_s=QUICK_RECHECK_S,
)
ALL_DOWN: Final = AlarmKind(
    "pool {} all-down",
    place=Place("pool"),
    urgency=Urgency.OUTAGE,
    ended="pool {}: its members are no longer all down",
    group="pools all-down",
    recheck_s=QUICK_RECHECK_S,
)
CHECKS: Final = AlarmKind(
    "pool {} checks",
    place=Place("pool"),
    ended="pool {}: this node can run all checks again",
    group="pools checks",
)
RECORDS: Final = AlarmKind(
    "pool {} records",
    Audience.CLUSTER,
    Place("pool"),
    ended="pool {}: its addresses can be published again",
    group="pools records",
)
GROUPS: Final = {
    DOWN: "pools have members down",
    ALL_DOWN: "pools serve members that are down, because all of them are",
    CHECKS: "pools have checks that this node can't run",
    RECORDS: "pools can't publish their addresses",
}
"""The descriptions of the pools that share an alarm."""


def find_alarms(
    stored: StoredPool,
    verdicts: Mapping[str, Verdict],
    opinions: Mapping[str, Opinion],
    failure: str,
) -> Iterator[tuple[Subject, str]]:
    """Yield (subject, text) for each alarm about the pool *stored*.

    *verdicts* are the majority's health results and *opinions* this node's own. *failure* says why
    the last address update was rejected, or is ''."""
    name, pool = stored.name, stored.pool
    if why := stored.obstacle or failure:
        what = f"the pool {name} can't publish its addresses: "
        hint = Hint(f": POOL remove {name}")
        yield (
            RECORDS.about(name),
            AlarmText.of(what, why, " Correct that, or remove the pool", hint),
        )
    evaluated = verdicts_on(name, pool, verdicts)
    if down := _listed(
        (a, verdict.reason) for a, verdict in evaluated.items() if not verdict.is_up
    ):
        what = f"the pool {name} has members down: {down}."
        yield DOWN.about(name), AlarmText.with_hints(what, console=f"See POOL show {name}")
    if dead := " and ".join(find_dead_families(pool, evaluated)):
        what = f"all {dead} members of the pool {name} are down, so all of them are served."
        if any(member.view for member in pool.members):
            what += " Members for a view count only for its clients."
        yield ALL_DOWN.about(name), what
    seen = ((m.address, opinions.get(key_of(name, pool, m.address))) for m in pool.checked)
    if unable := _listed((a, each.reason) for a, each in seen if each and each.state == "unable"):
        what = f"this node can't run checks of the pool {name}, so it has no vote on: {unable}."
        yield CHECKS.about(name), what


def _listed(reasons: Iterable[tuple[str, str]]) -> str:
    return first_few([f"{address} ({reason})" for address, reason in reasons], NAMED_MAX)
