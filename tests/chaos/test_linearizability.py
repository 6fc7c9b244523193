"""Every reply of every interface is true of the cluster at some moment before it arrives."""

import os

import pytest

from tests.chaos.linearizability.run import Plan, check_linearizability
from tests.chaos.network import NEEDS

pytestmark = pytest.mark.needs("go", *NEEDS)

MINUTES = 5.0
"""Added to the time limit of a test: a busy machine starts nodes and builds the checker slowly."""
SEED = int(os.environ.get("CHAOS_SEED", "1"))


@pytest.mark.slow
def test_replies_are_linearizable_in_a_short_run_with_faults() -> None:
    report = check_linearizability(Plan(seconds=20, seed=SEED, rate_per_s=50))
    problems = report.problems(is_short=True)
    assert not problems, "\n".join([*problems, *report.lines()])
    assert report.faults.total()


@pytest.mark.soak
def test_replies_are_linearizable_while_nodes_are_paused_killed_and_cut_off() -> None:
    report = check_linearizability(Plan(seconds=60, seed=SEED, has_edge=True, rate_per_s=60))
    assert not report.problems(), "\n".join([*report.problems(), *report.lines()])
