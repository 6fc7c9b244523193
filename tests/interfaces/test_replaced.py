"""The reply to a change says what it removed or replaced."""

import pytest

from tests.interfaces.fake_node import ask, made, session_at
from tests.interfaces.http.conftest import Client

KIDS = 'SETTINGS views [{"name": "kids", "networks": ["10.1.0.0/16"]}]'
OFFICE = 'SETTINGS views [{"name": "office", "networks": ["10.2.0.0/16"]}]'
COMMENT = "COMMENT www.example.com A the shop"


def said(console, *lines):
    replies = [ask(console, line) for line in lines]
    assert not any(each.exit_status for each in replies), replies
    return "\n".join(replies[-1].lines)


@pytest.mark.parametrize(
    ("lines", "old"),
    [
        (["REPLACE: www.example.com A 192.0.2.2"], "192.0.2.1"),
        (["ADD: www.example.com 90 A 192.0.2.2"], "60 A 192.0.2.1"),
        (["BEGIN", "REMOVE: www.example.com ANY", "COMMIT"], "192.0.2.1"),
        (["DROP example.com force"], "192.0.2.1"),
        (["REPLACE: example.com SOA a.example. b.example. 1 7200 900 99999 60"], "hostmaster"),
        ([COMMENT, "COMMENT www.example.com A other"], "the shop"),
        ([COMMENT, "REMOVE: www.example.com A"], "the shop"),
        (["KV SET colour blue", "KV SET colour green"], "blue"),
        (["SETTINGS default_ttl_s 777", "SETTINGS default_ttl_s default"], "777"),
        ([KIDS, OFFICE], "kids"),
        ([KIDS, OFFICE.replace("office", "kids")], "10.1.0.0/16"),
    ],
)
def test_a_change_and_its_dry_run_show_the_old_data(console, lines, old):
    made(console)
    assert old in said(console, *lines[:-1], f"{lines[-1]} dry-run")
    assert old in said(console, *lines)


def test_an_answer_of_one_line_stays_one_line_with_the_revision_at_both_ends(node):
    script = session_at(node, "ctl")
    revision = int(said(script, "KV SET colour blue").removeprefix("OK revision "))
    (line,) = ask(script, f"UNDO {revision}").lines
    assert line.startswith(f"OK revision {revision + 1} ")
    assert line.endswith(f" revision {revision + 1}") and "blue" in line


def test_a_secret_setting_is_not_shown(console):
    lines = (f"SETTINGS alarms.webhook http://127.0.0.1:9/secret{number}" for number in (1, 2))
    assert "secret" not in said(console, *lines)


def test_the_reply_to_a_large_change_is_short(console):
    for value in ("a" * 1000, "b"):
        text = said(console, "BEGIN", *(f"KV SET k{n} {value}" for n in range(60)), "COMMIT")
    assert "aaa" in text and len(text) < 8000


def test_http_shows_old_values_only_to_accounts_that_may_read_them(node):
    reader, writer = Client(node, "allow all"), Client(node, "allow keys", name="writer")
    assert "replaced" not in reader.ask("PUT", "/v1/keys/k", {"value": "blue"})[1]
    assert "blue" in reader.ask("PUT", "/v1/keys/k", {"value": "green"})[1]["replaced"][0]
    status, reply = writer.ask("PUT", "/v1/keys/k", {"value": "pink"})
    assert status == 200 and "replaced" not in reply
