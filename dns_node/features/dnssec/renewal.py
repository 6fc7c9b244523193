"""The background task on the leader that renews signatures."""

from collections.abc import Callable
from functools import reduce
from itertools import chain, islice
from math import inf
from typing import Final

from dns_node.cluster.operations.needs import secret_name
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.dns.dnssec.signing import check_keys
from dns_node.features.dnssec.signing_plans import plan_renewal
from dns_node.features.dnssec.validity_faults import overlap, period_of, published_ids
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.features.dnssec.zone_batches import ZoneQueue, change_zones
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import Audience, Place, Subject, failure_of
from dns_node.service.node import NodeApi
from dns_node.service.requests.request import Edits
from dns_node.service.scheduler import task
from dns_node.service.signing.signature_life import lifetime_for
from dns_node.service.signing.zone_signing import is_due, open_keys
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import is_later

RENEWAL_FAILS: Final = failure_of(
    "renewing signatures of",
    Audience.CLUSTER,
    Place("dnssec"),
    group="renewing signatures of other zones",
)

RETRY_S: Final = 60.0
"""Interval between checks of a zone that has failed."""
ROUND_S: Final = 6 * 3600.0
"""Minimum interval between checks of other zones. Signatures are renewed a week ahead or more."""
SAMPLED_MAX: Final = 100
"""Number of names whose signatures decide when a zone is due, and how urgent it is. A larger zone
is also due every `ROUND_S`."""


class SignatureRenewer:
    """Renews signatures before they expire, and at once if *check* finds that their dates are
    wrong.  *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi, check: ValidityCheck):
        self._seconds, self._api = seconds, api
        self._renewals = ZoneQueue(api, seconds, self._assess)
        self._reached: dict[WireName, WireName] = {}
        """The last name that is done in each large zone whose check is not complete."""
        self._step_failures: dict[WireName, Exception] = {}
        self._group = AlarmGroup(api.alarms, RENEWAL_FAILS, "zones have this problem", name_text)
        self._failing: set[Subject] = set()
        """The active alarms of the kind `RENEWAL_FAILS`."""
        check.watch.found_outdated.add_listener(lambda apex: self._renewals.make_due(apex))

    def _forget(self) -> None:
        self._renewals = ZoneQueue(self._api, self._seconds, self._assess)
        self._reached.clear()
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
            if snapshot.zone(apex) is None or snapshot.secret(secret_name(apex)) is None:
                return None
            self._check_keys(snapshot, apex)
            edits, reached[apex] = plan_renewal(snapshot, apex, keys, now, self._reached.get(apex))
            return edits

        outcomes = await change_zones(self._api, self._seconds, list(zones), plan) if zones else {}
        for apex, error in outcomes.items():
            self._reached.pop(apex, None)
            if error is None and (after := reached.get(apex)):
                self._reached[apex] = after  # The zone comes back.
            else:
                self._renewals.finish(apex, error, RETRY_S if error else ROUND_S)
        self._update_alarms()
        return bool(zones)

    def _check_keys(self, snapshot: LmdbReader, apex: WireName) -> None:
        """Detect a bad key now, rather than when the next change is refused."""
        check_keys(apex, open_keys(snapshot, apex, self._api.store.keys()).signing)

    def _assess(
        self, snapshot: LmdbReader, apex: WireName, is_scheduled: bool
    ) -> tuple[float, float]:
        """Return the time until the zone's next check, and the Unix time by which it needs new
        signatures. It needs them at once if they are not valid yet, and after a restore, for its
        new serial."""
        header, now = snapshot.zone(apex), self._api.store.signing_time()
        rows = chain.from_iterable(map(snapshot.walk, published_ids(header) if header else ()))
        sample = [node for _, node in islice(rows, SAMPLED_MAX)]
        period = reduce(overlap, (period_of(node, now.s) for node in sample), None)
        has_failed = apex in self._renewals.failures
        if header is None or period is None:
            return 0 if has_failed else inf, now.s
        retired = snapshot.retired_serial(apex)
        if period.inception_s > now.s or (retired is not None and is_later(retired, header.serial)):
            return 0, min(now.s, period.expiration_s)
        lifetime = lifetime_for(sample[0][SOA])
        if has_failed or any(is_due(node, lifetime, now) for node in sample):
            return RETRY_S if is_scheduled and not has_failed else 0, period.expiration_s
        if len(sample) == SAMPLED_MAX:
            return ROUND_S if is_scheduled else 0, period.expiration_s
        if not is_scheduled:
            self._check_keys(snapshot, apex)
        wait_s = period.expiration_s - lifetime.renew_s - now.latest_ms // 1000
        return max(wait_s, ROUND_S), period.expiration_s

    def _update_alarms(self) -> None:
        failures = {**self._renewals.failures, **self._step_failures}

        def describe(apex: WireName) -> str:
            return AlarmText.of(f"{name_text(apex)}: ", failures[apex])

        errors = {
            subject: failures[parse_name(subject.detail)] if subject.detail else DnsNodeError(text)
            for subject, text in self._group.texts(failures, describe).items()
        }
        for subject in self._failing.union(errors):
            self._api.alarms.note_failure(subject, errors.get(subject))
        self._failing = set(errors)
