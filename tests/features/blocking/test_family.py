"""Rules that start at a device, services, list switches and blocking modes."""

import json
from pathlib import Path
from typing import Any

import pytest

from dns_node.config.schedules import parse_instant
from dns_node.config.shared_settings import in_force
from dns_node.features.blocking.policy_feeds import update_row
from dns_node.resolver.feeds.feeds import FeedContext
from dns_node.resolver.feeds.policy_feed import make_list_feed
from dns_node.resolver.feeds.policy_settings import service_feeds
from dns_node.resolver.feeds.policy_tables import (
    open_table,
    policy_directory,
    read_state,
    table_path,
)
from dns_node.wire.names import parse_name
from tests.features.blocking import test_controls
from tests.features.blocking.test_controls import VIEWS, Home
from tests.interfaces.fake_node import ask
from tests.worlds import WORLD

home = test_controls.home
LIST = "file:///lists/ads.txt"


def views(home: Home) -> dict[str, Any]:
    return {view.pop("name"): view for view in json.loads(home.stored()["views"])}


def is_refused(home: Home, line: str) -> bool:
    before = home.stored()
    return ask(home.console, line).exit_status == 1 and home.stored() == before


def test_a_new_view_for_a_device_keeps_what_the_device_had(home: Home) -> None:
    home.do(
        "ADD: example.com TXT here",
        "ADD: nas.example.com A 10.2.0.9 view=guests",
        "LOCAL add printer.lan 10.2.0.8 view=guests",
        """DEVICE add "Zoë's iPad" 10.2.0.5""",
    )
    before = home.stored()
    assert not home.do("BLOCK add games.example device=10.2.0.5 view=zoes-ipad")
    own = {"devices": ["Zoë's iPad"], "blocked_names": ["games.example"]}
    assert views(home)["zoes-ipad"] == own | {"within": "guests"}
    assert home.names("guests") == ([], [])
    assert "10.2.0.9" in str(ask(home.console, "SHOW nas.example.com view=zoes-ipad").lines)
    home.do(f"UNDO {home.node.store.shared_snapshot().meta().revision}")
    assert home.stored() == before


def test_an_inherited_name_is_listed_for_the_view_that_has_it(home: Home) -> None:
    home.do("BLOCK a.example view=kids", "BLOCK b.example device=10.1.0.5 view=teens")
    for clients in ("", "view=teens", "device=10.1.0.5"):
        rows = [line.split()[:3] for line in ask(home.console, f"BLOCK list {clients}").lines[1:]]
        assert rows == [["a.example", "view", "kids"], ["b.example", "view", "teens"]]


def test_devices_share_a_view_only_on_request_and_the_reply_says_so(home: Home) -> None:
    home.do("DEVICE add Kids 10.3.0.1", "DEVICE add Phone 10.3.0.2")
    assert not home.do("BLOCK a.example device=kids", "BLOCK b.example device=Kids")
    assert home.names("kids") == ([], [])
    path = "/v1/blocking/block?device=Kids&view=Big%20Kids"
    assert home.client.ask("POST", path, {"names": ["c.example"]})[0] == 200
    assert "Kids" in home.do("BLOCK d.example device=Phone view=Big-Kids")[0]
    [group] = home.client.ask("GET", "/v1/blocking?device=phone")[1]["views"]
    assert group["devices"] == ["Kids", "Phone"] and len(group["blocked_names"]) == 2
    [own] = home.client.ask("GET", "/v1/blocking?device=kids")[1]["devices"]
    assert len(own["blocked_names"]) == 2


def test_a_refused_rule_makes_no_view(home: Home) -> None:
    for start in ("BLOCKING resume", "BLOCKING more-time", "BLOCK remove a.example"):
        assert is_refused(home, f"{start} device=10.3.0.1")
    assert is_refused(home, "BLOCK a.example device=nobody")
    home.do("BLOCK a.example device=10.3.0.1 --dry-run")
    assert len(views(home)) == len(VIEWS)


def test_more_time_adds_up_and_can_be_taken_back(home: Home) -> None:
    home.do("BLOCKING schedule add 00:00-24:00 all view=kids")
    home.do("BLOCKING more-time view=kids", "BLOCKING more-time for 10m view=kids")
    kids = home.group("kids")
    left_s = parse_instant(kids["bedtime_lifted_until"]) - home.node.store.now_ms() / 1e3
    assert left_s == pytest.approx(2400, abs=60) and not kids["schedule"][0]["is_active"]
    home.do("BLOCKING resume view=kids")
    assert home.group("kids")["schedule"][0]["is_active"]


