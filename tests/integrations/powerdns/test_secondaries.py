"""Secondary zones through the PowerDNS API."""

import json

import pytest

from tests.integrations.powerdns.test_zones import A, node, program
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.programs import ZONES, Program, rrset

__all__ = ["node", "program"]

B = "b.example."
SLAVE = {"kind": "Slave", "masters": ["192.0.2.1", "2001:db8::1", "192.0.2.2:54"]}
WWW = rrset(f"www.{A}", "A", "192.0.2.7")


def entries(node):
    return json.loads(node.machine.writer.reader().setting("transfers.secondaries") or "[]")


def kinds(program):
    return {zone["name"]: zone["kind"] for zone in program.ask("GET", ZONES)[1]}


@pytest.mark.parametrize("kind", ["Slave", "Consumer"])
def test_a_secondary_zone_exists_before_its_first_transfer(program, node, kind):
    body = SLAVE | {"name": B, "kind": kind, "account": "customer"}
    status, zone = program.ask("POST", ZONES, body)
    assert status == 201 and zone == zone | body | {"serial": 0, "rrsets": []}
    assert kinds(program) == {A: "Native", B: kind}
    assert [each["catalog"] for each in entries(node)] == [kind == "Consumer"]
    assert program.ask("POST", ZONES, {"name": B, "kind": "Native"})[0] == 409
    assert program.patch(B, rrset(B, "A", "192.0.2.7"))[0] == 422
    assert program.ask("PUT", f"{ZONES}/{B}", zone | {"masters": ["192.0.2.3"]})[0] == 204
    assert entries(node)[0]["primaries"] == ["192.0.2.3"]
    assert program.ask("DELETE", f"{ZONES}/{B}")[0] == 204
    assert not entries(node) and kinds(program) == {A: "Native"}


def test_changing_the_kind_keeps_the_records(program, node):
    program.patch(A, WWW)
    before = program.records(A)
    for body, status in ((SLAVE, 422), ({"kind": "Master"}, 204), ({"kind": "Slave"}, 422)):
        assert program.ask("PUT", f"{ZONES}/{A}", body) == (204, "")
        assert kinds(program) == {A: body["kind"]} and program.records(A) == before
        assert program.patch(A, WWW | {"ttl": status})[0] == status
    assert program.ask("DELETE", f"{ZONES}/{A}") == (204, "")
    assert not entries(node) and not kinds(program)


def test_a_change_of_kind_can_be_undone(program, node):
    for body in (SLAVE, {"kind": "Native"}):
        before = entries(node), kinds(program)
        program.ask("PUT", f"{ZONES}/{A}", body)
        ask(session_at(node), f"UNDO {node.machine.writer.reader().revision()}")
        assert (entries(node), kinds(program)) == before
        assert program.ask("PUT", f"{ZONES}/{A}", body)[0] == 204


def test_undo_restores_a_deleted_zone_together_with_its_primaries(program, node):
    program.ask("PUT", f"{ZONES}/{A}", SLAVE)
    assert program.ask("DELETE", f"{ZONES}/{A}")[0] == 204
    ask(session_at(node), f"UNDO {node.machine.writer.reader().revision()}")
    zone = program.ask("GET", f"{ZONES}/{A}")[1]
    assert zone == zone | SLAVE and zone["rrsets"]


@pytest.mark.parametrize("wrong", [
    {"masters": []}, {"masters": ["ns.example."]}, {"masters": "192.0.2.1"}, {"kind": "Slav"},
    {"slave_tsig_key_ids": ["unknown."]}, {"rrsets": [WWW]},
])  # fmt: skip
def test_an_invalid_request_changes_nothing(program, node, wrong):
    assert program.ask("POST", ZONES, SLAVE | {"name": B} | wrong)[0] == 422
    assert program.ask("PUT", f"{ZONES}/{A}", SLAVE | wrong)[0] == 422
    assert not entries(node) and kinds(program) == {A: "Native"}


@pytest.mark.parametrize("rule", ["allow read, update, apex, create, drop", "allow read, settings"])
def test_secondary_zones_need_rights_to_the_settings_and_the_zone(program, node, rule):
    zone = program.ask("POST", ZONES, SLAVE | {"name": B})[1]
    limited, before = Program(node, rule, name="limited"), entries(node)
    assert limited.ask("POST", ZONES, SLAVE | {"name": "c.example."})[0] == 403
    assert limited.ask("PUT", f"{ZONES}/{A}", SLAVE)[0] == 403
    assert limited.ask("PUT", f"{ZONES}/{B}", {"masters": ["192.0.2.9"]})[0] == 403
    assert limited.ask("DELETE", f"{ZONES}/{B}")[0] == 403
    assert limited.ask("PUT", f"{ZONES}/{B}", zone)[0] == 204
    assert entries(node) == before


def test_an_account_for_one_name_neither_sees_nor_contacts_the_primaries(program, node):
    program.ask("POST", ZONES, SLAVE | {"name": B})
    limited = Program(node, "allow update on b.example types TXT", name="limited")
    assert [zone["masters"] for zone in limited.ask("GET", ZONES)[1]] == [[]]
    assert limited.ask("PUT", f"{ZONES}/{B}/axfr-retrieve")[0] == 403
    assert program.ask("PUT", f"{ZONES}/{B}/axfr-retrieve", {"primary": "192.0.2.9"})[0] == 422
