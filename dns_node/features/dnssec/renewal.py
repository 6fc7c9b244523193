"""A background task on the leader that renews the signatures of the zones that this cluster
signs."""

from collections.abc import Callable, Mapping
from typing import Any, Final

from twisted.internet.defer import ensureDeferred
from twisted.python.failure import Failure

from dns_node.config.schema import Settings
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.dnssec.signing import check_keys
from dns_node.features.dnssec import commands as signing_orders
from dns_node.features.dnssec.awaited_zones import has_arrived
from dns_node.features.dnssec.bootstrap_signals import find_places
from dns_node.features.dnssec.commands import change_zone
from dns_node.features.dnssec.delegation_steps import plan_delegation
from dns_node.features.dnssec.signal_updates import SignalPublisher
from dns_node.features.dnssec.signing_plans import plan_arrived, plan_renewal, plan_step
from dns_node.service.changes.answer import Answer, Done, Refused
from dns_node.service.changes.request import Actor, Edits
from dns_node.service.changes.zone_signing import (
    find_keys,
    find_signed_zones,
    knows_delegations,
    open_keys,
)
from dns_node.service.known_views import find_visibility
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.signing.parent_ds import ParentDs
from dns_node.service.signing.zone_keys import (
    EARLY,
    ENDING,
    OFFERED,
    UNKNOWN,
    WANTED,
    ZoneKeys,
    needs_operator,
)
from dns_node.service.status import find_outdated
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

TASK: Final = "renewing signatures"
ROLLOVER_S: Final = 60.0
TIMEOUT_S: Final = 86_400
"""Time that a rollover may wait for the operator or the parent before an alarm is raised. Many
parents poll CDS records only once a day."""
ROUND_S: Final = 6 * 3600.0
"""Interval between renewal scans of a zone. Signatures are renewed with at least a week left."""

_Zone = tuple[WireName, str, bool]
"""A zone's apex, its encrypted keys, and whether it is waiting to be signed for the first time."""


