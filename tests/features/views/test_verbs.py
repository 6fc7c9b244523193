"""Views on the console."""

import asyncio
import json

import pytest

from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.interfaces.console.completion import complete
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.json_session import JsonSession
from dns_node.interfaces.console.session import Session
from dns_node.service.requests.request import Actor, Edits
from tests.interfaces.fake_node import ME, VERBS, FakeNode, ask, dialog, features_of
from tests.service.overlay_node import VIEWS, put_pool
from tests.worlds import WORLD


@pytest.fixture
def node(tmp_path):
    made = FakeNode(tmp_path, data_dir=str(tmp_path))
    yield made
    made.close()


@pytest.fixture
def console(node):
    files = ManagedFiles(
        "0", node.store, lambda: node.settings, node.alarms, world=WORLD, reactor=node.reactor
    )
    session = Session(
        Conversation(node, features_of(node, files), Actor("console"), is_silent=True)
    )
    do(
        session,
        f"SETTINGS views {json.dumps(VIEWS)}",
        "ADD: www.example.com 60 A 192.0.2.1",
        "ADD: www.example.com 60 AAAA 2001:db8::1",
        "ADD: shop.example.com 60 A 192.0.2.2",
    )
    return session


def do(console, *lines):
    """Return what the last of *lines* prints; all must succeed."""
    for line in lines:
        reply = ask(console, line)
        assert reply.exit_status == 0, reply.lines
    return list(reply.lines)


def shown(console, words):
    """Return name, type, data and state of what SHOW finds."""
    found = json.loads("".join(ask(JsonSession(console.talk), f"SHOW {words}").lines))
    return [
        (each["name"].partition(".")[0], each["type"], *each["records"], each.get("state"))
        for each in found.get("rrsets", ())
    ]


def test_a_view_has_own_records_hidden_ones_and_those_of_the_base_zone(console):
    do(
        console,
        "ADD: www.example.com 60 A 10.0.0.7 view=office",
        "HIDE www.example.com AAAA view=office",
    )
    dialog(
        console,
        """
        > SHOW www.example.com view=office
        < www.example.com. 60 IN A 10.0.0.7 ; own
        < ; hidden: www.example.com. 60 IN AAAA 2001:db8::1
        > SHOW view=lab www.example.com A
        < www.example.com. 60 IN A 192.0.2.1 ; base zone
        > SHOW www.example.com A
        < www.example.com. 60 IN A 192.0.2.1
        < ; …office
        > SHOW shop.example.com
        < shop.example.com. 60 IN A 192.0.2.2
        """,
    )
    assert shown(console, "example.com AXFR view=office differences") == [
        ("www", "A", "10.0.0.7", "own"),
        ("www", "AAAA", "2001:db8::1", "hidden"),
    ]
    do(console, "REMOVE: www.example.com ANY view=office")
    assert shown(console, "example.com AXFR view=office differences") == []


@pytest.mark.parametrize(
    "line",
    [
        "ADD: view=office zone=example.com x.example.com A 10.0.0.1",
        "ADD: zone=example.com wait=node VIEW=Office x.example.com A 10.0.0.1",
        "REPLACE: zone=example.com x.example.com A 10.0.0.1 view=office reason=why",
    ],
)
def test_the_view_stands_among_the_other_options(console, line):
    do(console, line)
    assert shown(console, "x.example.com view=office") == [("x", "A", "10.0.0.1", "own")]
    assert shown(console, "x.example.com") == []


def test_data_that_looks_like_the_option_stays_data(console):
    do(
        console,
        'ADD: a.example.com TXT "see view=office"',
        "ADD: b.example.com TXT zone=example.com",
        "KV SET colour view=office",
    )
    assert shown(console, "a.example.com") == [("a", "TXT", '"see view=office"', None)]
    assert shown(console, "b.example.com") == [("b", "TXT", '"zone=example.com"', None)]
    assert do(console, "KV GET colour") == ["view=office"]


@pytest.mark.parametrize(
    "line",
    [
        "ADD: www.example.com A 10.0.0.7 view=nobody",
        "ADD: www.example.com A 10.0.0.7 view=",
        "ADD: view=lab www.example.com A 10.0.0.7 view=office",
        "REMOVE: www.example.com A view=nobody",
        "HIDE www.example.com view=nobody",
        "HIDE www.example.com",
        "SHOW www.example.com view=nobody",
        "SHOW www.example.com differences",
        "SHOW www.example.com zone=example.net",
        "EXPORT example.com view=nobody",
        "DROP example.com view=nobody",
        "DROP example.com view=",
        "DROP example.net view=office",
        "DROP",
    ],
)
def test_a_view_that_is_unknown_or_missing_is_an_error(console, line):
    assert ask(console, line).exit_status == 1


def test_a_transaction_changes_several_views_at_once(console):
    do(
        console,
        "BEGIN",
        "ADD: www.example.com 60 A 10.0.0.7 view=office",
        "HIDE shop.example.com view=lab",
        "COMMIT",
    )
    dialog(
        console,
        """
        > HISTORY 1
        < revision …
        <     example.com. serial # -> #
        <       - shop.example.com. …hidden…lab…
        <       + www.example.com. 60 IN A 10.0.0.7 …office…
        """,
    )


