"""The time zone of the schedules, and the defaults that rules of earlier releases keep."""

import asyncio
import json
import time
from contextlib import closing
from importlib.resources import files

import pytest

from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.schedules import TIME_ZONE
from dns_node.features.blocking.time_zone import TimeZoneRecorder
from dns_node.system.machine_time_zone import machine_time_zone
from tests.features.blocking import test_controls
from tests.features.blocking.test_controls import Home
from tests.features.history.test_undo_entries import upgrade
from tests.interfaces.fake_node import FakeNode, ask

home = test_controls.home
BEDTIME = "BLOCKING schedule add 21:00-07:00 all view=kids"
NIGHT = {"from": "21:00", "to": "07:00", "block_all": True}
ALLOWED = "recursion.policy.allowed_names"
NOW_S = 1_800_000_000


@pytest.fixture
def move_to():
    """A function that sets the machine's time zone."""
    with pytest.MonkeyPatch.context() as patch:
        yield lambda zone: (patch.setenv("TZ", zone), time.tzset())
    time.tzset()


def zone_of(home):
    return home.client.ask("GET", "/v1/blocking")[1]["time_zone"]


def test_the_first_schedule_stores_the_time_zone_of_the_machine(home, move_to):
    move_to("Asia/Tokyo")
    assert "Asia/Tokyo" in str(ask(home.console, BEDTIME).lines)
    move_to("UTC")
    assert "Asia/Tokyo" in str(ask(home.console, BEDTIME.replace("kids", "guests")).lines)
    assert zone_of(home) == "Asia/Tokyo"


def test_a_schedule_in_a_file_gets_the_time_zone_of_the_machine_too(tmp_path, move_to):
    move_to("Asia/Tokyo")
    views = [{"name": "kids", "networks": ["10.1.0.0/16"], "schedule": [NIGHT]}]
    with closing(FakeNode(tmp_path, data_dir=str(tmp_path), views=views)) as node:
        asyncio.run(TimeZoneRecorder(node).record())
        assert zone_of(Home(node)) == "Asia/Tokyo"


def test_the_end_of_a_temporary_rule_is_in_the_time_zone_of_the_machine(home, move_to):
    move_to("Asia/Tokyo")
    home.do("BLOCKING pause until tomorrow 18:00")
    assert "T09:00:0" in home.stored()["recursion.policy.paused_until"]


def test_a_chosen_time_zone_stays(home, move_to):
    move_to("Asia/Tokyo")
    home.do(f"SETTINGS {TIME_ZONE} UTC", BEDTIME)
    assert zone_of(home) == "UTC"


@pytest.mark.parametrize(
    ("source", "name"), [(":Europe/Oslo", "Europe/Oslo"), ("link", "Europe/Oslo"), ("JST-9", "UTC")]
)
def test_the_time_zone_is_the_one_that_the_machine_names_or_else_utc(
    move_to, tmp_path, source, name
):
    (link := tmp_path / "localtime").symlink_to(str(files("tzdata") / "zoneinfo/Europe/Oslo"))
    move_to(str(link) if source == "link" else source)
    assert machine_time_zone() == name


@pytest.mark.parametrize(
    ("rules", "zone", "entry"),
    [({"schedule": [NIGHT]}, "UTC", "a.example lift-own-rules"), ({}, "Asia/Tokyo", "a.example")],
)
def test_an_upgrade_changes_neither_hours_nor_what_exceptions_lift(
    tmp_path, move_to, rules, zone, entry
):
    move_to("Asia/Tokyo")
    with closing(FakeNode(tmp_path, 18, data_dir=str(tmp_path))) as node:
        views = [{"name": "kids", "networks": ["10.1.0.0/16"], **rules}]
        asyncio.run(node.apply(PutSetting("views", json.dumps(views))))
        asyncio.run(node.apply(PutSetting(ALLOWED, '["a.example","b.example keep-own-rules"]')))
        upgrade(node)
        home = Home(node)
        home.do(BEDTIME.replace("21:00", "22:00"))
        assert zone_of(home) == zone
        assert json.loads(home.stored()[ALLOWED]) == [entry, "b.example keep-own-rules"]
