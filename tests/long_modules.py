"""A pytest plugin that marks whole folders and modules as long: they start processes or compute.

It also keeps the quick run from importing long modules, and starts the largest modules first.
"""

import re
from functools import cache
from pathlib import Path

import pytest

LONG = (
    "cluster/members/test_intruders.py",
    "cluster/members/test_local_member.py",
    "cluster/operations/test_judge_any_command.py",
    "deploy/test_kubernetes.py",
    "deploy/test_operator.py",
    "end_to_end/*.py",
    "end_to_end/hierarchy/*.py",
    "end_to_end/pages/*.py",
    "features/accounts/test_openid.py",
    "features/accounts/test_sessions.py",
    "features/backups/test_authenticity.py",
    "features/backups/test_formats.py",
    "features/backups/test_recover.py",
    "features/blocking/test_family.py",
    "features/certificates/test_account_key.py",
    "features/certificates/test_renewal.py",
    "features/delegations/test_ds_updates.py",
    "features/dnssec/test_bootstrap_signals.py",
    "features/dnssec/test_sha1_keys.py",
    "features/dnssec/test_signed_at_once.py",
    "features/members/test_cluster_keys.py",
    "features/reverse/test_following.py",
    "features/views/test_large_overlays.py",
    "features/views/test_overlays.py",
    "features/views/test_versions.py",
    "integrations/backends/test_feeding.py",
    "integrations/powerdns/test_keys.py",
    "integrations/shared_cache/test_access.py",
    "integrations/shared_cache/test_sharing.py",
    "interfaces/test_costs.py",
    "metrics/test_metrics_chart.py",
    "model/test_determinism.py",
    "model/test_native_*.py",
    "model/test_store_against_dict.py",
    "processes/supervisor/test_supervisor.py",
    "processes/supervisor/test_upgrade_check.py",
    "resolver/pipeline/*.py",
    "resolver/response_classifier/test_any_response.py",
    "resolver/validator/test_native_proofs.py",
    "rpl/*.py",
    "service/test_large_signing.py",
    "simulation/test_catching_up.py",
    "simulation/test_defects_in_logs.py",
    "simulation/test_members.py",
    "simulation/test_streams.py",
    "test_cli.py",
    "test_cluster_script.py",
    "test_shell_completion.py",
    "transfers/processes/test_signed_copies.py",
    "transports/*.py",
)
QUICK = (
    "end_to_end/pages/test_pages.py",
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
_MODULE_MARKS = re.compile(r"^pytestmark = .*(?:\n .*)*", re.M)
_DURATION_MARK = re.compile(r"pytest\.mark\.(long|slow|soak)\b")


@cache
def _matches(module: Path, patterns: tuple[str, ...]) -> bool:
    return any(module.match(f"tests/{pattern}") for pattern in patterns)


def _is_long(module: Path) -> bool:
    return _matches(module, LONG) and not _matches(module, QUICK)


def module_marks(module: Path) -> set[str]:
    """Return which of the marks long, slow and soak apply to all of *module*, without importing
    it. Marks that it takes from another module are missed."""
    statements = _MODULE_MARKS.findall(module.read_text("utf-8"))
    marks = set(_DURATION_MARK.findall("".join(statements)))
    if _is_long(module):
        marks.add("long")
    return marks


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Leave a module out of the quick run if none of its tests would be selected."""
    path = collection_path
    if config.getoption("markexpr") != QUICK_SELECTION or not path.match("test_*.py"):
        return None
    return True if module_marks(path) else None


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Move the modules in `FIRST` to the front."""
    items.sort(key=lambda item: not _matches(item.path, FIRST))


def pytest_itemcollected(item: pytest.Item) -> None:
    """Mark a test before the option -m selects."""
    if _is_long(item.path):
        item.add_marker("long")
