"""When the primaries of a copied zone are asked, and when the zone is too old."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.features.transfers.processes.refresh_alarms import restore_alarm
from dns_node.features.transfers.processes.refresh_queues import BACKLOG_S, CHECKS_MAX
from dns_node.features.transfers.processes.refresh_schedule import EARLY_CHECKS_MAX, RefreshSchedule
from dns_node.features.transfers.processes.zone_progress import (
    FAILURES_MIN,
    CheckResult,
    ZoneProgress,
)
from dns_node.service.alarms import Alarms
from dns_node.transfers.client import Primary
from dns_node.transfers.refresh import WAIT_S_MAX, WAIT_S_MIN, Version, compare_serials, wait_s
from dns_node.transfers.secondary_zone_state import BUCKETS, STALE_MAX
from dns_node.wire.names import parse_name
from dns_node.wire.soa import SoaTimers
from tests.system_clock import YEAR_S
from tests.work import count_calls
from tests.worlds import WORLD

ZONE = parse_name("example.")
TIMERS = SoaTimers(refresh_s=100, retry_s=10, expire_s=1000)
ONE, OTHER = Primary("192.0.2.1"), Primary("192.0.2.2")


def copying(*, is_leading=True, age_s=0.0, saved_ms=0):
    copies = RefreshSchedule()
    copies.lead(is_leading, 0)
    copies.follow(ZoneProgress(ZONE, (ONE, OTHER), -age_s, saved_ms, serial=1, timers=TIMERS), 0)
    return copies


def add_zones(copies, name, count, primary=ONE, *, is_missing=False):
    version = {} if is_missing else {"serial": 1, "timers": TIMERS}
    zones = [
        ZoneProgress(parse_name(f"{name}{n}."), (primary,), 0, **version) for n in range(count)
    ]
    for each in zones:
        copies.follow(each, 0)
    return zones


def advance(copies, now_s):
    while copies.advance(now_s):
        pass


def begin(copies, now_s):
    advance(copies, now_s)
    return list(copies.begin(now_s))


def check(copies, now_s, problem=""):
    """Let the check that is due end."""
    (copy,) = [each for each in copies.zones.values() if each.is_busy] or begin(copies, now_s)
    copies.end(copy, CheckResult(str(ONE), problem), now_s, 0.0)
    return copy


def check_all(copies, now_s, failing=()):
    while started := begin(copies, now_s):
        for copy in started:
            copies.end(copy, CheckResult("", "refused" * (copy.apex in failing)), now_s, 0.0)


def is_due(copies, now_s):
    """Return whether a check begins, which `check` then ends."""
    return bool(begin(copies, now_s))


def expired(copies, now_s):
    advance(copies, now_s)
    return list(copies.expired)


def alarms(copies, now_s):
    return dict(map(restore_alarm, copies.alarms.active(Alarms(WORLD.clock), now_s)))


def test_the_leader_asks_at_once_and_then_as_the_soa_says():
    copies = copying()
    check(copies, 0)
    assert not is_due(copies, 99) and is_due(copies, 100)
    check(copies, 100, "no reply")
    assert not is_due(copies, 109) and is_due(copies, 110), "RETRY counts after a failure"


def test_a_zone_that_expired_at_a_start_with_the_clock_ahead_returns_with_the_true_time():
    copies = copying(age_s=YEAR_S, saved_ms=10**12)
    check(copies, 0, "no reply")
    copies.recall(0, 10**12 + YEAR_S * 1000)
    copies.recall(0, 0)
    assert expired(copies, 0) == [ZONE]
    copies.recall(50, 10**12 + 200_000)
    assert not expired(copies, 849) and expired(copies, 850) == [ZONE]


def test_a_version_that_another_node_brought_sets_the_next_check():
    copies = copying()
    check(copies, 0)
    copies.see(copies.zones[ZONE], 2, SoaTimers(refresh_s=5, retry_s=1, expire_s=10), 1)
    assert not is_due(copies, 5) and is_due(copies, 6)


def test_a_zone_that_was_deleted_and_added_again_is_transferred_soon():
    copies = copying()
    copies.see(check(copies, 0), None, None, 1)
    assert not is_due(copies, 2) and is_due(copies, 10)


def test_a_new_leader_asks_at_once():
    copies = copying(is_leading=False)
    assert not is_due(copies, 50)
    copies.lead(True, 50)
    assert is_due(copies, 50)


def test_others_ask_when_they_are_told_and_first_who_told_them():
    copies = copying(is_leading=False)
    copies.tell(copies.zones[ZONE], OTHER.host, 5)
    (copy,) = begin(copies, 5)
    assert copy.in_order() == [OTHER, ONE]
    check(copies, 5)
    assert not is_due(copies, 50)


def test_a_notice_during_a_check_leads_to_another():
    copies = copying()
    (copy,) = begin(copies, 0)
    copies.tell(copy, OTHER.host, 1)
    assert not is_due(copies, 1)
    copies.end(copy, CheckResult(str(ONE), ""), 2, 0.0)
    assert is_due(copies, 2)


def test_other_primaries_are_asked_after_a_check_of_the_old_ones():
    copies = copying()
    (copy,) = begin(copies, 0)
    copies.follow(ZoneProgress(ZONE, (OTHER,), 1, serial=1, timers=TIMERS), 1)
    copies.end(copy, CheckResult(str(ONE), "no reply"), 2, 0.0)
    assert is_due(copies, 2)


def test_others_ask_too_when_the_leader_reaches_nobody_for_long():
    copies = copying(is_leading=False)
    copies.hear({ZONE: 200.0}, 200)
    assert not is_due(copies, 290)
    copies.hear({ZONE: 301.0}, 301)
    assert is_due(copies, 301)


def test_others_do_not_ask_once_the_leader_has_reached_a_primary_again():
    copies = copying(is_leading=False)
    copies.hear({ZONE: 301.0}, 301)
    advance(copies, 301)
    copies.hear({}, 302)
    assert not is_due(copies, 302)


def test_a_zone_expires_after_the_last_good_check_that_this_node_has_heard_of():
    copies = copying(is_leading=False)
    assert not expired(copies, 999)
    assert expired(copies, 1000) == [ZONE]
    copies.hear({ZONE: 400.0}, 1000)
    assert not expired(copies, 1000)
    copies.see(copies.zones[ZONE], 2, TIMERS, 1500)
    assert expired(copies, 1600), "the node may only have caught up with an old version"
    copies.hear({}, 1600)
    assert not expired(copies, 2599)
    assert expired(copying(age_s=1001), 0) == [ZONE], "a restart changes nothing"


def joined(*, is_leading):
    """Return the schedule of a node that has got the zone with its store."""
    copies = RefreshSchedule()
    copies.lead(is_leading, 0)
    copies.follow(ZoneProgress(ZONE, (ONE,), 0, is_assumed=True, serial=1, timers=TIMERS), 0)
    return copies


def test_a_new_node_takes_the_age_of_a_zone_from_the_leader():
    copies = joined(is_leading=False)
    copies.hear({ZONE: 900.0}, 5)
    assert not expired(copies, 104) and expired(copies, 105)


def test_a_leader_that_lacks_an_age_renews_nobody_and_learns_it_from_another_node():
    leader, follower = joined(is_leading=True), copying(is_leading=False, age_s=1000)
    check(leader, 0, "no reply")
    assert leader.ageless
    follower.hear(leader.stale(1)[0], 1)
    leader.hear(follower.stale(2)[0], 2)
    assert expired(leader, 2) == expired(follower, 2) == [ZONE] and not leader.ageless


def test_other_nodes_know_why_the_leader_fails():
    copies = copying(is_leading=False)
    copies.hear({ZONE: 5.0}, 5, problems={ZONE: "no reply"})
    assert copies.state(ZONE, 5, 0).problem == "no reply"
    copies.hear({}, 10)
    assert not copies.state(ZONE, 10, 0).problem


@pytest.mark.parametrize("was_follower", [False, True])
def test_a_new_leader_of_many_zones_checks_each_within_its_refresh_time(was_follower):
    copies = RefreshSchedule()
    zones = add_zones(copies, "z", 3 * EARLY_CHECKS_MAX)
    if was_follower:
        copies.hear({}, 0)
    copies.lead(True, 0)
    check_all(copies, 0)
    assert EARLY_CHECKS_MAX <= sum(bool(each.result) for each in zones) < 1.1 * EARLY_CHECKS_MAX
    assert not copies.stale(1)[0], "zones that are not due are up to date"
    check_all(copies, TIMERS.refresh_s)
    assert all(each.result for each in zones)


def test_many_failing_zones_share_an_alarm_and_no_alarm_ends_before_its_zones_recover():
    copies = RefreshSchedule()
    copies.lead(True, 0)
    first, *others = apexes = [each.apex for each in add_zones(copies, "z", 60)]

    def alarms_after(failing, start_s):
        for now_s in range(start_s, start_s + 140, 10):
            check_all(copies, now_s, failing)
        return alarms(copies, now_s)

    shared = f"copies from {ONE}"
    assert list(alarms_after({first}, 0)) == ["copy z0."]
    found = alarms_after(set(apexes), 140)
    assert list(found) == ["copy z0.", shared]
    assert found[shared].items == 59 and "refused" in found[shared]
    assert list(alarms_after(set(others[:2]), 280)) == [shared]
    assert not alarms_after(set(), 420)


def test_a_node_that_hears_no_age_checks_the_zone_itself():
    copies = joined(is_leading=False)
    assert not is_due(copies, 10) and is_due(copies, 30)


def test_a_lower_serial_raises_an_alarm_and_does_not_delay_expiry():
    copies = copying()
    for now_s in (0, 500, 999):
        (copy,) = begin(copies, now_s)
        copies.end(copy, CheckResult(str(ONE), "serial 1 is lower", is_lower=True), now_s, 0.0)
        assert not expired(copies, now_s)
        assert "RETRANSFER example." in alarms(copies, now_s)["copy example."]
    assert expired(copies, 1000) and is_due(copies, 1000)


@pytest.mark.parametrize("is_leading", [True, False])
def test_an_old_zone_at_the_primary_is_reported_and_checked_at_the_usual_rate(is_leading):
    copies = copying(is_leading=is_leading)
    (copy,) = begin(copies, 500)
    copies.end(copy, CheckResult(str(ONE), age_s=400), 500, 0.0)
    assert copies.stale(500)[0] == {ZONE: 400}
    assert not is_due(copies, 599) and is_due(copies, 600)


def test_an_alarm_begins_after_some_failures_and_ends_with_a_good_check():
    copies = copying()
    now_s = 0
    for _ in range(FAILURES_MIN):
        assert not alarms(copies, now_s)
        check(copies, now_s, "no reply")
        now_s += 10
    assert "no reply" in alarms(copies, now_s)["copy example."]
    check(copies, now_s)
    assert not alarms(copies, now_s)


def test_the_leader_tells_which_checks_were_not_good():
    copies = copying()
    assert copies.stale(5)[0] == {ZONE: 5.0}, "it has not asked yet"
    check(copies, 5)
    assert copies.stale(6) == ({}, range(BUCKETS))


def test_the_leader_does_not_vouch_for_zones_that_wait_behind_a_dead_primary():
    copies = copying()
    add_zones(copies, "z", 100)
    check_all(copies, 0)
    begin(copies, 100)
    advance(copies, 150)
    assert copies.stale(150)[0] == dict.fromkeys(copies.zones, 150)


def test_others_learn_which_zones_are_fresh_however_many_are_stale():
    leader, follower = copying(), copying(is_leading=False)
    for copies in (leader, follower):
        add_zones(copies, "fresh", 500)
        failing = {each.apex for each in add_zones(copies, "failing", 3 * STALE_MAX)}
    check_all(leader, 1000, failing)
    assert len(expired(follower, 1000)) == len(follower.zones)
    start = 0
    while start < BUCKETS:
        ages_s, buckets = leader.stale(1000, start)
        assert len(ages_s) <= STALE_MAX
        follower.hear(ages_s, 1000, buckets)
        start = buckets.stop
    assert set(expired(follower, 1001)) == failing


@pytest.mark.parametrize("is_leading", [True, False])
def test_an_idle_second_costs_the_same_with_ten_times_the_zones(is_leading):
    def cost(count):
        copies = copying(is_leading=is_leading)
        add_zones(copies, "z", count)
        check_all(copies, 0)

        def idle():
            copies.hear({}, 1)
            (
                begin(copies, 1),
                copies.stale(1),
                [*alarms(copies, 1), *copies.queues.backlogs(1)],
            )

        return count_calls(idle)

    assert cost(2000) <= 1.1 * cost(200)


def test_dead_primaries_delay_only_their_own_zones():
    copies = copying()
    check(copies, 0)
    for n in range(50):
        add_zones(copies, f"dead{n}-", 20, Primary(f"198.51.100.{n}"))
    assert len(begin(copies, 0)) == 50 * CHECKS_MAX
    assert [each.apex for each in begin(copies, 100)] == [ZONE]


def test_a_notified_zone_passes_the_missing_ones_even_if_their_transfers_hang():
    copies = copying()
    check(copies, 0)
    *_, last = add_zones(copies, "z", 1000, is_missing=True)
    assert last not in begin(copies, 0)
    copies.tell(last, ONE.host, 1)
    assert begin(copies, 1) == [last]


def test_notified_and_missing_zones_come_first_but_nobody_starves():
    copies = copying()
    check(copies, 0)
    regular, notified = add_zones(copies, "regular", 100), add_zones(copies, "notified", 100)
    missing = add_zones(copies, "missing", 100, is_missing=True)
    for each in notified:
        copies.tell(each, ONE.host, 0)
    running, order = [], []
    while not all(each.is_checked for each in regular + missing):
        assert len(order) < 1000
        running += begin(copies, 0)
        order.append(copy := running.pop(0))
        copies.end(copy, CheckResult(""), 0, 0.0)
        if copy in notified:
            copies.tell(copy, ONE.host, 0)
    shares = [sum(each in kind for each in order[:100]) for kind in (notified, missing, regular)]
    assert shares[0] > shares[1] > shares[2] > 0


def begin_together(copies, now_s):
    advance(copies, now_s)
    return [[first, *copies.join(first)] for first in copies.begin(now_s)]


def test_new_zones_share_checks_and_each_is_in_only_one():
    copies = copying()
    check(copies, 0)
    add_zones(copies, "z", 100, is_missing=True)
    groups = begin_together(copies, 0)
    started = [copy for group in groups for copy in group]
    assert len(groups) == CHECKS_MAX < len(started) == len(set(started))
    assert not begin(copies, 1)
    for copy in started:
        copies.put_back(copy, 1, has_failed=False)
    check_all(copies, 1)
    assert all(copy.result for copy in copies.zones.values())


def test_a_new_zone_that_has_failed_in_a_shared_check_is_checked_alone():
    copies = copying()
    check(copies, 0)
    add_zones(copies, "z", 100, is_missing=True)
    failed = begin_together(copies, 0)[0][1]
    copies.put_back(failed, 1, has_failed=True)
    assert begin_together(copies, 1) == [[failed]]


def test_new_zones_share_no_checks_while_others_are_due():
    copies = copying()
    add_zones(copies, "due", 100)
    add_zones(copies, "z", 100, is_missing=True)
    assert {len(group) for group in begin_together(copies, 0)} == {1}


def test_the_first_confirmation_of_a_zone_is_saved_at_once():
    """Otherwise this node would check all new zones if it leads after a restart."""
    copies = joined(is_leading=False)
    copies.unsaved.clear()
    copies.hear({}, 5)
    assert ZONE in copies.unsaved and not copies.state(ZONE, 5, 0).is_assumed


def test_a_backlog_is_an_alarm_that_names_the_primary_and_the_cause_until_it_ends():
    copies = copying()
    check(copies, 0)
    add_zones(copies, "z", 100, OTHER)
    for copy in begin(copies, 0):
        copies.end(copy, CheckResult(str(OTHER), "no reply"), 5, 0.0)
    assert not list(copies.queues.backlogs(5))
    ((name, text),) = copies.queues.backlogs(BACKLOG_S + 1)
    assert OTHER.host in name and OTHER.host in text and "no reply" in text
    check_all(copies, BACKLOG_S + 1)
    assert not list(copies.queues.backlogs(BACKLOG_S + 2))


def test_zones_that_are_dropped_during_their_checks_free_their_places():
    copies = copying()
    check(copies, 0)
    add_zones(copies, "z", CHECKS_MAX)
    for copy in begin(copies, 0):
        copies.drop(copy.apex)
    add_zones(copies, "z", CHECKS_MAX)
    assert len(begin(copies, 0)) == CHECKS_MAX


@pytest.mark.parametrize(
    ("there", "here", "version"),
    [
        (1, None, Version.LATER), (2, 1, Version.LATER), (1, 1, Version.SAME),
        (1, 2, Version.LOWER), (3, 2**32 - 5, Version.LATER),
    ],
)  # fmt: skip
def test_rfc1982_serials_are_compared_on_a_circle(there, here, version):
    assert compare_serials(there, here) is version


@given(
    st.none() | st.builds(SoaTimers, *[st.integers(0, 2**32 - 1)] * 3),
    st.integers(0, 10**6), st.floats(0, 1),
)  # fmt: skip
def test_no_soa_makes_this_node_ask_without_pause_or_never_again(timers, failures, rng):
    assert WAIT_S_MIN * 0.9 <= wait_s(timers, failures, rng) <= WAIT_S_MAX
