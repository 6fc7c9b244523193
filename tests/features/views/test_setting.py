"""The setting `views`: what is refused, how large it may be, and what a change of it needs."""

import asyncio
import json
from contextlib import closing
from types import SimpleNamespace

import pytest

from dns_node.cluster.operations.command import Rejected
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cluster_settings import parse_setting
from dns_node.config.private_zones import Privacy
from dns_node.config.shared_settings import LIVE
from dns_node.config.stored_views import listed_zones
from dns_node.diagnostics.errors import InputError
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.service.requests.request import Edits, Options
from dns_node.wire.names import parse_name
from tests.cluster.operations.commands import add
from tests.interfaces.fake_node import ME, FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

OFFICE = {"name": "office", "networks": ["10.0.0.0/8"], "zones": ["corp.example", "none.example"]}


def view(name, *networks, **more):
    return {"name": name, "networks": list(networks), **more}


def mistakes(*views):
    try:
        parse_setting(LIVE["views"], json.dumps(views))
    except InputError as error:
        return [problem.where for problem in error.problems]
    return []


@pytest.mark.parametrize(
    ("views", "expected"),
    [
        ([view("a", "10.1.0.0/16"), view("b", "10.0.0.0/8"), view("c", "any")], []),
        ([view("a", "10.0.0.0/8", "10.1.0.0/16")], []),
        ([view("a", "0.0.0.0/0"), view("b", "any"), view("c", keys=["k"])], []),
        ([view("a", countries=["NZ"]), view("b", continents=["OC"])], []),
        ([view("a", "10.0.0.0/8"), view("b", "::1", "10.1.0.0/16")], ["views.1.networks.1"]),
        ([view("a", "10.0.0.0/8"), view("b", "10.0.0.0/8")], ["views.1.networks.0"]),
        ([view("a", "10.0.0.0/9", "10.128.0.0/9"), view("b", "10.0.0.0/8")],
         ["views.1.networks.0"]),
        ([view("a", "any"), view("b", countries=["NZ"])], ["views.1"]),
        ([view("a")], ["views.0"]),
        ([view("a", "::1"), view("a", "::2")], ["views.1.name"]),
        ([view("a", keys=["k"]), view("b", keys=["K."])], ["views.1.keys"]),
        ([view("a", countries=["NZ"]), view("b", countries=["NZ"])], ["views.1.countries"]),
        ([view(f"v{n}", f"10.0.0.{n}") for n in range(65)], ["views"]),
    ],
)  # fmt: skip
def test_views_that_can_not_work_are_refused_with_the_place(views, expected):
    assert mistakes(*views) == expected


def test_the_zones_of_a_view_that_can_not_be_read_stay_private():
    stored = json.dumps([7, {"name": 1, "networks": "?", "zones": ["a..b", "Corp.example", 3]}])
    assert listed_zones(stored) == {parse_name("corp.example")}


def test_such_a_zone_is_hidden_from_transfers_too(tmp_path):
    store = SimpleNamespace(
        setting=lambda name: json.dumps([OFFICE | {"networks": ["?"]}]), privacy=Privacy
    )
    views = CurrentViews(tmp_path).read(store)
    assert parse_name("corp.example") in views.hidden_from(views.name_of("192.0.2.1"))


@pytest.fixture
def node(tmp_path):
    with closing(FakeNode(tmp_path, data_dir=str(tmp_path))) as made:
        yield made


def say(node, line):
    return ask(session_at(node), line)


@pytest.mark.long
def test_twenty_views_of_a_thousand_networks_leave_room_for_the_other_settings(node):
    def many(prefix):
        networks = [f"{prefix}:{n + 4096:x}:ffff:ffff:ffff:ffff:ff00/120" for n in range(20_000)]
        return [view(f"v{n}", *networks[n::20]) for n in range(20)]

    assert say(node, f"SETTINGS views {json.dumps(many('2001:db8'))}").exit_status == 0
    client = Client(node, "allow all")
    assert client.ask("PUT", "/v1/settings/views", {"value": many("3fff:fff")})[0] == 200
    assert say(node, "SETTINGS access.query 10.0.0.0/8").exit_status == 0
    assert say(node, "UNDO 4").exit_status == 0
    assert "2001:db8:1000:" in say(node, "SETTINGS views").lines[-1]


def test_views_wait_until_no_member_runs_a_release_that_would_ignore_them(tmp_path):
    with closing(FakeNode(tmp_path, schema=2, data_dir=str(tmp_path))) as node:
        outcome = asyncio.run(node.apply(PutSetting("views", json.dumps([OFFICE]))))
    assert isinstance(outcome, Rejected)


@pytest.mark.parametrize(
    "line", [f"SETTINGS views {json.dumps([OFFICE | {'networks': ['any']}])}", "UNDO 3"]
)
def test_a_change_that_makes_a_private_zone_public_needs_force(node, line):
    say(node, "ADD: db.corp.example A 10.0.0.5")
    assert say(node, f"SETTINGS views {json.dumps([OFFICE])}").exit_status == 0
    reply = say(node, line)
    assert reply.exit_status == 1
    assert "corp.example" in str(reply.lines) and "none.example" not in str(reply.lines)
    assert say(node, f"{line} force").exit_status == 0


def test_force_is_still_a_value_of_other_settings(node):
    assert say(node, "SETTINGS identity.version brute force").exit_status == 0
    assert say(node, "SETTINGS identity.version").lines[-1].endswith('"brute force"')


def test_a_private_zone_moves_to_another_view_without_force(node):
    say(node, "ADD: db.corp.example A 10.0.0.5")
    for each in (OFFICE, OFFICE | {"name": "other"}):
        assert say(node, f"SETTINGS views {json.dumps([each])}").exit_status == 0


