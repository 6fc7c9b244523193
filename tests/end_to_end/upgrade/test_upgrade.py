"""A cluster of the previous release is upgraded node by node, under load, and loses nothing."""

import pytest

from tests.end_to_end.upgrade import scenarios
from tests.end_to_end.upgrade.releases import PREVIOUS
from tests.end_to_end.upgrade.reports import each_step, upgrader
from tests.end_to_end.upgrade.scenario import find_scenarios

pytestmark = [pytest.mark.slow, pytest.mark.needs("previous-release", "venv", "nsd")]

SCENARIOS = find_scenarios(scenarios)


@pytest.fixture(scope="module")
def outcomes_of(request, tmp_path_factory):
    return upgrader(SCENARIOS, PREVIOUS, request.session, tmp_path_factory)


@each_step(SCENARIOS, PREVIOUS)
def test_the_rolling_upgrade_passes_each_step(outcomes_of, cluster, step, within, scenario):
    outcomes_of(cluster).report(step, within)
