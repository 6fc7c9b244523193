"""Views, routes, devices and other lists are edited on the console without JSON."""

from contextlib import closing

import pytest

from dns_node.interfaces.console.completion import complete
from dns_node.service.actions.settings_draft import stored_value
from tests.interfaces.fake_node import VERBS, FakeNode, ask, session_at

OFFICE = {"name": "office", "networks": ["10.0.0.0/8"]}
CORP = {"suffix": "corp.example", "servers": ["192.0.2.1"]}


@pytest.fixture
def node(tmp_path):
    with closing(FakeNode(tmp_path)) as made:
        do(made, "VIEW add office 10.0.0.0/8", "ROUTE add corp.example 192.0.2.1")
        yield made


def do(node, *lines):
    for line in lines:
        reply = ask(session_at(node), line)
        assert reply.exit_status == 0, (line, reply.lines)
    return "\n".join(reply.lines)


def stored(node, name):
    with node.store.snapshot() as snapshot:
        return stored_value(snapshot, node.settings, name)


def revision(node):
    with node.store.snapshot() as snapshot:
        return snapshot.revision()


def test_a_view_is_created_changed_renamed_and_removed(node):
    do(node, "VIEW add Kids", "DEVICE add TV 192.0.2.7 view=kids", "VIEW set kids recursion true")
    do(node, "VIEW set kids networks add 10.1.0.0/16 10.2.0.0/16", "VIEW rename kids 12")
    do(node, "VIEW set 12 networks rm 10.1.0.0/16")
    kids = {"name": "12", "devices": ["TV"], "recursion": True, "networks": ["10.2.0.0/16"]}
    assert stored(node, "views") == [kids, OFFICE]
    assert "recursion" in do(node, "VIEW show 12") and "192.0.2.7" in do(node, "DEVICE show tv")
    do(node, "VIEW delete 12")
    assert stored(node, "views") == [OFFICE]


def test_a_route_is_found_in_any_spelling(node):
    do(node, "ROUTE set CORP.example. 192.0.2.2, 192.0.2.3", "ROUTE set corp.example kind=stub")
    do(node, "ROUTE rename corp.example fd00:0::/16")
    route = {"suffix": "fd00:0::/16", "servers": ["192.0.2.2", "192.0.2.3"], "kind": "stub"}
    assert stored(node, "recursion.routes") == [route]
    do(node, "ROUTE remove fd00::/16")
    assert stored(node, "recursion.routes") == []


def test_the_first_route_of_a_view_keeps_those_that_it_followed(node):
    do(node, "ROUTE add lan 192.0.2.9 view=office")
    assert stored(node, "views")[0]["routes"] == [CORP, {"suffix": "lan", "servers": ["192.0.2.9"]}]
    do(node, "ROUTE remove corp.example view=office")
    assert stored(node, "recursion.routes") == [CORP]
    assert "corp" not in do(node, "ROUTE list view=office")


def test_views_and_routes_of_the_file_are_shown_but_not_changed(tmp_path):
    with closing(FakeNode(tmp_path, views=[OFFICE], recursion={"routes": [CORP]})) as node:
        assert "192.0.2.1" in do(node, "ROUTE show corp.example view=office")
        assert "192.0.2.1" in do(node, "SETTINGS recursion.routes")
        assert "10.0.0.0/8" in do(node, "VIEW show office")
        for line in ("VIEW add kids", "ROUTE add lan 192.0.2.9"):
            assert ask(session_at(node), line).exit_status == 1


def test_mistakes_and_dry_runs_change_nothing(node):
    do(node, "DEVICE add TV 192.0.2.7", "ROUTE add lan 192.0.2.9", "VIEW add lab")
    before = revision(node)
    for line in (
        "VIEW add office 10.0.0.0/8", "VIEW rename lab office", "VIEW remove office 10.0.0.0/8",
        "VIEW add my office", "VIEW set office zones delete", "DEVICE add tv 192.0.2.8",
        "ROUTE add Corp.Example. 192.0.2.2", "ROUTE set other 192.0.2.2", "ROUTE set lan",
        "ROUTE rename lan corp.example", "ROUTE add x 192.0.2.2 view=no", "SETTINGS zone_dir x",
        "SETTINGS recursion.policy.blocked_names delete a.example", "SETTINGS recursion on",
    ):  # fmt: skip
        assert ask(session_at(node), line).exit_status == 1, line
    do(node, "VIEW add a --dry-run", "ROUTE rm lan dry-run", "SETTINGS workers 2 --dry-run")
    assert revision(node) == before


def test_a_bare_name_for_the_setting_views_gets_the_line_that_creates_the_view(node):
    reply = ask(session_at(node), "SETTINGS views add kids")
    assert reply.exit_status == 1 and "VIEW add kids" in reply.lines[0]


@pytest.mark.parametrize("command", ["SETTINGS access.recursion", "VIEW set office networks"])
def test_replacing_a_whole_list_with_bare_items_gets_the_line_that_adds(node, command):
    do(node, f"{command} 10.0.0.0/8")
    assert f"{command} add 192.0.2.0/24" in do(node, f"{command} 192.0.2.0/24")
    assert f"{command} add" not in do(node, f'{command} ["10.0.0.0/8"]')


def test_names_and_values_are_completed(node):
    for line, word in {
        "SETTINGS recursion.mo": "recursion.mode", "SETTINGS recursion.mode forw": "forwarding",
        "SETTINGS quiet t": "true", "SETTINGS recursion.routes remove c": "corp.example",
        "VIEW set office sched": "schedule", "VIEW set office recursion fa": "false",
        "VIEW set office networks remove 1": "10.0.0.0/8", "ROUTE remove c": "corp.example",
    }.items():  # fmt: skip
        assert list(complete(VERBS, node, line, "console")) == [f"{word} "]


def test_sections_and_keys_of_the_file_are_explained(node):
    section = do(node, "SETTINGS logging")
    assert "SETTINGS logging.level" in section and "# logging.query_log" in section
    assert "query_loc" in do(node, "SETTINGS nodes.0.query_loc")
