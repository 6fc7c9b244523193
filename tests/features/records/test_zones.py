"""Zones and records by HTTP: page by page, and only what the account may see."""

import asyncio
from urllib.parse import quote

import pytest

from dns_node.cluster.operations.zone_files import Import
from dns_node.dns.zone.owner import Panel, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.records import actions as records
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import make_rrset, parse_rdata
from dns_node.wire.rrtypes import SOA
from tests.interfaces.fake_node import NOW_MS
from tests.interfaces.http.conftest import Client


@pytest.fixture
def zones(client):
    """Five zones."""
    edits = [
        {"do": "add", "name": f"www.{name}.example", "type": "A", "records": ["192.0.2.1"]}
        for name in "abcde"
    ]
    assert client.ask("POST", "/v1/changes", {"changes": edits})[0] == 200
    return [f"{name}.example." for name in "abcde"]


def names(reply):
    return [zone["name"] for zone in reply["zones"]]


def test_zones_are_listed_page_by_page(client, zones):
    _, first = client.ask("GET", "/v1/zones?limit=3")
    _, second = client.ask("GET", f"/v1/zones?limit=3&after={first['next']}")
    assert names(first) + names(second) == zones and second["next"] is None
    assert names(client.ask("GET", "/v1/zones?search=C.EXA")[1]) == ["c.example."]


@pytest.mark.parametrize("descending", [False, True])
@pytest.mark.parametrize(
    ("sort", "key"),
    [("name", "name"), ("records", "records"), ("serial", "serial"), ("changed", "changed_at_ms")],
)
def test_zones_are_sorted_over_all_pages(client, zones, sort, key, descending):
    for at, name in enumerate(["d", "b", "b", "a", "a"], 1):
        client.node.replica.progress.now_ms = lambda: NOW_MS + at  # noqa: B023
        client.ask("PUT", f"/v1/rrsets/n{at}.{name}.example/A", {"records": ["192.0.2.1"]})
    found, after = [], ""
    while after is not None:
        options = f"sort={sort}&descending={descending}&limit=2"
        _, page = client.ask("GET", f"/v1/zones?{options}{after and f'&after={quote(after)}'}")
        found += page["zones"]
        after = page["next"]
    assert sorted(names({"zones": found})) == zones
    in_order = sorted(found, key=lambda zone: zone["name"])
    assert found == sorted(in_order, key=lambda zone: zone[key], reverse=descending)


def test_zones_say_where_they_come_from_and_only_who_may_read_all_sees_paths(client, zones):
    apex = parse_name("file.example")
    soa = make_rrset(SOA, 60, [parse_rdata(SOA, "ns.example. admin.example. 1 2 3 4 5")])
    source = SourceKey("0", "/zones/file.example", apex)
    asyncio.run(client.node.apply(Import(source, "new", ((apex, soa),), (), b"")))
    _, found = client.ask("GET", "/v1/zones?source=file")
    assert [(each["name"], each["file"]) for each in found["zones"]] == [
        ("file.example.", "/zones/file.example")
    ]
    assert names(client.ask("GET", "/v1/zones?source=http")[1]) == zones
    other = Client(client.node, "allow read on file.example", name="other")
    _, zone = other.ask("GET", "/v1/zones/file.example")
    assert (zone["source"], zone["file"], zone["changed_at_ms"]) == ("file", None, NOW_MS)


def test_a_zone_from_directadmin_says_whose_it_is_to_who_may_read_all(client):
    apex = parse_name("sent.example")
    soa = make_rrset(SOA, 60, [parse_rdata(SOA, "ns.example. admin.example. 1 2 3 4 5")])
    source = SourceKey("", compose_owner(Panel("da1", "da1.example.net", "alice")), apex)
    asyncio.run(client.node.apply(Import(source, "new", ((apex, soa),), (), b"")))
    _, zone = client.ask("GET", "/v1/zones/sent.example")
    sender = {"account": "da1", "hostname": "da1.example.net", "username": "alice"}
    assert (zone["source"], zone["sender"]) == ("directadmin", sender)
    other = Client(client.node, "allow read on sent.example", name="other")
    assert other.ask("GET", "/v1/zones/sent.example")[1]["sender"] is None


