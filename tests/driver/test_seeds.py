"""The general rules hold when features and faults are mixed at random."""

import pytest

from tests.driver.play import draw
from tests.driver.step import CLOCKS, FAST, FAULTS, LARGE
from tests.driver.verdict import assert_rules_hold

pytestmark = pytest.mark.needs("namespaces")

SEEDS = {FAST: range(1, 9), FAULTS: (1,), CLOCKS: (1,), LARGE: ()}
SOAK_SEEDS = {
    FAST: (*range(9, 25), *range(100, 200)),
    FAULTS: (2, 3, *range(100, 130)),
    CLOCKS: (2, 3, *range(100, 130)),
    LARGE: range(100, 110),
}


@pytest.mark.parametrize(
    ("tier", "seed"),
    [
        pytest.param(tier, seed, marks=mark)
        for table, mark in ((SEEDS, pytest.mark.long), (SOAK_SEEDS, pytest.mark.soak))
        for tier, seeds in table.items()
        for seed in seeds
    ],
)
def test_the_rules_hold_after_random_steps(tier: str, seed: int) -> None:
    assert_rules_hold(draw(tier, seed))
