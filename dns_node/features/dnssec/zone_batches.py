"""Background work on many signed zones: which zones are next, and one change for many of them."""

from collections.abc import Callable, Collection, Sequence
from functools import partial
from math import inf
from sys import float_info
from typing import Final

from dns_node.cluster.operations.needs import secret_name
from dns_node.diagnostics.errors import DnsNodeError, StoreError
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.service.changed_zones import ZONES_AT_ONCE, ChangedZones
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done, refusal_text
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.requests.resources import Resource
from dns_node.store.reader import LmdbReader
from dns_node.system.due_times import DueTimes
from dns_node.wire.rrset import WireName

ZONES_MAX: Final = 100
ITEMS_MAX: Final = 2500
PLANNING_S: Final = 0.5
"""A change takes no further zones once it has `ZONES_MAX` zones or costs `ITEMS_MAX` to apply, or
after this time, because edits of its zones wait meanwhile."""
SURVEY_S: Final = 1.0
"""Longest search for more urgent zones before the next change."""

ZonePlan = Callable[[LmdbReader, WireName], Edits | None]
Outcomes = dict[WireName, Exception | None]
"""The zones that were dealt with, each with the cause if it failed."""
Assessment = Callable[[LmdbReader, WireName, bool], tuple[float, float]]
"""Returns in how many seconds a zone is due, and its rank. The flag says whether the zone is
scheduled already; it then keeps its time, unless the new one is earlier."""


class ZoneQueue:
    """The zones with keys that are due for a check, lowest rank first, then longest waiting.

    *assess* is called in a thread for a zone that has changed or whose time has come. The queue is
    only a cache: a new one assesses every zone, and so does a jump of the clock. *seconds* is a
    monotonic clock. The zones in *known* or `failures` are assessed even after losing their keys.
    """

    def __init__(
        self,
        api: NodeApi,
        seconds: Callable[[], float],
        assess: Assessment,
        known: Collection[WireName] = (),
    ):
        self._api, self._seconds, self._assess, self._known = api, seconds, assess, known
        self._changes = ChangedZones(lambda: [*self.failures, *known])
        self.failures: dict[WireName, Exception] = {}
        self._scheduled, self._ranked = DueTimes[WireName](), DueTimes[WireName]()
        self._taken: dict[WireName, float] = {}
        self._time: SigningTime | None = None
        self._ahead_s = -inf
        """The most by which the cluster time has been ahead of the monotonic clock."""

    def make_due(self, apex: WireName) -> None:
        """Have the zone at *apex* assessed as if its time had come, unless its check has failed."""
        if self._time is not None and apex not in self.failures:
            self._scheduled.schedule(apex, -inf)

    def has_rank_below(self, rank: float) -> bool:
        """Return whether the first queued zone has a rank below *rank*."""
        return self._ranked.next_s < rank

    def _now_s(self) -> float:
        """Return a time that keeps up with both the monotonic clock and the cluster time."""
        now_s = self._seconds()
        self._ahead_s = max(self._ahead_s, self._api.store.now_ms() / 1000 - now_s)
        return now_s + self._ahead_s

    async def next_zones(self) -> dict[WireName, float]:
        """Return the zones for the next change, with their ranks. A zone for which `finish` is not
        called is assessed again."""
        now, end_s = self._api.store.signing_time(), self._seconds() + SURVEY_S
        if self._time is None or not now.continues(self._time):
            self._changes.compare_all()
            self._scheduled, self._ranked = DueTimes(), DueTimes()
            self._time, self._ahead_s = now, -inf
        self._changes.add(self._taken)
        self._taken = {}
        while await self._survey():
            if self._seconds() >= end_s and self._ranked:
                break
        while self._ranked and len(self._taken) < ZONES_MAX:
            rank = self._ranked.next_s
            self._taken[self._ranked.take(rank, 1)[0]] = rank
        return dict(self._taken)

    async def _survey(self) -> bool:
        """Assess the next zones that have changed or are due, and return whether there are more."""
        store, now_s = self._api.store, self._now_s()
        self._changes.add(self._scheduled.take(now_s, ZONES_AT_ONCE))
        changed = self._changes.next_zones(store.shared_snapshot())
        zones = {apex: apex in self._scheduled for apex in changed}
        work = partial(self._assess_all, zones=zones)
        found = await store.plan("signed zones", work) if zones else {}
        for apex, (wait_s, rank) in found.items():
            if wait_s <= 0 or apex in self._ranked:
                self._scheduled.discard(apex)
                self._ranked.schedule(apex, rank)
            else:
                self._scheduled.schedule(apex, min(now_s + wait_s, self._scheduled.due_s(apex)))
        self._changes.finish()
        return self._changes.has_more or self._scheduled.next_s <= now_s

    def _assess_all(
        self, snapshot: LmdbReader, zones: dict[WireName, bool]
    ) -> dict[WireName, tuple[float, float]]:
        found = {}
        for apex, is_scheduled in zones.items():
            is_known = apex in self.failures or apex in self._known
            try:
                if is_known or snapshot.secret(secret_name(apex)):
                    found[apex] = self._assess(snapshot, apex, is_scheduled)
            except Exception:  # The check of the zone fails too, and raises the alarm.
                found[apex] = 0, float_info.max
        return found

    def finish(self, apex: WireName, error: Exception | None, delay_s: float) -> None:
        """Record the result of a check, and have the zone assessed again after *delay_s*."""
        del self._taken[apex]
        self._scheduled.schedule(apex, self._now_s() + delay_s)
        if error is None:
            self.failures.pop(apex, None)
        else:
            self.failures[apex] = error


