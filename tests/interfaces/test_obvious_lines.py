"""The console understands what people type without reading its help."""

import os
import re

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.interfaces.console.ctl import SENT_CHARACTERS_MAX
from dns_node.interfaces.console.ctl_words import with_options
from dns_node.interfaces.console.failed_lines import FailedLines
from dns_node.interfaces.console.json_session import JsonSession
from dns_node.interfaces.console.layout import Terminal
from dns_node.interfaces.console.script_reader import ScriptReader
from dns_node.interfaces.console.session import LONG_LINE_OCTETS_MAX
from dns_node.interfaces.console.transaction_lines import fails_transaction, is_meant_as_begin
from tests.interfaces.fake_node import VERBS, ask, made, session_at
from tests.worlds import WORLD

SYNONYMS = {
    "delete a.example A": "REMOVE: a.example A",
    'create a.example TXT "a  b"': 'ADD: a.example TXT "a  b"',
    "get a.example": "SHOW a.example",
    "get recursion.mode": "SETTINGS recursion.mode",
    "ls": "ZONE list",
    "list a.example": "EXPORT a.example",
    "import db.a replace": "LOAD db.a replace",
    "unblock a.example": "BLOCK remove a.example",
    "version": "STATUS",
    "dnssec status a.example": "DNSSEC a.example",
    "sign a.example": "DNSSEC a.example on",
    "delete zone a.example": "ZONE remove a.example",
    "users rm anna": "ACCOUNT remove anna",
    "update add a.example 300 A 192.0.2.1": "ADD: a.example 300 A 192.0.2.1",
    "REMOVE device Tablet": "DEVICE remove Tablet",
    "DROP VIEW kids": "VIEW remove kids",
    "CACHE clear": "FLUSH all",
    "grep begin": "SEARCH begin",
    "undo last": "UNDO",
    "start transaction": "BEGIN",
    "BEGIN TRANSACTION": "BEGIN",
    "rollback": "ABORT",
    "rndc reload": "RELOAD",
    "who is leader": "STATUS",
    "show mx a.example": "SHOW a.example MX",
    "dig MX a.example": "WHY a.example MX",
    "ADD ZONE: a.example": "ZONE add a.example",
    "rollover example.com zsk": "DNSSEC example.com roll zsk",
    "disable blocking for 5m": "BLOCKING pause for 5m",
}


def meaning(request):
    call = request.invocation
    return request.form, call.path, call.query, call.body


def run(session, *lines):
    return [ask(session, line).exit_status for line in lines]


def said(session, line):
    return "\n".join(ask(session, line).lines)


@pytest.mark.parametrize(("line", "regular"), SYNONYMS.items())
def test_a_synonym_means_the_regular_line_and_keeps_its_options(line, regular):
    expected = VERBS.parse(regular)
    assert meaning(VERBS.parse(line)) == meaning(expected)
    assert is_meant_as_begin(VERBS, line) == (regular == "BEGIN")
    for preview in (with_options(line, ["--dry-run"]), f"{line} --dry-run"):
        request = VERBS.parse(preview)
        assert request.form is expected.form
        assert request.options.is_dry_run == expected.form.is_write


@pytest.mark.parametrize("line", ["SHOW zones", "REMOVE zone A", "ADD record TXT a", "DROP zone"])
def test_a_valid_line_is_not_read_as_a_synonym(line):
    assert VERBS.parse(line).verb.name == line.split()[0]


@pytest.mark.parametrize("line", [
    "delete a.example", "rm -rf a.example", "REMOVE: zone a.example", "ADD client 192.0.2.1",
    "ADD block A b.example", "user revoke viewer", "flushall", "update a.example A 192.0.2.1",
    "drops a.example", "token delete anna", "REMOVE node 192.0.2.1", "ADD client A 192.0.2.0/24",
])  # fmt: skip
def test_an_ambiguous_change_is_not_guessed(line):
    with pytest.raises(InputError):
        VERBS.parse(line)


@pytest.mark.parametrize(("line", "right", "wrong"), [
    ("a.example A", "SHOW a.example A", "ADD"),
    ("a.example A 192.0.2.1", "ADD: a.example A 192.0.2.1", "SHOW"),
    ("SHOW users", "ACCOUNT list", "HELP"),
    ("ADD:a.example:192.0.2.7", "ADD:", "a.example:"),
    ("ADD: a.example:192.0.2.7 A 192.0.2.7", "OK", "UNDO"),
    ("VIEW renmae a", "VIEW rename NAME NEW", "VIEW add"),
    ("HELP secondary", "transfers.secondaries", "verb"),
    ("HELP restore", "dns-node restore", "verb"),
    ("REMOVE: www A", "whole name", "BLOCK"),
])  # fmt: skip
def test_a_reply_offers_only_what_fits(console, line, right, wrong):
    text = said(console, line)
    assert right in text and wrong not in text


def test_help_fits_one_screen():
    assert len(VERBS.help_lines(None)) < 24


