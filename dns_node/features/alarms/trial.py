"""WEBHOOK test: sends a test message, and reports the answer."""

from typing import Final

from msgspec import Struct

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.alarms.delivery import Delivery
from dns_node.features.alarms.receivers import Notice, receiver_of
from dns_node.features.alarms.webhook import AlarmWebhook
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import form
from dns_node.service.actions.results import options_of
from dns_node.service.actions.verb import Invocation, Topic, Verb

WEBHOOK: Final = Verb(
    "WEBHOOK", "test the webhook for alarms", rank=387, topic=Topic.CLUSTER, may_lag=True
)


class WebhookTest(Struct):
    """The *format* of the test message, and the receiver's *answer*."""

    format: str
    answer: str


class WebhookTrial:
    """Sends test messages."""

    def __init__(self, delivery: Delivery, webhook: AlarmWebhook):
        self._delivery, self._webhook = delivery, webhook

    @action("POST /v1/alarms/test", WebhookTest, right=Need("settings"), may_lag=True)
    async def test_webhook(self, call: Call) -> WebhookTest:
        """Send a test message from this node to the webhook. Fails unless it is accepted."""
        url = call.api.settings.alarms.webhook
        if url is None or call.api.quiet_reason():
            why = call.api.quiet_reason() or "there is no webhook. Set alarms.webhook."
            raise ActionError.of(Code.CONFLICT, why)
        if options_of(call).is_dry_run:
            return WebhookTest(receiver_of(url), "nothing was sent.")
        now_ms = call.api.clock.time_ns() // 1_000_000
        notice = Notice("test", "firing", "this is only a test of dns-node.", now_ms, now_ms)
        outcome = await self._delivery.post(url, notice)
        if not outcome.is_accepted:
            raise ActionError.of(Code.CONFLICT, f"format {receiver_of(url)}: {outcome.text}")
        self._webhook.retry()
        return WebhookTest(receiver_of(url), outcome.text)


@form(WEBHOOK, "test", "send a test message from this node", example="WEBHOOK test")
def send_test() -> Invocation:
    return Invocation(
        WebhookTrial.test_webhook,
        render=lambda sent, call: [f"OK format {sent.format}: {sent.answer}"],
    )
