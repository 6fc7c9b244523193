"""Run damage trials: ``python -m tests.end_to_end.damage FIRST LAST [ROLE...]``."""

import sys
import tempfile
import traceback
from collections import Counter
from pathlib import Path

from tests.end_to_end.damage.trials import ROLES, Trials

FAILED = "FAILED"


def run_role(role, first, last):
    """Run the seeds that belong to *role*, and count the outcomes. A cluster is used until a trial
    fails or needs a remedy, which may have changed the data."""
    outcomes = Counter()
    seeds = [seed for seed in range(first, last + 1) if ROLES[seed % len(ROLES)] == role]
    while seeds:
        with tempfile.TemporaryDirectory() as folder:
            trials, outcome = Trials(Path(folder), 1 if role == "lone" else 3), "harmless"
            try:
                trials.begin()
                while seeds and outcome in ("harmless", "repaired"):
                    try:
                        what, outcome = trials.run(seeds.pop(0), role)
                    except Exception:
                        what, outcome = traceback.format_exc(), FAILED
                    outcomes[outcome] += 1
                    print(f"{what}: {outcome}", flush=True)
            finally:
                trials.cluster.stop()
    return outcomes


def main(first, last, *roles):
    outcomes = Counter()
    for role in roles or ROLES:
        outcomes += run_role(role, int(first), int(last))
    for outcome, count in sorted(outcomes.items()):
        print(count, outcome)
    return FAILED in outcomes


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