@pytest.mark.parametrize("is_json", [False, True])
def test_undo_goes_back_through_the_changes_of_this_console_only(node, console, is_json):
    ours, other = JsonSession(console.talk) if is_json else console, session_at(node)
    run(ours, "KV set a 1", "BEGIN", "KV set a 2", "KV set b 2", "COMMIT")
    assert run(other, "UNDO", "KV set c 3") == [1, 0]
    run(ours, "KV set a 2", "KV set a 9 --dry-run", "KV set a 9 if-revision=1", "UNDO dry-run")
    assert run(ours, "UNDO", "KV get b") == [0, 1]
    assert said(other, "KV get a") == "1"
    assert run(ours, "UNDO", "KV get a", "UNDO", "KV get c") == [0, 1, 1, 0]


@pytest.mark.parametrize(
    "meanwhile", ["", "ADD: c.new.example A 192.0.2.3", "REPLACE: a.new.example A 192.0.2.4"]
)
def test_undo_goes_back_to_before_a_new_zone_unless_others_use_it(node, console, meanwhile):
    run(console, "ADD: a.new.example A 192.0.2.1", "ADD: b.new.example A 192.0.2.2")
    run(session_at(node), meanwhile)
    assert run(console, "UNDO", "UNDO") == [0, 1 if meanwhile else 0]


def test_undo_is_refused_if_another_console_has_changed_the_data(node, console):
    run(console, "KV set b 1", "KV set a 1")
    run(session_at(node), "KV set a 2")
    assert run(console, "UNDO", "UNDO", "KV get b") == [1, 1, 0]


@pytest.mark.parametrize(
    ("line", "is_lost"), [("ACCOUNT add a viewer", False), ("KV set b 1", True)]
)
def test_undo_does_not_skip_a_change_that_it_cannot_reverse(node, console, line, is_lost):
    run(console, "KV set a 1")
    node.replica.is_lost = is_lost
    run(console, line)
    node.replica.is_lost = False
    assert run(console, "UNDO", "KV get a") == [1, 0]


def test_search_finds_records_in_zones_and_views(console):
    made(console)
    run(console, "VIEW add kids 10.0.0.0/8", "ADD: tv.example.com A 192.0.2.1 view=kids",
        "ADD: b.example A 192.0.2.1", 'ADD: c.example TXT "v=spf1 -all"')  # fmt: skip

    run(console, "ADD: b.example A 192.0.2.8", "ADD: d.example A 192.0.2.10")

    def names(line):
        return [each.split()[0] for each in ask(console, line).lines]

    assert sorted(names("SEARCH 192.0.2.1")) == [
        "b.example.",
        "tv.example.com.",
        "www.example.com.",
    ]
    assert names("SEARCH v=spf1 TXT") == ["c.example."]
    assert names("SEARCH 192.0.2.1 limit=1")[1:] == [";"]


def test_local_set_replaces_only_the_values_of_its_type(console):
    run(console, *(f"LOCAL add a.lan {each}" for each in ("10.0.0.1", "10.0.0.2", "fd00::1")))
    run(console, "LOCAL set a.lan 10.0.0.3")
    rows = ask(console, "LOCAL list").lines[1:3]
    assert [row.split()[-1] for row in rows] == ["fd00::1", "10.0.0.3"]


@pytest.mark.parametrize("line", ["ADD: a.example A 1", "SHWO a", "UNDO", "KV set a 1 --dry-run"])
def test_a_failed_transaction_acknowledges_no_further_record(console, line):
    run(console, "BEGIN", line)
    assert console.talk.has_failed_transaction and fails_transaction(VERBS, line)
    assert "192.0.2.1" not in said(console, "ADD: a.example A 192.0.2.1")


def read_script(text):
    source, sink = os.pipe()
    os.write(sink, text.encode())
    os.close(sink)
    with open(source):
        return list(ScriptReader(source, 1000, world=WORLD))


@pytest.mark.parametrize("data", ['( "a;)"\n\t"b" ) ; key', '( ; x)\n; y\n"a;)"\n"b"\n)'])
def test_a_record_continues_inside_parentheses(console, data):
    lines = read_script(f"ADD: a.example TXT {data}\nSHOW a.example TXT")
    assert run(console, *lines) == [0] * (data.count("\n") + 2)
    assert said(console, lines[-1]).endswith('"a;)" "b"')


@pytest.mark.parametrize("text", [
    "ADD: a.example TXT sad :(\nSHOW :)", "KV set a (\n)", '# ADD: a.example TXT ( "a"\n)',
    'ADD: a.example TXT ( "a"\nCOMMIT\n)', 'ADD: a.example TXT ( "a"\nZONES',
    'ADD: a.example TXT ( "a"\nADD: b.example TXT "b" )',
])  # fmt: skip
def test_other_parentheses_join_no_lines(text):
    assert read_script(text) == text.split("\n")


def test_the_summary_numbers_the_failed_lines_and_repeats_no_secret():
    failed = FailedLines()
    for line in ["", "bad", *["good"] * 200, "ACOUNT a tsig hunter2"]:
        failed.note(line, has_failed=line not in ("", "good"))
    _, first, second = failed.take_summary()
    assert "2: bad" in first and "203" in second and "hunter2" not in second
    failed.note("bad", has_failed=True)
    assert failed.take_summary() == []


