"""Alarms: faults on this node that an operator must see, logged when they begin and end."""

import errno
import logging
import re
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum, IntEnum, auto
from functools import cached_property
from types import MethodType
from typing import Any, Final, Literal, Self

from msgspec import Struct

from dns_node.cluster.event import Event
from dns_node.diagnostics.alarm_text import AlarmText, summary_of
from dns_node.diagnostics.errors import DamageError, DnsNodeError, StoreError
from dns_node.service.features import Features, declare
from dns_node.system.world import Clock

PlaceKind = Literal[
    "accounts", "alias", "backups", "block_lists", "cluster", "dnssec", "history", "pool",
    "secondary_zone", "setting", "upstreams", "view", "zone_check", "zones",
]  # fmt: skip
_SINGLE_PLACES: Final = (
    "accounts", "backups", "block_lists", "cluster", "history", "upstreams", "zones",
)  # fmt: skip
"""The places that exist only once, and so have no name."""
_ZONE_PLACES: Final = "alias", "dnssec", "secondary_zone", "zone_check"


class Place(Struct, frozen=True):
    """Where to inspect or fix a problem. *name* identifies the zone, ALIAS record, pool, view or
    setting, and is empty if the alarm is not about a specific one."""

    kind: PlaceKind
    name: str = ""


class Audience(Enum):
    """Which nodes show an alarm."""

    NODE = auto()
    """Only the node that raised it: the fault is local, or each node finds it by itself."""
    CLUSTER = auto()
    """All nodes: the alarm is about work that one node does for the whole cluster."""


class Urgency(IntEnum):
    """The order in which alarms are listed, most urgent first."""

    NO_ANSWERS = auto()
    """The node does not answer DNS."""
    NO_REPLICATION = auto()
    """The node no longer follows its cluster."""
    NO_CHANGES = auto()
    """The cluster accepts no changes."""
    OUTAGE = auto()
    """Some clients, names or changes fail, or soon will."""
    NORMAL = auto()
    MINOR = auto()
    """Advice; nothing fails."""


RECHECK_S: Final = 1200.0
"""Time in which a new leader or a restarted node finds a lasting fault again."""
QUICK_RECHECK_S: Final = 30.0
"""The same for faults that a working node sees within seconds."""


@dataclass(frozen=True, slots=True)
class AlarmKind:
    """A kind of alarm, declared once as a constant in its feature.

    *subject* names the alarms in metrics and webhooks; a detail replaces its ``{}``, or else is
    appended. *place* is None if the fault can't be fixed on the web page. A fault that an
    `alarm_check` finds must last for *delay_s*. *ended* is the recovery message, in which ``{}``
    stands for the detail. *group* is the subject of the alarm that many items share; see
    `AlarmGroup`. A node that has lost track of a fault finds it again within *recheck_s*.
    """

    subject: str
    audience: Audience = Audience.NODE
    place: Place | None = None
    urgency: Urgency = Urgency.NORMAL
    delay_s: float = 0.0
    ended: str = ""
    group: str = ""
    recheck_s: float = RECHECK_S

    def about(self, detail: str = "", *, name: str | None = None) -> Subject:
        """Return the subject of the alarm about *detail*, such as a zone. If the kind's place has
        no name, it is given *name*, which defaults to *detail*."""
        place = self.place
        if place is not None and not place.name and place.kind not in _SINGLE_PLACES:
            place = Place(place.kind, detail if name is None else name)
        if "{}" in self.subject:
            return Subject(self.subject.replace("{}", detail), self, place, detail)
        return Subject(f"{self.subject} {detail}" if detail else self.subject, self, place, detail)

    def about_group(self) -> Subject:
        """Return the subject of the alarm that many items share."""
        place = Place("zones") if self.place and self.place.kind in _ZONE_PLACES else self.place
        return Subject(self.group, self, place, "")


class Subject(str):
    """The name of one alarm, with its *kind* and *place*; see `AlarmKind.about`. Convert it with
    `str` before encoding it, because msgspec rejects subclasses."""

    kind: AlarmKind
    place: Place | None
    detail: str

    def __new__(cls, text: str, kind: AlarmKind, place: Place | None, detail: str) -> Self:
        """Return *text* with the other arguments attached."""
        self = super().__new__(cls, text)
        self.kind, self.place, self.detail = kind, place, detail
        return self


def recognize(subject: str, kinds: Iterable[AlarmKind]) -> Subject:
    """Attach its kind to *subject*, which a lower layer reports as text."""
    for kind in kinds:
        if (found := kind.about(subject[len(kind.subject) + 1 :])) == subject:
            return found
    return AlarmKind(subject).about()


def origin_of(subject: str) -> str:
    """Return *subject* as the node that raised the alarm knows it, in case it was relayed."""
    return re.sub(r"\Anode \S+, ", "", subject)


