"""Alarms about wrong clocks: steady, and with the name of the member."""

import pytest

from dns_node.features.members.clocks import CLOCK, DIFFERENCE, LOOKS, ClockWatch, span_text
from dns_node.service.alarms import Alarms
from tests.worlds import WORLD

MEMBERS = dict.fromkeys("012", "voter")


class Watching:
    def __init__(self):
        self.alarms = Alarms(WORLD.clock)
        self.watch = ClockWatch("0", self.alarms.note)

    def look(self, times=LOOKS, **wrong_ms):
        for _ in range(times):
            shown = {node.strip("_"): 10**12 + wrong for node, wrong in wrong_ms.items()}
            self.watch.look(shown, 10**12, MEMBERS)
        return self.alarms.texts()


def test_a_member_whose_clock_is_off_is_named():
    watching = Watching()
    assert watching.look(_0=0, _1=1001, _2=-999, times=LOOKS - 1) == []
    [text] = watching.look(_0=0, _1=3 * 86_400_000, _2=-999, times=1)
    assert "the clock of node 1 is 3 days ahead of the time of the cluster" in text


@pytest.mark.parametrize("clocks", [{"_0": 0, "_1": 30_000}, {"_0": -5000, "_1": 3000, "_2": 0}])
def test_without_a_majority_of_the_clocks_no_member_is_blamed(clocks):
    watching = Watching()
    watching.look(**clocks)
    assert list(watching.alarms.by_subject()) == [DIFFERENCE]
    assert watching.look(_0=0, _1=0, _2=0) == []


def test_no_member_is_blamed_while_the_alarm_about_a_difference_ends():
    watching = Watching()
    watching.look(_0=0, _1=30_000)
    for _ in range(LOOKS - 1):
        watching.look(1, _0=0, _1=0)
        assert list(watching.alarms.by_subject()) == [DIFFERENCE]


def test_a_third_clock_decides_which_member_is_named():
    watching = Watching()
    watching.look(_0=0, _1=30_000)
    watching.look(_0=0, _1=30_000, _2=0)
    assert list(watching.alarms.by_subject()) == [CLOCK.about("1")]


def test_clocks_that_agree_again_are_told_from_a_majority_that_decides():
    watching, endings = Watching(), []
    watching.alarms.cleared.add_listener(lambda _, message: endings.append(message))
    for clocks in ({"_0": 0, "_1": 0}, {"_0": 0, "_1": 30_000, "_2": 0}):
        watching.look(_0=0, _1=30_000)
        watching.look(**clocks)
    agreed, decided = endings
    assert agreed != decided


def test_a_clock_at_the_limit_gives_one_alarm_and_not_many():
    watching = Watching()
    for wrong_ms in (1010, 990) * 20:
        assert watching.look(1, _1=wrong_ms) == []
    assert watching.look(_1=1010)
    for wrong_ms in (1010, 990, 510) * 20:
        assert watching.look(1, _1=wrong_ms)
    assert watching.look(30), "it is not heard: nothing has changed"
    assert not watching.look(_1=10)


def test_the_alarm_ends_with_the_membership():
    watching = Watching()
    assert watching.look(_2=5000)
    watching.watch.look({}, 0, {"0": "voter"})
    assert watching.alarms.texts() == []


@pytest.mark.parametrize(
    ("seconds", "text"),
    [(1.24, "1.2 seconds"), (119.4, "119.4 seconds"), (120, "2 minutes"), (7200, "2 hours"),
     (86_400 * 400, "400 days")],
)  # fmt: skip
def test_spans_are_said_in_units_that_people_use(seconds, text):
    assert span_text(seconds) == text


def test_the_end_of_the_alarm_asks_for_nothing(caplog):
    caplog.set_level("INFO")
    watching = Watching()
    watching.look(_2=5000)
    watching.look(_2=0)
    assert caplog.messages[-1] == "the clock of node 2 is right again"
