"""Splitting a forward or a reverse zone keeps the PTR records that follow addresses."""

import pytest

from tests.features.delegations.conftest import CHILD, PARENT, ParentNode
from tests.features.reverse.test_following import Node
from tests.interfaces.http.conftest import Client

WIDE, NARROW = "0.192.in-addr.arpa", "2.0.192.in-addr.arpa"
DB, WWW, OWN = f"db.{CHILD}.", f"www.{PARENT}.", "own.example.net."
BEFORE = {"53": "ns1.example.com.", "7": DB}


class BothNode(ParentNode, Node):
    """A node whose zone example.com has reverse records."""

    def followed(self):
        """Return the networks of each zone that has reverse records."""
        zones = self.client.ask("GET", "/v1/reverse-records")[1]["zones"]
        return {each["zone"].removesuffix("."): each["networks"] for each in zones}

    def is_settled(self):
        """Return whether the leader finds no PTR record to repair."""
        before = self.revision()
        self.repair()
        return self.revision() == before and not self.alarms.texts()


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = BothNode(tmp_path, monkeypatch)
    made.client = Client(made, "allow all")
    made.create(WIDE)
    made.do(f"REVERSE {PARENT} on 192.0.2.0/24", f"ADD: {WWW} A 192.0.2.7")
    yield made
    made.close()


@pytest.mark.parametrize("is_signed", [False, True])
def test_addresses_that_move_keep_their_ptr_records_also_after_undo(node, is_signed):
    for zone in (PARENT, WIDE) if is_signed else ():
        node.do(f"DNSSEC {zone} on")
    before, reverse = node.contents(), node.nodes(WIDE)
    node.do(f"DELEGATE {CHILD} dry-run", f"DELEGATE {CHILD}")
    assert node.followed() == {PARENT: ["192.0.2.0/24"], CHILD: ["192.0.2.0/24"]}
    assert node.nodes(WIDE) == reverse and node.is_settled()
    node.do(f"UNDO {node.revision()}")
    assert (node.contents(), list(node.followed())) == (before, [PARENT])
    node.do(f"DELEGATE {CHILD}", f"REPLACE: {DB} A 192.0.2.8")
    assert node.pointers(WIDE) == BEFORE | {"7": WWW, "8": DB}


def test_a_zone_that_exists_already_gets_the_ptr_records_back(node):
    node.do(f"REMOVE: {WWW} A")
    node.create(CHILD)
    assert "7" not in node.pointers(WIDE)
    node.do(f"DELEGATE {CHILD}")
    assert node.pointers(WIDE) == BEFORE


def test_a_zone_that_takes_no_addresses_gets_no_reverse_records(node):
    node.do(f"DELEGATE shop.{PARENT}")
    assert list(node.followed()) == [PARENT]


def test_an_account_that_may_not_turn_them_on_is_told_the_command(node):
    rule = f"allow read, update, apex, create, drop on {PARENT}, {CHILD}"
    tenant = Client(node, rule, name="tenant")
    status, reply = tenant.ask("PUT", f"/v1/zones/{CHILD}/delegation", {})
    assert status == 200 and f"REVERSE {CHILD}. on 192.0.2.0/24" in str(reply)
    assert (list(node.followed()), node.pointers(WIDE)["7"]) == ([PARENT], WWW)
    assert tenant.ask("POST", f"/v1/history/{reply['revision']}/undo")[0] == 200
    assert node.records(PARENT, DB, "A") and node.is_settled()


@pytest.mark.parametrize("exists", [False, True])
def test_a_smaller_reverse_zone_takes_all_records_and_they_still_follow(node, exists):
    node.do(f"ADD: {WWW} A 192.0.2.9", f"REPLACE: 9.{NARROW} PTR {OWN}")
    node.do(f"ADD: {WWW} A 192.0.2.10", f"REPLACE: 10.{NARROW} PTR {WWW}")
    node.do(f"ADD: {WWW} A 192.0.2.11", f"ADD: 11.{NARROW} CNAME 11.example.net")
    node.create(*[NARROW] * exists)
    before = node.contents()
    node.do(f"DELEGATE {NARROW}")
    assert node.client.ask("GET", f"/v1/zones/{NARROW}/delegation")[1]["hidden"] == 0
    assert (node.pointers(WIDE), node.pointers()) == ({}, BEFORE | {"9": OWN, "10": WWW})
    assert node.is_settled()
    node.do(f"UNDO {node.revision()}")
    assert node.contents() == before
    node.do(f"DELEGATE {NARROW}", f"REVERSE {PARENT} off")
    assert node.pointers() == {"9": OWN, "10": WWW}


def test_a_followed_record_moves_with_its_comment_and_still_follows(node):
    comment = f"follows {DB} (automatic)\nrack 4"
    edit = {"do": "comment", "name": f"7.{NARROW}", "type": "PTR", "text": comment}
    reply = node.client.ask("POST", "/v1/changes", {"changes": [edit]})
    assert reply[0] == 200, reply
    node.do(f"DELEGATE {NARROW}", f"REMOVE: {DB} A")
    assert node.pointers()["7"] == WWW and "rack 4" in str(node.do(f"EXPORT {NARROW}"))


def test_a_classless_zone_gets_a_record_when_its_alias_is_added(node):
    classless = f"0/26.{NARROW}"
    node.do(f"DELEGATE {NARROW}", f"DELEGATE {classless}")
    assert (node.pointers(), node.pointers(classless)) == (BEFORE, {})
    node.do(f"ADD: 7.{NARROW} CNAME 7.{classless}")
    assert (list(node.pointers()), node.pointers(classless)) == (["53"], {"7": DB})
    node.do(f"DROP {classless}")
    assert node.is_settled() and node.pointers()["7"] == DB
    node.do(f"UNDO {node.revision()}")
    assert (list(node.pointers()), node.pointers(classless)) == (["53"], {"7": DB})


def test_the_addresses_of_a_view_move_and_stay_private(node):
    node.create(inner := "10.in-addr.arpa")
    node.views(office=[inner])
    node.do(f"REVERSE {PARENT} on", f"ADD: view=office app.{CHILD} A 10.0.0.2")
    node.do(f"ADD: view=office app.{CHILD} A 192.0.2.2")
    for line in f"DELEGATE {CHILD}", f"UNDO {node.revision() + 1}":
        node.do(line)
        assert (node.pointers(WIDE), node.pointers(inner)) == (BEFORE, {"2": f"app.{CHILD}."})


def test_a_private_zone_is_split_without_a_public_ptr_record(node):
    node.create(inner := "10.in-addr.arpa")
    node.views(office=[inner, PARENT])
    node.do(f"REVERSE {PARENT} on", f"ADD: {DB} A 10.0.0.7")
    node.do(f"DELEGATE {CHILD}", f"DELEGATE 0.{inner}")
    assert node.pointers(WIDE) == node.pointers(inner) == {}
    assert node.pointers(f"0.{inner}") == {"7": DB} and node.is_settled()
