"""A node answers each client as the resolver that it imported does, also during a pause."""

from pathlib import Path

import pytest

from tests.end_to_end.old_resolvers.comparison import GENERATORS, compare

pytestmark = [pytest.mark.long, pytest.mark.needs("root", "netns")]


@pytest.mark.parametrize(
    "program", [pytest.param(each, marks=pytest.mark.needs(each)) for each in GENERATORS]
)
def test_generated_configurations_give_the_same_answers(program: str, tmp_path: Path) -> None:
    faults = compare(program, (1, 2, 3), tmp_path).faults
    assert not faults, "\n".join(faults[:30])
