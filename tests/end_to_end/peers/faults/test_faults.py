"""The node answers during a fault if any server works, and answers again after every fault."""

import subprocess
import sys

import pytest

from tests.end_to_end.cluster import ROOT
from tests.end_to_end.peers.faults.kinds import FAULTS
from tests.end_to_end.peers.faults.run import NEEDS

pytestmark = pytest.mark.needs(*NEEDS)

SAMPLE = [
    "near-silent",
    "near-expired",
    "near-bad-denials",
    "near-silent-tcp",
    "near-parent-bad-ds",
    "provider-silent",
    "all-lame",
    "all-drops-edns",
    "some-zones-rejects-edns",
    "router-down-at-start",
    "reserve-slow",
]
"""These kinds need only three nodes."""


def _check(kinds: list[str], workers: int) -> None:
    options = ["--only-node", f"--workers={workers}", "--kind", *kinds]
    assert subprocess.run([sys.executable, "-m", __package__, *options], cwd=ROOT).returncode == 0


@pytest.mark.slow
def test_node_answers_during_and_after_a_sample_of_faults() -> None:
    assert set(SAMPLE) <= set(FAULTS)
    _check(SAMPLE, workers=2)


@pytest.mark.soak
@pytest.mark.parametrize("workers", [1, 4])
def test_node_answers_during_and_after_all_faults(workers: int) -> None:
    _check(list(FAULTS), workers)
