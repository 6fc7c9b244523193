"""Damage to any file is harmless, is repaired, or raises an alarm whose remedy works."""

import pytest

from tests.end_to_end.damage.__main__ import FAILED, run_role
from tests.end_to_end.damage.trials import ROLES

SHORT = pytest.param(1, 9, marks=pytest.mark.slow)
LONG = [pytest.param(at, at + 96, marks=pytest.mark.soak) for at in (10, 107, 204)]


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize("first, last", [SHORT, *LONG])
def test_no_damage_spreads_or_stays_silent(role, first, last):
    outcomes = run_role(role, first, last)
    assert outcomes and not outcomes[FAILED]
