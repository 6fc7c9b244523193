"""What holds for every declared form of every verb."""

import asyncio
import random
import re
import socket
from itertools import groupby

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.diagnostics.errors import InputError
from dns_node.interfaces.console.completion import complete
from dns_node.interfaces.console.layout import Terminal, lay_out
from dns_node.interfaces.console.matching import attempts
from dns_node.service.actions.grammar import Argument, Remainder, leaves
from dns_node.service.actions.replies import DONE
from dns_node.service.actions.tables import table
from dns_node.service.actions.tokens import quote, split_line
from tests.examples import first_is_quick
from tests.features.certificates.conftest import InlineWorld
from tests.interfaces.fake_node import VERBS, FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

FORMS = [form for forms in VERBS.forms.values() for form in forms]
EXAMPLES = {example: form for form in FORMS for example in form.examples}
WRITES = [line for line, form in EXAMPLES.items() if form.is_write and "dry-run" not in line]
DRY_RUNS = ["dry-run", "DRY-RUN", "-dry-run", "—dry-run", "--dryrun", "dry_run",
            "--dry-run=true", "dry-run=yes", "--dry-rn"]  # fmt: skip
PREPARATION = """\
ADD: www.example.com A 192.0.2.1
ADD: example.com MX 10 www.example.com
VIEW add kids 192.168.1.0/24
ACCOUNT add anna viewer
DEVICE add Tablet 192.168.1.7
KV set colour red"""


@pytest.fixture(autouse=True)
def no_hosts(monkeypatch):
    """Keep the examples from reaching the servers that they name."""

    def fail(*_, **__):
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")

    monkeypatch.setattr(socket, "getaddrinfo", fail)


@pytest.fixture(scope="module")
def used(tmp_path_factory):
    node = FakeNode(tmp_path_factory.mktemp("grammar"), world=InlineWorld())
    Client(node, "allow all")  # It gives the node a real loader of zone files.
    for line in PREPARATION.splitlines():
        assert ask(session_at(node), line).exit_status == DONE, line
    yield node
    node.close()


@pytest.fixture(scope="module")
def runner():
    """One event loop for thousands of lines."""
    with asyncio.Runner() as made:
        yield made


def remainder_of(form):
    """Return the position of the argument that takes the rest of the line, and its kind."""
    for at, each in enumerate(leaves(form.patterns[0]), 1):
        if isinstance(each, Argument) and isinstance(each.kind, Remainder):
            return at, each.kind
    return None, None


def test_every_taught_form_has_an_example_that_selects_it():
    assert [each.usage for each in FORMS if each.summary and not each.examples] == []
    for example, form in EXAMPLES.items():
        assert VERBS.parse(example).verb is form.verb
        assert attempts(VERBS.forms[form.verb.name], split_line(example)[1:])[0].form is form, (
            example
        )


def test_every_write_has_a_dry_run():
    assert [f.usage for f in FORMS if f.is_write and "dry-run" not in f.change_options] == []


def one_quick_for_each_verb(lines):
    groups = groupby(lines, lambda line: EXAMPLES[line].verb)
    return [each for _, group in groups for each in first_is_quick(group)]


@pytest.mark.parametrize("example", one_quick_for_each_verb(WRITES))
def test_help_or_a_dry_run_in_any_position_and_spelling_changes_nothing(used, runner, example):
    def state():
        with used.store.snapshot() as snapshot:
            return snapshot.revision(), len(used.replica.commands)

    before, words = state(), [word.raw for word in split_line(example)]
    start, remainder = remainder_of(EXAMPLES[example])
    rng = random.Random(example)
    for at in range(len(words) + 1):
        for option in ["--help", "--dry-run", *rng.sample(DRY_RUNS, 2)]:
            is_in_text = remainder and remainder.is_free_text and start < at < len(words)
            if is_in_text and option[0].isalpha():
                continue  # A comment may speak of a dry-run.
            first, *others = [*words[:at], option, *words[at:]]
            for line, arguments in ((" ".join([first, *others]), ()), (first, others)):
                reply = runner.run(session_at(used).handle(line, "", arguments))
                assert state() == before and not reply.is_quit, (line, arguments)
                assert not reply.lines[-1].startswith("ERROR"), (line, arguments)
    assert VERBS.parse(f"{example} --dry-run").options.is_dry_run


def test_help_after_any_example_explains_the_verb():
    assert {VERBS.parse(f"{example} --help").verb.name for example in EXAMPLES} == {"HELP"}


@pytest.mark.parametrize("word", ["--colour", "colour=red"])
def test_an_unknown_option_is_an_error_that_names_it(word):
    for example, form in EXAMPLES.items():
        if remainder_of(form)[1] is None and form.verb.name not in (
            "HELP",
            "SETTINGS",
            "LOAD",
            "RELOAD",
        ):
            with pytest.raises(InputError, match="colour"):
                pytest.fail(f"{example} {word}: {VERBS.parse(f'{example} {word}')}")


@pytest.mark.parametrize(
    "verb", ["ZONE", "VIEW", "ROUTE", "DEVICE", "ACCOUNT", "POOL", "LIST", "MEMBER"]
)
def test_collections_have_the_same_subcommands(used, verb):
    assert {"list ", "show ", "add ", "remove "} <= set(complete(VERBS, used, f"{verb} ", "ctl"))
    assert ask(session_at(used), f"{verb} list").exit_status == DONE


def test_help_fits_80_columns():
    lines = [line for name in (None, *VERBS.verbs) for line in VERBS.help_lines(name)]
    assert [line for line in lines if len(line) > 80] == []


def test_help_explains_settings_and_finds_verbs_by_a_word(console):
    assert "forwarding" in " ".join(ask(console, "HELP recursion.mode").lines)
    assert "ACCOUNT" in " ".join(ask(console, "HELP token").lines)


def test_every_beginning_of_an_example_can_be_completed(used):
    for example in EXAMPLES:
        for end in re.finditer(r"[ =]|$", example):
            found = complete(VERBS, used, example[: end.end()], "console")
            assert all(each.endswith((" ", "=", "/")) for each in found)


@given(st.text())
def test_quoted_text_is_read_back_as_one_word(text):
    assert [word.text for word in split_line(f"a {quote(text)} b")] == ["a", text, "b"]


cells = st.lists(st.text("ab-\x1b", min_size=1, max_size=12), max_size=12).map(" ".join)


@given(st.lists(st.tuples(cells, cells, cells), min_size=1, max_size=4))
def test_a_table_fits_the_terminal_and_loses_nothing(rows):
    lines = list(table(("X", "Y", "Z"), rows))
    fitted, piped = list(lay_out(lines, Terminal(80, False))), list(lay_out(lines, None))
    assert max(map(len, fitted)) <= 80 and "\x1b" not in "".join(fitted + piped)
    words = [
        sorted(w for w in " ".join(each).split() if w.lower() == w) for each in (fitted, piped)
    ]
    assert words[0] == words[1] and len(piped) == len(lines)


def test_replies_have_colour_only_on_a_terminal(node):
    assert "\x1b[" in ask(session_at(node, terminal=Terminal(80, True)), "KV set a b").lines[-1]
    assert "\x1b" not in ask(session_at(node), "KV set a c").lines[-1]


def test_sentences_are_wrapped_and_records_are_not():
    words = "one two three four five " * 5
    assert max(map(len, lay_out([words], Terminal(80, False)))) <= 80
    data = [f'example.com. 60 IN TXT "{words}"', f'SETTINGS identity "{words}"', "a" * 200]
    assert list(lay_out(data, Terminal(80, False))) == data
