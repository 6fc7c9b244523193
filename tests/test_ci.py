"""Which tests CI selects, and what it says about a failure."""

import subprocess
from collections import Counter
from random import Random

import pytest

from scripts.lib.ci_tests import ALWAYS, BUDGET_S, CHEAP_S, nearness_of, select
from tests.areas import AREAS, near_paths
from tests.costs import ROOT, recorded

COSTS = {module: sum(seconds) for module, seconds in recorded().items()}
HEAVY = [module for module, cost_s in COSTS.items() if cost_s >= CHEAP_S and module not in ALWAYS]


def selection_for(*changed):
    return select(COSTS, {each: nearness_of(each, changed, ()) for each in COSTS}, Random(0))


@pytest.mark.parametrize(
    ("changed", "module"),
    [
        ("deploy/debian/postinst", "artifacts/test_node.py"),
        ("deploy/operator/dns_node_operator/records.py", "deploy/test_operator_runs.py"),
        ("web/src/main.tsx", "page/test_page.py"),
        ("dns_node/cluster/replication/guard.py", "simulation/test_seeds.py"),
        ("dns_node/features/backups/restore.py", "features/backups/test_working_zones.py"),
        ("dns_node/features/reverse/plan.py", "driver/test_seeds.py"),
        ("dns_node/integrations/importing/import_run.py", "end_to_end/test_verifying.py"),
        ("dns_node/resolver/validator/validator.py", "end_to_end/peers/test_peers.py"),
    ],
)
def test_a_change_selects_the_heavy_tests_of_its_area(changed, module):
    assert f"tests/{module}" in selection_for(changed).near


def test_no_change_exceeds_the_budget_or_leaves_out_the_rolling_upgrade():
    selection = selection_for(*HEAVY)
    assert sum(COSTS[each] for each in (*selection.always, *selection.near)) <= BUDGET_S
    assert selection.postponed and {*ALWAYS} <= {*selection.always}


def test_every_heavy_module_gets_its_turn():
    runs = (select(COSTS, Counter(), Random(seed)).in_rotation for seed in range(500))
    assert set().union(*runs) == {*HEAVY}


def test_the_areas_name_what_exists():
    assert all(any(ROOT.glob(f"tests/{pattern}")) for pattern in AREAS)
    assert all(any(ROOT.glob(f"{path}*")) for paths in AREAS.values() for path in paths.split())
    for module in HEAVY:
        assert any(any(ROOT.glob(f"{path}*")) for path in near_paths(module)[1:]), module


@pytest.mark.needs("bash")
def test_a_red_run_ends_with_the_cause_of_each_failed_stage(tmp_path):
    script = f"""
        . .ci/stages.sh; logs='{tmp_path}'
        stage first sh -c 'seq 99; echo "FAILED tests/test_a.py::test_b - 1 == 2"; seq 99; exit 1'
        stage second sh -c 'seq 99; echo no space left; exit 1'
        stage third sh -c 'for n in $(seq 99); do echo "FAILED tests/$n"; done; exit 1'
        stage good seq 99
        summarize
    """
    done = subprocess.run(["bash", "-c", script], cwd=ROOT, capture_output=True, text=True)
    ending = "\n".join(done.stdout.splitlines()[-30:])
    assert done.returncode == 1
    assert all(each in ending for each in ("test_b - 1 == 2", "no space left", "FAILED tests/1"))
