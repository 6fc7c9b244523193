"""The daily check of all zones, and its alarms.

The leader checks one zone after the other. A zone with findings is *watched*: it is checked again
soon, to rule out a passing fault, and then regularly until the mistake is gone. A node that loses
the leadership keeps watching its zones, so that no alarm ends while its cause remains.
"""

import math
from collections import deque
from collections.abc import Callable, Container
from dataclasses import dataclass, field
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.diagnostics.printable import counted
from dns_node.features.zone_checks.acknowledgements import read_acknowledged
from dns_node.features.zone_checks.checker import ZoneChecker, has_host_names
from dns_node.features.zone_checks.findings import Finding, FindingKind, host_text
from dns_node.service.actions.errors import ActionError
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, alarm_check
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import ancestors, name_text, parse_name
from dns_node.wire.rrset import WireName

TASK: Final = "the daily check"
MISTAKES: Final = AlarmKind("zone check", Audience.CLUSTER, Place("zone_check"))
MORE_MISTAKES: Final = AlarmKind("zone checks of other zones", Audience.CLUSTER, Place("zones"))
INCOMPLETE: Final = AlarmKind("zone checks incomplete", Audience.CLUSTER, Place("zones"))
DAY_S: Final = 86_400.0
CONFIRM_S: Final = 60.0
"""Delay before a new finding is confirmed, and before a watched zone that changed is checked."""
RECHECK_S: Final = 900.0
SWEEP_S: Final = 10.0
"""Interval at which the watched zones are searched for those that are due."""
ALARMS_MAX: Final = 10
"""Number of zones that get an alarm of their own; the others share one."""
MISTAKES_MAX: Final = 100
"""Number of mistakes that are remembered per zone."""

_OBSTACLES: Final = (FindingKind.PARENT_UNCHECKED, FindingKind.LOOKUP_FAILED)
"""The kinds of unchecked findings that raise an alarm. The others, such as an IPv6 address for a
node without IPv6, are lasting limits and not faults."""


def _identity(finding: Finding) -> tuple[FindingKind, str, str]:
    return finding.kind, finding.name, finding.address


@dataclass(slots=True)
class _Watched:
    """A zone as of its last check. *suspected* are the findings that were seen only once.
    *confirmed* are the mistakes that were seen twice in a row, and have not been seen to end.
    *obstacles* say what could not be checked because of a fault, also twice in a row.
    Findings whose ids are *acknowledged* stay in these lists, but raise no alarm."""

    serial: int = -1
    checked_s: float = 0.0
    suspected: list[Finding] = field(default_factory=list)
    confirmed: list[Finding] = field(default_factory=list)
    obstacles: list[Finding] = field(default_factory=list)
    acknowledged: Container[str] = ()

    def unacknowledged(self, findings: list[Finding]) -> list[Finding]:
        """Return those *findings* that may raise an alarm."""
        return [each for each in findings if each.id not in self.acknowledged]

    def update(self, findings: list[Finding]) -> None:
        """Take in the *findings* of a new check."""
        findings = sorted(findings, key=lambda each: each.id in self.acknowledged)
        known = set(map(_identity, self.suspected + self.confirmed + self.obstacles))
        mistakes = [each for each in findings if each.is_mistake][:MISTAKES_MAX]
        obstacles = [each for each in findings if each.kind in _OBSTACLES][:MISTAKES_MAX]
        unchecked = [each for each in findings if each.severity == "unchecked"]
        present = set(map(_identity, mistakes))
        undecided = [
            old
            for old in self.confirmed
            if _identity(old) not in present and any(each.leaves_open(old) for each in unchecked)
        ]
        self.confirmed = [each for each in mistakes if _identity(each) in known] + undecided
        self.obstacles = [each for each in obstacles if _identity(each) in known]
        self.suspected = [each for each in mistakes + obstacles if _identity(each) not in known]

    def is_due(self, serial: int, now_s: float) -> bool:
        """Return whether the zone, which now has *serial*, should be checked again."""
        if not self.unacknowledged(self.suspected + self.confirmed + self.obstacles):
            return now_s - self.checked_s >= DAY_S
        is_urgent = bool(self.suspected) or serial != self.serial
        return now_s - self.checked_s >= (CONFIRM_S if is_urgent else RECHECK_S)


