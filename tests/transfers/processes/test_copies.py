"""When the primaries of a copied zone are asked, and when the zone is too old."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.zone.owner import Secondary
from dns_node.features.transfers.processes.incoming import ConfiguredSecondaryZone
from dns_node.features.transfers.processes.refresh_schedule import (
    FAILURES_MIN,
    STALE_MAX,
    CheckResult,
    RefreshSchedule,
)
from dns_node.transfers.client import Primary
from dns_node.transfers.refresh import WAIT_S_MAX, WAIT_S_MIN, Version, compare_serials, wait_s
from dns_node.wire.names import parse_name
from dns_node.wire.soa import SoaTimers
from tests.system_clock import YEAR_S

ZONE = parse_name("example.")
TIMERS = SoaTimers(refresh_s=100, retry_s=10, expire_s=1000)
ONE, OTHER = Primary("192.0.2.1"), Primary("192.0.2.2")
ENTRY = ConfiguredSecondaryZone(ZONE, Secondary(), None), (ONE, OTHER)


def copying(*, is_leading=True, now_s=0.0, ages_s=None):
    copies = RefreshSchedule()
    copies.lead(is_leading, now_s)
    copies.follow([ENTRY], ages_s or {}, now_s)
    copies.see(copies.zones[ZONE], 1, TIMERS, now_s)
    return copies


def check(copies, now_s, problem=""):
    """Let the check that is due end."""
    (copy,) = copies.due(now_s)
    copies.end(copy, CheckResult(str(ONE), problem), now_s, 0.0)
    return copy


def is_due(copies, now_s):
    return bool(list(copies.due(now_s)))


def test_the_leader_asks_at_once_and_then_as_the_soa_says():
    copies = copying()
    check(copies, 0)
    assert not is_due(copies, 99) and is_due(copies, 100)
    check(copies, 100, "no reply")
    assert not is_due(copies, 109) and is_due(copies, 110), "RETRY counts after a failure"


def test_a_zone_that_expired_at_a_start_with_the_clock_ahead_returns_with_the_true_time():
    copies, saved_ms = copying(ages_s={ZONE: YEAR_S}), {ZONE: 10**12}
    check(copies, 0, "no reply")
    copies.recall(saved_ms, 0, 10**12 + YEAR_S * 1000)
    copies.recall(saved_ms, 0, 0)
    assert copies.expired(0) == [ZONE]
    copies.recall(saved_ms, 50, 10**12 + 200_000)
    assert not copies.expired(849) and copies.expired(850) == [ZONE]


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
    assert copies.tell(ZONE, OTHER.host, 5)
    (copy,) = copies.due(5)
    assert copy.in_order() == [OTHER, ONE]
    check(copies, 5)
    assert not is_due(copies, 50)
    assert not copies.tell(parse_name("other."), OTHER.host, 5)


def test_a_notice_during_a_check_leads_to_another():
    copies = copying()
    (copy,) = copies.due(0)
    copy.is_busy = True
    copies.tell(ZONE, OTHER.host, 1)
    assert not is_due(copies, 1)
    copies.end(copy, CheckResult(str(ONE), ""), 2, 0.0)
    assert is_due(copies, 2)


def test_other_primaries_are_asked_after_a_check_of_the_old_ones():
    copies = copying()
    (copy,) = copies.due(0)
    copy.is_busy = True
    copies.follow([(ENTRY[0], (OTHER,))], {}, 1)
    copies.end(copy, CheckResult(str(ONE), "no reply"), 2, 0.0)
    assert is_due(copies, 2)


def test_others_ask_too_when_the_leader_reaches_nobody_for_long():
    copies = copying(is_leading=False)
    copies.hear({ZONE: 200.0}, 200)
    assert not is_due(copies, 290)
    copies.hear({ZONE: 301.0}, 301)
    assert is_due(copies, 301)
    copies.hear({}, 302)
    assert not is_due(copies, 302)


def test_a_zone_expires_after_the_last_good_check_that_this_node_has_heard_of():
    copies = copying(is_leading=False)
    assert not copies.expired(999)
    assert copies.expired(1000) == [ZONE]
    copies.hear({ZONE: 400.0}, 1000)
    assert not copies.expired(1000)
    copies.see(copies.zones[ZONE], 2, TIMERS, 1500)
    assert not copies.expired(2499), "a new version was good when it came"
    assert copying(ages_s={ZONE: 1001.0}).expired(0) == [ZONE], "a restart changes nothing"


def test_a_lower_serial_raises_an_alarm_and_does_not_delay_expiry():
    copies = copying()
    for now_s in (0, 500, 999):
        (copy,) = copies.due(now_s)
        copies.end(copy, CheckResult(str(ONE), "serial 1 is lower", is_lower=True), now_s, 0.0)
        assert not copies.expired(now_s)
        assert "RETRANSFER example." in dict(copies.alarms(now_s))["example."]
    assert copies.expired(1000) and is_due(copies, 1000)


@pytest.mark.parametrize("is_leading", [True, False])
def test_an_old_zone_at_the_primary_is_reported_and_checked_at_the_usual_rate(is_leading):
    copies = copying(is_leading=is_leading)
    (copy,) = copies.due(500)
    copies.end(copy, CheckResult(str(ONE), age_s=400), 500, 0.0)
    assert copies.stale(500) == {ZONE: 400}
    assert not is_due(copies, 599) and is_due(copies, 600)


def test_an_alarm_begins_after_some_failures_and_ends_with_a_good_check():
    copies = copying()
    now_s = 0
    for _ in range(FAILURES_MIN):
        assert not dict(copies.alarms(now_s))
        check(copies, now_s, "no reply")
        now_s += 10
    assert "no reply" in dict(copies.alarms(now_s))["example."]
    check(copies, now_s)
    assert not dict(copies.alarms(now_s))


def test_the_leader_tells_which_checks_were_not_good():
    copies = copying()
    assert copies.stale(5) == {ZONE: 5.0}, "it has not asked yet"
    check(copies, 5)
    assert copies.stale(6) == {}
    many = [
        (ConfiguredSecondaryZone(parse_name(f"z{n}."), Secondary(), None), (ONE,))
        for n in range(STALE_MAX + 1)
    ]
    copies.follow(many, {}, 6)
    assert copies.stale(6) is None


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
