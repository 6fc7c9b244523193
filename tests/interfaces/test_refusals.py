"""Every door tells the operator whom it refused, and why, without the secret."""

import json

import pytest

from dns_node.diagnostics.logs import LineLimit
from dns_node.service.access.refusals import Refusals
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.http.conftest import Client
from tests.interfaces.programs import ZONES, Program

WRONG = "f" * 48


@pytest.fixture
def node(tmp_path):
    found = FakeNode(tmp_path, data_dir=str(tmp_path))
    yield found
    found.close()


@pytest.mark.parametrize(("interface", "target", "header"), [
    ("HTTP", "/v1/zones", "authorization"),
    ("PowerDNS API", ZONES, "x-api-key"),
    ("ExternalDNS", "/external-dns/records", "authorization"),
])  # fmt: skip
def test_a_wrong_token_is_logged_with_the_account_the_address_and_the_door(
    node, caplog, interface, target, header
):
    program = Program(node, "allow read", name="deploy")
    kind = "Bearer " if header == "authorization" else ""
    for _ in range(3):
        reply = program.raw("GET", target, **{header: f"{kind}deploy_{WRONG}"})
        assert reply.status == 401
    (line,) = caplog.messages
    assert all(part in line for part in (interface, "deploy", "127.0.0.1", target))
    assert WRONG not in line and node.status().refused == {interface: 3}


def test_a_secret_without_the_name_of_an_account_is_not_taken_for_a_name(node, caplog):
    Program(node, "allow read").raw("GET", "/v1/zones", authorization="Bearer hunter2_hunter3")
    assert len(caplog.messages) == 1 and "hunter" not in caplog.text


@pytest.mark.parametrize(("method", "target", "body"), [
    ("GET", "/v1/accounts", None),
    ("PUT", "/v1/keys/k", {"value": "v"}),
    ("POST", ZONES, {"name": "new.example.", "kind": "Native", "nameservers": []}),
])  # fmt: skip
def test_a_missing_right_is_logged_with_the_account(node, caplog, method, target, body):
    program = Program(node, "allow read on other.example", name="deploy")
    bearer = f"Bearer {program.token}"
    assert program.raw(method, target, body, authorization=bearer).status == 403
    (line,) = caplog.messages
    assert "deploy" in line and target in line


def test_a_failed_login_of_a_person_is_logged_once_and_a_visit_of_the_page_is_not(node, caplog):
    client = Client(node, "allow all")
    visit = {"authorization": ""}
    assert client.raw("GET", "/v1/session", **visit).status == 401
    assert not caplog.messages

    login = json.dumps({"name": "anna", "password": "hunter2"}).encode()
    assert client.raw("POST", "/v1/session", login, **visit).status == 401
    (line,) = caplog.messages
    assert "anna" in line and "hunter2" not in line


def test_a_flood_of_refusals_is_counted_and_not_all_logged(caplog):
    now_s = 0.0
    refusals = Refusals(lambda: now_s)
    for number in range(1000):
        refusals.note("HTTP", "", f"192.0.2.{number}", "wrong")
    assert len(caplog.messages) == LineLimit.LINES_MAX and refusals.counts == {"HTTP": 1000}
