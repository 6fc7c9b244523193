"""Compares the active alarms with what the webhook has confirmed, and sends the difference."""

import logging
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass
from hashlib import sha256
from math import inf
from pathlib import Path
from typing import Final

import msgspec

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import DnsNodeError, StoreError
from dns_node.diagnostics.printable import printable
from dns_node.features.alarms.delivery import SETTING, Delivery, Outcome
from dns_node.features.alarms.quiet import QUIET_MODE
from dns_node.features.alarms.receivers import Notice, receiver_of
from dns_node.service.alarms import Alarm, AlarmKind, Place, Urgency, failure_of, origin_of
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store.private_files import atomic_write

_PLACE: Final = Place("setting", SETTING)
FAILING: Final = failure_of("sending alarms to the webhook", place=_PLACE).about()
UNSAVED: Final = failure_of("saving the state of the webhook").about()
REFUSED: Final = AlarmKind("webhook", place=_PLACE, ended="the webhook refuses no more").about()
NEVER_SENT: Final = (FAILING, REFUSED, QUIET_MODE)
"""Alarms never sent to the webhook: the webhook's own failures, and quiet mode."""
REPEAT_S: Final = 60.0
"""Interval at which Alertmanager, which lets alerts expire, gets all active alarms again."""
GROWN_S: Final = 300.0
"""Minimum interval between the messages about a group that keeps growing."""
RELAY_S: Final = 30.0
"""Delay for the end of an alarm that another node has reported, and may report again."""

_log = logging.getLogger("dns_node.alarm")
FILE_NAME: Final = "webhook.json"
RETRY_S_MAX: Final = 60.0
REFUSED_RETRY_S: Final = 300.0
PAUSE_S_MAX: Final = 3600.0
"""The longest pause that a receiver can ask for."""
GIVE_UP_S: Final = 86_400.0
_ABOUT_MESSAGE: Final = (400, 413, 422)
"""The statuses that say nothing about the receiver's health."""


# Decides which message the webhook gets next, and when, after failures. No I/O.
@dataclass(slots=True)
class _BackOff:
    """A pause that doubles with each failure after the first."""

    next_s: float = 0.0
    until_s: float = -inf

    def extend(self, now_s: float) -> None:
        self.until_s = now_s + self.next_s
        self.next_s = min(2 * self.next_s or 1.0, RETRY_S_MAX)


@dataclass(slots=True)
class Failure:
    """The last *outcome* of a message that has failed since *since_s*, and its next try."""

    outcome: Outcome
    since_s: float
    due_s: float

    @property
    def is_hopeless(self) -> bool:
        """Whether the message itself is the likely cause, and has failed for `GIVE_UP_S`."""
        is_old = self.due_s > self.since_s + GIVE_UP_S
        return is_old and self.outcome.status in (*_ABOUT_MESSAGE, 500)


class Retries:
    """Paces the messages for one receiver, which are identified by their subjects.

    First tries and retries have a back-off each. So a receiver that is down gets two requests a
    minute however many alarms wait, and messages that always fail don't delay new ones.
    """

    def __init__(self) -> None:
        self.failures: dict[str, Failure] = {}
        self._first_tries, self._retries = _BackOff(), _BackOff()
        self._paused_until_s = -inf

    def choose(self, waiting: Collection[str], now_s: float) -> str | None:
        """Return the subject, among all that are *waiting*, to send now."""
        if now_s < self._paused_until_s:
            return None  # The failure that explains the pause is kept.
        self.failures = failures = {s: each for s, each in self.failures.items() if s in waiting}
        first = next((subject for subject in waiting if subject not in failures), None)
        if first is not None and now_s >= self._first_tries.until_s:
            return first
        oldest = min(failures, key=lambda subject: failures[subject].due_s, default=None)
        if oldest is not None and now_s >= max(failures[oldest].due_s, self._retries.until_s):
            return oldest
        return None

    def note(self, subject: str, outcome: Outcome, now_s: float) -> Failure | None:
        """Record the *outcome* of the message about *subject*, and return its failure, if any."""
        before = self.failures.pop(subject, None)
        if outcome.is_accepted:
            self._first_tries, self._retries = _BackOff(), _BackOff()
            return None
        self._paused_until_s = inf if outcome.is_gone else now_s + min(outcome.wait_s, PAUSE_S_MAX)
        if before or outcome.status not in _ABOUT_MESSAGE:
            (self._retries if before else self._first_tries).extend(now_s)
        since_s = before.since_s if before else now_s
        wait_s = REFUSED_RETRY_S if outcome.is_refused else min(now_s - since_s + 1, RETRY_S_MAX)
        self.failures[subject] = Failure(outcome, since_s, now_s + wait_s)
        return self.failures[subject]


class Told(msgspec.Struct):
    """An alarm that the receiver may regard as firing. See `Alarm` for most fields.

    It *is_confirmed* if the last message about it said "firing" and was accepted. Otherwise the
    receiver's state is unknown, because a reply may have been lost. If the alarm is known to be
    over, *end* has the text and the time in milliseconds of the message that is still to be sent.
    """

    text: str
    since_ms: int
    group: str
    items: int
    recheck_s: float
    is_confirmed: bool = False
    end: tuple[str, int] | None = None