def test_a_period_takes_lists_domains_and_services(home: Home) -> None:
    home.do("SERVICE subscribe file:///lists/services.json")
    assert is_refused(home, "BLOCKING schedule add 15:00-17:00 later.example view=kids")
    blocked = "later.example name=b.example service=Chat"
    home.do(f"BLOCKING schedule add 15:00-17:00 {blocked} view=kids force")
    [period] = views(home)["kids"]["schedule"]
    assert (period["block_lists"], period["blocked_services"]) == (["later.example"], ["chat"])
    assert period["blocked_names"] == ["b.example"]
    assert is_refused(home, "BLOCKING schedule remove 15:00-17:00 c.example view=kids")
    home.do(
        "BLOCKING", "SERVICE list", "BLOCKING schedule remove 15:00-17:00 service=chat view=kids"
    )


def test_an_unknown_service_or_a_failed_download_is_reported(
    home: Home, tmp_path: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    source, directory = tmp_path_factory.mktemp("lists") / "s.json", policy_directory(tmp_path)

    def problems_after(text: str) -> list[bool]:
        source.write_text(text)
        source.chmod(0o644)
        settings = in_force(home.node.settings, home.stored())
        feeds = [
            make_list_feed(FeedContext(WORLD, directory), each, {})
            for each in service_feeds(settings.recursion, settings.views)
        ]
        for feed in feeds:
            feed.turn()
        return [bool(read_state(directory, feed.apex)[1]) for feed in feeds]

    assert home.do(f"SERVICE subscribe {source.as_uri()}", "SERVICE block chat typo view=kids")
    chat = {"id": "chat", "name": "Chat", "rules": ["||chat.example^"], "icon_svg": ""}
    assert problems_after(json.dumps({"blocked_services": [chat]})) == [False, False, True]
    assert is_refused(home, "SERVICE block typo") and not home.do("SERVICE block Chat")
    home.do("SERVICE unblock typo view=kids")
    assert problems_after("<html>") == [True, False]
    found = home.client.ask("GET", "/v1/blocking/services")[1]
    assert found["problem"] and found["services"] == [{"id": "chat", "name": "Chat"}]
    assert len(open_table(table_path(directory, parse_name("chat.blocked-service.")))) == 2


def test_a_list_is_switched_and_updated_by_itself(home: Home) -> None:
    assert is_refused(home, f"LIST disable {LIST}")
    home.do(f"LIST add {LIST}", f"LIST update {LIST}", f"LIST disable {LIST} view=kids", "LIST")
    assert update_row(LIST) in home.stored() and home.group("kids")["disabled_lists"] == [LIST]
    home.do(f"LIST enable {LIST} view=kids", f"LIST disable {LIST}")
    assert home.group()["block_lists"] == home.group()["disabled_lists"] == [LIST]
    assert is_refused(home, f"LIST update {LIST}")
    assert is_refused(home, f"LIST enable {LIST} view=kids")
    home.do(f"LIST remove {LIST}")
    assert home.group()["disabled_lists"] == home.group("kids")["disabled_lists"] == []


def test_only_the_mode_address_takes_addresses(home: Home) -> None:
    for words in ("address", "address nowhere", "null 192.0.2.1"):
        assert is_refused(home, f"BLOCKING mode {words}")
    assert not home.do("BLOCKING mode address 192.0.2.1", "BLOCKING mode null")
    found = home.client.ask("GET", "/v1/blocking")[1]
    assert (found["blocking_mode"], found["blocking_addresses"]) == ("null", [])


def test_the_choice_for_youtube_lasts_until_the_default_is_restored(home: Home) -> None:
    home.do("BLOCKING safe-search on youtube=off view=kids", "BLOCKING safe-search on view=kids")
    assert home.group("kids")["safe_search_youtube"] is False
    home.do("BLOCKING safe-search default view=kids")
    assert home.group("kids")["safe_search_youtube"] is None


def test_removing_a_period_keeps_one_that_blocks_more_at_the_same_hours(home: Home) -> None:
    period = "15:00-17:00 name=games.example device=02:00:00:00:00:20"
    home.do(f"BLOCKING schedule add {period}", f"BLOCKING schedule add {period} service=chat")
    home.do(f"BLOCKING schedule remove {period}")
    (kept,) = json.loads(home.stored()["device_rules"])[0]["schedule"]
    assert kept["blocked_services"] == ["chat"]
