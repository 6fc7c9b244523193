"""A change of a setting is described by what differs, without JSON."""

import json

import pytest

from dns_node.config.setting_changes import describe_path, describe_setting_change
from dns_node.config.shared_settings import ALL
from dns_node.store.history import HistoryRow, KeyDiff

OFFICE = {"name": "office", "networks": ["10.0.0.0/8"]}
KIDS = {"name": "kids", "networks": ["192.0.2.7"], "block_lists": ["games.rpz"]}
ROUTE = {"suffix": "corp", "servers": ["10.0.0.53"]}
END = "2026-12-30T06:57:26+01:00"
NIGHT = {"days": ["sun", "mon"], "from": "21:00", "to": "07:00", "block_all": True}


def describe(name, before, after, **options):
    stored = [None if value is None else json.dumps(value) for value in (before, after)]
    row = HistoryRow(1, 0, "", "", "", (), settings=(KeyDiff(name, *stored),))
    return list(describe_setting_change(name, *stored, row.renames_in(name), **options))


@pytest.mark.parametrize(
    ("name", "before", "after", "named", "not_named"),
    [
        ("default_ttl_s", None, 300, ["3,600", "300"], []),
        ("default_ttl_s", 300, None, ["3,600", "300"], []),
        ("recursion.policy.block_lists", ["ads", "old"], ["ads", "new"], ["old", "new"], ["ads"]),
        ("views", [OFFICE], [KIDS, OFFICE], ["kids", "games.rpz"], ["office"]),
        ("views", [KIDS], [{**KIDS, "name": "teens"}], ["kids", "teens"], ["games.rpz"]),
        ("views", [OFFICE], [{**OFFICE, "routes": [ROUTE]}], ["office", "10.0.0.53"], ["/8"]),
        ("views", [OFFICE, KIDS], [KIDS, OFFICE], [], ["office"]),
        ("members.sites", {"a_b": ["1"]}, {"a_b": ["1", "7"]}, ["a_b", "7"], ["1"]),
        ("openid.provider", None, {"issuer": "https://i", "password": "pw"}, ["https://i"], ["pw"]),
        ("alarms.webhook", None, "https://hook/secret", [], ["secret"]),
        ("of.a_later_release", 1, 2, ["1", "2"], []),
    ],
)
def test_only_what_differs_is_named(name, before, after, named, not_named):
    text = "\n".join(describe(name, before, after))
    assert text and not set('{}[]"') & set(text)
    assert [each for each in named + not_named if each in text] == named


def test_every_setting_can_be_described():
    for name, setting in ALL.items():
        assert len(describe(name, setting.default, None)) == 1


def test_a_removed_value_is_not_called_the_default():
    assert "default" not in describe("recursion.policy.block_lists", ["ads"], None)[0]
    assert "default" not in describe("recursion.policy.time_zone", "Europe/Oslo", None)[0]
    assert "default" in describe("limits.records_per_type", 100, None)[0]


@pytest.mark.parametrize(
    ("name", "before", "after"),
    [
        ("recursion.policy.paused_until", None, END),
        ("recursion.policy.allowed_names", None, [f"ads.example until {END}"]),
        ("views", [KIDS], [{**KIDS, "bedtime_lifted_until": END}]),
        ("views", [KIDS], [{**KIDS, "blocked_names": [f"ads.example until {END}"]}]),
        ("views", None, [{**KIDS, "paused_until": END}]),
    ],
)
def test_the_page_gets_readable_times_and_the_console_the_stored_ones(name, before, after):
    [sentence] = describe(name, before, after, is_for_page=True)
    assert "30 Dec 2026 at 05:57 UTC" in sentence
    [reverse] = describe(name, after, before, is_for_page=True)
    assert reverse != sentence and END not in reverse
    assert END in describe(name, before, after)[0]


def test_the_page_gets_a_period_without_its_keys():
    [sentence] = describe("views", [KIDS], [{**KIDS, "schedule": [NIGHT]}], is_for_page=True)
    assert "21:00 to 07:00 on Mon, Sun" in sentence and "block all" not in sentence


def test_a_path_into_a_setting_is_shown_by_its_titles():
    assert describe_path("recursion.policy.block_lists.1") == "Block lists"
    assert describe_path("views.0.allowed_names.2") == "Views, allowed names"
    assert describe_path("line 3") == ""


def test_an_edited_bedtime_is_one_sentence_with_both_times():
    rules = {"device": "Tablet", "blocked_names": ["games.example"], "schedule": [NIGHT]}
    earlier = rules | {"schedule": [NIGHT | {"from": "20:30"}]}
    [sentence] = describe("device_rules", [rules], [earlier], is_for_page=True)
    assert sentence.index("Tablet") < sentence.index("21:00-07:00") < sentence.index("20:30-07:00")
    assert "games" not in sentence
