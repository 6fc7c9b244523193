"""Disabled records, and preconditions on all that an editor shows of a record set."""

import pytest

from tests.cluster.operations.keyrings import first_keyring
from tests.features.records.test_comments import FILE, comment, served, upload
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.http.conftest import Client
from tests.interfaces.programs import ZONES, Program
from tests.service.overlay_node import VIEWS

ONE, TWO = "192.0.2.1", "192.0.2.2"
WWW = {"name": "www.a.test", "type": "A"}


def change(client, *edits, **more):
    return client.ask("POST", "/v1/changes", {"changes": list(edits), **more})


def put(records, disabled, **more):
    return {"do": "replace", **WWW, "records": records, "disabled": disabled, **more}


def www(client, query=""):
    """Return (TTL, records, disabled records, comment), as all three ways to read them agree."""
    status, one = client.ask("GET", f"/v1/rrsets/www.a.test/A?disabled=true{query}")
    for path in ("/v1/records", "/v1/zones/a.test/rrsets"):
        listed = client.ask("GET", f"{path}?disabled=true&name=www&type=A{query}")[1]["rrsets"]
        assert listed == ([one] if status == 200 else [])
    if status != 200:
        return None
    return one["ttl"], one["records"], one.get("disabled", []), one.get("comment", "")


@pytest.fixture(autouse=True)
def zone(client):
    assert client.ask("POST", "/v1/zones", {"name": "a.test", "file": FILE})[0] < 300
    assert change(client, comment("shop"))[0] == 200


def test_a_disabled_set_is_not_served_and_comes_back_as_it_was(node, client, tmp_path):
    status, made = change(client, put([], [ONE]))
    assert (status, made["notes"]) == (200, [])
    assert bytes((192, 0, 2, 1)) not in served(node, tmp_path, "a.test", "AXFR")
    assert www(client) == (60, [], [ONE], "shop")
    assert client.ask("GET", "/v1/records?name=www&type=A")[1]["rrsets"] == []
    assert change(client, put([], [ONE]))[1]["changed"] is False
    assert change(client, put([ONE], []))[0] == 200
    assert www(client) == (60, [ONE], [], "shop")


def test_a_name_with_only_disabled_records_is_listed_in_its_place(client):
    assert change(client, put([], [ONE], name="old.a.test"))[0] == 200
    names, after = [], ""
    while after is not None:
        page = client.ask("GET", f"/v1/zones/a.test/rrsets?disabled=true&limit=1{after}")[1]
        names += [each["name"].partition(".")[0] for each in page["rrsets"]]
        after = page["next"] and f"&after={page['next']}"
    assert names == ["a", "a", "ns", "old", "www", "www"]


@pytest.mark.parametrize("order", [1, -1])
def test_a_comment_and_disabled_records_change_together(client, order):
    assert change(client, *[put([], [ONE, TWO], ttl=5), comment("closed")][::order])[0] == 200
    assert www(client) == (5, [], [ONE, TWO], "closed")
    assert change(client, comment("again"))[0] == 200
    assert www(client) == (5, [], [ONE, TWO], "again")


def test_nothing_is_disabled_if_another_edit_fails(client):
    clash = {"do": "add", "name": "ns.a.test", "type": "CNAME", "records": ["b.test."]}
    assert change(client, put([], [ONE]), clash)[0] == 409
    assert change(client, put([], [ONE]), dry_run=True)[1]["changed"]
    assert www(client) == (60, [ONE], [], "shop")


def test_other_edits_leave_disabled_records_alone(client):
    change(client, put([ONE], [TWO]))
    assert change(client, {"do": "remove", **WWW})[0] == 200
    assert www(client) == (60, [], [TWO], "shop")
    assert change(client, {"do": "add", **WWW, "records": [TWO], "ttl": 60})[0] == 200
    assert www(client) == (60, [TWO], [], "shop")


def test_two_empty_lists_delete_everything(node, client):
    change(client, put([ONE], [TWO]))
    assert change(client, put([], []))[0] == 200
    with node.store.snapshot() as snapshot:
        assert (www(client), list(snapshot.values())) == (None, [])


@pytest.mark.parametrize(
    "edit",
    [
        put([ONE], [ONE]),
        put([], None),
        put([], ["no address"]),
        put([], [], type="ANY"),
        put([], ["a. b. 1 1 1 1 1"], name="a.test", type="SOA"),
        put([], [ONE], name="www.elsewhere.test"),
        put([], [ONE], name="www.elsewhere.test", zone="a.test"),
    ],
)
def test_what_cannot_be_disabled_is_refused_at_its_place(client, edit):
    status, reply = change(client, comment("x"), edit)
    assert status == 422 and reply["problems"][0]["pointer"].startswith("/changes/1")


