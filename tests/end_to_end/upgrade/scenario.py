"""Finds the scenarios, calls their hooks and keeps the outcomes."""

import pkgutil
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from importlib import import_module
from types import ModuleType

import pytest

from tests.end_to_end.upgrade.cluster import UpgradeCluster

SHARED = "shared"
"""The name of the cluster of the scenarios that don't ask for their own."""

_HOOKS = {
    "before": "prepare",
    "mixed": "check_mixed",
    "after": "check",
    "restored": "check",
    "unverified": "check_unverified",
}
_FAILURES = Exception, pytest.fail.Exception, pytest.skip.Exception


@dataclass(frozen=True)
class Scenario:
    """A module of `scenarios` or `migrations`."""

    name: str
    module: ModuleType

    @property
    def cluster_name(self) -> str:
        """The name of the cluster in which the scenario runs."""
        return self.name if hasattr(self.module, "OWN_CLUSTER") else SHARED

    @property
    def size(self) -> int:
        """The number of nodes in that cluster."""
        return getattr(self.module, "OWN_CLUSTER", 3)

    @property
    def stages(self) -> dict[str, str]:
        """The name of the hook for each stage in which the scenario takes part."""
        hooks = dict(_HOOKS)
        if self.size == 1:
            del hooks["mixed"]
        if not getattr(self.module, "IS_RESTORED", True):
            del hooks["restored"]
        return {stage: hook for stage, hook in hooks.items() if hasattr(self.module, hook)}


def find_scenarios(scenarios: ModuleType) -> list[Scenario]:
    """Import all modules of the package *scenarios*."""
    names = [each.name for each in pkgutil.iter_modules(scenarios.__path__)]
    modules = [f"{scenarios.__name__}.{name}" for name in names]
    pytest.register_assert_rewrite(*modules)
    found = list(map(Scenario, names, map(import_module, modules), strict=False))
    for each in found:
        assert "after" in each.stages, f"the scenario {each.name} has no function `check`"
        assert each.size in (1, 3), f"OWN_CLUSTER of the scenario {each.name} must be 1 or 3"
    return found


@dataclass
class Outcomes:
    """The results of the steps of one upgrade, which the tests report afterwards."""

    scenarios: list[Scenario]
    _errors: dict[str, BaseException | None] = field(default_factory=dict)
    _notes: dict[str, dict[str, object]] = field(default_factory=dict)

    @contextmanager
    def recording(self, step: str, cluster: UpgradeCluster) -> Iterator[None]:
        """Keep the first exception of *step* instead of raising it."""
        self._errors.setdefault(step, None)
        try:
            yield
        except _FAILURES as error:
            error.add_note(cluster.describe())
            self._errors[step] = self._errors[step] or error

    def run_hooks(self, stage: str, cluster: UpgradeCluster) -> None:
        """Call each scenario's hook for *stage*, unless its preparation has failed."""
        for each in self.scenarios:
            if hook := each.stages.get(stage):
                step = f"{each.name} {stage}"
                if error := self._errors.get(f"{each.name} before"):
                    self._errors[step] = error
                    continue
                cluster.notes = self._notes.setdefault(each.name, {})
                with self.recording(step, cluster):
                    getattr(each.module, hook)(cluster)

    def report(self, step: str, within: str) -> None:
        """Raise the exception of *step*. If it never ran, raise that of the step around it."""
        if error := self._errors[step if step in self._errors else within]:
            raise error
        assert step in self._errors, f"{step} never ran"
