"""The background task on the leader that takes the steps of key rollovers and delegations.

It is separate from `renewal`, so that a slow parent zone or the rollover of a large zone never
delays the renewal of signatures. A second task checks the DS records of all zones in rounds.
"""

from collections import Counter
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial
from math import inf
from typing import Final

from twisted.internet.defer import ensureDeferred, gatherResults

from dns_node.cluster.operations.needs import secret_name
from dns_node.features.dnssec.awaited_zones import has_arrived
from dns_node.features.dnssec.commands import find_parent_ds
from dns_node.features.dnssec.hosted_parent import find_cut, find_managed_cut
from dns_node.features.dnssec.key_steps import (
    depends_on_parent,
    event_times_ms,
    is_at_rest,
    lag_alarm,
    may_signal,
    overdue_alarm,
    plan_new_waits,
    plan_next_step,
    registrar_alarm,
)
from dns_node.features.dnssec.renewal import ROUND_S, SignatureRenewer
from dns_node.features.dnssec.server_lag import (
    Lag,
    depends_on_servers,
    find_step_serials,
    follow_servers,
    is_any_before,
)
from dns_node.features.dnssec.signing_plans import find_zone, plan_arrived
from dns_node.features.dnssec.step_findings import NO_FINDINGS, Findings, StepFindings
from dns_node.features.dnssec.validity_faults import describe_wrong_ds, fits_ds
from dns_node.features.dnssec.zone_batches import ZoneQueue, change_zones
from dns_node.features.transfers.secondary_serials import SecondarySerials
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, alarm_check
from dns_node.service.keys.parent_ds import ParentDs, ask_parent
from dns_node.service.keys.zone_keys import UNKNOWN, compose_keys
from dns_node.service.node import NodeApi
from dns_node.service.own_lookups import find_parent_servers, is_private
from dns_node.service.requests.request import Edits
from dns_node.service.scheduler import task
from dns_node.service.signing.zone_signing import find_keys
from dns_node.service.status import find_outdated
from dns_node.service.zone_rounds import STARTS_MAX, ZoneRounds
from dns_node.store.reader import LmdbReader
from dns_node.system.threads import run_in_pool
from dns_node.wire.names import ROOT, name_text, parent
from dns_node.wire.rrset import WireName

ROLLOVER: Final = AlarmKind("rollover", Audience.CLUSTER, Place("dnssec"), group="rollover others")
CHECKS_LATE: Final = AlarmKind("DS checks late", Audience.CLUSTER, Place("zones")).about()

ROLLOVER_S: Final = 60.0
"""Interval between checks of a zone that has failed, or whose next step waits for others. If
many zones wait, one of them is checked each second."""
RECHECK_S: Final = 5.0
"""Delay before the second check of a server that is behind; it may just be transferring."""
PAUSE_S: Final = 4.0
"""Minimum pause before a round of DS checks takes its next zones."""
FIRST_PAUSE_S: Final = 30.0
"""The pause before the first of these lookups. Right after a start, the network may not be up yet,
and the resolver would remember the failure."""
LOOKUPS_MAX: Final = 4
"""Maximum number of zones whose parents a task asks at once; each takes one of the reactor's
threads."""
REMEMBERED_S: Final = 60.0
"""How long the servers and the failures of parents are remembered."""


