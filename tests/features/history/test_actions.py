"""The history of a zone and of a name, its filter, and its words."""

import asyncio
import json

import pytest

from dns_node.cluster.operations.records import Replace
from dns_node.dns.zone.owner import belonging, owner_of
from dns_node.features.history import actions as history
from dns_node.service.requests.request import Actor, Edits
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.cluster.operations.keyrings import first_keyring
from tests.features.records.test_comments import FILE, comment, upload
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.http.conftest import Client
from tests.service.overlay_node import VIEWS


def put(name, address, **more):
    return {"do": "replace", "name": name, "type": "A", "records": [address], "ttl": 60, **more}


def change(client, *edits):
    status, reply = client.ask("POST", "/v1/changes", {"changes": edits, "force": True})
    assert status == 200, reply
    return reply["revision"]


def listed(client, query=""):
    """Return the revisions of all pages."""
    found, before = [], ""
    while before is not None:
        status, page = client.ask("GET", f"/v1/history?{query}{before}")
        assert status == 200, page
        found += page["revisions"]
        before = page["next"] and f"&before={page['next']}"
    return found


def addresses(lines):
    """Return the last octets of the addresses that *lines* remove and add, with their signs."""
    words = (line.split() for line in lines)
    return [each[0] + each[5].rpartition(".")[2] for each in words if each[3:5] == ["IN", "A"]]


@pytest.fixture(autouse=True)
def zone(client):
    assert client.ask("POST", "/v1/zones", {"name": "a.test", "file": FILE})[0] < 300


@pytest.mark.parametrize("query", ["", "&zone=a.test", "&limit=1"])
def test_a_name_has_its_history_across_imports_and_deletions_of_its_zone(client, query):
    change(client, put("www.a.test", "192.0.2.2"), put("other.a.test", "192.0.2.99"))
    change(client, put("x.www.a.test", "192.0.2.98"))
    dropped = change(client, {"do": "drop", "zone": "a.test"})
    assert client.ask("POST", f"/v1/history/{dropped}/undo")[0] == 200
    assert upload(client, FILE.replace("192.0.2.1", "192.0.2.3").encode()) < 300
    change(client, put("www.a.test", "192.0.2.4"))
    found = [addresses(each["text"]) for each in listed(client, f"name=WWW.a.test{query}")]
    assert found == [["-3", "+4"], ["-2", "+3"], ["+2"], ["-2"], ["-1", "+2"], ["+1"]]


def test_the_history_of_a_name_has_its_views_comments_and_disabled_records(client):
    client.ask("PUT", "/v1/settings/views", {"value": VIEWS})
    made = [
        change(client, put("www.a.test", "10.0.0.1", view="office")),
        change(client, comment("shop")),
        change(client, put("www.a.test", "192.0.2.1", disabled=["192.0.2.7"])),
    ]
    change(client, comment("other", "ns.a.test"), put("ns.a.test", "10.0.0.2", view="office"))
    assert [each["revision"] for each in listed(client, "name=www.a.test")][:-1] == made[::-1]


@pytest.mark.parametrize("line", ["HISTORY www.a.test", "HISTORY a.test name=www.a.test"])
def test_the_console_lists_the_changes_of_a_name(node, client, line):
    change(client, put("www.a.test", "192.0.2.2"), put("other.a.test", "192.0.2.99"))
    assert addresses(ask(session_at(node), line).lines) == ["-1", "+2", "+1"]


def test_the_history_of_a_zone_shows_no_lines_of_other_zones(client):
    change(client, put("www.b.example", "192.0.2.8"), put("www.a.test", "192.0.2.2"))
    last = listed(client, "zone=a.test&lines=3")[0]
    assert addresses(last["text"]) == addresses(last["description"]) == ["-1", "+2"]
    assert last["partial"] and len(last["zones"]) == 2
    change(client, put("www.a.test", "192.0.2.3"))
    assert not listed(client, "name=www.a.test")[0]["partial"]


def test_the_history_of_a_name_needs_the_right_to_read_its_zone(node, client):
    revision = change(client, put("www.a.test", "192.0.2.2"))
    owner = Client(node, "allow read on a.test", name="owner")
    assert listed(owner, "name=www.a.test")[0]["revision"] == revision
    assert listed(Client(node, "allow read on b.test", name="other"), "name=www.a.test") == []
    assert owner.ask("GET", "/v1/history?name=a..b")[0] == 400


def test_automatic_changes_can_be_left_out_however_many_they_are(node, client, monkeypatch):
    monkeypatch.setattr(history, "REVISIONS_MAX", 2)
    by_hand = [each["revision"] for each in listed(client)]
    for n, interface in enumerate(("pool", "signer", "alias")):
        edit = Replace.of(parse_name("www.a.test"), A, 60, [bytes((10, 0, 0, n))])
        asyncio.run(node.store.change(Actor.of_node(interface, "0"), Edits((edit,))))
    assert [each["automatic"] for each in listed(client)][:4] == [True, True, True, False]
    assert client.ask("GET", "/v1/history?automatic=false")[1]["revisions"] == []
    assert [each["revision"] for each in listed(client, "automatic=false")] == by_hand
    assert addresses(ask(session_at(node), "HISTORY www.a.test automatic=no").lines) == ["+1"]


def test_a_change_is_undoable_exactly_if_its_undo_is_accepted(node, client):
    node.store.keys = lambda: first_keyring()[1]
    change(client, put("www.a.test", "192.0.2.2"))
    change(client, put("www.a.test", "192.0.2.3"))
    assert client.ask("POST", "/v1/zones/a.test/dnssec", {"order": "on"})[0] == 200
    change(client, put("new.a.test", "192.0.2.4"))
    client.ask("PUT", "/v1/settings/default_ttl_s", {"value": 5})
    revisions = listed(client)
    for each in revisions:
        status, _ = client.ask(
            "POST", f"/v1/history/{each['revision']}/undo?dry_run=true&force=true"
        )
        assert each["undoable"] == (status == 200), each
    assert [each["undoable"] for each in revisions][:5] == [True, True, False, True, False]


def test_descriptions_have_unicode_and_no_json(client):
    change(client, {"do": "add", "name": "bücher.a.test", "type": "TXT", "records": ['"grün"']})
    assert listed(client)[0]["description"] == ['+ bücher.a.test. 3600 IN TXT "grün"']
    client.ask("PUT", "/v1/settings/views", {"value": VIEWS})
    last = listed(client)[0]
    assert json.dumps("office") in last["text"][0]
    assert "office" in last["description"][0] and not set('{["') & set(last["description"][0])


@pytest.mark.parametrize(
    "line", ["FLUSH name bad.example", "FLUSH subtree bad.example", "NTA add bad.example"]
)
def test_orders_to_the_resolver_are_described_with_their_name(client, line):
    ask(session_at(client.node), line)
    status, found = client.ask("GET", "/v1/history?limit=1")
    assert status == 200
    [sentence] = found["revisions"][0]["description"]
    assert "bad.example" in sentence and "{" not in sentence


def test_a_zone_from_a_template_is_neither_an_import_nor_a_files(node, client):
    status, made = client.ask("POST", "/v1/zones", {"name": "made.test"})
    assert status == 200, made
    (found,) = client.ask("GET", "/v1/history?zone=made.test")[1]["revisions"]
    assert "made.test" in str(found["description"]) and "file" not in str(found["description"])
    apex = parse_name("made.test")
    with node.store.snapshot() as snapshot:
        assert "file" not in str(belonging(apex, owner_of(snapshot.zone(apex))))
