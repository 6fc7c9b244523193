"""Messages as values, and the decoder of the stored ones."""

import ast
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

import dns_node
from dns_node.diagnostics.messages import Hint, Kind, Message, Severity, page_text, split_template
from dns_node.diagnostics.stored_messages import UNLISTED, Note, Reason, StoredWarning, parse_stored

EXAMPLES = {Kind.NUMBER: "7", Kind.NAME: "a\\032b.test.", Kind.FOUND: ".", Kind.WORD: "word"}


@pytest.mark.parametrize("wording", [*Reason, *Note, *StoredWarning])
def test_every_stored_message_is_read_back_from_its_line(wording):
    kinds = {}
    for _, name, kind in split_template("".join(wording.value)):
        kinds.setdefault(name, kind)
    values = [EXAMPLES.get(kind, "two {words}") for name, kind in kinds.items() if name]
    severity = Severity.ERROR if isinstance(wording, Reason) else Severity.NOTE
    found = parse_stored(wording.line(*values), severity)
    assert found == wording.message(*values)
    assert str(found) == wording.line(*values)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        (
            "zone a. has changed since: its serial is 8, not 7",
            Reason.SERIAL_CONFLICT.message("a.", "8", "7"),
        ),
        ("change 2: there is no zone a.", Reason.NO_ZONE.message("a.").replace(change=2)),
        (
            "NOT YET: the change needs schema 5, and the cluster is at 3 until every member runs a "
            "release that reads it. The change was not made.",
            Reason.TOO_NEW.message("5", "3"),
        ),
    ],
)
def test_reasons_are_stored_as_in_earlier_releases(line, message):
    assert (parse_stored(line), str(message)) == (message, line)


@given(st.text())
def test_an_unlisted_line_keeps_its_text(text):
    found = parse_stored(f"new {text}")
    assert (found.code, str(found)) == (UNLISTED, f"new {text}")


def test_a_warning_about_one_of_several_edits_is_still_a_warning():
    stored = "change 2: " + StoredWarning.DIGEST_REMOVED.line("a.")
    found = parse_stored(stored, Severity.NOTE)
    assert (found.severity, found.change) == (Severity.WARNING, 2)
    assert str(found).startswith("warning: ")
    assert parse_stored(str(found), Severity.NOTE) == found


def test_each_interface_gets_its_own_hint():
    message = Message.note(
        "code", "{what} is off", Hint("; write ON", page=". Tick it."), what="{x}"
    )
    assert (str(message), page_text(message)) == ("{x} is off; write ON", "{x} is off. Tick it.")


def test_every_template_in_the_source_gets_its_arguments():
    sources = (path.read_text() for path in Path(dns_node.__file__).parent.rglob("*.py"))
    nodes = (node for text in sources if "Message." in text for node in ast.walk(ast.parse(text)))
    makers = {f"Message.{severity}" for severity in Severity}
    calls = [n for n in nodes if isinstance(n, ast.Call) and ast.unparse(n.func) in makers]
    assert calls
    for call in calls:
        template, given_names = call.args[1], {each.arg for each in call.keywords}
        assert not isinstance(template, ast.JoinedStr), (
            f"an f-string escapes the filter: {ast.unparse(call)}"
        )
        for _, name, kind in (
            split_template(template.value) if isinstance(template, ast.Constant) else ()
        ):
            assert name in {"", *given_names} and kind in {"", *Kind}, ast.unparse(call)
