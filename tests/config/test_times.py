"""Times as people write them."""

from datetime import UTC, datetime
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.rule_changes import time_in_words
from dns_node.config.schedules import compose_instant, parse_instant
from dns_node.config.times import parse_time
from dns_node.features.backups.as_of import parse_moment
from dns_node.service.access.rules import with_fixed_day

OSLO = ZoneInfo("Europe/Oslo")
NOW = datetime(2027, 1, 8, 16, 40, tzinfo=OSLO)  # A Friday, at 15:40 UTC.


def utc(text):
    return datetime.fromisoformat(text).replace(tzinfo=UTC)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("now", "2027-01-08 15:40"),
        ("2h ago", "2027-01-08 13:40"),
        ("In 3 Days", "2027-01-11 15:40"),
        ("+90m", "2027-01-08 17:10"),
        ("yesterday", "2027-01-06 23:00"),
        ("Tomorrow 02:00", "2027-01-09 01:00"),
        ("2am tomorrow", "2027-01-09 01:00"),
        ("today at noon", "2027-01-08 11:00"),
        ("today at midnight", "2027-01-08 23:00"),
        ("today 12:30 AM", "2027-01-07 23:30"),
        ("today 24:00", "2027-01-08 23:00"),
        ("yesterday UTC", "2027-01-07 00:00"),
        ("last friday", "2026-12-31 23:00"),
        ("NEXT SAT", "2027-01-08 23:00"),
        ("2027-07-01", "2027-06-30 22:00"),
        ("2027-7-1 9:05", "2027-07-01 07:05"),
        ("2027-01-31T18:00", "2027-01-31 17:00"),
        ("2027-01-31t18:00z", "2027-01-31 18:00"),
        ("20270131T180000-0330", "2027-01-31 21:30"),
        ("2027-01-31 18:00 +02:00", "2027-01-31 16:00"),
        ("2027-01-31 6pm UTC-5", "2027-01-31 23:00"),
        ("2027-01-31 18:00 Asia/Tokyo", "2027-01-31 09:00"),
        ('"2027-01-31 18:00:01.5 UTC"', "2027-01-31 18:00:01.5"),
        ("2027-10-31 02:30:00 CEST", "2027-10-31 00:30"),
        ("2027-10-31 02:30:00 CET", "2027-10-31 01:30"),
        ("31.01.2027 18:00", "2027-01-31 17:00"),
        ("8 Sept 2027, 16:40", "2027-09-08 14:40"),
        ("January 31st, 2027", "2027-01-30 23:00"),
        ("Fri, 08 Jan 2027 16:40:29 GMT", "2027-01-08 16:40:29"),
    ],
)
def test_a_definite_time_is_the_same_in_both_directions(text, expected):
    assert parse_time(text, NOW) == parse_time(text, NOW, is_future=True) == utc(expected)


@pytest.mark.parametrize(
    ("text", "last", "coming"),
    [
        ("2h", "2027-01-08 13:40", "2027-01-08 17:40"),
        ("14:30", "2027-01-08 13:30", "2027-01-09 13:30"),
        ("18:00", "2027-01-07 17:00", "2027-01-08 17:00"),
        ("monday", "2027-01-03 23:00", "2027-01-10 23:00"),
        ("friday", "2027-01-07 23:00", "2027-01-14 23:00"),
        ("fri 18:00", "2027-01-01 17:00", "2027-01-08 17:00"),
        ("24 Dec", "2026-12-23 23:00", "2027-12-23 23:00"),
    ],
)
def test_a_recurring_time_is_the_last_or_the_next_one(text, last, coming):
    assert parse_time(text, NOW) == utc(last)
    assert parse_time(text, NOW, is_future=True) == utc(coming)


@pytest.mark.parametrize(
    "text",
    [
        "", "soon", "12", "in 2h ago", "01/02/2027", "2027-02-30", "25:00", "14:60", "13pm",
        "2027-03-28 02:30", "2027-10-31 02:30", "2027-07-01 12:00 CET", "12:00 EST", "12:00 +99",
        "12:00 Mars/Base", "Mon 2027-01-08", "in 99999999999y", "0001-01-01T00:00+10:00",
        "2027-01-31T18:00:00 01:00", "1" * 100_000,
    ],
    ids=lambda text: text[:30],
)  # fmt: skip
def test_an_unknown_impossible_or_ambiguous_time_is_refused(text):
    with pytest.raises(ValueError, match=r"."):
        parse_time(text, NOW)


def test_a_day_ends_at_midnight_even_if_the_clocks_change():
    assert parse_time("2027-03-28", NOW, is_end=True) == utc("2027-03-28 21:59:59.999999")


@given(
    st.integers(10**9 // 60, 4 * 10**9 // 60), st.sampled_from(["Europe/Oslo", "Asia/Kathmandu"])
)
def test_the_times_that_the_node_prints_are_read_back(minutes, name):
    at, zone = datetime.fromtimestamp(minutes * 60, UTC), ZoneInfo(name)
    stored, local = compose_instant(at.timestamp()), f"{at.astimezone(zone):%Y-%m-%d %H:%M:%S %Z}"
    for text in (stored, time_in_words(stored), f"{at:%Y-%m-%d %H:%M} UTC", local):
        assert parse_time(text, NOW.astimezone(zone)) == at


@given(
    st.lists(st.sampled_from([*"0129:-+T ./", "24", "2027", "jan", "pm", "UTC", "fri", "h", "٣"]))
)
def test_any_text_gives_a_time_or_a_value_error(parts):
    try:
        assert parse_time("".join(parts), NOW).tzinfo is UTC
    except ValueError as error:
        assert str(error)


@pytest.mark.parametrize("text", ["tomorrow", "2027-01-31 18:00"])
def test_a_stored_time_does_not_depend_on_the_reader(text):
    with pytest.raises(ValueError, match=r"."):
        parse_instant(text)


def test_a_version_is_named_in_utc_as_the_history_shows_it():
    assert parse_moment("2027-01-08 14:00:00", "", NOW) == utc("2027-01-08 14:00")
    assert parse_moment("today 14:00", "", NOW) == utc("2027-01-08 13:00")
    assert parse_moment("20270108", "", NOW) == 20270108


@pytest.mark.parametrize(
    ("typed", "stored"),
    [("monday", "2027-01-11"), ("31 Jan 2027", "2027-01-31"), ("2027-01-31", "2027-01-31"),
     ("tomorrow 14:00", "tomorrow 14:00")],
)  # fmt: skip
def test_a_rule_stores_the_date_of_its_last_day(typed, stored):
    for rule in ("allow read until {}", "deny all UNTIL {} on a.test"):
        assert with_fixed_day(rule.format(typed), NOW) == rule.format(stored)
