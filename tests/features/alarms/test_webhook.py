"""The webhook's receiver ends with the active alarms, whatever has failed on the way."""

import logging
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis import example, given, seed
from hypothesis import strategies as st

from dns_node.config.cluster_settings import QUIET
from dns_node.features.alarms.delivery import Outcome
from dns_node.features.alarms.webhook import (
    FILE_NAME,
    GIVE_UP_S,
    GROWN_S,
    REFUSED,
    REFUSED_RETRY_S,
    RELAY_S,
    REPEAT_S,
    RETRY_S_MAX,
    AlarmWebhook,
)
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import (
    DOUBT_S,
    RECHECK_S,
    AlarmKind,
    Alarms,
    Audience,
    Urgency,
    is_cluster_work,
)
from tests.service.background import run_tasks

URL = "https://hooks.example/secret"
WORK = AlarmKind("copy", Audience.CLUSTER).about()
RELAYED = AlarmKind("node 1,").about("copy")
ZONE = AlarmKind("zone", group="zones")
LOST_REPLY = "lost reply"


class Hook:
    """A webhook that answers with *status*, or for some subjects with *statuses*; None: it can't be
    reached.  It also stands for the node."""

    def __init__(self, directory):
        self.now_s = 0.0
        self.clock = SimpleNamespace(
            monotonic=lambda: self.now_s, time_ns=lambda: int(self.now_s * 1e9)
        )
        self.launch = SimpleNamespace(node=SimpleNamespace(data_dir=directory))
        self.status, self.statuses, self.wait_s, self.taken, self.tries = 200, {}, 0.0, [], 0
        self.url, self.quiet, self.is_gone, self.file = URL, "", False, Path(directory, FILE_NAME)
        self.restart()

    def restart(self):
        self.alarms = Alarms(self.clock)
        self.group = AlarmGroup(self.alarms, ZONE, "zones fail", own_max=2)
        self.webhook = AlarmWebhook(self, self)

    def fail(self, zones):
        self.alarms.replace(ZONE, self.group.texts(zones, str))

    def wait(self, seconds, step_s=1):
        for _ in range(int(seconds / step_s)):
            self.send(step_s)

    def firing(self):
        states = {subject: state for subject, state, _ in self.taken}
        return {subject for subject, state in states.items() if state == "firing"}

    def waiting(self):
        return ""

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
        if status in (200, LOST_REPLY):
            self.taken.append(notice[:3])
        status = status if isinstance(status, int) else 0
        return Outcome(status, "hooks.example has answered.", self.wait_s, self.is_gone)


@pytest.fixture
def hook(tmp_path):
    return Hook(tmp_path)


def test_what_could_not_be_sent_is_sent_later_and_the_failure_is_logged_once(hook, caplog):
    caplog.set_level(logging.INFO)
    hook.note("disk", "DISK LOW")
    for hook.status in None, 500, 200:
        assert hook.taken == []
        hook.wait(RETRY_S_MAX)
    hook.note("disk", "", "there is space again")
    hook.send()
    assert hook.taken == [
        ("disk", "firing", "DISK LOW"), ("disk", "resolved", "there is space again"),
    ]  # fmt: skip
    failures = [line for line in caplog.messages if "webhook" in line]
    assert len(failures) == 2 and "hooks.example" in failures[0] and "works again" in failures[1]
    assert "secret" not in caplog.text + hook.file.read_text()
    assert hook.alarms.texts() == []


@pytest.mark.parametrize("status", [None, 403, 429, 503])
def test_a_receiver_that_is_down_gets_few_requests_and_then_all_alarms(hook, status):
    hook.status = status
    for number in range(120):
        hook.note(str(number), "wrong")
    hook.wait(600)
    assert hook.tries < 35
    hook.status = 200
    hook.wait(REFUSED_RETRY_S, 30)
    assert len(hook.firing()) == len(hook.taken) == 120


@pytest.mark.parametrize("status", [None, 400, 500])
def test_messages_that_always_fail_do_not_delay_a_new_one(hook, status):
    for subject in "abc":
        hook.statuses[subject] = status
        hook.note(subject, "wrong")
    hook.wait(1000)
    hook.note("disk", "wrong")
    hook.send()
    assert hook.firing() == {"disk"}


def test_an_end_that_is_always_rejected_is_given_up_after_a_day(hook):
    hook.note("disk", "wrong")
    hook.send()
    hook.status = 400
    hook.note("disk", "")
    hook.wait(GIVE_UP_S - 3600, 3600)
    assert hook.alarms.is_on(REFUSED)
    hook.wait(4 * 3600, 3600)
    assert not hook.alarms.texts()


