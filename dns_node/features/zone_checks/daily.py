"""The daily check of all zones, and its alarms.

The leader checks the zones in rounds. A zone with findings is *watched*: it is checked again
soon, to rule out a passing fault, and then regularly until the mistake is gone. A node that loses
the leadership keeps watching its zones, so that no alarm ends while its cause remains.
"""

from collections.abc import Callable, Container
from dataclasses import dataclass, field
from math import inf
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.diagnostics.printable import counted
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.zone_checks.acknowledgements import read_acknowledged
from dns_node.features.zone_checks.checker import ZoneChecker
from dns_node.features.zone_checks.contents import has_host_names
from dns_node.features.zone_checks.findings import Finding, FindingKind, host_text
from dns_node.service.actions.errors import ActionError
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, alarm_check
from dns_node.service.changed_zones import ChangedZones
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.zone_rounds import DAY_S, ZoneRounds
from dns_node.wire.names import ancestors, name_text, parse_name
from dns_node.wire.rrset import WireName

TASK: Final = "the daily check"
MISTAKES: Final = AlarmKind(
    "zone check", Audience.CLUSTER, Place("zone_check"), group="zone checks of other zones"
)
INCOMPLETE: Final = AlarmKind("zone checks incomplete", Audience.CLUSTER, Place("zones"))
LATE: Final = AlarmKind("zone checks late", Audience.CLUSTER, Place("zones"))
CONFIRM_S: Final = 60.0
"""Delay before a new finding is confirmed, and before a watched zone that changed is checked."""
RECHECK_S: Final = 900.0
SPACING_S: Final = 10.0
"""If many zones are watched, one of them is checked again at this interval."""
RUNNING_MAX: Final = 32
"""Number of checks at once. A check of a zone with a dead server takes up to half a minute."""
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

    def delay_s(self, serial: int, recheck_s: float) -> float:
        """Return the time from the last check of the zone, which now has *serial*, to the next."""
        if not self.unacknowledged(self.suspected + self.confirmed + self.obstacles):
            return DAY_S
        return CONFIRM_S if self.suspected or serial != self.serial else min(recheck_s, DAY_S)


