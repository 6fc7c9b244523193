"""Lines that scripts send to release 1.0.0 keep their meaning, and their answer's first word."""

import pytest

from dns_node.interfaces.console.session import Session
from tests.interfaces.fake_node import VERBS, ask


@pytest.mark.parametrize(
    "line",
    [
        'ADD: a.example A 192.0.2.1 wait=all reason="a longer test"',
        'ADD: a.example TXT "two words" "and more"',
        r'ADD: a.example TXT " a \" dry-run " plain',
        'ADD: a.example CAA 0 issue "ca.example; account=1"',
        'ACCOUNT web "allow read" "allow update on a.example"',
    ],
)
def test_a_line_that_the_shell_splits_at_spaces_means_the_same(line: str) -> None:
    verb, *arguments = line.split(" ")
    typed, split = VERBS.parse(line), VERBS.parse(verb, arguments=arguments)
    assert (split.invocation.body, split.options) == (typed.invocation.body, typed.options)


@pytest.mark.parametrize(
    ("before", "line", "detail"),
    [
        ("ACCOUNT anna viewer", "ACCOUNT anna delete", "allow read"),
        ("ACCOUNT pc allow update principals a@A", "ACCOUNT pc allow update principals b@A", "a@A"),
        ("POOL p.a.example 192.0.2.1 ttl=77", "POOL p.a.example 192.0.2.1 ttl=88", "ttl=77"),
        ("VIEW add kids 10.0.0.0/8", "SETTINGS views.kids.networks 10.1.0.0/16", "10.0.0.0/8"),
        ("BLOCK x.example", "BLOCK y.example dry-run", "y.example"),
        ("", "SETTINGS default_ttl_s 777 dry-run", "777"),
    ],
)
def test_details_follow_ok_in_a_pipe(console: Session, before: str, line: str, detail: str) -> None:
    for each in ("ADD: a.example TXT x", before):
        assert ask(console, each).exit_status == 0
    (answer,) = ask(console, line).lines
    assert answer.startswith("OK ") and detail in answer


@pytest.mark.parametrize("text", ["list", "show me", "del mar", "add on", "remove"])
def test_the_text_of_a_setting_may_begin_with_a_keyword(console: Session, text: str) -> None:
    ask(console, f"SETTINGS identity.version {text}")
    assert ask(console, "SETTINGS").lines == (f'SETTINGS identity.version "{text}"',)


def test_a_list_is_edited_after_an_equals_sign(console: Session) -> None:
    for edit in ("=10.0.0.0/8", "=add 192.0.2.0/24", " = remove 10.0.0.0/8"):
        assert ask(console, f"SETTINGS access.recursion{edit}").exit_status == 0
    assert ask(console, "SETTINGS").lines == ('SETTINGS access.recursion ["192.0.2.0/24"]',)
