"""Changes by HTTP: made as a whole or not at all, with every problem in its place."""

import json

import pytest

from dns_node.cluster.replication.leader_calls import NotServedError
from tests.interfaces.http.conftest import Client

WWW = {"do": "add", "name": "www.example.com", "type": "A", "records": ["192.0.2.1"]}


def test_a_change_over_two_zones_is_one_revision(client):
    other = {"do": "add", "name": "www.example.net", "type": "AAAA", "records": ["2001:db8::1"]}
    status, made = client.ask("POST", "/v1/changes", {"changes": [WWW, other], "note": "both"})
    assert status == 200 and made["changed"]
    assert [zone["name"] for zone in made["zones"]] == ["example.com.", "example.net."]
    _, found = client.ask("GET", "/v1/rrsets/www.example.com/A")
    assert (found["name"], found["zone"]) == ("www.example.com.", "example.com.")
    assert (found["type"], found["ttl"], found["records"]) == ("A", 3600, ["192.0.2.1"])
    _, history = client.ask("GET", "/v1/history?limit=1")
    (revision,) = history["revisions"]
    assert (revision["revision"], revision["note"]) == (made["revision"], "both")
    assert (revision["door"], revision["actor"]) == ("http", "tester")


def test_all_problems_are_told_at_once_and_nothing_changes(client):
    wrong = [
        {**WWW, "records": ["192.0.2.1", "192.0.2.300"]},
        {**WWW, "name": "192.0.2.1"},
        {**WWW, "type": "AA"},
        WWW,
    ]
    status, problem = client.ask("POST", "/v1/changes", {"changes": wrong})
    assert status == 422
    places = [each["pointer"] for each in problem["problems"]]
    assert places == ["/changes/0/records/1", "/changes/1/name", "/changes/2/type"]
    assert client.ask("GET", "/v1/zones")[1]["zones"] == []


def test_json_of_the_wrong_shape_is_refused_with_its_place(client):
    status, problem = client.ask("POST", "/v1/changes", {"changes": [{**WWW, "ttl": "x"}]})
    assert status == 422 and problem["problems"][0]["pointer"] == "/changes/0/ttl"
    assert client.raw("POST", "/v1/changes", b"{").status == 400


@pytest.mark.parametrize("octets", [b"\xff", b"\\udcff"])
def test_a_setting_that_is_not_utf_8_is_refused(client, octets):
    change = b'{"do": "set-setting", "name": "zone_templates", "value": {"%s": []}}' % octets
    reply = client.raw("POST", "/v1/changes", b'{"changes": [%s]}' % change)
    assert reply.status == 400


@pytest.mark.parametrize("name", ["%FF", "\xff"])
def test_a_path_that_is_not_utf_8_is_refused(client, name):
    assert client.raw("PUT", f"/v1/keys/{name}", b'{"value": "1"}').status == 400
    assert client.raw("PUT", "/v1/keys/%C3%BC", b'{"value": "1"}').status == 200


def test_a_change_whose_preconditions_fail_names_what_is_there(client):
    client.ask("POST", "/v1/changes", {"changes": [WWW]})
    same = {"if": "records", "name": "www.example.com", "type": "A", "records": ["192.0.2.1"]}
    more = {"do": "replace", "name": "www.example.com", "type": "A", "records": ["192.0.2.2"]}
    body = {"changes": [more], "preconditions": [same]}
    assert client.ask("POST", "/v1/changes", body)[0] == 200
    status, problem = client.ask("POST", "/v1/changes", body)
    assert status == 409 and "192.0.2.2" in problem["detail"]


def test_a_precondition_tells_nothing_that_the_account_may_not_know(client):
    client.ask("POST", "/v1/changes", {"changes": [WWW]})
    other = Client(client.node, "allow update on example.net", name="other")
    guess = {"if": "records", "name": "www.example.com", "type": "A", "records": []}
    edit = {"do": "add", "name": "x.example.net", "type": "A", "records": ["192.0.2.1"]}
    status, problem = other.ask(
        "POST", "/v1/changes", {"changes": [edit], "preconditions": [guess]}
    )
    assert status == 403 and "192.0.2.1" not in problem["detail"]


def test_a_repeated_request_is_carried_out_once(client):
    key = {"idempotency_key": "deploy-17"}
    first = client.ask("PUT", "/v1/keys/a", {"value": "1"}, **key)
    client.ask("PUT", "/v1/keys/a", {"value": "2"})
    assert client.ask("PUT", "/v1/keys/a", {"value": "1"}, **key) == first
    assert client.ask("GET", "/v1/keys/a")[1]["value"] == "2"
    status, problem = client.ask("PUT", "/v1/keys/a", {"value": "3"}, **key)
    assert status == 422 and "another request" in problem["detail"]


def test_a_repeated_change_is_answered_as_before_whatever_its_precondition_says_now(client):
    empty = {"if": "records", "name": "www.example.com", "type": "A", "records": []}
    body = {"changes": [WWW], "preconditions": [empty]}
    first = client.ask("POST", "/v1/changes", body, idempotency_key="once")
    assert first[0] == 200
    again = client.ask("POST", "/v1/changes", body, idempotency_key="once")
    assert again[0] == 200 and again[1]["revision"] == first[1]["revision"]


