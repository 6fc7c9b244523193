"""Sends alarms to the URL in `alarms.webhook`, in order, retrying until each is delivered."""

import json
from collections import deque
from collections.abc import Callable
from typing import Any, Final
from urllib.parse import urlsplit

from twisted.internet.defer import Deferred, TimeoutError, ensureDeferred

from dns_node.diagnostics.errors import DnsNodeError
from dns_node.features.alarms.quiet import QUIET_MODE
from dns_node.service.alarms import Alarm, Place, failure_of
from dns_node.service.node import NodeApi
from dns_node.service.own_lookups import fallback_resolver
from dns_node.service.scheduler import task

TASK: Final = "sending alarms to the webhook"
NEVER_SENT: Final = (failure_of(TASK).about(), QUIET_MODE)
"""Alarms never sent to the webhook: the webhook's own failure, and quiet mode."""
WAITING_MAX: Final = 100
"""Maximum number of queued messages; the oldest are dropped first."""
ANSWER_S: Final = 10.0
RETRY_S_MAX: Final = 60.0


class WebhookError(DnsNodeError):
    """An alarm could not be delivered to the webhook."""


Post = Callable[[str, bytes], Deferred[int]]
"""Sends a body to a URL; returns the status of the reply."""


class AlarmWebhook:
    """Notifies the webhook when an alarm is raised or cleared, unless the cluster is in quiet
    mode."""

    def __init__(self, reactor: Any, api: NodeApi, post: Post | None = None):
        self._reactor, self._api, self._alarms = reactor, api, api.alarms
        self._post = post or self._post_over_http
        self._waiting: deque[bytes] = deque(maxlen=WAITING_MAX)
        self._unsent: set[str] = set()
        """The subjects of alarms that began while there was no URL."""
        api.alarms.raised.add_listener(lambda alarm: self._enqueue(alarm, "firing", alarm.text))
        api.alarms.cleared.add_listener(lambda alarm, text: self._enqueue(alarm, "resolved", text))

    @task(
        TASK,
        interval_s=1.0,
        has_work=lambda self: self._waiting,
        retry_s_max=RETRY_S_MAX,
        place=Place("setting", "alarms.webhook"),
    )
    async def send(self) -> bool:
        """Send the oldest message, and return whether more are waiting. A new webhook also gets
        the active alarms that were raised before."""
        if not (self._waiting or self._unsent) or (url := self._url()) is None:
            self._waiting.clear()
            return False
        unsent, self._unsent = self._unsent, set()
        for alarm in self._alarms.listed():
            if alarm.subject in unsent:
                self._enqueue(alarm, "firing", alarm.text)
        if self._waiting:
            await self._deliver(url, self._waiting[0])
        return bool(self._waiting)

    def _url(self) -> str | None:
        return None if self._api.quiet_reason() else self._api.settings.alarms.webhook

    def _enqueue(self, alarm: Alarm, state: str, text: str) -> None:
        if alarm.subject in NEVER_SENT:
            return
        is_unsent, is_firing = alarm.subject in self._unsent, state == "firing"
        self._unsent.discard(alarm.subject)
        if self._url() is None:
            self._unsent |= {alarm.subject} if is_firing else set()
            return
        if is_unsent and not is_firing:
            return
        message = {
            "node": self._api.node_id,
            "subject": alarm.subject,
            "state": state,
            "text": text,
            "at_ms": self._api.clock.time_ns() // 1_000_000,
        }
        self._waiting.append(json.dumps(message).encode())

    async def _deliver(self, url: str, body: bytes) -> None:
        host = urlsplit(url).hostname  # The rest of a URL may be secret.
        try:
            status = await self._post(url, body).addTimeout(ANSWER_S, self._reactor)
        except Exception as error:
            raise WebhookError(f"{host} can't be reached: {_reason(error)}.") from error
        if not 200 <= status < 300:
            raise WebhookError(f"{host} answers with status {status}.")
        if self._waiting and self._waiting[0] is body:
            self._waiting.popleft()

    def _post_over_http(self, url: str, body: bytes) -> Deferred[int]:
        # The client takes a while to load, and many nodes have no webhook.
        from dns_node.transports.http.client import fetch_in_thread

        headers = {"Content-Type": "application/json"}
        sent = fetch_in_thread(
            self._reactor,
            url,
            headers,
            body,
            world=self._api.world,
            timeout_s=ANSWER_S,
            total_s=ANSWER_S,
            size_octets_max=0,
            fallback=fallback_resolver(self._reactor, self._api),
        )
        return ensureDeferred(sent).addCallback(lambda response: response.status)


def _reason(error: Exception) -> str:
    if isinstance(error, TimeoutError):
        return f"there was no answer within {ANSWER_S:g} s"
    return str(error).rstrip(".") or type(error).__name__
