"""`ctl -o json`: every verb of the console answers with the JSON of the HTTP interface."""

import json

import pytest

from dns_node.interfaces.console.json_session import JsonSession
from dns_node.resolver.trace import trace_line
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import VERBS, FakeFiles, ask, session_at

ADD = "ADD: www.a.example 60 A 192.0.2.1"
WORKERS = {"servers": [], "zones": [], "anchors": [], "lines": [trace_line("a step")], "removed": 2}
LINES = [
    ADD, "REMOVE: www.b.example A", "REPLACE: www.a.example A 192.0.2.2", "LOAD a.zone", "RELOAD",
    "ZONES", "SHOW www.a.example", "EXPORT a.example", "STATUS", "MEMBERS",
    "PLAN zones", "APPLY zones",
    "VIEWS", "HIDE www.a.example view=office", "POOL w.a.example 192.0.2.1", "POOL w.a.example",
    "POOLS", "COMMENT www.a.example A the shop", "LOCAL list", "SERVICE list", "SETUP", "LAN",
    "JOIN-TOKEN 5m", "ROLL-COOKIES", "ROTATE-KEY", "MEMBER show 0",
    "KEY-EXPORTED 1", "REMOVE-MEMBER 1", "HISTORY a.example 1", "UNDO 2", "WHY a.example",
    "FLUSH type MX", "CACHE", "NTA", "POLICY", "UPSTREAMS", "KV SET key value", "SETTINGS",
    "ACCOUNT deploy viewer", "DNSSEC a.example",
    "LOGIN", "LOGINS", "HELP", "SEARCH example", "DROP a.example", "ABORT", "COMMIT",
    "SCHEDULE list", "CHECK dangling",
    "MOVE-LEADER 1", "JOIN-TOKEN many edge", "REVOKE-TOKENS",
    "RETRANSFER a.example", "BLOCKING", "BLOCK ads.example", "ALLOW shop.example",
    "DEVICE set TV 192.0.2.20", "DEVICE", "QUERIES", "ZONE", "LIST", "VIEW", "ROUTE",
    "CERTIFICATE", "REVERSE", "KERBEROS", "DELEGATE sub.b.example", "CHECK b.example",
    "WEBHOOK test", "APPROVE catalog:a.example:4",
]  # fmt: skip


@pytest.fixture
def ctl(client):
    """Return a function that runs a line as `ctl -o json` does: exit status and document."""
    session = JsonSession(session_at(client.node, "ctl", "me", FakeFiles()).talk)

    def run(line):
        reply = ask(session, line)
        text = "\n".join(reply.lines)
        return reply.exit_status, json.loads(text) if text else None

    return run


@pytest.mark.parametrize(
    ("line", "target"),
    [
        ("ZONES", "/v1/zones"),
        ("HISTORY 3", "/v1/history?limit=3"),
        ("MEMBERS", "/v1/members"),
        ("SETTINGS all", "/v1/settings"),
        ("ACCOUNT", "/v1/accounts"),
        ("KV GET key", "/v1/keys/key"),
        ("SHOW www.a.example", "/v1/zones/a.example/rrsets?name=www"),
        ("UPSTREAMS", "/v1/resolver/upstreams"),
    ],
)
def test_a_verb_prints_what_the_http_interface_returns(client, ctl, line, target):
    client.node.workers.replies = {0: WORKERS}
    for change in (ADD, "ADD: b.example TXT \u202eü", "KV SET key value"):
        assert ctl(change)[0] == 0
    assert ctl(line) == (0, client.ask("GET", target)[1])


def test_every_verb_answers_with_one_document(client, ctl):
    assert {line.partition(" ")[0].strip(":") for line in LINES} == set(VERBS.names_at("ctl")) - {
        "BEGIN"
    }
    for line in LINES:
        client.node.workers.replies = {0: {"messages": 1} if line == "CACHE" else WORKERS}
        status, document = ctl(line)
        assert (status, document.get("title")) == (0, None) or document["status"] in (404, 409), (
            line, document,
        )  # fmt: skip


def test_the_lines_of_a_transaction_have_one_answer(ctl):
    assert [ctl(line) for line in ("BEGIN", ADD, "ADD: b.example A 192.0.2.1")] == [(0, None)] * 3
    status, document = ctl("COMMIT")
    assert status == 0
    assert [zone["name"] for zone in document["zones"]] == ["a.example.", "b.example."]


def test_errors_are_problem_documents_with_the_exit_status_of_the_verb(client, ctl):
    status, document = ctl("ADD: www.a.example A 1.2.3")
    assert (status, document["status"]) == (1, 422) and "1.2.3" in document["detail"]
    client.node.replica.is_lost = True
    status, document = ctl(ADD)
    assert (status, document["status"]) == (2, 504) and len(document["operation"]) == 32
    status, document = ctl("UPSTREAMS")
    assert (status, document["status"]) == (2, 503)


def test_accounts_get_tsig_keys_and_tokens(client, ctl):
    client.node.store.keys = lambda: first_keyring()[1]
    secret = "hmac-sha512:c2VjcmV0IG9mIHRoZSB0ZXN0cw=="
    status, made = ctl(f"ACCOUNT ns2 tsig {secret} allow transfer")
    assert status == 0, made
    assert made["tsig"] == secret.replace(":", ":ns2:")
    assert ctl("ACCOUNT ns2 allow transfer")[1]["token"] is None
    for word in "tsig", "token":
        status, _ = ctl(f"ACCOUNT ns2 {word}")
        assert status == 0
    (account,) = ctl("ACCOUNT ns2")[1]["accounts"]
    assert (account["has_tsig"], account["has_token"]) == (True, True)
    assert account["rules"] == ["allow transfer"]