class _Saved(msgspec.Struct):
    receiver: str = ""
    told: dict[str, Told] = {}


class ReceiverState:
    """The alarms that one receiver may regard as firing, kept in a file in *directory*."""

    def __init__(self, directory: Path):
        self._path = directory / FILE_NAME
        self._outdated_path = self._path.with_suffix(".outdated")
        self._state = _Saved()
        self._octets = msgspec.json.encode(self._state)
        for path in self._outdated_path, self._path:
            with suppress(OSError, ValueError):  # Without it, the active alarms are sent again.
                self._state = msgspec.json.decode(path.read_bytes(), type=_Saved)
                if path == self._outdated_path:
                    for told in self.told.values():
                        told.is_confirmed, told.end = False, None

    @property
    def told(self) -> dict[str, Told]:
        """The alarms by subject. Callers change them, and then call `save`."""
        return self._state.told

    def follow(self, url: str) -> None:
        """Forget the alarms if they were told to another receiver than *url*."""
        receiver = sha256(url.encode(errors="replace")).hexdigest()
        if receiver != self._state.receiver:
            self._state = _Saved(receiver)

    def save(self) -> None:
        """Write the file if anything has changed. Raises OSError."""
        if (octets := msgspec.json.encode(self._state)) == self._octets:
            return
        self._octets = b""
        try:
            # Waiting for a failing disk would delay the alarm about it.
            with atomic_write(self._path, sync="nothing") as file:
                file.write(octets)
        except OSError:
            with suppress(OSError):  # Renaming needs no space.
                self._path.replace(self._outdated_path)
            raise
        self._outdated_path.unlink(missing_ok=True)
        self._octets = octets


class WebhookError(DnsNodeError):
    """An alarm could not be delivered to the webhook."""


@dataclass(slots=True)
class _End:
    """The end of an alarm at *at_ms*. It is held until *due_s* in case the fault recurs, or is
    certain if that is None. *is_lost* means that the alarm vanished without a reported recovery."""

    text: str
    at_ms: int
    due_s: float | None
    is_lost: bool = False


