"""Which of the pauses, scheduled periods and temporary names are in effect at a given time.

Every process works this out from the settings and its own clock, so they begin and end without a
change in the cluster.
"""

from collections.abc import Iterator
from datetime import UTC, tzinfo
from math import inf

import msgspec

from dns_node.config.recursion_policy import PolicySection
from dns_node.config.schedules import Period, parse_instant
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.logs import find_time_zone
from dns_node.resolver.feeds.generated_zones import parse_entries


class BlockingState(msgspec.Struct, frozen=True):
    """The state of blocking for a group of clients, which lasts until the Unix time *until_s*.

    *paused_until_s* is the end of the pause that lifts their lists and blocked names, or None.
    *periods* are the entries of their schedule that are in effect.
    """

    paused_until_s: float | None
    periods: tuple[Period, ...]
    until_s: float

    @property
    def is_bedtime(self) -> bool:
        """Whether all names are blocked, except the allowed ones."""
        return any(period.block_all for period in self.periods)


def blocking_state(policy: PolicySection, view: ViewSection | None, now_s: float) -> BlockingState:
    """Return the state at the Unix time *now_s* for the clients of *view* (None: of no view).

    Only a pause of the view itself lifts its schedule: a pause for everybody ends no bedtime.
    """
    own_pause_s = None if view is None else pause_end_s(view, now_s)
    pauses_s = [end_s for end_s in (pause_end_s(policy, now_s), own_pause_s) if end_s]
    changes_s, periods = [*pauses_s, *_expiries_s(policy)], []
    if view is not None:
        changes_s += _expiries_s(view)
        zone, lifted_s = _time_zone(policy), bedtime_lifted_until_s(view, now_s)
        for period in () if own_pause_s else view.schedule:
            if period.block_all and lifted_s:
                changes_s.append(lifted_s)
                continue
            changes_s += (until_s for _, until_s in parse_entries(period.blocked_names))
            spans = list(period.spans_around(now_s, zone))
            changes_s += (at_s for span in spans for at_s in span)
            if any(start_s <= now_s < end_s for start_s, end_s in spans):
                periods.append(period)
    until_s = min((at_s for at_s in changes_s if at_s > now_s), default=inf)
    return BlockingState(max(pauses_s, default=None), tuple(periods), until_s)


def pause_end_s(section: PolicySection | ViewSection, now_s: float) -> float | None:
    """Return the end of the pause that *section* itself sets, or None if it has none at *now_s*."""
    end_s = parse_instant(section.paused_until) if section.paused_until else -inf
    return end_s if end_s > now_s else None


def bedtime_lifted_until_s(view: ViewSection, now_s: float) -> float | None:
    """Return the time until which the bedtime of *view* is lifted; None if it is not at *now_s*."""
    end_s = parse_instant(view.bedtime_lifted_until) if view.bedtime_lifted_until else -inf
    return end_s if end_s > now_s else None


def next_bedtime_s(policy: PolicySection, view: ViewSection, now_s: float) -> float | None:
    """Return the first time from *now_s* on at which a bedtime of *view* is in force, or None if
    the view has no bedtime."""
    from_s = max(bedtime_lifted_until_s(view, now_s) or now_s, pause_end_s(view, now_s) or now_s)
    bedtimes = (period for period in view.schedule if period.block_all)
    spans = (span for each in bedtimes for span in each.spans_around(from_s, _time_zone(policy)))
    return min((max(start_s, from_s) for start_s, end_s in spans if end_s > from_s), default=None)


def _time_zone(policy: PolicySection) -> tzinfo:
    return find_time_zone(policy.time_zone or "UTC") or UTC


def _expiries_s(section: PolicySection | ViewSection) -> Iterator[float]:
    for entries in (section.allowed_names, section.blocked_names):
        yield from (until_s for _, until_s in parse_entries(entries))