def test_show_can_name_the_zone(console):
    do(
        console,
        "ADD: zone=example.com sub.example.com NS ns.example.org.",
        "ADD: x.example.net A 192.0.2.9",
    )
    assert shown(console, "sub.example.com zone=example.com") == [
        ("sub", "NS", "ns.example.org.", None)
    ]
    assert shown(console, "x.example.net zone=example.com") == []


def test_a_private_zone_is_marked_and_other_views_see_the_zone_above(console):
    views = [{**VIEWS[0], "zones": ["a.example.net"]}, VIEWS[1]]
    do(console, "ADD: a.example.net A 10.0.0.1 name-only", "ADD: example.net A 192.0.2.1")
    do(console, "ADD: zone=example.net a.example.net A 192.0.2.1 force")
    do(console, f"SETTINGS views {json.dumps(views)} force")
    assert ["office" in line for line in do(console, "ZONES")] == [False, False, False, True]
    assert shown(console, "a.example.net A view=office") == [("a", "A", "10.0.0.1", "base")]
    assert shown(console, "a.example.net A view=lab") == [("a", "A", "192.0.2.1", "base")]
    assert ask(console, "EXPORT a.example.net view=lab").exit_status == 1


def test_an_exported_view_can_be_loaded_as_another(console, tmp_path):
    do(
        console,
        "ADD: nas.example.com 60 A 10.0.0.7 view=office",
        "HIDE shop.example.com view=office",
        "ADD: old.example.com A 10.0.0.8 view=lab",
    )
    base, text = shown(console, "example.com AXFR"), do(console, "EXPORT example.com view=office")
    (tmp_path / "z").write_text("\n".join([*text, ""]))
    preview = do(console, f"LOAD {tmp_path}/z view=lab dry-run")
    assert sum(line.startswith(("  -", "  +")) for line in preview) == 3
    do(console, f"LOAD {tmp_path}/z view=lab")
    assert shown(console, "example.com AXFR view=lab") == shown(
        console, "example.com AXFR view=office"
    )
    assert shown(console, "example.com AXFR")[1:] == base[1:]
    assert "nothing" in do(console, f"LOAD {tmp_path}/z view=lab")[-1]
    assert ask(console, f"LOAD {tmp_path}/z merge view=lab").exit_status == 1


def test_records_of_a_view_that_is_gone_are_listed_and_can_be_dropped(console):
    do(
        console,
        "ADD: www.example.com A 10.0.0.7 view=office",
        "ADD: www.example.net A 192.0.2.1",
        "HIDE www.example.net view=office",
        f"SETTINGS views {json.dumps(VIEWS[1:])}",
    )
    dialog(
        console,
        """
        > VIEWS
        < lab
        <   networks: 192.168.0.0/16
        < office
        <   …ZONE remove view=office…
        <   … example.com. (1 name), example.net. (1 name)
        """,
    )
    assert shown(console, "www.example.com A view=office") == [("www", "A", "10.0.0.7", "own")]
    do(console, "REMOVE: www.example.com A 10.0.0.9 view=office", "DROP view=office")
    assert do(console, "VIEWS")[2:] == []
    assert len(do(console, "ZONES")) == 3


def test_previews_of_drop_and_undo_show_the_records_of_views(console):
    revision = do(console, "ADD: nas.example.com 60 A 10.0.0.7 view=office")[-1].split()[-1]
    assert any("- nas." in line for line in do(console, f"UNDO {revision} dry-run"))
    preview = do(console, "HIDE shop.example.com view=lab", "DROP example.com dry-run")
    assert any("- nas." in line for line in preview)
    assert not any(line.startswith("  +") for line in preview)
    dropped = do(console, "DROP example.com")[-1].split()[-1]
    assert any("+ nas." in line for line in do(console, f"UNDO {dropped} dry-run"))
    back = do(console, f"UNDO example.com {int(revision) - 1} dry-run")
    assert not any("nas." in line for line in back)


def test_a_pool_shows_where_its_addresses_do(console, node):
    pool = put_pool("www.example.com", {"address": "192.0.2.1"})
    revision = asyncio.run(node.store.change(ME, Edits((pool,)))).revision
    do(console, "ADD: www.example.com A 10.0.0.7 view=office")
    for line, is_told in (
        ("SHOW www.example.com A", True),
        ("SHOW www.example.com A view=lab", True),
        ("SHOW www.example.com A view=office", False),
        ("SHOW shop.example.com", False),
        ("EXPORT example.com", True),
        ("HISTORY 2", True),
        (f"UNDO {revision} dry-run", True),
    ):
        assert any("pool" in each for each in do(console, line)) == is_told, line


def test_views_are_completed(console, node):
    assert complete(VERBS, node, "ADD: www.example.com A 10.0.0.1 vi", "console") == ["view="]
    assert complete(VERBS, node, "SHOW www.example.com view=o", "console") == ["view=office "]
    assert complete(VERBS, node, "HIDE view=office www.example.com ", "console") == ["A ", "AAAA "]
