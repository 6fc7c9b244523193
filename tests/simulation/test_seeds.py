"""Simulated clusters keep their promises under faults, and each safety rule is needed."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
JOBS = min(4, len(os.sched_getaffinity(0)))
BATCH_SEEDS = 50
CI_BATCHES = range(1, 51, BATCH_SEEDS)
SOAK_BATCHES = range(51, 501, BATCH_SEEDS)


def simulate(*options: str) -> subprocess.CompletedProcess:
    # A process of its own: the order of sets is a part of what a seed decides.
    environment = {**os.environ, "PYTHONHASHSEED": "0"}
    command = [sys.executable, "-m", "tests.simulation", *options]
    return subprocess.run(
        command, cwd=ROOT, env=environment, capture_output=True, text=True, timeout=600
    )


@pytest.mark.long
@pytest.mark.parametrize(
    "first_seed", [*CI_BATCHES, *(pytest.param(n, marks=pytest.mark.soak) for n in SOAK_BATCHES)]
)
def test_no_seed_breaks_a_promise(first_seed):
    ended = simulate(f"--first-seed={first_seed}", f"--seeds={BATCH_SEEDS}", f"--jobs={JOBS}")
    assert ended.returncode == 0, ended.stdout + ended.stderr
    assert f"{BATCH_SEEDS} seeds from {first_seed}, 0 violations" in ended.stdout


@pytest.mark.long
def test_without_any_one_rule_or_sync_some_seed_or_script_fails():
    ended = simulate("--check-mutations")
    assert ended.returncode == 0, ended.stdout + ended.stderr


@pytest.mark.long
def test_a_seed_is_the_same_each_time_and_can_be_read():
    # A refusal may name the folder of the store.
    runs = [re.sub(r"simulation-\w+", "", simulate("--trace", "7").stdout) for _ in range(2)]
    assert runs[0] == runs[1]
    assert "nodes; faults:" in runs[0]
    assert "everything heals" in runs[0]
