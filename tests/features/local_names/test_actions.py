"""Local names on the console and over HTTP, and what happens to them in other changes."""

import asyncio
import json
from dataclasses import replace

import pytest
from msgspec.json import encode

from dns_node.config.devices_section import Sender
from dns_node.config.shared_settings import in_force
from dns_node.features.devices.names import DeviceNames
from dns_node.resolver.trace import trace_line
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.settings_draft import stored_value
from tests.interfaces.fake_node import ME, ask, session_at
from tests.interfaces.http.conftest import Client

NAS = {"name": "nas.lan", "type": "A", "value": "10.0.0.9"}
ADD, KIDS = "LOCAL add nas.lan 10.0.0.9", "VIEW add kids 127.0.0.2"


def do(node, *lines):
    for line in lines:
        reply = ask(session_at(node), line)
        assert reply.exit_status == 0, reply
    return "\n".join(reply.lines)


def undo(node):
    do(node, f"UNDO {node.store.shared_snapshot().revision()}")


def stored(node):
    with node.store.snapshot() as snapshot:
        return stored_value(snapshot, node.settings, "local_names")


def test_records_are_added_once_removed_singly_and_restored_by_undo(node):
    do(node, ADD, "LOCAL add NAS.lan. a 10.0.0.9", "LOCAL add nas.lan FD00:0::9 ttl=5m no-reverse")
    ipv6 = NAS | {"type": "AAAA", "value": "fd00::9", "ttl_s": 300, "reverse": False}
    assert stored(node) == [NAS, ipv6]
    assert "fd00::9" in do(node, "LOCAL remove nas.lan fd00::0:9")
    assert stored(node) == [NAS]
    undo(node)
    do(node, "LOCAL remove nas.lan A")
    assert stored(node) == [ipv6] and "fd00::9" in do(node, "LOCAL show nas.lan")


def test_undo_of_an_earlier_change_keeps_the_names_that_were_added_since(node):
    do(node, ADD, "LOCAL add tv.lan 10.0.0.8", "LOCAL remove nas.lan")
    removal = node.store.shared_snapshot().revision()
    do(node, "LOCAL add pc.lan 10.0.0.7", f"UNDO {removal - 1}", f"UNDO {removal}")
    assert stored(node) == [NAS, NAS | {"name": "pc.lan", "value": "10.0.0.7"}]


@pytest.mark.parametrize(
    ("earlier", "later"),
    [
        ("LOCAL remove a.lan", "LOCAL add A.lan 10.0.0.1"),
        ("LOCAL remove a.lan", "LOCAL add b.lan a.lan"),
        ("LOCAL set a.lan c.lan", "LOCAL set a.lan d.lan"),
    ],
)
def test_undo_is_refused_if_it_conflicts_with_a_later_name(node, earlier, later):
    do(node, KIDS, f"{ADD} view=kids", "LOCAL add a.lan b.lan", earlier, later)
    before, revision = stored(node), node.store.shared_snapshot().revision() - 1
    assert ask(session_at(node), f"UNDO {revision}").exit_status == 1
    assert stored(node) == before


def test_a_later_name_follows_its_view_when_the_renaming_is_undone(node):
    do(node, KIDS, f"{ADD} view=kids", "VIEW rename kids teens", "LOCAL add tv.lan ::2 view=teens")
    do(node, f"UNDO {node.store.shared_snapshot().revision() - 1}")
    assert [each["view"] for each in stored(node)] == ["kids", "kids"]


def test_a_renamed_view_does_not_take_over_the_names_of_a_removed_one(node):
    do(node, KIDS, f"{ADD} view=kids", "VIEW remove kids", "VIEW add guests 10.99.0.0/16")
    assert ask(session_at(node), "VIEW rename guests kids").exit_status == 1
    do(node, "LOCAL remove nas.lan view=kids", "VIEW rename guests kids")


def test_mistakes_are_refused(node):
    do(node, ADD, "LOCAL add a.lan b.lan")
    for words in (
        "add x 10.0.0.300", "add x 10.0.0.1O", "add 10.0.0.1 x", "add x A", "add x NS y",
        "add x*.lan ::2", "add x PASS y", "add nas.lan x", "add b.lan a.lan", "add x ::2 view=no",
        "add x CNAME 10.0.0.1", "add x ::2 ::3", "add x ::2 ttl=x", "remove nas.lan AAAA", "show x",
    ):  # fmt: skip
        reply = ask(session_at(node), f"LOCAL {words}")
        assert reply.exit_status and not reply.lines[-1].startswith("ERROR"), words
    assert len(stored(node)) == 2


def test_entries_follow_their_view_and_never_become_common(node):
    do(node, KIDS, ADD, f"{ADD} view=kids", "LOCAL remove nas.lan", "VIEW rename kids teens")
    assert stored(node) == [NAS | {"view": "teens"}]
    undo(node)
    do(node, "VIEW remove kids")
    assert stored(node) == [NAS | {"view": "kids"}]
    do(node, "LOCAL remove nas.lan view=kids")
    assert stored(node) == []


