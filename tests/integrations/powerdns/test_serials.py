"""`soa_edit` and `soa_edit_api` choose between dates and Unix times as serials."""

from contextlib import closing

import pytest

from tests.interfaces.fake_node import FakeNode
from tests.interfaces.programs import ZONES, Program, rrset
from tests.service.signed_node import SignedNode

NAME = "a.example."
ZONE = f"{ZONES}/{NAME}"
NEW = {"name": NAME, "kind": "Master", "nameservers": ["ns.example."]}
EPOCH = {"soa_edit_api": "EPOCH"}


@pytest.fixture
def program(tmp_path, monkeypatch):
    with closing(SignedNode(tmp_path, monkeypatch)) as node:
        yield Program(node, "allow all")


def change(program, address):
    assert program.patch(NAME, rrset(NAME, "A", address))[0] == 204
    return program.ask("GET", ZONE)[1]["serial"]


@pytest.mark.parametrize("fields", [
    EPOCH, EPOCH | {"dnssec": True}, {"soa_edit_api": "epoch"}, {"soa_edit": "EPOCH"},
    {"soa_edit": "INCEPTION-EPOCH", "soa_edit_api": "SOA-EDIT"},
])  # fmt: skip
def test_the_serial_is_the_time_of_the_change(program, fields):
    zone = program.ask("POST", ZONES, NEW | fields)[1]
    assert zone == zone | fields
    program.node.wait(100)
    assert change(program, "192.0.2.1") == int(program.node.now_s)
    assert change(program, "192.0.2.2") == int(program.node.now_s) + 1


def test_a_date_does_not_go_back_to_the_time(program):
    date = program.ask("POST", ZONES, NEW | {"soa_edit": "INCEPTION-EPOCH"})[1]["serial"]
    assert date > program.node.now_s
    assert program.ask("PUT", ZONE, EPOCH)[0] == 204
    assert change(program, "192.0.2.1") == date + 1
    assert program.ask("DELETE", ZONE)[0] == 204
    assert program.ask("POST", ZONES, NEW | EPOCH)[1]["serial"] == date + 2


def test_entries_of_schema_10_are_applied_with_dates(tmp_path):
    with closing(FakeNode(tmp_path, 10)) as node:
        program = Program(node, "allow all")
        date = program.ask("POST", ZONES, NEW | {"name": "b.example."})[1]["serial"]
        assert program.ask("POST", ZONES, NEW | EPOCH)[1]["serial"] == date
