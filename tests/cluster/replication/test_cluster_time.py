"""Cluster time, from the clocks of the voters."""

from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.replication.cluster_time import SILENT_S, WINDOW_S, Clocks, median_time

VOTERS = dict.fromkeys("012", "voter")
NOW_MS = 1_790_000_000_000
DAY_MS = 86_400_000


class Watcher:
    """The clocks of "1" and "2" as node "0" sees them."""

    def __init__(self):
        self.now_s, self.own_ms = 100.0, 0
        self.clocks = Clocks("0", lambda: self.now_s, lambda: self.true_ms() + self.own_ms)

    def true_ms(self):
        return NOW_MS + int(self.now_s * 1000)

    def hear(self, node, wrong_ms=0, late_ms=0):
        self.clocks.hear(node, self.true_ms() + wrong_ms - late_ms)

    def wrong_ms(self, roles=VOTERS):
        return self.clocks.now_ms(roles) - self.true_ms()


@given(st.lists(st.integers(0, 1 << 60), min_size=1))
def test_the_time_lies_between_the_clocks_of_a_majority(clocks):
    found = median_time(clocks)
    assert found in clocks
    assert sum(clock >= found for clock in clocks) * 2 > len(clocks)
    assert sum(clock <= found for clock in clocks) * 2 >= len(clocks)


def test_one_wrong_clock_of_three_changes_nothing():
    watcher = Watcher()
    watcher.hear("1", 3)
    watcher.hear("2", 900 * DAY_MS)
    assert watcher.wrong_ms() == 3
    watcher.own_ms = -900 * DAY_MS
    assert watcher.wrong_ms() == 3


def test_of_two_clocks_the_earlier_counts_and_alone_the_own():
    watcher = Watcher()
    watcher.own_ms = DAY_MS
    assert watcher.wrong_ms() == DAY_MS
    watcher.hear("1", 5)
    assert watcher.wrong_ms() == 5
    watcher.now_s += SILENT_S + 1
    assert watcher.wrong_ms() == DAY_MS


def test_only_voters_have_a_say():
    watcher = Watcher()
    watcher.own_ms = DAY_MS
    watcher.hear("1", 7)
    assert watcher.wrong_ms({"0": "edge", "1": "voter"}) == 7
    assert watcher.wrong_ms({"0": "voter", "1": "edge"}) == DAY_MS


def test_frames_that_were_long_on_their_way_do_not_make_a_clock_wrong():
    watcher = Watcher()
    for step in range(200):
        watcher.hear("1", late_ms=4000 if step % 10 else 20)
        assert abs(watcher.clocks.show(VOTERS)["1"] - watcher.true_ms()) <= 21
        watcher.now_s += WINDOW_S / 11


def test_a_clock_that_is_set_back_is_seen_soon():
    watcher = Watcher()
    watcher.hear("1", DAY_MS)
    for _ in range(30):
        watcher.now_s += WINDOW_S / 10
        watcher.hear("1")
    assert watcher.clocks.show(VOTERS)["1"] == watcher.true_ms()
