"""Views over HTTP."""

import json

import pytest

from dns_node.config.shared_settings import in_force
from tests.interfaces.http.conftest import Client
from tests.service.overlay_node import VIEWS

WWW = "/v1/rrsets/www.example.com/A"
ZONE = "/v1/zones/example.com"


def edit(do, name, rrtype="A", *records, **more):
    given = {"records": list(records)} if records else {}
    return {"do": do, "name": f"{name}.example.com", "type": rrtype, **given, **more}


def change(client, *edits, **more):
    return client.ask("POST", "/v1/changes", {"changes": list(edits), **more})


def listed(client, target):
    status, page = client.ask("GET", target)
    assert status == 200, page
    return [
        (each["name"].partition(".")[0], each["type"], each.get("state")) for each in page["rrsets"]
    ]


@pytest.fixture(autouse=True)
def zone(client):
    assert client.ask("PUT", "/v1/settings/views", {"value": VIEWS})[0] == 200
    status, reply = change(
        client,
        edit("add", "www", "A", "192.0.2.1"),
        edit("add", "www", "TXT", "base"),
        edit("add", "shop", "A", "192.0.2.2"),
    )
    assert status == 200, reply
    status, reply = change(
        client,
        edit("add", "www", "A", "10.0.0.7", view="office"),
        edit("add", "nas", "A", "10.0.0.8", view="office"),
        {"do": "hide", "name": "shop.example.com", "view": "office"},
    )
    assert status == 200, reply
    return reply


def test_the_records_of_a_view_are_marked_and_paged(client):
    wanted = [
        ("example", "NS", "base"), ("example", "SOA", "base"), ("nas", "A", "own"),
        ("shop", "A", "hidden"), ("shop", "ANY", "hidden"), ("www", "A", "own"),
        ("www", "TXT", "base"),
    ]  # fmt: skip
    assert listed(client, f"{ZONE}/rrsets?view=office") == wanted
    assert listed(client, f"{ZONE}/rrsets?view=office&after=nas.example.com&limit=2") == wanted[3:5]
    assert listed(client, f"{ZONE}/rrsets?view=office&differences=true") == wanted[2:6]
    assert listed(client, "/v1/records?view=office&content=10.0.") == [wanted[2], wanted[5]]
    assert client.ask("GET", f"{WWW}?view=office")[1]["records"] == ["10.0.0.7"]
    assert client.ask("GET", "/v1/rrsets/shop.example.com/A?view=office")[0] == 404


def test_the_base_zone_says_which_views_differ(client):
    assert client.ask("GET", WWW)[1]["views"] == ["office"]
    assert "views" not in client.ask("GET", "/v1/rrsets/www.example.com/TXT")[1]
    assert client.ask("GET", ZONE)[1]["views"] == ["office"]
    assert client.ask("GET", f"{ZONE}/rrsets")[1]["views"] == ["office"]


@pytest.mark.parametrize(
    "path", [WWW, f"{ZONE}/rrsets", "/v1/records", f"{ZONE}/file", f"{ZONE}/file?at=4&"]
)
@pytest.mark.parametrize("name", ["nobody", "", "/pools"])
def test_an_unknown_view_can_not_be_read(client, zone, path, name):
    path = path.replace("at=4", f"at={zone['revision'] - 1}")
    assert client.ask("GET", f"{path}{'' if '?' in path else '?'}view={name}")[0] in (400, 422)


def test_put_and_delete_change_the_own_records(client):
    body = {"records": ["10.1.1.1"]}
    assert client.ask("PUT", f"{WWW}?view=lab", body, if_none_match="*")[0] == 200
    assert client.ask("PUT", f"{WWW}?view=lab", body, if_none_match="*")[0] == 412
    assert client.ask("GET", f"{WWW}?view=lab")[1]["state"] == "own"
    assert client.ask("DELETE", f"{WWW}?view=lab")[0] == 200
    assert client.ask("GET", f"{WWW}?view=lab")[1]["records"] == ["192.0.2.1"]


@pytest.mark.parametrize(
    ("name", "records", "status"),
    [("office", ["10.0.0.7"], 200), ("office", [], 409), ("lab", [], 200), ("nobody", [], 422)],
)
def test_a_precondition_is_about_the_own_records(client, name, records, status):
    condition = {"if": "records", "name": "www.example.com", "type": "A", "records": records}
    more = {"preconditions": [{**condition, "view": name}]}
    assert change(client, edit("add", "x", "A", "192.0.2.9"), **more)[0] == status


def test_the_past_of_a_view_can_be_read(client, zone):
    revision = zone["revision"]
    change(
        client,
        edit("replace", "www", "A", "10.0.0.9", view="office"),
        edit("add", "shop", "A", "192.0.2.3"),
        edit("add", "new", "A", "192.0.2.4"),
    )
    text = client.raw("GET", f"{ZONE}/file?view=office&at={revision}").octets
    assert [word in text for word in (b"10.0.0.7", b"nas.", b"shop.", b"new.")] == [1, 1, 0, 0]
    found = listed(client, f"{ZONE}/differences?from={revision}&view=office")
    assert [name for name, _, _ in found] == ["example", "new", "www"]
    assert len(client.ask("GET", f"{ZONE}/differences?from={revision}")[1]["views_and_pools"]) == 2


