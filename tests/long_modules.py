"""A pytest plugin that marks the tests of whole folders as long, because most start processes.

It also keeps the quick run from importing long modules, and starts the largest modules first.
"""

import re
from functools import cache
from pathlib import Path

import pytest

LONG = (
    "end_to_end/*.py",
    "end_to_end/hierarchy/*.py",
    "features/certificates/test_account_key.py",
    "features/certificates/test_renewal.py",
    "integrations/backends/test_feeding.py",
    "integrations/shared_cache/test_access.py",
    "metrics/test_metrics_chart.py",
    "model/test_determinism.py",
    "model/test_native_*.py",
    "resolver/pipeline/*.py",
    "resolver/validator/test_native_proofs.py",
    "rpl/*.py",
    "simulation/test_catching_up.py",
    "test_cluster_script.py",
    "transports/*.py",
)
QUICK = (
    "end_to_end/test_serve.py",
    "model/test_native_messages.py",
    "resolver/pipeline/test_own_zones.py",
    "transports/test_clients.py",
    "transports/test_https.py",
    "transports/test_udp.py",
)
"""Exceptions, so that the quick tests still cover every part."""

FIRST = ("test_*.py", "simulation/*.py", "processes/supervisor/*.py")
"""Modules that take long and come late in the alphabet. A parallel run would end with them."""

QUICK_SELECTION = "not (long or slow or soak)"
"""The option -m of the quick run in scripts/test."""
_LONG_MODULE_MARK = re.compile(r"^pytestmark = \[?\s*pytest\.mark\.(long|slow|soak)[],\n]", re.M)


@cache
def _matches(module: Path, patterns: tuple[str, ...]) -> bool:
    return any(module.match(f"tests/{pattern}") for pattern in patterns)


def _is_long(module: Path) -> bool:
    return _matches(module, LONG) and not _matches(module, QUICK)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Leave a module out of the quick run if none of its tests would be selected."""
    path = collection_path
    if config.getoption("markexpr") != QUICK_SELECTION or not path.match("test_*.py"):
        return None
    return True if _is_long(path) or _LONG_MODULE_MARK.search(path.read_text("utf-8")) else None


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Move the modules in `FIRST` to the front."""
    items.sort(key=lambda item: not _matches(item.path, FIRST))


def pytest_itemcollected(item: pytest.Item) -> None:
    """Mark a test before the option -m selects."""
    if _is_long(item.path):
        item.add_marker("long")