class DailyChecks:
    """Checks all zones daily while `zone_checks.daily` is on. *seconds* is a monotonic clock."""

    def __init__(
        self, seconds: Callable[[], float], api: NodeApi, is_leading: Callable[[], bool],
        checker: ZoneChecker,
    ):  # fmt: skip
        self._seconds, self._api, self._is_leading = seconds, api, is_leading
        self._checker = checker
        self._waiting: deque[WireName] = deque()
        """The zones that today's run has yet to check."""
        self._due: deque[WireName] = deque()
        """The watched zones that are to be checked again."""
        self._watched: dict[WireName, _Watched] = {}
        self._next_run_s = self._next_sweep_s = -math.inf
        checker.checked.add_listener(self._on_checked)

    def has_work(self) -> bool:
        """Return whether the daily check is on, or has only just been turned off."""
        return self._api.settings.zone_checks.daily or bool(self._watched)

    @task(TASK, interval_s=1.0, has_work=has_work, audience=Audience.CLUSTER)
    async def look(self) -> None:
        """Check the next zones that are due. The interval limits the load on other servers."""
        if not self._api.settings.zone_checks.daily or self._api.quiet_reason():
            self._waiting.clear()
            self._due.clear()
            self._watched.clear()
            self._next_run_s = -math.inf
        elif not self._api.waiting():
            await self._work()

    async def _work(self) -> None:
        now_s = self._seconds()
        if not self._due and now_s >= self._next_sweep_s:
            self._next_sweep_s = now_s + SWEEP_S
            self._sweep(now_s)
        if self._due:
            await self._check_next(self._due)
        if not self._is_leading():
            return
        if not self._waiting and now_s >= self._next_run_s:
            self._waiting.extend(await self._api.store.plan(TASK, _list_zones))
            self._next_run_s = now_s + DAY_S
        if self._waiting:
            await self._check_next(self._waiting)

    def _sweep(self, now_s: float) -> None:
        with self._api.store.snapshot() as snapshot:
            ignored = self._ignored()
            for apex, watched in list(self._watched.items()):
                header = snapshot.zone(apex)
                watched.acknowledged = set(read_acknowledged(snapshot, apex))
                if header is None or header.is_suspended or not ignored.isdisjoint(ancestors(apex)):
                    del self._watched[apex]
                elif watched.is_due(header.serial, now_s):
                    self._due.append(apex)

    def _ignored(self) -> set[WireName]:
        return set(map(parse_name, self._api.settings.zone_checks.ignored_zones))

    async def _check_next(self, queue: deque[WireName]) -> None:
        apex = queue.popleft()
        if not self._ignored().isdisjoint(ancestors(apex)):
            return
        try:
            serial = self._serial_of(apex)
            findings, _ = await self._checker.check(apex, TASK)
        except (ActionError, InputError):  # The zone has been deleted.
            self._watched.pop(apex, None)
        except StoreError:  # The store may be behind, which has an alarm of its own.
            queue.append(apex)
        else:
            self._record(apex, serial, findings)

    def _serial_of(self, apex: WireName) -> int:
        with self._api.store.snapshot() as snapshot:
            header = snapshot.zone(apex)
        return header.serial if header else -1

    def _on_checked(self, apex: WireName, findings: list[Finding]) -> None:
        """Let a user's check end an alarm at once."""
        if apex in self._watched:
            self._record(apex, self._serial_of(apex), findings)

    def _record(self, apex: WireName, serial: int, findings: list[Finding]) -> None:
        watched = self._watched.setdefault(apex, _Watched())
        watched.serial, watched.checked_s = serial, self._seconds()
        with self._api.store.snapshot() as snapshot:
            watched.acknowledged = set(read_acknowledged(snapshot, apex))
        watched.update(findings)
        if not (watched.suspected or watched.confirmed or watched.obstacles):
            del self._watched[apex]

    @alarm_check(may_begin=lambda self: bool(self._watched))
    def problems(self) -> dict[Subject, str]:
        """Return alarms, by subject, for zones with mistakes and zones that can't be checked."""
        faulty = [
            (apex, mistakes)
            for apex, each in self._watched.items()
            if (mistakes := each.unacknowledged(each.confirmed))
        ]
        alarms: dict[Subject, str] = {
            MISTAKES.about(name_text(apex)): _describe(apex, mistakes)
            for apex, mistakes in faulty[:ALARMS_MAX]
        }
        if others := faulty[ALARMS_MAX:]:
            names = ", ".join(host_text(apex) for apex, _ in others[:ALARMS_MAX])
            alarms[MORE_MISTAKES.about()] = (
                f"the daily check found mistakes in {counted(len(others), 'more zone')}, among "
                f"them {names}. Check each of them to see what to do."
            )
        by_zone = (each.unacknowledged(each.obstacles) for each in self._watched.values())
        if obstacles := [each[0] for each in by_zone if each]:
            alarms[INCOMPLETE.about()] = (
                f"the daily check is incomplete for {counted(len(obstacles), 'zone')}. "
                f"{obstacles[0].text} {obstacles[0].hint}"
            )
        return alarms


def _list_zones(snapshot: LmdbReader) -> list[WireName]:
    return [
        apex
        for apex, header in snapshot.zones()
        if has_host_names(header) and not header.is_suspended
    ]


def _describe(apex: WireName, mistakes: list[Finding]) -> AlarmText:
    count = counted(len(mistakes), "mistake") if len(mistakes) < MISTAKES_MAX else "many mistakes"
    return AlarmText.with_hints(
        f"the daily check found {count} in {host_text(apex)}. {mistakes[0].text}",
        console=f"CHECK {name_text(apex)} says what to do.",
    )
