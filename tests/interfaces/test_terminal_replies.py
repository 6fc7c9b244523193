"""What a person at a terminal gets, and a script does not."""

import re

import pytest

from dns_node.interfaces.console.final_semicolon import without_final_semicolon
from dns_node.interfaces.console.layout import Terminal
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
        "ADD: a.example A 192.0.2.1 dry-run",
    ],
)
def test_a_final_semicolon_is_dropped(line, end):
    assert without_final_semicolon(VERBS, line + end) == line


@pytest.mark.parametrize(
    "line",
    [
        "ADD: a.example TXT v=DMARC1; p=none;",
        "REMOVE: a.example TXT list;",
        "ADD: a.example CAA 0 issue ;",
        "KV set a ;",
        "KV get a;",
    ],
)
def test_a_final_semicolon_in_data_is_kept(line):
    assert without_final_semicolon(VERBS, line) == line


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
