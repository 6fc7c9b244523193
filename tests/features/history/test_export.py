"""The history is filtered by time and account, and exported whole."""

import asyncio
import csv
import io
import json
from collections import Counter
from urllib.parse import quote

import pytest

from dns_node.cluster.operations.expiry import Expire
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import NEWEST_KEPT, Trim
from dns_node.cluster.operations.records import Replace
from dns_node.config.shared_settings import in_force
from dns_node.features.history import actions as history
from dns_node.service.requests.request import Actor, Edits
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.features.history.test_actions import addresses, change, listed, put, zone  # noqa: F401
from tests.features.records.test_comments import FILE, comment, upload
from tests.interfaces.fake_node import NOW_MS, ask, session_at
from tests.interfaces.http.conftest import Client
from tests.service.overlay_node import VIEWS

HOUR_MS = 3_600_000


def exported(client, query=""):
    status, found = client.ask("GET", f"/v1/history/json?{query}")
    assert status == 200, found
    return found["changes"]


def values(rows, kind="record"):
    return Counter(
        (each["name"], each["old"], each["new"]) for each in rows if each["kind"] == kind
    )


def do(node, line):
    reply = ask(session_at(node), line)
    assert reply.exit_status == 0, reply.lines
    return reply.lines


def test_a_renumbering_is_complete_in_every_form(node, client):
    change(client, *(put(f"h{n}.a.test", f"10.0.0.{n}") for n in range(208)))
    revision = change(client, *(put(f"h{n}.a.test", f"10.0.1.{n}") for n in range(208)))
    rows = exported(client, f"revision={revision}")
    assert values(rows) == {(f"h{n}.a.test.", f"10.0.0.{n}", f"10.0.1.{n}"): 1 for n in range(208)}
    assert len(addresses(listed(client)[0]["text"])) == 416
    assert len(addresses(do(node, f"HISTORY revision={revision}"))) == 416
    assert json.loads("".join(do(node, f"HISTORY revision={revision} format=json"))) == {
        "changes": rows
    }
    text = client.raw("GET", f"/v1/history/csv?revision={revision}").octets.decode("utf-8-sig")
    assert values(csv.DictReader(io.StringIO(text))) == values(rows)
    assert text.splitlines() == list(do(node, f"HISTORY revision={revision} format=csv"))


def test_a_page_ends_after_many_lines_and_no_change_is_lost(client, monkeypatch):
    change(client, put("www.a.test", "192.0.2.2"))
    whole = listed(client)
    monkeypatch.setattr(history, "PAGE_LINES_MAX", 1)
    assert len(client.ask("GET", "/v1/history")[1]["revisions"]) == 1
    assert listed(client) == whole


def test_replaying_the_export_gives_each_version_of_a_zone(node, client):
    client.ask("PUT", "/v1/settings/views", {"value": VIEWS})
    change(client, put("www.a.test", "192.0.2.2"), put("new.a.test", "192.0.2.9"))
    change(client, put("in.a.test", "10.0.0.1", view="office"))
    dropped = change(client, {"do": "drop", "zone": "a.test"})
    do(node, f"UNDO {dropped} force")
    assert upload(client, FILE.replace("192.0.2.1", "192.0.2.3").encode()) < 300
    do(node, "REPLACE ns.a.test 5 A 192.0.2.53")
    do(node, f"UNDO a.test {dropped - 2} force")
    change(client, put("www.a.test", "192.0.2.4"))
    rows = exported(client, "zone=a.test")
    assert ("in.a.test.", "10.0.0.1", None) in values(r for r in rows if r["revision"] == dropped)
    records = set()
    for revision in sorted({each["revision"] for each in rows}):
        for row in rows:
            if row["revision"] == revision and row["kind"] == "record" and not row["view"]:
                old, new = (
                    f"{row['name']} {row[f'{side}_ttl']} IN {row['type']} {row[side]}"
                    for side in ("old", "new")
                )
                if row["type"] != "SOA" and row["old"]:
                    records.remove(old)
                if row["type"] != "SOA" and row["new"]:
                    records.add(new)
        reply = client.raw("GET", f"/v1/zones/a.test/file?at={revision}")
        lines = reply.octets.decode().splitlines() if reply.status == 200 else []
        assert records == {" ".join(each.split()) for each in lines if "SOA" not in each}, revision


def test_an_account_gets_only_its_names_also_from_whole_zones(node, client):
    change(client, put("www.a.test", "192.0.2.2"), put("b.test", "192.0.2.7"))
    team = Client(node, "allow read on a.test names www.a.test types A", name="team")
    change(client, {"do": "drop", "zone": "a.test"})
    assert exported(Client(node, "allow read on a.test", name="next-owner")) == []
    www = "www.a.test."
    rows = exported(team)
    assert [(each["name"], each["old"], each["new"]) for each in rows] == [
        (www, "192.0.2.2", None), (www, "192.0.2.1", "192.0.2.2"), (www, None, "192.0.2.1"),
    ]  # fmt: skip


