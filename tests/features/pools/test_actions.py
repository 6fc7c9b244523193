"""Pools over HTTP.  The node of these tests runs no checks."""

import pytest

from tests.interfaces.http.conftest import Client

PATH = "/v1/pools/www.example.com"
ONE, TWO, OLD = "192.0.2.1", "192.0.2.2", "192.0.2.9"
PLAIN = {"members": [{"address": ONE}, {"address": TWO}]}
CHECKED = PLAIN | {"check": {"port": 80}}
OWNER = "allow read, update, create, drop, apex on example.com"


def edit(client, do, name, rrtype, *records, **more):
    change = {"do": do, "name": name, "type": rrtype, "records": list(records)}
    status, reply = client.ask("POST", "/v1/changes", {"changes": [change], **more})
    assert status == 200, reply
    return reply


def answered(client):
    return client.ask("GET", PATH)[1]["answered"]


def undo(client, reply):
    return client.ask("POST", f"/v1/history/{reply['revision']}/undo?force=true")[0]


@pytest.fixture(autouse=True)
def _zone(client):
    edit(client, "add", "www.example.com", "A", OLD)
    edit(client, "add", "example.com", "TXT", "here")


def test_a_pool_says_what_goes_when_it_comes_and_what_stays_when_it_goes(client):
    status, tried = client.ask("PUT", f"{PATH}?dry_run=true", CHECKED)
    assert status == 200 and any(OLD in note for note in tried["notes"])
    assert client.ask("GET", PATH)[0] == 404
    assert client.ask("PUT", PATH, CHECKED)[0] == 200
    assert client.ask("PUT", PATH, CHECKED, if_none_match="*")[0] == 412
    (shown,) = client.ask("GET", "/v1/pools?zone=example.com")[1]["pools"]
    assert shown["answered"] == [ONE, TWO]
    assert [each["state"] for each in shown["members"]] == ["unknown", "unknown"]
    assert not client.ask("PUT", PATH, shown["pool"])[1]["changed"]
    assert any(TWO in note for note in client.ask("DELETE", PATH)[1]["notes"])
    assert client.ask("GET", "/v1/pools")[1] == {"pools": []}


def test_a_resumed_member_waits_for_its_checks(client):
    for pool, after in ((PLAIN, [ONE, TWO]), (CHECKED, [TWO])):
        client.ask("PUT", PATH, pool)
        assert client.ask("POST", f"{PATH}/pause", {"members": [ONE]})[0] == 200
        assert answered(client) == [TWO]
        assert client.ask("POST", f"{PATH}/pause", {"members": [TWO]})[0] == 422
        assert client.ask("POST", f"{PATH}/pause", {"members": [OLD]})[0] == 404
        assert client.ask("POST", f"{PATH}/resume", {"members": [ONE]})[0] == 200
        assert answered(client) == after


@pytest.mark.parametrize(
    ("name", "rrtype", "data", "at"),
    [
        ("a", "CNAME", "www.example.com.", "a"),
        ("a", "ALIAS", "www.example.com.", "a"),
        ("a", "NS", "ns.example.net.", "a"),
        ("a", "NS", "ns.example.net.", "b.a"),
        ("a", "DNAME", "example.net.", "b.a"),
    ],
)
def test_no_pool_stands_where_its_addresses_would_not_be_answered(client, name, rrtype, data, at):
    edit(client, "add", f"{name}.example.com", rrtype, data)
    assert client.ask("PUT", f"/v1/pools/{at}.example.com", PLAIN)[0] == 422


def test_no_pool_stands_outside_the_zones_or_in_an_unknown_place(client):
    assert client.ask("PUT", "/v1/pools/www.example.net", PLAIN)[0] == 422
    for place in ({"view": "office"}, {"locate": True}):
        assert client.ask("PUT", PATH, {"members": [{"address": ONE, **place}]})[0] == 422


@pytest.mark.parametrize("port", [4321, 4322, 10053])
def test_no_check_goes_to_a_port_of_the_cluster(client, port):
    pool = {"members": [{"address": "127.0.0.1"}], "check": {"url": f"http://a.example:{port}/"}}
    assert client.ask("PUT", PATH, pool)[0] == 409
    assert client.ask("PUT", PATH, pool | {"check": {"port": 4323}})[0] == 200


