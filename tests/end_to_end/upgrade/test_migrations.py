"""A stopped cluster of release 1.4 starts on this release, and its data keeps its meaning."""

import pytest

from tests.end_to_end.upgrade import migrations
from tests.end_to_end.upgrade.releases import RELEASE_1_4
from tests.end_to_end.upgrade.reports import each_step, upgrader
from tests.end_to_end.upgrade.scenario import find_scenarios

pytestmark = [pytest.mark.slow, pytest.mark.needs("previous-release")]

SCENARIOS = find_scenarios(migrations)


@pytest.fixture(scope="module")
def outcomes_of(request, tmp_path_factory):
    return upgrader(SCENARIOS, RELEASE_1_4, request.session, tmp_path_factory)


@each_step(SCENARIOS, RELEASE_1_4)
def test_the_migration_passes_each_step(outcomes_of, cluster, step, within, scenario):
    outcomes_of(cluster).report(step, within)
