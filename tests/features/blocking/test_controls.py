"""Pauses, names, lists, schedules and safe search, changed on the console and over HTTP."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from dns_node.config.schedules import parse_instant
from dns_node.features.blocking.catalog import CATALOG
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

URLS = {known.id: known.url for known in CATALOG}
VIEWS = [
    {"name": "kids", "networks": ["10.1.0.0/16"]},
    {"name": "guests", "networks": ["10.2.0.0/16"], "block_lists": ["guests.rpz"]},
]


class Home:
    """A node with the `VIEWS`, its console and an HTTP client."""

    def __init__(self, node: FakeNode):
        self.node, self.console, self.client = node, session_at(node), Client(node, "allow all")

    def do(self, *lines: str) -> list[str]:
        """Run *lines*, which must succeed; return the warnings of the last one."""
        for line in lines:
            reply = ask(self.console, line)
            assert reply.exit_status == 0, reply
        return [line for line in reply.lines if line.startswith("warning")]

    def group(self, view_name: str | None = None) -> dict[str, Any]:
        """Return what is set for a view, or for everybody."""
        _, found = self.client.ask("GET", "/v1/blocking")
        return next(
            one for one in (found["everybody"], *found["views"]) if one["view"] == view_name
        )

    def names(self, view_name: str | None = None) -> tuple[list[str], ...]:
        """Return the blocked and the allowed names; temporary ones end in ``~``."""
        group = self.group(view_name)
        return tuple(
            [one["name"] + "~" * bool(one["until"]) for one in group[key]]
            for key in ("blocked_names", "allowed_names")
        )

    def stored(self) -> dict[str, str]:
        """Return all stored settings."""
        with self.node.store.snapshot() as snapshot:
            return dict(snapshot.settings())


@pytest.fixture
def home(tmp_path: Path) -> Iterator[Home]:
    node = FakeNode(tmp_path, data_dir=str(tmp_path))
    made = Home(node)
    made.do("SETTINGS access.recursion 10.0.0.0/8", f"SETTINGS views {json.dumps(VIEWS)}")
    yield made
    node.close()


def test_a_pause_lasts_five_minutes_unless_a_time_is_given(home: Home) -> None:
    def left_s(view_name: str | None) -> float:
        return parse_instant(home.group(view_name)["paused_until"]) - home.node.store.now_ms() / 1e3

    assert home.client.ask("POST", "/v1/blocking/pause", {})[0] == 200
    home.do("BLOCKING pause 1h30m view=kids")
    assert (left_s(None), left_s("kids")) == pytest.approx((300, 5400), abs=30)
    assert home.do("BLOCKING resume view=kids"), "the other pause goes on"
    assert not home.do("BLOCKING resume")
    assert not home.group()["paused_until"] and json.loads(home.stored()["views"]) == VIEWS


def test_a_name_moves_between_blocked_and_allowed_in_any_spelling(home: Home) -> None:
    home.do("BLOCK Ads.Example. bücher.example", "BLOCK ads.example")
    assert home.names() == (["ads.example", "bücher.example"], [])
    home.do("ALLOW xn--bcher-kva.example", "ALLOW ADS.example for 1h")
    assert home.names() == (["ads.example"], ["xn--bcher-kva.example", "ads.example~"])
    home.do("BLOCK ads.example", "ALLOW remove bücher.example")
    assert home.names() == (["ads.example"], [])
    home.do("BLOCK remove ads.example")
    assert home.names() == ([], [])


def test_an_entry_is_never_shortened_and_ended_ones_go(home: Home) -> None:
    home.do("SETTINGS recursion.policy.allowed_names add old.example until 2001-01-01T00:00Z")
    home.do("ALLOW a.example", "ALLOW a.example b.example for 1h", "ALLOW c.example for 1h")
    home.do("ALLOW c.example")
    assert home.names()[1] == ["a.example", "b.example~", "c.example"]
    assert "old.example" not in home.stored()["recursion.policy.allowed_names"]


def test_a_change_for_everybody_warns_of_views_that_differ_and_opens_none(home: Home) -> None:
    home.do("ALLOW a.example b.example view=kids", "BLOCK c.example view=kids")
    assert home.do("BLOCK a.example") and not home.do("BLOCK a.example lift-own-rules")
    assert home.do("BLOCK www.b.example") and home.do("BLOCK b.example for 1h")
    assert home.do("ALLOW c.example")
    assert home.names("kids") == (["c.example"], ["b.example"])


def test_a_block_without_effect_has_to_be_forced_unless_it_only_waits(home: Home) -> None:
    home.do("ADD: example.com TXT here")
    body = {"names": ["www.example.com"]}
    status, problem = home.client.ask("POST", "/v1/blocking/block", body)
    assert status == 409 and "/force" in str(problem)
    assert home.client.ask("POST", "/v1/blocking/block?force=true", body)[0] == 200
    assert home.do("BLOCKING pause view=kids", "BLOCK a.example view=kids")


@pytest.mark.long
def test_thousands_of_names_are_accepted(home: Home) -> None:
    names = [f"host{number}.a-long-name.example" for number in range(5000)]
    for path in ("allow", "block?view=kids"):
        assert home.client.ask("POST", f"/v1/blocking/{path}", {"names": names})[0] == 200
    assert home.names()[1] == names == home.names("kids")[0]


def test_the_lists_of_a_view_are_additional_and_its_own_stay_its_own(home: Home) -> None:
    home.do("LIST add stevenblack", "LIST add adult view=kids")
    assert home.group()["block_lists"] == [URLS["stevenblack"]]
    kids = home.group("kids")
    assert (kids["block_lists"], kids["follows_lists"]) == ([URLS["adult"]], True)
    home.do("LIST remove Guests.rpz. view=guests")
    guests = home.group("guests")
    assert (guests["block_lists"], guests["follows_lists"]) == ([], False)
    home.do("LIST add https://lists.example/OK.txt allow view=kids")
    assert home.group("kids")["allow_lists"] == ["https://lists.example/OK.txt"]


def test_every_known_list_is_accepted(home: Home) -> None:
    assert not home.do(f"LIST add {' '.join(URLS)}", "LIST catalog", "BLOCKING")
    assert home.group()["block_lists"] == [known.url for known in CATALOG]


def test_periods_are_added_and_removed_by_their_times(home: Home) -> None:
    home.do("BLOCKING schedule add 21:00-7:00 sun-thu all view=kids")
    period = {"from": "00:00", "to": "24:00", "block_lists": ["social"]}
    body = {"add": [period, period], "time_zone": "Europe/Oslo"}
    assert home.client.ask("POST", "/v1/blocking/schedule?view=kids", body)[0] == 200
    night, always = home.group("kids")["schedule"]
    assert night["period"]["days"] == ["sun", "mon", "tue", "wed", "thu"]
    assert always["is_active"] and always["period"]["block_lists"] == [URLS["social"]]
    home.do("BLOCKING view=kids", "BLOCKING schedule remove 21:00-07:00 view=kids")
    assert home.group("kids")["schedule"] == [always]


def test_a_view_follows_the_cluster_in_safe_search_again(home: Home) -> None:
    home.do("BLOCKING safe-search on", "BLOCKING safe-search off view=kids")
    assert (home.group()["safe_search"], home.group("kids")["safe_search"]) == (True, False)
    home.do("BLOCKING safe-search default view=kids")
    assert home.group("kids")["safe_search"] is None


@pytest.mark.parametrize(
    ("verb", "item"),
    [("BLOCK", "a.example"), ("ALLOW", "a.example"), ("LIST", "adult"), ("LIST allow", "social")],
)
def test_an_item_is_added_once_listed_and_removed(home: Home, verb: str, item: str) -> None:
    def is_listed(view_name: str) -> bool:
        return item in str(ask(home.console, f"{verb.split()[0]} list view={view_name}").lines)

    home.do(f"{verb} add {item} view=kids --dry-run", f"{verb} add {item} view=kids")
    assert ask(home.console, f"{verb} add {item} view=kids").exit_status == 1
    assert is_listed("kids") and not is_listed("guests")
    home.do(f"{verb} remove {item} view=kids")
    assert not is_listed("kids")


def test_show_finds_the_entries_that_cover_a_name(home: Home) -> None:
    home.do("BLOCK add a.example *.b.example")
    home.do("BLOCK show A.example", "BLOCK show www.a.example", "BLOCK show www.b.example")
    for line in ("BLOCK show b.example", "BLOCK show aa.example", "ALLOW show a.example"):
        assert ask(home.console, line).exit_status == 1


REFUSED = (
    "BLOCK ,", "BLOCK hosts.txt",
    "BLOCK remove", "BLOCK a.example for", "BLOCK a.example for 5", "BLOCK a..example",
    "BLOCK https://a.example/page", "ALLOW ||a.example^", "ALLOW 192.0.2.1", "BLOCK a.example 2h",
    "BLOCK a.example kids", "BLOCK a.example for 2 hours", "BLOCK add", "LIST add ads.example",
    "LIST add ftp://me:sesame@a.example/", "LIST remove adult", "BLOCK list view=nobody",
    "ALLOW a.example veiw=kids", "BLOCK a.example view=nobody", "BLOCK remove a.example",
    "BLOCKING pause 0m", "BLOCKING pause 9999w", "BLOCKING stop", "BLOCKING view=nobody",
    "LIST add unknown", "LIST remove adult view=kids", "LIST add a.rpz allow",
    "BLOCKING schedule add 21:00-07:00 all", "BLOCKING schedule add 21:00-07:00 view=kids",
    "BLOCKING schedule add 21:00-25:00 all view=kids", "BLOCKING safe-search maybe",
    "BLOCKING schedule add 21:00-07:00 monday all view=kids",
    "BLOCKING schedule remove 21:00-07:00 view=kids",
    "LIST remove https://me:sesame@lists.example/", "BLOCKING add https://me:sesame@a.example/",
)  # fmt: skip


def test_unclear_lines_are_refused_and_change_nothing(home: Home) -> None:
    before = home.stored()
    for line in REFUSED:
        reply = ask(home.console, line)
        assert reply.exit_status == 1 and "sesame" not in repr(reply), (line, reply)
    assert home.stored() == before


def test_a_setting_in_the_configuration_file_is_not_changed_in_vain(tmp_path: Path) -> None:
    policy = {"allowed_names": ["a.example"]}
    node = FakeNode(tmp_path, data_dir=str(tmp_path), recursion={"policy": policy})
    home = Home(node)
    for path, name, status in (("allow", "b", 409), ("block", "a", 409), ("block", "b", 200)):
        body = {"names": [f"{name}.example"]}
        assert home.client.ask("POST", f"/v1/blocking/{path}", body)[0] == status
    node.close()
