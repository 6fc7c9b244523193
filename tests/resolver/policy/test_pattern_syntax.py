"""Regular expressions about names: what they match, and that nobody can make them slow."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.resolver.policy.pattern_syntax import PatternError, PatternSet, translate
from tests.resolver.policy.policy_zones import PATTERN_EXAMPLES, list_zone, play, policy_of

ATOMS = st.sampled_from(["a", "b", "-", r"\.", ".", "[ab]", "[^a]", "[a-c-]", r"\d", r"\w"])
PARTS = st.recursive(
    ATOMS,
    lambda inner: st.one_of(
        st.lists(inner, max_size=4).map("".join),
        st.lists(inner, max_size=3).map(lambda ways: f"({'|'.join(ways)})"),
        st.tuples(inner, st.sampled_from(["*", "+", "?", "{2}", "{1,3}", "{2,}", "*?"])).map(
            lambda pair: f"(?:{pair[0]}){pair[1]}"
        ),
    ),
    max_leaves=8,
)
EXPRESSIONS = st.builds(
    "{}(?:{}){}".format,
    st.sampled_from(["", "^", r"(^|\.)"]),
    PARTS,
    st.sampled_from(["", "$", r"(-|$)"]),
)
NAMES = st.text("abc-.1", min_size=1, max_size=8)


def compiled(texts):
    return PatternSet(list(map(translate, texts)))


@given(st.lists(EXPRESSIONS, min_size=1, max_size=4), NAMES)
def test_all_expressions_at_once_match_as_the_library_does_one_by_one(texts, name):
    matching = {number for number, text in enumerate(texts) if re.search(text, name)}
    assert compiled(texts).find_all(name.encode()) == matching


def test_the_number_is_that_of_the_expression():
    patterns = compiled([r"^ads\d+\.", r"(^|\.)track", r"-trk\.example$"])
    names = ["ads12.example", "www.tracker.example", "any-trk.example", "loads1.example"]
    assert [patterns.find_all(name.encode()) for name in names] == [{0}, {1}, {2}, set()]


@pytest.mark.parametrize(
    "text",
    ["(a", "a)", "[a", "*a", r"a\b", "(?=a)a", "(?!a)b", "a{x}", "a{1000}", r"a\1", "a" * 256,
     "(" * 60 + ")" * 60, "((a{99}){99}){99}", "\\", "[[:nothing:]]", r"\<a"],
)  # fmt: skip
def test_what_is_not_understood_is_refused(text):
    with pytest.raises(PatternError):
        translate(text)


def test_an_expression_from_an_enemy_takes_no_longer_than_others():
    patterns = compiled(["(a*)*$b", "(a|a)*c", "(.*)*(.*)*(.*)*x", "^(([a-z])+.)+b$"])
    assert not patterns.find_all(b"a" * 250)


@pytest.mark.parametrize(("text", "matching", "other"), PATTERN_EXAMPLES)
def test_syntax_on_which_libraries_disagree_has_one_meaning(text, matching, other):
    patterns = compiled([text])
    assert (patterns.find_all(matching), patterns.find_all(other)) == ({0}, set())


@pytest.mark.long
def test_a_list_of_4000_expressions_blocks_its_names():
    policy = policy_of(list_zone(*(f"/^(.+[-_.])?ad{n}x[0-9]*[-_.]/" for n in range(4000))))
    for number in (0, 7, 3999):
        assert play(policy, f"cdn-eu.static.ad{number}x.example.")[0].is_rewritten