class SignatureRenewer:
    """Renews signatures and advances key rollovers.  *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi, is_leading: Callable[[], bool]):
        self._seconds, self._api, self._is_leading = seconds, api, is_leading
        self._next_s: dict[_Zone, float] = {}
        """The time of the next check of each zone. A zone whose keys changed, or that has just
        appeared, is checked soon."""
        self._offer_ms: dict[_Zone, int] = {}
        """The cluster time at which each newly signed zone may first publish CDS records. The
        operator was told this time, so the zone is checked promptly then."""
        self._is_busy = False
        self._signals = SignalPublisher(seconds, api, is_leading)

    @task("looking for signatures to renew", interval_s=5.0)
    def look(self) -> None:
        """Update the bootstrapping signals, and start renewing the next zone that is due."""
        self._signals.look()
        if self._is_busy:
            return
        zones: list[_Zone] = []
        if self._is_leading():
            with self._api.store.snapshot() as snapshot:
                zones = [
                    (apex, sealed, has_arrived(snapshot, apex))
                    for apex, sealed in find_signed_zones(snapshot)
                ]
        now_s = self._seconds()
        for apex in {zone[0] for zone in self._next_s} - {zone[0] for zone in zones}:
            self._update_alarms(apex)  # This node no longer renews the zone, so clear its alarms.
        self._next_s = {zone: self._next_s.get(zone, 0.0) for zone in zones}
        for early, offer_ms in list(self._offer_ms.items()):
            if early not in self._next_s:
                del self._offer_ms[early]
            elif offer_ms <= self._api.store.now_ms():
                del self._offer_ms[early]
                self._next_s[early] = 0.0
        zone = min(self._next_s, key=self._next_s.__getitem__, default=None)
        if zone is None or self._next_s[zone] > now_s:
            return
        self._is_busy = True
        ensureDeferred(self._renew(zone)).addBoth(self._end, zone[0])

    async def _renew(self, zone: _Zone) -> str:
        """Renew the signatures of *zone*, and take the next step of its rollover or delegation.
        Return an alarm text if that step is overdue, otherwise ''."""
        apex = zone[0]
        # Reschedule first, so that a failing zone does not starve the others.
        self._next_s[zone] = self._seconds() + ROLLOVER_S
        store, actor = self._api.store, Actor.of_node("signer", self._api.node_id)
        keys = store.keys()
        with store.snapshot() as snapshot:
            # Detect a bad key now, rather than when the next change is refused.
            check_keys(apex, open_keys(snapshot, apex, keys).signing)
            zone_keys = find_keys(snapshot, apex, keys)
            is_asked = zone_keys is not None and _depends_on_parent(
                snapshot, self._api.settings, apex, zone_keys, keys
            )
        # A partitioned member still answers, with the keys and signatures of the previous step. And
        # while the cluster is in quiet mode, other servers answer, so resolvers would not learn the
        # new keys in time.
        may_step = not find_outdated(self._api.members()) and not self._api.quiet_reason()
        found = None
        if is_asked and may_step:
            found = await signing_orders.find_parent_ds(self._api, apex)
        parent = None if found is None or found.problem else found
        agreed, now_s = None if parent is None else parent.agreed, store.now_ms() // 1000

        def plan(snapshot: LmdbReader) -> Edits | None:
            edits = plan_arrived(snapshot, apex, keys, now_s)
            if edits is None and may_step:
                edits = plan_delegation(snapshot, apex, keys, now_s, parent)
                edits = edits or plan_step(snapshot, apex, keys, now_s, agreed)
            return edits

        while require_done(await change_zone(store, actor, apex, plan)).has_changed:
            pass
        await self._renew_signatures(apex, actor)
        self._schedule(zone, zone_keys, now_s * 1000)
        return "" if zone_keys is None else _alarm_text(apex, zone_keys, now_s * 1000, found)

    def _schedule(self, zone: _Zone, zone_keys: ZoneKeys | None, now_ms: int) -> None:
        """Schedule the next check of *zone*. *zone_keys* is None unless this cluster signs it."""
        is_soon = zone_keys is not None and (zone_keys.is_rolling or zone_keys.delegation == ENDING)
        if zone_keys is not None and zone_keys.delegation == EARLY:
            if now_ms < zone_keys.delegation_ms:
                self._offer_ms[zone] = zone_keys.delegation_ms
            else:
                is_soon = True  # It waits for a member.
        self._next_s[zone] = self._seconds() + (ROLLOVER_S if is_soon else ROUND_S)

    async def _renew_signatures(self, apex: WireName, actor: Actor) -> None:
        """Renew the signatures that are due, in batches, so that other changes to the zone wait
        only briefly."""
        store = self._api.store
        after: WireName | None = None
        reached = after

        def plan(snapshot: LmdbReader) -> Edits | None:
            nonlocal reached
            edits, reached = plan_renewal(
                snapshot, apex, store.keys(), store.now_ms() // 1000, after
            )
            return edits

        while True:
            require_done(await change_zone(store, actor, apex, plan))
            if (after := reached) is None:
                return

    def _end(self, result: Any, apex: WireName) -> None:
        self._is_busy = False
        if isinstance(result, Failure):
            self._api.alarms.note_task(f"{TASK} of {name_text(apex)}", result.value)
        else:
            self._update_alarms(apex, result)

    def _update_alarms(self, apex: WireName, waiting: str = "") -> None:
        """Clear the alarms for the zone at *apex*, and raise a rollover alarm if *waiting* has a
        text."""
        name = name_text(apex)
        self._api.alarms.note_task(f"{TASK} of {name}", None)
        self._api.alarms.note(f"rollover {name}", waiting)


def require_done(answer: Answer) -> Done:
    """Return *answer* if its change was definitely applied; otherwise raise StoreError."""
    if isinstance(answer, Done):
        return answer
    raise StoreError(" ".join(answer.reasons) if isinstance(answer, Refused) else answer.why)


def _depends_on_parent(
    snapshot: LmdbReader,
    settings: Settings,
    apex: WireName,
    zone_keys: ZoneKeys,
    keys: Mapping[str, bytes],
) -> bool:
    """Return whether the next step for the zone at *apex* depends on the parent's DS records."""
    if zone_keys.delegation == ENDING or zone_keys.find(WANTED):
        return True
    may_signal = zone_keys.delegation in (UNKNOWN, OFFERED) and knows_delegations(snapshot)
    return may_signal and any(
        find_places(snapshot, find_visibility(snapshot, settings), apex, keys)
    )


def _alarm_text(apex: WireName, zone_keys: ZoneKeys, now_ms: int, parent: ParentDs | None) -> str:
    """Return the alarm text for a step that has waited too long for the operator or the *parent*,
    or '' if there is none."""
    problem = "" if parent is None else parent.problem
    is_ending, name = zone_keys.delegation == ENDING, name_text(apex)
    is_stuck = needs_operator(zone_keys, now_ms) or (is_ending and problem)
    if now_ms - zone_keys.since_ms <= TIMEOUT_S * 1000:
        return ""
    if zone_keys.is_deprecated and not is_ending:
        what = f"{name} is still signed with SHA-1"
        return AlarmText(f"ROLLOVER WAITS: {what}; DNSSEC {name} shows the next step.", f"{what}.")
    if not is_stuck:
        return ""
    what = f"removing the signatures of {name}" if is_ending else f"the new key of {name}"
    cause = f" The DS records can't be checked: {problem}." if problem else ""
    return AlarmText(
        f"ROLLOVER WAITS: {what} needs your action; DNSSEC {name} shows the next step.{cause}",
        f"{what} has been waiting for you to take the next step.{cause}",
    )
