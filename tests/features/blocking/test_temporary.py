"""Temporary rules lie on top of lasting ones, and end without a change in the cluster."""

import json
from datetime import UTC, datetime

import pytest

from dns_node.config.shared_settings import in_force
from dns_node.resolver.feeds.policy_settings import feed_zones
from tests.features.blocking import test_layers
from tests.features.blocking.test_family import is_refused
from tests.features.blocking.test_layers import EVERYBODY, blocked_for, policy_of
from tests.interfaces.fake_node import ask

home = test_layers.home
_family = test_layers._family
PERIOD = "BLOCKING schedule add 00:00-24:00 service=video"
OTHERS = ["Phone", "Laptop"]


def temporary(home):
    found = home.client.ask("GET", "/v1/blocking")[1]
    groups = (found["everybody"], *found["views"], *found["devices"])
    return [rule for group in groups for rule in group["temporary_rules"]]


@pytest.mark.parametrize(
    ("lasting", "line", "name", "meanwhile", "afterwards"),
    [
        ([], "BLOCK add all for 1h device=Tablet", "any.example", ["Tablet"], []),
        ([], "BLOCK add * for 1h view=young", "any.example", ["Tablet", "Phone"], []),
        ([], "SERVICE add video for 1h", "video.example", EVERYBODY, []),
        (["SERVICE add video"], "SERVICE add video for 1h", "video.example", EVERYBODY, EVERYBODY),
        (["SERVICE add video"], "SERVICE remove video for 1h", "video.example", [], EVERYBODY),
        (["SERVICE add video", "SERVICE add video device=Tablet", f"{PERIOD} view=young"],
         "SERVICE remove video for 1h device=Tablet", "video.example", OTHERS, EVERYBODY),
        (["SERVICE add video", f"{PERIOD} device=Tablet"], "SERVICE remove video for 1h",
         "video.example", ["Tablet"], EVERYBODY),
        (["SERVICE add video", "SERVICE remove video device=Tablet"],
         "SERVICE add video for 1h device=Tablet", "video.example", EVERYBODY, OTHERS),
        (["SERVICE add video for 3h"], "SERVICE remove video for 1h", "video.example", [],
         EVERYBODY),
        (["SERVICE add video for 3h"], "SERVICE add video for 1h", "video.example", EVERYBODY,
         EVERYBODY),
        (["VIEW add room 10.7.0.1/32", "SERVICE add video", "SERVICE add video view=room"],
         "SERVICE remove video for 1h view=young", "video.example", ["Tablet", "Laptop"],
         EVERYBODY),
        ([], "LIST add ads.rpz for 1h device=Tablet", "ads.example", ["Tablet"], []),
        ([], "LIST add ads.rpz for 1h", "ads.example", EVERYBODY, []),
        (["LIST add ads.rpz"], "LIST disable ads.rpz for 1h", "ads.example", [], EVERYBODY),
        (["LIST add ads.rpz"], "LIST remove ads.rpz for 1h device=Tablet", "ads.example", OTHERS,
         EVERYBODY),
        (["LIST add ads.rpz", "LIST disable ads.rpz"], "LIST enable ads.rpz for 1h", "ads.example",
         EVERYBODY, []),
    ],
)  # fmt: skip
def test_the_old_state_returns_at_the_end_and_with_undo(
    home, lasting, line, name, meanwhile, afterwards
):
    home.do(*lasting, line)
    assert blocked_for(home, name, 3500) == meanwhile
    assert blocked_for(home, name, 3700) == afterwards
    if meanwhile != afterwards:
        for device in set(meanwhile) ^ set(afterwards):
            assert policy_of(home, device).expiry.at_s <= home.node.store.now_ms() / 1000 + 3601
        home.do("BLOCKING safe-search on device=Tablet")
        assert home.client.ask("POST", f"/v1/history/{revision(home) - 1}/undo")[0] == 200
        assert blocked_for(home, name) == afterwards


def revision(home):
    return home.node.store.shared_snapshot().revision()


