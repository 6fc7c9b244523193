"""Faults that the driver has found in clusters of three nodes stay fixed."""

import pytest

from tests.driver.play import written
from tests.driver.sequences import ON_THREE_NODES
from tests.driver.step import LARGE
from tests.driver.verdict import assert_rules_hold

pytestmark = pytest.mark.needs("namespaces")


@pytest.mark.long
@pytest.mark.parametrize("name", ON_THREE_NODES)
def test_a_fixed_fault_of_three_nodes_does_not_return(name: str) -> None:
    assert_rules_hold(written(LARGE, ON_THREE_NODES[name], nodes=3))
