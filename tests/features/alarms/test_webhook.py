"""Alarms reach the webhook in order, however long it was away."""

import json
import logging
from types import SimpleNamespace

from twisted.internet.defer import fail, succeed
from twisted.internet.task import Clock

from dns_node.config.cluster_settings import QUIET
from dns_node.features.alarms.webhook import WAITING_MAX, AlarmWebhook
from dns_node.service.alarms import AlarmKind, Alarms
from tests.service.background import run_tasks
from tests.worlds import WORLD

URL = "https://hooks.example/secret"


class Hook:
    """A webhook that answers with *status*; None: it can't be reached.  It also stands for the
    node."""

    node_id = "0"

    def __init__(self):
        self.clock, self.alarms = WORLD.clock, Alarms(WORLD.clock)
        self.status, self.taken, self.tries = 200, [], 0
        self.url = URL
        self.webhook = AlarmWebhook(Clock(), self, self.post)

    @property
    def settings(self):
        return SimpleNamespace(alarms=SimpleNamespace(webhook=self.url))

    def note(self, subject, *texts):
        self.alarms.note(AlarmKind(subject).about(), *texts)

    def send(self):
        run_tasks(self, self.webhook)

    def quiet_reason(self):
        return ""

    def post(self, url, body):
        self.tries += 1
        if self.status == 200:
            message = json.loads(body)
            self.taken.append((message["subject"], message["state"], message["text"]))
        return fail(OSError("no route")) if self.status is None else succeed(self.status)


def test_what_could_not_be_sent_is_sent_later_in_order_and_the_failure_is_logged_once(caplog):
    caplog.set_level(logging.INFO)
    hook = Hook()
    hook.status = None
    hook.note("disk", "DISK LOW")
    hook.note("disk", "", "there is space again")
    hook.send()
    hook.status = 500
    hook.send()
    assert hook.taken == [] and hook.tries == 2
    hook.status = 200
    hook.send()
    assert hook.taken == [
        ("disk", "firing", "DISK LOW"), ("disk", "resolved", "there is space again"),
    ]  # fmt: skip
    failures = [line for line in caplog.messages if "webhook" in line]
    assert len(failures) == 2 and "hooks.example" in failures[0] and "works again" in failures[1]
    assert "secret" not in caplog.text
    assert hook.alarms.texts() == []


def test_only_the_newest_alarms_wait_and_none_without_a_webhook():
    hook = Hook()
    hook.status = 503
    for number in range(WAITING_MAX + 20):
        hook.note(str(number), "wrong")
    hook.status = 200
    hook.send()
    assert len(hook.taken) == WAITING_MAX and hook.taken[-1][0] == str(WAITING_MAX + 19)
    hook.url = None
    hook.note("disk", "DISK LOW")
    hook.send()
    assert len(hook.taken) == WAITING_MAX


def test_once_there_is_a_webhook_it_hears_of_the_alarms_that_are_still_on():
    hook = Hook()
    hook.url = None
    for subject in ("disk", "over", "later", QUIET.name):
        hook.note(subject, "wrong")
    hook.note("over", "")
    hook.url = URL
    hook.note("later", "")
    hook.note(QUIET.name, "")
    hook.send()
    hook.send()
    assert hook.taken == [("disk", "firing", "wrong")]
    hook.note("disk", "", "well")
    hook.send()
    assert hook.taken[1:] == [("disk", "resolved", "well")]
