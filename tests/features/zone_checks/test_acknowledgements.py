"""Acknowledging single findings of a check."""

import pytest

from tests.features.zone_checks.test_check import do
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.http.conftest import Client

CHECK = "/v1/zones/a.test/check"
LIST = f"{CHECK}/acknowledged"
RECORDS = "ADD: a.test MX 1 one.a.test.", "ADD: a.test MX 2 two.a.test."


@pytest.fixture
def owner(node, no_threads):
    do(node, *RECORDS)
    return Client(node, "allow read, update on a.test")


def errors(client):
    findings = client.ask("POST", CHECK)[1]["findings"]
    return [each["id"] for each in findings if each["severity"] == "error"]


def listed(client):
    return {each["id"]: each["note"] for each in client.ask("GET", LIST)[1]["acknowledged"]}


def test_the_owner_of_a_zone_acknowledges_one_finding_and_withdraws_that(node, owner):
    first, second = errors(owner)
    assert owner.ask("PUT", f"{LIST}/{first}?note=planned")[0] == 200
    assert (errors(owner), listed(owner)) == ([second], {first: "planned"})
    assert owner.ask("DELETE", f"{LIST}/{first}")[0] == 200
    assert (errors(owner), listed(owner)) == ([first, second], {})
    assert {owner.ask(method, f"{LIST}/unknown")[0] for method in ("PUT", "DELETE")} == {404}


def test_the_verdict_ignores_acknowledged_findings_but_not_a_new_one_at_their_name(node, owner):
    first, second = errors(owner)
    assert first in str(ask(session_at(node), "CHECK a.test").lines)
    do(node, f"CHECK a.test acknowledge {first} dry-run")
    assert not listed(owner)
    do(node, *(f"CHECK a.test acknowledge {each}" for each in (first, second)))
    assert ask(session_at(node), "CHECK a.test").exit_status == 2
    assert first in str(ask(session_at(node), "CHECK a.test acknowledged").lines)
    do(node, "ADD: a.test MX 3 three.a.test.", f"CHECK a.test unacknowledge {second}")
    assert len(errors(owner)) == 2


def test_acknowledgements_are_deleted_and_restored_with_their_zone(node, owner):
    first, second = errors(owner)
    do(node, f"CHECK a.test acknowledge {first}", "DROP a.test force")
    with node.store.snapshot() as snapshot:
        revision = snapshot.revision()
    do(node, f"UNDO {revision}", "HISTORY", "SHOW a.test")
    assert errors(owner) == [second]
    do(node, "DROP a.test force", *RECORDS)
    assert errors(Client(node, "allow read, update on a.test")) == [first, second]
