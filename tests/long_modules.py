"""A pytest plugin that marks the tests of whole folders as long, because most start processes."""

from functools import cache
from pathlib import Path

import pytest

LONG = (
    "end_to_end/*.py",
    "end_to_end/hierarchy/*.py",
    "features/certificates/test_renewal.py",
    "integrations/backends/test_feeding.py",
    "model/test_native_*.py",
    "resolver/pipeline/*.py",
    "rpl/*.py",
    "test_cluster_script.py",
    "transports/*.py",
)
QUICK = (
    "end_to_end/test_http.py",
    "end_to_end/test_serve.py",
    "model/test_native_messages.py",
    "resolver/pipeline/test_own_zones.py",
    "transports/test_clients.py",
    "transports/test_https.py",
    "transports/test_udp.py",
)
"""Exceptions, so that the quick tests still cover every part."""


@cache
def _is_long(module: Path) -> bool:
    def matches(patterns: tuple[str, ...]) -> bool:
        return any(module.match(f"tests/{pattern}") for pattern in patterns)

    return matches(LONG) and not matches(QUICK)


def pytest_itemcollected(item: pytest.Item) -> None:
    """Mark a test before the option -m selects."""
    if _is_long(item.path):
        item.add_marker("long")