async def change_zones(
    api: NodeApi,
    seconds: Callable[[], float],
    apexes: Sequence[WireName],
    plan: ZonePlan,
    actor: Actor | None = None,
) -> Outcomes:
    """Apply the edits that *plan* returns for as many of *apexes* as fit into one change, and at
    least for the first. A refused change is split until the zone at fault is found. Raises
    StoreError if the cluster has no leader. The default *actor* is the signer."""
    store, actor = api.store, actor or Actor.of_node("signer", api.node_id)
    outcomes: Outcomes = {}

    def work(snapshot: LmdbReader) -> Edits | Done:
        nonlocal outcomes
        planned, outcomes = _plan_some(snapshot, seconds, apexes, plan)
        return _join(planned) if planned else Done(snapshot.revision(), has_changed=False)

    locks, planning = tuple(map(Resource.zone, apexes)), partial(store.plan, actor.name, work)
    try:
        require_done(await store.change_as_planned(actor, locks, planning))
    except DnsNodeError as error:
        await store.catch_up()
        if len(tried := list(outcomes or apexes)) == 1:
            return {tried[0]: error}
        first = await change_zones(api, seconds, tried[: len(tried) // 2], plan, actor)
        return first | await change_zones(api, seconds, tried[len(tried) // 2 :], plan, actor)
    return outcomes


def _plan_some(
    snapshot: LmdbReader, seconds: Callable[[], float], apexes: Sequence[WireName], plan: ZonePlan
) -> tuple[list[Edits], Outcomes]:
    planned: list[Edits] = []
    outcomes: Outcomes = {}
    items, end_s = 0, seconds() + PLANNING_S
    for apex in apexes:
        try:
            edits = plan(snapshot, apex)
        except Exception as error:  # The zone's alarm reports it.
            outcomes[apex] = error
            continue
        if edits and edits.large:  # It is signed in the background, in a change of its own.
            return (planned, outcomes) if planned else ([edits], outcomes | {apex: None})
        outcomes[apex] = None
        if edits:
            planned.append(edits)
            items += sum(each.count_items() for each in edits.operations)
        if items >= ITEMS_MAX or seconds() >= end_s:
            break
    return planned, outcomes


def _join(planned: Sequence[Edits]) -> Edits:
    """Return one change for all *planned* edits. Its reason is in the history of each zone, so it
    must not name the others."""
    if len(planned) == 1:
        return planned[0]
    reasons = {each.reason for each in planned}
    return Edits(
        tuple(operation for each in planned for operation in each.operations),
        tuple(condition for each in planned for condition in each.preconditions),
        reasons.pop() if len(reasons) == 1 else "DNSSEC key maintenance",
    )


def require_done(answer: Answer) -> Done:
    """Return *answer* if its change was definitely applied; otherwise raise StoreError."""
    if isinstance(answer, Done):
        return answer
    raise StoreError(refusal_text(answer))