def is_relayed(subject: Subject) -> bool:
    """Return whether this node shows the alarm *subject* on behalf of another node."""
    return origin_of(subject) != subject


def is_cluster_work(subject: Subject) -> bool:
    """Return whether *subject* is about work that another node may take over, or that may pause."""
    kind = subject.kind
    is_own = kind.audience is Audience.CLUSTER and kind.urgency > Urgency.NO_CHANGES
    return is_own or is_relayed(subject)


DOUBT_S: Final = 45.0
"""Time in which tasks and the polls of other nodes notice that work has moved or paused."""
_FAILURE_PREFIX: Final = "duty "


def failure_of(
    work: str, audience: Audience = Audience.NODE, place: Place | None = None, group: str = ""
) -> AlarmKind:
    """Return the kind of alarm for a failure of *work*, such as ``trimming the history``. The
    scheduler does this for tasks; features need it for single items, and for event handlers."""
    return AlarmKind(
        _FAILURE_PREFIX + work, audience, place, group=group and _FAILURE_PREFIX + group
    )


REMOVAL: Final = AlarmKind("removal", place=Place("cluster")).about()
KEYS_LOST: Final = AlarmKind(
    "keys",
    place=Place("backups"),
    urgency=Urgency.OUTAGE,
    ended="this node has the cluster key again",
).about()
DISK: Final = AlarmKind(
    "disk",
    place=Place("cluster"),
    urgency=Urgency.OUTAGE,
    ended="there is space on the disk again: this node accepts changes",
    recheck_s=QUICK_RECHECK_S,
).about()


_log = logging.getLogger("dns_node.alarm")


@dataclass(frozen=True, slots=True)
class Alarm:
    """A problem with *subject* that began at *since_ms* (Unix time); its text may change.  The
    *summary* says the same without console commands, for the web page. The alarm of a group stands
    for several *items*."""

    subject: str
    text: str
    since_ms: int
    summary: str
    kind: AlarmKind
    place: Place | None
    items: int