def test_a_dry_run_counts_what_changes_in_views(client):
    edits = edit("hide", "www", "TXT", view="lab"), edit("remove", "shop", "ANY", view="office")
    extent = change(client, *edits, dry_run=True)[1]["extent"]
    assert (extent["hidden"], extent["unhidden"], len(extent["first"])) == (1, 1, 2)


def test_views_are_listed_as_far_as_the_account_may_read(client, node):
    office, lab = client.ask("GET", "/v1/views")[1]["views"]
    assert office["networks"] == ["10.0.0.0/8"]
    assert (office["zones"], lab["zones"]) == ([{"name": "example.com.", "names": 3}], [])
    other = Client(node, "allow read on example.net", name="other")
    assert other.ask("GET", "/v1/views")[1]["views"] == []
    tenant = Client(node, "allow read, update on example.com", name="tenant")
    (office,) = tenant.ask("GET", "/v1/views")[1]["views"]
    assert (office["name"], office["networks"]) == ("office", [])
    for status, problem in (
        tenant.ask("GET", f"{ZONE}/rrsets?view=x"),
        change(tenant, edit("add", "www", "A", "10.0.0.9", view="x")),
    ):
        assert status >= 400 and "lab" not in str(problem)
    assert other.ask("DELETE", "/v1/views/office/records")[0] == 403
    assert client.ask("DELETE", "/v1/views/office/records?zone=example.com")[0] == 200
    assert listed(client, f"{ZONE}/rrsets?view=office&differences=true") == []


def test_a_change_of_the_base_zone_names_the_views_that_do_not_get_it(client):
    def notes(*edits):
        return [
            each for each in change(client, *edits, dry_run=True)[1]["notes"] if "office" in each
        ]

    assert notes(edit("replace", "www", "A", "192.0.2.9"))
    assert notes(edit("add", "shop", "TXT", "hidden"))
    assert notes(edit("remove", "www", "A"))
    assert not notes(edit("add", "www", "TXT", "shared"), edit("add", "new", "A", "192.0.2.9"))
    assert not notes(edit("remove", "www", "TXT"))


def test_records_for_a_view_that_can_not_see_the_zone_are_refused(client, node):
    views = [{**VIEWS[0], "zones": ["example.com"]}, VIEWS[1]]
    assert client.ask("PUT", "/v1/settings/views", {"value": views})[0] == 200
    node.settings = in_force(node.settings, {"views": json.dumps(views)})
    for name, status in (("office", 200), ("lab", 409)):
        assert change(client, edit("add", "x", "TXT", "x", view=name))[0] == status


@pytest.mark.parametrize(
    ("wanted", "status"),
    [
        (edit("add", "www", "TXT", "own", view="lab"), 200),
        (edit("add", "www", "A", "10.0.0.1", view="lab"), 403),
        (edit("hide", "www", "TXT", view="lab"), 200),
        (edit("hide", "www", "ANY", view="lab"), 403),
        (edit("hide", "note", "ANY", view="lab"), 200),
        (edit("hide", "nothing", "ANY", view="lab"), 403),
        (edit("remove", "note", "ANY", view="office"), 200),
        (edit("remove", "www", "ANY", view="office"), 403),
        (edit("remove", "www", "ANY", view="lab"), 200),
        (edit("remove", "www", "ANY", view="nobody"), 409),
        (edit("remove", "shop", "ANY", view="office"), 403),
        (edit("add", "note", "CNAME", "example.net.", view="lab"), 200),
        (edit("add", "www", "CNAME", "example.net.", view="lab"), 403),
    ],
)
def test_an_account_for_some_types_changes_only_these_in_a_view(client, node, wanted, status):
    change(client, edit("add", "note", "TXT", "a"), edit("add", "note", "TXT", "b", view="office"))
    limited = Client(node, "allow update on example.com types TXT,CNAME", name="limited")
    assert change(limited, wanted)[0] == status


def test_hiding_a_name_with_limited_rights_leaves_later_types_alone(client, node):
    change(client, edit("add", "note", "TXT", "a"))
    limited = Client(node, "allow update on example.com types TXT", name="limited")
    assert change(limited, edit("hide", "note", "ANY", view="lab"))[0] == 200
    change(client, edit("add", "note", "A", "192.0.2.9"))
    found = listed(client, f"{ZONE}/rrsets?view=lab&name=note")
    assert found == [("note", "A", "base"), ("note", "TXT", "hidden")]


def test_the_preview_of_a_deleted_zone_shows_its_views_only_to_readers(node):
    limited = Client(node, "allow drop on example.com", name="limited")
    status, reply = limited.ask("DELETE", f"{ZONE}?dry_run=true")
    assert (status, reply["extent"]["first"]) == (200, [])
