"""The steps that the leader takes for a zone's keys: what they depend on, when they are due, and
when the operator is told to act."""

from collections.abc import Iterator, Mapping
from random import Random
from typing import Final

from msgspec.structs import replace

from dns_node.cluster.operations.conditions import SecretIs
from dns_node.cluster.operations.needs import secret_name
from dns_node.config.schema import Settings
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.dns.dnssec.signing import ZSK
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.features.dnssec.bootstrap_signals import find_host, find_servers
from dns_node.features.dnssec.delegation_steps import plan_delegation
from dns_node.features.dnssec.key_schedule import plan_scheduled, schedule_of
from dns_node.features.dnssec.server_lag import Lag, depends_on_servers, describe_behind
from dns_node.features.dnssec.signing_plans import plan_step
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.keys.waits import restart_waits
from dns_node.service.keys.zone_keys import (
    EARLY,
    ENDING,
    OFFERED,
    PUBLISHED,
    SIGNING,
    UNKNOWN,
    WANTED,
    ZoneKeys,
    needs_operator,
    time_text,
    waits_for_parent,
)
from dns_node.service.known_views import find_visibility
from dns_node.service.requests.request import Edits
from dns_node.service.signing.zone_signing import find_keys, put_keys
from dns_node.store.reader import LmdbReader
from dns_node.transfers.secondary_state import BEHIND_S_MAX
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

TIMEOUT_S: Final = 86_400
"""Time that a rollover may wait for the operator or the parent before an alarm is raised. Many
parents poll CDS records only once a day."""


def plan_next_step(
    snapshot: LmdbReader,
    apex: WireName,
    keys: Mapping[str, bytes],
    now: SigningTime,
    found: ParentDs | None,
    rng: Random,
) -> Edits | None:
    """Return the edits for the step that is due, if any. *found* is the result of asking the parent
    zone, or None if it was not asked."""
    parent = None if found is None or found.problem else found
    return (
        plan_delegation(snapshot, apex, keys, now, parent, rng)
        or plan_step(snapshot, apex, keys, now, parent.agreed if parent else None, rng)
        or plan_scheduled(snapshot, apex, keys, now, rng)
    )


def plan_new_waits(
    snapshot: LmdbReader,
    apex: WireName,
    keys: Mapping[str, bytes],
    now: SigningTime,
    lag: Lag | None,
    rng: Random,
) -> Edits | None:
    """Return the edits that suspend the zone's waits or start them again, or None if they hold.
    *lag* is the result of the last check of the zone's servers, if there was one."""
    if (before := find_keys(snapshot, apex, keys)) is None:
        return None
    has_spread = not lag.checks if lag else not depends_on_servers(before)
    has_wait = bool(before.until_ms or before.delegation_ms)
    if before.is_suspended and has_spread:
        after = replace(restart_waits(before, now.ms, now.ms), is_suspended=False)
        how = "start again, because all servers have caught up"
    elif lag and lag.is_late and has_wait and not before.is_suspended:
        after, how = replace(before, is_suspended=True), "are suspended, because a server is behind"
    else:
        after = restart_waits(before, now.ms, now.jumped_ms if now.jumped_ms <= now.ms else 0)
        how = "start again, because the clock has jumped"
    if after == before:
        return None
    name, reason = secret_name(apex), f"the waits for the keys of {name_text(apex)} {how}"
    is_same = SecretIs(name, snapshot.secret(name))
    return Edits((put_keys(snapshot, apex, after, keys, rng),), (is_same,), reason)


def may_signal(
    snapshot: LmdbReader, apex: WireName, settings: Settings, keys: Mapping[str, bytes]
) -> bool:
    """Return whether the zone at *apex* has bootstrapping signals unless it has a DS record."""
    zone_keys, visibility = find_keys(snapshot, apex, keys), find_visibility(snapshot, settings)
    if zone_keys is None or zone_keys.delegation not in (UNKNOWN, OFFERED):
        return False
    servers = find_servers(snapshot, visibility, apex)
    return any(find_host(snapshot, visibility, apex, server, keys) for server in servers)


