"""The role `parent`. `tests.features.test_rights` tries it on all other actions."""

import pytest

from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.http.conftest import Client

SITE = {"names": ["games.example"]}


@pytest.fixture
def parent(node):
    """A parent whose two children share a view with a bedtime."""
    for line in (
        "DEVICE add Tablet 192.0.2.1",
        "DEVICE add Phone 192.0.2.2",
        'SETTINGS views [{"name": "kids", "devices": ["Tablet", "Phone"], "schedule": '
        '[{"from": "20:00", "to": "07:00", "block_all": true}]}]',
        "BLOCK add games.example secret.example device=Tablet",
        "ALLOW add school.example",
    ):
        reply = ask(session_at(node), line)
        assert reply.exit_status == 0, reply
    return Client(node, "allow exceptions", name="ben")


def blocking(client):
    found = client.ask("GET", "/v1/blocking")[1]
    for device in found["devices"]:
        device["blocked_names"].sort(key=str)
    return found


@pytest.mark.parametrize(("kind", "body"), [("allow", SITE), ("more-time", {})])
def test_a_parent_makes_an_exception_for_one_device_and_undoes_it(parent, client, kind, body):
    before = blocking(client)
    status, made = parent.ask("POST", f"/v1/blocking/{kind}?device=Tablet", body)
    assert status == 200, made
    after, family = blocking(client), parent.ask("GET", "/v1/blocking/family")[1]
    assert after["views"] == before["views"] and after["devices"] != before["devices"]
    assert [each["revision"] for each in family["changes"]] == [made["revision"]]
    assert "secret" not in str((made, family, parent.ask("GET", "/v1/history")))
    undo = f"/v1/history/{made['revision']}/undo"
    assert Client(client.node, "allow exceptions", name="eve").ask("POST", undo)[0] == 403
    assert parent.ask("POST", undo)[0] == 200
    assert blocking(client) == before


def test_a_parent_gets_no_side_effects(parent, client):
    before = blocking(client)
    wide = (
        "*",
        ".",
        "*.",
        "com.",
        "*.com",
        " CO.UK",
        "github.io",
        r"\042.com",
        "com. keep-own-rules",
    )
    for target, body in (
        *(("allow", {"names": ["a.example", name]}) for name in wide),
        ("allow", SITE | {"replaces": "school.example"}),
        ("allow?device=Tablet&view=free", SITE),
        ("allow?view=free", SITE),
        ("allow?device=192.0.2.99", SITE),
        ("allow?force=true", SITE),
        ("more-time?device=Tablet&view=free", {}),
        ("more-time?device=Tablet", {"duration_s": 10_000_000}),
    ):
        assert parent.ask("POST", f"/v1/blocking/{target}", body)[0] in (403, 404, 422), body
    assert blocking(client) == before


def test_undo_needs_the_right_with_which_the_change_was_made(parent, node):
    for then, now in (("allow all", "allow exceptions"), ("allow exceptions", "allow read")):
        made = Client(node, then).ask("POST", "/v1/blocking/more-time?view=kids", {})[1]
        assert Client(node, now).ask("POST", f"/v1/history/{made['revision']}/undo")[0] == 403


def test_a_denial_of_the_wider_right_also_denies_exceptions(node):
    for verb, method, path, body in (
        ("settings", "POST", "/v1/blocking/allow", SITE),
        ("read", "GET", "/v1/blocking/family", None),
        ("resolver", "GET", "/v1/statistics/blocks", None),
    ):
        assert Client(node, f"deny {verb}", "allow all").ask(method, path, body)[0] == 403
