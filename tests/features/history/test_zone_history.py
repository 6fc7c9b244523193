"""Earlier contents of zones by HTTP: what a zone was is what it is told to have been."""

import asyncio
import json
import re
import tempfile
from pathlib import Path
from urllib.parse import quote

import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from dns_node.cluster.operations import members
from dns_node.cluster.operations.members import Trim
from tests.interfaces.fake_node import NOW_MS, FakeNode
from tests.interfaces.http.conftest import Client

FILE = "/v1/zones/example.com/file"
OWNERS = ("www.example.com", "mail.example.com", "example.com")


def edit(do, owner, number):
    return "/v1/changes", {"changes": [
        {"do": do, "name": owner, "type": "TXT", "records": [f'"{number}"'],
         **({} if do == "remove" else {"ttl": 60 * number})}
    ]}  # fmt: skip


REQUESTS = st.one_of(
    st.builds(
        edit, st.sampled_from(["add", "remove", "replace"]), st.sampled_from(OWNERS),
        st.integers(1, 3),
    ),
    st.just(("/v1/changes", {"changes": [{"do": "drop", "zone": "example.com"}]})),
    st.just(("/v1/zones/example.com/restore", None)),
    st.integers(1, 9).map(lambda back: (f"/v1/history/-{back}/undo", None)),
)  # fmt: skip


def records(client, at=""):
    """Return the lines of the zone's file, none when there is no zone."""
    reply = client.raw("GET", f"{FILE}{at}")
    assert reply.status in (200, 404)
    return reply.octets.decode().splitlines() if reply.status == 200 else []


@given(st.lists(REQUESTS, min_size=4, max_size=14))
@pytest.mark.long
def test_the_file_of_each_revision_is_what_it_was_and_differences_lead_from_one_to_another(steps):
    with tempfile.TemporaryDirectory() as folder:
        node = FakeNode(Path(folder), data_dir=folder)
        client = Client(node, "allow all")
        client.ask("POST", *edit("add", "keep.example.com", 1))
        known = {}
        for target, body in steps:
            with node.store.snapshot() as snapshot:
                last = snapshot.revision()
            target = re.sub(r"-(\d)", lambda back: str(max(last + 1 - int(back[1]), 0)), target)  # noqa: B023
            status, _ = client.ask("POST", target, body)
            event(f"{target.split('/')[-1]} {status}")
            with node.store.snapshot() as snapshot:
                known[snapshot.revision()] = sorted(records(client))
        for revision, lines in known.items():
            assert sorted(records(client, f"?at={revision}")) == lines
        first, last = min(known), max(known)
        assert patched(client, first, last, known[first]) == known[last]
        node.close()


def patched(client, start, end, lines):
    """Return *lines*, the file at revision *start*, with the differences to *end*."""
    status, found = client.ask("GET", f"/v1/zones/example.com/differences?from={start}&to={end}")
    if status == 404:
        return []
    kept = {tuple(line.split(" ", 4)) for line in lines}
    for each in found["rrsets"]:
        name, rrtype = each["name"], each["type"]
        here = {line for line in kept if (line[0], line[3]) == (name, rrtype)}
        data = {line[4] for line in here} - {*each["removed"]} | {*each["added"]}
        assert {*each["removed"]} <= {line[4] for line in here}
        kept -= here
        kept |= {(name, str(each["ttl_after"]), "IN", rrtype, text) for text in data}
    return sorted(" ".join(line) for line in kept)


def test_differences_come_page_by_page(client):
    client.ask("POST", *edit("add", "www.example.com", 1))
    _, made = client.ask("POST", *edit("add", "www.example.com", 2))
    for n in range(5):
        client.ask("POST", *edit("add", f"h{n}.example.com", 1))
    names, after = [], ""
    while after is not None:
        target = f"/v1/zones/example.com/differences?from={made['revision']}&limit=2"
        _, page = client.ask("GET", target + (after and f"&after={after}"))
        names += [each["name"].split(".")[0] for each in page["rrsets"]]
        after = page["next"]
    assert names == ["example", "h0", "h1", "h2", "h3", "h4"]


