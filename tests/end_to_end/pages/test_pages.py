"""What the manual tells people to type works, and prints what the manual shows."""

import re

import pytest

from tests.end_to_end.pages.machine import NEEDS, ROOT
from tests.end_to_end.pages.page import read_examples, split_page
from tests.end_to_end.pages.plan import (
    execute,
    find_unexplained,
)
from tests.end_to_end.pages.plans import cluster, home, kubernetes, zones
from tests.end_to_end.pages.reader import Reader
from tests.needs import need

PLANS = zones.PLANS | home.PLANS | cluster.PLANS | kubernetes.PLANS
DOCS = ROOT / "docs"
PAGES = {
    part: text
    for page in sorted(DOCS.rglob("*.md"))
    for part, text in split_page(str(page.relative_to(DOCS)), page.read_text(), PLANS).items()
}
FENCE = re.compile("^[ >]*(?:```|~~~)", re.MULTILINE)


def has_work(page: str) -> bool:
    """Return whether *page* has an example that is not left out."""
    left_out = PLANS[page].left_out
    return not all(any(map(each.has_line, left_out)) for each in read_examples(PAGES[page]))


def test_every_page_with_examples_has_a_plan() -> None:
    assert {page for page, text in PAGES.items() if FENCE.search(text)} == set(PLANS)


@pytest.mark.parametrize("page", PLANS)
def test_every_example_is_run_or_the_plan_says_why_not(page: str) -> None:
    examples = read_examples(PAGES[page])
    assert len(FENCE.findall(PAGES[page])) == 2 * len(examples), "begin ``` at the margin"
    assert find_unexplained(PLANS[page], examples) == []


SOAK_PAGES = ("backup.md", "development/chaos.md", "kubernetes.md")
"""The pages whose examples take too long for CI."""


@pytest.mark.long
@pytest.mark.needs(*NEEDS, "curl", "delv", "dig", "dnssec-verify", "ldns-verify-zone", "nsupdate")
@pytest.mark.parametrize("page", [
    pytest.param(page, marks=[pytest.mark.soak] if page in SOAK_PAGES else [])
    for page in PLANS if page in PAGES and has_work(page)
])  # fmt: skip
def test_what_a_page_says_works(page: str) -> None:
    need(*PLANS[page].needs)
    with Reader(page.partition("#")[0]) as reader:
        reader.examples = read_examples(PAGES[page])
        execute(PLANS[page], reader)