@pytest.mark.parametrize(
    ("method", "target", "body"),
    [
        ("POST", "/v1/join-tokens", {"valid_s": 600}),
        ("PUT", "/v1/accounts/anna", {"rules": ["allow read"]}),
    ],
)
def test_a_repeated_request_makes_no_second_token(client, method, target, body):
    document = client.ask("GET", "/v1/openapi.json")[1]["paths"]
    described = document[target.replace("anna", "{name}")][method.lower()]
    assert "Idempotency-Key" in [each["name"] for each in described["parameters"]]
    first = client.ask(method, target, body, idempotency_key="once")
    made = len(client.node.replica.commands)
    again = client.ask(method, target, body, idempotency_key="once")
    assert (first[0], again[0]) == (200, 409)
    assert len(client.node.replica.commands) == made
    assert client.ask(method, target, body, idempotency_key="twice")[0] == 200


@pytest.mark.parametrize(
    ("path", "is_marked"),
    [("/v1/zones", True), ("/v1/keys/{key}", True), ("/v1/jobs", False), ("/health/live", False)],
)
def test_the_document_says_which_replies_can_be_stale(client, path, is_marked):
    document = client.ask("GET", "/v1/openapi.json")[1]
    client.node.replica.access.outage = NotServedError("no majority")
    reply = client.raw("GET", path.format(key="missing"))
    described = document["paths"][path]["get"]["responses"][str(reply.status)]
    assert (("DNS-Node-Stale", "true") in reply.headers) == is_marked
    assert ("DNS-Node-Stale" in described.get("headers", ())) == is_marked
    assert "DNS-Node-Stale" in document["components"]["headers"]


def test_nothing_that_is_stored_of_a_request_depends_on_its_password(client):
    commands = client.node.replica.commands
    body = {"rules": ["allow read"], "token": False, "password": "correct horse battery"}
    client.ask("PUT", "/v1/accounts/anna", body, idempotency_key="k")
    other = {**body, "password": "battery horse correct"}
    before = commands[-1]
    assert client.ask("PUT", "/v1/accounts/anna", other, idempotency_key="k")[0] == 409
    assert commands[-1] is before


def test_an_unknown_outcome_is_told_as_such(client):
    client.node.replica.is_lost = True
    status, problem = client.ask("PUT", "/v1/keys/a", {"value": "1"})
    assert status == 504 and problem["operation"]


def test_undo_takes_a_revision_back(client):
    _, made = client.ask("PUT", "/v1/rrsets/www.example.com/A", {"records": ["192.0.2.1"]})
    assert client.ask("POST", f"/v1/history/{made['revision']}/undo")[0] == 200
    assert client.ask("GET", "/v1/rrsets/www.example.com/A")[0] == 404
    assert client.ask("POST", "/v1/history/x/undo")[0] == 404


def test_a_dry_run_changes_nothing(client):
    client.ask("PUT", "/v1/keys/a?dry_run=true", {"value": "1"})
    assert client.ask("GET", "/v1/keys/a")[0] == 404


def test_a_setting_is_changed_for_the_whole_cluster(client):
    target = "/v1/settings/limits.records_per_type"
    assert client.ask("PUT", target, {"value": 7})[0] == 200
    found = {each["name"]: each for each in client.ask("GET", "/v1/settings")[1]["settings"]}
    assert found["limits.records_per_type"]["value"] == 7
    assert client.ask("PUT", target, {"value": "many"})[0] == 422


def test_accounts_are_obeyed_at_once(client):
    rules = {"rules": ["allow read on example.com"]}
    status, made = client.ask("PUT", "/v1/accounts/web", rules)
    assert status == 200
    other = Client(client.node, "allow read", name="other")
    other.token = made["token"]
    client.ask("POST", "/v1/changes", {"changes": [WWW]})
    assert other.ask("GET", "/v1/rrsets/www.example.com/A")[0] == 200
    assert other.ask("PUT", "/v1/accounts/x", {"rules": ["allow all"]})[0] == 403
    assert client.ask("DELETE", "/v1/accounts/web")[0] == 200
    assert other.ask("GET", "/v1/rrsets/www.example.com/A")[0] == 401
    assert json.dumps(made["token"].rpartition("_")[2]) not in str(client.ask("GET", "/v1/history"))


def test_a_new_name_that_would_hide_its_domain_can_be_held_alone(client):
    client.node.workers.domains["example.net."] = "zone"
    client.node.workers.domains["corp.example."] = "zone"
    target, body = "/v1/rrsets/printer.corp.example/A", {"records": ["192.0.2.1"]}
    status, problem = client.ask("PUT", target, body)
    assert status == 409
    assert [each["pointer"] for each in problem["problems"]] == ["", "/name_only", "/force"]
    assert client.ask("PUT", f"{target}?name_only=true", body)[0] == 200
    _, found = client.ask("GET", "/v1/zones")
    assert [zone["name"] for zone in found["zones"]] == ["printer.corp.example."]


@pytest.mark.parametrize(
    "changes",
    [
        '[{"do": "add", "name": "a.test", "type": "TXT", "records": ["a"]}], "changes": [%s]',
        '[%s], "note": "a", "n\\u006fte": "b"',
        '[%s], "note": "a", "note": "\\u003A"',
        '[%s, {"do": "add", "name": "a.test", "type": "TXT", "records": ["a"], "records": ["b"]}]',
    ],
)
def test_a_key_that_appears_twice_is_refused(client, changes):
    body = f'{{"changes": {changes % json.dumps(WWW)}}}'
    assert client.raw("POST", "/v1/changes", body.encode()).status == 400
    assert client.ask("GET", "/v1/zones")[1]["zones"] == []


def test_what_looks_like_a_key_in_a_string_is_none(client):
    body = f'{{"changes": [{json.dumps(WWW)}], "note": "\\"note\\": \\u003a"}}'
    assert client.raw("POST", "/v1/changes", body.encode()).status == 200
