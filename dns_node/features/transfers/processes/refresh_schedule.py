"""The refresh schedule of a node's secondary zones.  Time and randomness are passed in.

The leader checks each zone according to its SOA timers.  Other nodes check a zone when they receive
a NOTIFY, or when the leader has not reached the primaries for a long time.  Each node computes a
zone's expiry itself, from the last successful check that it knows of.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.features.transfers.processes.incoming import ConfiguredSecondaryZone
from dns_node.transfers.client import Primary
from dns_node.transfers.refresh import WAIT_S_MIN, wait_s
from dns_node.transfers.secondary_zone_state import CopyState
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import SoaTimers

FOLLOWER_TIMEOUT: Final = 3
"""Number of refresh intervals without a successful check after which non-leaders check the zone
too."""
LATE_S_MIN: Final = 20
FAILURES_MIN: Final = 3
"""Number of consecutive failures that raises an alarm."""
STALE_MAX: Final = 1000
REPORT_VALID_S: Final = 15.0
"""How long other nodes rely on the leader's report that a zone has expired."""
_NOT_REFRESHED: Final = "no refresh has succeeded for a long time, here or at its primary"
NEVER_S: Final = float("inf")


@dataclass(frozen=True, slots=True)
class CheckResult:
    """The result of a refresh check; *problem* is '' on success."""

    primary: str
    problem: str = ""
    age_s: int = 0
    """The part of the EXPIRE time that has already passed at the primary (RFC 7314)."""
    is_lower: bool = False
    """Whether all primaries have a lower serial."""
    is_behind: bool = False
    """Whether *primary* confirmed the zone, but another's later version failed to transfer."""


@dataclass(slots=True)
class ZoneProgress:
    """The refresh state of one secondary zone: its primaries and the result of the last check.

    *good_s* is the time of the last successful check and *next_s* that of the next check, on the
    clock of the *now_s* arguments.  *serial* and *timers* are those of the stored zone, None if it
    has not been transferred yet.
    """

    wanted: ConfiguredSecondaryZone
    primaries: tuple[Primary, ...]
    good_s: float
    next_s: float = NEVER_S
    failures: int = 0
    serial: int | None = None
    timers: SoaTimers | None = None
    primary: str = ""
    problem: str = ""
    is_lower: bool = False
    is_behind: bool = False
    is_busy: bool = False
    is_notified: bool = False
    """Whether a NOTIFY arrived during the current check, so that another check must follow."""
    is_forced: bool = False
    is_checked: bool = False
    """Whether the zone was checked since this process started or the node's leadership last
    changed."""
    asked: list[int] = field(default_factory=list)
    """The ids of the RETRANSFER requests that are waiting for the next refresh."""
    notified_by: str = ""
    """The address of the primary that sent a NOTIFY, which is queried first."""

    @property
    def expires_s(self) -> float:
        """The time at which the zone expires and is no longer served."""
        return NEVER_S if self.timers is None else self.good_s + self.timers.expire_s

    def is_overdue(self, now_s: float) -> bool:
        """Return whether the zone has expired, or has missed several refreshes."""
        if self.timers is None:
            return False
        timeout_s = FOLLOWER_TIMEOUT * max(WAIT_S_MIN, self.timers.refresh_s)
        return now_s >= min(self.expires_s, self.good_s + timeout_s)

    def in_order(self) -> list[Primary]:
        """Return the primaries in the order to query them: the sender of a NOTIFY first."""
        return sorted(self.primaries, key=lambda one: one.host != self.notified_by)


