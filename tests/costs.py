"""A pytest plugin that selects the quick tests by their recorded cost.

`costs.txt` has a line for each module: its path, and the seconds of its unmarked and of its marked
tests. The quick run takes the cheapest modules of each folder, and the others count as long. A
module without a line is quick. The costliest modules start first, so that parallel runs end
together.
"""

import os
import re
from collections import defaultdict
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
FILE = ROOT / "tests/costs.txt"
QUICK_S = 220
"""What the quick tests may cost in all. Two cores need half of it."""
ALWAYS_QUICK = ("tests/end_to_end/test_serve.py", "tests/transports/test_udp.py")
"""The quick run starts a real node and a real worker, whatever that costs."""

QUICK_SELECTION = "not (long or slow or soak)"
"""The option -m of the quick run in scripts/test."""
_MARKS = {"long", "slow", "soak"}
_MODULE_MARKS = re.compile(r"^pytestmark = .*(?:\n .*)*", re.M)
_DURATION_MARK = re.compile(r"pytest\.mark\.(long|slow|soak)\b")

Costs = dict[str, list[float]]
_measured: Costs = defaultdict(lambda: [0.0, 0.0])


@cache
def recorded() -> Costs:
    """Return the seconds of the unmarked and of the marked tests of each module."""
    rows = map(str.split, FILE.read_text("utf-8").splitlines())
    return {module: [*map(float, seconds)] for module, *seconds in rows}


def choose_long(costs: dict[str, float], quick_s: float) -> set[str]:
    """Return the modules that don't fit into *quick_s*. The cheapest of a folder always fits."""
    cheapest_first = sorted(costs, key=lambda module: (costs[module], module))
    of_folders = {os.path.dirname(each): each for each in reversed(cheapest_first) if costs[each]}
    quick = {*of_folders.values(), *ALWAYS_QUICK} & costs.keys()
    left_s = quick_s - sum(costs[each] for each in quick)
    others = [each for each in cheapest_first if each not in quick]
    return {each for each in others if (left_s := left_s - costs[each]) < 0}


@cache
def _long_modules() -> set[Path]:
    unmarked = {module: seconds[0] for module, seconds in recorded().items()}
    return {ROOT / each for each in choose_long(unmarked, QUICK_S)}


def declared_marks(module: Path) -> set[str]:
    """Return which of the marks long, slow and soak *module* gives to all its tests, without
    importing it. Marks that it takes from another module are missed."""
    statements = _MODULE_MARKS.findall(module.read_text("utf-8"))
    return set(_DURATION_MARK.findall("".join(statements)))


def module_marks(module: Path) -> set[str]:
    """Return the `declared_marks`, and long if *module* does not fit into the quick run."""
    marks = declared_marks(module)
    if ROOT / module in _long_modules():
        marks.add("long")
    return marks


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the option."""
    parser.addoption("--record-costs", action="store_true", help=f"update {FILE.name}")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Leave a module out of the quick run if none of its tests would be selected."""
    path = collection_path
    if config.getoption("markexpr") != QUICK_SELECTION or not path.match("test_*.py"):
        return None
    return True if module_marks(path) else None


def pytest_itemcollected(item: pytest.Item) -> None:
    """Mark a test before the option -m selects."""
    if _MARKS.isdisjoint(each.name for each in item.iter_markers()):
        item.keywords["unmarked"] = True
        # scripts/test --changed has chosen its modules already.
        if item.path in _long_modules() and "nearest" not in item.config.getoption("markexpr"):
            item.add_marker("long")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Put the costliest modules first."""
    items.sort(key=lambda item: -sum(recorded().get(item.nodeid.partition("::")[0], ())))


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    """Add up the time of each module."""
    module = report.nodeid.partition("::")[0]
    _measured[module]["unmarked" not in report.keywords] += report.duration


def pytest_terminal_summary(config: pytest.Config) -> None:
    """Record the costs. If more processes ran than there are cores, each had only a share."""
    if not config.getoption("record_costs"):
        return
    share = min(1, len(os.sched_getaffinity(0)) / (config.getoption("numprocesses") or 1))
    costs = {module: old for module, old in recorded().items() if (ROOT / module).exists()}
    for module, measured in _measured.items():
        pairs = zip(measured, costs.get(module, (0, 0)), strict=True)
        costs[module] = [new * share or old for new, old in pairs]
    FILE.write_text("".join(f"{each} {a:.1f} {b:.1f}\n" for each, (a, b) in sorted(costs.items())))