def test_powerdns_has_the_same_disabled_records(node, client):
    program = Program(node, "allow all")

    def theirs():
        rrsets = program.ask("GET", f"{ZONES}/a.test.")[1]["rrsets"]
        return next(each["records"] for each in rrsets if each["type"] == "AAAA")

    off = {"content": "2001:DB8:0::1", "disabled": True}
    rrset = {"name": "www.a.test.", "type": "AAAA", "changetype": "REPLACE", "ttl": 7}
    assert program.patch("a.test.", {**rrset, "records": [off]})[0] == 204
    ours = client.ask("GET", "/v1/rrsets/www.a.test/AAAA?disabled=true")[1]
    assert (ours["ttl"], ours["disabled"]) == (7, ["2001:db8::1"])
    assert change(client, put([], [*ours["disabled"], "::2"], type="AAAA"))[0] == 200
    assert theirs() == [off | {"content": each} for each in ("2001:db8::1", "::2")]


def test_the_owner_of_a_zone_disables_records_and_undoes_that(node):
    owner = Client(node, "allow read,update on a.test", name="owner")
    stranger = Client(node, "allow read,update on b.test", name="stranger")
    assert change(stranger, put([], [ONE]))[0] == 403
    revision = change(owner, put([], [ONE]))[1]["revision"]
    last = owner.ask("GET", "/v1/history?zone=a.test")[1]["revisions"][0]
    assert last["revision"] == revision and sum(ONE in line for line in last["text"]) == 2
    assert owner.ask("POST", f"/v1/history/{revision}/undo")[0] == 200
    assert www(owner) == (60, [ONE], [], "shop")


@pytest.mark.parametrize("way_back", ["history/{gone}/undo", "zones/a.test/restore"])
def test_disabled_records_go_and_come_back_with_their_zone(node, client, way_back):
    client.ask("PUT", "/v1/settings/views", {"value": VIEWS})
    assert change(client, put([], [ONE]), put([], [TWO], view="office", ttl=9))[0] == 200
    gone = change(client, {"do": "drop", "zone": "a.test"}, force=True)[1]["revision"]
    with node.store.snapshot() as snapshot:
        assert list(snapshot.values()) == []
    assert client.ask("POST", "/v1/" + way_back.format(gone=gone))[0] == 200
    assert www(client) == (60, [], [ONE], "shop")
    assert www(client, "&view=office") == (9, [], [TWO], "")


def test_an_automatic_zone_stays_when_its_last_record_is_disabled(client):
    other = {"name": "www.example.org", "type": "A"}
    assert change(client, {"do": "add", **other, "records": [ONE]})[0] == 200
    assert change(client, put([], [ONE], **other))[0] == 200
    assert client.ask("GET", "/v1/rrsets/www.example.org/A?disabled=true")[1]["disabled"] == [ONE]


def test_a_view_does_not_fall_back_to_the_base_zone_for_disabled_records(client):
    client.ask("PUT", "/v1/settings/views", {"value": VIEWS})
    assert change(client, put([], [TWO], view="office", ttl=9))[0] == 200
    assert client.ask("GET", "/v1/rrsets/www.a.test/A?view=office")[0] == 404
    renamed = [{**each, "name": each["name"].replace("office", "work")} for each in VIEWS]
    assert client.ask("PUT", "/v1/settings/views", {"value": renamed})[0] == 200
    assert (www(client, "&view=work"), www(client)) == ((9, [], [TWO], ""), (60, [ONE], [], "shop"))
    assert change(client, put([TWO], [], view="work"))[0] == 200
    assert www(client, "&view=work") == (9, [TWO], [], "")
    assert change(client, put([], [], view="work"))[0] == 200
    assert www(client, "&view=work") == (60, [ONE], [], "")


@pytest.mark.parametrize("query", ["", "&zone=a.test"])
@pytest.mark.parametrize("has_differences", [True, False])
def test_a_removed_view_loses_its_disabled_records_with_the_others(client, has_differences, query):
    client.ask("PUT", "/v1/settings/views", {"value": VIEWS})
    change(client, put([ONE], [TWO]), put([ONE], [TWO], view="office"))
    if not has_differences:
        change(client, {"do": "remove", **WWW, "view": "office"})
    before = www(client, "&view=office")
    assert client.ask("PUT", "/v1/settings/views?force=true", {"value": []})[0] == 200
    assert [each["name"] for each in client.ask("GET", "/v1/views")[1]["views"]] == ["office"]
    status, cleared = client.ask("DELETE", f"/v1/views/office/records?force=true{query}")
    assert (status, client.ask("GET", "/v1/views")[1]["views"]) == (200, [])
    client.ask("PUT", "/v1/settings/views", {"value": VIEWS})
    assert www(client, "&view=office") == (60, [ONE], [], "")
    assert www(client) == (60, [ONE], [TWO], "shop")
    assert client.ask("POST", f"/v1/history/{cleared['revision']}/undo")[0] == 200
    assert www(client, "&view=office") == before


