"""Compares the active alarms with what the webhook has confirmed, and sends the difference."""

import logging
from dataclasses import dataclass
from math import inf
from pathlib import Path
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import DnsNodeError, StoreError
from dns_node.diagnostics.printable import printable
from dns_node.features.alarms.delivery import SETTING, Delivery
from dns_node.features.alarms.quiet import QUIET_MODE
from dns_node.features.alarms.receiver_state import ReceiverState, Told
from dns_node.features.alarms.receivers import Notice, receiver_of
from dns_node.features.alarms.retries import Failure, Retries
from dns_node.service.alarms import Alarm, AlarmKind, Place, Urgency, failure_of, origin_of
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task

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


class WebhookError(DnsNodeError):
    """An alarm could not be delivered to the webhook."""


@dataclass(slots=True)
class _End:
    """The end of an alarm at *at_ms*. Until *due_s* it is held, because the fault may be found
    again. None means that it is certain. An alarm *is_lost* if nobody has seen it recover."""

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
        """Save the state. If that fails, alarms are sent all the same."""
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
