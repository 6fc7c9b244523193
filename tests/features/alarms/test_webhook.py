"""Alarms reach the webhook in order, however long it was away."""

import logging
from types import SimpleNamespace

import pytest

from dns_node.config.cluster_settings import QUIET
from dns_node.features.alarms.delivery import Outcome
from dns_node.features.alarms.receivers import RECHECK_S
from dns_node.features.alarms.webhook import (
    REFUSED,
    REFUSED_RETRY_S,
    RELAY_S,
    REPEAT_S,
    WAITING_MAX,
    AlarmWebhook,
)
from dns_node.service.alarms import DOUBT_S, AlarmKind, Alarms, Audience, Urgency, is_cluster_work
from tests.service.background import run_tasks

URL = "https://hooks.example/secret"
WORK = AlarmKind("copy", Audience.CLUSTER).about()
RELAYED = AlarmKind("node 1,").about("copy")


class Hook:
    """A webhook that answers with *status*, or for some subjects with *statuses*; None: it can't be
    reached.  It also stands for the node."""

    def __init__(self):
        self.now_s = 0.0
        self.clock = SimpleNamespace(
            monotonic=lambda: self.now_s, time_ns=lambda: int(self.now_s * 1e9)
        )
        self.alarms = Alarms(self.clock)
        self.status, self.statuses, self.wait_s, self.taken, self.tries = 200, {}, 0.0, [], 0
        self.url, self.quiet = URL, ""
        self.webhook = AlarmWebhook(self, self)

    @property
    def settings(self):
        return SimpleNamespace(alarms=SimpleNamespace(webhook=self.url))

    def note(self, subject, *texts):
        self.alarms.note(AlarmKind(subject).about(), *texts)

    def send(self, after_s=0.0):
        self.now_s += after_s
        run_tasks(self, self.webhook)

    def states(self, subject):
        return [state for each, state, _ in self.taken if each == subject]

    def quiet_reason(self):
        return self.quiet

    async def post(self, url, notice):
        self.tries += 1
        status = self.statuses.get(notice.subject, self.status)
        if status == 200:
            self.taken.append(notice[:3])
        return Outcome(status or 0, "hooks.example has answered.", self.wait_s)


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


@pytest.mark.parametrize("status", [301, 400, 403, 404, 413])
def test_a_refused_message_blocks_no_other_and_is_an_alarm_until_it_gets_through(status):
    hook = Hook()
    hook.statuses["first"] = status
    hook.note("first", "wrong")
    hook.note("second", "wrong")
    hook.send()
    hook.send(REFUSED_RETRY_S / 2)
    assert (hook.states("second"), hook.tries) == (["firing"], 2) and hook.alarms.is_on(REFUSED)
    hook.statuses.clear()
    hook.send(REFUSED_RETRY_S)
    assert hook.states("first") == hook.states("second") == ["firing"]
    assert not hook.alarms.is_on(REFUSED)


def test_a_corrected_url_gets_the_active_alarms():
    hook = Hook()
    hook.status = 404
    hook.note("disk", "wrong")
    hook.send()
    hook.status, hook.url = 200, URL + "2"
    hook.send()
    assert hook.states("disk") == ["firing"] and not hook.alarms.is_on(REFUSED)


def test_nothing_is_sent_during_the_pause_that_the_receiver_asks_for():
    hook = Hook()
    hook.status, hook.wait_s = 429, 100.0
    hook.note("disk", "wrong")
    hook.send()
    hook.status = 200
    hook.send(99)
    assert hook.tries == 1 and len(hook.alarms.texts()) == 2
    hook.send(1)
    assert hook.states("disk") == ["firing"] and len(hook.alarms.texts()) == 1


@pytest.mark.parametrize(
    ("url", "texts"), [(URL, ["bad"]), ("http://am.example/api/v2/alerts", ["bad", "worse"])]
)
def test_only_alertmanager_gets_an_active_alarm_again_with_its_current_text(url, texts):
    hook = Hook()
    hook.url = url
    hook.note("disk", "bad")
    hook.send()
    hook.note("disk", "worse")
    hook.send(REPEAT_S)
    assert hook.taken == [("disk", "firing", text) for text in texts]


def test_alertmanager_gets_more_alarms_again_than_the_queue_holds():
    hook = Hook()
    hook.url = "http://am.example/api/v2/alerts"
    for number in range(WAITING_MAX + 20):
        hook.note(str(number), "wrong")
    hook.send()
    hook.send(REPEAT_S)
    assert len({subject for subject, _, _ in hook.taken}) == WAITING_MAX + 20


@pytest.fixture
def withdrawn():
    """A node that has lost track of the alarm `WORK`."""
    hook = Hook()
    hook.alarms.note(WORK, "wrong")
    hook.send()
    hook.alarms.doubt(is_cluster_work)
    hook.alarms.note(WORK, "")
    hook.send(RECHECK_S - 1)
    assert hook.states(WORK) == ["firing"]
    return hook


def test_a_withdrawn_alarm_ends_if_no_node_finds_its_fault_again(withdrawn):
    withdrawn.send(1)
    assert withdrawn.states(WORK) == ["firing", "resolved"]


@pytest.mark.parametrize("successor", [WORK, RELAYED])
def test_a_withdrawn_alarm_ends_with_the_one_that_continues_it(withdrawn, successor):
    withdrawn.alarms.note(successor, "wrong")
    withdrawn.send(2 * RECHECK_S)
    assert withdrawn.states(WORK) == ["firing"]
    withdrawn.alarms.note(successor, "")
    withdrawn.send(RELAY_S)
    assert withdrawn.states(WORK) == withdrawn.states(successor) == ["firing", "resolved"]


def test_a_withdrawn_alarm_does_not_end_while_the_cluster_can_not_work(withdrawn):
    withdrawn.alarms.note(AlarmKind("majority", urgency=Urgency.NO_CHANGES).about(), "lost")
    withdrawn.send(2 * RECHECK_S)
    assert withdrawn.states(WORK) == ["firing"]


def test_a_relayed_alarm_does_not_end_when_this_node_raises_it_too():
    hook = Hook()
    hook.alarms.note(RELAYED, "wrong")
    hook.alarms.note(WORK, "wrong")
    hook.alarms.note(RELAYED, "")
    hook.send(RELAY_S)
    assert hook.states(RELAYED) == ["firing"]


def test_a_short_gap_in_a_relayed_alarm_is_no_end():
    hook = Hook()
    for text in ("wrong", "", "wrong"):
        hook.alarms.note(RELAYED, text)
        hook.send(RELAY_S - 1)
    assert hook.states(RELAYED) == ["firing"]


def test_an_alarm_that_outlasts_a_doubt_ends_at_once():
    hook = Hook()
    hook.alarms.note(WORK, "wrong")
    hook.alarms.doubt(is_cluster_work)
    hook.send(DOUBT_S)
    hook.alarms.note(WORK, "")
    hook.send()
    assert hook.states(WORK) == ["firing", "resolved"]


def test_an_end_in_quiet_mode_is_sent_afterwards():
    hook = Hook()
    hook.note("disk", "wrong")
    hook.send()
    hook.quiet = "quiet"
    hook.note("disk", "")
    hook.send()
    assert hook.states("disk") == ["firing"]
    hook.quiet = ""
    hook.send()
    assert hook.states("disk") == ["firing", "resolved"]