def test_a_view_that_has_only_disabled_records_keeps_them_when_it_is_renamed(client):
    client.ask("PUT", "/v1/settings/views", {"value": VIEWS})
    change(client, put([ONE], [TWO], view="office"))
    change(client, {"do": "remove", **WWW, "view": "office"})
    renamed = [{**each, "name": each["name"].replace("office", "work")} for each in VIEWS]
    revision = client.ask("PUT", "/v1/settings/views", {"value": renamed})[1]["revision"]
    assert www(client, "&view=work")[2] == [TWO]
    assert client.ask("POST", f"/v1/history/{revision}/undo")[0] == 200
    assert www(client, "&view=office")[2] == [TWO]


@pytest.mark.parametrize("view_name", ["", "office"])
def test_an_export_lists_disabled_records_in_comments(node, client, view_name):
    client.ask("PUT", "/v1/settings/views", {"value": VIEWS})
    in_view = {"view": view_name} if view_name else {}
    change(client, put([], [TWO], ttl=9, **in_view))
    path = "/v1/zones/a.test/file" + (view_name and f"?view={view_name}")
    text = client.raw("GET", path).octets.decode()
    (line,) = (line for line in text.splitlines() if f"IN A {TWO}" in line)
    assert line.startswith(";") and line.endswith(f"www.a.test. 9 IN A {TWO}")
    command = "EXPORT a.test" + (view_name and f" view={view_name}")
    assert line in ask(session_at(node), command).lines


def test_loading_an_exported_file_keeps_disabled_records(client):
    change(client, put([ONE], [TWO]))
    text = client.raw("GET", "/v1/zones/a.test/file").octets
    assert upload(client, text + b"new.a.test. 5 A 192.0.2.9\n") == 200
    assert www(client) == (60, [ONE], [TWO], "shop")


def test_records_of_a_signed_zone_are_disabled_and_enabled(node, client):
    node.store.keys = lambda: first_keyring()[1]
    assert client.ask("POST", "/v1/zones/a.test/dnssec", {"order": "on"})[0] == 200
    for records, disabled in (([], [ONE]), ([ONE], [])):
        assert change(client, put(records, disabled))[0] == 200
        assert www(client) == (60, records, disabled, "shop")
        chain = client.ask("GET", "/v1/rrsets/www.a.test/NSEC")[1]["records"][0]
        assert ("A" in chain.split()) == bool(records)


@pytest.mark.parametrize("records", [[ONE], []])
@pytest.mark.parametrize("other", [{"ttl": 61}, {"comment": ""}, {"disabled": []}, {}])
def test_a_precondition_can_demand_ttl_comment_and_disabled_records(client, records, other):
    change(client, put(records, [TWO]))
    seen = {"ttl": 60, "comment": "shop", "disabled": [TWO]}
    condition = {"if": "records", **WWW, "records": records, **seen, **other}
    edit = {"do": "replace", **WWW, "records": ["192.0.2.3"]}
    assert change(client, edit, preconditions=[condition])[0] == (409 if other else 200)


def test_a_precondition_on_the_soa_holds_at_any_serial(client):
    soa = client.ask("GET", "/v1/rrsets/a.test/SOA")[1]
    change(client, put([TWO], None))
    condition = {"if": "records", "name": "a.test", "type": "SOA", "records": soa["records"]}
    assert change(client, put([ONE], None), preconditions=[condition])[0] == 200


def test_a_precondition_can_demand_that_a_view_does_not_hide_records(client):
    client.ask("PUT", "/v1/settings/views", {"value": VIEWS})
    condition = {"if": "records", **WWW, "view": "office", "records": [], "hidden": False}
    for edit, status in (
        (put([], [TWO], view="office"), 200),
        (put([], [], view="office"), 200),
        ({"do": "hide", "name": "www.a.test", "view": "office"}, 200),
        (put([TWO], [], view="office"), 409),
    ):
        assert change(client, edit, preconditions=[condition])[0] == status
