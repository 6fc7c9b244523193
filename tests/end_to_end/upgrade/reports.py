"""Turns the steps of an upgrade into tests. The first test of a cluster runs its upgrade."""

from collections.abc import Callable
from functools import cache

import pytest

from tests.end_to_end.upgrade import guarantees, procedure
from tests.end_to_end.upgrade.procedure import UPGRADE
from tests.end_to_end.upgrade.releases import PREVIOUS, Release, install
from tests.end_to_end.upgrade.scenario import SHARED, Outcomes, Scenario


def each_step(scenarios: list[Scenario], old: Release) -> pytest.MarkDecorator:
    """Parametrize by the `step` of a `cluster`, the step that it runs `within`, and its `scenario`.
    The ids of a whole cluster's steps list its scenarios, so that `-k NAME` selects these too."""
    cases = []
    for name in dict.fromkeys(each.cluster_name for each in scenarios):
        members = [each for each in scenarios if each.cluster_name == name]
        steps = [UPGRADE]
        steps += ["load", "old schema"] if old == PREVIOUS and members[0].size > 1 else []
        steps += ["alarms", *guarantees.after_the_upgrade(old)] if name == SHARED else []
        steps += ["restored"] if any("restored" in each.stages for each in members) else []
        names = "+".join(each.name for each in members)
        cases += [pytest.param(name, s, _around(s), None, id=f"{s}: {names}") for s in steps]
        cases += [
            pytest.param(name, step, _around(stage), each, id=step)
            for each in members
            for stage in each.stages
            for step in [f"{each.name} {stage}"]
        ]
    return pytest.mark.parametrize(("cluster", "step", "within", "scenario"), cases)


def _around(stage: str) -> str:
    return stage if stage in ("restored", "unverified") else UPGRADE


def upgrader(
    scenarios: list[Scenario],
    old: Release,
    session: pytest.Session,
    folders: pytest.TempPathFactory,
) -> Callable[[str], Outcomes]:
    """Return a function that upgrades a cluster once, with its scenarios that have a test in the
    *session*."""
    installed = install(old, folders.mktemp("release"))
    calls = (getattr(item, "callspec", None) for item in session.items)
    selected = [call.params.get("scenario") for call in calls if call]

    @cache
    def upgrade(name: str) -> Outcomes:
        members = [each for each in scenarios if each.cluster_name == name]
        members = [each for each in members if each in selected] or members
        return procedure.run(members, folders.mktemp("up"), installed)

    return upgrade
