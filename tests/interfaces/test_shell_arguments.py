"""Text and options are told apart in shell arguments as they are in a typed line."""

import pytest

from dns_node.cli.ctl_command import sort_arguments
from dns_node.interfaces.console.session import Session
from tests.interfaces.fake_node import VERBS, ask


@pytest.mark.parametrize(
    "line",
    [
        'ADD: a.example A 192.0.2.1 wait=all reason="a longer test"',
        'ADD: a.example TXT "two words" "and more"',
        r'ADD: a.example TXT " a \" dry-run " plain',
        'ADD: a.example CAA 0 issue "ca.example; account=1"',
        'ACCOUNT add web "allow read" "allow update on a.example"',
    ],
)
def test_a_line_that_the_shell_splits_at_spaces_means_the_same(line: str) -> None:
    verb, *arguments = line.split(" ")
    typed, split = VERBS.parse(line), VERBS.parse(verb, arguments=arguments)
    assert (split.invocation.body, split.options) == (typed.invocation.body, typed.options)


@pytest.mark.parametrize("text", ["list", "show me", "del mar", "add on", "remove"])
def test_the_text_of_a_setting_may_begin_with_a_keyword(console: Session, text: str) -> None:
    ask(console, f"SETTINGS identity.version {text}")
    assert ask(console, "SETTINGS").lines == (f'SETTINGS identity.version "{text}"',)


@pytest.mark.parametrize(
    "head",
    ["KV SET k", "COMMENT a.example A", "ADD: a.example 60 TXT", "SETTINGS identity.version"],
)
@pytest.mark.parametrize(
    "text",
    ["closed -- back soon", "a --", "ping -c 3 gateway", "ping -c 3", "pods -o wide", "df -h /",
     "tail -n 5 log", "get -o json pods", "push --force origin", "a --reason b c", "use --verbose"],
)  # fmt: skip
def test_text_is_stored_whole(head: str, text: str) -> None:
    expected = VERBS.parse(f"{head} -- {text}").invocation.body
    line = f"{head} {text} reason=x"
    own, _, (verb, *arguments) = sort_arguments(line.split())
    assert not own
    for request in (VERBS.parse(line), VERBS.parse(verb, arguments=arguments)):
        assert (request.invocation.body, request.options.reason) == (expected, "x")


@pytest.mark.parametrize(
    "line",
    ["KV SET -n 1 k v", "KV SET k -n 1 v", "KV SET k a b -n 1 --reason x wait=all",
     "ADD: a.example MX 10 -n 1 mx.example", "ADD: a.example TXT a -n 1 --view kids"],
)  # fmt: skip
def test_an_option_of_ctl_outside_a_text_is_not_data(line: str) -> None:
    assert sort_arguments(line.split()).own == ["-n=1"]


def test_a_value_may_begin_like_an_option(console: Session) -> None:
    ask(console, "KV SET k reason=disk state=full")
    assert ask(console, "KV GET k").lines == ("reason=disk state=full",)