class AlarmWebhook:
    """Keeps the webhook's receiver in step with the alarms, unless the cluster is quiet."""

    def __init__(self, api: NodeApi, delivery: Delivery):
        self._api, self._delivery, self._seconds = api, delivery, api.clock.monotonic
        self._state = ReceiverState(Path(api.launch.node.data_dir))
        self._url: str | None = None
        self._retries = Retries()
        self._ends = {s: _End(*told.end, None) for s, told in self._state.told.items() if told.end}
        """The told alarms that are no longer active, by subject."""
        self._confirmed_s: dict[str, float] = {}
        """When the receiver last accepted each told alarm, unless that was before the start."""
        api.alarms.raised.add_listener(lambda alarm: self._ends.pop(alarm.subject, None))
        api.alarms.cleared.add_listener(self._note_end)
        self._share_told()

    def has_work(self) -> bool:
        """Return whether a message waits, or may become due."""
        api = self._api
        return bool(api.settings.alarms.webhook and (self._state.told or api.alarms.announced()))

    @task("following alarms for the webhook", interval_s=1.0, has_work=has_work, place=_PLACE)
    async def send(self) -> bool:
        """Send one message that is due, and return whether there was one."""
        if (url := self._api.settings.alarms.webhook) != self._url:
            self._url, self._retries = url, Retries()
        if url is None and not self._api.waiting():
            self._state.told.clear()
        if url is None or self._api.quiet_reason():
            self._ends = {s: end for s, end in self._ends.items() if end.due_s is None}
            self._save()
            self._report({})
            return False
        self._state.follow(url)
        active = {a.subject: a for a in self._api.alarms.announced() if a.subject not in NEVER_SENT}
        self._follow_ends(active)
        waiting = self._differences(active, receiver_of(url) == "alertmanager")
        subject = self._retries.choose(waiting, self._seconds())
        if subject is not None:
            await self._post(url, waiting[subject], active.get(subject))
        self._save()
        self._report(self._retries.failures)
        return subject is not None

    def retry(self) -> None:
        """End all pauses, because the receiver works again."""
        self._retries = Retries()

    def _share_told(self) -> None:
        self._api.alarms.remembered = {
            subject: told.group
            for subject, told in self._state.told.items()
            if subject not in self._ends or self._ends[subject].is_lost
        }

    def _note_end(self, alarm: Alarm, text: str) -> None:
        """Record the end of *alarm*, and of the held alarms that it has continued."""
        origin = origin_of(alarm.subject)
        is_relayed = any(each != origin == origin_of(each) for each in self._state.told)
        due_s = self._seconds() + RELAY_S if is_relayed else None
        if alarm.subject in self._state.told:
            self._ends[alarm.subject] = _End(text, self._now_ms(), due_s)
        for subject, end in self._ends.items():
            if end.due_s is not None and self._continues(alarm, subject):
                end.due_s = due_s or self._seconds()
                end.text = text if origin_of(subject) == alarm.subject else end.text
        self._share_told()

    def _continues(self, alarm: Alarm, subject: str) -> bool:
        """Return whether *alarm* may be about the same fault as the ended alarm *subject*. If
        another node has taken over, it may have grouped the items differently."""
        new, old, told = origin_of(alarm.subject), origin_of(subject), self._state.told.get(subject)
        has_moved = alarm.subject.removesuffix(new) != subject.removesuffix(old)
        is_regrouped = told is not None and (new == told.group or old == alarm.kind.group)
        return new == old or (has_moved and is_regrouped and self._ends[subject].is_lost)

    def _follow_ends(self, active: dict[str, Alarm]) -> None:
        """Hold the end of each told alarm that has vanished without recovering, as in a restart,
        until the checks have had time to find it again."""
        alarms, now_s = self._api.alarms, self._seconds()
        listed = alarms.listed()
        is_unchecked = any(alarm.kind.urgency <= Urgency.NO_CHANGES for alarm in listed)
        ends, self._ends = self._ends, {}
        for subject, told in self._state.told.items():
            if subject in active:
                continue
            text = f"{subject}: this node no longer sees the problem"
            due_s = now_s + told.recheck_s
            end = self._ends[subject] = ends.get(subject) or _End(text, 0, due_s, is_lost=True)
            if end.due_s is None:
                continue
            if is_unchecked or self._api.waiting() or told.group in alarms.searched_groups:
                end.due_s = due_s
            elif now_s >= end.due_s and not any(self._continues(each, subject) for each in listed):
                end.at_ms, end.due_s = self._now_ms(), None

    def _differences(self, active: dict[str, Alarm], is_repeated: bool) -> dict[str, Notice]:
        """Return the messages that the receiver lacks, by subject, most important first."""
        now_s, now_ms = self._seconds(), self._now_ms()
        waiting = {
            subject: Notice(subject, "firing", alarm.text, alarm.since_ms, alarm.since_ms)
            for subject, alarm in active.items()
            if subject not in self._state.told or not self._state.told[subject].is_confirmed
        }
        for subject, told in self._state.told.items():
            end, alarm = self._ends.get(subject), active.get(subject)
            age_s = now_s - self._confirmed_s.get(subject, -inf)
            has_grown = alarm is not None and alarm.items > told.items
            if alarm and subject in self._confirmed_s:
                told.items = min(told.items, alarm.items)
            if end and end.due_s is None:
                waiting[subject] = Notice(subject, "resolved", end.text, end.at_ms, told.since_ms)
            elif (is_repeated and age_s >= REPEAT_S) or (has_grown and age_s >= GROWN_S):
                text = alarm.text if alarm else told.text
                waiting.setdefault(subject, Notice(subject, "firing", text, now_ms, told.since_ms))
        return waiting

    async def _post(self, url: str, notice: Notice, alarm: Alarm | None) -> None:
        """Send *notice*. The attempt is saved first, because its reply may never arrive."""
        subject, told = notice.subject, self._state.told
        before = told.get(subject)
        if alarm is not None:
            text, kind = printable(alarm.text), alarm.kind
            told[subject] = Told(text, notice.since_ms, kind.group, alarm.items, kind.recheck_s)
        told[subject].is_confirmed = False
        self._save()
        outcome = await self._delivery.post(url, notice)
        failure = self._retries.note(subject, outcome, self._seconds())
        is_given_up = notice.state == "resolved" and failure is not None and failure.is_hopeless
        if is_given_up:
            _log.warning('the end of the alarm "%s" is not sent again: %s', subject, outcome.text)
        if outcome.is_accepted and notice.state == "firing":
            told[subject].is_confirmed, self._confirmed_s[subject] = True, self._seconds()
        elif outcome.is_accepted or is_given_up or (before is None and outcome.is_rejected):
            del told[subject]
            self._confirmed_s.pop(subject, None)

    def _save(self) -> None:
        """Save the state. Alarms are sent even if that fails."""
        self._share_told()
        for subject, told in self._state.told.items():
            end = self._ends.get(subject)
            told.end = (printable(end.text), end.at_ms) if end and end.due_s is None else None
        try:
            self._state.save()
        except OSError as error:
            self._api.alarms.note_failure(UNSAVED, StoreError(f"{error}."))
        else:
            self._api.alarms.note_failure(UNSAVED, None)

    def _report(self, failures: dict[str, Failure]) -> None:
        """Raise the alarms about the *failures* of messages."""
        refusal, error = "", None
        for subject, failure in failures.items():
            if failure.outcome.is_refused:
                refusal = AlarmText.with_hints(
                    f'the webhook has refused the alarm "{subject}": {failure.outcome.text} '
                    "Check alarms.webhook.",
                    console="To try it: WEBHOOK test",
                )
            else:
                error = WebhookError(failure.outcome.text)
        self._api.alarms.note(REFUSED, refusal)
        self._api.alarms.note_failure(FAILING, error)

    def _now_ms(self) -> int:
        return self._api.clock.time_ns() // 1_000_000
