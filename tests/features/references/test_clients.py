"""The rules of lists follow a renamed device or view."""

import asyncio
import json
from io import BytesIO

import pytest
from msgspec.structs import replace

from dns_node.resolver.policy.ad_filters import read_filter
from dns_node.resolver.policy.filters import Choice
from dns_node.resolver.policy.rpz_rules import read_filter_line
from dns_node.wire.rrtypes import TXT
from tests.interfaces.http.conftest import Client

LIST = "||a.example^$client=tablet|Tablet2,important\n||b.example^$ctag=the_kids,client=~'Tablet'\n"


def upload(boss, text):
    request = replace(boss.request("PUT", "/v1/block-lists/home.rpz"), file=BytesIO(text.encode()))
    reply = asyncio.run(boss.router.answer(request))
    assert reply.status == 200


@pytest.fixture(autouse=True)
def boss(node):
    node.do(
        'SETTINGS views [{"name": "the-kids", "devices": []}]',
        "DEVICE set Tablet 10.0.0.7 view=the-kids",
    )
    upload(client := Client(node, "allow all", name="boss"), LIST)
    return client


def filters(node):
    rows = (row for row in node.nodes("home.rpz").values() if TXT in row)
    return [read_filter(line).filter for line in sorted(map(read_filter_line, rows))]


@pytest.mark.parametrize("name", ["Playroom", "Kim's TV, left|right", "~$5"])
def test_rules_follow_a_device_in_one_change_that_can_be_undone(node, boss, name):
    before = filters(node)
    assert boss.ask("PUT", "/v1/devices/Tablet", {"name": name})[0] == 200
    assert [each.clients for each in filters(node)] == [
        Choice((name, "Tablet2")),
        Choice((), (name,)),
    ]
    node.do(f"UNDO {node.revision()}")
    assert filters(node) == before


def test_rules_follow_a_view_and_a_later_upload_replaces_them(node, boss):
    node.do("VIEW rename the-kids children")
    assert filters(node)[1].views == Choice(("children",))
    upload(boss, LIST.replace("the_kids", "children"))
    assert len(filters(node)) == 2


def test_a_device_that_is_renamed_in_the_setting_keeps_its_view_and_rules(node, boss):
    devices = json.dumps([{"name": "Pad", "addresses": ["10.0.0.7"]}])
    node.do("SETTINGS logging.ignored_clients Tablet", f"SETTINGS devices {devices}")
    assert boss.ask("GET", "/v1/devices")[1]["devices"][0]["view"] == "the-kids"
    assert "Pad" in filters(node)[0].clients.included
    assert "Pad" in str(node.do("SETTINGS logging.ignored_clients"))


@pytest.mark.parametrize("line", ["DEVICE remove Tablet", "VIEW remove the-kids"])
def test_a_deletion_names_the_list(node, line):
    assert "home.rpz" in str(node.do(line))


def test_an_account_without_rights_in_the_list_has_to_force_the_rename(node):
    before, client = filters(node), Client(node, "allow settings")
    for query, expected in (("", 409), ("?force=true", 200)):
        status, reply = client.ask("PUT", f"/v1/devices/Tablet{query}", {"name": "Pad"})
        assert status == expected and "home.rpz" not in str(reply)
    assert filters(node) == before
