"""The refresh schedule of a node's secondary zones.  Time and randomness are passed in.

The leader checks each zone according to its SOA timers.  Other nodes check a zone when they receive
a NOTIFY, or when the leader has not reached the primaries for a long time.  Each node computes a
zone's expiry from the last successful check that it has made or heard of. A new version in the
store says nothing about that, because the node may only be catching up.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from functools import lru_cache
from itertools import compress
from typing import Any, Final
from zlib import crc32

from dns_node.features.transfers.processes.refresh_alarms import RefreshAlarms
from dns_node.features.transfers.processes.refresh_queues import Reason, RefreshQueues
from dns_node.features.transfers.processes.zone_progress import (
    FOLLOWER_TIMEOUT,
    NEVER_S,
    CheckResult,
    ZoneProgress,
)
from dns_node.system.due_times import DueTimes
from dns_node.transfers.refresh import WAIT_S_MIN, wait_s
from dns_node.transfers.secondary_zone_state import BUCKETS, STALE_MAX, UNKNOWN_AGE_S, CopyState
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import SoaTimers

LATE_S_MIN: Final = 20
DELAYED_S: Final = 10.0
"""The leader reports a zone as stale if its check has been due for this long."""
EARLY_CHECKS_MAX: Final = 1000
"""Number of zones that a new leader checks before they are due, in case it has missed a NOTIFY."""
REVIEWS_PER_S: Final = 50
"""The most zones a second whose saved state a non-leader renews from the leader's reports."""
BUCKETS_AT_ONCE: Final = 32
REPORT_VALID_S: Final = 15.0
"""How long other nodes rely on the leader's report that a zone has expired."""

_shared: Final[Any] = lru_cache(maxsize=256)(lambda value: value)
"""Returns a recent object that equals its argument, so that many zones hold only one."""