def test_a_page_can_not_begin_where_none_ended(client, zones):
    for wrong in ("sort=serial&after=b.example", "sort=serial&after=--1@b.example", "after=a..b"):
        assert client.ask("GET", f"/v1/zones?{wrong}")[0] == 400, wrong


def test_a_zone_that_is_created_needs_a_template_that_exists(client):
    for body in ({"template": "x"}, {"template": "default", "file": ""}):
        status, problem = client.ask("POST", "/v1/zones", {"name": "a.example", **body})
        assert status == 422 and problem["problems"][0]["pointer"] == "/template"


def test_an_account_sees_only_what_it_may_read(client, zones):
    other = Client(client.node, "allow read on b.example", name="other")
    assert names(other.ask("GET", "/v1/zones")[1]) == ["b.example."]
    assert other.ask("GET", "/v1/zones/a.example")[0] == 403
    assert other.ask("GET", "/v1/rrsets/www.a.example/A")[0] == 403
    revisions = other.ask("GET", "/v1/history")[1]["revisions"]
    assert [each["zones"] for each in revisions] == [["b.example."]]


def test_a_zone_is_deleted_and_brought_back(client, zones):
    _, made = client.ask("DELETE", "/v1/zones/a.example")
    assert client.ask("GET", "/v1/zones/a.example")[0] == 404
    client.ask("POST", f"/v1/history/{made['revision']}/undo")
    assert client.ask("GET", "/v1/zones/a.example")[0] == 200
    assert client.ask("DELETE", "/v1/zones/z.example")[1]["changed"] is False


def test_records_are_listed_page_by_page(client, zones):
    for n in range(5):
        client.ask("PUT", f"/v1/rrsets/h{n}.a.example/TXT", {"records": [f'"number {n}"']})
    found, after = [], ""
    while after is not None:
        more = f"&after={after}" if after else ""
        _, page = client.ask("GET", f"/v1/zones/a.example/rrsets?limit=2{more}")
        found += [(rrset["name"], rrset["type"]) for rrset in page["rrsets"]]
        after = page["next"]
    assert len(found) == len(set(found)) == 8
    _, some = client.ask("GET", "/v1/zones/a.example/rrsets?type=TXT&content=number%203")
    assert [rrset["name"] for rrset in some["rrsets"]] == ["h3.a.example."]


def test_records_of_all_zones_are_searched_page_by_page(client, zones):
    client.ask("PUT", "/v1/rrsets/web.c.example/A", {"records": ["192.0.2.7"]})
    client.ask("PUT", "/v1/rrsets/web.d.example/A", {"records": ["192.0.2.7", "192.0.2.8"]})

    def search(asker, options):
        found, after = [], ""
        while after is not None:
            more = after and f"&after={quote(after)}"
            _, page = asker.ask("GET", f"/v1/records?limit=1&{options}{more}")
            found += [(rrset["name"], rrset["zone"]) for rrset in page["rrsets"]]
            after = page["next"]
            assert asker is client or "b.example" in (after or "b.example")
        return found

    assert search(client, "name=WWW") == [(f"www.{zone}", zone) for zone in zones]
    web = [("web.c.example.", "c.example."), ("web.d.example.", "d.example.")]
    assert search(client, "content=192.0.2.7") == web
    assert search(client, "type=SOA") == [(zone, zone) for zone in zones]
    other = Client(client.node, "allow read on b.example", name="other")
    assert search(other, "type=A") == [("www.b.example.", "b.example.")]


def test_a_search_that_has_looked_at_many_names_goes_on_with_the_next_page(
    client, zones, monkeypatch
):
    monkeypatch.setattr(records, "LOOKED_AT_MAX", 3)
    _, page = client.ask("GET", "/v1/records?name=www.d")
    assert page["rrsets"] == [] and page["next"] == "b.example.@b.example."
    _, page = client.ask("GET", f"/v1/records?name=www.d&after={quote('c.example.@c.example.')}")
    assert [rrset["name"] for rrset in page["rrsets"]] == ["www.d.example."]