def test_a_webhook_that_is_gone_is_not_called_until_a_test_succeeds(hook):
    hook.status, hook.is_gone = 404, True
    for subject in "ab":
        hook.note(subject, "wrong")
        hook.wait(GIVE_UP_S, 3600)
    hook.note("a", "")
    hook.send()
    assert hook.tries == 1 and hook.alarms.is_on(REFUSED)
    hook.status, hook.is_gone = 200, False
    hook.webhook.retry()
    hook.send()
    assert hook.firing() == {"b"}


def test_a_restart_repeats_nothing_and_resolves_only_what_is_not_found_again(hook):
    for subject in ("lasts", "ends"):
        hook.note(subject, "wrong")
    hook.send()
    hook.restart()
    hook.send()
    hook.send(RECHECK_S - 1)
    hook.note("lasts", "wrong")
    assert len(hook.taken) == 2
    hook.send(1)
    assert (hook.states("lasts"), hook.states("ends")) == (["firing"], ["firing", "resolved"])


@pytest.mark.parametrize("has_returned", [False, True])
def test_an_end_that_waits_for_the_receiver_outlasts_a_restart(
    hook: Hook, has_returned: bool
) -> None:
    hook.note("disk", "wrong")
    hook.send()
    hook.status = 500
    hook.note("disk", "", "well")
    hook.send()
    if has_returned:
        hook.note("disk", "wrong")
        hook.send()
    hook.restart()
    hook.status = 200
    hook.send()
    assert hook.taken[1:] == ([] if has_returned else [("disk", "resolved", "well")])


def test_a_lost_alarm_does_not_end_while_its_check_is_searching(hook):
    hook.fail("a")
    hook.send()
    hook.restart()
    for is_running in True, False:
        assert hook.firing() == {"zone a"}
        hook.alarms.note_search(ZONE, is_running=is_running)
        hook.wait(3 * RECHECK_S, RECHECK_S)
    assert not hook.firing()


def test_a_state_that_could_not_be_saved_is_not_trusted_after_a_restart(hook):
    hook.note("disk", "wrong")
    hook.send()
    hook.file.with_suffix(".json.new").mkdir()
    hook.note("disk", "")
    hook.send()
    hook.restart()
    hook.note("disk", "wrong")
    hook.send()
    assert hook.states("disk") == ["firing", "resolved", "firing"]


@pytest.mark.parametrize("octets", [b"", b"\xff", b'{"told": 1}'])
def test_with_a_damaged_state_the_active_alarms_are_sent(hook, octets):
    hook.file.write_bytes(octets)
    hook.restart()
    hook.note("disk", "wrong")
    hook.send()
    assert hook.firing() == {"disk"}


def test_a_new_receiver_gets_the_active_alarms_and_no_ends_of_others(hook):
    for subject in ("lasts", "ends"):
        hook.note(subject, "wrong")
    hook.send()
    hook.url, hook.taken = URL + "2", []
    hook.note("ends", "")
    hook.send()
    assert hook.taken == [("lasts", "firing", "wrong")]


def test_a_node_without_a_webhook_writes_no_file(hook):
    hook.url = None
    hook.note("disk", "wrong")
    hook.send()
    assert not hook.file.exists()


def test_a_group_is_sent_again_when_it_has_grown(hook):
    for zones in "abcdef", "ab", "abefg":
        hook.fail(zones)
        hook.wait(2 * GROWN_S, GROWN_S)
    assert hook.states("zones") == ["firing", "firing"]


def test_a_relayed_group_ends_although_an_alarm_of_its_kind_lasts(hook):
    relayed = AlarmKind("node 1,", group="zones")
    for subject in ("zones", "zone a"):
        hook.alarms.note(relayed.about(subject), "wrong")
    hook.send()
    hook.alarms.note(relayed.about("zones"), "")
    hook.send(RELAY_S)
    assert hook.firing() == {"node 1, zone a"}


def test_a_withdrawn_alarm_lasts_while_the_new_leader_has_a_group_of_its_kind(hook):
    hook.fail("a")
    hook.send()
    hook.alarms.doubt(lambda _: True)
    hook.fail("")
    for text in "5 zones fail", "":
        hook.alarms.note(AlarmKind("node 1,", group="zones").about("zones"), text)
        assert "zone a" in hook.firing()
        hook.wait(3 * RECHECK_S, RECHECK_S)
    assert not hook.firing()


STEPS = st.one_of(
    st.tuples(st.just("zones"), st.sets(st.sampled_from("abcde")).map(sorted)),
    st.tuples(st.just("status"), st.sampled_from([200, 200, None, LOST_REPLY, 400, 404, 429, 500])),
    st.tuples(st.sampled_from(["restart", "step down"]), st.sampled_from([0, RECHECK_S / 2])),
    st.tuples(st.just("wait"), st.sampled_from([1, 100, 2 * RECHECK_S])),
    st.tuples(st.just("quiet"), st.sampled_from(["", "quiet"])),
)


