"""Selects the tests of a CI run, so that it ends in time, and prints the selection.

The cheap modules and those in `ALWAYS` always run. The rest of the budget goes to heavy modules:
first those near the change, and then others, in an order that differs with each commit.

Its argument is a folder for the results: `modules`; `postponed`, the number of near modules that
are left out; and `needs`, which has the names from tests/needs.py that the modules mention, and
`rust` if the Rust code has changed.
"""

import math
import os
import subprocess
import sys
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from pathlib import Path
from random import Random

from scripts.lib.changed_tests import Sources, base_commit, changed_files
from tests.areas import near_paths
from tests.costs import declared_marks, recorded
from tests.needs import CONDITIONS

BUDGET_S = 2000
"""What all selected modules may cost, by tests/costs.txt."""
RUST_CHECKS_S = 350
"""The share of the budget that the Rust linter and the fuzzer take when they run."""
CHEAP_S = 6
ALWAYS = (
    "tests/driver/test_three_nodes.py",
    "tests/end_to_end/pages/test_block_ads.py",
    "tests/end_to_end/test_released.py",
    "tests/end_to_end/test_serve.py",
    "tests/end_to_end/upgrade/test_in_place.py",
    "tests/end_to_end/upgrade/test_upgrade.py",
    "tests/page/test_zones.py",
    "tests/test_architecture.py",
    "tests/test_ci.py",
    "tests/test_documents.py",
    "tests/test_generated_files.py",
    "tests/test_messages.py",
    "tests/test_world_rule.py",
)
"""The rolling upgrade, the data of all releases, a module of each main suite, and the rules for all
files."""


@dataclass(frozen=True)
class Selection:
    """The test modules of a run. *postponed* are near the change, but exceed the budget."""

    always: list[str]
    near: list[str]
    in_rotation: list[str]
    postponed: list[str]


def select(
    costs: Mapping[str, float],
    nearness: Mapping[str, float],
    rng: Random,
    budget_s: float = BUDGET_S,
) -> Selection:
    """Choose among the modules in *costs*, the nearest first."""
    always = [each for each in costs if costs[each] < CHEAP_S or each in ALWAYS]
    left_s = budget_s - sum(costs[each] for each in always)
    heavy = sorted(costs.keys() - always)
    rng.shuffle(heavy)
    heavy.sort(key=lambda each: -nearness[each])
    selection = Selection(always, [], [], [])
    for module in heavy:
        if costs[module] <= left_s:
            left_s -= costs[module]
            (selection.near if nearness[module] else selection.in_rotation).append(module)
        elif nearness[module]:
            selection.postponed.append(module)
    return selection


def nearness_of(module: str, changed: Collection[str], helpers: Collection[Path]) -> float:
    """Return how near the *changed* files are to *module*, which uses *helpers*; 0 if none is.
    A file counts for more if the area that it is in is narrow."""
    if module in changed:
        return math.inf
    areas = sorted((*near_paths(module), *map(str, helpers)), key=len, reverse=True)
    return sum(next((len(each) for each in areas if name.startswith(each)), 0) for name in changed)


def _git(*words: str) -> str:
    return subprocess.check_output(("git", *words), text=True).strip()


def _base() -> str:
    """Return the commit before the change. On the main branch, nothing says where a push began,
    so the change is that of the day before the last commit."""
    if _git("rev-parse", "--revs-only", (given := os.environ.get("CI_BASE", "")) + "^{commit}"):
        return given
    if (base := base_commit()) not in ("HEAD", _git("rev-parse", "HEAD")):
        return base
    day_before = int(_git("log", "-1", "--format=%ct")) - 86_400
    return _git("rev-list", "-1", f"--before={day_before}", "HEAD") or "HEAD"


def main(results: Path) -> None:
    """Print the selection, and write it into the folder *results*."""
    changed, sources = set(map(str, changed_files(_base()))), Sources()
    modules = [each for each in sources.tests if "soak" not in declared_marks(each)]
    helpers = {str(each): sources.helpers_of(each) for each in modules}
    costs = {each: sum(recorded().get(each, ())) for each in helpers}
    nearness = {each: nearness_of(each, changed, helpers[each]) for each in costs}
    has_rust = any(name.startswith("native/") for name in changed)
    budget_s = BUDGET_S - RUST_CHECKS_S * has_rust
    selection = select(costs, nearness, Random(_git("rev-parse", "HEAD")), budget_s)
    print(f"{len(changed)} files have changed. {len(selection.always)} modules always run.")
    for title, listed in (
        ("Near the change", selection.near),
        ("In rotation", selection.in_rotation),
        ("Near the change, but left to `.ci/run all`", selection.postponed),
    ):
        print(f"{title}: {len(listed)}", *sorted(listed), sep="\n  ")
    chosen = sorted((*selection.always, *selection.near, *selection.in_rotation))
    files = {path for each in chosen for path in (Path(each), *helpers[each])}
    text = "".join(map(Path.read_text, files - {Path("tests/needs.py"), Path("tests/conftest.py")}))
    needs = [name for name in CONDITIONS if f'"{name}"' in text]
    needs += ["rust"] * has_rust
    (results / "modules").write_text("".join(f"{each}\n" for each in chosen))
    (results / "postponed").write_text(f"{len(selection.postponed)}\n")
    (results / "needs").write_text("".join(f"{each}\n" for each in needs))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
