"""Round trips from the timestamps of frames."""

import pytest
from twisted.internet.task import Clock

from dns_node.cluster.replication.round_trips import WINDOW_S, RoundTrips


class Node:
    """A node and its peers, whose monotonic clocks have other origins."""

    def __init__(self):
        self.clock = Clock()
        self.trips = RoundTrips(self.clock.seconds)

    def exchange(self, peer, there_s, back_s, held_s=0.5):
        other = RoundTrips(lambda: self.clock.seconds() + 12_345)
        stamps = self.trips.stamp(peer)
        self.clock.advance(there_s)
        other.hear("0", *stamps)
        self.clock.advance(held_s)
        stamps = other.stamp("0")
        self.clock.advance(back_s)
        return self.trips.hear(peer, *stamps)


def about(seconds):
    return pytest.approx(seconds, abs=0.003)


def test_a_round_trip_includes_queues_but_not_the_time_until_the_peer_sends():
    node = Node()
    assert node.exchange("1", 0.04, 0.04) == about(0.08)
    assert node.exchange("1", 0.04, 3.0) == about(3.04)
    assert node.trips.shortest_s("1") == about(0.08)


def test_the_shortest_round_trip_follows_a_longer_route():
    node = Node()
    node.exchange("1", 0.01, 0.01)
    for _ in range(int(2 * WINDOW_S) + 2):
        node.exchange("1", 0.25, 0.25)
    assert node.trips.shortest_s("1") == about(0.5)


def test_a_majority_is_as_far_as_the_nearest_voters_that_make_one():
    node = Node()
    for peer, one_way_s in zip("1234", (0.01, 0.02, 0.1, 0.2), strict=True):
        node.exchange(peer, one_way_s, one_way_s)
    assert node.trips.to_majority_s(set("14")) == about(0.02)
    assert node.trips.to_majority_s(set("1234")) == about(0.04)
    node.trips.forget("1")
    assert node.trips.to_majority_s(set("14")) == about(0.4)


def test_a_peer_without_timestamps_has_no_round_trip():
    trips = Node().trips
    assert trips.hear("1", 0, 0) == trips.shortest_s("1") == trips.stamp("1")[1] == 0
