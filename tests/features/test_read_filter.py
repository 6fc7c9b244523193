"""Replies show an account that is limited by zone, name or type only what it may read."""

import asyncio
import json

import pytest

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.stored_messages import parse_stored
from dns_node.resolver.trace import BLOCKED, COST, trace_line
from dns_node.service.access.rules import known_rules
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.requests.request import Actor
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

REVERSE = "10.in-addr.arpa"
WWW = "/v1/rrsets/www.shop.example/A"
TENANT = "allow read, update on shop.example"


@pytest.fixture
def node(tmp_path):
    made = FakeNode(tmp_path, data_dir=str(tmp_path))
    made.boss = Client(made, "allow all", name="boss")
    for zone in ("shop.example", "corp.example", REVERSE):
        body = {"name": zone, "name_servers": ["ns.example.net"]}
        assert made.boss.ask("POST", "/v1/zones", body)[0] < 300
    do(made, "ADD: www.shop.example 777 A 10.0.0.5", "REVERSE shop.example on")
    do(made, "ADD: payroll.corp.example A 10.0.0.5", "REVERSE corp.example on")
    yield made
    made.close()


def do(node, *lines):
    for line in lines:
        assert (reply := ask(session_at(node), line)).exit_status == 0, reply


def told(node, rules, *request, status=200):
    found, reply = Client(node, *rules.split("; ")).ask(*request)
    assert found == status, reply
    return json.dumps(reply)


def add(name, rrtype, data, **more):
    return {"do": "add", "name": name, "type": rrtype, "records": [data], **more}


@pytest.mark.parametrize("query", ["", "?dry_run=true"])
@pytest.mark.parametrize("rules", [TENANT, "allow read, update names *.shop.example"])
def test_a_change_shows_nothing_of_the_zones_that_follow_it(node, rules, query):
    reply = told(node, rules, "DELETE", WWW + query)
    assert "777 A 10.0.0.5" in reply
    assert "payroll" not in reply and "arpa" not in reply


@pytest.mark.parametrize("query", ["", "?dry_run=true"])
@pytest.mark.parametrize("reads", ["on other.example", "types TXT", "names a.shop.example"])
def test_the_right_to_update_shows_no_old_records(node, reads, query):
    body = {"changes": [add("www.shop.example", "A", "10.0.0.6", ttl=60)]}
    rules = f"allow update on shop.example; allow read {reads}"
    reply = told(node, rules, "POST", "/v1/changes", body | {"dry_run": bool(query)})
    assert "shop.example" in reply
    assert "10.0.0.5" not in reply and "777" not in reply


@pytest.mark.parametrize("rules", [TENANT, "allow update on shop.example"])
def test_refusals_quote_records_only_to_readers(node, rules):
    do(node, "ADD: secret.sub.shop.example TXT x")
    client = Client(node, rules)
    condition = {"if": "records", "name": "www.shop.example", "type": "A", "records": []}
    body = {"changes": [add("sub.shop.example", "DNAME", "example.net.")]}
    for more, quoted in (({}, "secret"), ({"preconditions": [condition]}, "10.0.0.5")):
        status, reply = client.ask("POST", "/v1/changes", body | more)
        assert (status, quoted in json.dumps(reply)) == (409, rules == TENANT)


@pytest.mark.parametrize("reads", ["shop.example", "corp.example"])
def test_a_new_zone_names_the_records_that_it_hides_only_to_their_readers(node, reads):
    do(node, "ADD: secret.lab.corp.example TXT x")
    client = Client(node, "allow all on lab.corp.example", f"allow read on {reads}")
    body = {"name": "lab.corp.example", "name_servers": ["ns.example.net"]}
    status, reply = client.ask("POST", "/v1/zones", body)
    assert status == (409 if reads == "corp.example" else 200)
    assert ("secret" in json.dumps(reply)) == (reads == "corp.example")


@pytest.mark.parametrize(("rules", "seen"), [
    (TENANT, {"one", "two"}),
    ("allow read on shop.example types TXT", {"two"}),
    ("deny read names two.*; allow read on shop.example", {"one"}),
    (f"allow read on {REVERSE}", {"one", "9.0.0"}),
])  # fmt: skip
def test_history_shows_each_reader_their_part_of_a_revision(node, rules, seen):
    edits = [add("one.shop.example", "A", "10.0.0.9"), add("two.shop.example", "TXT", "x")]
    body = {"changes": [*edits, add("three.corp.example", "TXT", "x")], "note": "three.corp"}
    revision = node.boss.ask("POST", "/v1/changes", body)[1]["revision"]
    client = Client(node, *rules.split("; "), "allow update")
    last = client.ask("GET", "/v1/history")[1]["revisions"][0]
    assert (last["revision"], last["partial"], last["undoable"]) == (revision, True, False)
    assert {n for n in ("one", "two", "three", "corp", "9.0.0") if f"{n}." in str(last)} == seen
    assert client.ask("POST", f"/v1/history/{revision}/undo")[0] == 403


@pytest.mark.parametrize("rules", ["allow settings", "allow read, settings"])
def test_a_hint_names_other_blocked_names_only_to_readers(node, rules):
    do(node, "BLOCK add casino.example")
    body = {"blocked": ["casimo.example"]}
    reply = told(node, rules, "POST", "/v1/blocking/remove", body, status=404)
    assert ("casino" in reply) == ("read" in rules)


