"""Devices and views stay the same items through renames, reused names and UNDO."""

import json
from contextlib import closing

import pytest

from dns_node.store.item_edits import read_id
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.rewind import rewind
from tests.features.history.test_undo_entries import revision, settings, state_of, upgrade
from tests.features.local_names.test_actions import do
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client


def change(node, *lines):
    do(node, *lines)
    return revision(node)


def blocked(node):
    found = settings(node)
    items = found.get("device_rules", []) + found.get("views", [])
    named = ((each.get("name") or each["device"], each.get("blocked_names")) for each in items)
    return {name: names for name, names in named if names}


def is_refused(node, line):
    before = revision(node)
    return ask(session_at(node), line).exit_status == 1 and revision(node) == before


@pytest.fixture(params=["device", "view"])
def kind(request):
    return request.param


@pytest.fixture(params=[11, STORE_SCHEMA])
def home(request, tmp_path, kind):
    """A node whose last change has removed the only rule of the item `one`."""
    with closing(FakeNode(tmp_path, request.param)) as node:
        do(node, f"{kind} add one 10.0.0.1", f"BLOCK add a.example {kind}=one")
        do(node, f"BLOCK remove a.example {kind}=one")
        yield node


def test_undo_and_history_follow_the_item_and_not_its_name(home, kind):
    number = revision(home)
    do(home, f"{kind} rename one two", f"{kind} add one 10.0.0.2")
    upgrade(home)
    do(home, f"{kind} rename two three", f"{kind} add two 10.0.0.3", f"UNDO {number}")
    assert blocked(home) == {"three": ["a.example"]}
    for name, count in (("one", 0), ("two", 0), ("three", 3)):
        assert "".join(ask(session_at(home), f"HISTORY {name}").lines).count("a.example") == count


def test_a_new_item_is_not_the_removed_one_but_a_restored_item_is(home, kind):
    number = revision(home)
    removal = change(home, f"{kind} remove one")
    do(home, f"{kind} add one 10.0.0.2")
    upgrade(home)
    assert is_refused(home, f"UNDO {number}")
    assert is_refused(home, f"UNDO {removal}")
    do(home, f"{kind} rename one other", f"UNDO {removal}", f"{kind} rename one back")
    assert state_of(home, number) == (True, False)
    do(home, f"UNDO {number}")
    assert blocked(home) == {"back": ["a.example"]}
    assert is_refused(home, f"UNDO {removal}")


def test_undo_of_an_addition_deletes_no_later_rule(node, kind):
    number = change(node, f"{kind} add one 10.0.0.1")
    later = change(node, f"BLOCK add a.example {kind}=one")
    assert is_refused(node, f"UNDO {number}")
    do(node, f"UNDO {later}", f"UNDO {number}")
    assert settings(node) == {}


def test_undo_gives_no_record_to_a_view_that_took_over_the_name(node):
    do(node, "VIEW add one 10.0.0.1", "ADD: example.com A 192.0.2.1")
    do(node, "ADD: a.example.com A 10.0.0.9 view=one")
    number = change(node, "REMOVE: a.example.com A view=one")
    do(node, "VIEW rename one two", "VIEW add one 10.0.0.2")
    assert is_refused(node, f"UNDO {number}")


@pytest.mark.parametrize(("address", "is_same"), [("10.0.0.1", True), ("10.0.0.2", False)])
def test_a_whole_list_renames_a_device_that_keeps_an_address_or_else_warns(node, address, is_same):
    do(node, "DEVICE add one 10.0.0.1", "BLOCK add a.example device=one")
    line = f"SETTINGS devices {json.dumps([{'name': 'two', 'addresses': [address]}])}"
    assert ("warning" in "".join(ask(session_at(node), line).lines)) != is_same
    assert blocked(node) == ({"two": ["a.example"]} if is_same else {})
    do(node, f"UNDO {revision(node)}")
    assert blocked(node) == {"one": ["a.example"]}


def test_a_device_keeps_its_rules_if_one_edit_changes_its_name_and_its_address(node):
    do(node, "VIEW add kids", "DEVICE add one 10.0.0.1 view=kids")
    do(node, "BLOCK add a.example device=one", "SETTINGS logging.ignored_clients add one")
    client, before = Client(node, "allow all"), settings(node)
    client.ask("PUT", "/v1/devices/one", {"name": "two", "addresses": ["10.0.0.2"]})
    expected = json.dumps(before).replace('"one"', '"two"').replace("10.0.0.1", "10.0.0.2")
    assert settings(node) == json.loads(expected)
    do(node, f"UNDO {revision(node)}")
    assert settings(node) == before


def test_a_whole_list_can_state_its_renames(node):
    do(node, "VIEW add one 10.0.0.1", "LOCAL add a.lan ::2 view=one")
    client, views = Client(node, "allow all"), [{"name": "two", "networks": ["10.0.0.2"]}]
    for old, view in (("unknown", "one"), ("one", "two")):
        edit = {"do": "set-setting", "name": "views", "value": views, "renamed": {old: "two"}}
        client.ask("POST", "/v1/changes", {"changes": [edit]})
        assert settings(node)["views"][0]["name"] == view
        assert settings(node)["local_names"][0]["view"] == view


@pytest.mark.parametrize("later", [[], ["DEVICE set one 10.0.0.2", "DEVICE add two 10.0.0.1"]])
def test_a_rule_of_an_address_returns_to_the_device_that_had_this_address(node, later):
    do(node, "BLOCK add a.example device=10.0.0.1", "DEVICE add one 10.0.0.1")
    number = change(node, "BLOCK remove a.example device=one")
    do(node, "BLOCK add b.example device=one", *later, f"UNDO {number}")
    assert blocked(node) == {"one": ["a.example", "b.example"]}


def test_a_conflict_over_an_address_names_its_present_holder(node):
    number = change(node, "DEVICE add one 10.0.0.1", "DEVICE remove one")
    do(node, "DEVICE add holder 10.0.0.1")
    reply = ask(session_at(node), f"UNDO {number}")
    assert (reply.exit_status, "holder" in reply.lines[0]) == (1, True)


def test_a_series_of_undos_gives_an_address_its_rules_back(node):
    do(node, "BLOCK add a.example device=10.0.0.1")
    before, first = settings(node), revision(node)
    do(node, "DEVICE add one 10.0.0.1", "BLOCK add b.example device=one", "DEVICE set one 10.0.0.2")
    do(node, "DEVICE rename one two", "DEVICE remove two")
    do(node, *(f"UNDO {number}" for number in range(revision(node), first, -1)))
    assert settings(node) == before
    do(node, f"UNDO {first}")
    assert settings(node) == {}


def test_a_restore_to_an_earlier_revision_gives_the_names_their_ids_back(tmp_path, kind):
    with closing(FakeNode(tmp_path)) as node:
        number = change(node, f"{kind} add one 10.0.0.1")
        first = read_id(node.store.shared_snapshot().setting, f"{kind}s", "one")[0]
        do(node, f"{kind} rename one two", f"{kind} add one 10.0.0.2")
        with node.machine.writer.begin() as transaction:
            assert read_id(transaction.setting, f"{kind}s", "one")[0] != first
            rewind(transaction, number)
            assert read_id(transaction.setting, f"{kind}s", "one")[0] == first


def test_an_item_that_was_brought_back_before_the_upgrade_is_the_same(home, kind):
    number = revision(home)
    do(home, f"{kind} remove one", f"UNDO {number + 1}")
    upgrade(home)
    do(home, f"{kind} rename one two", f"UNDO {number}")
    assert blocked(home) == {"two": ["a.example"]}
