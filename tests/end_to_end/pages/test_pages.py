"""The plans fit the manual: every example is run, or its plan says why not."""

import re

import pytest

from tests.end_to_end.pages.manual import PLANS, TEXTS
from tests.end_to_end.pages.page import read_examples
from tests.end_to_end.pages.plan import find_lost, find_unexplained

FENCE = re.compile("^[ >]*(?:```|~~~)", re.MULTILINE)


def test_every_page_with_examples_has_a_plan() -> None:
    assert {part for part, text in TEXTS.items() if FENCE.search(text)} == set(PLANS)


@pytest.mark.parametrize("part", PLANS)
def test_every_example_is_run_or_the_plan_says_why_not(part: str) -> None:
    examples = read_examples(TEXTS[part])
    assert len(FENCE.findall(TEXTS[part])) == 2 * len(examples), "begin ``` at the margin"
    assert find_unexplained(PLANS[part], examples) == []
    assert find_lost(PLANS[part], examples) == []
