"""Many alarms of one kind become one, and no item changes its alarm while it fails."""

from types import SimpleNamespace

from hypothesis import given, seed
from hypothesis import strategies as st
from twisted.internet.task import Clock

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.service.alarm_groups import BURST_S, OWN_MAX, AlarmGroup
from dns_node.service.alarms import AlarmKind, Alarms, Place

ZONE = AlarmKind("zone", place=Place("dnssec"), group="zones")
MANY = [f"z{number}." for number in range(1000)]


def group_on(clock):
    return AlarmGroup(Alarms(SimpleNamespace(monotonic=clock.seconds)), ZONE, "zones fail")


def describe(zone):
    return AlarmText.with_hints(f"{zone} fails.", console="Say FROB.")


def test_a_single_item_has_its_own_alarm():
    assert group_on(Clock()).texts(["a."], describe) == {"zone a.": describe("a.")}


def test_many_items_give_one_short_alarm_with_a_count_and_examples():
    ((subject, text),) = group_on(Clock()).texts(MANY, describe).items()
    assert (subject, subject.place) == ("zones", Place("zones"))
    assert "1,000" in text and describe("z0.") in text and "z1." in text and len(text) < 500
    assert "FROB" not in text.summary


def test_a_straggler_joins_the_group_and_a_later_failure_has_its_own_alarm():
    group = group_on(clock := Clock())
    group.texts(MANY, describe)
    assert set(group.texts([*MANY, "a."], describe)) == {"zones"}
    clock.advance(BURST_S)
    assert set(group.texts([*MANY, "a.", "b."], describe)) == {"zones", "zone b."}


@seed(1)
@given(st.lists(st.sets(st.sampled_from("abcdefghij"))))
def test_an_item_keeps_its_alarm_as_long_as_it_fails(rounds):
    clock, before = Clock(), {}
    group = group_on(clock)
    for zones in rounds:
        clock.advance(BURST_S)
        alarms = group.texts(zones, describe)
        now = {zone: f"zone {zone}" if f"zone {zone}" in alarms else "zones" for zone in zones}
        assert set(now.values()) == alarms.keys() and len(alarms) <= OWN_MAX + 1
        assert all(now[zone] == before[zone] for zone in zones & before.keys())
        before = now
