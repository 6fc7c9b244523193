"""What a person at a terminal gets, and a script does not."""

import re

import pytest

from dns_node.config.shared_settings import in_force
from dns_node.interfaces.console.ctl_words import with_options
from dns_node.interfaces.console.final_semicolon import without_final_semicolon
from dns_node.interfaces.console.layout import Terminal
from dns_node.service.actions.replies import PARSE_ERROR
from tests.interfaces.fake_node import VERBS, ask, session_at


@pytest.mark.parametrize("end", [";", " ; "])
@pytest.mark.parametrize(
    "line",
    [
        "begin",
        "rollback",
        "status",
        "exit",
        "member list",
        "account list",
        "help add",
        "SHOW a.example",
        "BLOCK add a.example",
        "remove node 2",
        "SERVICE add tiktok device=Tablet",
    ],
)
def test_a_final_semicolon_is_dropped(line, end):
    assert without_final_semicolon(VERBS, line + end) == line


@pytest.mark.parametrize(
    "line",
    [
        "ADD: a.example TXT v=DMARC1; p=none;",
        "REMOVE: a.example TXT list;",
        "ADD: a.example CAA 0 issue ca.example;",
        "KV set a ;",
        "KV get a;",
    ],
)
def test_a_final_semicolon_in_data_is_kept(line):
    assert without_final_semicolon(VERBS, line) == line


@pytest.mark.parametrize(
    "line", ["ADD: a.example A 192.0.2.1", "ADD: a.example TXT a", "KV set a b"]
)
def test_a_dry_run_with_a_semicolon_is_a_dry_run(line):
    assert VERBS.parse(without_final_semicolon(VERBS, f"{line} dry-run;")).options.is_dry_run


@pytest.mark.parametrize("line", ["status", "begin", "reload", "member list"])
def test_a_final_semicolon_is_dropped_when_ctl_adds_options(line):
    sent = with_options(f"{line};", ["--dry-run"], is_interactive=True)
    assert without_final_semicolon(VERBS, sent) == with_options(line, ["--dry-run"]).rstrip()


def said(session, line):
    return "\n".join(ask(session, line).lines)


def test_the_end_of_a_rule_is_in_the_time_zone_of_the_schedules(node, console):
    terminal, end = session_at(node, terminal=Terminal(200, False)), "2099-01-31T20:30:00Z"
    for line in (
        "SETTINGS recursion.policy.time_zone Europe/Oslo",
        f"SETTINGS recursion.policy.paused_until {end}",
        f"SETTINGS recursion.policy.blocked_names add a.example until {end}",
        f"ADD: b.example TXT until {end}",
        f"KV set a {end}",
    ):
        assert ask(console, line).exit_status == 0
    for line in ("BLOCKING", "BLOCK list", "DEVICE show 192.0.2.7"):
        assert "21:30" in said(terminal, line) and end not in said(terminal, line)
        assert end in said(console, line)
    for line in ("SETTINGS", "SEARCH b.example", "KV get a"):
        assert end in said(terminal, line)
    assert re.search(r"\d CES?T", said(terminal, "BLOCKING pause"))


def test_only_scripts_get_the_released_prefix_of_a_mistake(node, console):
    prefix, reason = said(console, "whoami").split(": ", 1)
    shown = said(session_at(node, terminal=Terminal(200, False)), "whoami")
    assert f"{prefix}: " == PARSE_ERROR and prefix not in shown and shown.endswith(reason)


@pytest.mark.parametrize("columns", [36, 76])
def test_only_a_word_that_is_wider_than_the_terminal_overflows(node, console, columns):
    ask(console, 'ADD: www.example.com A 192.0.2.1 reason="Ticket 12: the new web server"')
    ask(console, "BLOCK add a.example b.example c.example for 1h")
    terminal = session_at(node, terminal=Terminal(columns, False))
    topics = (f"HELP {name}" for name in ("", "all", "token", *VERBS.verbs))
    for line in (*topics, "HISTORY", "STATUS", "BLOCKING"):
        rows = ask(terminal, line).lines
        for row in (each for each in rows if len(each) > columns):
            assert len(row.split()[-1]) > columns, line
        assert " ".join(rows).split() == said(console, line).split()


@pytest.mark.parametrize("line", ["EXPORT example.com", "KV get a"])
def test_stored_data_is_not_wrapped(node, console, line):
    text = "a sentence that is much wider than this narrow terminal."
    for change in (f'ADD: www.example.com TXT "{text}"', f"KV set a {text}"):
        assert ask(console, change).exit_status == 0
    assert said(session_at(node, terminal=Terminal(36, False)), line) == said(console, line)


def status_of(console, line="STATUS"):
    first, *rows = ask(console, line).lines
    return first, dict(row.split(": ", 1) for row in rows)


def take_over_settings(node):
    with node.store.snapshot() as snapshot:
        node.settings = in_force(node.settings, dict(snapshot.settings()))


def test_status_begins_with_addresses_zones_and_blocking(node, console):
    ask(console, "ADD: www.example.com A 192.0.2.1")
    ask(console, "BLOCK add a.example b.example c.example")
    take_over_settings(node)
    first, found = status_of(console)
    assert first == "healthy"
    assert list(found)[:3] == ["DNS", "web page", "zones"]
    assert found["DNS"] == ", ".join(map(str, node.launch.node.query_loc))
    assert "3" in found["blocking"]
    assert "term" in found and "digest" not in found
    assert {"term", "digest"} <= status_of(console, "STATUS full")[1].keys()


def test_status_shows_that_blocking_is_paused(node, console):
    ask(console, "BLOCK add a.example")
    take_over_settings(node)
    before = status_of(console)[1]["blocking"]
    ask(console, "SETTINGS recursion.policy.paused_until 2099-01-31T20:30:00Z")
    take_over_settings(node)
    assert status_of(console)[1]["blocking"] != before
