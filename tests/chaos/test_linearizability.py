"""Every reply of every interface is true of the cluster at some moment before it arrives."""

import os

import pytest

from tests.chaos.linearizability.run import Plan, check_linearizability
from tests.chaos.network import NEEDS

pytestmark = [pytest.mark.soak, pytest.mark.needs("go", *NEEDS)]

MINUTES = 5.0
"""Added to the time limit of a test: a busy machine starts nodes and builds the checker slowly."""
SEED = int(os.environ.get("CHAOS_SEED", "1"))


def test_replies_are_linearizable_while_nodes_are_paused_killed_and_cut_off() -> None:
    report = check_linearizability(Plan(seconds=60, seed=SEED, has_edge=True, rate_per_s=60))
    assert not report.problems(), "\n".join([*report.problems(), *report.lines()])
