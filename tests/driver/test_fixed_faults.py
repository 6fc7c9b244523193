"""Faults that the driver has found stay fixed."""

import pytest

from tests.driver.names import FILED
from tests.driver.play import written
from tests.driver.sequences import SEQUENCES
from tests.driver.verdict import assert_rules_hold

pytestmark = pytest.mark.needs("namespaces")


@pytest.mark.long
@pytest.mark.parametrize(("tier", "name"), [(t, name) for t in SEQUENCES for name in SEQUENCES[t]])
def test_a_fixed_fault_does_not_return(tier: str, name: str) -> None:
    plan = written(tier, SEQUENCES[tier][name], file_zones=(FILED, "parked.example"))
    assert len(assert_rules_hold(plan).done) == len(plan.steps)