@pytest.mark.parametrize(
    "lines",
    [
        ("ADD: www.nas.lan A 10.0.0.1", f"{ADD} force"),
        (ADD, "ADD: www.nas.lan A 10.0.0.1 force"),
        (ADD, "ZONE add lan force"),
        (ADD, "ADD: 1.0.0.10.in-addr.arpa PTR router.example.com."),
        (ADD, "ZONE add 10.0.0.0/24"),
        ("SETTINGS access.recursion []", ADD),
        (ADD, "SETTINGS access.recursion []"),
        (KIDS, f"{ADD} view=kids", "VIEW remove kids"),
    ],
)
def test_a_name_without_effect_is_reported(node, client, lines):
    assert "local names" not in do(node, *lines[:-1])
    assert "local names" in do(node, lines[-1])
    assert client.ask("GET", "/v1/local-names")[1]["names"][0]["problem"]


@pytest.mark.parametrize(
    ("winner", "hidden"),
    [
        ("ADD: www.nas.lan A 10.0.0.1", ADD),
        ("ROUTE add lan 10.0.0.1", "LOCAL add *.lan NXDOMAIN"),
        ("LOCAL add *.lan 10.0.0.9", "ROUTE add lan 10.0.0.1"),
        ("LOCAL add *.lan 10.0.0.9 view=kids", "ROUTE add ad.lan 10.0.0.1 view=kids"),
        ("BLOCK add *.lan", "ROUTE add lan 10.0.0.1"),
        ("BLOCK add *.lan", 'SETTINGS recursion.routes [{"suffix":"lan","servers":["10.0.0.1"]}]'),
        ("ADD: www.nas.lan A 10.0.0.1", "ROUTE add nas.lan 10.0.0.1"),
    ],
)
def test_a_name_or_route_that_would_answer_nothing_has_to_be_forced(node, winner, hidden):
    do(node, KIDS, winner)
    assert ask(session_at(node), hidden).exit_status == 1
    do(node, f"{hidden} force", "LOCAL add tv.example 10.0.0.7", "ROUTE add corp 10.0.0.1")


def test_a_route_is_accepted_once_its_names_are_exempt(node):
    do(node, "LOCAL add *.lan 10.0.0.9", "LOCAL add *.ad.lan PASS", "ROUTE add ad.lan 10.0.0.1")
    do(node, "BLOCK add corp.", "ALLOW add ad.corp", "ROUTE add ad.corp 10.0.0.1")
    do(node, "LOCAL add *.home NXDOMAIN", "ROUTE add home 10.0.0.1")


@pytest.mark.long
def test_thousands_of_names_are_one_change(node, client):
    names = [{"name": f"host{n}.lan", "value": f"10.0.{n >> 8}.{n & 255}"} for n in range(2000)]
    assert client.ask("POST", "/v1/local-names", {"names": names})[0] == 200
    assert client.ask("DELETE", "/v1/local-names/host7.lan")[0] == 200
    assert len(stored(node)) == 1999
    undo(node)
    [found] = client.ask("GET", "/v1/local-names?name=host7.lan")[1]["names"]
    assert (found["value"], found["problem"]) == ("10.0.0.7", None)


def test_why_hides_local_names_from_an_account_that_may_not_read_settings(node, client):
    lines = [trace_line("question nas.lan. A"), trace_line("10.0.0.9")]
    node.workers.replies = {0: {"lines": lines, "is_local": True}}
    tenant = Client(node, "allow read on shop.example", "allow resolver", name="tenant")
    replies = [each.raw("GET", "/v1/resolver/explain?name=nas.lan") for each in (client, tenant)]
    assert [(r.status, b"10.0.0.9" in r.octets) for r in replies] == [(200, True), (200, False)]


def test_the_first_name_of_an_address_names_the_client(node):
    do(node, "LOCAL add *.lan 10.0.0.9", ADD, "LOCAL add files.lan 10.0.0.9")
    with node.store.snapshot() as snapshot:
        settings = in_force(node.settings, dict(snapshot.settings()))
    node.launch = replace(node.launch, settings=settings)
    names, call, sender = DeviceNames(node), Call(node, ME), Sender("10.0.0.9")
    assert asyncio.run(names.find(call, [sender])) == {sender: "nas.lan"}
    assert names.search(call, "nas") == {"10.0.0.9"}


def test_one_entry_is_edited_in_its_place_by_one_change(node, client):
    do(node, ADD, "LOCAL add nas.lan 10.0.0.8", "LOCAL add tv.lan 10.0.0.7")
    before, target = stored(node), "/v1/local-names/nas.lan?value=10.0.0.9"
    new = NAS | {"name": "files.lan", "ttl_s": 5}
    assert client.raw("PUT", target, encode({"name": "tv.lan", "value": "nas.lan"})).status == 422
    assert client.raw("PUT", target, encode(new)).status == 200
    assert stored(node) == [new, *before[1:]]
    assert client.raw("PUT", target, encode(new)).status == 404
    undo(node)
    assert stored(node) == before


def test_each_of_several_new_names_gets_its_notes(node, client):
    do(node, ADD)
    values = {"nas.lan": "10.0.0.8", "files.lan": "nas", "screen.lan": "tv", "tv": "10.0.0.7"}
    names = [{"name": name, "value": value} for name, value in values.items()]
    reply = client.raw("POST", "/v1/local-names", encode({"names": names})).octets
    assert (reply.count(b"other_values_kept"), reply.count(b"short_alias")) == (1, 1)


def test_the_list_is_searched_and_read_in_pages(node, client):
    do(node, ADD, *(f"LOCAL add tv{n}.lan 10.0.1.{n}" for n in range(3)))
    page = json.loads(client.raw("GET", "/v1/local-names?search=TV&offset=1&limit=1").octets)
    assert ([each["name"] for each in page["names"]], page["total"]) == (["tv1.lan"], 3)
