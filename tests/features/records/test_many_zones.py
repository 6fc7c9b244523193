"""Searches and changes of views don't read each zone, and still find everything."""

import asyncio
import json
from contextlib import closing
from urllib.parse import quote

import pytest

from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.note_keys import record_key, zone_key
from dns_node.config.shared_settings import in_force
from dns_node.features.views.renaming import ViewIndexer
from dns_node.service.known_views import view_notes
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import SOA
from tests.features.local_names.test_actions import do
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.http.conftest import Client
from tests.interfaces.programs import ZONES, Program, rrset
from tests.service.background import run_tasks
from tests.work import count_calls

SEARCH_DATA = "/api/v1/servers/localhost/search-data"


def hoster(folder, count):
    """Return a node with *count* plain zones, which sort before those that the tests add."""
    node = FakeNode(folder, data_dir=str(folder))
    edits = [
        {"do": "add", "name": f"www.customer{n}.example", "type": "A", "records": ["192.0.2.1"]}
        for n in range(count)
    ]
    assert Client(node, "allow all").ask("POST", "/v1/changes", {"changes": edits})[0] == 200
    return node


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    """A program at a node with many zones, the last of which have "needle" in various places."""
    with closing(hoster(tmp_path_factory.mktemp("n"), 100)) as node:
        found = Program(node, "allow all")
        do(node, "VIEW add office 10.0.0.0/8")
        for name in ("comment", "data", "disabled", "name", "needle", "view"):
            do(node, f"ADD: www.{name}.test A 192.0.2.1")
        do(node, "ADD: www.data.test TXT Needle", "ADD: needle.name.test A 198.51.100.7")
        do(node, "ADD: www.view.test TXT needle view=office")
        comments = [{"content": "a Needle", "account": ""}]
        disabled = [{"content": '"needle"', "disabled": True}]
        for zone, change in {
            "comment.test.": rrset("www.comment.test.", "A", "192.0.2.1", comments=comments),
            "disabled.test.": rrset("off.disabled.test.", "TXT", records=disabled),
        }.items():
            assert found.patch(zone, change)[0] == 204
        yield found


def zones_found(client, query):
    found, after = [], ""
    while after is not None:
        page = client.ask("GET", f"/v1/records?limit=1&{query}{after and f'&after={quote(after)}'}")
        found += (each["zone"].removesuffix(".test.") for each in page[1]["rrsets"])
        after = page[1]["next"]
    return " ".join(dict.fromkeys(found))


@pytest.mark.parametrize(
    ("query", "zones"),
    [
        ("search=needle", "comment data name needle"),
        ("search=needle&disabled=true", "comment data disabled name needle"),
        ("search=needle&view=office", "data name needle view"),
        ("search=needle&view=office&differences=true", "view"),
        ("search=needle+TXT", "data"),
        ("content=198.51.100.7", "name"),
        ("name=needle.name", "name"),
        ("type=TXT", "data"),
    ],
)
def test_a_search_finds_what_follows_many_zones_without_a_match(program, query, zones):
    client = Client(program.node, "allow all", name=f"all{program.node.store.new_id().hex()}")
    assert zones_found(client, query) == zones


@pytest.mark.parametrize(
    ("pattern", "zones"),
    [
        ("*needle*", "comment data disabled name needle view.test..office"),
        ("*office", "view.test..office"),
        ("198.51.100.?", "name"),
    ],
)
def test_search_data_finds_what_follows_many_zones_without_a_match(program, pattern, zones):
    found = program.ask("GET", f"{SEARCH_DATA}?q={quote(pattern)}")[1]
    names = (each.get("zone", each["name"]).removesuffix(".test.") for each in found)
    assert " ".join(dict.fromkeys(names)) == zones


def test_a_search_of_many_zones_shows_only_those_that_the_account_may_read(program):
    rules = "deny read on data.test", "allow read"
    assert zones_found(Client(program.node, *rules, name="one"), "search=needle+TXT") == ""
    found = Program(program.node, *rules, name="other").ask("GET", f"{SEARCH_DATA}?q=*needle*")[1]
    assert found and "data.test." not in json.dumps(found)


def test_a_search_finds_a_comment_and_a_variant_that_follow_many_notes(tmp_path):
    with closing(hoster(tmp_path, 30)) as node:
        program = Program(node, "allow all")

        def comment(name, text):
            return rrset(name, "A", "192.0.2.1", comments=[{"content": text, "account": ""}])

        hay = (comment(f"h{n}.customer1.example.", "hay") for n in range(200))
        assert program.patch("customer1.example.", *hay)[0] == 204
        last = "customer9.example."
        assert program.patch(last, comment(f"www.{last}", "needle"))[0] == 204
        assert "www.customer9.example" in do(node, "SEARCH needle")
        do(node, "VIEW add office 10.0.0.0/8")
        key = zone_key(parse_name(last), "office")
        asyncio.run(node.apply(PutKey(key, '{"in_view":"variant"}')))
        assert program.ask("GET", ZONES)[1][-1]["name"] == f"{last}.office"


def test_a_view_is_renamed_in_zones_that_got_its_data_after_they_were_indexed(tmp_path):
    with closing(hoster(tmp_path, 250)) as node:
        program = Program(node, "allow all")
        do(node, "VIEW add office 10.0.0.0/8", "VIEW list")
        do(node, "ADD: www.customer7.example TXT own view=office")
        key = record_key(zone := parse_name("customer8.example"), zone, SOA, "office")
        asyncio.run(node.apply(PutKey(key, '{"comments":[["","a note",0]]}')))
        do(node, "VIEW rename office work")
        assert program.records("customer7.example..work")["www.customer7.example.", "TXT"]
        assert list(view_notes(node.store.shared_snapshot(), zone)) == ["work"]


def costs(folder, count):
    with closing(hoster(folder, count)) as node:
        program = Program(node, "allow all")
        do(node, "VIEW add first 10.1.0.0/16", "VIEW rename first second", "VIEW remove second")
        do(node, "VIEW add office 10.0.0.0/8", "ADD: www.customer7.example TXT own view=office")
        node.settings = in_force(node.settings, dict(node.store.shared_snapshot().settings()))
        run_tasks(node, ViewIndexer)
        lines = "VIEW list", "VIEW rename office work", "VIEW remove work force"
        views = count_calls(lambda: do(node, *lines))
        search = count_calls(lambda: do(node, "SEARCH nothing"))
        return views, search, count_calls(lambda: program.ask("GET", f"{SEARCH_DATA}?q=*nothing*"))


def test_views_cost_the_same_with_more_zones_and_a_search_only_scans_rows(tmp_path_factory):
    few, many = (costs(tmp_path_factory.mktemp("n"), count) for count in (50, 500))
    views, search, search_data = ((more - less) / 450 for less, more in zip(few, many, strict=True))
    assert views < 1
    assert max(search, search_data) < 40  # Reading a zone takes over 150 calls.


def test_a_change_with_too_many_edits_is_refused_with_the_limit_and_a_hint(program):
    edit = {"do": "add", "name": "www.data.test", "type": "A", "records": ["192.0.2.9"]}
    client = Client(program.node, "allow all", name="bulk")
    status, problem = client.ask("POST", "/v1/changes", {"changes": [edit] * 5001})
    (error,) = problem["problems"]
    assert status == 422 and "5,000" in error["detail"] and error["cure"]
