"""When DNS is answered, as the node hears it from its workers and the supervisor."""

import os
import socket
from types import SimpleNamespace

import pytest

from dns_node.config.worker_settings import WorkerSettings
from dns_node.control.worker_control import LAN_SETTINGS
from dns_node.diagnostics.metrics import BLOCK_SIZE_OCTETS
from dns_node.features.serving.worker_keeper import WorkerManager
from dns_node.service.workers import MISSED_CHECKS_MAX, Workers
from dns_node.system import pipe
from dns_node.system.memory_file import create_memory_file


@pytest.fixture
def three():
    """Three workers, and functions that let one be ready or end."""
    pairs = [socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET) for _ in range(3)]
    starts = []
    for near, _ in pairs:
        counters = create_memory_file("counters")
        os.truncate(counters, BLOCK_SIZE_OCTETS)
        starts.append({"control": near.detach(), "counters": counters})
    workers = Workers(starts)
    yield workers
    for start, (_, far) in zip(starts, pairs, strict=True):
        os.close(start["counters"])
        far.close()


def ready(workers, number, **more):
    """Let a worker say that it answers."""
    workers._workers[number]._take({"ready": True, "pid": 100 + number, **more})


def test_dns_is_answered_once_no_worker_is_starting_any_more(three):
    ready(three, 0)
    ready(three, 1)
    assert three.starting() == [2] and not three.answering.called
    ready(three, 2)
    assert three.answering.called


def test_a_worker_that_ends_holds_nobody_up_unless_it_is_the_only_one(three):
    for number in range(3):
        three.ended(number)
    assert three.starting() == [] and not three.answering.called
    ready(three, 1)
    assert three.answering.called


def test_unreadable_netlink_has_an_alarm_of_its_own(three):
    keeper = WorkerManager(None, three, SimpleNamespace(send=lambda _: None))
    ready(three, 0, unapplied=[LAN_SETTINGS])
    assert [subject for subject, text in keeper.problems().items() if text] == ["netlink"]


def test_settings_that_a_worker_can_not_apply_are_named_until_it_can(three):
    keeper = WorkerManager(None, three, SimpleNamespace(send=lambda _: None))
    for number in range(3):
        ready(three, number, unapplied=["recursion"] * (number > 0))
    assert "recursion" in keeper.find_unapplied()
    for number in range(3):
        ready(three, number)
    assert keeper.find_unapplied() == ""


def test_a_worker_that_misses_pings_in_a_row_hangs(three):
    ready(three, 0)
    ready(three, 1)
    found = []
    for _ in range(4):
        found.append(three.ping(missed_max=3))
        three._workers[0]._take({"pong": None})
    assert found == [[], [], [], [1]]
    three.ended(1)
    assert three.ping(missed_max=3) == []
    ready(three, 1)
    assert three.ping(missed_max=3) == []


def look(workers, times):
    """Return which workers hang after so many looks."""
    for _ in range(times):
        workers.count_silence()
    return workers.hanging()


def test_a_worker_hangs_once_its_ping_has_been_open_for_some_looks(three):
    ready(three, 0)
    ready(three, 1)
    assert look(three, MISSED_CHECKS_MAX) == [] and not three.has_open_pings()
    three.ping(missed_max=3)
    assert look(three, MISSED_CHECKS_MAX - 1) == [] and three.is_any_answering()
    assert look(three, 1) == [0, 1] and not three.is_any_answering()
    ready(three, 0)
    assert look(three, 1) == [1] and three.is_any_answering()
    three.ended(1)
    assert look(three, 1) == [1]
    ready(three, 1)
    assert look(three, 1) == []


def test_each_process_of_a_worker_gets_all_settings_before_their_changes():
    pair, counters = pipe.make_pair(), create_memory_file("counters")
    os.truncate(counters, BLOCK_SIZE_OCTETS)
    workers = Workers([{"control": pair.near.detach(), "counters": counters}])
    os.close(counters)
    ready(workers, 0)
    workers.send_settings(WorkerSettings())
    workers.send_settings(WorkerSettings(round_robin=True))
    ready(workers, 0, pid=200)
    with pair.far:
        first, second, third = iter(lambda: pipe.receive(pair.far), None)
    assert "settings" in first and "changes" in second
    assert third["settings"]["round_robin"]
