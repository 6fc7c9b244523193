"""Shell arguments that are invalid as one word each are read as release 1.0.0 read them."""

import shlex

import pytest

from tests.interfaces.fake_node import VERBS


@pytest.mark.parametrize(
    "line",
    ["KV 'SET k v'", "KV SET 'k v'", "ADD: a.example A 192.0.2.1 ';' note",
     "ADD : a.example A 192.0.2.1", """SETTINGS 'access.query ["::1"]'"""],
)  # fmt: skip
def test_arguments_mean_the_same_as_the_joined_line(line: str) -> None:
    verb, *arguments = words = shlex.split(line)
    joined = VERBS.parse(" ".join(words))
    assert VERBS.parse(verb, arguments=arguments).invocation.body == joined.invocation.body