def test_removing_a_view_names_the_zones_that_still_have_records_for_it(node):
    def change(*operations):
        return asyncio.run(node.store.change(ME, Edits(operations), Options()))

    change(add("www.example.com A 192.0.2.1"), add("www.example.net A 192.0.2.1"))
    change(PutSetting("views", json.dumps([view("a", "::1"), view("b", "::2")])))
    change(InView("a", add("www.example.com A 10.0.0.7")))
    done = change(PutSetting("views", None))
    assert [(each.code, each.values) for each in done.consequences] == [
        ("view_has_records", {"view": "a", "zones": ("example.com.",)})
    ]


def set_views(node, *views):
    assert say(node, f"SETTINGS views {json.dumps(views)}").exit_status == 0


def views_of(node):
    return json.loads(say(node, "SETTINGS views").lines[-1].removeprefix("SETTINGS views "))


@pytest.mark.parametrize("line", ["views remove a", "views.a.keys default", "views default"])
@pytest.mark.parametrize(("verb", "status"), [("update", 1), ("transfer", 0)])
def test_a_key_that_leaves_its_view_is_named_and_needs_force_to_update(node, line, verb, status):
    assert say(node, f"ACCOUNT dhcp allow {verb}").exit_status == 0
    set_views(node, view("a", "::1", keys=["DHCP."]))
    for more, expected in ("dry-run", status), ("dry-run force", 0), ("force", 0):
        reply = say(node, f"SETTINGS {line} {more}")
        assert reply.exit_status == expected and "dhcp" in str(reply.lines)


def test_a_key_without_an_account_is_named(node):
    set_views(node, view("a", "::1"))
    for more in "dry-run", "":
        reply = say(node, f"SETTINGS views.a.keys add dhpc {more}")
        assert reply.exit_status == 0 and "dhpc" in str(reply.lines)


def test_a_view_is_put_where_it_can_match(node):
    set_views(node, view("a", "10.1.1.0/24"), view("c", "10.0.0.0/8"))
    for each in view("b", "10.1.0.0/16"), view("d", "::1"):
        assert say(node, f"SETTINGS views add {json.dumps(each)}").exit_status == 0
    assert [each["name"] for each in views_of(node)] == list("abcd")
    assert say(node, "SETTINGS views.d.networks add 10.2.0.0/16").exit_status == 0
    assert say(node, "SETTINGS views remove a,b").exit_status == 0
    assert views_of(node) == [view("d", "::1", "10.2.0.0/16"), view("c", "10.0.0.0/8")]


def test_a_view_that_gets_a_block_list_keeps_those_that_it_followed(node):
    say(node, "SETTINGS recursion.policy.block_lists ads.rpz")
    set_views(node, view("kids", "::1"))
    assert say(node, "SETTINGS views.kids.block_lists add games.rpz").exit_status == 0
    assert views_of(node)[0]["block_lists"] == ["ads.rpz", "games.rpz"]


@pytest.mark.parametrize("line", [
    "SETTINGS views remove b", "SETTINGS views.b.keys add k", "SETTINGS views.a.nets add ::2",
    "SETTINGS views.a.networks add x", "SETTINGS views.a.networks remove ::1",
    "SETTINGS views add b", "SETTINGS views.a 1", "UNDO example.com 2 view=a",
    *(f"{verb}: example.com TXT secret {end}" for verb in ("ADD", "REPLACE") for end in (
        "veiw=a", "--veiw=a", "views=a", "view = a", "view:a", "viw=a force",
    )),
])  # fmt: skip
def test_a_mistake_about_a_view_changes_nothing(node, line):
    say(node, "ADD: example.com A 192.0.2.1")
    set_views(node, view("a", "::1"))
    before = say(node, "HISTORY").lines
    assert say(node, line).exit_status != 0
    assert say(node, "HISTORY").lines == before


@pytest.mark.parametrize("option", ["--view=a", "--view a", 'view="a"'])
def test_other_spellings_of_the_option_keep_a_record_in_its_view(node, option):
    say(node, "ADD: example.com A 192.0.2.1")
    set_views(node, view("a", "::1"))
    assert say(node, f"ADD: example.com TXT secret {option}").exit_status == 0
    assert "secret" in str(say(node, "SHOW example.com view=a").lines)
    assert "secret" not in str(say(node, "SHOW example.com").lines)


@pytest.mark.parametrize(
    "data", ["v=spf1 mx -all", "k=rsa p=MIGf", '"secret veiw=a"', "a nice view here", "new=1 ver=2"]
)
def test_other_data_is_not_taken_for_a_view(node, data):
    assert say(node, f"ADD: example.com TXT {data}").exit_status == 0


@pytest.mark.parametrize(("words", "is_lost"), [
    ("10.1.0.0/16 within=none", True), ("10.1.0.0/16 within=none dry-run", True),
    ("device=10.1.0.7 within=none", True), ("10.1.0.0/16", False), ("192.0.2.0/24", False),
    ("10.1.0.0/16 within=none zone=corp.example", False),
])  # fmt: skip
def test_a_new_view_warns_if_its_clients_lose_a_private_zone(node, words, is_lost):
    say(node, "ADD: db.corp.example A 10.0.0.5")
    say(node, f"SETTINGS views {json.dumps([OFFICE])}")
    reply = say(node, f"VIEW add lab {words}")
    assert reply.exit_status == 0
    warnings = str([line for line in reply.lines if line.lower().startswith("warning")])
    assert ("corp.example" in warnings) == is_lost
    assert "none.example" not in warnings
