"""The alarms about secondary zones that are not kept up to date.

If many zones with the same primaries fail, they share one alarm. A zone stays under its first alarm
until it has recovered, so no alarm ends while its cause lasts.
"""

from collections.abc import Iterator, Set
from dataclasses import dataclass, field
from itertools import islice
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.printable import counted
from dns_node.features.transfers.processes.refresh_queues import Primaries
from dns_node.features.transfers.processes.zone_progress import ZoneProgress
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

NAMED_MAX: Final = 3
"""Maximum number of zones with the same primaries that have alarms of their own."""
_NOT_REFRESHED: Final = "no refresh has succeeded for a long time, here or at its primary"


@dataclass
class _Failing:
    """The failing zones that have the same primaries."""

    named: dict[WireName, ZoneProgress] = field(default_factory=dict)
    others: dict[WireName, ZoneProgress] = field(default_factory=dict)
    is_grouped: bool = False
    """Whether *others* have a common alarm. Otherwise they are new."""


class RefreshAlarms:
    """The zones that need an operator's attention. Some of them may be among the *expired*."""

    def __init__(self, expired: Set[WireName]):
        self._expired = expired
        self._failing: dict[Primaries, _Failing] = {}
        self._places: dict[WireName, Primaries] = {}

    def mark(self, copy: ZoneProgress, *, is_alarming: bool) -> None:
        """Note whether the zone *copy* needs attention."""
        place = self._places.get(copy.apex)
        if place is not None and (not is_alarming or place != copy.primaries):
            self.discard(copy.apex)
        if is_alarming and copy.apex not in self._places:
            self._places[copy.apex] = copy.primaries
            self._failing.setdefault(copy.primaries, _Failing()).others[copy.apex] = copy

    def discard(self, apex: WireName) -> None:
        """End the alarm for the zone at *apex*."""
        if (primaries := self._places.pop(apex, None)) is not None:
            failing = self._failing[primaries]
            del (failing.named if apex in failing.named else failing.others)[apex]
            failing.is_grouped &= bool(failing.others)
            if not (failing.named or failing.others):
                del self._failing[primaries]

    def of_zones(self, now_s: float) -> Iterator[tuple[str, AlarmText]]:
        """Yield (zone name, message) for each zone that has an alarm of its own."""
        self._assign_new()
        for failing in self._failing.values():
            for apex, copy in failing.named.items():
                yield name_text(apex), _describe(copy, now_s)

    def of_groups(self, now_s: float) -> Iterator[tuple[str, AlarmText]]:
        """Yield (primaries, message) for each alarm that zones share."""
        self._assign_new()
        for primaries, failing in self._failing.items():
            if not (zones := failing.others):
                continue
            name = ", ".join(map(str, primaries)) or "primaries with an unreadable key"
            examples = ", ".join(map(name_text, islice(zones, NAMED_MAX)))
            what = f"refreshing fails for {counted(len(zones), 'secondary zone')} from {name}"
            what += f", such as {examples}"
            if count := len(zones.keys() & self._expired):
                what += f" ({count} EXPIRED: queries get SERVFAIL)"
            example = _describe(next(iter(zones.values())), now_s)
            yield name, AlarmText.of(what, "; ", example)

    def _assign_new(self) -> None:
        for failing in self._failing.values():
            failing.is_grouped |= len(failing.named) + len(failing.others) > NAMED_MAX
            if not failing.is_grouped:
                failing.named |= failing.others
                failing.others = {}


def _describe(copy: ZoneProgress, now_s: float) -> AlarmText:
    name, problem = name_text(copy.apex), copy.problem
    if copy.result and copy.result.is_lower:
        what = f"the zone {name}: {problem}.{_expiry(name, copy, now_s)}"
        hint = f"To accept the lower serial without waiting for expiry: RETRANSFER {name}"
        return AlarmText(f"{what} {hint}", f"The secondary zone {name} is not updated: {problem}")
    what, why = f"the zone {name} is not kept up to date: ", AlarmText.of(problem or _NOT_REFRESHED)
    return AlarmText.of(what, why.without_stop(), ".", _expiry(name, copy, now_s))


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