def test_checks_are_bounded_in_rate_and_number(client):
    members = [{"address": f"192.0.2.{number}"} for number in range(64)]
    quick, slow = ({"members": members, "check": {"port": 80, "interval_s": s}} for s in (1, 60))
    assert client.ask("PUT", PATH, quick)[0] == 409
    statuses = [client.ask("PUT", f"/v1/pools/{n}.example.com", slow)[0] for n in range(8)]
    assert statuses == [200] * 7 + [409]


def test_new_targets_take_a_right_of_their_own(client, node):
    owner = Client(node, OWNER, name="owner")
    assert owner.ask("PUT", PATH, PLAIN)[0] == 200
    assert owner.ask("PUT", PATH, CHECKED)[0] == 403
    trusted = Client(node, OWNER, "allow checks on example.com", name="trusted")
    assert trusted.ask("PUT", PATH, CHECKED)[0] == 200
    assert owner.ask("POST", f"{PATH}/pause", {"members": [ONE]})[0] == 200
    assert owner.ask("PUT", PATH, CHECKED | {"members": [{"address": OLD}]})[0] == 403
    stranger = Client(node, "allow all on example.net", name="stranger")
    assert [stranger.ask(method, PATH)[0] for method in ("GET", "DELETE")] == [403, 403]
    assert stranger.ask("GET", "/v1/pools")[1] == {"pools": []}


@pytest.mark.parametrize("path", [PATH, "/v1/zones/example.com?force=true"])
def test_undo_brings_checks_back_only_with_that_right(client, node, path):
    client.ask("PUT", PATH, CHECKED)
    owner = Client(node, OWNER, name="owner")
    _, removed = owner.ask("DELETE", path)
    assert undo(owner, removed) == 403
    assert undo(client, removed) == 200
    assert answered(client) == [ONE, TWO]


def test_whoever_edits_the_addresses_of_a_pool_is_told(client):
    assert len(client.ask("PUT", PATH, PLAIN)[1]["notes"]) == 1
    assert edit(client, "add", "www.example.com", "A", OLD, dry_run=True, force=True)["notes"]
    assert not edit(client, "add", "www.example.com", "TXT", "other")["notes"]


def replace_members(client, addresses, *others, **more):
    edit = {"do": "replace-members", "name": "www.example.com", "addresses": addresses}
    return client.ask("POST", "/v1/changes", {"changes": [edit, *others], **more})


def test_members_and_records_get_a_new_address_in_one_revision(client):
    client.ask("PUT", PATH, {"members": [{"address": ONE, "weight": 3}, {"address": TWO}]})
    mail = {"do": "replace", "name": "m.example.com", "type": "A", "records": [OLD]}
    status, reply = replace_members(client, {ONE: OLD}, mail | {"disabled": [ONE]})
    assert status == 200 and answered(client) == [TWO, OLD]
    (found,) = client.ask("GET", f"/v1/pools?member={OLD}")[1]["pools"]
    assert found["pool"]["members"][0]["weight"] == 3
    assert client.ask("GET", f"/v1/pools?member={ONE}")[1]["pools"] == []
    assert undo(client, reply) == 200 and answered(client) == [ONE, TWO]
    assert client.ask("GET", "/v1/rrsets/m.example.com/A")[0] == 404
    assert replace_members(client, {ONE: TWO})[0] == 200 and answered(client) == [TWO]


def test_replacing_members_has_the_checks_of_pools_and_of_records(client, node):
    client.ask("PUT", PATH, CHECKED)
    client.ask("PUT", "/v1/pools/other.example.com", PLAIN)
    other = {"do": "add", "name": "other.example.com", "type": "A", "records": [OLD]}
    owner = Client(node, OWNER, name="owner")
    refused = [
        replace_members(client, {OLD: ONE}),
        replace_members(client, {ONE: "host"}),
        replace_members(client, {ONE: OLD}, duration_s=60),
        replace_members(owner, {ONE: OLD}),
        replace_members(client, {ONE: OLD, TWO: OLD}),
        replace_members(client, {ONE: OLD}, other),
    ]
    assert [status for status, _ in refused] == [409, 422, 422, 403, 409, 409]
    assert answered(client) == [ONE, TWO]
