"""A reply confirms what was done, says each thing once, and gives advice that works."""

import pytest

from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client


@pytest.fixture
def node(tmp_path, no_threads):
    made = FakeNode(tmp_path, data_dir=str(tmp_path))
    yield made
    made.close()


def said(node, line, status=0):
    reply = ask(session_at(node), line)
    assert reply.exit_status == status, reply
    return reply.lines[-1]


@pytest.mark.parametrize(
    "line",
    [
        "BLOCK add ads.example",
        "LOCAL add nas.lan 10.0.0.2",
        "VIEW add kids 10.1.0.0/16",
        "DEVICE add tablet 10.0.0.3",
    ],
)
def test_a_new_entry_is_confirmed_by_name(node, line):
    assert line.split()[2] in " ".join(ask(session_at(node), line).lines)


@pytest.mark.parametrize("view", ["", " view=office"])
def test_the_advice_for_a_cname_conflict_works(node, view):
    said(node, "VIEW add office 10.0.0.0/8")
    said(node, "ADD: example.com TXT x")
    said(node, f"ADD: app.example.com A 10.0.0.1{view}")
    line, advice = (
        f"ADD: app.example.com CNAME x.example.net.{view}",
        f"REMOVE: app.example.com. A{view}",
    )
    assert advice in said(node, line, status=1)
    said(node, advice)
    said(node, line)


def test_http_has_the_advice_with_and_without_a_console_command(node):
    said(node, "ADD: app.example.com A 10.0.0.1")
    body = {"records": ["x.example.net."]}
    (problem,) = Client(node, "allow all").ask("PUT", "/v1/rrsets/app.example.com/CNAME", body)[1][
        "problems"
    ]
    assert problem["message"]["code"] == "cname_conflict"
    assert "REMOVE" in problem["detail"] and "REMOVE" not in problem["message"]["text"]


def test_a_new_zone_warns_once_of_a_name_server_without_an_address(node):
    body = {"name": "example.com", "name_servers": ["ns1.example.com"]}
    made = Client(node, "allow all").ask("POST", "/v1/zones", body)[1]
    assert [each["severity"] for each in made["messages"]] == ["warning"]
    assert "file" not in node.store.shared_snapshot().history(made["revision"]).reason
