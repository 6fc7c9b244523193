"""Telling secondary servers of changes: once for each, until they have them."""

from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.transfers.notify_schedule import COALESCED_S, NotifyScheduler, Secondary, TaskResult
from dns_node.transfers.secondary_state import describe_states
from dns_node.wire.names import parse_name

NS2, NS3 = Secondary("192.0.2.2", 53), Secondary("192.0.2.3", 53, is_listed=False)
APEX = parse_name("example.com")
SILENCE = TaskResult(error="it does not answer")


def play(notices, answer, until_s, now_s=1000.0, step_s=0.25):
    """Send what is due; return (time, kind, serial) of each task."""
    sent = []
    while now_s < until_s:
        for task in notices.take_due(now_s, 10):
            sent.append((now_s, task.kind, task.serial))
            notices.on_reply(task, answer(task, now_s), now_s)
        now_s += step_s
    return sent


def test_a_server_that_follows_is_told_once_and_asked_once():
    notices = NotifyScheduler()
    notices.follow(APEX, 7, [NS2], 1000)
    sent = play(notices, lambda task, _: TaskResult(7 if task.kind == "soa" else None), 5000)
    assert [kind for _, kind, _ in sent] == ["notify", "soa"]
    assert not notices.servers[NS2].behind


def test_a_current_server_is_told_again_on_request():
    notices = NotifyScheduler()
    for now_s in (1000, 1010):
        notices.follow(APEX, 7, [NS2], now_s, "request")
        assert play(notices, lambda *_: TaskResult(7), now_s + 5, now_s) == [(now_s, "notify", 7)]


def test_many_changes_are_one_notice():
    notices = NotifyScheduler()
    for serial in range(1, 100):
        notices.follow(APEX, serial, [NS2], 1000)
    (first,) = notices.take_due(1000, 10)
    notices.follow(APEX, 100, [NS2], 1000.1)
    notices.on_reply(first, TaskResult(), 1000.2)
    assert not notices.take_due(1000 + COALESCED_S / 2, 10)
    (second,) = notices.take_due(1000 + COALESCED_S, 10)
    assert (first.serial, second.serial) == (99, 100)


def test_a_silent_server_is_told_again_ever_more_rarely_until_it_is_back():
    notices = NotifyScheduler()
    notices.follow(APEX, 7, [NS2], 1000)
    times = [at for at, _, _ in play(notices, lambda *_: SILENCE, 20_000, step_s=1)]
    gaps = [later - at for at, later in zip(times, times[1:], strict=False)]
    assert gaps == sorted(gaps) and gaps[-1] == 900
    assert notices.servers[NS2].behind == {APEX: 1000}
    back = play(
        notices, lambda task, _: TaskResult(7 if task.kind == "soa" else None), 22_000, 20_000
    )
    assert [kind for _, kind, _ in back] == ["notify", "soa"]


def test_a_new_leader_tells_only_servers_that_are_behind():
    notices = NotifyScheduler()
    notices.follow(APEX, 7, [NS2, NS3], 1000, "comparison")
    sent = play(notices, lambda task, _: TaskResult(7 if task.server == NS2 else 6), 1010)
    assert [kind for _, kind, _ in sent[:3]] == ["soa", "soa", "notify"]
    assert notices.servers[NS2].settled[APEX].told_s == 0


def test_a_name_server_that_is_no_secondary_is_left_alone():
    notices = NotifyScheduler()
    notices.follow(APEX, 7, [NS3], 1000)
    refusal = TaskResult(error="REFUSED", is_refused=True)
    assert len(play(notices, lambda *_: refusal, 20_000, step_s=5)) == 1
    notices.follow(APEX, 7, [], 20_000)
    assert not notices.zones and not notices.servers


@given(st.lists(st.tuples(st.integers(0, 3), st.sampled_from(["want", "ok", "old", "silence"]))))
def test_whatever_happens_a_server_gets_the_last_version_in_the_end(events):
    notices, now_s, serial = NotifyScheduler(), 1000.0, 1
    notices.follow(APEX, serial, [NS2], now_s)
    for wait_s, event in events:
        now_s += wait_s
        tasks = notices.take_due(now_s, 1)
        if event == "want":
            serial += 1
            notices.follow(APEX, serial, [NS2], now_s)
        for task in tasks:
            replies = {"old": TaskResult(serial - 1), "silence": SILENCE, "ok": TaskResult(serial)}
            notices.on_reply(task, replies.get(event, TaskResult()), now_s)
    has = [serial - 1]

    def answer(task, _):
        if task.kind == "notify":
            has[0] = task.serial
            return TaskResult()
        return TaskResult(has[0])

    play(notices, answer, now_s + 3000, now_s, 5)
    assert notices.servers[NS2].settled[APEX].is_current and not notices.servers[NS2].behind


