"""The manual, cut into the parts that have plans, and the sessions in which they run.

A part is named "PAGE" or "PAGE#ANCHOR", and ends where the next part begins. Starting a node costs
more than most pages do, so a session runs several parts in order on one machine.
"""

from collections.abc import Iterable

import pytest

from tests.end_to_end.pages.machine import NEEDS, ROOT
from tests.end_to_end.pages.page import read_examples, split_page
from tests.end_to_end.pages.plan import execute
from tests.end_to_end.pages.plans import cluster, home, interfaces, kubernetes, zones
from tests.end_to_end.pages.reader import Reader
from tests.needs import need

DOCS = ROOT / "docs"
PLANS = zones.PLANS | interfaces.PLANS | home.PLANS | cluster.PLANS | kubernetes.PLANS
TEXTS = {
    part: text
    for page in sorted(DOCS.rglob("*.md"))
    for part, text in split_page(str(page.relative_to(DOCS)), page.read_text(), PLANS).items()
}
SOAK_PARTS = ("guides/backup.md", "development/chaos.md", "guides/kubernetes.md")
"""The parts whose examples take too long for CI."""
MARKS = [
    pytest.mark.long,
    pytest.mark.needs(
        *NEEDS, "curl", "delv", "dig", "dnssec-verify", "ldns-verify-zone", "nsupdate"
    ),
]


def each_session(parts: Iterable[str], *shared: tuple[str, ...]) -> pytest.MarkDecorator:
    """Parametrize a test with the *shared* sessions, and one more for each of the other *parts*."""
    alone = [
        (part,) for part in parts if _has_work(part) and not any(part in each for each in shared)
    ]
    return pytest.mark.parametrize("session", [
        pytest.param(each, id="+".join(each), marks=[pytest.mark.soak] * (each[0] in SOAK_PARTS))
        for each in (*shared, *alone)
    ])  # fmt: skip


def _has_work(part: str) -> bool:
    """Return whether *part* has an example that is not left out."""
    examples = read_examples(TEXTS.get(part, ""))
    return not all(any(map(each.has_line, PLANS[part].left_out)) for each in examples)


def run_session(session: tuple[str, ...]) -> None:
    """Run the examples of these parts on a new machine; AssertionError if one fails."""
    need(*(program for part in session for program in PLANS[part].needs))
    with Reader("README.md") as reader:
        for part in session:
            execute(PLANS[part], read_examples(TEXTS[part]), reader)
