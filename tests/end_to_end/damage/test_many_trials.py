"""The trials of `test_trials.py` with many more seeds, in real time."""

import pytest

from tests.end_to_end.damage.__main__ import FAILED, run_role
from tests.end_to_end.damage.trials import ROLES

pytestmark = pytest.mark.soak


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize("first", [10, 107, 204])
def test_no_damage_spreads_or_stays_silent(role, first):
    outcomes = run_role(role, first, first + 96)
    assert outcomes and not outcomes[FAILED]
