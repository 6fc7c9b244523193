"""An uploaded list is stored as a zone, but is listed and removed as a list."""

import asyncio
import re
from io import BytesIO

import pytest
from msgspec.structs import replace

from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

ZONE = "/v1/zones/home.rpz"


@pytest.fixture
def boss(node):
    client = Client(node, "allow all", name="boss")
    upload(client, "home.rpz", b"ads.test")
    return client


def upload(client: Client, name: str, text: bytes) -> None:
    request = replace(client.request("PUT", f"/v1/block-lists/{name}"), file=BytesIO(text))
    assert asyncio.run(client.router.answer(request)).status == 200


def remove(client, name="home.rpz", query="", **more):
    status, reply = client.ask("POST", f"/v1/blocking/lists{query}", {"remove": [name], **more})
    assert status == 200, reply
    return reply


def test_a_list_is_left_out_of_zones_and_records_while_it_is_in_use(boss):
    zones = boss.ask("GET", "/v1/zones?search=rpz&lists=false")[1]
    assert (zones["zones"], zones["lists_left_out"]) == ([], 1)
    assert not boss.ask("GET", "/v1/records?search=ads&lists=false")[1]["rrsets"]
    assert boss.ask("GET", "/v1/records?search=ads")[1]["rrsets"]
    remove(boss)
    assert boss.ask("GET", "/v1/zones?search=rpz&lists=false")[1]["zones"]


def test_a_list_is_deleted_with_its_last_use_and_undo_brings_both_back(boss):
    kids = {"name": "kids", "devices": [], "block_lists": ["home.rpz"]}
    assert (
        boss.ask(
            "POST",
            "/v1/changes",
            {"changes": [{"do": "set-setting", "name": "views", "value": [kids]}]},
        )[0]
        == 200
    )
    remove(boss, delete_uploads=True)
    assert boss.ask("GET", ZONE)[0] == 200
    reply = remove(boss, query="?view=kids", delete_uploads=True)
    assert boss.ask("GET", ZONE)[0] == 404
    assert boss.ask("GET", "/v1/deleted-zones")[1]["zones"]
    assert not boss.ask("GET", "/v1/deleted-zones?lists=false")[1]["zones"]
    assert boss.ask("POST", f"/v1/history/{reply['revision']}/undo")[0] == 200
    assert boss.ask("GET", "/v1/zones?lists=false")[1]["lists_left_out"] == 1


def test_a_deleted_zone_comes_back_only_after_a_list_with_its_name_has_gone(boss):
    revision = boss.ask("POST", "/v1/zones", {"name": "shop.example"})[1]["revision"]
    assert boss.ask("DELETE", "/v1/zones/shop.example?force=true")[0] == 200
    upload(boss, "shop.example", b"a.test")
    rollback = "POST", f"/v1/zones/shop.example/restore?at={revision}&force=true"
    assert boss.ask(*rollback)[0] == 409
    remove(boss, "shop.example", delete_uploads=True)
    assert boss.ask(*rollback)[0] == 200


def test_the_history_tells_a_list_from_a_zone_with_the_same_name(
    boss: Client, node: FakeNode
) -> None:
    upload(boss, "home.rpz", b"other.test")
    revision = remove(boss, delete_uploads=True)["revision"]
    assert boss.ask("POST", f"/v1/history/{revision}/undo")[0] == 200
    remove(boss, delete_uploads=True)
    assert boss.ask("POST", "/v1/zones", {"name": "home.rpz"})[0] == 200

    of_zone, *of_list = boss.ask("GET", "/v1/history?zone=home.rpz")[1]["revisions"]
    assert "zone" in of_zone["description"][0]
    sentences = [each["description"][-1] for each in of_list]
    assert len(sentences) == 5 and len(set(sentences)) == 4
    assert all("list home.rpz" in each for each in sentences)
    for each in of_list:
        assert not re.search("zone|CNAME", f"{each['description']} {each['note']}")
    printed = ask(session_at(node), "HISTORY home.rpz").lines
    assert [line.strip() for line in printed if "list home.rpz" in line] == sentences


def test_a_policy_zone_that_was_not_uploaded_is_never_deleted(boss):
    assert boss.ask("POST", "/v1/zones", {"name": "own.rpz"})[0] == 200
    assert boss.ask("POST", "/v1/blocking/lists", {"add": ["own.rpz"]})[0] == 200
    remove(boss, "own.rpz", delete_uploads=True)
    assert boss.ask("GET", "/v1/zones/own.rpz")[0] == 200
