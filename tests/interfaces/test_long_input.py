"""Long values of settings get short refusals, for little work."""

import json

import pytest

from tests.interfaces.fake_node import ask
from tests.work import count_calls

BLOCKED = "recursion.policy.blocked_names"


def rules(count):
    return json.dumps([f"||n{number}.example^" for number in range(count)])


@pytest.mark.parametrize(
    "rest",
    [
        f"{BLOCKED} {rules(500)}",
        f"{BLOCKED} add {rules(500)} dry-run",
        f"recursion.policy.allowed_names {rules(500)}",
        f'views [{{"name": "v", "networks": ["any"], "blocked_names": {rules(500)}}}]',
        f'views [{{"{"k" * 20_000}": 1}}]',
    ],
    ids=["set", "add", "ineffective", "view", "key"],
)
def test_a_long_invalid_value_gets_a_short_refusal(console, rest):
    reply = ask(console, f"SETTINGS {rest}")
    assert reply.exit_status == 1 and sum(map(len, reply.lines)) < 5000


@pytest.mark.parametrize("name", [BLOCKED, f"{BLOCKED}x"])
def test_each_word_of_a_refused_line_takes_few_calls(console, name):
    def cost(count):
        return count_calls(lambda: ask(console, f"SETTINGS {name} {rules(count)}"))

    cost(30)
    assert cost(1300) - cost(300) < 20 * 1000


def test_an_option_after_a_long_list_is_obeyed(console):
    names = ", ".join(f"n{number}.example" for number in range(400))
    assert ask(console, f"SETTINGS {BLOCKED} {names} dry-run").exit_status == 0
    assert ask(console, "BLOCK show n7.example").exit_status == 1