def test_secrets_are_hidden_and_text_stays_whole_and_is_no_formula(node, client):
    do(node, "SETTINGS alarms.webhook https://hooks.example/s3cr3t")
    change(client, comment("=1+1"))
    do(node, f"KV SET long {'x' * 500}")
    rows, text = exported(client), client.raw("GET", "/v1/history/csv").octets.decode()
    assert "alarms.webhook" in text and "s3cr3t" not in text + str(rows)
    assert values(rows, "key")["long", None, "x" * 500]
    assert values(rows, "comment") == {("www.a.test.", None, "=1+1"): 1}
    assert ",'=1+1," in text


def test_what_has_expired_is_said(node, client):
    def kinds(revision):
        return {each["kind"] for each in exported(client, f"revision={revision}")}

    created = listed(client)[0]["revision"]
    large = change(client, put("www.a.test", "192.0.2.2"))
    last = change(client, put("www.a.test", "192.0.2.3"))
    assert "expired" not in {each["kind"] for each in exported(client)}
    asyncio.run(node.apply(Expire(details=(large,))))
    for revision in (created, large):
        assert "expired" in kinds(revision) and "record" not in kinds(revision)
    team = exported(Client(node, "allow read on a.test names www.a.test", name="team"))
    assert [(each["kind"], each["revision"]) for each in team] == [
        ("record", last),
        ("expired", None),
    ]
    for number in range(NEWEST_KEPT):
        asyncio.run(node.apply(PutKey("k", str(number))))
    asyncio.run(node.apply(Trim(last)))
    assert [each["kind"] for each in exported(client, "zone=a.test")] == ["record", "expired"]


@pytest.fixture
def made(node, client):
    """Changes by anna, a DHCP server and bob, 30, 40 and 50 hours after a midnight in UTC."""
    do(node, "SETTINGS recursion.policy.time_zone Asia/Tokyo")
    with node.store.snapshot() as snapshot:
        node.settings = in_force(node.settings, dict(snapshot.settings()))
    for hours, actor in ((30, "http anna"), (40, "dns dhcp"), (50, "http bob")):
        node.replica.progress.now_ms = lambda hours=hours: NOW_MS + hours * HOUR_MS + 500
        edit = Replace.of(parse_name("www.a.test"), A, 60, [bytes((10, 0, 0, hours))])
        asyncio.run(node.store.change(Actor(*actor.split()), Edits((edit,))))


@pytest.mark.parametrize(
    ("filters", "authors"),
    [
        ({"since": "11h ago"}, ["bob", "dhcp"]),
        ({"since": "today"}, ["bob", "dhcp"]),
        ({"since": "yesterday", "until": "yesterday"}, ["anna"]),
        ({"since": "2026-11-22 15:00", "until": "2026-11-22 16:00:00 UTC"}, ["dhcp", "anna"]),
        ({"since": "sunday", "until": "saturday"}, ["bob", "dhcp", "anna"]),
        ({"account": "Anna"}, ["anna"]),
        ({"since": "1d", "automatic": "false"}, ["bob", "anna"]),
    ],
)
def test_changes_are_selected_by_local_time_and_author(node, client, made, filters, authors):
    query = "&".join(f"{key}={quote(value)}" for key, value in filters.items())
    assert [each["actor"] for each in listed(client, query)] == authors
    assert [each["account"] for each in exported(client, query)] == authors
    for pattern in ("{}={}", '{}="{}"', "--{} {}"):
        line = " ".join(pattern.format(*each) for each in filters.items())
        heads = [each for each in do(node, f"HISTORY {line} a.test") if each.startswith("revision")]
        assert [each.split()[7] for each in heads] == authors


@pytest.mark.parametrize("query", ["since=soon", "until=25:00", "since=1h&until=2h"])
def test_a_bad_period_is_refused(client, query):
    for route in ("history", "history/json"):
        assert client.ask("GET", f"/v1/{route}?{query}")[0] == 422


def test_a_dynamic_update_is_automatic_and_can_be_undone(node, client):
    edit = Replace.of(parse_name("pc.a.test"), A, 60, [bytes(4)])
    asyncio.run(node.store.change(Actor("dns", "dhcp"), Edits((edit,))))
    assert listed(client)[0]["automatic"] and listed(client)[0]["undoable"]


def test_a_zone_goes_back_to_a_local_time(node, client, made):
    assert b"10.0.0.40" in client.raw("GET", "/v1/zones/a.test/file?at=2h%20ago").octets
    do(node, "UNDO a.test yesterday 23:00")
    assert "10.0.0.30" in str(do(node, "SHOW www.a.test"))


def test_a_rule_lasts_until_a_day_in_words(node, made):
    do(node, "ACCOUNT add temp allow read until next friday")
    assert "until 2026-11-27" in str(do(node, "ACCOUNT show temp"))
