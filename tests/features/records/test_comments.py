"""Comments on records: one kind for all doors, which stays with its records."""

import asyncio
import io

import dns.message
import dns.rrset
import pytest
from msgspec.structs import replace

from dns_node.dns.answer import respond
from dns_node.dns.answer.client import Client as Asker
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.messages import RelayedRequest
from dns_node.features.transfers.processes.outgoing import OutgoingTransfers
from dns_node.wire.messages import parse
from tests.interfaces.http.conftest import Client
from tests.interfaces.programs import ZONES, Program
from tests.worlds import WORLD

FILE = """$TTL 60
@ SOA ns.a.test. me.a.test. 1 1 1 1 1
@ NS ns
ns A 192.0.2.53
www A 192.0.2.1
www TXT "Hello"
"""


def change(client, *edits):
    return client.ask("POST", "/v1/changes", {"changes": list(edits)})


def upload(client, octets):
    request = replace(client.request("PUT", "/v1/zones/a.test/file"), file=io.BytesIO(octets))
    return asyncio.run(client.router.answer(request)).status


def comment(text, name="www.a.test", rrtype="A"):
    return {"do": "comment", "name": name, "type": rrtype, "text": text}


def comments(client):
    rrsets = client.ask("GET", "/v1/zones/a.test/rrsets")[1]["rrsets"]
    return {(each["name"], each["type"]): each["comment"] for each in rrsets if "comment" in each}


WRITTEN = {("www.a.test.", "A"): "Shop; ask Zoë\n(second) line"}


@pytest.fixture
def revision(client):
    """That of a comment in the zone a.test."""
    assert client.ask("POST", "/v1/zones", {"name": "a.test", "file": FILE})[0] < 300
    status, made = change(client, comment(WRITTEN["www.a.test.", "A"]))
    assert (status, made["zones"]) == (200, [])  # Secondary servers have nothing to fetch.
    assert comments(client) == WRITTEN
    return made["revision"]


def served(node, folder, name, rrtype):
    """Return the octets of the replies to a query; an IXFR asks for what came after serial 1."""
    query = dns.message.make_query(name, rrtype, id=1)
    if not rrtype.endswith("XFR"):
        with node.store.snapshot() as snapshot:
            return respond.respond(query.to_wire(), snapshot, Asker("192.0.2.9", 53), 0).octets
    if rrtype == "IXFR":
        query.authority = [dns.rrset.from_text(f"{name}.", 0, "IN", "SOA", ". . 1 1 1 1 1")]
    transfers = OutgoingTransfers(node.store, str(folder), CurrentViews(folder), world=WORLD)

    async def transfer():
        request = RelayedRequest("192.0.2.9", 53, "tcp", query.to_wire())
        return b"".join([reply async for reply in transfers.answer(request, parse(request.octets))])

    try:
        return asyncio.run(transfer())
    finally:
        transfers.stop()


@pytest.mark.parametrize(
    "question", ["new.a.test TXT", "new.a.test ANY", "a.test AXFR", "a.test IXFR"]
)
def test_comments_stay_out_of_answers_and_transfers(node, client, revision, tmp_path, question):
    add = {"do": "add", "name": "new.a.test", "type": "TXT", "records": ['"public"']}
    assert change(client, add, comment("private", "new.a.test", "TXT"))[0] == 200
    octets = served(node, tmp_path, *question.split())
    assert b"public" in octets
    assert b"private" not in octets
    assert change(client, comment("", "new.a.test", "TXT"), comment(""))[0] == 200
    assert served(node, tmp_path, *question.split()) == octets


def test_powerdns_sees_and_changes_the_same_comments(node, client, revision):
    program = Program(node, "allow all")
    rrsets = program.ask("GET", f"{ZONES}/a.test.")[1]["rrsets"]
    found = [(c["account"], c["content"]) for each in rrsets for c in each["comments"]]
    assert found == [("tester", "Shop; ask Zoë"), ("tester", "(second) line")]
    edit = {"name": "www.a.test.", "type": "A", "changetype": "REPLACE"}
    edit["comments"] = [{"account": "x", "content": "theirs"}]
    assert program.patch("a.test.", edit)[0] == 204
    assert comments(client) == {("www.a.test.", "A"): "theirs"}


