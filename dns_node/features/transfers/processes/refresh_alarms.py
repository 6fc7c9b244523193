"""The alarms about secondary zones that are not kept up to date. If many zones with the same first
primary fail, they share one alarm."""

from collections.abc import Iterator, Set
from dataclasses import replace
from functools import partial
from itertools import islice
from math import ceil
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.printable import counted
from dns_node.features.transfers.processes.copy_list import ZoneAlarm
from dns_node.features.transfers.processes.zone_progress import ZoneProgress
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import AlarmKind, Alarms, Audience, Place, Subject, Urgency
from dns_node.wire.names import ROOT, name_text
from dns_node.wire.rrset import WireName

NOT_REFRESHED: Final = AlarmKind("copy", Audience.CLUSTER, Place("secondary_zone"))
EXPIRED: Final = AlarmKind(
    "copies expired",
    Audience.CLUSTER,
    Place("zones"),
    Urgency.OUTAGE,
    ended="no secondary zone is expired any more",
)
_NO_CAUSE: Final = "no refresh has succeeded for a long time, here or at its primary"


class RefreshAlarms:
    """The zones that need an operator's attention."""

    def __init__(self) -> None:
        self._failing: dict[str, dict[WireName, ZoneProgress]] = {}
        """The zones, by their first primaries."""
        self._places: dict[WireName, str] = {}
        self._groups: dict[str, AlarmGroup[WireName]] = {}

    def mark(self, copy: ZoneProgress, *, is_alarming: bool) -> None:
        """Note whether the zone *copy* needs attention."""
        primary = copy.primaries[0] if copy.primaries and not copy.is_taken else "elsewhere"
        place = str(primary)[:50] if is_alarming else None
        if place != self._places.get(copy.apex):
            self.discard(copy.apex)
            if place:
                self._places[copy.apex] = place
                self._failing.setdefault(place, {})[copy.apex] = copy

    def discard(self, apex: WireName) -> None:
        """End the alarm for the zone at *apex*."""
        if place := self._places.pop(apex, None):
            del self._failing[place][apex]
            if not self._failing[place]:
                del self._failing[place]
                self._groups.pop(place, None)

    def active(self, known: Alarms, now_s: float) -> Iterator[ZoneAlarm]:
        """Yield the alarms. Zones return to those that *known* remembers; see `AlarmGroup`."""
        for place, zones in self._failing.items():
            if place not in self._groups:
                kind = replace(NOT_REFRESHED, group=f"copies from {place}")
                what = f"secondary zones from {place} are not kept up to date"
                self._groups[place] = AlarmGroup(known, kind, what, name_text)
            texts = self._groups[place].texts(zones, partial(_describe, zones, now_s))
            for subject, text in texts.items():
                assert isinstance(text, AlarmText)
                yield ZoneAlarm(subject.detail, subject.kind.group, text.as_hint(), text.items)


def describe_expired(apexes: Set[WireName]) -> str:
    """Return the text of the alarm `EXPIRED`, or ''. The resolver can do without the root zone."""
    names = [name_text(apex) for apex in islice(apexes, 4) if apex != ROOT]
    if not names:
        return ""
    zones = counted(len(apexes) - (ROOT in apexes), "secondary zone")
    return f"EXPIRED: queries get SERVFAIL in {zones}, such as {', '.join(sorted(names))}"


def restore_alarm(alarm: ZoneAlarm) -> tuple[Subject, AlarmText]:
    """Return the subject and the text of an *alarm* that the transfer process has sent."""
    kind, text = replace(NOT_REFRESHED, group=alarm.group), AlarmText.of(alarm.text)
    text.items = alarm.items
    return kind.about(alarm.zone) if alarm.zone else kind.about_group(), text


def _describe(zones: dict[WireName, ZoneProgress], now_s: float, apex: WireName) -> AlarmText:
    copy = zones[apex]
    name, problem = name_text(apex), copy.problem
    if copy.result and copy.result.is_lower:
        what = f"the zone {name}: {problem}.{_expiry(name, copy, now_s)}"
        hint = f"To accept the lower serial without waiting for expiry: RETRANSFER {name}"
        return AlarmText(f"{what} {hint}", f"The secondary zone {name} is not updated: {problem}")
    what, why = f"the zone {name} is not kept up to date: ", AlarmText.of(problem or _NO_CAUSE)
    return AlarmText.of(what, why.without_stop(), ".", _expiry(name, copy, now_s))


def _expiry(name: str, copy: ZoneProgress, now_s: float) -> str:
    left_s = copy.expires_s - now_s
    if copy.timers is None:
        return ""
    if left_s <= 0 and name == ".":
        return " It has EXPIRED, so the resolver asks the root servers."
    if left_s <= 0:
        return " It has EXPIRED: queries for it get SERVFAIL."
    if left_s > 86_400:
        return f" It expires in {left_s / 86_400:.1f} days."
    left = f"{left_s / 3600:.1f} hours" if left_s > 3600 else counted(ceil(left_s / 60), "minute")
    return f" It expires in {left}."