def depends_on_parent(zone_keys: ZoneKeys) -> bool:
    """Return whether the next step for *zone_keys* depends on the parent's DS records."""
    return zone_keys.delegation == ENDING or bool(zone_keys.find(WANTED))


def is_at_rest(apex: WireName, zone_keys: ZoneKeys, now: SigningTime) -> bool:
    """Return whether no step and no alarm is possible before the first of `event_times_ms`."""
    is_busy = zone_keys.is_rolling or zone_keys.is_deprecated or zone_keys.is_suspended
    if (
        is_busy
        or zone_keys.delegation in (EARLY, ENDING)
        or registrar_alarm(apex, zone_keys, now.ms)
    ):
        return False
    return restart_waits(zone_keys, now.ms, now.jumped_ms) == zone_keys


def event_times_ms(zone_keys: ZoneKeys, now_ms: int) -> Iterator[int]:
    """Yield the times at which steps or alarms become due. A time in the past means that a step
    waits for something else, such as the parent zone or a member."""
    if depends_on_parent(zone_keys):
        yield 0
    if zone_keys.delegation == EARLY:
        yield zone_keys.delegation_ms
    if zone_keys.is_rolling and not zone_keys.is_custom:
        yield zone_keys.until_ms
        return
    for each in schedule_of(zone_keys):
        yield each.notice_ms if now_ms < each.notice_ms else each.next_ms


def overdue_alarm(apex: WireName, zone_keys: ZoneKeys, now_ms: int, parent: ParentDs | None) -> str:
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
    is_blocking_schedule = zone_keys.is_custom and any(
        key.is_active and 0 < key.lifetime_s * 1000 <= now_ms - key.since_ms
        for key in zone_keys.keys
    )
    if not is_stuck and not is_blocking_schedule:
        return ""
    what = f"removing the signatures of {name}" if is_ending else f"the new key of {name}"
    cause = f" The DS records can't be checked: {problem}." if problem else ""
    return AlarmText(
        f"ROLLOVER WAITS: {what} needs your action; DNSSEC {name} shows the next step.{cause}",
        f"{what} has been waiting for you to take the next step.{cause}",
    )


def lag_alarm(
    apex: WireName, zone_keys: ZoneKeys, lag: Lag | None, *, now_s: float, now_ms: int
) -> str:
    """Return the alarm text if secondary servers have held up the zone's keys for `BEHIND_S_MAX`,
    or ''. *now_s* is monotonic, and *now_ms* is cluster time."""
    if lag is None or not lag.secondaries:
        return ""
    behind_s = now_s - lag.since_s
    if zone_keys.is_suspended:  # The lag may have begun under an earlier leader.
        behind_s = max(behind_s, (now_ms - zone_keys.since_ms) / 1000)
    if behind_s < BEHIND_S_MAX:
        return ""
    what = (
        f"the next step for the keys of {name_text(apex)} waits, because "
        f"{describe_behind(lag.secondaries)}. Repair the zone transfer, or take the server out of "
        "the zone's NS records and NOTIFY targets."
    )
    return AlarmText(f"ROLLOVER WAITS: {what}", what)


def registrar_alarm(apex: WireName, zone_keys: ZoneKeys, now_ms: int) -> str:
    """Return the alarm text if a scheduled rollover needs a new DS record now or soon, or ''.
    Nobody ordered this rollover, so the alarm does not wait for `TIMEOUT_S`."""
    scheduled = next((each for each in schedule_of(zone_keys) if each.needs_ds), None)
    if scheduled is None:
        return ""
    name, later = name_text(apex), "You will have to replace its DS record at the registrar."
    if waits_for_parent(zone_keys):
        label, what = "WAITS", f"{name} has a new key. Replace its DS record at the registrar now."
    elif any(key.role != ZSK for key in zone_keys.select(SIGNING, PUBLISHED)):
        label, what = "DUE", f"{name} is getting a new key. {later}"
    elif now_ms >= scheduled.notice_ms:
        label, what = "DUE", f"{name} gets a new key at {time_text(scheduled.next_ms)}. {later}"
    else:
        return ""
    return AlarmText(f"ROLLOVER {label}: {what} DNSSEC {name} shows the next step.", what)