def test_switches_can_be_temporary(home):
    home.do("BLOCKING safe-search on", "BLOCKING safe-search off for 1h device=Tablet")
    home.do("BLOCKING filter-aaaa on for 1h", "BLOCKING filter-aaaa on a.example for 2h")
    now, later, last = (policy_of(home, "Tablet", each) for each in (0, 3700, 7300))
    assert not now.safe_search and later.safe_search
    assert [len(each.settings.without_aaaa) for each in (now, later, last)] == [2, 1, 0]


def test_a_lasting_rule_or_cancel_ends_a_temporary_one(home):
    home.do("SERVICE add video for 1h", "SERVICE add video")
    assert not temporary(home) and blocked_for(home, "video.example", 3700) == EVERYBODY
    home.do("SERVICE remove video for 1h device=Tablet", "BLOCKING cancel video device=Tablet")
    home.do("LIST add ads.rpz for 1h", "LIST remove ads.rpz")
    home.do("BLOCKING safe-search on youtube=off for 1h", "BLOCKING cancel safe-search")
    assert not temporary(home) and blocked_for(home, "video.example") == EVERYBODY


def test_ended_rules_go_with_the_next_change(home):
    ended = {"kind": "service", "value": "chat", "until": "2001-01-01T00:00:00Z"}
    home.do(f"SETTINGS recursion.policy.temporary_rules {json.dumps([ended])}")
    assert not temporary(home)
    home.do("SERVICE add video for 1h")
    assert "chat" not in home.stored()["recursion.policy.temporary_rules"]


def test_temporary_lists_and_services_are_loaded(home):
    home.do("LIST add https://a.example/l for 1h", "SERVICE add video for 1h view=young")
    home.do("LIST add https://b.example/l allow for 1h device=Tablet")
    settings = in_force(home.node.settings, home.stored())
    feeds = str(feed_zones(settings.recursion, groups=settings.groups))
    assert all(each in feeds for each in ("a.example", "b.example", "video.blocked-service"))


@pytest.mark.parametrize(
    "line",
    [
        "BLOCK add a.example",
        "SERVICE add video",
        "BLOCKING pause",
        "BLOCKING more-time",
        "LIST add ads.rpz",
    ],
)
def test_until_takes_a_time_of_several_words(home, line):
    home.do("BLOCKING schedule add 21:00-07:00 all view=young")
    day = datetime.fromtimestamp(home.node.store.now_ms() / 1000 + 3 * 86_400, UTC).date()
    home.do(f"{line} until {day} at 6pm Asia/Tokyo view=young")
    assert f"{day}T09:00:0" in home.stored()["views"]


def test_the_end_is_shown(home):
    home.do("SERVICE add video", "SERVICE remove video for 1h device=Tablet")
    [rule] = temporary(home)
    for line in ("BLOCKING", "SERVICE list", "DEVICE show Tablet", "HISTORY"):
        assert rule["until"] in "".join(ask(home.console, line).lines), line


def test_unclear_or_sweeping_lines_change_nothing(home):
    for line in (
        "BLOCK add all for 1h", "BLOCK add .", "BLOCK *", "ALLOW add all", "BLOCKING cancel video",
        "SERVICE remove video for 1h", "SERVICE add video for 1h until 18:00",
        "SERVICE add video until yesterday", "SERVICE add video until soon", "SERVICE add for 1h",
        "BLOCKING safe-search default for 1h", "LIST add https://me:sesame@a.example/ for 1h",
    ):  # fmt: skip
        assert is_refused(home, line), line
    home.do("BLOCK add all force")
    assert blocked_for(home, "any.example") == EVERYBODY
    home.do("BLOCK remove all")
    assert not blocked_for(home, "any.example")


def test_a_parent_may_only_allow_a_service_for_up_to_a_day(home):
    home.do("SERVICE add video")
    parent, route = type(home.client)(home.node, "allow exceptions"), "/v1/blocking/services"
    for body in (
        {"remove": ["video"]},
        {"remove": ["video"], "duration_s": 86_401},
        {"add": ["chat"], "duration_s": 60},
    ):
        assert parent.ask("POST", f"{route}?device=Tablet", body)[0] == 403
    body = {"remove": ["video"], "duration_s": 60}
    assert parent.ask("POST", f"{route}?device=Tablet", body)[0] == 200
    assert blocked_for(home, "video.example") == OTHERS
