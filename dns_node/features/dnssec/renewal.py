"""Background tasks on the leader that renew signatures and advance key rollovers.

They are separate tasks, so that a slow parent zone or the rollover of a large zone never delays the
renewal of signatures.
"""

from collections.abc import Callable, Mapping
from itertools import islice
from typing import Final

from twisted.internet.defer import DeferredList, ensureDeferred

from dns_node.cluster.operations.needs import secret_name
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.dns.dnssec.signing import check_keys
from dns_node.features.dnssec.commands import find_parent_ds
from dns_node.features.dnssec.expiry_alarm import first_expiry_s
from dns_node.features.dnssec.hosted_parent import find_managed_cut
from dns_node.features.dnssec.key_steps import (
    depends_on_parent,
    event_times_ms,
    overdue_alarm,
    plan_next_step,
    registrar_alarm,
)
from dns_node.features.dnssec.signing_plans import find_zone, plan_arrived, plan_renewal
from dns_node.features.dnssec.zone_batches import Visit, ZoneQueue, change_zones
from dns_node.service.alarms import AlarmKind, Audience, Place, failure_of
from dns_node.service.changes.request import Edits
from dns_node.service.changes.zone_signing import find_keys, open_keys
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.signing.parent_ds import ParentDs
from dns_node.service.status import find_outdated
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import is_later

RENEWAL_FAILS: Final = failure_of("renewing signatures of", Audience.CLUSTER, Place("dnssec"))
ROLLOVER: Final = AlarmKind("rollover", Audience.CLUSTER, Place("dnssec"))
MORE_ROLLOVERS: Final = AlarmKind("rollover others", Audience.CLUSTER, Place("zones")).about()
NAMED_MAX: Final = 100
"""Maximum number of zones with an individual alarm of each kind."""

ROLLOVER_S: Final = 60.0
"""Interval between checks of a zone that has failed, or whose next step waits for others."""
ROUND_S: Final = 6 * 3600.0
"""Interval between checks of other zones. Signatures are renewed with at least a week left."""
SAMPLED_MAX: Final = 100
"""Number of names whose signatures decide how urgent a zone is."""
LOOKUPS_MAX: Final = 4
"""Maximum number of zones whose parents are asked at once; each takes one of the reactor's
threads."""