class RefreshSchedule:
    """The refresh state of all secondary zones. A zone is looked at only when something happens to
    it, or when its time has come."""

    def __init__(self) -> None:
        self.zones: dict[WireName, ZoneProgress] = {}
        self.is_leading = False
        self.queues = RefreshQueues()
        self.unsaved: set[WireName] = set()
        """The zones whose `state` may have changed. The caller removes them."""
        self.lacking: set[WireName] = set()
        self.expired: set[WireName] = set()
        self.failing: set[WireName] = set()
        self.ageless: set[WireName] = set()
        """The failing zones whose age is only assumed."""
        self.alarms = RefreshAlarms()
        self._early_checks = 0
        self._buckets = defaultdict[int, list[ZoneProgress]](list)
        self._times = DueTimes[int]()
        """By bucket, the earliest `review_s`. An entry for each zone would double its memory."""
        self._stale = defaultdict[int, set[WireName]](set)
        """By bucket, the zones that the leader's reports don't confirm."""
        self._heard_s = [-NEVER_S] * BUCKETS
        """By bucket, the time of the leader's last report."""

    def follow(self, new: ZoneProgress, now_s: float) -> None:
        """Add the zone *new*. If it is known, only take its source and its version."""
        if (copy := self.zones.setdefault(new.apex, new)) is new:
            self._buckets[_bucket(new.apex)].append(new)
            copy.next_s = self._first_check_s(copy, now_s, 0.0)
        elif (copy.primaries, copy.key, copy.is_taken) != (new.primaries, new.key, new.is_taken):
            copy.failures, copy.result, copy.reported = 0, None, ""
            copy.next_s = now_s if self.is_leading or copy.is_notified else NEVER_S
            copy.is_notified |= copy.is_busy
        copy.primaries, copy.key, copy.is_taken = _shared(new.primaries), new.key, new.is_taken
        copy.catalog, copy.is_provisional = _shared(new.catalog), new.is_provisional
        self.see(copy, new.serial, new.timers, now_s)

    def drop(self, apex: WireName) -> None:
        """Forget a zone that is no longer a secondary zone."""
        if copy := self.zones.pop(apex, None):
            self._buckets[_bucket(apex)].remove(copy)
        self.queues.release(apex, 0.0)
        marks = self.lacking, self.expired, self.failing, self.ageless, self.unsaved
        for each in (*marks, self._stale[_bucket(apex)], self.queues, self.alarms):
            each.discard(apex)

    def lead(self, is_leading: bool, now_s: float, rng: float = 0.0) -> None:
        """Start or stop the periodic checks when leadership changes."""
        if is_leading != self.is_leading:
            self.is_leading, self._early_checks = is_leading, 0
            for copy in self.zones.values():
                self._apply_report(copy).add(copy.apex)
                copy.next_s = self._first_check_s(copy, now_s, rng)
                self.queues.discard(copy.apex)
                self._review_at(copy, now_s)
            self._heard_s = [-NEVER_S] * BUCKETS

    def _first_check_s(self, copy: ZoneProgress, now_s: float, rng: float) -> float:
        """Return the time of the first check in this node's present role."""
        copy.is_checked = False
        if not (self.is_leading or copy.is_notified):
            return NEVER_S
        self._early_checks += 1
        is_doubtful = copy.is_notified or copy.is_assumed or copy.problem
        if copy.timers is None or is_doubtful or self._early_checks <= EARLY_CHECKS_MAX:
            return now_s
        bucket = _bucket(copy.apex)
        share = (bucket / BUCKETS + rng) % 1
        due_s = copy.good_s + wait_s(copy.timers, 0, share)
        if copy.good_s == self._heard_s[bucket]:
            due_s = now_s + share * (due_s - now_s)  # The report did not say when it is due.
        copy.is_checked = due_s > now_s
        return max(now_s, due_s)

    def see(
        self, copy: ZoneProgress, serial: int | None, timers: SoaTimers | None, now_s: float
    ) -> None:
        """Record the zone's version in the store. On the leader, which never has to catch up, a
        changed serial counts as a successful check."""
        if serial != copy.serial and (self.is_leading or None in (serial, copy.serial)):
            copy.good_s, copy.is_assumed = now_s, not self.is_leading
        copy.serial, copy.timers = serial, _shared(timers)
        if copy.next_s != NEVER_S:
            # Another node may have transferred a version with shorter timers.
            copy.next_s = min(copy.next_s, now_s + wait_s(timers, copy.failures, 0.0))
        self._review(copy, now_s)

    def advance(self, now_s: float) -> bool:
        """Look at some zones whose time has come. Return whether more of them remain."""
        for bucket in self._times.take(now_s, BUCKETS_AT_ONCE):
            copies = self._buckets[bucket]
            for copy in [each for each in copies if each.review_s <= now_s]:
                self._review(copy, now_s)
            self._times.schedule(bucket, min([each.review_s for each in copies], default=NEVER_S))
        return self._times.next_s <= now_s

    def begin(self, now_s: float) -> Iterator[ZoneProgress]:
        """Yield the zones whose checks begin now. Call `end` for each."""
        for apex in self.queues.take(now_s):
            copy = self.zones[apex]
            copy.is_busy, copy.is_notified = True, False
            yield copy

    def join(self, first: ZoneProgress) -> list[ZoneProgress]:
        """Return new zones whose checks begin along with that of *first*, if that is new too. Call
        `end` or `put_back` for each."""
        companions = (self.zones[apex] for apex in self.queues.companions(first.apex))
        others = [copy for copy in companions if copy.is_new] if first.is_new else []
        for copy in others:
            copy.is_busy = True
            self.queues.discard(copy.apex)
        return others

    def put_back(self, copy: ZoneProgress, now_s: float, *, has_failed: bool) -> None:
        """Queue a zone again whose check has no result. If it *has_failed*, it is checked alone."""
        self.queues.release(copy.apex, now_s)
        copy.is_busy, copy.is_notified = False, copy.is_notified or has_failed
        self._review(copy, now_s)

    def _apply_report(self, copy: ZoneProgress) -> set[WireName]:
        """Renew the zone if the leader's last report confirms it. Return its stale bucket."""
        bucket = _bucket(copy.apex)
        if copy.apex not in self._stale[bucket] and copy.good_s <= self._heard_s[bucket]:
            copy.good_s, copy.is_assumed, copy.reported = self._heard_s[bucket], False, ""
        return self._stale[bucket]

    def _review(self, copy: ZoneProgress, now_s: float) -> None:
        """Bring all that follows from the state of *copy* up to date."""
        apex = copy.apex
        if self.zones.get(apex) is not copy:
            return  # The zone was dropped during its check.
        stale = self._apply_report(copy)
        overdue_s, expires_s, alarm_s = copy.overdue_s, copy.expires_s, copy.alarm_s
        doubtful_s = copy.next_s + DELAYED_S if copy.is_checked and not copy.failures else now_s
        awaits_report = apex in stale or copy.is_assumed
        is_unconfirmed = now_s >= doubtful_s if self.is_leading else awaits_report
        for marked, is_marked in (
            (stale, is_unconfirmed or now_s >= min(overdue_s, alarm_s)),
            (self.lacking, copy.serial is None),
            (self.expired, now_s >= expires_s),
            (self.failing, copy.failures),
            (self.ageless, copy.is_assumed and copy.failures and copy.timers),
        ):
            (marked.add if is_marked else marked.discard)(apex)
            if not marked:
                marked.clear()  # An emptied set keeps its size.
        self.alarms.mark(copy, is_alarming=now_s >= alarm_s)
        check_s = self._late_s(copy) if copy.next_s == NEVER_S else copy.next_s
        if check_s > now_s or copy.is_busy or not copy.primaries:
            self.queues.discard(apex)
        elif copy.is_notified or copy.timers is None:
            reason = Reason.NOTIFIED if copy.is_notified else Reason.MISSING
            self.queues.add(apex, copy.primaries, reason, now_s, 0)
        else:
            timeout_s = 0 if now_s >= expires_s else copy.timers.refresh_s
            self.queues.add(apex, copy.primaries, Reason.REFRESH, now_s, timeout_s)
        save_s = NEVER_S if self.is_leading else now_s + 2 + len(self.zones) / REVIEWS_PER_S
        times_s = check_s, doubtful_s, overdue_s, expires_s, alarm_s, save_s, NEVER_S
        self._review_at(copy, min([each for each in times_s if each > now_s]))
        self.unsaved.add(apex)

    def _review_at(self, copy: ZoneProgress, review_s: float) -> None:
        copy.review_s, bucket = review_s, _bucket(copy.apex)
        if review_s < self._times.due_s(bucket):
            self._times.schedule(bucket, review_s)

    def _late_s(self, copy: ZoneProgress) -> float:
        # The leader gets the time to go through all zones, as it must for their first transfer.
        round_s = len(self.zones) / REVIEWS_PER_S
        if copy.timers and copy.is_assumed:  # The leader may not have this zone in its list.
            return copy.good_s + LATE_S_MIN + round_s
        refresh_s = round_s if copy.timers is None else copy.timers.refresh_s
        return copy.good_s + FOLLOWER_TIMEOUT * max(LATE_S_MIN, refresh_s)

    def tell(self, copy: ZoneProgress, address: str, now_s: float) -> None:
        """Schedule an immediate check of the zone, starting with the primary at *address*."""
        copy.notified_by, copy.next_s, copy.is_notified = _shared(address), now_s, True
        self._review(copy, now_s)

    def end(self, copy: ZoneProgress, result: CheckResult, now_s: float, rng: float) -> None:
        """Record the *result* of a check and schedule the next."""
        self.queues.release(copy.apex, now_s, result.problem)
        copy.is_busy, copy.is_checked, copy.result = False, True, _shared(result)
        copy.failures = copy.failures + 1 if result.problem else 0
        if not result.problem or result.is_behind:
            known_s = -NEVER_S if copy.is_assumed else copy.good_s
            copy.good_s, copy.saved_ms = max(known_s, now_s - result.age_s), 0
            copy.is_assumed, copy.reported = False, ""
        delay_s = wait_s(copy.timers, copy.failures, rng)
        if now_s < copy.expires_s:
            # Check shortly before and after expiry, to avoid an outage or to keep it short.
            delay_s = min(delay_s, max(WAIT_S_MIN, (copy.expires_s - now_s) / 2))
        # A non-leader checks only for a specific reason, and repeats while that reason lasts.
        is_mine = self.is_leading or copy.failures or now_s >= self._late_s(copy)
        if copy.is_notified:
            copy.next_s = now_s
        else:
            copy.next_s, copy.notified_by = now_s + delay_s if is_mine else NEVER_S, ""
        self._review(copy, now_s)

    def hear(
        self,
        stale_s: Mapping[WireName, float],
        now_s: float,
        buckets: range = range(BUCKETS),
        problems: Mapping[WireName, str] = {},
    ) -> None:
        """Apply the leader's report about the zones in *buckets*.  *stale_s* gives the age of the
        last successful check for each stale zone; all other zones are up to date. The leader takes
        only the ages that it lacks from the report of another node."""
        if self.is_leading:
            for apex in self.ageless & stale_s.keys():
                _take_age(self.zones[apex], stale_s[apex], now_s)
                self._review(self.zones[apex], now_s)
            return
        changed = [a for each in buckets for a in self._stale.get(each, ()) if a not in stale_s]
        for apex in changed:
            self._stale[_bucket(apex)].remove(apex)
        for apex, age_s in stale_s.items():
            if copy := self.zones.get(apex):
                self._apply_report(copy)
                before = copy.good_s, copy.reported
                _take_age(copy, age_s, now_s)
                copy.reported = _shared(problems.get(apex, ""))
                if (copy.good_s, copy.reported) != before:
                    changed.append(apex)
            self._stale[_bucket(apex)].add(apex)
        self._heard_s[buckets.start : buckets.stop] = [now_s] * len(buckets)
        for copy in filter(None, map(self.zones.get, changed)):
            self._review(copy, now_s)

    def recall(self, now_s: float, now_ms: int) -> None:
        """Follow a jump of the system clock to *now_ms*. This makes zones younger only if the clock
        was ahead at the start, when their saved times were read."""
        for copy in self.zones.values():
            if 0 < copy.saved_ms <= now_ms:
                copy.good_s = max(copy.good_s, now_s - (now_ms - copy.saved_ms) / 1000)
            self._review_at(copy, now_s)

    def stale(self, now_s: float, start: int = 0) -> tuple[dict[WireName, float], range]:
        """Return the age of the last successful check for the zones that are failing, unchecked or
        overdue, and their buckets: from *start* on, as many as `STALE_MAX` zones allow."""
        found: list[WireName] = []
        end = BUCKETS
        for bucket in sorted(compress(self._stale, self._stale.values())):
            stale = self._stale[bucket] if bucket >= start else ()
            if found and len(found) + len(stale) > STALE_MAX:
                end = bucket
                break
            found += stale
        copies = filter(None, map(self.zones.get, found))
        return {copy.apex: _age_s(copy, now_s) for copy in copies}, range(start, end)

    def is_expired_in_cluster(self, copy: ZoneProgress, now_s: float) -> bool:
        """Return whether the zone has expired on the leader too.  A node that was stopped or cut
        off may only have missed the successful checks."""
        is_informed = self.is_leading or now_s - self._heard_s[_bucket(copy.apex)] <= REPORT_VALID_S
        return is_informed and now_s >= copy.expires_s

    def state(self, apex: WireName, now_s: float, now_ms: int) -> CopyState:
        """Return the state of a zone; *now_ms* is Unix time."""
        copy = self.zones[apex]
        result = copy.result or CheckResult("")
        return CopyState(
            name_text(apex),
            copy.serial,
            now_ms - int((now_s - copy.good_s) * 1000),
            0 if copy.next_s == NEVER_S else now_ms + int((copy.next_s - now_s) * 1000),
            result.primary,
            str(copy.problem),
            result.is_lower,
            now_s >= copy.expires_s,
            copy.is_assumed,
            name_text(copy.catalog) if copy.catalog else "",
        )


def _bucket(apex: WireName) -> int:
    """Return the bucket of a zone. All releases must agree on it, for the leader's reports."""
    return crc32(apex) % BUCKETS


def _age_s(copy: ZoneProgress, now_s: float) -> float:
    is_unknown = copy.is_assumed or copy.serial is None
    return UNKNOWN_AGE_S if is_unknown else max(0.0, now_s - copy.good_s)


def _take_age(copy: ZoneProgress, age_s: float, now_s: float) -> None:
    """Take the age that another node reports, unless this node knows of a later check."""
    if age_s < UNKNOWN_AGE_S and (copy.is_assumed or copy.good_s < now_s - age_s):
        copy.good_s, copy.is_assumed = now_s - age_s, False
