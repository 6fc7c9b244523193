"""Background work on many signed zones: which zones are next, and one change for many of them."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import islice
from typing import Final

from dns_node.diagnostics.errors import DnsNodeError, StoreError
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.features.dnssec.awaited_zones import is_awaited
from dns_node.service.alarms import refusal_text
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.requests.resources import Resource
from dns_node.service.signing.zone_signing import find_signed_zones
from dns_node.store.reader import LmdbReader
from dns_node.wire.rrset import WireName

ZONES_MAX: Final = 100
ITEMS_MAX: Final = 2500
PLANNING_S: Final = 0.5
"""A change takes no further zones once it has `ZONES_MAX` zones or costs `ITEMS_MAX` to apply, or
after this time, because edits of its zones wait meanwhile."""
SURVEY_S: Final = 5.0
"""Interval at which a queue that is not empty looks for more urgent zones."""

ZonePlan = Callable[[LmdbReader, WireName], Edits | None]
Outcomes = dict[WireName, Exception | None]
"""The zones that were dealt with, each with the cause if it failed."""
_Version = tuple[str, int, bool]
"""A zone's encrypted keys, its id, and whether it waits to be signed for the first time."""


@dataclass(slots=True)
class Visit:
    """The next check of one *version* of a zone. It is due at the monotonic time *due_s* or the
    cluster time *due_ms*, whichever comes first. While the zone is queued, it has a *rank*, and
    *after* is the last name that is done."""

    version: _Version
    due_s: float = 0.0
    due_ms: int = 0
    rank: float | None = None
    after: WireName | None = None


@dataclass(slots=True)
class ZoneQueue:
    """The zones with keys that are due for a check, lowest *rank* first, then longest waiting.

    The queue is only a cache: a new one checks every zone. A zone is also due as soon as its keys
    change or it is replaced, and all are due when the clock jumps. *seconds* is a monotonic clock.
    """

    api: NodeApi
    seconds: Callable[[], float]
    rank: Callable[[LmdbReader, WireName], float]
    visits: dict[WireName, Visit] = field(default_factory=dict)
    failures: dict[WireName, Exception] = field(default_factory=dict)
    _queued: dict[WireName, Visit] = field(default_factory=dict)
    _revision: int = -1
    _surveyed_s: float = 0.0
    _time: SigningTime | None = None

    def clear(self) -> None:
        """Forget all zones."""
        self.visits, self.failures, self._queued, self._revision = {}, {}, {}, -1

    def make_due(self, apex: WireName) -> None:
        """Have the zone at *apex* checked soon, unless its last check has failed."""
        if (visit := self.visits.get(apex)) is not None and apex not in self.failures:
            visit.due_s = 0.0

    def _follow_time(self, now: SigningTime) -> None:
        """Have all zones checked again if other times are possible than at their last check."""
        if self._time is None or not now.continues(self._time):
            self.visits, self._queued, self._revision, self._time = {}, {}, -1, now

    def has_rank_below(self, rank: float) -> bool:
        """Return whether the first queued zone has a rank below *rank*."""
        first = next(iter(self._queued.values()), None)
        return first is not None and first.rank is not None and first.rank < rank

    async def next_zones(self) -> dict[WireName, Visit]:
        """Return the zones for the next change. They stay queued until `finish` is called."""
        store, now_s, now_ms = self.api.store, self.seconds(), self.api.store.now_ms()
        self._follow_time(store.signing_time())
        revision = store.shared_snapshot().last_change()
        if self._queued:
            is_stale = now_s - self._surveyed_s >= SURVEY_S
        else:
            is_stale = revision != self._revision or any(
                each.due_s <= now_s or each.due_ms <= now_ms for each in self.visits.values()
            )
        if is_stale:
            self.visits = await store.plan(
                "signed zones", lambda snapshot: dict(self._survey(snapshot, now_s, now_ms))
            )
            due = (each for each in self.visits.items() if each[1].rank is not None)
            self._queued = dict(sorted(due, key=lambda each: (each[1].rank, each[1].due_s)))
            self.failures = {a: error for a, error in self.failures.items() if a in self.visits}
            self._revision, self._surveyed_s = revision, self.seconds()
        return dict(islice(self._queued.items(), ZONES_MAX))

    def _survey(
        self, snapshot: LmdbReader, now_s: float, now_ms: int
    ) -> Iterator[tuple[WireName, Visit]]:
        for apex, sealed in find_signed_zones(snapshot):
            if (header := snapshot.zone(apex)) is None:
                continue
            version = sealed, header.zone_id, is_awaited(snapshot, apex)
            visit = self.visits.get(apex)
            if visit is None or visit.version != version:
                visit = Visit(version)
            if visit.rank is None and (visit.due_s <= now_s or visit.due_ms <= now_ms):
                visit.rank = self.rank(snapshot, apex)
            yield apex, visit

    def resume_later(self, apex: WireName, after: WireName) -> None:
        """Move a large zone that is done up to the name *after* to the end of the queue."""
        self._queued[apex] = visit = self._queued.pop(apex)
        visit.after = after

    def finish(self, apex: WireName, error: Exception | None, delay_s: float) -> None:
        """Record the result of a check, and schedule the next one."""
        version = self._queued.pop(apex).version
        due_ms = self.api.store.now_ms() + int(delay_s * 1000)
        self.visits[apex] = Visit(version, self.seconds() + delay_s, due_ms)
        if error is None:
            self.failures.pop(apex, None)
        else:
            self.failures[apex] = error


async def change_zones(
    api: NodeApi, seconds: Callable[[], float], apexes: Sequence[WireName], plan: ZonePlan
) -> Outcomes:
    """Apply the edits that *plan* returns for as many of *apexes* as fit into one change, and at
    least for the first. A refused change is split until the zone at fault is found. Raises
    StoreError if the cluster has no leader."""
    store, actor = api.store, Actor.of_node("signer", api.node_id)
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
        first = await change_zones(api, seconds, tried[: len(tried) // 2], plan)
        return first | await change_zones(api, seconds, tried[len(tried) // 2 :], plan)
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