class SignatureRenewer:
    """Renews signatures and advances key rollovers.  *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi):
        self._seconds, self._api = seconds, api
        self._renewals = ZoneQueue(api, seconds, self._deadline_s)
        self._steps = ZoneQueue(api, seconds, self._needs_lookup)
        self._waiting: dict[WireName, str] = {}
        """The texts of the rollover alarms."""
        self._failing: set[WireName] = set()
        """The zones that have the alarm `RENEWAL_FAILS`."""

    def _forget(self, queue: ZoneQueue) -> None:
        queue.clear()
        self._update_alarms()

    @task(
        "looking for signatures to renew",
        interval_s=5.0,
        is_leader_only=True,
        on_step_down=lambda self: self._forget(self._renewals),
    )
    async def renew(self) -> bool:
        """Renew the signatures of the zones in which they expire first."""
        store, zones = self._api.store, await self._renewals.next_zones()
        keys, now = store.keys(), store.signing_time()
        reached: dict[WireName, WireName | None] = {}

        def plan(snapshot: LmdbReader, apex: WireName) -> Edits | None:
            # Detect a bad key now, rather than when the next change is refused.
            check_keys(apex, open_keys(snapshot, apex, keys).signing)
            edits, reached[apex] = plan_renewal(snapshot, apex, keys, now, zones[apex].after)
            return edits

        outcomes = await change_zones(self._api, self._seconds, list(zones), plan) if zones else {}
        for apex, error in outcomes.items():
            if error is None and (after := reached[apex]):
                self._renewals.resume_later(apex, after)
            else:
                self._renewals.finish(apex, error, ROLLOVER_S if error else ROUND_S)
        self._update_alarms()
        return bool(zones)

    def _deadline_s(self, snapshot: LmdbReader, apex: WireName) -> float:
        """Return the Unix time by which the zone needs new signatures. After a restore, it needs
        one for its new serial at once."""
        header, now_s = find_zone(snapshot, apex), self._api.store.now_ms() // 1000
        sample = islice(snapshot.walk(header.zone_id), SAMPLED_MAX)
        ends_s = [end_s for _, node in sample if (end_s := first_expiry_s(node, now_s))]
        retired = snapshot.retired_serial(apex)
        if retired is not None and is_later(retired, header.serial):
            ends_s.append(now_s)
        return min(ends_s, default=float("inf"))

    @task(
        "advancing key rollovers",
        interval_s=5.0,
        is_leader_only=True,
        on_step_down=lambda self: self._forget(self._steps),
    )
    async def step(self) -> bool:
        """Sign awaited zones that have arrived, and take the steps of rollovers and delegations."""
        api, store = self._api, self._api.store
        if self._renewals.has_rank_below(store.now_ms() / 1000):
            return False  # Zones that don't validate come first.
        zones, parents = await self._steps.next_zones(), dict[WireName, ParentDs]()
        may_step = bool(zones) and self._may_step()
        apexes = [apex for apex, visit in zones.items() if not (visit.rank and may_step)]
        if zones and not apexes:
            apexes = list(parents := await self._ask_parents(zones))
        keys = store.keys()

        def plan(snapshot: LmdbReader, apex: WireName) -> Edits | None:
            if snapshot.secret(secret_name(apex)) != zones[apex].version[0]:
                return None  # The parent's reply may be older than the keys; the zone is due again.
            now = store.signing_time()
            edits = plan_arrived(snapshot, apex, keys, now)
            if edits is None and may_step:
                return plan_next_step(snapshot, apex, keys, now, parents.get(apex))
            return edits

        began_ms = store.now_ms()
        outcomes = await change_zones(api, self._seconds, apexes, plan) if apexes else {}
        elapsed_s = max(0, store.now_ms() - began_ms) / 1000  # The clock may have jumped.
        for apex, error in outcomes.items():
            delay_s = self._review(apex, parents.get(apex), began_ms) - elapsed_s
            self._steps.finish(apex, error, ROLLOVER_S if error else delay_s)
        self._update_alarms()
        return bool(zones)

    def _may_step(self) -> bool:
        # A partitioned member still answers, with the keys and signatures of the previous step. And
        # while the cluster is in quiet mode, other servers answer, so resolvers would not learn the
        # new keys in time.
        return not find_outdated(self._api.members()) and not self._api.quiet_reason()

    def _needs_lookup(self, snapshot: LmdbReader, apex: WireName) -> bool:
        return depends_on_parent(snapshot, apex, self._api.settings, self._api.store.keys())

    async def _ask_parents(self, zones: Mapping[WireName, Visit]) -> dict[WireName, ParentDs]:
        """Return the DS records of the first `LOOKUPS_MAX` of *zones*."""
        apexes = list(zones)[:LOOKUPS_MAX]
        lookups = [ensureDeferred(find_parent_ds(self._api, apex)) for apex in apexes]
        results = await DeferredList(lookups, consumeErrors=True)
        return {
            apex: found if isinstance(found, ParentDs) else ParentDs(problem=repr(found.value))
            for apex, (_, found) in zip(apexes, results, strict=True)
        }

    def _review(self, apex: WireName, parent: ParentDs | None, now_ms: int) -> float:
        """Note whether the zone needs the operator, and return the time until its next check."""
        snapshot, keys = self._api.store.shared_snapshot(), self._api.store.keys()
        if (zone_keys := find_keys(snapshot, apex, keys)) is None:
            self._waiting.pop(apex, None)
            return ROUND_S
        notice = registrar_alarm(apex, zone_keys, now_ms)
        if notice and find_managed_cut(snapshot, apex, self._api.settings, keys):
            notice = ""
        self._waiting[apex] = overdue_alarm(apex, zone_keys, now_ms, parent) or notice
        waits_s = ((time_ms - now_ms) / 1000 for time_ms in event_times_ms(zone_keys, now_ms))
        longest_s = ROLLOVER_S if notice else ROUND_S
        return min([longest_s, *(wait_s if wait_s > 0 else ROLLOVER_S for wait_s in waits_s)])

    def _update_alarms(self) -> None:
        alarms, known = self._api.alarms, self._steps.visits
        failures = dict(islice((self._renewals.failures | self._steps.failures).items(), NAMED_MAX))
        for apex in self._failing.union(failures):
            alarms.note_failure(RENEWAL_FAILS.about(name_text(apex)), failures.get(apex))
        self._failing = set(failures)
        self._waiting = {a: text for a, text in self._waiting.items() if text and a in known}
        named = islice(self._waiting.items(), NAMED_MAX)
        alarms.replace(ROLLOVER, {ROLLOVER.about(name_text(apex)): text for apex, text in named})
        more = len(self._waiting) - NAMED_MAX
        what = f"{more} more zones have a key rollover that needs your action, now or soon."
        alarms.note(MORE_ROLLOVERS, AlarmText(f"ROLLOVER WAITS: {what}", what) if more > 0 else "")