@dataclass
class RefreshSchedule:
    """The refresh state of all secondary zones, by apex."""

    zones: dict[WireName, ZoneProgress] = field(default_factory=dict)
    is_leading: bool = False
    heard_s: float = -NEVER_S
    """The time of the leader's last report."""

    def follow(
        self,
        wanted: Iterable[tuple[ConfiguredSecondaryZone, tuple[Primary, ...]]],
        ages_s: Mapping[WireName, float],
        now_s: float,
    ) -> None:
        """Replace the set of secondary zones with *wanted*.  For newly added zones, *ages_s* gives
        the age of the last successful check."""
        before, self.zones = self.zones, {}
        for each, primaries in wanted:
            copy = before.get(each.apex)
            if copy is None:
                copy = ZoneProgress(each, primaries, now_s - ages_s.get(each.apex, 0.0))
                copy.next_s = now_s if self.is_leading else NEVER_S
            elif (copy.wanted, copy.primaries) != (each, primaries):
                copy.wanted, copy.primaries = each, primaries
                copy.next_s = now_s if self.is_leading else copy.next_s
                copy.is_notified |= copy.is_busy and self.is_leading
            self.zones[each.apex] = copy

    def lead(self, is_leading: bool, now_s: float) -> None:
        """Start or stop the periodic checks when leadership changes.  A new leader checks all zones
        at once."""
        if is_leading != self.is_leading:
            self.is_leading = is_leading
            for copy in self.zones.values():
                copy.is_checked = False
                copy.next_s = now_s if is_leading else NEVER_S

    def see(
        self, copy: ZoneProgress, serial: int | None, timers: SoaTimers | None, now_s: float
    ) -> None:
        """Record the zone's version in the store.  A changed serial counts as a successful
        check."""
        if serial != copy.serial and copy.serial is not None:
            copy.good_s = now_s
        copy.serial, copy.timers = serial, timers
        if copy.next_s != NEVER_S:
            # Another node may have transferred a version with shorter timers.
            copy.next_s = min(copy.next_s, now_s + wait_s(timers, copy.failures, 0.0))

    def due(self, now_s: float) -> Iterator[ZoneProgress]:
        """Yield the zones that are due for an SOA refresh check."""
        for copy in self.zones.values():
            if copy.is_busy or not copy.primaries:
                continue
            if copy.next_s <= now_s or (copy.next_s == NEVER_S and self._is_late(copy, now_s)):
                yield copy

    def _is_late(self, copy: ZoneProgress, now_s: float) -> bool:
        refresh_s = 0 if copy.timers is None else copy.timers.refresh_s
        return now_s - copy.good_s > FOLLOWER_TIMEOUT * max(LATE_S_MIN, refresh_s)

    def tell(self, apex: WireName, address: str, now_s: float, number: int = 0) -> bool:
        """Schedule an immediate check of the zone, starting with the primary at *address*.  Return
        False if it is not a secondary zone.

        A nonzero *number* identifies a request that waits for the result, and forces a transfer
        regardless of the serial.
        """
        copy = self.zones.get(apex)
        if copy is None:
            return False
        copy.notified_by, copy.next_s = address, now_s
        copy.is_notified = copy.is_busy
        copy.is_forced |= number > 0
        copy.asked += [number] if number else []
        return True

    def end(self, copy: ZoneProgress, result: CheckResult, now_s: float, rng: float) -> None:
        """Record the *result* of a check and schedule the next."""
        copy.is_busy, copy.is_checked, copy.notified_by = False, True, ""
        copy.primary, copy.problem = result.primary, result.problem
        copy.is_lower, copy.is_behind = result.is_lower, result.is_behind
        copy.failures = copy.failures + 1 if result.problem else 0
        if not result.problem or result.is_behind:
            copy.good_s = max(copy.good_s, now_s - result.age_s)
        delay_s = wait_s(copy.timers, copy.failures, rng)
        if now_s < copy.expires_s:
            # Check shortly before and after expiry, to avoid an outage or to keep it short.
            delay_s = min(delay_s, max(WAIT_S_MIN, (copy.expires_s - now_s) / 2))
        # A non-leader checks only for a specific reason, and repeats while that reason lasts.
        is_mine = self.is_leading or copy.failures or self._is_late(copy, now_s)
        copy.next_s = now_s + delay_s if is_mine else NEVER_S
        if copy.is_notified:
            copy.is_notified, copy.next_s = False, now_s

    def hear(self, stale_s: Mapping[WireName, float], now_s: float) -> None:
        """Apply the leader's status report.  *stale_s* gives the age of the last successful check
        for each stale zone; all other zones are up to date."""
        self.heard_s = now_s
        for apex, copy in self.zones.items():
            copy.good_s = max(copy.good_s, now_s - stale_s.get(apex, 0.0))

    def recall(self, saved_ms: Mapping[WireName, int], now_s: float, now_ms: int) -> None:
        """Apply the Unix times of the last successful checks that were saved before a restart. This
        makes zones younger only if the system clock was ahead at the start, and has been corrected
        to *now_ms*."""
        for apex, good_ms in saved_ms.items():
            if (copy := self.zones.get(apex)) and good_ms <= now_ms:
                copy.good_s = max(copy.good_s, now_s - (now_ms - good_ms) / 1000)

    def stale(self, now_s: float) -> dict[WireName, float] | None:
        """Return the age of the last successful check for each zone that is failing, unchecked or
        overdue.  Return None if there are more than `STALE_MAX`."""
        found = {
            apex: now_s - copy.good_s
            for apex, copy in self.zones.items()
            if copy.failures or not copy.is_checked or copy.is_overdue(now_s)
        }
        return found if len(found) <= STALE_MAX else None

    def expired(self, now_s: float) -> list[WireName]:
        """Return the zones that are too old to be served."""
        return [apex for apex, copy in self.zones.items() if now_s >= copy.expires_s]

    def is_expired_in_cluster(self, copy: ZoneProgress, now_s: float) -> bool:
        """Return whether the zone has expired on the leader too.  A node that was stopped or cut
        off may only have missed the successful checks."""
        is_informed = self.is_leading or now_s - self.heard_s <= REPORT_VALID_S
        return is_informed and now_s >= copy.expires_s

    def alarms(self, now_s: float) -> Iterator[tuple[str, AlarmText]]:
        """Yield (zone name, alarm message) for each zone that needs an operator's attention."""
        for apex, copy in self.zones.items():
            name = name_text(apex)
            age_s, timers = now_s - copy.good_s, copy.timers
            is_old = timers is not None and age_s > timers.expire_s / 2
            # Another node may have reached the primaries.
            is_stale = copy.is_behind or age_s > (timers.retry_s if timers else 0)
            is_failing = copy.failures >= FAILURES_MIN and is_stale
            if copy.is_lower:
                what = f"the zone {name}: {copy.problem}.{_expiry(name, copy, now_s)}"
                hint = f"To accept the lower serial without waiting for expiry: RETRANSFER {name}"
                summary = f"The secondary zone {name} is not updated: {copy.problem}"
                yield name, AlarmText(f"{what} {hint}", summary)
            elif is_failing or is_old:
                what = f"the zone {name} is not kept up to date: "
                why = AlarmText.of(copy.problem or _NOT_REFRESHED)
                yield name, AlarmText.of(what, why.without_stop(), ".", _expiry(name, copy, now_s))

    def states(self, now_s: float, now_ms: int) -> Iterator[CopyState]:
        """Yield the state of each zone; *now_ms* is Unix time."""
        for apex, copy in self.zones.items():
            is_due = copy.next_s != NEVER_S
            yield CopyState(
                name_text(apex), copy.serial, now_ms - int((now_s - copy.good_s) * 1000),
                now_ms + int((copy.next_s - now_s) * 1000) if is_due else 0,
                copy.primary, str(copy.problem), copy.is_lower, now_s >= copy.expires_s,
            )  # fmt: skip


def _expiry(name: str, copy: ZoneProgress, now_s: float) -> str:
    left_s = copy.expires_s - now_s
    if copy.timers is None:
        return ""
    if left_s <= 0 and name == ".":
        return " It has EXPIRED, so the resolver asks the root servers."
    if left_s <= 0:
        return " It has EXPIRED: queries for it get SERVFAIL."
    left = f"{left_s / 86_400:.1f} days" if left_s > 86_400 else f"{left_s / 3600:.1f} hours"
    return f" It expires in {left}."
