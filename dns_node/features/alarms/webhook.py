"""Decides which alarms are sent to the URL in `alarms.webhook`, and when."""

from collections import deque
from functools import partial
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.features.alarms.delivery import SETTING, Delivery
from dns_node.features.alarms.quiet import QUIET_MODE
from dns_node.features.alarms.receivers import RECHECK_S, Notice, receiver_of
from dns_node.service.alarms import Alarm, AlarmKind, Place, Urgency, failure_of, origin_of
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task

TASK: Final = "sending alarms to the webhook"
_PLACE: Final = Place("setting", SETTING)
REFUSED: Final = AlarmKind("webhook", place=_PLACE, ended="the webhook refuses no more").about()
NEVER_SENT: Final = (failure_of(TASK).about(), REFUSED, QUIET_MODE)
"""Alarms never sent to the webhook: the webhook's own failures, and quiet mode."""
WAITING_MAX: Final = 100
"""Maximum number of queued messages; the oldest are dropped first."""
RETRY_S_MAX: Final = 60.0
PAUSE_S_MAX: Final = 3600.0
REPEAT_S: Final = 60.0
"""Interval at which Alertmanager, which lets alerts expire, gets all active alarms again."""
REFUSED_RETRY_S: Final = 300.0
RELAY_S: Final = 30.0
"""Delay for the end of a relayed alarm, whose node may only have lost track of it briefly."""


class WebhookError(DnsNodeError):
    """An alarm could not be delivered to the webhook."""


class AlarmWebhook:
    """Tells the webhook, in order, when alarms begin and end, unless the cluster is quiet."""

    def __init__(self, api: NodeApi, delivery: Delivery):
        self._api, self._delivery, self._seconds = api, delivery, api.clock.monotonic
        self._url: str | None = None
        self._waiting: deque[Notice] = deque(maxlen=WAITING_MAX)
        self._open: dict[str, Alarm] = {}
        """The alarms whose end has not been queued, by subject."""
        self._told: set[str] = set()
        """The subjects of the open alarms that have been queued."""
        self._held: dict[str, tuple[float, str]] = {}
        """The due time and text of each end that waits while the fault may be found again."""
        self._refused: dict[str, str] = {}
        """The receiver's answers by subject, until an alarm gets through or no longer matters."""
        self._repeated_s = self._paused_until_s = 0.0
        self._failure = ""
        api.alarms.raised.add_listener(self._begin)
        api.alarms.cleared.add_listener(self._end)
        api.alarms.withdrawn.add_listener(partial(self._end, hold_s=RECHECK_S))

    def has_work(self) -> bool:
        """Return whether a message waits, or may become due."""
        return bool(self._waiting or self._told)

    @task(TASK, interval_s=1.0, has_work=has_work, retry_s_max=RETRY_S_MAX, place=_PLACE)
    async def send(self) -> bool:
        """Send the oldest message, and return whether more are waiting."""
        self._release_ends()
        if not (url := self._queue_beginnings()):
            return False
        self._repeat(REPEAT_S if receiver_of(url) == "alertmanager" else None)
        if not self._waiting:
            return False
        if self._seconds() < self._paused_until_s:
            raise WebhookError(self._failure)
        outcome = await self._delivery.post(url, notice := self._waiting[0])
        if url != self._url:
            return True
        if not (outcome.is_accepted or outcome.is_refused):
            self._failure = outcome.text
            self._paused_until_s = self._seconds() + min(outcome.wait_s, PAUSE_S_MAX)
            raise WebhookError(self._failure)
        if self._waiting and self._waiting[0] is notice:
            self._waiting.popleft()
        others = self._open.keys() - {notice.subject}
        refused = {subject: why for subject, why in self._refused.items() if subject in others}
        self._note_refused(refused | ({notice.subject: outcome.text} if outcome.is_refused else {}))
        return bool(self._waiting)

    def _note_refused(self, refused: dict[str, str]) -> None:
        self._refused, text = refused, ""
        if refused:
            subject, why = next(reversed(refused.items()))
            text = AlarmText.with_hints(
                f'the webhook has refused the alarm "{subject}": {why} Check alarms.webhook.',
                console="To try it: WEBHOOK test",
            )
        self._api.alarms.note(REFUSED, text)

    def retry(self) -> None:
        """Queue the refused alarms that are still active, because the receiver works again."""
        self._note_refused({s: why for s, why in self._refused.items() if s in self._open})
        self._repeated_s = self._paused_until_s = -REFUSED_RETRY_S

    def _begin(self, alarm: Alarm) -> None:
        if alarm.subject not in NEVER_SENT:
            self._held.pop(alarm.subject, None)
            self._open.setdefault(alarm.subject, alarm)
            self._queue_beginnings()

    def _end(self, alarm: Alarm, text: str, hold_s: float = 0.0) -> None:
        """End *alarm*, and the held alarms that it continues, after *hold_s*."""
        origin = origin_of(alarm.subject)
        if origin != alarm.subject:
            hold_s = max(hold_s, RELAY_S)
        for subject in (alarm.subject, *(each for each in self._held if origin_of(each) == origin)):
            if hold_s and subject in self._told:
                self._held[subject] = self._seconds() + hold_s, text
            else:
                self._close(subject, text)

    def _release_ends(self) -> None:
        alarms, now_s = self._api.alarms.listed(), self._seconds()
        is_unchecked = any(alarm.kind.urgency <= Urgency.NO_CHANGES for alarm in alarms)
        lasting = {origin_of(alarm.subject) for alarm in alarms}
        for subject, (due_s, text) in list(self._held.items()):
            if is_unchecked or self._api.quiet_reason():
                self._held[subject] = now_s + RECHECK_S, text
            elif now_s >= due_s and origin_of(subject) not in lasting:
                self._close(subject, text)

    def _close(self, subject: str, text: str) -> None:
        if subject in self._told:
            self._queue(subject, "resolved", text)
        self._told.discard(subject)
        self._held.pop(subject, None)
        self._open.pop(subject, None)

    def _queue_beginnings(self) -> str | None:
        """Queue the alarms that the receiver does not know. Return its URL if it may be called."""
        if (url := self._api.settings.alarms.webhook) != self._url:
            self._url, self._paused_until_s = url, 0.0
            if url is None:
                self._waiting.clear()
            self._told &= {notice.subject for notice in self._waiting}
            self._note_refused({})
        if url is None or self._api.quiet_reason():
            return None
        for subject in [each for each in self._open if each not in self._told]:
            self._told.add(subject)
            self._queue(subject, "firing", self._open[subject].text)
        return url

    def _repeat(self, interval_s: float | None) -> None:
        """Queue all open alarms at *interval_s*, or without one, retry those that were refused."""
        if not (interval_s or self._refused):
            self._repeated_s = self._seconds()
        if self._waiting or self._seconds() - self._repeated_s < (interval_s or REFUSED_RETRY_S):
            return
        self._repeated_s, texts = self._seconds(), self._api.alarms.by_subject()
        self._waiting = deque(maxlen=WAITING_MAX + len(self._open))
        for subject, alarm in self._open.items():
            if interval_s or subject in self._refused:
                self._queue(subject, "firing", texts.get(subject, alarm.text))

    def _queue(self, subject: str, state: str, text: str) -> None:
        now_ms = self._api.clock.time_ns() // 1_000_000
        self._waiting.append(Notice(subject, state, text, now_ms, self._open[subject].since_ms))