class Alarms:
    """The active alarms, by subject."""

    def __init__(self, clock: Clock) -> None:
        self.clock = clock
        self._alarms: dict[Subject, Alarm] = {}
        self._announced: set[Subject] = set()
        self._doubted_until_s: dict[Subject, float] = {}
        self.searched_groups: set[str] = set()
        """The groups of the kinds whose checks have not seen all items yet; see `note_search`."""
        self.remembered: dict[str, str] = {}
        """The group of each alarm that the webhook's receiver knows, by subject, unless the alarm
        has recovered. The webhook keeps this up to date."""
        self.raised: Event[[Alarm]] = Event()
        self.cleared: Event[[Alarm, str]] = Event()
        """Emitted with a cleared alarm and its recovery message."""
        self.withdrawn: Event[[Alarm, str]] = Event()
        """Emitted instead of `cleared` if the fault may last; see `doubt`."""

    def note(self, subject: Subject, text: str, ended: str = "", *, is_quiet: bool = False) -> None:
        """Raise or update the alarm *subject* with *text*, or clear it if *text* is empty. *ended*
        is an optional recovery message.

        Callers may repeat this at every check; only raising and clearing are logged. While a
        new alarm *is_quiet*, it is listed, but neither logged nor emitted.
        """
        before = self._alarms.pop(subject, None)
        doubted_until_s = None if text else self._doubted_until_s.pop(subject, None)
        if text:
            since_ms = before.since_ms if before else self.clock.time_ns() // 1_000_000
            items = text.items if isinstance(text, AlarmText) else 1
            self._alarms[subject] = Alarm(
                str(subject),
                str(text),
                since_ms,
                summary_of(text),
                subject.kind,
                subject.place,
                items,
            )
        if text and not is_quiet and subject not in self._announced:
            self._announced.add(subject)
            _log.warning("ALARM: %s", text)
            self.raised.emit(self._alarms[subject])
        elif before is not None and not text and subject in self._announced:
            self._announced.remove(subject)
            event = self.cleared
            if subject != subject.kind.group:
                ended = ended or subject.kind.ended.replace("{}", subject.detail)
            if doubted_until_s is not None and self.clock.monotonic() < doubted_until_s:
                event, ended = self.withdrawn, f"{subject}: this node no longer sees the problem"
            ended = ended or f"{subject}: recovered"
            _log.info("%s", ended)
            event.emit(before, ended)

    def doubt(self, is_affected: Callable[[Subject], bool]) -> None:
        """Announce that this node may lose track of the active alarms that *is_affected* selects,
        for example because it no longer leads. An end within `DOUBT_S` is then no recovery."""
        for subject in filter(is_affected, self._alarms):
            self._doubted_until_s[subject] = self.clock.monotonic() + DOUBT_S

    def find_lost(self) -> dict[str, str]:
        """Return the `remembered` alarms that this node has lost track of."""
        return {each: group for each, group in self.remembered.items() if not self.is_on(each)}

    def note_search(self, *kinds: AlarmKind, is_running: bool) -> None:
        """Announce whether a long search for the faults of *kinds* is running. Their `recheck_s`
        counts from its end."""
        groups = {kind.group for kind in kinds}
        self.searched_groups = self.searched_groups - groups | (groups if is_running else set())

    def replace(self, kind: AlarmKind, texts: Mapping[Subject, str]) -> None:
        """Make *texts* the only active alarms of *kind*."""
        for subject in list(self._alarms):
            if subject.kind == kind and subject not in texts:
                self.note(subject, "")
        for subject, text in texts.items():
            self.note(subject, text)

    def note_failure(self, subject: Subject, error: BaseException | None) -> None:
        """Raise the alarm *subject*, of a kind made by `failure_of`, because of *error*; or clear
        it if *error* is None. Unexpected exceptions are logged with a traceback."""
        task = subject.removeprefix(_FAILURE_PREFIX)
        if error is None:
            if subject in self._alarms:
                self.note(subject, "", f"{task} works again")
            return
        if subject not in self._alarms and self.is_on(DISK) and _may_lack_space(error):
            return  # The alarm about the disk names the cause.
        if subject not in self._alarms and not isinstance(error, DnsNodeError):
            _log.error("internal error", exc_info=error)
        why = AlarmText.of(error) or repr(error)
        retrying = " Retrying; see the log if this persists."
        self.note(subject, AlarmText.of(f"{task} fails: ", why, retrying))

    async def watch[Result](self, subject: Subject, work: Awaitable[Result]) -> Result:
        """Return the result of *work*, which handles an event, and clear the alarm *subject*. An
        exception raises the alarm (see `note_failure`), and propagates."""
        try:
            result = await work
        except Exception as error:
            self.note_failure(subject, error)
            raise
        self.note_failure(subject, None)
        return result

    def texts(self) -> list[str]:
        """Return the texts of the active alarms, most important first."""
        return [alarm.text for alarm in self.listed()]

    def by_subject(self) -> dict[str, str]:
        """Return the texts of the active alarms by subject, most important first."""
        return {alarm.subject: alarm.text for alarm in self.listed()}

    def summaries(self) -> dict[str, str]:
        """Return the summaries of the active alarms, by subject."""
        return {alarm.subject: alarm.summary for alarm in self.listed()}

    def is_on(self, subject: str) -> bool:
        """Return whether there is an alarm about *subject*."""
        return subject in self._alarms

    def listed(self) -> list[Alarm]:
        """Return the active alarms, most important first. If the node was removed from its cluster,
        only that alarm is returned."""
        if REMOVAL in self._alarms:
            return [self._alarms[REMOVAL]]
        return sorted(self._alarms.values(), key=_importance)

    def announced(self) -> list[Alarm]:
        """Return the active alarms that are not quiet, most important first."""
        return sorted((self._alarms[subject] for subject in self._announced), key=_importance)


@dataclass(frozen=True, slots=True)
class AlarmCheck:
    """The declaration of an alarm check; see `alarm_check`."""

    may_begin: Callable[[Any], object] | None


def alarm_check[Function: Callable[..., Any]](
    *, may_begin: Callable[[Any], object] | None = None
) -> Callable[[Function], Function]:
    """Declare a method that returns alarm texts by `Subject`; an empty text means no alarm.

    The method is called once a second while the cluster is changing or an alarm is active. On an
    idle node, it is called that often only while *may_begin(self)* is true; pass *may_begin* if the
    alarm can arise without a change in the cluster.
    """
    return declare(AlarmCheck(may_begin))


class AlarmChecks:
    """The alarm checks of all *features*."""

    def __init__(self, features: Features):
        self._features = features
        self._results: dict[int, Mapping[Subject, str]] = {}

    @cached_property
    def _checks(self) -> list[tuple[AlarmCheck, MethodType]]:
        # Found on first use, because the part that runs the checks may have one itself.
        return self._features.methods(AlarmCheck)

    def run(self) -> dict[Subject, str]:
        """Return the texts of all alarms that the checks find, by subject."""
        for number, (_, check) in enumerate(self._checks):
            with suppress(DamageError):  # It has an alarm of its own, and must not end others.
                self._results[number] = check()
        results = self._results.values()
        return {subject: text for each in results for subject, text in each.items() if text}

    def may_begin(self) -> bool:
        """Return whether any check could find a new alarm while the cluster is idle."""
        return any(
            declared.may_begin and declared.may_begin(check.__self__)
            for declared, check in self._checks
        )


def _importance(alarm: Alarm) -> tuple[Urgency, str]:
    return alarm.kind.urgency, alarm.subject


def _may_lack_space(error: BaseException) -> bool:
    return isinstance(error, StoreError) or getattr(error, "errno", None) == errno.ENOSPC