@seed(1)
@example([("status", LOST_REPLY), ("zones", "a"), ("zones", ""), ("restart", 0)])
@example([("zones", "a"), ("status", LOST_REPLY), ("zones", ""), ("zones", "a"), ("restart", 0)])
@given(st.lists(STEPS, min_size=8, max_size=30))
def test_the_receiver_ends_with_the_active_alarms_and_gets_no_end_of_one_that_lasts(steps):
    with tempfile.TemporaryDirectory() as directory:
        hook, zones, covered = Hook(directory), [], {}

        def send(after_s):
            known = len(hook.taken)
            hook.send(after_s)
            for subject, state, _ in hook.taken[known:]:
                assert state == "firing" or not covered.pop(subject, None), subject

        def find():
            hook.fail(zones)
            for zone in zones:
                own = ZONE.about(zone)
                covered.setdefault(own if hook.alarms.is_on(own) else "zones", set()).add(zone)

        for step, value in [*steps, ("status", 200), ("quiet", ""), *[("wait", RECHECK_S)] * 3]:
            if step == "zones":
                zones = value
                covered = {subject: each & set(zones) for subject, each in covered.items()}
            elif step == "restart":
                hook.restart()
            elif step == "step down":
                hook.alarms.doubt(lambda _: True)
                hook.fail([])
            elif step != "wait":
                setattr(hook, step, value)
            if step in ("restart", "step down"):
                send(0)
                send(value)
            find()
            send(value if step == "wait" else 0)
        assert hook.firing() == hook.alarms.by_subject().keys()
        hook.fail([])
        hook.wait(3 * RECHECK_S, RECHECK_S)
        assert not hook.firing() and not hook.alarms.texts()


def test_once_there_is_a_webhook_it_hears_of_the_alarms_that_are_still_on(hook):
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
def test_a_refused_message_blocks_no_other_and_is_an_alarm_until_it_gets_through(hook, status):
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


def test_a_corrected_url_gets_the_active_alarms(hook):
    hook.status = 404
    hook.note("disk", "wrong")
    hook.send()
    hook.status, hook.url = 200, URL + "2"
    hook.send()
    assert hook.states("disk") == ["firing"] and not hook.alarms.is_on(REFUSED)


def test_nothing_is_sent_during_the_pause_that_the_receiver_asks_for(hook):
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
def test_only_alertmanager_gets_an_active_alarm_again_with_its_current_text(hook, url, texts):
    hook.url = url
    hook.note("disk", "bad")
    hook.send()
    hook.note("disk", "worse")
    hook.send(REPEAT_S)
    assert hook.taken == [("disk", "firing", text) for text in texts]


@pytest.fixture
def withdrawn(hook):
    """A node that has lost track of the alarm `WORK`."""
    hook.alarms.note(WORK, "wrong")
    hook.send()
    hook.alarms.doubt(is_cluster_work)
    hook.alarms.note(WORK, "")
    hook.send()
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


def test_a_relayed_alarm_does_not_end_when_this_node_raises_it_too(hook):
    hook.alarms.note(RELAYED, "wrong")
    hook.send()
    hook.alarms.note(WORK, "wrong")
    hook.alarms.note(RELAYED, "")
    hook.send(RELAY_S)
    assert hook.states(RELAYED) == ["firing"]


def test_an_own_alarm_does_not_end_when_the_relayed_one_returns(hook):
    for subject in RELAYED, WORK, RELAYED:
        hook.alarms.note(subject, "wrong")
        hook.send(RELAY_S)
        assert subject in hook.firing()
        hook.alarms.note(subject, "")
        hook.send()
    assert hook.states(RELAYED) == hook.states(WORK) == ["firing"]


def test_a_short_gap_in_a_relayed_alarm_is_no_end(hook):
    for text in ("wrong", "", "wrong"):
        hook.alarms.note(RELAYED, text)
        hook.send(RELAY_S - 1)
    assert hook.states(RELAYED) == ["firing"]


def test_an_alarm_that_outlasts_a_doubt_ends_at_once(hook):
    hook.alarms.note(WORK, "wrong")
    hook.alarms.doubt(is_cluster_work)
    hook.send(DOUBT_S)
    hook.alarms.note(WORK, "")
    hook.send()
    assert hook.states(WORK) == ["firing", "resolved"]


def test_an_end_in_quiet_mode_is_sent_afterwards(hook):
    hook.note("disk", "wrong")
    hook.send()
    hook.quiet = "quiet"
    hook.note("disk", "")
    hook.send()
    assert hook.states("disk") == ["firing"]
    hook.quiet = ""
    hook.send()
    assert hook.states("disk") == ["firing", "resolved"]