def test_the_history_of_a_name_does_not_reconstruct_unreadable_records(node):
    do(node, "ADD: www.shop.example TXT public", "DROP shop.example force")
    reply = told(node, "allow read types TXT", "GET", "/v1/history?name=www.shop.example")
    assert "public" in reply and "10.0.0.5" not in reply


@pytest.mark.parametrize(("denied", "is_shown"), [
    ("on corp.example", False), ("names payroll.*", False), ("types A", False), ("types MX", True)
])  # fmt: skip
def test_why_does_not_follow_an_alias_into_unreadable_records(node, denied, is_shown):
    lines = ["question pay.example.net. A", "  payroll.corp.example. 60 A 10.0.0.5"]
    rrsets = [["pay.example.net.", 5], ["payroll.corp.example.", 1]]
    node.workers.replies = {0: {"lines": list(map(trace_line, lines)), "rrsets": rrsets}}
    rules = f"deny read {denied}; allow read, resolver"
    reply = told(node, rules, "GET", "/v1/resolver/explain?name=pay.example.net")
    assert ("payroll" in reply, "10.0.0.5" in reply) == (is_shown, is_shown)


@pytest.mark.parametrize(("rules", "count"), [(TENANT, 0), ("allow read", 3)])
def test_why_hides_other_names_in_steps_and_extended_errors(node, rules, count):
    secret = "payroll.corp.example."
    lines = [trace_line("{name:found}", name) for name in (secret, "www.shop.example.")]
    lines.append(trace_line("bogus: {why}", f"<{secret}>"))
    node.workers.replies = {0: {"lines": lines, "failure": ["SERVFAIL", [[6, secret]]]}}
    reply = told(node, f"{rules}; allow resolver", "GET", "/v1/resolver/explain?name=a.test")
    assert reply.count(secret) == count and "www.shop.example." in reply
    assert json.loads(reply)["failure"]


@pytest.mark.parametrize(("code", "fields"), [(BLOCKED, ("bedtime", False)), (COST, (None, True))])
def test_why_says_in_fields_what_blocks_a_name_and_whether_it_was_resolved(node, code, fields):
    node.workers.replies = {0: {"lines": [trace_line("{what:public}", "bedtime", code=code)]}}
    found = json.loads(told(node, "allow resolver", "GET", "/v1/resolver/explain?name=a.test"))
    assert (found["block_reason"], found["is_resolved"]) == fields


def for_tenant(node, message):
    return node.store.message_filter(Actor("http", "x", known_rules((TENANT,)))).filter(message)


@pytest.mark.parametrize(
    ("kind", "value", "is_shown"),
    [
        ("name", "www.shop.example.", True),
        ("name", "ns.example.net", True),
        ("name", "Payroll.corp.example.", False),
        ("found", "*.corp.example.", False),
        ("zone", "corp.example", False),
        ("name", "not a name", False),
        ("public", "payroll.corp.example.", True),
        ("data", "10.0.0.5", False),
        ("", "anything", False),
        ("future", "anything", False),
    ],
)
def test_the_kind_of_an_argument_decides_who_sees_it(node, kind, value, is_shown):
    message = Message.note("code", f"about {{it:{kind}}}", f"Remove {value}", it=value)
    assert (value in repr(for_tenant(node, message))) == is_shown


@pytest.mark.parametrize(
    "line",
    [
        "payroll.corp.example. A is 60 A 10.0.0.5 by now, not absent",
        "payroll.corp.example. A is 60 A 10.0.0.5, and cut off…",
        "setting access.query is 10.0.0.5 by now, not the default",
        "a later release says 10.0.0.5",
    ],
)
def test_a_stored_line_shows_no_data_of_others(node, line):
    assert "10." not in str(for_tenant(node, parse_stored(line)))


def test_an_error_that_an_action_raises_passes_the_filter(node):
    problem = Problem("", Message.error("code", "{it:name}", it="payroll.corp.example."), "payroll")

    @action(right=Access.ANY_ACCOUNT)
    async def fail(call):
        raise call.body

    for rules in (TENANT, "allow read"):
        for error in (InputError([problem]), ActionError(Code.INVALID, problem)):
            with pytest.raises(type(error)):
                asyncio.run(
                    fail(Call(node, Actor("http", "x", known_rules((rules,))), {}, None, error))
                )
            assert ("payroll" in repr(error.problems)) == (rules != TENANT)


def test_a_repeated_request_shows_no_more_than_the_first(node):
    client = Client(node, "allow update on shop.example")
    body = {"changes": [add("www.shop.example", "A", "10.0.0.6", ttl=60)]}
    for _ in range(2):
        status, reply = client.ask("POST", "/v1/changes", body, idempotency_key="once")
        assert (status, reply["messages"][0]["code"]) == (200, "ttl_changed")
        assert "777" not in json.dumps(reply) and "arpa" not in json.dumps(reply)


def test_a_refusal_quotes_own_records_that_point_into_another_zone(node):
    do(node, "ADD: lab.shop.example NS payroll.corp.example.")
    rules = "allow read, update, create, apex on *shop.example"
    assert "payroll" in told(
        node, rules, "PUT", "/v1/zones/lab.shop.example/delegation", {}, status=409
    )
