"""The links of `scripts/bench far` delay, drop and pace packets. Time is passed in."""

import math
import random

import pytest

from scripts.benchmarks.far.relay import QUEUE_S, Link, Shape

PACKETS = [number.to_bytes(1000, "big") for number in range(2000)]
END_S = 1000.0


def link_with(packets, shape, seed=1):
    link = Link(shape, random.Random(seed))
    for packet in packets:
        link.send(packet, now_s=0.0)
    return link


def test_a_packet_arrives_once_and_not_before_its_delay():
    link = link_with([b"one"], Shape(delay_s=0.04))
    assert list(link.receive(0.039)) == []
    assert list(link.receive(0.04)) == [b"one"]
    assert link.due_s == math.inf


def test_packets_keep_their_order_when_the_delay_shrinks():
    link = link_with([b"one"], Shape(delay_s=1.0))
    link.shape = Shape()
    link.send(b"two", now_s=0.1)
    assert list(link.receive(0.5)) == []
    assert list(link.receive(1.0)) == [b"one", b"two"]


def test_the_rate_spaces_packets_and_an_idle_link_saves_no_credit():
    link = link_with(PACKETS[:3], Shape(delay_s=0.5, rate_bits_s=800_000))
    assert [len(list(link.receive(now_s))) for now_s in (0.505, 0.515, 0.535)] == [0, 1, 2]
    link.send(PACKETS[0], now_s=10.0)
    assert link.due_s == pytest.approx(10.51)


def test_a_full_queue_drops_the_newest_packets_until_it_drains():
    link = link_with(PACKETS, Shape(rate_bits_s=8000 * 10.5 / QUEUE_S))
    link.send(b"later", now_s=QUEUE_S)
    assert list(link.receive(END_S)) == [*PACKETS[:11], b"later"]
    assert link.sent_octets == 11_005


def test_loss_takes_its_share_and_depends_only_on_the_seed():
    first, again, other = (
        list(link_with(PACKETS, Shape(loss=0.1), seed).receive(END_S)) for seed in (1, 1, 2)
    )
    assert first == again != other
    assert len(first) == pytest.approx(1800, abs=50)


def test_a_cut_link_delivers_nothing_but_counts_what_was_sent():
    link = link_with(PACKETS, Shape(loss=1.0))
    assert list(link.receive(END_S)) == []
    assert link.sent_octets == 2_000_000