class ParentLookups:
    """Looks up DS records. A parent that has failed for `LOOKUPS_MAX` zones in a row is left alone
    for a while. *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi):
        self._seconds, self._api = seconds, api
        self._servers: dict[WireName, dict[str, list[str]]] = {}
        self._failures = Counter[WireName]()
        self._problems: dict[WireName, ParentDs] = {}
        self._until_s = 0.0

    async def ask(self, apex: WireName, *, is_sample: bool = False) -> ParentDs:
        """Return the DS records of the zone at *apex*. With *is_sample*, one server's reply is
        enough; that is much cheaper, but no step of a rollover may rely on it."""
        if self._seconds() >= self._until_s:
            self._servers, self._failures, self._problems = {}, Counter(), {}
            self._until_s = self._seconds() + REMEMBERED_S
        above = ROOT if apex == ROOT else parent(apex)
        if self._failures[above] >= LOOKUPS_MAX:
            return self._problems[above]
        try:
            found = await self._sample(apex, above) if is_sample else None
            found = found or await find_parent_ds(self._api, apex)
        except Exception as error:  # The zone's alarm reports it.
            found = ParentDs(problem=repr(error))
        self._failures[above] = self._failures[above] + 1 if found.problem else 0
        self._problems[above] = found
        return found

    async def _sample(self, apex: WireName, above: WireName) -> ParentDs | None:
        api = self._api
        cut = find_cut(api.store.shared_snapshot(), apex)
        if is_private(api, apex) or (cut and cut.is_managed):
            return None
        if above not in self._servers:
            with suppress(LookupError):
                self._servers[above] = await find_parent_servers(api, apex)
        if not (servers := self._servers.get(above)):
            return None
        one, name = dict([api.rng.choice(list(servers.items()))]), name_text(apex)
        found = await run_in_pool(api.reactor, ask_parent, api.world, name, one, api.sources)
        return None if found.problem else found


class RolloverSteps:
    """Advances key rollovers and delegations.  *seconds* is a monotonic clock."""

    def __init__(
        self,
        seconds: Callable[[], float],
        api: NodeApi,
        renewer: SignatureRenewer,
        secondary_serials: SecondarySerials,
        findings: StepFindings,
    ):
        self._seconds, self._api, self._renewer = seconds, api, renewer
        self._secondary_serials, self._findings = secondary_serials, findings
        self._versions: dict[WireName, int] = {}
        """A hash of the keys and the id of each zone that is not at rest."""
        self._steps = ZoneQueue(api, seconds, self._assess, self._versions)
        self._polled: set[WireName] = set()
        """The zones whose next step waits for others."""
        self._reported: set[WireName] = set()
        """The zones whose signals are outdated, according to the round of DS checks."""
        self._lookups = ParentLookups(seconds, api)
        self._lags: dict[WireName, Lag] = {}
        self._wrong_ds: dict[WireName, str] = {}
        """The alarm texts of the zones that don't fit the DS records last seen at their parents."""
        self._rounds = ZoneRounds(seconds, self._check_parent, LOOKUPS_MAX)
        self._group = AlarmGroup(
            api.alarms, ROLLOVER, "zones have keys that need attention", name_text
        )
        self._is_first_round = True
        self._next_lookup_s: float | None = None
        self._was_quiet = False
        """Whether quiet mode has just ended. A restore may have brought back retired keys, so the
        parents are then asked without pauses."""
        self._waiting: dict[WireName, str] = {}
        """The texts of the rollover alarms."""

    def _forget(self) -> None:
        for apex in list(self._versions):
            self._forget_zone(apex)
        self._steps = ZoneQueue(self._api, self._seconds, self._assess, self._versions)
        self._update_alarms()

    def _forget_zone(self, apex: WireName) -> None:
        for known in (self._waiting, self._wrong_ds, self._lags, self._findings.by_zone):
            known.pop(apex, None)
        self._versions.pop(apex, None)
        self._polled.discard(apex)
        self._reported.discard(apex)

    @task("advancing key rollovers", interval_s=5.0, is_leader_only=True, on_step_down=_forget)
    async def step(self) -> bool:
        """Sign awaited zones that have arrived, and take the steps of rollovers and delegations."""
        api, store = self._api, self._api.store
        if self._renewer.has_invalid_zones() or api.awaits_keys():
            return False  # Invalid zones come first.
        zones, parents = await self._steps.next_zones(), dict[WireName, ParentDs]()
        may_step = bool(zones) and self._may_step()
        apexes = [
            apex
            for apex, rank in zones.items()
            if not (rank > 0 and (may_step or self._may_recheck_ds(apex)))
        ]
        if zones and not apexes:
            apexes = list(zones)[:LOOKUPS_MAX]
            found = await gatherResults([ensureDeferred(self._lookups.ask(a)) for a in apexes])
            parents = dict(zip(apexes, found, strict=True))
        held, keys = await self._check_servers(apexes), store.keys()

        def plan(snapshot: LmdbReader, apex: WireName) -> Edits | None:
            if self._version_of(snapshot, apex) != self._versions.get(apex):
                return None  # The parent's reply may be older than the keys; the zone is due again.
            now, lag = store.signing_time(), self._lags.get(apex)
            if (edits := plan_arrived(snapshot, apex, keys, now, api.rng)) or now.is_disputed:
                return edits
            edits = plan_new_waits(snapshot, apex, keys, now, lag, api.rng)
            if edits is None and may_step and apex not in held:
                return plan_next_step(snapshot, apex, keys, now, parents.get(apex), api.rng)
            return edits

        began_ms = store.now_ms()
        outcomes = await change_zones(api, self._seconds, apexes, plan) if apexes else {}
        elapsed_s = max(0, store.now_ms() - began_ms) / 1000  # The clock may have jumped.
        for apex, error in outcomes.items():
            delay_s = self._review(apex, parents.get(apex), began_ms) - elapsed_s
            delay_s = min(delay_s, held.get(apex, delay_s))
            self._steps.finish(apex, error, ROLLOVER_S if error else delay_s)
        self._update_alarms()
        return bool(zones)

    def _forget_parents(self) -> None:
        self._rounds.stop()
        self._next_lookup_s, self._was_quiet = None, False
        self._wrong_ds.clear()

    @task("checking DS records", interval_s=5.0, is_leader_only=True, on_step_down=_forget_parents)
    async def check_parents(self) -> bool:
        """Compare the next zones with the DS records of their parents. Each zone is checked once
        after this node has become the leader, and once after quiet mode has ended. Later rounds
        concern only the zones with bootstrapping signals."""
        rounds, now_s = self._rounds, self._seconds()
        if self._api.quiet_reason():
            rounds.stop()
            self._next_lookup_s, self._was_quiet = now_s, True
            return False
        if self._next_lookup_s is None:
            self._next_lookup_s = now_s + FIRST_PAUSE_S
        if now_s < self._next_lookup_s or self._api.awaits_keys():
            return False
        if not rounds.waiting and now_s >= rounds.began_s + ROUND_S:
            self._is_first_round = rounds.began_s == -inf
            await rounds.begin(self._api, lambda each, apex, _: each.secret(secret_name(apex)))
        has_work = bool(rounds.waiting or rounds.repeats)
        rounds.advance(STARTS_MAX if self._was_quiet else LOOKUPS_MAX)
        self._was_quiet = self._was_quiet and bool(rounds.waiting)
        self._next_lookup_s = now_s + PAUSE_S
        return has_work

    @alarm_check()
    def problems(self) -> dict[Subject, str]:
        """Return the alarm for a round of DS checks that is late."""
        return {CHECKS_LATE: self._rounds.describe_delay("the check of DS records")}

    async def _check_parent(self, apex: WireName, is_repeat: bool) -> None:
        api, rounds = self._api, self._rounds
        snapshot, keys = api.store.shared_snapshot(), api.store.keys()
        has_signals = may_signal(snapshot, apex, api.settings, keys)
        if not (has_signals or self._is_first_round or is_repeat):
            return
        if find_keys(snapshot, apex, keys) is None:
            return
        parent = await self._lookups.ask(apex, is_sample=True)
        snapshot, now_s = api.store.shared_snapshot(), self._seconds()
        if rounds.began_s == -inf or (zone_keys := find_keys(snapshot, apex, keys)) is None:
            return
        if parent.problem:  # The delay doubles with each failure.
            rounds.repeats.schedule(apex, now_s + max(ROLLOVER_S, now_s - rounds.began_s))
            return
        self._check_ds(snapshot, apex, parent)
        if has_signals and (parent.records or zone_keys.delegation == UNKNOWN):
            self._reported.add(apex)
        if apex in self._wrong_ds or apex in self._reported:
            self._versions.setdefault(apex, 0)
            self._steps.make_due(apex)  # `step` asks all servers, and raises the alarm.

    def _may_recheck_ds(self, apex: WireName) -> bool:
        """Return whether the zone's parent is asked even while no step may be taken."""
        return apex in self._wrong_ds and not self._api.quiet_reason()

    def _may_step(self) -> bool:
        # A partitioned member still answers, with the keys and signatures of the previous step. And
        # while the cluster is in quiet mode, other servers answer, so resolvers would not learn the
        # new keys in time.
        return not find_outdated(self._api.members()) and not self._api.quiet_reason()

    async def _check_servers(self, apexes: Collection[WireName]) -> dict[WireName, float]:
        """Find out which servers are behind with the zones at *apexes*. Return the zones that must
        take no step because of that, each with the time until its next check."""
        store, waiting = self._api.store, {}
        with store.snapshot() as snapshot:
            for apex in apexes:
                keys = find_keys(snapshot, apex, store.keys())
                if keys is not None and depends_on_servers(keys):
                    waiting[apex] = keys, find_zone(snapshot, apex).serial
                else:
                    self._lags.pop(apex, None)
        if not waiting or self._api.quiet_reason():
            return {}
        if (answers := await self._secondary_serials.ask(list(waiting))) is None:
            return dict.fromkeys(waiting, RECHECK_S)
        # A leader may not last until its second check, so the first one looks at the history.
        since_ms = {
            apex: keys.since_ms
            for apex, (keys, serial) in waiting.items()
            if apex not in self._lags and is_any_before(answers.get(apex, ()), serial)
        }
        find = partial(find_step_serials, since_ms=since_ms)
        step_serials = await store.plan("key steps", find) if since_ms else {}
        members, held = find_outdated(self._api.members()), {}
        for apex, (keys, serial) in waiting.items():
            lag = self._lags[apex] = follow_servers(
                self._lags.get(apex), keys, serial, members, answers.get(apex, ()),
                step_serial=step_serials.get(apex), now_s=self._seconds(), now_ms=store.now_ms(),
            )  # fmt: skip
            if lag.checks:
                held[apex] = RECHECK_S if lag.checks == 1 else ROLLOVER_S
        return held

    def _version_of(self, snapshot: LmdbReader, apex: WireName) -> int:
        """Return a hash of what the zone's steps depend on. Encrypting keys again keeps it."""
        header, zone_keys = snapshot.zone(apex), find_keys(snapshot, apex, self._api.store.keys())
        plain = zone_keys and compose_keys(zone_keys)
        return hash((header and header.zone_id, plain, has_arrived(snapshot, apex)))

    def _assess(
        self, snapshot: LmdbReader, apex: WireName, is_scheduled: bool
    ) -> tuple[float, int]:
        """Return the time until the zone's next check, and its rank. The parent is asked if that is
        positive, first for the zones whose steps wait for it."""
        api, keys, now = self._api, self._api.store.keys(), self._api.store.signing_time()
        version = self._version_of(snapshot, apex)
        if is_scheduled and version == self._versions.get(apex):
            return inf, 0
        self._versions[apex] = version
        if has_arrived(snapshot, apex):
            return 0, -1
        waits_s = [inf]
        if (zone_keys := find_keys(snapshot, apex, keys)) is not None:
            if depends_on_parent(zone_keys):
                return 0, 1
            is_new = zone_keys.delegation == UNKNOWN and may_signal(
                snapshot, apex, api.settings, keys
            )
            if is_new or apex in self._wrong_ds or apex in self._reported:
                return 0, 2
            waits_s += [(each - now.ms) / 1000 for each in event_times_ms(zone_keys, now.ms)]
            if not is_at_rest(apex, zone_keys, now):
                return 0, 0
        if min(waits_s) <= 0 or apex in self._steps.failures:
            return 0, 0
        self._forget_zone(apex)
        return min(waits_s), 0

    def _review(self, apex: WireName, parent: ParentDs | None, now_ms: int) -> float:
        """Note whether the zone needs the operator, and return the time until its next check."""
        snapshot, keys = self._api.store.shared_snapshot(), self._api.store.keys()
        if (zone_keys := find_keys(snapshot, apex, keys)) is None:
            return ROUND_S  # `_assess` forgets the zone.
        lag = self._lags.get(apex)
        if parent is not None and not parent.problem:
            self._check_ds(snapshot, apex, parent)
        self._reported.discard(apex)
        self._note_findings(apex, lag.list_secondaries(zone_keys, now_ms) if lag else (), parent)
        notice = registrar_alarm(apex, zone_keys, now_ms)
        if notice and find_managed_cut(snapshot, apex, self._api.settings, keys):
            notice = ""
        text = (
            self._wrong_ds.get(apex)
            or lag_alarm(apex, zone_keys, lag, now_s=self._seconds(), now_ms=now_ms)
            or overdue_alarm(apex, zone_keys, now_ms, parent)
            or notice
        )
        if text:
            self._waiting[apex] = text
        else:
            self._waiting.pop(apex, None)
        waits_s = [(time_ms - now_ms) / 1000 for time_ms in event_times_ms(zone_keys, now_ms)]
        self._polled.discard(apex)
        if notice or apex in self._wrong_ds or any(wait_s <= 0 for wait_s in waits_s):
            self._polled.add(apex)
            waits_s.append(max(ROLLOVER_S, len(self._polled)))
        return min([ROUND_S, *(wait_s for wait_s in waits_s if wait_s > 0)])

    def _note_findings(
        self, apex: WireName, secondaries: tuple[str, ...], parent: ParentDs | None
    ) -> None:
        seen = parent or ParentDs()
        found = Findings(secondaries, seen.common, seen.records, apex in self._wrong_ds)
        self._findings.by_zone.pop(apex, None)
        if found != NO_FINDINGS:
            self._findings.by_zone[apex] = found

    def _check_ds(self, snapshot: LmdbReader, apex: WireName, parent: ParentDs) -> None:
        self._wrong_ds.pop(apex, None)
        if (cut := find_cut(snapshot, apex)) and cut.ds:
            return  # Records in the store are checked on every change.
        node = snapshot.node(find_zone(snapshot, apex).zone_id, apex) or {}
        if not fits_ds(apex, node, parent.records):
            self._wrong_ds[apex] = describe_wrong_ds(apex, node)

    def _update_alarms(self) -> None:
        self._renewer.note_step_failures(self._steps.failures)
        texts = self._group.texts(self._waiting, self._waiting.__getitem__)
        self._api.alarms.replace(ROLLOVER, texts)
