"""The secondary servers over HTTP and in STATUS, and the alarm about one that stays behind."""

import time

import pytest

from dns_node.diagnostics.metrics import LATENCY_BOUNDS_US
from dns_node.features.monitoring.status_lines import status_lines
from dns_node.features.statistics.readings import Readings, compose_readings, parse_readings
from dns_node.features.transfers.notify import NotifiedServers
from dns_node.features.transfers.processes.exchange_control import SecondaryReport
from dns_node.transfers.notify_schedule import NotifyScheduler, Secondary, TaskResult
from dns_node.transfers.secondary_state import (
    BEHIND_S_MAX,
    SecondaryState,
    describe_delay,
    describe_states,
)
from dns_node.wire.names import parse_name
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.http.conftest import Client

APEX = parse_name("example.com")
SERVER = Secondary("2001:db8::53", 53)


def test_the_list_says_which_serials_a_server_has(client: Client, node: FakeNode) -> None:
    notices = NotifyScheduler()
    notices.follow(APEX, 7, [SERVER], 1000.0)
    (task,) = notices.take_due(1000.0, 9)
    notices.on_reply(task, TaskResult(6), 1001.0)
    states = tuple(describe_states(notices, "1"))
    node.features.get(NotifiedServers).states = lambda: states
    (found,) = client.ask("GET", "/v1/secondaries")[1]["secondaries"]
    assert (found["server"], found["node"], found["behind"]) == ("[2001:db8::53]:53", "1", 1)
    assert found["serials"] == [{"zone": "example.com.", "serial": 6, "wanted": 7}]

    notices.on_reply(task, TaskResult(error="it does not answer"), 1002.0)
    assert describe_states(notices, "1")[0].last_error == "example.com. it does not answer"

    assert not describe_delay(states[0], 1_000_000 + BEHIND_S_MAX * 1000 - 1)
    assert "1 of 1 zones" in describe_delay(states[0], 1_000_000 + BEHIND_S_MAX * 1000)

    readings = Readings({}, {}, [0] * (len(LATENCY_BOUNDS_US) + 1), secondaries=list(states))
    assert parse_readings(compose_readings(readings)).secondaries == list(states)


def test_an_unchecked_server_is_not_shown_as_up_to_date(client: Client, node: FakeNode) -> None:
    notices = NotifyScheduler()
    notices.follow(APEX, 7, [SERVER], 1000.0, "comparison")
    (state,) = describe_states(notices, "1")
    node.features.get(NotifiedServers).take(SecondaryReport(state, is_first=True, is_last=True))
    (found,) = client.ask("GET", "/v1/secondaries")[1]["secondaries"]
    assert (found["behind"], found["unchecked"]) == (0, 1)
    lines = status_lines(node.status(), node.launch.node, node.settings, 0)
    assert "secondary [2001:db8::53]:53: zones 1, behind unknown, unchecked 1" in lines


@pytest.mark.parametrize("lag_s", [60, BEHIND_S_MAX + 10])
@pytest.mark.parametrize("jump_s", [400 * 86_400, -400 * 86_400])
def test_a_jump_of_the_clock_does_not_change_the_alarm(node, monkeypatch, lag_s, jump_s):
    servers, now_s = node.features.get(NotifiedServers), int(time.time())
    state = SecondaryState("192.0.2.53:53", behind=1, behind_since_ms=(now_s - lag_s) * 1000)
    servers.take(SecondaryReport(state, is_first=True, is_last=True))
    before = servers.problems()
    assert any(before.values()) == (lag_s > BEHIND_S_MAX)
    monkeypatch.setattr(time, "time", lambda: now_s + jump_s)
    monkeypatch.setattr(time, "time_ns", lambda: (now_s + jump_s) * 10**9)
    assert servers.problems() == before
