"""The leader's background task that keeps the addresses at ALIAS records in sync with their
targets."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from twisted.internet.defer import ensureDeferred, gatherResults

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import RRsetIs
from dns_node.cluster.operations.derived import MarkDerived
from dns_node.cluster.operations.derived_marks import UNCHECKED_ALIASES, find_source
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.features.aliases.addresses import (
    REFRESH_INTERFACE,
    ZoneName,
    addresses_in,
    target_of,
)
from dns_node.features.aliases.alias_records import AliasIndex
from dns_node.features.aliases.migration import keep_published_names
from dns_node.features.aliases.routes import RouteFinder
from dns_node.features.aliases.targets import TARGETS_MAX, Resolved, resolve
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, alarm_check
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, Refused, refusal_text
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.scheduler import task
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import ALIAS

TASK: Final = "following ALIAS records"
NOT_FOLLOWED: Final = AlarmKind("alias", Audience.CLUSTER, Place("alias"), group="aliases")
LEAST_S: Final = 30.0
"""Minimum interval between successful lookups of a target, regardless of its TTL."""
RETRY_S: Final = 2.0
"""First backoff after a failure, which may be as brief as the restart of a worker."""
NAMES_MAX: Final = 200
"""Maximum number of ALIAS records in a batch."""
PAUSE_S_MAX: Final = 600.0
"""Maximum backoff between lookups of a target that has no addresses."""
KEPT_S: Final = 86_400.0
"""Time for which the last known addresses are kept after a target loses all its addresses."""
ALARM_S: Final = 300.0
SETTLE_S: Final = 2.0
"""Time for the workers to follow a change of the routes, before all targets are looked up again."""


@dataclass(slots=True)
class _Schedule:
    """When the *target* of one ALIAS record is due, and since when it has had a *problem*.
    *is_routed* means that the problem is a route that the record may not use."""

    target: WireName | None
    due_s: float = 0.0
    problem: str = ""
    since_s: float = 0.0
    is_routed: bool = False

    def failing_s(self, now_s: float) -> float:
        """Return for how long the record could not be followed."""
        return now_s - self.since_s if self.problem else 0.0

    def note(self, now_s: float, ttl_s: float, problem: str) -> None:
        """Record the result of a refresh, and schedule the next one."""
        failing_s = self.failing_s(now_s)
        self.problem, self.since_s = problem, now_s - failing_s
        backoff_s = min(max(RETRY_S, failing_s), PAUSE_S_MAX)
        self.due_s = now_s + (backoff_s if problem else max(LEAST_S, ttl_s))


class AliasRefresher:
    """Keeps the addresses of ALIAS records up to date. *seconds* is a monotonic clock. A new leader
    finds all records in the store, and refreshes each of them."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi):
        self._seconds, self._api = seconds, api
        self._index = AliasIndex()
        self._schedules: dict[ZoneName, _Schedule] = {}
        self._group = AlarmGroup[WireName](
            api.alarms, NOT_FOLLOWED, "ALIAS records can't be followed", name_text
        )
        self._routes_version: int | None = None
        self._compared: tuple[int, object] = -1, None
        """The last structural change and the settings at which the routes were compared."""
        self._migration_began_s: float | None = None

    def has_work(self) -> bool:
        """Return whether there are ALIAS records."""
        return bool(self._schedules)

    def _forget(self) -> None:
        self._index, self._schedules = AliasIndex(), {}

    @task(
        TASK,
        interval_s=1.0,
        has_work=has_work,
        follows_log=True,
        is_leader_only=True,
        on_step_down=_forget,
    )
    async def refresh(self) -> bool:
        """Refresh one batch of the records that are due; return whether there were any."""
        await self._follow_store()
        if not self._api.launch.node.query_loc or not await self._migrate() or not self._schedules:
            return False
        self._follow_routes()
        if not (batch := self._next_batch()):
            return False
        targets = list(dict.fromkeys(batch.values()))
        lookups = [
            ensureDeferred(resolve(self._api, target, is_restricted=is_restricted))
            for target, is_restricted in targets
        ]
        found = dict(zip(targets, await gatherResults(lookups, consumeErrors=True), strict=True))
        zones: dict[WireName, dict[ZoneName, Resolved]] = defaultdict(dict)
        for name, target in batch.items():
            zones[name.apex][name] = found[target]
        for results in zones.values():
            await self._store(results)
        return True

    async def _follow_store(self) -> None:
        """Make the records due that have changed, those without addresses first."""
        store = self._api.store
        with store.snapshot() as snapshot:
            if is_quick := self._index.is_quick(snapshot):
                self._index.follow(snapshot)
        if not is_quick:
            await store.plan(TASK, self._index.follow)
        with store.snapshot() as snapshot:
            for name in self._index.take_changed():
                old, node = self._schedules.pop(name, None), name.read(snapshot)
                if name in self._index.names:
                    is_same = old is not None and old.target == target_of(node)
                    new = old if old and is_same else _Schedule(target_of(node))
                    new.due_s = -1.0 if addresses_in(node) else -2.0
                    self._schedules[name] = new

    async def _migrate(self) -> bool:
        """Let records of an older release keep their routes; return whether that is done."""
        if not self._api.store.shared_snapshot().setting(UNCHECKED_ALIASES):
            return True
        if self._migration_began_s is None:
            self._migration_began_s = self._seconds()
        may_retry = self._seconds() - self._migration_began_s < LEAST_S
        return await keep_published_names(self._api, may_retry=may_retry)

    def _follow_routes(self) -> None:
        """Make all records due if the routes have changed: any target may lead into them."""
        snapshot, settings = self._api.store.shared_snapshot(), self._api.settings
        if snapshot.last_change() == self._compared[0] and settings is self._compared[1]:
            return
        self._compared = snapshot.last_change(), settings
        version = RouteFinder(snapshot, settings).version()
        if self._routes_version not in (None, version):
            for schedule in self._schedules.values():
                schedule.due_s = self._seconds() + SETTLE_S
        self._routes_version = version

    def _next_batch(self) -> dict[ZoneName, tuple[WireName, bool]]:
        """Return the most urgent records with their targets, and whether routes are restricted."""
        batch: dict[ZoneName, tuple[WireName, bool]] = {}
        targets: set[WireName] = set()
        if not (due := self._find_due()):
            return batch
        with self._api.store.snapshot() as snapshot:
            routes = RouteFinder(snapshot, self._api.settings)
            for name in due:
                schedule = self._schedules[name]
                schedule.target = target_of(name.read(snapshot))
                if schedule.target is None:  # A secondary zone, which may yet be promoted.
                    schedule.note(self._seconds(), LEAST_S, "")
                    continue
                batch[name] = schedule.target, routes.restricts(name.apex)
                targets.add(schedule.target)
                if len(batch) == NAMES_MAX or len(targets) == TARGETS_MAX:
                    break
        return batch

    def _find_due(self) -> list[ZoneName]:
        """Return the records that are due, interleaved across zones so that one zone with thousands
        of dead targets cannot starve the others."""
        now_s, zones = self._seconds(), defaultdict(list)
        for name, schedule in self._schedules.items():
            if schedule.due_s <= now_s:
                zones[name.apex].append((schedule.due_s, name))
        ranked = (each for due in zones.values() for each in enumerate(sorted(due)))
        return [name for _, (_, name) in sorted(ranked)]

    async def _store(self, results: Mapping[ZoneName, Resolved]) -> None:
        """Store the *results* for names of one zone in one change, and schedule the names again.
        A refused change is split until the name at fault is found."""
        edits, failure = self._plan(results), ""
        if edits.operations:
            actor = Actor.of_node(REFRESH_INTERFACE, self._api.node_id)
            answer = await self._api.store.change(actor, edits)
            if not isinstance(answer, Done):
                if self._plan(results) != edits:
                    return  # Another change came first. The names are still due.
                if isinstance(answer, Refused) and not answer.is_temporary and len(results) > 1:
                    items = list(results.items())
                    await self._store(dict(items[::2]))
                    await self._store(dict(items[1::2]))
                    return
                why = refusal_text(answer) if isinstance(answer, Refused) else "no reply"
                failure = AlarmText.of("its addresses can't be stored (", why, ")")
        for name, found in results.items():
            self._schedules[name].note(self._seconds(), found.ttl_s, found.problem or failure)
            self._schedules[name].is_routed = found.routed is not None

    def _plan(self, results: Mapping[ZoneName, Resolved]) -> Edits:
        operations: list[Operation] = []
        conditions, targets = [], set()
        with self._api.store.snapshot() as snapshot:
            for name, found in results.items():
                node, target = name.read(snapshot), self._schedules[name].target
                if target is None or target != target_of(node):
                    continue
                if needed := list(self._edits_at(snapshot, name, node, found)):
                    operations += needed
                    conditions.append(RRsetIs(*name, ALIAS, node[ALIAS]))
                    targets.add(name_text(target))
        what = min(targets) if len(targets) == 1 else f"{len(targets)} ALIAS targets"
        return Edits(tuple(operations), tuple(conditions), f"the addresses of {what}", NO_LOSS)

    def _edits_at(
        self, snapshot: StoreSnapshot, name: ZoneName, node: Node, found: Resolved
    ) -> Iterator[Operation]:
        addresses, target = found.addresses or {}, target_of(node)
        if found.problem and self._may_keep(name, name.source(snapshot), found):
            addresses = {rrtype: each.rdatas for rrtype, each in addresses_in(node).items()}
        ttl_s = node[ALIAS].ttl_s
        yield from name.replacements(node, {t: RRset(t, ttl_s, addresses[t]) for t in addresses})
        if not found.problem:
            unmarked = [t for t in addresses if find_source(snapshot, *name, t) != target]
            if unmarked:
                yield MarkDerived(name.apex, tuple((name.owner, t, target) for t in unmarked))

    def _may_keep(self, name: ZoneName, source: WireName | None, found: Resolved) -> bool:
        """Return whether the addresses from *source* stay, although the target gave none."""
        schedule = self._schedules[name]
        failing_s, has_failed = schedule.failing_s(self._seconds()), found.addresses is None
        if found.routed:
            return False
        if found.is_private:
            return source is None  # Older releases resolved such a target on the Internet.
        if source in (None, schedule.target):
            return has_failed or failing_s < KEPT_S
        return has_failed and failing_s < ALARM_S

    @alarm_check(may_begin=has_work)
    def problems(self) -> dict[Subject, str]:
        """Return alarms, by subject, for records that could not be followed for over `ALARM_S`,
        or that may not use their route."""
        now_s = self._seconds()
        failing = {
            name.owner: schedule
            for name, schedule in self._schedules.items()
            if schedule.is_routed or schedule.failing_s(now_s) > ALARM_S
        }
        return self._group.texts(failing, lambda owner: _describe(owner, failing[owner]))


def _describe(owner: WireName, schedule: _Schedule) -> AlarmText:
    return AlarmText.of(
        f"the ALIAS record at {name_text(owner)} can't be followed: ",
        schedule.problem,
        "" if schedule.is_routed else ". Its addresses may be outdated or missing.",
    )