def test_a_time_stands_for_the_revision_that_was_the_last_one_then(client):
    for minute in range(3):
        client.node.replica.progress.now_ms = lambda: NOW_MS + minute * 60_000  # noqa: B023
        client.ask("POST", *edit("replace", "www.example.com", minute + 1))
    found = records(client, f"?at={quote('2026-11-21T01:01:30+01:00')}")
    assert 'www.example.com. 120 IN TXT "2"' in found


def test_what_the_history_can_not_tell_is_refused_with_the_reason(client, monkeypatch):
    monkeypatch.setattr(members, "NEWEST_KEPT", 1)
    for number in range(4):
        _, made = client.ask("POST", *edit("replace", "www.example.com", number + 1))
    asyncio.run(client.node.apply(Trim(made["revision"])))
    expected = {
        str(made["revision"]): 200,
        str(made["revision"] - 1): 200,
        str(made["revision"] - 2): 410,
        str(made["revision"] + 9): 404,
        "1990-01-01": 410,
        "yesterday": 410,
        "soon": 400,
    }
    assert {at: client.raw("GET", f"{FILE}?at={at}").status for at in expected} == expected
    reply = json.loads(client.raw("GET", f"{FILE}?at=1").octets)
    assert f"earliest available revision is {made['revision'] - 1}" in reply["detail"]
    assert client.raw("GET", "/v1/zones/example.com/differences").status == 422


def test_deleted_zones_are_listed_and_restored(client):
    reader = Client(client.node, "allow read, create on c.example", name="reader")
    for zone in "abc":
        client.ask("POST", *edit("add", f"www.{zone}.example", 1))
        client.ask("DELETE", f"/v1/zones/{zone}.example")
    client.ask("POST", *edit("add", "www.b.example", 2))
    client.ask("DELETE", "/v1/zones/b.example")
    _, first = client.ask("GET", "/v1/deleted-zones?limit=2")
    _, second = client.ask("GET", f"/v1/deleted-zones?limit=2&after={quote(first['next'])}")
    found = first["zones"] + second["zones"]
    assert [zone["name"] for zone in found] == ["b.example.", "c.example.", "a.example."]
    assert found[0]["deleted_at_ms"] == NOW_MS and second["next"] is None

    _, seen = reader.ask("GET", "/v1/deleted-zones")
    assert [zone["name"] for zone in seen["zones"]] == ["c.example."]
    assert reader.ask("POST", "/v1/zones/b.example/restore")[0] == 403

    assert client.ask("POST", "/v1/zones/b.example/restore")[0] == 200
    _, rrset = client.ask("GET", "/v1/rrsets/www.b.example/TXT")
    assert rrset["records"] == ['"2"']
    assert client.ask("POST", "/v1/zones/b.example/restore")[0] == 409
    assert client.ask("POST", "/v1/zones/z.example/restore")[0] == 404


def test_a_zone_comes_back_as_it_was_at_a_revision_or_a_time(client):
    revisions = [
        client.ask("PUT", "/v1/rrsets/www.a.test/A", {"records": [address]})[1]["revision"]
        for address in ("192.0.2.1", "192.0.2.2")
    ]
    path = f"/v1/zones/a.test/restore?at={revisions[0]}"
    _, tried = client.ask("POST", f"{path}&dry_run=true")
    assert tried["extent"]["first"] == [
        "- www.a.test. 3600 A 192.0.2.2", "+ www.a.test. 3600 A 192.0.2.1",
    ]  # fmt: skip
    assert client.ask("GET", "/v1/rrsets/www.a.test/A")[1]["records"] == ["192.0.2.2"]
    assert client.ask("POST", path)[1]["changed"]
    assert client.ask("GET", "/v1/rrsets/www.a.test/A")[1]["records"] == ["192.0.2.1"]
    assert not client.ask("POST", "/v1/zones/a.test/restore?at=2030-01-01")[1]["changed"]
    for at, status in (("soon", 400), ("99", 404), ("2001-01-01", 410), ("1", 409)):
        assert client.ask("POST", f"/v1/zones/a.test/restore?at={at}")[0] == status, at
