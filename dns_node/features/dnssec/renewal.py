"""The background task on the leader that renews signatures."""

from collections.abc import Callable
from functools import reduce
from itertools import islice
from typing import Final

from dns_node.dns.dnssec.signing import check_keys
from dns_node.features.dnssec.signing_plans import find_zone, plan_renewal
from dns_node.features.dnssec.validity_faults import overlap, period_of
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.features.dnssec.zone_batches import ZoneQueue, change_zones
from dns_node.service.alarms import Audience, Place, failure_of
from dns_node.service.node import NodeApi
from dns_node.service.requests.request import Edits
from dns_node.service.scheduler import task
from dns_node.service.signing.zone_signing import open_keys
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import is_later

RENEWAL_FAILS: Final = failure_of("renewing signatures of", Audience.CLUSTER, Place("dnssec"))
NAMED_MAX: Final = 100
"""Maximum number of zones with an individual alarm of each kind."""

RETRY_S: Final = 60.0
"""Interval between checks of a zone that has failed."""
ROUND_S: Final = 6 * 3600.0
"""Interval between checks of other zones. Signatures are renewed with at least a week left."""
SAMPLED_MAX: Final = 100
"""Number of names whose signatures decide how urgent a zone is."""


class SignatureRenewer:
    """Renews signatures before they expire, and at once if *check* finds that their dates are
    wrong.  *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi, check: ValidityCheck):
        self._seconds, self._api = seconds, api
        self._renewals = ZoneQueue(api, seconds, self._deadline_s)
        self._step_failures: dict[WireName, Exception] = {}
        self._failing: set[WireName] = set()
        """The zones that have the alarm `RENEWAL_FAILS`."""
        check.watch.found_outdated.add_listener(self._renewals.make_due)

    def _forget(self) -> None:
        self._renewals.clear()
        self._update_alarms()

    def has_invalid_zones(self) -> bool:
        """Return whether a zone that does not validate waits for new signatures."""
        return self._renewals.has_rank_below(self._api.store.now_ms() / 1000)

    def note_step_failures(self, failures: dict[WireName, Exception]) -> None:
        """Raise the alarms of the zones whose key steps have these *failures*. A zone that can't be
        signed fails in both tasks, and has one alarm."""
        self._step_failures = failures
        self._update_alarms()

    @task(
        "looking for signatures to renew", interval_s=5.0, is_leader_only=True, on_step_down=_forget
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
                self._renewals.finish(apex, error, RETRY_S if error else ROUND_S)
        self._update_alarms()
        return bool(zones)

    def _deadline_s(self, snapshot: LmdbReader, apex: WireName) -> float:
        """Return the Unix time by which the zone needs new signatures. It needs them at once if
        they are not valid yet, and after a restore, for its new serial."""
        header, now_s = find_zone(snapshot, apex), self._api.store.now_ms() // 1000
        sample = islice(snapshot.walk(header.zone_id), SAMPLED_MAX)
        period = reduce(overlap, (period_of(node, now_s) for _, node in sample), None)
        if period is None:
            return float("inf")
        retired = snapshot.retired_serial(apex)
        if period.inception_s > now_s or (retired is not None and is_later(retired, header.serial)):
            return min(now_s, period.expiration_s)
        return period.expiration_s

    def _update_alarms(self) -> None:
        failures = dict(islice((self._renewals.failures | self._step_failures).items(), NAMED_MAX))
        for apex in self._failing.union(failures):
            self._api.alarms.note_failure(RENEWAL_FAILS.about(name_text(apex)), failures.get(apex))
        self._failing = set(failures)
