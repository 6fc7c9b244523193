"""A change of a setting is described by what differs, without JSON."""

import json

import pytest

from dns_node.config.setting_changes import describe_setting_change
from dns_node.config.shared_settings import ALL

OFFICE = {"name": "office", "networks": ["10.0.0.0/8"]}
KIDS = {"name": "kids", "networks": ["192.0.2.7"], "block_lists": ["games.rpz"]}
ROUTE = {"suffix": "corp", "servers": ["10.0.0.53"]}


def describe(name, before, after):
    stored = (None if value is None else json.dumps(value) for value in (before, after))
    return list(describe_setting_change(name, *stored))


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