def test_a_comment_needs_records_and_the_right_to_change_them(node, client, revision):
    assert change(client, comment("x", "none.a.test"))[0] == 409
    assert change(client, comment("x\n" * 101))[0] == 409
    other = Client(node, "allow read,update on a.test types TXT,NS", name="other")
    assert change(other, comment("x"))[0] == 403
    assert change(other, comment("x", "a.test", "NS"))[0] == 403
    assert change(other, comment("x", rrtype="TXT"))[0] == 200


def test_the_owner_of_a_zone_finds_comments_in_its_history_and_undoes_them(node, revision):
    owner = Client(node, "allow read,update on a.test", name="owner")
    last = owner.ask("GET", "/v1/history?zone=a.test")[1]["revisions"][0]
    assert (last["revision"], last["zones"]) == (revision, ["a.test."])
    assert "Zoë" in last["text"][0]
    stranger = Client(node, "allow read,update on b.test", name="stranger")
    assert stranger.ask("GET", "/v1/history")[1]["revisions"] == []
    assert stranger.ask("GET", f"/v1/history/{revision}/reach")[0] == 403
    assert owner.ask("POST", f"/v1/history/{revision}/undo")[0] == 200
    assert comments(owner) == {}


@pytest.mark.parametrize(
    "edit", [{"do": "remove", "name": "www.a.test", "type": "A"}, {"do": "drop", "zone": "a.test"}]
)
@pytest.mark.parametrize("way_back", ["history/{gone}/undo", "zones/a.test/restore?at={before}"])
def test_a_comment_goes_and_comes_back_with_its_records(node, client, revision, edit, way_back):
    gone = change(client, edit)[1]["revision"]
    with node.store.snapshot() as snapshot:
        assert list(snapshot.values()) == []
    assert client.ask("POST", "/v1/" + way_back.format(gone=gone, before=revision))[0] == 200
    assert comments(client) == WRITTEN


def test_a_deleted_zone_is_restored_with_its_comments(client, revision):
    client.ask("DELETE", "/v1/zones/a.test")
    assert client.ask("POST", "/v1/zones/a.test/restore")[0] == 200
    assert comments(client) == WRITTEN


def test_a_file_without_comments_removes_only_those_of_records_that_go(node, client, revision):
    change(client, comment("stays", "ns.a.test"))
    text = FILE.replace("www A 192.0.2.1\n", "")
    assert upload(client, text.encode()) == 200
    change(client, {"do": "add", "name": "www.a.test", "type": "A", "records": ["192.0.2.2"]})
    assert comments(client) == {("ns.a.test.", "A"): "stays"}


@pytest.mark.parametrize("loss", [comment(""), {"do": "drop", "zone": "a.test"}])
def test_an_export_brings_its_comments_back(client, revision, loss):
    export = client.raw("GET", "/v1/zones/a.test/file").octets
    change(client, loss)
    export += b"; comment gone.a.test. A: its records were deleted by hand\n; a remark\n"
    assert upload(client, export) < 300
    assert comments(client) == WRITTEN


def test_records_and_their_comment_come_in_one_change(client, revision):
    add = {"do": "add", "name": "new.a.test", "type": "A", "records": ["192.0.2.2"]}
    assert change(client, add, comment("new", "new.a.test"))[0] == 200
    assert comments(client) == WRITTEN | {("new.a.test.", "A"): "new"}


@pytest.mark.parametrize(
    ("search", "found"),
    [
        ("WWW", ["www A", "www TXT"]),
        ("A", ["ns A", "www A"]),
        ("www+txt", ["www TXT"]),
        ("hello", ["www TXT"]),
        ("2.53", ["ns A"]),
        ("shop", ["www A"]),
    ],
)
def test_the_search_looks_at_names_types_values_and_comments(client, revision, search, found):
    rrsets = client.ask("GET", f"/v1/records?search={search}")[1]["rrsets"]
    assert [f"{each['name'].removesuffix('.a.test.')} {each['type']}" for each in rrsets] == found