class DailyChecks:
    """Checks all zones daily while `zone_checks.daily` is on. *seconds* is a monotonic clock."""

    def __init__(
        self, seconds: Callable[[], float], api: NodeApi, is_leading: Callable[[], bool],
        checker: ZoneChecker,
    ):  # fmt: skip
        self._seconds, self._api, self._is_leading = seconds, api, is_leading
        self._checker = checker
        self._rounds = ZoneRounds(seconds, self._check, RUNNING_MAX)
        self._watched: dict[WireName, _Watched] = {}
        self._changes = ChangedZones(lambda: self._watched)
        self._faulty: dict[WireName, list[Finding]] = {}
        self._blocked: dict[WireName, list[Finding]] = {}
        """The mistakes, and the obstacles, that raise alarms."""
        self._group = AlarmGroup(api.alarms, MISTAKES, "zones have mistakes", name_text)
        self._ignored: set[WireName] = set()
        checker.checked.add_listener(self._on_checked)

    def has_work(self) -> bool:
        """Return whether the daily check is on, or has only just been turned off."""
        return self._api.settings.zone_checks.daily or bool(self._watched or self._rounds.waiting)

    @task(TASK, interval_s=1.0, has_work=has_work, audience=Audience.CLUSTER)
    async def look(self) -> None:
        """Check the next zones that are due. The interval limits the load on other servers."""
        if not self._api.settings.zone_checks.daily or self._api.quiet_reason():
            self._rounds.stop()
            self._watched, self._faulty, self._blocked = {}, {}, {}
        elif not self._api.waiting():
            await self._work()

    async def _work(self) -> None:
        rounds, ignored = self._rounds, self._api.settings.zone_checks.ignored_zones
        if (apexes := set(map(parse_name, ignored))) != self._ignored:
            self._ignored = apexes
            self._changes.add(self._watched)
        with self._api.store.snapshot() as snapshot:
            changed = self._changes.next_zones(snapshot)
        for apex in filter(self._watched.__contains__, changed):
            self._review(apex)
        self._changes.finish()
        if not self._is_leading():
            rounds.waiting.clear()
            rounds.began_s = -inf
        elif not rounds.waiting and self._seconds() >= rounds.began_s + DAY_S:
            await rounds.begin(self._api, lambda _, apex, header: self._is_checked(apex, header))
        rounds.advance(1)

    def _is_checked(self, apex: WireName, header: ZoneHeader | None) -> bool:
        is_served = header is not None and has_host_names(header) and not header.is_suspended
        return is_served and self._ignored.isdisjoint(ancestors(apex))

    async def _check(self, apex: WireName, is_repeat: bool) -> None:
        if watched := self._watched.get(apex):
            watched.checked_s = self._seconds()  # A change must not start a second check meanwhile.
        try:
            header = self._api.store.shared_snapshot().zone(apex)
            if header and self._is_checked(apex, header):
                # A finding is confirmed without cached answers.
                findings, _ = await self._checker.check(apex, TASK, may_cache=not is_repeat)
                self._record(apex, header.serial, findings)
        except ActionError, InputError:  # The zone has been deleted.
            pass
        except StoreError:  # The store may be behind, which has an alarm of its own.
            self._rounds.repeats.schedule(apex, self._seconds() + CONFIRM_S)

    def _on_checked(self, apex: WireName, findings: list[Finding]) -> None:
        """Let a user's check end an alarm at once."""
        if apex in self._watched and (header := self._api.store.shared_snapshot().zone(apex)):
            self._record(apex, header.serial, findings)

    def _record(self, apex: WireName, serial: int, findings: list[Finding]) -> None:
        watched = self._watched.setdefault(apex, _Watched())
        watched.serial, watched.checked_s = serial, self._seconds()
        watched.acknowledged = set(read_acknowledged(self._api.store.shared_snapshot(), apex))
        watched.update(findings)
        self._review(apex)

    def _review(self, apex: WireName) -> None:
        """Update the alarms and the next check of a watched zone, or stop watching it."""
        watched, snapshot = self._watched[apex], self._api.store.shared_snapshot()
        header, due_s = snapshot.zone(apex), inf
        has_findings = watched.suspected or watched.confirmed or watched.obstacles
        if header and has_findings and self._is_checked(apex, header):
            watched.acknowledged = set(read_acknowledged(snapshot, apex))
            recheck_s = max(RECHECK_S, SPACING_S * len(self._watched))
            due_s = watched.checked_s + watched.delay_s(header.serial, recheck_s)
        else:
            del self._watched[apex]
            watched = _Watched()
        self._rounds.repeats.schedule(apex, due_s)
        for alarming, findings in (
            (self._faulty, watched.confirmed),
            (self._blocked, watched.obstacles),
        ):
            alarming[apex] = watched.unacknowledged(findings)
            if not alarming[apex]:
                del alarming[apex]

    @alarm_check(may_begin=lambda self: bool(self._watched or self._rounds.waiting))
    def problems(self) -> dict[Subject, str]:
        """Return alarms, by subject, for zones with mistakes and zones that can't be checked."""
        self._api.alarms.note_search(MISTAKES, is_running=bool(self._rounds.waiting))
        faulty = self._faulty
        alarms = self._group.texts(faulty, lambda apex: _describe(apex, faulty[apex]))
        if obstacles := next(iter(self._blocked.values()), None):
            alarms[INCOMPLETE.about()] = (
                f"the daily check is incomplete for {counted(len(self._blocked), 'zone')}. "
                f"{obstacles[0].text} {obstacles[0].hint}"
            )
        if text := self._rounds.describe_delay(TASK):
            alarms[LATE.about()] = text
        return alarms


def _describe(apex: WireName, mistakes: list[Finding]) -> AlarmText:
    count = counted(len(mistakes), "mistake") if len(mistakes) < MISTAKES_MAX else "many mistakes"
    return AlarmText.with_hints(
        f"the daily check found {count} in {host_text(apex)}. {mistakes[0].text}",
        console=f"CHECK {name_text(apex)} says what to do.",
    )