MANY = [parse_name(f"z{number}.example") for number in range(3000)]


def test_a_dead_server_delays_no_other_and_gets_few_messages():
    notices, notified = NotifyScheduler(), set()
    for apex in MANY:
        notices.follow(apex, 7, [NS2, NS3], 1000)
    unanswered = []
    while tasks := notices.take_due(1000, 200):
        for task in tasks:
            if task.server == NS2:
                unanswered.append(task)
            else:
                notified.add(task.apex)
                notices.on_reply(task, TaskResult(), 1000)
    assert notified == set(MANY)
    for task in unanswered:
        notices.on_reply(task, SILENCE, 1003)
    assert 0 < sum(task.server == NS2 for task in notices.take_due(1003, 2000)) < 10


def test_a_change_goes_before_the_checks_of_a_new_leader():
    notices = NotifyScheduler()
    for apex in MANY:
        notices.follow(apex, 7, [NS2], 1000, "comparison")
    notices.follow(MANY[-1], 8, [NS2], 1001)
    (task,) = notices.take_due(1001, 1)
    assert (task.kind, task.apex) == ("notify", MANY[-1])


def test_a_comparison_notifies_the_changes_that_were_missed_and_counts_all_zones():
    notices = NotifyScheduler()
    for apex in MANY:
        notices.follow(apex, 7, [NS2], 1000, "comparison")
    play(notices, lambda *_: TaskResult(7), 1100)
    for apex in MANY:
        notices.follow(apex, 8 if apex in MANY[:3] else 7, [NS2], 1100, "comparison")
    (state,) = describe_states(notices, "0")
    assert (state.zones, state.behind) == (len(MANY), 3)
    assert [(task.kind, task.apex) for task in notices.take_due(1100, 99)] == [
        ("notify", apex) for apex in MANY[:3]
    ]


def test_a_server_with_serials_of_its_own_is_told_of_each_change():
    notices = NotifyScheduler()
    for serial, now_s in ((7, 1000), (8, 1010)):
        notices.follow(APEX, serial, [NS2], now_s)
        sent = play(
            notices, lambda t, _: TaskResult(900 if t.kind == "soa" else None), now_s + 9, now_s
        )
        assert [kind for _, kind, _ in sent] == ["notify", "soa"]


REFUSAL = TaskResult(error="REFUSED", is_refused=True)
NO_SUCH_ZONE = TaskResult(error="NOTAUTH", is_refused=True)


@pytest.mark.parametrize("cause", ["change", "comparison"])
@pytest.mark.parametrize("accepts_notify", [True, False])
def test_a_server_that_gets_a_zone_after_refusing_its_notify_is_soon_current(cause, accepts_notify):
    def answer(task, now_s):
        if task.kind == "soa":
            return TaskResult(7) if now_s >= 1005 else REFUSAL
        return TaskResult() if now_s >= 1005 and accepts_notify else NO_SUCH_ZONE

    notices = NotifyScheduler()
    notices.follow(APEX, 7, [NS2], 1000, cause)
    play(notices, answer, 1005)
    assert describe_states(notices, "0")[0].behind == 1
    play(notices, answer, 1010, 1005)
    (state,) = describe_states(notices, "0")
    assert (state.behind, state.unchecked, state.last_error) == (0, 0, "")


@pytest.mark.parametrize("soa_reply", [REFUSAL, TaskResult(6), TaskResult(900)])
def test_a_server_that_refuses_notify_and_lacks_the_serial_stays_behind(soa_reply):
    notices, times = NotifyScheduler(), []
    notices.follow(APEX, 7, [NS2], 1000)
    for now_s in range(1000, 9000, 10):
        sent = play(
            notices, lambda t, _: soa_reply if t.kind == "soa" else NO_SUCH_ZONE, now_s + 10, now_s
        )
        times += [at for at, kind, _ in sent if kind == "notify"]
        (state,) = describe_states(notices, "0")
        assert state.behind_since_ms == 1_000_000 and NO_SUCH_ZONE.error in state.last_error
    gaps = [later - at for at, later in pairwise([*times, 9000])]
    assert min(gaps[:-1]) >= 60 and max(gaps) <= 901


def test_a_zone_is_unchecked_until_its_first_query_has_a_result():
    def counts():
        (state,) = describe_states(notices, "0")
        return state.unchecked, state.behind

    notices = NotifyScheduler()
    for apex in MANY[:2]:
        notices.follow(apex, 7, [NS2], 1000, "comparison")
    first, second = notices.take_due(1000, 9)
    assert counts() == (2, 0)
    notices.on_reply(first, TaskResult(7), 1001)
    assert counts() == (1, 0)
    notices.on_reply(second, SILENCE, 1003)
    assert counts() == (0, 1)
