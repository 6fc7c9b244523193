"""What a person at a terminal gets, and a script does not."""

import pytest

from dns_node.interfaces.console.final_semicolon import without_final_semicolon
from tests.interfaces.fake_node import VERBS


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
