"""Damage to any file is harmless, is repaired, or raises an alarm whose remedy works."""

import pytest

from tests.end_to_end.damage.__main__ import FAILED, run_role
from tests.end_to_end.damage.trials import ROLES

pytestmark = [pytest.mark.simulated, pytest.mark.long]


@pytest.mark.parametrize("role", ROLES)
def test_no_damage_spreads_or_stays_silent(role):
    outcomes = run_role(role, 1, 9)
    assert outcomes and not outcomes[FAILED]
