"""Every interface reads the same durations."""

import json

import pytest

from dns_node.config.cluster_settings import parse_setting
from dns_node.config.durations import parse_duration
from dns_node.config.shared_settings import find_setting
from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.entered_names import read_ttl
from tests.interfaces.fake_node import VERBS

SPELLINGS = ["129600s", "2160m", "1d12h", "1.5D", "1 day 12 hours", "129600000ms"]


@pytest.mark.parametrize("text", SPELLINGS)
def test_spellings_of_one_duration_are_equal(text):
    assert parse_duration(text) == read_ttl(text) == 129_600


@pytest.mark.parametrize("text", ["", "h", "5", "-1h", "1h30", "1mo", "0.5s", "9" * 5000 + "s"])
def test_other_text_is_neither_guessed_nor_rounded(text):
    assert parse_duration(text) is None


@pytest.mark.parametrize(
    "line",
    ["BLOCK add a.example for", "NTA add a.example", "MEMBER add for", "DNSSEC a.example lifetime"],
)
def test_verbs_take_every_spelling(line):
    expected = VERBS.parse(f"{line} 36h").invocation.body
    assert expected != VERBS.parse(f"{line} 37h").invocation.body
    for text in SPELLINGS:
        assert VERBS.parse(line, arguments=[text]).invocation.body == expected


LOCAL_NAME = {"name": "nas.lan", "type": "A", "value": "192.0.2.1"}


@pytest.mark.parametrize(
    ("name", "value", "stored"),
    [
        ("default_ttl_s", "1h30m", 5400),
        ("logging.query_log_days", "2w", 14),
        ("logging.query_log_days", 2, 2),
        ("backups.every", "1h30m", "90m"),
        ("backups.every", "24h", "24h"),
        ("backups.every", "1y", "365d"),
        ("local_names", [{**LOCAL_NAME, "ttl_s": "2m"}], [{**LOCAL_NAME, "ttl_s": 120}]),
    ],
)
def test_settings_are_stored_as_older_members_read_them(name, value, stored):
    assert json.loads(parse_setting(find_setting(name), json.dumps(value))) == stored


@pytest.mark.parametrize(
    ("name", "text"),
    [("backups.every", "90s"), ("logging.query_log_days", "36h"), ("default_ttl_s", "999y")],
)
def test_a_duration_that_does_not_fit_its_key_is_refused(name, text):
    with pytest.raises(InputError):
        parse_setting(find_setting(name), text)
