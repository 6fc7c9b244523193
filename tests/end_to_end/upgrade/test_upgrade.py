"""Reports the outcomes of the upgrades. The first test that needs a cluster runs its upgrade."""

from collections.abc import Callable
from functools import cache

import pytest

from tests.end_to_end.upgrade import guarantees, procedure
from tests.end_to_end.upgrade.cluster import unpack_previous_release
from tests.end_to_end.upgrade.procedure import UPGRADE
from tests.end_to_end.upgrade.scenario import SHARED, Outcomes, Scenario, find_scenarios

pytestmark = [pytest.mark.slow, pytest.mark.needs("previous-release", "nsd")]

OutcomesOf = Callable[[str], Outcomes]

SCENARIOS = find_scenarios()


def each_scenario(stage: str) -> pytest.MarkDecorator:
    found = [each for each in SCENARIOS if stage in each.stages]
    return pytest.mark.parametrize("scenario", found, ids=lambda each: each.name)


def each_cluster(is_wanted: Callable[[Scenario], bool]) -> pytest.MarkDecorator:
    """Parametrize by cluster. The ids list the scenarios, so that `-k NAME` selects these too."""
    members: dict[str, list[str]] = {}
    for each in filter(is_wanted, SCENARIOS):
        members.setdefault(each.cluster_name, []).append(each.name)
    return pytest.mark.parametrize("name", members, ids=map("+".join, members.values()))


shared_cluster = each_cluster(lambda each: each.cluster_name == SHARED)


@pytest.fixture(scope="module")
def outcomes_of(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> OutcomesOf:
    """Upgrades a cluster once, with those of its scenarios whose tests are selected."""
    old_release = unpack_previous_release(tmp_path_factory.mktemp("release"))
    calls = (getattr(item, "callspec", None) for item in request.session.items)
    selected = [call.params.get("scenario") for call in calls if call]

    @cache
    def upgrade(name: str) -> Outcomes:
        scenarios = [each for each in SCENARIOS if each.cluster_name == name]
        scenarios = [each for each in scenarios if each in selected] or scenarios
        return procedure.run(scenarios, tmp_path_factory.mktemp("up"), old_release)

    return upgrade


@each_cluster(lambda _: True)
def test_all_nodes_reach_the_new_schema(outcomes_of: OutcomesOf, name: str) -> None:
    outcomes_of(name).report(UPGRADE, UPGRADE)


@each_cluster(lambda each: each.size > 1)
def test_no_change_is_lost_and_no_query_fails(outcomes_of: OutcomesOf, name: str) -> None:
    outcomes_of(name).report("load", UPGRADE)


@each_cluster(lambda each: each.size > 1)
def test_the_new_schema_waits_for_the_last_member(outcomes_of: OutcomesOf, name: str) -> None:
    outcomes_of(name).report("old schema", UPGRADE)


@each_cluster(lambda each: "restored" in each.stages)
def test_a_backup_of_the_previous_release_is_restored(outcomes_of: OutcomesOf, name: str) -> None:
    outcomes_of(name).report("restored", "restored")


@shared_cluster
@pytest.mark.parametrize("step", ["alarms", *guarantees.AFTER_THE_UPGRADE])
def test_the_upgraded_cluster_keeps_its_guarantees(
    outcomes_of: OutcomesOf, name: str, step: str
) -> None:
    outcomes_of(name).report(step, UPGRADE)


@each_scenario("before")
def test_with_the_previous_release(outcomes_of: OutcomesOf, scenario: Scenario) -> None:
    outcomes_of(scenario.cluster_name).report(f"{scenario.name} before", UPGRADE)


@each_scenario("mixed")
def test_with_both_releases(outcomes_of: OutcomesOf, scenario: Scenario) -> None:
    outcomes_of(scenario.cluster_name).report(f"{scenario.name} mixed", UPGRADE)


@each_scenario("after")
def test_after_the_upgrade(outcomes_of: OutcomesOf, scenario: Scenario) -> None:
    outcomes_of(scenario.cluster_name).report(f"{scenario.name} after", UPGRADE)


@each_scenario("restored")
def test_after_a_restore(outcomes_of: OutcomesOf, scenario: Scenario) -> None:
    outcomes_of(scenario.cluster_name).report(f"{scenario.name} restored", "restored")


@each_scenario("unverified")
def test_after_a_restore_without_the_key(outcomes_of: OutcomesOf, scenario: Scenario) -> None:
    outcomes_of(scenario.cluster_name).report(f"{scenario.name} unverified", "unverified")
