"""Statistics of this node, and those that other members send."""

import os
import subprocess
import time
from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from twisted.internet.defer import Deferred
from twisted.internet.task import Clock

from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.diagnostics.errors import WireError
from dns_node.diagnostics.metrics import NAMES
from dns_node.features.statistics.cluster_statistics import (
    FRESH_S,
    NO_ANSWER,
    WAIT_S,
    MemberStatistics,
)
from dns_node.features.statistics.readings import (
    OwnStatistics,
    Readings,
    add_readings,
    compose_readings,
    parse_readings,
    read_cpu_s,
)

NOTHING = add_readings(())


def test_rates_and_latencies_are_those_of_the_last_seconds():
    clock, cpu_s = Clock(), 0.0
    counters = dict.fromkeys(NAMES, 0)
    workers = SimpleNamespace(totals=lambda names: dict(counters), pids=list)
    clocks = SimpleNamespace(
        monotonic=clock.seconds, clock_gettime=lambda _: cpu_s, thread_time=time.thread_time
    )
    own = OwnStatistics(workers, clocks)
    for queries, latency in [(100, "latency_512us")] * 20 + [(7, "latency_8us")] * 20:
        own.sample()
        clock.advance(1.0)
        counters["queries_udp"] += queries
        counters[latency] += queries
        cpu_s += 0.5
    found = own.readings()
    assert found.counters["queries_udp"] == 2140 and found.rates["queries_udp"] == 7.0
    assert found.latency_us(0.99) == 8, "the slow replies are long past"
    assert found.cpu_percent == 50.0 and found.memory_octets > 1 << 20


def test_processor_time_is_read_of_processes_that_run():
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as other:
        before_s = time.process_time()
        assert 0 <= read_cpu_s(time, other.pid) < before_s <= read_cpu_s(time, os.getpid())
    assert read_cpu_s(time, other.pid) is None


@given(st.binary() | st.sampled_from([b"{}", b"[]", compose_readings(NOTHING)[:-1]]))
def test_octets_of_a_member_are_readings_or_refused(octets):
    with pytest.raises(WireError):
        parse_readings(octets)


def test_counters_that_this_release_does_not_know_are_left_out():
    theirs = Readings({"noerror": 3, "brand_new": 4}, {}, [0] * len(NOTHING.latencies))
    found = parse_readings(compose_readings(theirs))
    assert found.counters == NOTHING.counters | {"noerror": 3}
    assert add_readings((found, found)).counters["noerror"] == 6


def test_members_that_do_not_answer_are_waited_for_once_and_not_long():
    clock, asked = Clock(), []
    never = Deferred()  # Held here: without a reference, the garbage collector would end the wait.

    async def ask(node):
        asked.append(node)
        if node == "gone":
            raise ChannelClosedError("it has left")
        return compose_readings(NOTHING) if node == "here" else await never

    members = MemberStatistics(clock, ask, parse_readings)
    for _ in range(2):
        found = Deferred.fromCoroutine(members.gather(["here", "gone", "silent"]))
        assert not found.called
        clock.advance(WAIT_S)
        assert found.result == {"here": NOTHING, "gone": "it has left", "silent": NO_ANSWER}
    assert WAIT_S > FRESH_S and asked == ["here", "gone", "silent", "here", "gone"]