@pytest.mark.parametrize(("line", "right", "wrong"), [
    ("create token for alice", "HELP ACCOUNT", "record type"),
    ("add forwarder 192.0.2.53", "recursion.upstreams", "forwarder A"),
    ("remove a.example from blocklist", "HELP LIST", "record type"),
    ("add ptr 192.0.2.1 a.example", "1.2.0.192.in-addr.arpa PTR a.example", "ptr A"),
    ("list backups", "dns-node backup", "catalog"),
    ("SET: owner alice", "HELP KV", "zone_dir"),
    ("GET: owner", "KV get owner", "Did you mean"),
    ("DEL: owner", "HELP KV", "owner ANY"),
    ("VIEW: internal 10.0.0.0/8", "VIEW add internal 10.0.0.0/8", "OK"),
    ("DEVICE block 192.0.2.5", "HELP DEVICE", "add block"),
    ("ADD: a.example A 192.0.2.1 view=internal", "VIEW add internal", "setting"),
    ("how do I add a user", "HELP ACCOUNT", "SHOW"),
    ("drain a.example 192.0.2.1", "POOL pause", "not a verb"),
    ("recover", "dns-node recover --force-new-cluster", "dns-node restore"),
    ("HELP recover", "--force-new-cluster", "dns-node restore"),
    ("LIST update", "LIST catalog", "REFUSED"),
])  # fmt: skip
def test_a_line_about_another_feature_gets_a_pointer_to_it(console, line, right, wrong):
    text = said(console, line)
    assert right in text and wrong not in text


def test_a_zone_for_one_local_machine_is_made_with_a_pointer_to_local_names(console):
    assert "LOCAL add printer.lan" in said(console, "ADD: printer.lan A 192.0.2.51")
    assert run(console, "ZONE show printer.lan") == [0]
    assert "LOCAL" not in said(console, "ADD: www.office.lan A 192.0.2.52")


def test_undo_says_what_it_has_brought_back(console):
    made(console)
    run(console, "ADD: www.example.com A 192.0.2.2", "REMOVE: www.example.com A 192.0.2.2")
    assert "+ www.example.com. 60 IN A 192.0.2.2" in said(console, "UNDO")


def test_only_a_terminal_gets_advice_on_the_next_step(node, console):
    made(console)
    terminal = session_at(node, terminal=Terminal(80, False))
    assert "EXPORT example.com" in said(terminal, "SHOW example.com")
    assert "EXPORT" not in said(console, "SHOW example.com")
    assert "UNDO" not in said(terminal, "ZONE remove example.com dry-run")
    assert "UNDO" in said(terminal, "ZONE remove example.com")
    assert run(terminal, "UNDO", "SHOW www.example.com") == [0, 0]


def test_the_summary_counts_the_failed_lines_that_may_have_taken_effect():
    failed = FailedLines()
    for number in range(9):
        failed.note("line", has_failed=True, is_unknown=number < 3)
    assert failed.take_summary()[-1].startswith("3 ")


@pytest.mark.parametrize(
    ("arguments", "record"),
    [
        ("7 A 192.0.2.1", "7.example.com A 192.0.2.1"),
        ("in A 60 192.0.2.1", "in.example.com 60 A 192.0.2.1"),
        ('txt TXT "a b"', 'txt.example.com TXT "a b"'),
        ('@ MX "10 a.example"', "example.com MX 10 a.example"),
        ("www.example.com A 192.0.2.1", "www.example.com A 192.0.2.1"),
    ],
)
def test_the_word_after_the_zone_of_pdnsutil_is_a_name(arguments, record):
    with pytest.raises(InputError, match=f"ADD: {record}$"):
        VERBS.parse(f"pdnsutil add-record example.com {arguments}")


def test_digits_need_no_quotes_where_a_setting_takes_text(console):
    leaders, version = "SETTINGS members.preferred_leaders", "SETTINGS identity.version"
    assert run(console, f"{leaders} add 0", f"{version} 1.10") == [0, 0]
    assert said(console, leaders).endswith('["0"]')
    assert said(console, version).endswith('"1.10"')
    assert run(console, f"{leaders} remove 0") == [0]
    assert said(console, leaders).endswith("[]")


@pytest.mark.parametrize("verb", ["BLOCK", "ALLOW"])
@pytest.mark.parametrize("name", [".mov", "||.mov^", r"(\.|^)mov$", ".a.example"])
def test_the_spelling_that_a_refusal_suggests_is_accepted(console, verb, name):
    suggested = re.findall(r'"([\w.]+)"', said(console, f"{verb} add {name}"))[-1]
    assert run(console, f"{verb} add {suggested}") == [0]


def test_a_line_that_ctl_has_cut_is_too_long_for_the_node():
    assert SENT_CHARACTERS_MAX > LONG_LINE_OCTETS_MAX
